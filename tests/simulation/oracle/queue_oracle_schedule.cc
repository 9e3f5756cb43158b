// What schedules do, and what must come of it.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/queue/views/views.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr char kTicks[] = "each tick of a schedule adds one task";
constexpr char kOverlap[] = "no tick overlaps the task of the previous one";
constexpr size_t kRunsKeptMax = 16;
constexpr char kChanges[] = "a schedule changes once, at one index";

storage::v1::ScheduleStatus StatusFor(const storage::v1::ChangeScheduleCommand& command,
                                      const QueueOracle::Schedule* known) {
  if (!command.has_create()) return known ? storage::v1::SCHEDULE_STATUS_OK : storage::v1::SCHEDULE_STATUS_NOT_FOUND;
  if (known == nullptr || command.replaces() == known->definition.enqueue().queue()) {
    return storage::v1::SCHEDULE_STATUS_OK;
  }
  const storage::v1::Schedule& one = known->definition;
  const storage::v1::Schedule& other = command.create();
  const bool same = one.every_us() == other.every_us() && one.missed() == other.missed() &&
                    one.late_us() == other.late_us() && one.skip_overlap() == other.skip_overlap() &&
                    one.enqueue().SerializeAsString() == other.enqueue().SerializeAsString();
  return same ? storage::v1::SCHEDULE_STATUS_OK : storage::v1::SCHEDULE_STATUS_DIFFERENT;
}

}  // namespace

void QueueOracle::OnChangeSchedule(const storage::v1::ChangeScheduleCommand& command,
                                   const storage::v1::ScheduleOutcome& outcome) {
  if (IsRepeat(&own_outcomes_, command.request_id(), outcome.SerializeAsString())) return;
  const auto known = schedules_.find(command.name());
  const auto status = StatusFor(command, known == schedules_.end() ? nullptr : &known->second);
  Require(outcome.status() == status, kChanges, "schedule ", command.name(), " answers ", outcome.status(),
          " instead of ", status);
  if (status != storage::v1::SCHEDULE_STATUS_OK) return;
  if (command.remove()) {
    schedules_.erase(known);
  } else if (command.has_create() && known == schedules_.end()) {
    Require(outcome.number() > last_schedule_, kChanges, "number ", outcome.number(), " is not new");
    last_schedule_ = outcome.number();
    schedules_[command.name()] = {
        .number = outcome.number(), .definition = command.create(), .next_us = command.next_us()};
  } else if (command.has_create()) {
    if (outcome.number() == 0) return;  // it was the same
    known->second.number = outcome.number();
    const storage::v1::Schedule before = known->second.definition;
    known->second.definition = command.create();
    if (before.every_us() == command.create().every_us()) {
      known->second.definition.set_start_us(before.start_us());
    } else if (!known->second.paused) {
      known->second.next_us = command.next_us();
    }
  } else if (command.pause() != known->second.paused) {
    known->second.paused = command.pause();
    known->second.next_us = command.next_us();
  }
}

void QueueOracle::CheckNext(const Schedule& schedule, int64_t to_us, int64_t clock_us) const {
  const storage::v1::Schedule& definition = schedule.definition;
  if (to_us == schedule.next_us) return;
  Require(to_us > schedule.next_us && (to_us - definition.start_us()) % definition.every_us() == 0, kTicks, to_us,
          " is no tick after ", schedule.next_us);
  const int64_t last_skipped_us = to_us - definition.every_us();
  const bool late = clock_us - schedule.next_us > definition.late_us();
  const bool newest = to_us <= clock_us && to_us + definition.every_us() > clock_us;
  const bool begins = last_skipped_us == definition.start_us();  // a change of its times came before a late resume
  const bool none = definition.missed() == storage::v1::MISSED_TICKS_SKIP &&
                    (begins || (last_skipped_us <= clock_us && clock_us - last_skipped_us > definition.late_us()));
  Require(late && definition.missed() != storage::v1::MISSED_TICKS_ALL && (newest || none), kTicks, "the ticks from ",
          schedule.next_us, " to ", last_skipped_us, " are skipped");
}

bool QueueOracle::IsUnderWay(const Schedule& schedule, const std::string& task_id) const {
  const auto task = tasks_.find(KeyOf(schedule.definition.enqueue().queue(), task_id));
  return task != tasks_.end() &&
         (task->second.state == Task::State::kReady || task->second.state == Task::State::kLeased);
}

bool QueueOracle::WouldOverlap(Schedule* schedule) const {
  if (!schedule->definition.skip_overlap()) return false;
  if (IsUnderWay(*schedule, schedule->last_task_id)) return true;
  const auto stands_in = [&](const auto& known) {
    const Task& task = known.second;
    const uint64_t first = task.outran_from != 0 ? task.outran_from : task.place;
    return first <= schedule->keyed_place && schedule->keyed_place <= task.place && task.replace_key == schedule->key &&
           task.queue == schedule->definition.enqueue().queue() && IsUnderWay(*schedule, task.id);
  };
  if (schedule->keyed_place != 0 && std::ranges::any_of(tasks_, stands_in)) return true;
  std::erase_if(schedule->runs, [&](const std::string& task_id) { return !IsUnderWay(*schedule, task_id); });
  return !schedule->runs.empty();
}

void QueueOracle::NoteKeyedTask(const std::string& task_id, Schedule* schedule) const {
  const auto task = tasks_.find(KeyOf(schedule->definition.enqueue().queue(), task_id));
  if (task == tasks_.end() || task->second.replace_key.empty() || apply_version_ < queue::kApplyVersionOfOutrunKeys)
    return;
  schedule->keyed_place = task->second.place;
  schedule->key = task->second.replace_key;
}

void QueueOracle::OnRunOfSchedule(const storage::v1::EnqueueCommand& command) {
  const auto known = schedules_.find(command.run_of());
  if (known == schedules_.end() || apply_version_ < queue::kApplyVersionOfCountedRuns) return;
  Schedule& schedule = known->second;
  const std::string& run = command.tasks(0).task_id();
  if (!schedule.definition.skip_overlap() || std::ranges::count(schedule.runs, run) > 0) return;
  schedule.runs.push_back(run);
  NoteKeyedTask(run, &schedule);
  std::erase_if(schedule.runs, [&](const std::string& task_id) { return !IsUnderWay(schedule, task_id); });
  if (schedule.runs.size() > kRunsKeptMax) schedule.runs.erase(schedule.runs.begin());
}

void QueueOracle::CheckSkippedTicks(const queue::Table& table) const {
  if (schedules_.empty()) return;
  const storage::v1::SchedulePage page = queue::ReadSchedules(table, "", static_cast<int>(schedules_.size()));
  for (const storage::v1::ScheduleState& state : page.schedules()) {
    const auto known = schedules_.find(state.name());
    Require(known != schedules_.end(), kChanges, "schedule ", state.name(), " must not exist");
    Require(state.skipped() == known->second.skipped, kOverlap, "schedule ", state.name(), " counts ", state.skipped(),
            " skipped ticks instead of ", known->second.skipped);
  }
}

void QueueOracle::OnTick(const storage::v1::TickCommand& command, const storage::v1::TickOutcome& outcome) {
  int added = 0;
  const char* broken = kTicks;  // if there are too many tasks
  for (const storage::v1::Tick& tick : command.ticks()) {
    const auto known = schedules_.find(tick.schedule());
    if (known == schedules_.end()) continue;
    Schedule& schedule = known->second;
    if (schedule.number != tick.number() || schedule.paused || schedule.next_us != tick.seen_us()) continue;
    storage::v1::EnqueueCommand enqueue = schedule.definition.enqueue();
    bool refused = false;
    for (const storage::v1::TickTask& task : tick.tasks()) {
      CheckNext(schedule, task.time_us(), tick.now_us());
      schedule.next_us = task.time_us();
      const int64_t every_us = schedule.definition.every_us();
      const int64_t since_tick_us = (task.time_us() - schedule.definition.start_us()) % every_us;  // negative: until it
      const int64_t after_us = task.time_us() - since_tick_us + (since_tick_us < 0 ? 0 : every_us);
      if (task.time_us() <= schedule.last_us && schedule.last_us <= tick.now_us()) {
        schedule.next_us = after_us;
        continue;  // a node whose clock is behind went back to it
      }
      if (WouldOverlap(&schedule)) {
        ++schedule.skipped;
        broken = kOverlap;
        schedule.next_us = after_us;
        continue;
      }
      Require(added < outcome.added_size(), kTicks, "task ", task.task_id(), " has no outcome");
      enqueue.mutable_tasks(0)->set_task_id(task.task_id());
      const storage::v1::EnqueueOutcome& one = outcome.added(added++);
      OnEnqueue(enqueue, one);
      // A task whose id is taken was added before a clock that was far ahead was set right.
      refused = std::ranges::any_of(one.exceptions(), [](const storage::v1::EnqueueException& exception) {
        return exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_FULL ||
               exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED;
      });
      if (refused) break;
      ++schedule.ticks;
      if (schedule.definition.skip_overlap() && apply_version_ >= queue::kApplyVersionOfSkippedTicks) {
        schedule.last_task_id = task.task_id();
        NoteKeyedTask(task.task_id(), &schedule);
      }
      schedule.last_us = task.time_us();
      schedule.next_us = after_us;
    }
    if (refused) continue;  // it tries again
    CheckNext(schedule, tick.next_us(), tick.now_us());
    schedule.next_us = tick.next_us();
  }
  Require(added == outcome.added_size(), broken, outcome.added_size(), " tasks instead of ", added);
}

}  // namespace fila::sim
