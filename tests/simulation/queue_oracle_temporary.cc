// Temporary queues go when they have been empty for a while, and are forgotten after their dedup window.
#include <algorithm>

#include "server/queue/lookup.h"
#include "tests/simulation/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr char kTemporary[] = "an empty temporary queue goes";

int64_t PeriodUs(int64_t dedup_window_us) { return std::min<int64_t>(dedup_window_us, 3'000'000); }

}  // namespace

bool QueueOracle::HasGone(const std::string& name, const Queue& queue, int64_t wait_us) {
  const int64_t late_us = now_.cluster_time_us - queue.changed_us - wait_us;
  if (late_us <= 0) return false;  // CheckCounts misses a queue that goes too early
  const bool gone = !queue::FindQueue(replay_.After(0), name).has_value();
  Require(gone || queue.may_linger || late_us < PeriodUs(queue.dedup_window_us), kTemporary, "queue number ",
          queue.number, " is still there, ", late_us, " us after its time");
  return gone;
}

void QueueOracle::LetQueuesGo() {
  std::erase_if(dormant_, [this](const auto& known) {
    return HasGone(queue::DormantQueueName(known.first), known.second, known.second.dedup_window_us);
  });
  for (auto next = queues_.begin(); next != queues_.end();) {
    const auto known = next++;
    Queue& queue = known->second;
    if (!queue.temporary || queue.tasks() != 0) continue;
    if (!HasGone(known->first, queue, PeriodUs(queue.dedup_window_us))) continue;
    queue.changed_us = now_.cluster_time_us;
    queue.may_linger = false;
    dormant_.insert(queues_.extract(known));
    ++queues_gone_;
  }
}

}  // namespace fila::sim
