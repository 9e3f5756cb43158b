#include "server/replica/calls/batcher.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "google/protobuf/io/coded_stream.h"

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

Batcher::Batcher(CallContext* context, LeasePlanner* planner)
    : context_(*context),
      planner_(*planner),
      heavy_(context, &planner->supply()),
      gathering_(context->options().gather_interval) {}

void Batcher::AdmitWrite(Call& call) {
  context_.calls.Move(call, CallState::kAdmitted);
  (call.write()->in_section && !call.is_local() ? followers_turn_ : admitted_).push_back(call.number);
}

void Batcher::AdmitReadyLeases() {
  if (context_.standing().admits) planner_.AskForReadyTasks(&admitted_);
}

void Batcher::SortByArrival() { std::ranges::sort(admitted_); }

void Batcher::Reset() {
  admitted_.clear();
  followers_turn_.clear();
  own_turn_.clear();
  heavy_.Reset();
}

void Batcher::BeginOwnTurn() { own_turn_ = std::exchange(admitted_, {}); }

bool Batcher::WaitsForMore() {
  if (admitted_.empty() || admitted_.size() >= kGatheredCallsMax) return false;
  uint64_t bytes = 0;
  for (const CallNumber number : admitted_) {
    const Call* call = context_.calls.Find(number);
    if (call == nullptr || !call->is_enqueue()) return false;
    bytes += call->command.size();
  }
  return bytes < kGatheredBytesMax && gathering_.Holds(bytes, context_.now());
}

LogIndex Batcher::Propose(AdmittedCalls* source) {
  LogIndex last_index = 0;
  while (!source->empty() && context_.protocol.WindowOpen()) last_index = std::max(last_index, ProposeEntry(source));
  return last_index;
}

LogIndex Batcher::ProposeEntry(AdmittedCalls* source) {
  const Limits& limits = context_.options().limits;
  std::string batch = context_.protocol.StartBatch();
  std::vector<CallNumber> numbers;
  EntryWeight weight;
  uint64_t enqueue_bytes = 0;
  std::optional<size_t> arrived;  // the number of calls before those that HandOff adds
  while (numbers.size() < limits.batch_commands) {
    if (source->empty() && !arrived) {
      arrived = numbers.size();
      planner_.HandOff(source);
    }
    if (source->empty()) break;
    // The call may have ended. Or it was resubmitted, because an older entry of its own was dropped.
    Call* call = context_.calls.FindIn(CallState::kAdmitted, source->front());
    const bool fits = call == nullptr || batch.size() + call->command.size() <= limits.batch_bytes;
    if (!fits && !numbers.empty()) break;
    source->pop_front();
    if (call == nullptr || (source == &admitted_ && heavy_.Hold(*call, &weight))) continue;
    AppendCommand(call->command, &batch);
    planner_.OnBatched(*call);
    context_.calls.Move(*call, CallState::kProposed);
    call->may_be_logged = true;
    numbers.push_back(call->number);
    if (call->is_enqueue()) enqueue_bytes += call->command.size();
  }
  if (numbers.empty()) return 0;
  const LogPosition entry = context_.protocol.ProposeBatch(std::move(batch));
  planner_.OnProposed(entry.index);
  const size_t calls = arrived.value_or(numbers.size());
  gathering_.OnProposed({.index = entry.index, .calls = calls, .enqueue_bytes = enqueue_bytes}, context_.now());
  Track(entry, std::move(numbers), weight);
  return entry.index;
}

void Batcher::OnProposedAlone(Call& call, const LogPosition& entry) {
  context_.calls.Move(call, CallState::kProposed);
  call.may_be_logged = true;
  Track(entry, {call.number}, {});
}

void Batcher::Track(const LogPosition& entry, std::vector<CallNumber> calls, const EntryWeight& weight) {
  context_.step.effects.batch_calls.push_back(static_cast<uint32_t>(calls.size()));
  proposals_[entry.index] = {.hash = entry.hash, .calls = std::move(calls)};
  heavy_.OnProposed(entry.index, weight);
}

std::vector<CallNumber> Batcher::TakeApplied(LogIndex index) {
  auto proposal = proposals_.extract(index);
  if (proposal.empty()) return {};
  heavy_.OnAppliedOrDropped(index);
  gathering_.OnAnswered(index, context_.now());
  return std::move(proposal.mapped().calls);
}

void Batcher::ResubmitDropped(LogIndex skipped_through) {
  for (auto proposal = proposals_.begin(); proposal != proposals_.end();) {
    const LogIndex index = proposal->first;
    if (index > skipped_through && context_.protocol.Keeps({.index = index, .hash = proposal->second.hash})) {
      ++proposal;
      continue;
    }
    for (const CallNumber number : proposal->second.calls) {
      Call* call = context_.calls.Find(number);
      if (call == nullptr) continue;
      if (!call->is_local() || call->cancelled) {
        context_.calls.Erase(*call);  // its own node will send it again
        continue;
      }
      // The entry may still be committed, in another node's log.
      if (call->dequeue() != nullptr) call->dequeue()->may_repeat = true;
      context_.calls.Move(*call, CallState::kWaiting);
    }
    heavy_.OnAppliedOrDropped(index);
    proposal = proposals_.erase(proposal);
  }
}

}  // namespace fila::replica
