#include "server/queue/rules/warnings.h"

#include <algorithm>
#include <cstdlib>
#include <string>

#include "common/time/first_delay.h"
#include "server/queue/apply_version.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

// A node turns deliver_at into a delay, and the command may then wait for a leader.
constexpr int64_t kSameTimeUs = 5'000'000;

// A true repeat has the same delay, or the same time. Only a task that was never delivered still knows its own.
bool AsksForOtherTime(const TaskToAddView& task, const TaskRow& first, int64_t now_us) {
  if (first.token != 0 || !first.replace_key.empty()) return false;
  const int64_t due_us = std::max({first.enqueued_us, first.ready_us, first.due_us});
  return task.delay_us != due_us - first.enqueued_us &&
         std::abs(Later(now_us, task.delay_us) - std::max(due_us, now_us)) > kSameTimeUs;
}

// Leaves out the ttl, which callers often compute from a deadline.
bool HasOtherOptions(const Table& table, const TaskToAddView& task, const TaskRow& first) {
  std::string bytes;
  const LaneRow lane = LaneOf(table, first, &bytes);
  return task.priority != lane.priority || task.group != lane.group || task.time_limit_us != first.time_limit_us ||
         task.replace_key != first.replace_key;
}

}  // namespace

storage::v1::WarningKind WarningOfDuplicate(const Table& table, const TaskToAddView& task, const TaskRow& first,
                                            int64_t now_us, uint32_t apply_version) {
  if (first.state == TaskState::kDead) return storage::v1::WARNING_KIND_ID_OF_DEAD_TASK;
  if (first.state == TaskState::kEnded) {
    return first.last_end == LeaseEnd::kCancelled ? storage::v1::WARNING_KIND_ID_OF_CANCELLED_TASK : kNoWarning;
  }
  if (!task.set.empty() && task.set != FindSetName(table, first.member_of)) {
    return apply_version >= kApplyVersionOfAcceptedOutsiders ? storage::v1::WARNING_KIND_OUTSIDE_SET
                                                             : storage::v1::WARNING_KIND_OPTIONS_IGNORED;
  }
  const bool mends_ttl = WarningOfAdded(first) != kNoWarning && task.ttl_us > task.delay_us;
  const bool differs = mends_ttl || AsksForOtherTime(task, first, now_us) || HasOtherOptions(table, task, first);
  return differs ? storage::v1::WARNING_KIND_OPTIONS_IGNORED : WarningOfAdded(first);
}

storage::v1::WarningKind WarningOfRedriven(const Table& table, const TaskToAddView& task, const TaskRow& row) {
  return HasOtherOptions(table, task, row) ? storage::v1::WARNING_KIND_OPTIONS_IGNORED : WarningOfAdded(row);
}

storage::v1::WarningKind WarningOfPlanned(const storage::v1::EnqueueCommand& command, QueueCache* queues,
                                          uint32_t apply_version) {
  if (command.tasks().empty() || apply_version >= kApplyVersionOfTtlFromDue) return kNoWarning;
  const storage::v1::TaskToAdd& task = command.tasks(0);
  const CachedQueue* queue = queues->Find(command.queue());
  TaskRow row;  // as if it were added at time 0
  row.state = TaskState::kDelayed;
  row.due_us = FirstDelayUs(task.delay_us(), task.max_delay_us());
  row.expires_us = queue == nullptr ? task.ttl_us() : TimeToLive(*queue, task.ttl_us());
  return WarningOfAdded(row);
}

}  // namespace fila::queue
