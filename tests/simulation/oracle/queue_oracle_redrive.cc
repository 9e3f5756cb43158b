// Dead letters return to their queue, or move to another one.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/queue/views/views.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr char kRedriven[] = "checker 5 at the limit, exactly one dead letter";

}  // namespace

std::vector<std::string> QueueOracle::DeadLetters(const std::string& queue) const {
  std::vector<std::string> ids;
  if (!queues_.contains(queue)) return ids;
  for (const auto& [place, task] : queues_.at(queue).dead) ids.push_back(task->id);
  return ids;
}

void QueueOracle::Revive(Task* task, int64_t ready_from_us) {
  SetState(task, Task::State::kReady);
  task->ready_from_us = ready_from_us;
  task->takes_late_ack = false;
  task->slowly_redriven = ready_from_us != 0 && apply_version_ >= queue::kApplyVersionOfSlowRedrives;
  task->expires_us = 0;
  task->has_own_ttl = false;
  task->attempts_forgiven = task->attempt;
  if (apply_version_ >= queue::kApplyVersionOfFreshRedrives) {
    task->snoozes_forgiven = task->snoozes;
    task->released.clear();
  }
  task->suspect = false;
  task->member = Rejoin(task->died_in);
  Relist(task, task->died_in);
}

bool QueueOracle::Move(Task* task, const storage::v1::EnqueueCommand& to, int64_t delay_us) {
  CreateQueue(to);
  const std::string name = KeyOf(to.queue(), task->id);
  const Growth growth{.tasks = 1, .bytes = static_cast<int64_t>(task->bytes)};
  storage::v1::TaskToAdd added;
  added.set_task_id(task->id);
  added.set_request(UINT32_MAX);  // a redrive is never a retry
  const IdUse::Kind use = UseOf(to.queue(), added, 0).kind;
  if ((use != IdUse::Kind::kNew && use != IdUse::Kind::kReuse) || queues_.at(to.queue()).enqueues_paused ||
      IsFull(to.queue(), growth) || IsGroupOverfull(to.queue(), task->group, 1))
    return false;
  if (fading_.contains(name)) {
    const auto page = queue::ReadTask(replay_.After(commands_done_), task->queue, task->id);
    if (page && !page->tasks().empty()) return false;
  }
  if (use == IdUse::Kind::kReuse) FreeId(name);
  added.set_payload(task->payload);
  *added.mutable_headers() = task->headers;
  added.set_priority(task->priority);
  added.set_group(task->group);
  added.set_time_limit_us(task->time_limit_us);
  added.set_delay_us(delay_us);
  Task& moved = Admit(to.queue(), added);
  if (moved.expires_us != 0 && apply_version_ >= queue::kApplyVersionOfFreshRedrives) {
    moved.expires_us = moved.ready_from_us + queues_.at(to.queue()).ttl_us;
  }
  moved.replace_key = task->replace_key;
  moved.checkpoint = task->checkpoint;
  moved.member = Rejoin(task->died_in);
  moved.identity = std::exchange(task->identity, 0);
  moved.listed_in = task->listed_in;
  moved.wanted_alone = task->wanted_alone;
  Relist(&moved, task->died_in);
  tasks_to_check_.emplace_back(name, kRedriven);
  Remove(task);
  tasks_.erase(KeyOf(task->queue, task->id));  // its id is free at once
  return true;
}

void QueueOracle::OnRedrive(const storage::v1::RedriveCommand& command, const storage::v1::RedriveOutcome& outcome) {
  const auto found = queues_.find(command.queue());
  Require(outcome.queue_unknown() == (found == queues_.end()), kRedriven,
          "a redrive is wrong about whether its queue exists");
  if (found == queues_.end()) return;
  Queue& queue = found->second;
  queue.may_linger = true;
  std::string request = command.request_id();
  if (command.part() != 0) absl::StrAppend(&request, " part ", command.part());
  if (IsRepeat(&queue.outcomes, request, outcome.SerializeAsString())) return;
  uint64_t redriven = 0, not_dead = 0, not_found = 0, refused = 0, left = 0, bytes = 0;
  const bool bounded = command.max_bytes() != 0 && apply_version_ >= queue::kApplyVersionKept;
  uint64_t fading = 0;  // the nodes may still remember these
  if (command.task_ids().empty()) {
    for (; redriven < command.max_tasks() && !queue.dead.empty(); ++redriven) Revive(queue.dead.begin()->second);
  }
  for (const std::string& id : command.task_ids()) {
    const auto task = tasks_.find(KeyOf(command.queue(), id));
    const int64_t delay_us = static_cast<int64_t>(command.redriven_before() + redriven) * command.interval_us();
    if (bounded && bytes > command.max_bytes()) {
      ++left;
    } else if (task == tasks_.end()) {
      ++not_found;
      if (fading_.contains(KeyOf(command.queue(), id))) ++fading;
    } else if (task->second.state != Task::State::kDead) {
      ++not_dead;
    } else if (command.has_to()) {
      bytes += task->second.bytes;
      ++(Move(&task->second, command.to(), delay_us) ? redriven : refused);
    } else {
      Revive(&task->second, delay_us == 0 ? 0 : now_.cluster_time_us + delay_us);
      ++redriven;
    }
  }
  const uint64_t remembered = outcome.not_dead() - not_dead;
  Require(outcome.redriven() == redriven && remembered <= fading && outcome.not_found() + remembered == not_found &&
              outcome.refused() == refused && outcome.left() == left && outcome.dead() == queue.dead.size(),
          kRedriven, "a redrive says '", outcome.ShortDebugString(), "' instead of ", redriven, ", ", not_dead, ", ",
          not_found, ", ", queue.dead.size(), ", ", refused, ", ", left);
}

}  // namespace fila::sim
