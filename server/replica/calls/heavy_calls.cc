#include "server/replica/calls/heavy_calls.h"

#include <algorithm>

namespace fila::replica {
namespace {

// Proposed and not yet applied: the payloads of heavy calls, in full batches. The last call can exceed it.
constexpr uint64_t kHeavyBatchesMax = 2;
// The same for entries with other leases.
constexpr size_t kLeaseEntriesMax = 4;

}  // namespace

uint64_t HeavyCalls::HeavyBytes(const Call& call) const {
  if (call.load.large || (call.load.crowded && context_.AnyLinkFull())) return call.command.size();
  if (call.dequeue() == nullptr) return call.summary.moved_bytes;
  const uint64_t bytes = supply_.ProbableBytes(call.dequeue()->lease);
  return bytes > context_.options().limits.batch_bytes / 4 ? bytes : 0;
}

bool HeavyCalls::HasRoomForLeases() const {
  size_t entries = 0;
  return std::ranges::none_of(unapplied_,
                              [&](const auto& one) { return one.second.leases && ++entries == kLeaseEntriesMax; });
}

bool HeavyCalls::HasRoomForHeavy(uint64_t bytes) const {
  for (const auto& [index, weight] : unapplied_) bytes += weight.heavy_bytes;
  return bytes < kHeavyBatchesMax * context_.options().limits.batch_bytes;
}

bool HeavyCalls::Hold(const Call& call, EntryWeight* entry) {
  const uint64_t bytes = HeavyBytes(call);
  const bool dequeue = call.dequeue() != nullptr;
  if (dequeue && bytes == 0) {
    entry->leases = entry->leases || (held_leases_.empty() && HasRoomForLeases());
    if (!entry->leases) held_leases_.push_back(call.number);
    return !entry->leases;
  }
  // The enqueues of one queue keep their order, as a stream promises.
  const std::string& queue = call.summary.queue;
  // While the store is behind, the rest of its buffer is for the small calls.
  const bool fits = bytes == 0 || (HasRoomForHeavy(entry->heavy_bytes) && (dequeue || !store_behind_));
  if (fits && !held_queues_.contains(queue)) {
    entry->heavy_bytes += bytes;
    return false;
  }
  if (!queue.empty()) held_queues_.insert(queue);
  held_heavy_.push_back(call.number);
  return true;
}

// They are older than all other admitted calls.
void HeavyCalls::Readmit(AdmittedCalls* admitted) {
  const auto readmit = [admitted](AdmittedCalls* held) {
    admitted->insert(admitted->begin(), held->begin(), held->end());
    held->clear();
  };
  if (!held_heavy_.empty() && HasRoomForHeavy(0)) {
    readmit(&held_heavy_);
    held_queues_.clear();
  }
  if (!held_leases_.empty() && HasRoomForLeases()) readmit(&held_leases_);
}

void HeavyCalls::Reset() {
  held_leases_.clear();
  held_heavy_.clear();
  held_queues_.clear();
}

}  // namespace fila::replica
