// Temporary queues go when they have been empty for a while, and are forgotten after their dedup window.
#include <algorithm>

#include "server/queue/rows/lookup.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr char kTemporary[] = "an empty temporary queue goes";
// How long the nodes may remember a group that no longer needs it.
constexpr int64_t kGroupLingersUs = kSecond;

int64_t PeriodUs(int64_t dedup_window_us) { return std::min<int64_t>(dedup_window_us, 3'000'000); }

}  // namespace

bool QueueOracle::HasGone(const std::string& name, const Queue& queue, int64_t wait_us) {
  const int64_t late_us = now_.cluster_time_us - queue.changed_us - wait_us;
  if (late_us <= 0) return false;  // CheckCounts misses a queue that goes too early
  const bool gone = !queue::FindQueue(replay_.After(0), name).has_value();
  const bool kept = now_.cluster_time_us - queue.groups_gone_us < wait_us + PeriodUs(queue.dedup_window_us);
  Require(gone || kept || queue.may_linger || late_us < PeriodUs(queue.dedup_window_us), kTemporary, "queue number ",
          queue.number, " is still there, ", late_us, " us after its time");
  return gone;
}

void QueueOracle::LetQueuesGo() {
  std::erase_if(dormant_, [this](const auto& known) {
    const int64_t kept_us = std::max(known.second.dedup_window_us, known.second.had_keys ? kKeyedKeptUs : 0);
    if (!HasGone(queue::DormantQueueName(known.first), known.second, kept_us)) return false;
    // Only tasks that a redrive has brought with their keys can be left.
    std::erase_if(tasks_, [&](const auto& task) { return task.second.queue == known.first; });
    return true;
  });
  for (auto next = queues_.begin(); next != queues_.end();) {
    const auto known = next++;
    Queue& queue = known->second;
    if (!queue.temporary) continue;
    const int64_t needed_us = queue.groups.NeededUntilUs();
    if (!queue.groups.all().empty() &&
        queue.groups_gone_us <= std::max(needed_us, queue.groups_changed_us) + kGroupLingersUs) {
      queue.groups_gone_us = now_.cluster_time_us;
    }
    if (queue.tasks() != 0 || needed_us > now_.cluster_time_us) continue;
    if (!HasGone(known->first, queue, PeriodUs(queue.dedup_window_us))) continue;
    queue.changed_us = now_.cluster_time_us;
    queue.may_linger = false;
    dormant_.insert(queues_.extract(known));
    ++queues_gone_;
  }
}

}  // namespace fila::sim
