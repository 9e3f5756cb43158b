// How attempts end: time limits, suspects and dead letters.
#include <algorithm>

#include "server/queue/rules/retry_delay.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {

bool QueueOracle::IsLast(const Task& task, uint32_t attempt) const {
  const uint32_t limit = queues_.at(task.queue).max_attempts;
  return limit != 0 && attempt - task.attempts_forgiven >= limit;
}

void QueueOracle::TellWatcher(LeaseEvent::Kind kind, const Task& task) const {
  if (!lease_watcher_ || task.state != Task::State::kLeased) return;
  const Micros left = task.deadline_us - now_.cluster_time_us;
  lease_watcher_({.kind = kind, .task_id = task.id, .token = task.token, .left = left});
}

int64_t QueueOracle::BackoffOf(const Task& task) {
  return queue::VariedDelay(queue::Backoff(0, 0, task.attempt - task.attempts_forgiven), task.token);
}

void QueueOracle::EndAttempt(Task* task, int64_t ready_from_us, bool dies) {
  if (!task->outrun_by.empty() && apply_version_ >= queue::kApplyVersionOfOutrunDead) dies = false;
  SetState(task, dies ? Task::State::kDead : Task::State::kReady);
  task->ready_from_us = ready_from_us;
  if (dies) ++deaths_;
  ExpireIfLate(task);
}

void QueueOracle::EndInSilence(Task* task) {
  TellWatcher(task->at_time_limit ? LeaseEvent::kTimedOut : LeaseEvent::kExpired, *task);
  if (apply_version_ < queue::kApplyVersionOfSuspects) return EndAttempt(task, 0, IsLast(*task, task->attempt));
  Queue& queue = queues_.at(task->queue);
  const bool may_be_innocent =
      !task->suspect && queue.max_attempts > 1 && (queue.leased > 1 || queue.silence_us > task->leased_us);
  queue.silence_us = now_.cluster_time_us;
  task->timed_out = task->at_time_limit;
  task->takes_late_ack = (!task->timed_out || task->no_retry) && apply_version_ >= queue::kApplyVersionOfLateAcks;
  task->expired = true;
  task->snoozed = false;
  task->resumes = !task->timed_out && task->advanced && CanSpareAttempts(*task, task->attempt);
  task->suspect = task->timed_out ? IsLast(*task, task->attempt + 1) : !task->resumes;
  int64_t ready_from_us = 0;
  if (task->timed_out && apply_version_ >= queue::kApplyVersionOfTimeoutDelays) {
    ready_from_us = now_.cluster_time_us + BackoffOf(*task);
  }
  EndAttempt(task, ready_from_us, task->no_retry || (IsLast(*task, task->attempt) && !may_be_innocent));
}

void QueueOracle::StopRetry(const std::string& queue, const storage::v1::Lease& lease) {
  Task* task = FindAcked(queue, lease);
  if (task == nullptr || task->state != Task::State::kReady || !task->expired) return;
  task->no_retry = true;
  EndAttempt(task, 0, /*dies=*/true);
}

void QueueOracle::SetDeadline(Task* task, int64_t duration_us, int64_t reported_us) {
  const int64_t of_queue =
      apply_version_ >= queue::kApplyVersionOfTimeLimits ? queues_.at(task->queue).time_limit_us : 0;
  const int64_t limit_us = task->time_limit_us != 0 ? task->time_limit_us : of_queue;
  task->deadline_us = now_.cluster_time_us + duration_us;
  task->at_time_limit = limit_us != 0 && task->deadline_us >= task->leased_us + limit_us;
  if (!task->at_time_limit) return;
  task->deadline_us = task->leased_us + limit_us;
  Require(reported_us == task->deadline_us, "no lease passes its time limit", "a lease ends at ", reported_us,
          " instead of ", task->deadline_us);
}

void QueueOracle::CheckApart(Task* task) const {
  task->alone = task->suspect && !task->timed_out && IsLast(*task, task->attempt);
  for (const auto& [id, other] : tasks_) {
    const bool beside = &other != task && other.state == Task::State::kLeased && other.queue == task->queue &&
                        other.worker_id == task->worker_id;
    Require(!beside || !(task->alone || other.alone || (task->suspect && other.suspect)),
            "suspects are delivered apart", "worker ", task->worker_id, " gets a task beside ", id);
  }
}

storage::v1::TaskState QueueOracle::StateOf(const Task& task) const {
  switch (task.state) {
    case Task::State::kReady:
      return task.ready_from_us > now_.cluster_time_us ? storage::v1::TASK_STATE_DELAYED
                                                       : storage::v1::TASK_STATE_READY;
    case Task::State::kLeased:
      return storage::v1::TASK_STATE_LEASED;
    case Task::State::kDead:
      return storage::v1::TASK_STATE_DEAD;
    case Task::State::kEnded:
      break;
  }
  return task.acked_token != 0 ? storage::v1::TASK_STATE_ENDED : storage::v1::TASK_STATE_CANCELLED;
}

}  // namespace fila::sim
