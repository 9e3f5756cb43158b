// Entries are applied in order, so a small call waits for all payloads that earlier entries write or read. The leader
// keeps those few: further heavy calls wait here, in the order of their arrival, and the others pass them.
#include <algorithm>
#include <string_view>

#include "server/common/tasks/queue_of_enqueue.h"
#include "server/replica/calls/client_calls.h"

namespace fila::replica {
namespace {

// Proposed and not yet applied: the payloads of heavy calls, in full batches. The last call can exceed it.
constexpr uint64_t kHeavyBatchesMax = 2;
// The same for entries with other leases, which can still turn out to be large.
constexpr size_t kLeaseEntriesMax = 4;

// How much a redrive may copy into another queue; 0 for other commands.
uint64_t MovedBytes(const std::string& command) {
  constexpr char kRedriveTag = storage::v1::Command::kRedriveFieldNumber << 3 | 2;
  if (!command.starts_with(kRedriveTag)) return 0;
  storage::v1::Command parsed;
  return parsed.ParseFromString(command) ? parsed.redrive().max_bytes() : 0;
}

}  // namespace

bool ClientCalls::IsLarge(const Call& call) const {
  return call.command.size() > options_.limits.batch_bytes / 4 && call.command_class == CommandClass::kNewWork;
}

uint64_t ClientCalls::HeavyBytes(Call& call) const {
  if (call.large || (call.crowded && protocol_.monitor().AnyLinkFull(now_.monotonic))) return call.command.size();
  if (call.dequeue() == nullptr) return MovedBytes(call.command);
  const uint64_t bytes = supply_.ProbableBytes(call.dequeue()->lease);
  return bytes > options_.limits.batch_bytes / 4 ? bytes : 0;
}

bool ClientCalls::HasRoomForLeases() const {
  size_t entries = 0;
  return std::none_of(proposals_.begin(), proposals_.end(),
                      [&](const auto& one) { return one.second.leases && ++entries == kLeaseEntriesMax; });
}

bool ClientCalls::HasRoomForHeavy(uint64_t bytes) const {
  for (const auto& [index, proposal] : proposals_) bytes += proposal.heavy_bytes;
  return bytes < kHeavyBatchesMax * options_.limits.batch_bytes;
}

bool ClientCalls::Hold(Call& call, Proposal* entry) {
  const uint64_t bytes = HeavyBytes(call);
  const bool dequeue = call.dequeue() != nullptr;
  if (dequeue && bytes == 0) {
    entry->leases = entry->leases || (held_leases_.empty() && HasRoomForLeases());
    if (!entry->leases) held_leases_.push_back(call.number);
    return !entry->leases;
  }
  if (bytes == 0 && held_queues_.empty()) return false;
  // The enqueues of one queue keep their order, as a stream promises.
  const std::string_view queue = QueueOfEnqueue(call.command);
  // While the store is behind, the rest of its buffer is for the small calls.
  const bool fits = bytes == 0 || (HasRoomForHeavy(entry->heavy_bytes) && (dequeue || !store_behind_));
  if (fits && !held_queues_.contains(queue)) {
    entry->heavy_bytes += bytes;
    return false;
  }
  if (!queue.empty()) held_queues_.emplace(queue);
  held_heavy_.push_back(call.number);
  return true;
}

// They are older than all other admitted calls. Those that still don't fit are held again.
void ClientCalls::AdmitHeld() {
  const auto admit = [this](std::deque<CallNumber>* held) {
    admitted_.insert(admitted_.begin(), held->begin(), held->end());
    held->clear();
  };
  if (!held_heavy_.empty() && HasRoomForHeavy(0)) {
    admit(&held_heavy_);
    held_queues_.clear();
  }
  if (!held_leases_.empty() && HasRoomForLeases()) admit(&held_leases_);
}

}  // namespace fila::replica
