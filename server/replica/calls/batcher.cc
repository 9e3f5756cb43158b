// Packs admitted calls into log entries, many in each, and turns the results into answers.
#include <algorithm>
#include <utility>

#include "google/protobuf/io/coded_stream.h"
#include "server/replica/calls/client_calls.h"

namespace fila::replica {
namespace {

// Appends to Batch.commands in wire format, which copies each command only once.
void AppendCommand(const std::string& command, std::string* batch) {
  char prefix[11];
  prefix[0] = static_cast<char>(storage::v1::Batch::kCommandsFieldNumber << 3 | 2);
  uint8_t* end = google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(command.size(),
                                                                               reinterpret_cast<uint8_t*>(prefix + 1));
  batch->append(prefix, reinterpret_cast<char*>(end));
  batch->append(command);
}

}  // namespace

void ClientCalls::FormBatches() {
  if (!protocol_.standing().admits) return;
  FormBatchesOf(&in_section_);
  if (!section_.held()) return;
  const bool classic = options_.mutex_mode == MutexMode::kClassic;
  if (!classic && section_.HasDeferred()) return;  // it is another node's turn
  if (!classic && Gathers()) return;
  const LogIndex last_index = FormBatchesOf(classic ? &section_batch_ : &admitted_);
  if (last_index != 0) section_last_index_ = last_index;
}

bool ClientCalls::Gathers() {
  if (admitted_.empty() || admitted_.size() >= kGatheredCallsMax) return false;
  uint64_t bytes = 0;
  for (const CallNumber number : admitted_) {
    const Call* call = calls_.Find(number);
    if (call == nullptr || call->work == 0) return false;
    bytes += call->command.size();
  }
  return bytes < kGatheredBytesMax && gathering_.Holds(bytes, now_.monotonic);
}

// Returns the index of the last entry that it proposed; 0 if none.
LogIndex ClientCalls::FormBatchesOf(std::deque<CallNumber>* admitted) {
  LogIndex last_index = 0;
  while (!admitted->empty() && protocol_.WindowOpen()) {
    std::string batch = protocol_.StartBatch();
    std::vector<CallNumber> numbers;
    Proposal weight;
    uint64_t enqueue_bytes = 0;
    std::optional<size_t> arrived;  // the number of calls before those that HandOff adds
    while (numbers.size() < options_.limits.batch_commands) {
      if (admitted->empty() && !arrived) {
        arrived = numbers.size();
        HandOff(admitted);
      }
      if (admitted->empty()) break;
      const CallNumber number = admitted->front();
      Call* call = calls_.Find(number);
      const bool fits = call == nullptr || batch.size() + call->command.size() <= options_.limits.batch_bytes;
      if (!fits && !numbers.empty()) break;
      admitted->pop_front();
      if (call == nullptr || (admitted == &admitted_ && Hold(*call, &weight))) continue;
      AppendCommand(call->command, &batch);
      supply_.NoteCommand(call->command);
      calls_.Move(call, Call::State::kProposed);
      call->may_be_logged = true;
      numbers.push_back(number);
      if (call->work != 0) enqueue_bytes += call->command.size();
    }
    if (numbers.empty()) continue;
    const LogPosition entry = protocol_.ProposeBatch(std::move(batch));
    supply_.OnProposed(entry.index);
    const size_t calls = arrived.value_or(numbers.size());
    gathering_.OnProposed({.index = entry.index, .calls = calls, .enqueue_bytes = enqueue_bytes}, now_.monotonic);
    Await(entry, std::move(numbers));
    proposals_[entry.index].leases = weight.leases;
    proposals_[entry.index].heavy_bytes = weight.heavy_bytes;
    last_index = entry.index;
  }
  return last_index;
}

void ClientCalls::Await(const LogPosition& entry, std::vector<CallNumber> calls) {
  step_.effects.batch_calls.push_back(static_cast<uint32_t>(calls.size()));
  proposals_[entry.index] = {.hash = entry.hash, .calls = std::move(calls)};
}

void ClientCalls::OnApplied(Applied& event) {
  requests_.OnApplied(event.state.index, event.hints);
  supply_.OnApplied(event.state.index);
  urgent_due_us_ = event.hints.urgent_due_us;
  if (protocol_.standing().serves()) {
    for (const queue::ReadyCount& hint : event.hints.ready) {
      const bool held_back = hint.next_us != 0;
      supply_.NoteReady(hint, held_back ? protocol_.AtClusterTime(hint.next_us) : absl::InfiniteFuture());
      if (calls_.OldestParked(hint.queue) != nullptr) check_queues_.insert(hint.queue);
    }
  }
  for (queue::EntryResult& result : event.results) Finish(result, event.hints);
}

void ClientCalls::Finish(queue::EntryResult& result, const queue::Hints& hints) {
  const auto proposal = proposals_.find(result.index);
  if (proposal == proposals_.end()) return;
  const std::vector<CallNumber> numbers = std::move(proposal->second.calls);
  proposals_.erase(proposal);
  gathering_.OnAnswered(result.index, now_.monotonic);
  bool put_off = false;
  for (size_t i = 0; i < numbers.size() && i < result.results.size(); ++i) {
    Call* call = calls_.Find(numbers[i]);
    if (call == nullptr) continue;
    storage::v1::CommandResult& command_result = result.results[i];
    put_off = put_off || command_result.put_off() || command_result.lease().put_off();
    if (call->dequeue()) {
      FinishDequeue(*call, command_result, hints);
      continue;
    }
    if (command_result.put_off()) {
      AdmitAgain(*call);
      continue;
    }
    if (command_result.has_enqueue()) {
      command_result.mutable_enqueue()->set_replicas_synced(protocol_.ReplicasSynced(result.index));
    }
    if (command_result.has_complete()) {
      for (storage::v1::EnqueueOutcome& added : *command_result.mutable_complete()->mutable_added()) {
        added.set_replicas_synced(protocol_.ReplicasSynced(result.index));
      }
    }
    CallOutcome outcome;
    outcome.result = std::move(command_result);
    Answer(*call, std::move(outcome));
  }
  // The oldest come first in the next entry, so that none is put off for ever.
  if (put_off) std::ranges::sort(admitted_);
}

// The entry had no budget left for this command.
void ClientCalls::AdmitAgain(Call& call) {
  if (call.state != Call::State::kProposed) return;  // it is on its way already
  if (protocol_.standing().serves()) return Admit(call);
  if (call.origin != kNoNode || call.cancelled) return calls_.Erase(call);  // its own node will send it again
  calls_.Move(&call, Call::State::kWaiting);
}

void ClientCalls::ResubmitDropped(LogIndex skipped_through) {
  for (auto proposal = proposals_.begin(); proposal != proposals_.end();) {
    if (proposal->first > skipped_through &&
        protocol_.Keeps({.index = proposal->first, .hash = proposal->second.hash})) {
      ++proposal;
      continue;
    }
    for (const CallNumber number : proposal->second.calls) {
      Call* call = calls_.Find(number);
      if (call == nullptr) continue;
      if (call->origin != kNoNode || call->cancelled) {
        calls_.Erase(*call);  // its own node will send it again
      } else {
        if (DequeueCall* dequeue = call->dequeue(); dequeue != nullptr) {
          dequeue->may_repeat = true;  // the entry may still be committed, in another node's log
        }
        calls_.Move(call, Call::State::kWaiting);
      }
    }
    proposal = proposals_.erase(proposal);
  }
}

}  // namespace fila::replica
