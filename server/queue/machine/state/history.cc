#include "server/queue/machine/state/history.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/proto/history_bytes.h"
#include "server/queue/rows/attempts.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/sets/set_rows.h"
#include "server/queue/rows/wake_ups.h"

namespace fila::queue {
namespace {

// What a task counts for beside its strings: its numbers, and the keys of its rows.
constexpr uint64_t kKeptFrameBytes = 80;
// A task makes room for itself, even if the oldest ones are as small as they can be.
constexpr uint64_t kKeptBytesMin = 128;
// A scan finds the oldest task last, so it can't stop early. These bound what it reads.
constexpr uint64_t kTrimNumbersMin = 4;
constexpr uint64_t kTrimNumbersMax = 64;
// A history is looked at no more often than this.
constexpr int64_t kHistoryWakeUpPeriodUs = 1'000'000;
// Moved content has its task's number in the history above this, so it takes no place from other tasks.
constexpr uint64_t kMovedPlacesFrom = uint64_t{1} << 62;
constexpr char kErasedProblem[] = "the task was erased";

// What a history shows of the task, or needs to find its rows.
TaskRow WhatIsKept(const TaskRow& row, LeaseEnd end) {
  TaskRow task;
  task.state = TaskState::kEnded;
  task.last_end = end;
  task.apart = row.apart;
  task.follow_up_of = row.follow_up_of;
  task.member = row.member;
  task.index = row.index;
  task.enqueued_us = row.enqueued_us;
  task.sequence = row.sequence;
  task.content_bytes = row.content_bytes;
  task.attempt = row.attempt;
  task.token = row.token;
  task.time_limit_us = row.time_limit_us;
  task.snoozes = row.snoozes;
  task.replace_key = row.replace_key;
  task.replaced_by = row.replaced_by;
  task.worker_id = row.last_worker_id;
  task.result = row.result;
  task.result_problem = row.result_problem;
  return task;
}

}  // namespace

bool History::Wants(const CachedQueue& queue, const TaskRow& row) const {
  return queue.settings.keep_done_us() > 0 && entry_.version >= kApplyVersionOfHistory && !queue.deleted() &&
         row.sequence >= queue.row.history.places_from;
}

void History::Keep(CachedQueue* queue, std::string_view task_id, const TaskRow& row, LeaseEnd end) {
  const uint32_t of = queue->row.number;
  const LaneRow lane = row.lane == 0 ? LaneRow() : rules_.ReadLane(row.lane, &lane_);
  const uint64_t attempts_bytes = MayHaveAttempts(row, end) ? BytesOfAttempts(ledger_.table(), {of, row.sequence}) : 0;
  KeptRow kept{.ended_us = entry_.now_us,
               .leased_us = row.last_leased_us,
               .end = EndOf(*queue, row, end),
               .has_attempts = attempts_bytes != 0,
               .priority = lane.priority,
               .task_id = task_id,
               .group = lane.group};
  TaskRow task = WhatIsKept(row, end);
  if (!row.apart) kept.content = FindContent(ledger_.table(), of, row, &key_, &content_);
  if (row.apart && !row.replaced_by.empty() && row.token == 0 && !kept.has_attempts) MoveContent(*queue, &task, &kept);
  task_.clear();
  Encode(task, &task_);
  kept.task = task_;
  const uint64_t apart_bytes = task.apart ? task.content_bytes : 0;
  kept.bytes = kKeptFrameBytes + task_id.size() + kept.group.size() + kept.task.size() + kept.content.size() +
               apart_bytes + attempts_bytes;

  queues_.Touch(queue);
  HistoryRow& history = queue->row.history;
  const uint64_t number = ++history.newest;
  if (history.tasks++ == 0) {
    history.oldest = number;
    history.oldest_us = kept.ended_us;
  }
  history.bytes += kept.bytes;
  history.apart_bytes += apart_bytes;
  queue->history_credit += 1 + kept.bytes / kKeptBytesMin;
  ledger_.Put(KeptKey(of, number, &key_), Encoded(kept, &value_));
  ledger_.Put(KeptIndexKey(of, KeptBy::kId, task_id, number, &key_), "");
  if (!kept.group.empty()) ledger_.Put(KeptIndexKey(of, KeptBy::kGroup, kept.group, number, &key_), "");
}

storage::v1::KeptEnd History::EndOf(const CachedQueue& queue, const TaskRow& row, LeaseEnd end) const {
  if (end == LeaseEnd::kAcked) return storage::v1::KEPT_END_DONE;
  if (IsRemoved(queue.row, row)) return storage::v1::KEPT_END_PURGED;
  if (!row.replaced_by.empty()) return storage::v1::KEPT_END_REPLACED;
  if (row.dropped) return storage::v1::KEPT_END_TOO_LATE;
  const bool too_old = row.state == TaskState::kDead && row.expires_us != 0 && row.expires_us <= entry_.now_us;
  return too_old ? storage::v1::KEPT_END_RETENTION : storage::v1::KEPT_END_CANCELLED;
}

// Enqueues are never put off, and a small task can replace a large one. So only the budget bounds this.
void History::MoveContent(const CachedQueue& queue, TaskRow* task, KeptRow* kept) {
  SequenceKey(RowKind::kContent, queue.row.number, task->sequence, &key_);
  kept->content_lost = ledger_.work().bytes >= kBudget.bytes;
  if (!kept->content_lost) ledger_.Get(key_, &content_);
  ledger_.Delete(key_);
  task->sequence = kMovedPlacesFrom | (queue.row.history.newest + 1);
  task->apart = !kept->content_lost;
  if (task->apart) ledger_.Put(SequenceKey(RowKind::kContent, queue.row.number, task->sequence, &key_), content_);
}

bool History::HasSurplus(const CachedQueue& queue) const {
  const HistoryRow& history = queue.row.history;
  if (history.tasks == 0) return false;
  return queue.deleted() || queue.settings.keep_done_us() <= 0 || history.bytes > HistoryBytesMax(queue.settings) ||
         Later(history.oldest_us, queue.settings.keep_done_us()) <= entry_.now_us;
}

bool History::Trim(CachedQueue* queue, uint64_t tasks_max, const Work& until) {
  uint64_t numbers = kTrimNumbersMin;
  for (uint64_t done = 0; done < tasks_max && HasSurplus(*queue) && !ledger_.work().Reaches(until);) {
    done += std::max(TrimOldest(queue, numbers), kTrimNumbersMin);
    numbers = std::min(2 * numbers, kTrimNumbersMax);
  }
  if (HasSurplus(*queue)) return false;
  if (queue->row.history.tasks != 0) PlanWakeUp(queue);
  return true;
}

uint64_t History::TrimOldest(CachedQueue* queue, uint64_t numbers) {
  HistoryRow& history = queue->row.history;
  const uint64_t last = std::min(history.oldest + numbers - 1, history.newest);
  std::vector<std::pair<uint64_t, std::string>> found;
  KeptKey(queue->row.number, history.oldest - 1, &value_);
  ledger_.Scan(KeptKey(queue->row.number, last, &key_), value_, [&found](auto key, auto value) {
    found.emplace_back(KeptNumberOf(key), value);
    return true;
  });
  ledger_.CountRows(numbers - found.size());  // erased tasks leave deleted rows
  for (auto row = found.rbegin(); row != found.rend(); ++row) {
    const KeptRow kept = DecodeKept(row->second);
    history.oldest = row->first;
    history.oldest_us = kept.ended_us;
    if (!HasSurplus(*queue)) return found.size();
    Remove(queue, row->first, kept);
  }
  history.oldest = last + 1;
  return found.size();
}

void History::PlanWakeUp(CachedQueue* queue) {
  HistoryRow& history = queue->row.history;
  const int64_t due_us = Later(history.oldest_us, queue->settings.keep_done_us());
  const int64_t wake_up_us = Later(due_us - due_us % kHistoryWakeUpPeriodUs, kHistoryWakeUpPeriodUs);
  if (history.wake_up_us > entry_.now_us && history.wake_up_us <= wake_up_us) return;
  history.wake_up_us = wake_up_us;
  AddWakeUp(RowKind::kKept, queue->row.number, wake_up_us, &meta_, &ledger_);
}

void History::Remove(CachedQueue* queue, uint64_t number, const KeptRow& kept) {
  const uint32_t of = queue->row.number;
  const TaskRow task = DecodeTask(kept.task);
  ledger_.Delete(KeptKey(of, number, &key_));
  ledger_.Delete(KeptIndexKey(of, KeptBy::kId, kept.task_id, number, &key_));
  if (!kept.group.empty()) ledger_.Delete(KeptIndexKey(of, KeptBy::kGroup, kept.group, number, &key_));
  if (task.apart) ledger_.Delete(SequenceKey(RowKind::kContent, of, task.sequence, &key_));
  if (task.follow_up_of != 0) ledger_.Delete(SetNumberKey(RowKind::kFollowUp, task.follow_up_of, &key_));
  if (kept.has_attempts) DeleteAttempts({of, task.sequence}, &ledger_);
  HistoryRow& history = queue->row.history;
  --history.tasks;
  history.bytes -= kept.bytes;
  history.apart_bytes -= task.apart ? task.content_bytes : 0;
}

uint64_t History::Erase(const storage::v1::EraseCommand& command) {
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr || queue->row.number != command.number()) return 0;
  uint64_t gone = 0;
  std::string bytes;
  for (const uint64_t number : command.tasks()) {
    if (number == 0 || number > queue->row.history.newest) continue;
    ++gone;
    if (!ledger_.Get(KeptKey(queue->row.number, number, &key_), &bytes)) continue;
    queues_.Touch(queue);
    const KeptRow kept = DecodeKept(bytes);
    Remove(queue, number, kept);
    EraseResult(*queue, kept);
  }
  return gone;
}

void History::EraseResult(const CachedQueue& queue, const KeptRow& kept) {
  const TaskRow task = DecodeTask(kept.task);
  if (task.result.empty()) return;
  TaskRow row;
  const bool remembered = FindRows(ledger_.table(), queue.row.number, kept.task_id, &key_, &task_, &row) &&
                          row.sequence == task.sequence;  // or a newer task has the id
  // A task that first joined a set after its end has no number in the history.
  uint64_t member = task.member;
  if (member == 0 && queue.row.had_members) member = FindEndedMember(ledger_.table(), queue.row.number, kept.task_id);
  storage::v1::MemberRecord record;
  if (member != 0 && FindMemberRecord(ledger_.table(), member, &record) && record.result() == task.result) {
    record.clear_result();
    record.set_result_problem(kErasedProblem);
    PutMemberRecord(member, record, &ledger_);
  }
  if (!remembered) return;
  row.result = {};
  row.result_problem = kErasedProblem;
  ledger_.Put(TaskKey(queue.row.number, kept.task_id, &key_), Encoded(row, &value_));
}

}  // namespace fila::queue
