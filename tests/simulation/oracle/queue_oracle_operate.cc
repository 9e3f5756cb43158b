// What operators do to queues and tasks, and what must come of it.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/rows.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr char kCancelled[] = "exactly the chosen tasks are cancelled";
constexpr char kSettings[] = "settings change once, at one index";
constexpr size_t kCallsKeptMax = 8;

}  // namespace

storage::v1::SeenTask QueueOracle::See(const std::string& queue, const std::string& task_id) const {
  storage::v1::SeenTask seen;
  seen.set_task_id(task_id);
  const auto found = tasks_.find(KeyOf(queue, task_id));
  if (found == tasks_.end()) return seen;
  seen.set_place(found->second.place);
  seen.set_due_us(found->second.ready_from_us);
  return seen;
}

std::string QueueOracle::LongDelayed(const std::string& queue) const {
  for (const auto& [key, task] : tasks_) {
    const bool is_long = task.state == Task::State::kReady && task.ready_from_us > now_.cluster_time_us + 5 * kSecond;
    if (is_long && task.queue == queue) return task.id;
  }
  return "";
}

uint32_t QueueOracle::NumberOf(const std::string& queue) const {
  const auto found = queues_.find(queue);
  return found == queues_.end() ? 0 : found->second.number;
}

bool QueueOracle::IsHeldUp(const std::string& queue) const {
  const auto found = queues_.find(queue);
  if (found == queues_.end()) return false;
  const storage::v1::QueueSettings& limits = found->second.limits;
  return found->second.deliveries_paused || found->second.enqueues_paused || limits.max_tasks() != 0 ||
         limits.max_bytes() != 0 || limits.max_leased() != 0 || limits.deliveries_per_1000s() != 0;
}

bool QueueOracle::IsFull(const std::string& queue, Growth growth) const {
  const auto found = queues_.find(queue);
  if (found == queues_.end()) return false;
  const storage::v1::QueueSettings& limits = found->second.limits;
  uint64_t tasks = found->second.tasks() + growth.tasks;
  if (apply_version_ >= queue::kApplyVersionOfUncountedDead) tasks -= found->second.dead.size();
  if (limits.max_tasks() != 0 && growth.tasks != 0 && tasks > limits.max_tasks()) return true;
  if (limits.max_bytes() == 0 || growth.is_redrive) return false;
  int64_t bytes = growth.bytes;
  for (const auto& [id, task] : tasks_) {
    if (task.queue == queue && task.state != Task::State::kEnded) bytes += static_cast<int64_t>(task.bytes);
  }
  return std::cmp_greater(bytes, limits.max_bytes());
}

void QueueOracle::CheckDelivery(const Task& task, Queue* queue) const {
  const storage::v1::QueueSettings& limits = queue->limits;
  Require(limits.max_leased() == 0 || queue->leased <= limits.max_leased(), "no more tasks are leased than allowed",
          queue->leased, " tasks are leased");
  if (limits.deliveries_per_1000s() == 0 || task.resumes) return;
  const int64_t now_us = now_.cluster_time_us;
  queue->deliveries_us.push_back(now_us);
  const auto& all = queue->deliveries_us;
  const auto rate = GroupModel::Rate::Of(limits.deliveries_per_1000s(), limits.burst(), limits.rate_detail());
  for (size_t from = 0; from < all.size(); ++from) {
    const double allowed = limits.burst() + (rate.catch_up ? 0.5 : 0) +
                           static_cast<double>((now_us - all[from]) * rate.per_1000s) / static_cast<double>(rate.cost);
    Require(static_cast<double>(all.size() - from) <= allowed + 1e-6, "no queue delivers faster than its rate",
            all.size() - from, " tasks in ", now_us - all[from], " us");
  }
}

bool QueueOracle::IsRepeat(KeptOutcomes* kept, const std::string& request_id, const std::string& outcome) const {
  if (request_id.empty()) return false;
  const int64_t until_us = now_.cluster_time_us + queue::kOutcomeKeptUs;
  const auto [first, added] = kept->emplace(request_id, KeptOutcome{outcome, until_us});
  Require(added || first->second.outcome == outcome, "checker 9 an answer says what really happened", "request ",
          request_id, " is repeated, but gets another answer");
  return !added;
}

void QueueOracle::Remove(Task* task) {
  TellWatcher(LeaseEvent::kCancelled, *task);
  SetState(task, Task::State::kEnded);
  task->known_until_us = KnownUntilUs(*task);
  --open_tasks_;
}

void QueueOracle::OnCancel(const storage::v1::CancelCommand& command, const storage::v1::TasksOutcome& outcome) {
  uint64_t changed = 0;
  uint64_t fading = 0;  // these may still count as cancelled
  for (const storage::v1::SeenTask& seen : command.tasks()) {
    if (fading_.contains(KeyOf(command.queue(), seen.task_id()))) ++fading;
    const auto found = tasks_.find(KeyOf(command.queue(), seen.task_id()));
    if (found == tasks_.end() || found->second.place != seen.place() || dormant_.contains(command.queue())) continue;
    if (found->second.state == Task::State::kEnded) {
      // A copy of the command counts what the first one did.
      changed += found->second.acked_token == 0 && found->second.replaced_by.empty() ? 1 : 0;
      continue;
    }
    const bool leased = found->second.state == Task::State::kLeased;
    if (!command.states().empty() && leased != (command.states(0) == storage::v1::TASK_STATE_LEASED)) continue;
    Remove(&found->second);
    ++changed;
  }
  Require(outcome.changed() >= changed && outcome.changed() <= changed + fading, kCancelled, outcome.changed(),
          " instead of ", changed);
}

void QueueOracle::OnRun(const storage::v1::RunCommand& command, const storage::v1::TasksOutcome& outcome) {
  uint64_t changed = 0;
  for (const storage::v1::SeenTask& seen : command.tasks()) {
    const auto found = tasks_.find(KeyOf(command.queue(), seen.task_id()));
    if (found == tasks_.end() || found->second.place != seen.place() || dormant_.contains(command.queue())) continue;
    Task& task = found->second;
    const bool cancelled = task.state == Task::State::kEnded && task.acked_token == 0;
    if (cancelled || task.state == Task::State::kDead || seen.due_us() <= now_.cluster_time_us) continue;
    if (task.state == Task::State::kReady && task.ready_from_us == seen.due_us()) task.ready_from_us = 0;
    ++changed;  // also by a repeat
  }
  Require(outcome.changed() == changed, "exactly the chosen tasks become ready", outcome.changed(), " instead of ",
          changed);
}

void QueueOracle::OnConfigure(const storage::v1::ConfigureQueueCommand& command,
                              const storage::v1::QueueOutcome& outcome) {
  const auto found = queues_.find(command.queue());
  Require((outcome.status() == storage::v1::QUEUE_STATUS_NOT_FOUND) == (found == queues_.end()), kSettings,
          "it is wrong whether the queue exists");
  if (found == queues_.end()) return;
  Queue& queue = found->second;
  const storage::v1::QueueSettings& settings = command.settings();
  if (std::find(queue.calls.begin(), queue.calls.end(), command.call()) == queue.calls.end()) {
    queue::KeepNewest(command.call(), kCallsKeptMax, &queue.calls);
    queue.temporary = false;
    if (settings.has_deliveries_paused()) queue.deliveries_paused = settings.deliveries_paused();
    if (settings.has_enqueues_paused()) queue.enqueues_paused = settings.enqueues_paused();
    if (settings.has_max_attempts()) queue.max_attempts = settings.max_attempts();
    if (settings.has_time_limit_us()) queue.time_limit_us = settings.time_limit_us();
    if (settings.has_ordered_groups()) queue.ordered_groups = settings.ordered_groups();
    if (settings.has_drop_expired()) queue.drop_expired = settings.drop_expired();
    if (settings.has_max_leased_per_group()) queue.limits.set_max_leased_per_group(settings.max_leased_per_group());
    if (settings.has_ordered_groups() && apply_version_ >= queue::kApplyVersionOfFreedLanes) queue.was_ordered = false;
    queue.was_ordered |= queue.ordered_groups;
    if (settings.has_default_ttl_us()) ChangeTtl(command, &queue);
    if (settings.has_max_tasks()) queue.limits.set_max_tasks(settings.max_tasks());
    if (settings.has_max_tasks_per_group()) queue.limits.set_max_tasks_per_group(settings.max_tasks_per_group());
    if (settings.has_max_bytes()) queue.limits.set_max_bytes(settings.max_bytes());
    if (settings.has_max_leased()) queue.limits.set_max_leased(settings.max_leased());
    if (settings.has_group_deliveries_per_1000s()) {
      queue.groups.SetQueueRate(GroupModel::Rate::Of(settings.group_deliveries_per_1000s(), settings.group_burst(),
                                                     settings.group_rate_detail()),
                                now_.cluster_time_us);
    }
    if (settings.has_deliveries_per_1000s()) {
      queue.limits.set_deliveries_per_1000s(settings.deliveries_per_1000s());
      queue.limits.set_burst(settings.burst());
      *queue.limits.mutable_rate_detail() = settings.rate_detail();
      queue.deliveries_us.clear();
    }
  }
  const storage::v1::QueueSettings& now = outcome.settings();
  Require(now.deliveries_paused() == queue.deliveries_paused && now.enqueues_paused() == queue.enqueues_paused &&
              now.max_attempts() == queue.max_attempts,
          kSettings, "queue ", command.queue(), " has the settings '", now.ShortDebugString(), "'");
}

// The queue must be small enough for this to happen at once.
void QueueOracle::ChangeTtl(const storage::v1::ConfigureQueueCommand& command, Queue* queue) {
  queue->ttl_us = command.settings().default_ttl_us();
  if (!command.apply_to_existing()) return;
  for (auto& [key, task] : tasks_) {
    if (task.queue != command.queue() || task.has_own_ttl || task.state == Task::State::kDead) continue;
    const bool is_early = task.token == 0 && !task.held && StateOf(task) == storage::v1::TASK_STATE_DELAYED &&
                          apply_version_ >= queue::kApplyVersionOfTtlFromDue;
    task.expires_us = queue->ttl_us == 0 ? 0 : (is_early ? task.ready_from_us : task.ttl_from_us) + queue->ttl_us;
  }
}

void QueueOracle::OnPurge(const storage::v1::PurgeQueueCommand& command, const storage::v1::QueueOutcome& outcome) {
  const auto found = queues_.find(command.queue());
  const bool by_number = command.number() != 0 && apply_version_ >= queue::kApplyVersionOfNumberedPurges;
  if (found != queues_.end() && by_number && found->second.number != command.number()) return;
  if (found == queues_.end() || IsRepeat(&found->second.outcomes, command.request_id(), outcome.SerializeAsString()))
    return;
  uint64_t removed = 0;
  for (auto& [id, task] : tasks_) {
    if (task.queue != command.queue() || task.state == Task::State::kEnded) continue;
    Leave(&task.member, &Set::purged);
    AnnouncePurge(task);
    task.purged = true;
    Remove(&task);
    ++removed;
  }
  found->second.has_lanes = false;
  found->second.may_linger = found->second.was_purged = true;
  Require(outcome.removed() == removed, kCancelled, outcome.removed(), " instead of ", removed);
}

void QueueOracle::OnDelete(const storage::v1::DeleteQueueCommand& command, const storage::v1::QueueOutcome& outcome) {
  const auto found = queues_.find(command.queue());
  if (found == queues_.end() || found->second.number != command.number()) return;
  const Queue& queue = found->second;
  const uint64_t tasks = queue.tasks();
  const bool deleted = tasks == 0 || command.force();
  Require((outcome.status() == storage::v1::QUEUE_STATUS_OK) == deleted, kCancelled, "queue ", command.queue(),
          " with ", tasks, " tasks is deleted, or not");
  if (!deleted) return;
  open_tasks_ -= tasks;
  for (auto& [id, task] : tasks_) {
    if (task.queue != command.queue()) continue;
    Leave(&task.member, &Set::purged);
    AnnouncePurge(task);
  }
  std::erase_if(tasks_, [&](const auto& known) { return known.second.queue == command.queue(); });
  queues_.erase(found);
  std::erase_if(refused_, [&](const auto& refusal) { return refusal.second.queue == command.queue(); });
}

}  // namespace fila::sim
