// The limits of a queue: how much it holds, how many of its tasks are leased, and how fast it delivers them
// (docs/TASK-RULES.md, Limits).
#include <algorithm>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/token_bucket.h"
#include "server/queue/rules/rotation.h"

namespace fila::queue {

void TaskMachine::AddLoad(const CachedQueue& queue, const TaskToAddView& task, uint64_t bytes, Load* load) {
  if (queue.settings.max_tasks() == 0 && queue.settings.max_bytes() == 0) return;
  std::optional<uint64_t> freed;
  if (debouncer_.Handles(task)) {
    const auto [earlier, is_first] = load->keyed.try_emplace(task.replace_key);
    freed = is_first ? debouncer_.BytesOfWaiting(queue, task.replace_key) : earlier->second;
    earlier->second = bytes;
  }
  load->needs_place = !freed.has_value();
  load->needs_room = !freed.has_value() || bytes > *freed;
  load->tasks += load->needs_place ? 1 : 0;
  load->bytes += static_cast<int64_t>(bytes - freed.value_or(0));
}

bool TaskMachine::IsTooMuch(const CachedQueue& queue, const Load& load) const {
  const storage::v1::QueueSettings& limits = queue.settings;
  const uint64_t tasks = queue.row.tasks() + static_cast<uint64_t>(load.tasks);
  const uint64_t bytes = queue.row.bytes + static_cast<uint64_t>(load.bytes);
  const uint64_t one_more = Planted(PlantedBug::kQueueOverflows) ? 1 : 0;
  return (load.needs_place && limits.max_tasks() != 0 && tasks > limits.max_tasks() + one_more) ||
         (load.needs_room && limits.max_bytes() != 0 && bytes > limits.max_bytes());
}

void TaskMachine::NoteReady(const CachedQueue& queue) {
  ReadyCount& hint = ready_[queue.name];
  hint = {.queue = queue.name, .ready = rules_.Deliverable(queue, now_us_)};
  if (hint.ready > 0) hint.others = std::min(hint.ready, OthersDeliverable(queue));
  hint.ready = std::min(hint.ready, hint.others + queue.row.suspects);
  NoteLimitedWorkers(queue, &hint);
  if (hint.ready > 0) hint.task_bytes = queue.row.bytes / queue.row.tasks();
  if (queue.row.ready > 0) hint.next_us = TokenBucket(queue).NextUs(now_us_);
  // With this, the entry that opens a group can lease its task, too.
  const bool waits_for_groups = hint.ready == 0 && hint.next_us == 0 && queue.row.laned > 0;
  if (waits_for_groups && queue.opens_us > now_us_) hint.next_us = queue.opens_us;
}

void TaskMachine::SpendCredit(CachedQueue* queue, size_t deliveries) {
  if (queue->settings.deliveries_per_1000s() == 0 || deliveries == 0 || Planted(PlantedBug::kRateIgnored)) return;
  queues_.Touch(queue);
  queue->row.credit = TokenBucket(*queue).CreditAfter(deliveries, now_us_);
  queue->row.credit_us = now_us_;
}

void TaskMachine::Refund(CachedQueue* queue, const TaskRow& row) {
  if (apply_version_ < kApplyVersionOfRefunds) return;
  // Before 0.4.0, Celery's transport returned every requeue but the first as unbegun. The rate must slow such a loop.
  if (row.attempt > 1 && IsReleasedOften(row)) return;
  const int64_t age_us = now_us_ - row.leased_us;
  gates_.Refund(queue, row.lane, age_us);
  const TokenBucket bucket(*queue);
  if (!bucket.Refunds(age_us)) return;
  queue->row.credit = bucket.CreditAfterRefund(now_us_);
  queue->row.credit_us = now_us_;
}

}  // namespace fila::queue
