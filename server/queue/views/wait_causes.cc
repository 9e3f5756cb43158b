#include "server/queue/views/wait_causes.h"

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "server/queue/rows/lookup.h"
#include "server/queue/rows/token_bucket.h"
#include "server/queue/rules/disk_limit.h"
#include "server/queue/views/blockers.h"
#include "server/queue/views/delivery_view.h"
#include "server/queue/views/ready_times.h"

namespace fila::queue {
namespace {

using storage::v1::Hold;
using storage::v1::TaskDetails;

Hold HoldOf(Hold::Kind kind, uint64_t value = 0, int64_t until_us = 0) {
  Hold hold;
  hold.set_kind(kind);
  hold.set_value(value);
  hold.set_until_us(until_us);
  return hold;
}

Hold HoldOf(Hold::Kind kind, const DeliveryRate& rate, int64_t until_us) {
  Hold hold = HoldOf(kind, rate.deliveries, until_us);
  if (rate.period_us != kRatePeriodUs) hold.set_period_us(rate.period_us);
  return hold;
}

Hold::Kind KindOfDelay(const TaskRow& row) {
  if (row.last_end == LeaseEnd::kSnoozed) return Hold::KIND_SNOOZE;
  return IsRetry(row) ? Hold::KIND_RETRY : Hold::KIND_DELAY;
}

// Explains the tasks of one queue. What they have in common is read once.
class Explainer {
 public:
  Explainer(DeliveryView* view, int holders_max, PlantedBug bug)
      : view_(view), rules_(view->rules()), queue_(view->queue()), blockers_(view, holders_max), bug_(bug) {
    FindQueueLimit();
    FindTrials();
  }

  Blockers& blockers() { return blockers_; }

  // `row` is that of a ready or delayed task.
  void Explain(const TaskRow& row, TaskDetails* task) {
    const auto add = [task](const std::optional<Hold>& hold) {
      if (hold.has_value()) *task->add_holds() = *hold;
    };
    const bool ready = row.state == TaskState::kReady;
    const bool suspect = row.suspicion != Suspicion::kNone;
    if (rules_.IsPaused(queue_)) add(HoldOf(Hold::KIND_PAUSE));
    if (HasOutgrownDisk(queue_.row)) add(HoldOf(Hold::KIND_DISK_LOW));
    if (!ready) add(row.held ? ByKey(row) : HoldOf(KindOfDelay(row), 0, row.due_us));
    Lane& lane = LaneOf(row.lane);
    for (const Hold& hold : lane.closed_by) {
      if (row.resumes && hold.kind() == Hold::KIND_GROUP_RATE) continue;
      if (hold.until_us() == 0 || hold.until_us() >= row.due_us) add(hold);
    }
    if (!lane.row.group.empty()) add(ByGroup(row, lane));
    add(queue_limit_);
    const int64_t next_us = TokenBucket(queue_).NextUs(view_->meta().applied.cluster_time_us);
    if (next_us > row.due_us && !row.resumes) add(HoldOf(Hold::KIND_RATE, RateOf(queue_.settings), next_us));
    if (!ready) return;
    const bool room_for_trial = rules_.HasRoomForTrial(queue_);
    if (suspect && !room_for_trial) add(trials_);
    // It does not wait for a higher priority that waits for a rate.
    if (lane.row.priority < TopPriority().value()) {
      if (!row.resumes || next_us == 0) add(TopPriority());
    } else if (!row.resumes) {
      add(lane.ahead);
    }
    const bool some_have_tasks = !view_->lease_index().Leases(queue_.row.number).empty();
    if (NeedsWholeWorker(queue_, row) && some_have_tasks) return add(HoldOf(Hold::KIND_LAST_ATTEMPT));
    add(suspect && room_for_trial ? trials_ : taken_);
    if (rules_.IsFreeingWorker(queue_)) add(Freed());
  }

 private:
  struct Lane {
    uint32_t number = 0;
    std::string bytes;  // `row` has a view into them
    LaneRow row;
    std::vector<Hold> closed_by;
    std::optional<Hold> ahead;  // a higher priority that gets the next delivery of the group's rate
    // The hold by its group: for suspects, and for other tasks. No kind: there is none.
    std::optional<Hold> of_suspects;
    std::optional<Hold> of_others;
    uint64_t first = kNoSequence;  // in an ordered group that is not busy: the task that is next
  };

  Lane& LaneOf(uint32_t number) {
    const auto [known, added] = lanes_.try_emplace(number);
    Lane& lane = known->second;
    lane.number = number;
    if (!added || number == 0) return lane;
    lane.row = rules_.ReadLane(number, &lane.bytes);
    lane.closed_by = HoldsOfGroup(view_, rules_.ReadGroup(queue_, lane.row.group));
    const bool by_rate = !lane.closed_by.empty() && lane.closed_by.back().kind() == Hold::KIND_GROUP_RATE;
    if (const uint32_t ahead = by_rate ? rules_.LaneAhead(lane.row) : 0) {
      std::string bytes;
      const LaneRow other = rules_.ReadLane(ahead, &bytes);
      blockers_.AddTask(blockers_.FirstReady(ahead, other),
                        &lane.ahead.emplace(HoldOf(Hold::KIND_PRIORITY, other.priority)));
    }
    return lane;
  }

  Hold ByKey(const TaskRow& row) {
    Hold hold = HoldOf(Hold::KIND_KEY);
    const std::optional<TaskRow> running = FindRunning(view_->table(), queue_.row, row.replace_key);
    if (running.has_value()) blockers_.AddTask(running->sequence, &hold);
    return hold;
  }

  std::optional<Hold> ByGroup(const TaskRow& row, Lane& lane) {
    const bool ready = row.state == TaskState::kReady;
    const bool suspect = row.suspicion != Suspicion::kNone;
    std::optional<Hold>& hold = suspect ? lane.of_suspects : lane.of_others;
    if (!hold.has_value()) hold = suspect ? ForSuspects(lane) : ForOthers(lane);
    const bool is_limit = hold->kind() == Hold::KIND_GROUP_LIMIT;
    if (is_limit && IsPlanted(PlantedBug::kHoldUnsaid, bug_)) return std::nullopt;
    // A delayed task has no place in its group's order yet, and a retry is what its group waits for.
    if (hold->kind() == Hold::KIND_UNSPECIFIED || (!ready && !is_limit)) return std::nullopt;
    return row.sequence == lane.first ? std::nullopt : hold;
  }

  Hold ForSuspects(const Lane& lane) {
    if (rules_.HasPlaceForSuspect(queue_, lane.number, lane.row)) return {};
    Hold hold = rules_.IsOrdered(queue_, lane.row)
                    ? HoldOf(Hold::KIND_GROUP_ORDER)
                    : HoldOf(Hold::KIND_GROUP_LIMIT, rules_.GroupLimit(queue_, lane.row.group));
    blockers_.AddGroup(lane.number, lane.row, Blocking::kLeases, &hold);
    return hold;
  }

  Hold ForOthers(Lane& lane) {
    const bool full = rules_.PlacesInGroup(queue_, lane.number, lane.row) == uint64_t{0};
    Hold hold;
    if (rules_.IsOrdered(queue_, lane.row)) {
      hold = HoldOf(Hold::KIND_GROUP_ORDER);
      if (full) {
        blockers_.AddGroup(lane.number, lane.row, Blocking::kRetries, &hold);
      } else {
        lane.first = FirstOfGroup(lane);
        blockers_.AddTask(lane.first, &hold);
      }
    } else if (full) {
      hold = HoldOf(Hold::KIND_GROUP_LIMIT, rules_.GroupLimit(queue_, lane.row.group));
      blockers_.AddGroup(lane.number, lane.row, Blocking::kSuspects, &hold);
    } else if (!view_->HasTurn(lane.row) && lane.closed_by.empty() && queue_.settings.groups_were_ordered()) {
      hold = HoldOf(Hold::KIND_FORMER_ORDER);
      blockers_.AddGroup(lane.number, lane.row, Blocking::kRetries, &hold);
    }
    return hold;
  }

  uint64_t FirstOfGroup(const Lane& lane) {
    const Lane* first = &lane;
    while (const uint32_t ahead = rules_.LaneAhead(first->row)) first = &LaneOf(ahead);
    return blockers_.FirstReady(first->number, first->row);
  }

  // The highest priority that can deliver a task. Suspects don't count, because other tasks pass them.
  const Hold& TopPriority() {
    if (top_priority_.has_value()) return *top_priority_;
    Hold& hold = top_priority_.emplace(HoldOf(Hold::KIND_PRIORITY));
    std::ignore = view_->VisitTurns([&](uint32_t number, const LaneRow& lane, std::optional<uint64_t> room) {
      if (lane.priority == 0) return false;
      if (room == uint64_t{0}) return true;
      hold.set_value(lane.priority);
      blockers_.AddTask(blockers_.FirstReady(number, lane), &hold);
      return false;
    });
    return hold;
  }

  void FindQueueLimit() {
    const uint64_t full_at = IsPlanted(PlantedBug::kHoldInvented, bug_) ? 1 : 0;
    if (rules_.RoomInQueue(queue_) != full_at) return;
    blockers_.AddLeasesOfQueue(&queue_limit_.emplace(HoldOf(Hold::KIND_QUEUE_LIMIT, queue_.settings.max_leased())));
  }

  void FindTrials() {
    const Hold of_suspects = rules_.HasRoomForTrial(queue_) ? HoldOf(Hold::KIND_ONE_SUSPECT_EACH)
                                                            : HoldOf(Hold::KIND_SUSPECTS_MAX, kTrialsMax);
    for (const auto& [worker_id, trial] : view_->lease_index().TrialsOf(queue_.row.number)) {
      if (!trials_.has_value()) trials_ = of_suspects;
      blockers_.AddTask(trial.sequence, &*trials_);
      if (!trial.alone) continue;
      if (!taken_.has_value()) taken_ = HoldOf(Hold::KIND_WORKER_TAKEN);
      blockers_.AddTask(trial.sequence, &*taken_);
    }
  }

  Hold Freed() const {
    Hold hold = HoldOf(Hold::KIND_WORKER_FREED);
    hold.add_holders()->set_worker_id(queue_.row.freed_worker.value_or(""));
    return hold;
  }

  DeliveryView* view_;
  DeliveryRules& rules_;
  const CachedQueue& queue_;
  Blockers blockers_;
  PlantedBug bug_;
  std::map<uint32_t, Lane> lanes_;
  std::optional<Hold> queue_limit_;
  std::optional<Hold> trials_;  // for suspects
  std::optional<Hold> taken_;
  std::optional<Hold> top_priority_;
};

// What Explainer needs of a task that was never leased and has no key. That saves looking up most tasks of a list.
TaskRow RowOfNewTask(const TaskDetails& task, DeliveryView* view) {
  TaskRow row;
  row.state = task.state() == storage::v1::TASK_STATE_READY ? TaskState::kReady : TaskState::kDelayed;
  row.sequence = task.place();
  row.due_us = task.due_us();
  if (task.priority() != 0 || !task.group().empty()) {
    row.lane =
        view->lanes().Find({.lanes = view->queue().row.lanes, .priority = task.priority(), .group = task.group()});
  }
  return row;
}

}  // namespace

std::vector<Hold> HoldsOfGroup(DeliveryView* view, const GroupRow& group) {
  std::vector<Hold> holds;
  if (group.settings.paused()) holds.push_back(HoldOf(Hold::KIND_GROUP_PAUSE));
  if (group.snoozed_until_us != 0) holds.push_back(HoldOf(Hold::KIND_GROUP_SNOOZE, 0, group.snoozed_until_us));
  if (group.next_us() > group.snoozed_until_us) {
    holds.push_back(HoldOf(Hold::KIND_GROUP_RATE, view->rules().GroupRate(view->queue(), group), group.next_us()));
  }
  return holds;
}

void AddHolds(const Table& table, const LeaseIndex& lease_index, std::string_view queue, int holders_max,
              storage::v1::TaskPage* page, PlantedBug bug) {
  DeliveryView view(table, lease_index, queue);
  if (!view.has_queue()) return;
  std::optional<Explainer> explainer;
  std::string key;
  std::string bytes;
  for (int i = 0; i < page->tasks_size(); ++i) {
    TaskDetails& task = *page->mutable_tasks(i);
    if (task.state() != storage::v1::TASK_STATE_READY && task.state() != storage::v1::TASK_STATE_DELAYED) continue;
    if (view.work().rows >= kHoldRowsMax) {
      page->set_next(task.place());
      page->mutable_tasks()->DeleteSubrange(i, page->tasks_size() - i);
      return;
    }
    if (!explainer.has_value()) explainer.emplace(&view, holders_max, bug);
    TaskRow row;
    const bool is_new = task.token() == 0 && task.replace_key().empty();
    if (is_new || !FindTask(view.table(), view.queue().row, task.task_id(), &key, &bytes, &row)) {
      row = RowOfNewTask(task, &view);
    }
    explainer->Explain(row, &task);
  }
}

TaskDetails ReadOldestWaiting(const Table& table, const LeaseIndex& lease_index, std::string_view queue) {
  DeliveryView view(table, lease_index, queue);
  TaskDetails task;
  if (!view.has_queue() || view.queue().row.ready + view.queue().row.delayed == 0) return task;
  const QueueRow& counts = view.queue().row;
  const bool ready = counts.ready > 0;
  Explainer explainer(&view, kHoldersNamedMax, PlantedBug::kNone);
  const uint64_t place = ready ? FindReadyTimes(table, counts).oldest : explainer.blockers().OldestDelayed();
  task.set_task_id(FindTaskId(table, counts.number, place));
  task.set_state(ready ? storage::v1::TASK_STATE_READY : storage::v1::TASK_STATE_DELAYED);
  std::string key;
  std::string bytes;
  TaskRow row;
  if (task.task_id().empty() || !FindTask(table, counts, task.task_id(), &key, &bytes, &row)) {
    row.state = ready ? TaskState::kReady : TaskState::kDelayed;  // it has at least the holds of its queue
  }
  explainer.Explain(row, &task);
  if (row.lane != 0) task.set_group(std::string(view.rules().ReadLane(row.lane, &bytes).group));
  return task;
}

}  // namespace fila::queue
