// How clients snooze, checkpoint and debounce tasks, and restrict groups.
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/simulation/actors/workload.h"
#include "tests/simulation/base/group_changes.h"

namespace fila::sim {
namespace {

constexpr Span kControlDelay{0, 200 * kMillisecond};

}  // namespace

Wish Workload::ChooseControl(int client) {
  Wish wish{.kind = CallKind::kOperate, .queue = AnyQueue()};
  wish.command = DrawGroupChange(&random(), wish.queue, absl::StrCat("group", client, "-", ++user(client).made), 7777);
  if (!wish.command.has_configure_queue()) return wish;
  // Operators change these too, but too rarely for them to meet a closed group or a replacement.
  storage::v1::QueueSettings* settings = wish.command.mutable_configure_queue()->mutable_settings();
  if (random().Chance(0.2)) settings->set_ordered_groups(random().Chance(0.5));
  settings->set_max_tasks(random().Chance(0.1) ? random().Below(12) : 0);
  settings->set_max_bytes(random().Chance(0.1) ? random().Below(120) : 0);
  return wish;
}

void Workload::MaybeSnooze(Wish* wish) {
  // Until the drain, the tasks whose id ends with 1 always snooze, and those with 2 always fail.
  const char last = wish->tasks.front().task_id.back();
  if (!Controls(last == '1' || last == '2' ? 1 : 0.3)) return;
  wish->kind = CallKind::kNack;
  wish->not_begun = false;
  if (last == '2') return;
  wish->snooze = true;
  wish->whole_group = random().Chance(0.5);
  if (random().Chance(0.7)) wish->delay = kControlDelay.Draw(&random());
}

// A step of a long task. It saves a checkpoint, and then goes on, crashes, or hands the task back.
Wish Workload::ChooseLongStep(int client) {
  User& me = user(client);
  const auto held = me.held.begin() + static_cast<ptrdiff_t>(random().Below(me.held.size()));
  if (held->checkpoint.empty() || random().Chance(0.8)) held->checkpoint = absl::StrCat(client, "-", ++me.made);
  Wish wish{.kind = CallKind::kExtend, .queue = held->queue};
  wish.tasks.push_back({held->task_id, "", held->token});
  wish.checkpoint = held->checkpoint;
  wish.lease = profile().lease.Draw(&random());
  if (random().Chance(0.25)) return wish;
  me.held.erase(held);
  if (random().Chance(0.35)) return wish;
  wish.kind = CallKind::kNack;
  wish.snooze = random().Chance(0.5);
  wish.not_begun = wish.begun = !wish.snooze;
  return wish;
}

void Workload::MaybeAddKey(TaskRef* task) {
  if (!Controls(0.4)) return;
  task->replace_key = random().Chance(0.3) ? kSharedKey : absl::StrCat("k", random().Below(2));
  task->payload.append(random().Below(8), '.');  // a full queue takes a replacement unless it is larger
}

void Workload::AddControls(Wish* enqueue) {
  if (Controls(0.6)) enqueue->group = DrawGroup(&random());
  if (Controls(0.2)) enqueue->priority = 4;
  if (Controls(0.2)) enqueue->delay = kControlDelay.Draw(&random());
  if (Controls(0.5)) enqueue->max_delay = kControlDelay.Draw(&random());
}

void Workload::MaybeShareKey(storage::v1::TaskToAdd* task) {
  if (!task->set().empty() || !Controls(0.5)) return;
  task->set_replace_key(kSharedKey);
  if (random().Chance(0.5)) task->set_delay_us(kControlDelay.Draw(&random()));
  if (random().Chance(0.5)) task->set_max_delay_us(kControlDelay.Draw(&random()));
}

std::optional<Wish> Workload::EndALongRetry(const std::string& queue) {
  const std::string task_id = world_->oracle().LongDelayed(queue);
  if (task_id.empty()) return std::nullopt;
  Wish wish{.kind = CallKind::kOperate, .queue = queue};
  wish.command.mutable_run()->set_queue(queue);
  *wish.command.mutable_run()->add_tasks() = world_->oracle().See(queue, task_id);
  return wish;
}

std::optional<Wish> Workload::FreeAGroup(int client, const std::string& queue) {
  const GroupModel* groups = world_->oracle().GroupsOf(queue);
  if (groups == nullptr) return std::nullopt;
  Wish wish{.kind = CallKind::kOperate, .queue = queue};
  if (groups->has_queue_rate()) {
    wish.command.mutable_configure_queue()->set_queue(queue);
    wish.command.mutable_configure_queue()->mutable_settings()->set_group_deliveries_per_1000s(0);
    wish.command.mutable_configure_queue()->mutable_settings()->set_group_burst(0);
    return wish;
  }
  for (const auto& [name, group] : groups->all()) {
    if (!group.has_settings()) continue;
    storage::v1::ConfigureGroupCommand* reset = wish.command.mutable_configure_group();
    reset->set_queue(queue);
    reset->set_group(name);
    reset->set_request_id(absl::StrCat("group", client, "-", ++user(client).made));
    reset->set_change_rate(true);
    reset->set_change_limit(true);
    reset->set_change_weight(true);
    reset->set_change_max_tasks(true);
    reset->set_change_pause(group.own.paused());
    return wish;
  }
  return std::nullopt;
}

}  // namespace fila::sim
