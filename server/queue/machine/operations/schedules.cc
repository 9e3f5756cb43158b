#include "server/queue/machine/operations/schedules.h"

#include <algorithm>

#include "server/queue/rules/disk_limit.h"
#include "server/queue/rules/warnings.h"

namespace fila::queue {
namespace {

using storage::v1::CommandResult;
using storage::v1::ScheduleOutcome;
using storage::v1::ScheduleState;

// After this time, the leader tries again what a queue refused, or its time-zone data did not have.
constexpr int64_t kRetryUs = 1'000'000;
constexpr int64_t kRetryTimeZoneUs = 60'000'000;
// One command begins no further schedule after this. That is as much as a client can enqueue with one call.
constexpr Work kTickBudget = {.rows = kBudget.rows, .bytes = uint64_t{4} << 20};
// How many tasks from RunSchedule a schedule remembers, so that no tick overlaps them.
constexpr int kRunsKeptMax = 16;

// Whether two definitions mean the same.
bool IsSame(storage::v1::Schedule a, storage::v1::Schedule b) {
  a.clear_start_us();
  b.clear_start_us();
  return a.SerializeAsString() == b.SerializeAsString();
}

bool HasSameTimes(const storage::v1::Schedule& a, const storage::v1::Schedule& b) {
  return a.cron() == b.cron() && a.time_zone() == b.time_zone() && a.every_us() == b.every_us();
}

// Why the queue took no task, if so. A task that it already had counts as added.
storage::v1::ScheduleProblem ProblemIn(const storage::v1::EnqueueOutcome& outcome) {
  if (outcome.exceptions().empty()) return storage::v1::SCHEDULE_PROBLEM_UNSPECIFIED;
  switch (outcome.exceptions(0).kind()) {
    case storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED:
      return storage::v1::SCHEDULE_PROBLEM_QUEUE_PAUSED;
    case storage::v1::ENQUEUE_EXCEPTION_KIND_FULL:
    case storage::v1::ENQUEUE_EXCEPTION_KIND_GROUP_FULL:
      return storage::v1::SCHEDULE_PROBLEM_QUEUE_FULL;
    default:
      return storage::v1::SCHEDULE_PROBLEM_UNSPECIFIED;
  }
}

}  // namespace

void Schedules::Change(const storage::v1::ChangeScheduleCommand& command, CommandResult* result) {
  if (!repeats_.FindOutcome(nullptr, command.request_id(), CommandResult::kSchedule, result)) {
    ChangeOnce(command, result->mutable_schedule());
    repeats_.KeepOutcome(nullptr, command.request_id(), *result);
  }
  result->set_warning(WarningOfPlanned(command.create().enqueue(), &queues_, entry_.version));
}

void Schedules::ChangeOnce(const storage::v1::ChangeScheduleCommand& command, ScheduleOutcome* outcome) {
  outcome->set_index(entry_.index);
  outcome->set_status(storage::v1::SCHEDULE_STATUS_OK);
  ScheduleState state;
  const bool known = Find(command.name(), &state);
  if (command.has_create()) {
    const int64_t growth = GrowthOf(command.create().enqueue()) - GrowthOf(state.schedule().enqueue());
    if (entry_.disk_low() && growth > SlackBytes(entry_.disk)) {
      return outcome->set_status(storage::v1::SCHEDULE_STATUS_DISK_LOW);
    }
    if (known) return Redefine(command, &state, outcome);
    state.set_name(command.name());
    state.set_number(meta_.next_token++);
    outcome->set_number(state.number());
    *state.mutable_schedule() = command.create();
  } else if (!known) {
    return outcome->set_status(storage::v1::SCHEDULE_STATUS_NOT_FOUND);
  } else if (command.resume() && !state.paused()) {
    return outcome->set_next_us(state.next_us());
  } else {
    ledger_.Delete(DueKey(RowKind::kTickDue, state.look_us(), state.number(), &key_));
    if (command.remove()) return ledger_.Delete(ScheduleKey(command.name(), &key_));
  }
  state.set_paused(command.pause());
  state.set_next_us(command.pause() ? 0 : command.next_us());
  state.set_look_us(state.next_us());
  state.set_problem(storage::v1::SCHEDULE_PROBLEM_UNSPECIFIED);
  outcome->set_next_us(state.next_us());
  Put(state);
}

// The schedule stays paused if it was, and goes on at the same times if these have not changed. So a script can define
// it again and again.
void Schedules::Redefine(const storage::v1::ChangeScheduleCommand& command, ScheduleState* state,
                         ScheduleOutcome* outcome) {
  const storage::v1::Schedule before = state->schedule();
  if (!IsSame(before, command.create())) {
    if (command.replaces() != before.enqueue().queue()) {
      return outcome->set_status(storage::v1::SCHEDULE_STATUS_DIFFERENT);
    }
    if (!state->paused()) ledger_.Delete(DueKey(RowKind::kTickDue, state->look_us(), state->number(), &key_));
    *state->mutable_schedule() = command.create();
    state->set_number(meta_.next_token++);  // so that a tick of the old definition comes too late
    outcome->set_number(state->number());
    if (HasSameTimes(before, command.create())) {
      state->mutable_schedule()->set_start_us(before.start_us());
    } else if (!state->paused()) {
      state->set_next_us(command.next_us());
      state->set_look_us(command.next_us());
      state->set_problem(storage::v1::SCHEDULE_PROBLEM_UNSPECIFIED);
    }
    Put(*state);
  }
  outcome->set_next_us(state->next_us());
}

void Schedules::Tick(const storage::v1::TickCommand& command, storage::v1::TickOutcome* outcome) {
  const Work before = ledger_.work();
  for (const storage::v1::Tick& tick : command.ticks()) {
    // The other schedules stay due, so the leader's next command has them.
    if (entry_.version >= kApplyVersionOfBudgets && (ledger_.work() - before).Reaches(kTickBudget)) return;
    ScheduleState state;
    const bool is_next = Find(tick.schedule(), &state) && state.number() == tick.number() && !state.paused() &&
                         (state.next_us() == tick.seen_us() || entry_.Planted(PlantedBug::kTickDoneAgain));
    if (!is_next) continue;
    ledger_.Delete(DueKey(RowKind::kTickDue, state.look_us(), state.number(), &key_));
    state.set_problem(tick.problem());
    state.set_ticked_us(tick.now_us());
    state.set_next_us(tick.next_us());
    AddTasksOf(tick, &state, outcome);
    const int64_t retry_us = tick.problem() == storage::v1::SCHEDULE_PROBLEM_TIME_ZONE ? kRetryTimeZoneUs : kRetryUs;
    state.set_look_us(state.problem() == storage::v1::SCHEDULE_PROBLEM_UNSPECIFIED ? state.next_us()
                                                                                   : tick.now_us() + retry_us);
    Put(state);
  }
}

// Stops at a task that the queue refuses: it stays the next one.
void Schedules::AddTasksOf(const storage::v1::Tick& tick, ScheduleState* state, storage::v1::TickOutcome* outcome) {
  storage::v1::EnqueueCommand command = state->schedule().enqueue();
  command.clear_call();   // a queue remembers whose task it has refused, but this one may come again
  bool overlaps = false;  // no task ends during this command
  for (const storage::v1::TickTask& task : tick.tasks()) {
    // A node whose clock is behind resumed the schedule, so it returned to an earlier tick. But if the earlier clock
    // was far ahead, `last_us` is still to come.
    const bool had_it = task.time_us() <= state->last_us() && state->last_us() <= tick.now_us();
    if (had_it && !entry_.Planted(PlantedBug::kTickDoneAgain)) continue;
    overlaps = overlaps || WouldOverlap(state);
    if (overlaps) {
      state->set_skipped(state->skipped() + 1);
      continue;
    }
    command.mutable_tasks(0)->set_task_id(task.task_id());
    storage::v1::EnqueueOutcome* added = outcome->add_added();
    enqueuer_.Enqueue(command, added);
    state->set_problem(ProblemIn(*added));
    if (state->problem() != storage::v1::SCHEDULE_PROBLEM_UNSPECIFIED &&
        !entry_.Planted(PlantedBug::kRefusedTickLost)) {
      return state->set_next_us(task.time_us());
    }
    state->set_last_us(task.time_us());
    if (state->schedule().skip_overlap() && entry_.version >= kApplyVersionOfSkippedTicks) {
      state->set_last_task_id(task.task_id());
      NoteKeyedTask(task.task_id(), state);
    }
    state->set_tasks(state->tasks() + 1);
    ++counts_.scheduled;
  }
}

bool Schedules::WouldOverlap(ScheduleState* state) {
  if (!state->schedule().skip_overlap() || entry_.Planted(PlantedBug::kTicksOverlap)) return false;
  if (IsUnderWay(*state, state->last_task_id())) return true;
  if (state->keyed_place() != 0) {
    const CachedQueue* queue = queues_.Find(state->schedule().enqueue().queue());
    if (queue != nullptr && keys_.IsUnderWay(*queue, state->keyed_by(), state->keyed_place())) return true;
  }
  ForgetEndedRuns(state);
  return !state->run_task_ids().empty();
}

void Schedules::NoteRun(const EnqueueView& command) {
  if (command.run_of.empty() || command.tasks.empty() || entry_.version < kApplyVersionOfCountedRuns) return;
  ScheduleState state;
  if (!Find(command.run_of, &state) || !state.schedule().skip_overlap()) return;
  const std::string_view task_id = command.tasks.front().task_id;
  auto* runs = state.mutable_run_task_ids();
  if (std::find(runs->begin(), runs->end(), task_id) != runs->end()) return;
  runs->Add()->assign(task_id);
  NoteKeyedTask(task_id, &state);
  ForgetEndedRuns(&state);
  if (runs->size() > kRunsKeptMax) runs->erase(runs->begin());
  Put(state);
}

// Its id won't do, because a task that was replaced is soon forgotten.
void Schedules::NoteKeyedTask(std::string_view task_id, ScheduleState* state) {
  if (entry_.version < kApplyVersionOfOutrunKeys) return;
  const CachedQueue* queue = queues_.Find(state->schedule().enqueue().queue());
  TaskRow row;
  if (queue == nullptr || !queue->row.had_keys || !states_.Find(*queue, task_id, &row) || row.replace_key.empty())
    return;
  state->set_keyed_place(row.sequence);
  state->set_keyed_by(row.replace_key);
}

void Schedules::ForgetEndedRuns(ScheduleState* state) {
  auto* runs = state->mutable_run_task_ids();
  const auto ended = [&](const std::string& task_id) { return !IsUnderWay(*state, task_id); };
  runs->erase(std::remove_if(runs->begin(), runs->end(), ended), runs->end());
}

bool Schedules::IsUnderWay(const ScheduleState& state, std::string_view task_id) {
  if (task_id.empty()) return false;
  const CachedQueue* queue = queues_.Find(state.schedule().enqueue().queue());
  TaskRow row;
  return queue != nullptr && states_.Find(*queue, task_id, &row) && row.state != TaskState::kEnded &&
         row.state != TaskState::kDead;
}

bool Schedules::Find(std::string_view name, ScheduleState* state) {
  return ledger_.Get(ScheduleKey(name, &key_), &value_) && state->ParseFromString(value_);
}

void Schedules::Put(const ScheduleState& state) {
  ledger_.Put(ScheduleKey(state.name(), &key_), state.SerializeAsString());
  if (!state.paused()) ledger_.Put(DueKey(RowKind::kTickDue, state.look_us(), state.number(), &key_), state.name());
}

}  // namespace fila::queue
