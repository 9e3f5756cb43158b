// Entries are applied in order, so a small call waits for all payloads that earlier entries write or read. The leader
// keeps those few: further heavy calls wait here, and the others pass them.
#include <algorithm>
#include <string_view>

#include "google/protobuf/io/coded_stream.h"
#include "server/replica/calls/client_calls.h"

namespace fila::replica {
namespace {

// Proposed and not yet applied: entries with leases, and the bytes of large enqueues, in full batches.
constexpr size_t kLeaseEntriesMax = 4;
constexpr uint64_t kLargeBatchesMax = 2;

// The queue is the first field of an EnqueueCommand. Empty for other commands.
std::string_view QueueOfEnqueue(std::string_view command) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(command.data()),
                                            static_cast<int>(command.size()));
  static_assert(storage::v1::Command::kEnqueueFieldNumber == 1 && storage::v1::EnqueueCommand::kQueueFieldNumber == 1);
  constexpr uint32_t kFirstField = 1 << 3 | 2;
  uint32_t size = 0;
  const bool found =
      in.ReadTag() == kFirstField && in.ReadVarint32(&size) && in.ReadTag() == kFirstField && in.ReadVarint32(&size);
  return found ? command.substr(static_cast<size_t>(in.CurrentPosition()), size) : std::string_view();
}

}  // namespace

bool ClientCalls::IsLarge(const Call& call) const {
  return call.command.size() > options_.limits.batch_bytes / 4 && call.command_class == CommandClass::kNewWork;
}

bool ClientCalls::HasRoomForLeases() const {
  size_t entries = 0;
  return std::none_of(proposals_.begin(), proposals_.end(),
                      [&](const auto& one) { return one.second.leases && ++entries == kLeaseEntriesMax; });
}

bool ClientCalls::HasRoomForLarge() const {
  if (store_behind_) return false;  // the rest of its buffer is for the small calls
  uint64_t bytes = 0;
  return std::none_of(proposals_.begin(), proposals_.end(), [&](const auto& one) {
    return (bytes += one.second.large_bytes) >= kLargeBatchesMax * options_.limits.batch_bytes;
  });
}

// The enqueues of one queue keep their order, as a stream promises.
bool ClientCalls::Hold(Call& call, Proposal* entry) {
  if (call.dequeue() != nullptr) {
    entry->leases = entry->leases || (held_leases_.empty() && HasRoomForLeases());
    if (!entry->leases) held_leases_.push_back(call.number);
    return !entry->leases;
  }
  if (call.command_class != CommandClass::kNewWork || (!call.large && held_enqueues_.empty())) return false;
  const std::string_view queue = QueueOfEnqueue(call.command);
  if (held_queues_.contains(queue) || (call.large && (!held_enqueues_.empty() || !HasRoomForLarge()))) {
    held_queues_.emplace(queue);
    held_enqueues_.push_back(call.number);
    return true;
  }
  entry->large_bytes += call.large ? call.command.size() : 0;
  return false;
}

// They are older than all other admitted calls. Those that still don't fit are held again.
void ClientCalls::AdmitHeld() {
  const auto admit = [this](std::deque<CallNumber>* held) {
    admitted_.insert(admitted_.begin(), held->begin(), held->end());
    held->clear();
  };
  if (!held_enqueues_.empty() && HasRoomForLarge()) {
    admit(&held_enqueues_);
    held_queues_.clear();
  }
  if (!held_leases_.empty() && HasRoomForLeases()) admit(&held_leases_);
}

}  // namespace fila::replica
