// Snoozes, and the rates, limits and pauses of groups: what they hold back, and what views and hints say about it.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "server/queue/rules/rotation.h"
#include "server/queue/views/demand.h"
#include "server/queue/views/group_views.h"
#include "tests/simulation/oracle/queue_oracle.h"
#include "tests/support/short_text.h"

namespace fila::sim {
namespace {

constexpr char kGroupChanges[] = "a group's settings change once, at one index";
constexpr char kGroupShown[] = "a group shows its settings, and what holds it";
constexpr char kFailuresShown[] = "a group counts its retries and dead letters";
constexpr char kWoken[] = "the leader learns when a group opens";

// 0 if the group shows no such hold.
int64_t ShownUntilUs(const storage::v1::GroupCounts& group, storage::v1::Hold::Kind kind) {
  for (const storage::v1::Hold& hold : group.holds()) {
    if (hold.kind() == kind) return hold.until_us() == 0 ? GroupModel::kEndless : hold.until_us();
  }
  return 0;
}

}  // namespace

void QueueOracle::OnConfigureGroup(const storage::v1::ConfigureGroupCommand& command,
                                   const storage::v1::CommandResult& result) {
  const bool known = apply_version_ >= queue::kApplyVersionOfGroupGates;
  Require(result.has_queue() == known, kGroupChanges, "the result is wrong for version ", apply_version_);
  if (!known || IsRepeat(&own_outcomes_, command.request_id(), result.SerializeAsString())) return;
  const auto found = queues_.find(command.queue());
  const auto status = found == queues_.end() ? storage::v1::QUEUE_STATUS_NOT_FOUND : storage::v1::QUEUE_STATUS_OK;
  Require(result.queue().status() == status, kGroupChanges, "it is wrong whether the queue exists");
  if (found == queues_.end()) return;
  Queue& queue = found->second;
  storage::v1::ConfigureGroupCommand understood = command;
  if (apply_version_ < queue::kApplyVersionOfShares) understood.clear_change_weight();
  if (apply_version_ < queue::kApplyVersionOfFullGroups) understood.clear_change_max_tasks();
  queue.groups.Configure(understood, now_.cluster_time_us);
  queue.groups_changed_us = now_.cluster_time_us;
  const storage::v1::GroupSettings& own = queue.groups.Get(command.group()).own;
  if (result.queue().group().SerializeAsString() == own.SerializeAsString()) return;
  Require(false, kGroupChanges, "group ", command.group(), " has '", ShortText(result.queue().group()),
          "' instead of '", ShortText(own), "'");
}

void QueueOracle::Snooze(const storage::v1::NackCommand& command, Task* task) {
  --task->attempt;
  ++task->snoozes;
  if (apply_version_ >= queue::kApplyVersionOfHarmlessSnoozes) task->suspect = false;
  task->resumes = false;
  if (command.delay_us() == 0) HandBack(task);
  const int64_t until_us = now_.cluster_time_us + command.delay_us();
  if (command.whole_group()) queues_.at(task->queue).groups.Snooze(task->group, until_us);
  EndAttempt(task, until_us, /*dies=*/false);
  task->snoozing = task->state == Task::State::kReady;
  tasks_to_check_.emplace_back(KeyOf(task->queue, task->id), "a snooze is exact, and uses no attempt");
}

void QueueOracle::TakeFromGroup(const Task& task) {
  if (apply_version_ < queue::kApplyVersionOfGroupGates) return;
  GroupModel& groups = queues_.at(task.queue).groups;
  const int64_t now_us = now_.cluster_time_us;
  Require(!groups.IsStopped(task.group, now_us), "a paused or snoozed group gets no task", "task ", task.id);
  if (task.resumes) return;
  Require(groups.Allowance(task.group, now_us) > 0, "no group gets tasks faster than its rate", "task ", task.id,
          " comes ", groups.TokenUs(task.group) - now_us, " us too early");
  groups.Deliver(task.group, now_us);
}

void QueueOracle::Refund(const Task& task) {
  if (task.attempt > 0 && task.released.size() > queue::kReleasesInPlaceMax) return;
  Queue& queue = queues_.at(task.queue);
  const int64_t age_us = now_.cluster_time_us - task.leased_us;
  if (queue.groups.RateOf(task.group).Refunds(age_us)) queue.groups.Refund(task.group, now_.cluster_time_us);
  const storage::v1::QueueSettings& limits = queue.limits;
  const auto rate = GroupModel::Rate::Of(limits.deliveries_per_1000s(), limits.burst(), limits.rate_detail());
  if (rate.Refunds(age_us) && !queue.deliveries_us.empty()) queue.deliveries_us.pop_back();
}

const GroupModel* QueueOracle::GroupsOf(const std::string& queue) const {
  const auto found = queues_.find(queue);
  return found == queues_.end() ? nullptr : &found->second.groups;
}

int64_t QueueOracle::DeliverableFromUs(const std::string& queue) const {
  int64_t from_us = GroupModel::kEndless;
  if (IsRestoring() || IsHeldUp(queue)) return from_us;
  for (const auto& [id, task] : tasks_) {
    if (task.state == Task::State::kEnded || task.queue != queue) continue;
    if (task.suspect && task.state != Task::State::kDead) return GroupModel::kEndless;
    const int64_t opens_us = GroupOpensUs(task);
    if (opens_us < from_us && IsDue(task) && !IsGroupFull(task)) from_us = opens_us;
  }
  return from_us;
}

void QueueOracle::CheckHints(const queue::Hints& hints) const {
  if (!due_handled_) return;
  for (const queue::ReadyCount& hint : hints.ready) {
    const GroupModel* groups = GroupsOf(hint.queue);
    if (hint.ready > 0 || groups == nullptr || groups->all().empty()) continue;
    const int64_t from_us = DeliverableFromUs(hint.queue);
    if (from_us == GroupModel::kEndless) continue;
    Require(from_us > now_.cluster_time_us, kWoken, "the hint for ", hint.queue, " has no task");
    Require(hints.next_due_us != 0 && hints.next_due_us <= from_us, kWoken, "a group of ", hint.queue, " opens at ",
            from_us, ", but the next row is due at ", hints.next_due_us);
  }
}

void QueueOracle::CheckGroups(const queue::Table& table, const queue::LeaseIndex& lease_index) const {
  if (!due_handled_) return;
  for (const auto& [name, queue] : queues_) {
    if (queue.groups.all().empty() && !queue.has_lanes) continue;
    const storage::v1::GroupPage page = queue::ReadGroups(table, lease_index, name, "").value();
    CheckFailureCounts(name, page);
    if (queue.groups.all().empty()) continue;
    CheckGroupPage(queue.groups, page);
    CheckDemand(name, queue::ReadDemand(table, lease_index, name).At(now_.cluster_time_us));
  }
}

void QueueOracle::CheckGroupPage(const GroupModel& groups, const storage::v1::GroupPage& page) const {
  const auto if_ahead = [this](int64_t time_us) { return time_us > now_.cluster_time_us ? time_us : 0; };
  for (const auto& [name, group] : groups.all()) {
    const auto shown = std::ranges::find(page.groups(), name, &storage::v1::GroupCounts::group);
    const int64_t snoozed_us = if_ahead(group.snoozed_until_us);
    const int64_t token_us = groups.TokenUs(name) > snoozed_us ? if_ahead(groups.TokenUs(name)) : 0;
    if (shown == page.groups().end()) {
      Require(!group.has_settings() && snoozed_us == 0, kGroupShown, "group ", name, " is not listed");
      continue;
    }
    const bool right = shown->settings().SerializeAsString() == group.own.SerializeAsString() &&
                       (ShownUntilUs(*shown, storage::v1::Hold::KIND_GROUP_PAUSE) != 0) == group.own.paused() &&
                       ShownUntilUs(*shown, storage::v1::Hold::KIND_GROUP_SNOOZE) == snoozed_us &&
                       ShownUntilUs(*shown, storage::v1::Hold::KIND_GROUP_RATE) == token_us;
    if (right) continue;
    Require(false, kGroupShown, "'", ShortText(*shown), "' must have '", ShortText(group.own), "', a snooze until ",
            snoozed_us, " and a token at ", token_us);
  }
}

void QueueOracle::CheckFailureCounts(const std::string& name, const storage::v1::GroupPage& page) const {
  struct Failures {
    uint64_t retrying = 0;
    uint64_t dead = 0;
  };
  std::map<std::string, Failures> expected;  // by group
  for (const auto& [id, task] : tasks_) {
    if (task.state == Task::State::kEnded || task.queue != name || task.group.empty()) continue;
    const uint32_t ended_attempts = task.attempt - (task.state == Task::State::kLeased ? 1 : 0);
    if (task.state == Task::State::kDead) {
      ++expected[task.group].dead;
    } else if (ended_attempts > task.attempts_forgiven && !task.snoozing) {
      ++expected[task.group].retrying;
    }
  }
  for (const storage::v1::GroupCounts& shown : page.groups()) {
    const Failures must = expected[shown.group()];
    expected.erase(shown.group());
    const bool absent = !shown.has_retrying() && !shown.has_dead();
    if (absent || (shown.retrying() == must.retrying && shown.dead() == must.dead)) continue;
    Require(false, kFailuresShown, "'", ShortText(shown), "' must have ", must.retrying, " and ", must.dead);
  }
  Require(expected.empty(), kFailuresShown, "a group of ", name, " is not listed");
}

// CheckHolds covers suspects, ordered groups and the queue's own limits, but only for the tasks that go out at once.
void QueueOracle::CheckDemand(const std::string& name, uint64_t demand) const {
  const Queue& queue = queues_.at(name);
  if (queue.was_ordered || IsHeldUp(name)) return;
  std::map<std::string, int64_t> ready;  // by group
  std::map<std::string, int64_t> leased;
  std::map<std::string, int64_t> resuming;
  bool has_suspects = false;
  for (const auto& [id, task] : tasks_) {
    if (task.state == Task::State::kEnded || task.queue != name) continue;
    if (task.state == Task::State::kLeased) ++leased[task.group];
    if (IsDue(task)) ++ready[task.group];
    if (IsDue(task) && task.resumes) ++resuming[task.group];
    has_suspects |= task.suspect && IsDue(task);
  }
  if (has_suspects) return;
  auto expected = static_cast<int64_t>(queue.leased);
  for (auto [group, tasks] : ready) {
    if (queue.groups.IsStopped(group, now_.cluster_time_us)) continue;
    if (const int64_t limit = GroupLimit(name, group)) tasks = std::clamp<int64_t>(limit - leased[group], 0, tasks);
    const int64_t starts = queue.groups.Allowance(group, now_.cluster_time_us, queue::kDemandSpanUs);
    expected += std::min(tasks, starts + resuming[group]);
  }
  Require(std::cmp_equal(demand, expected), "21 demand counts what the groups allow", "queue ", name, " has ", demand,
          " instead of ", expected);
}

}  // namespace fila::sim
