#include "client/cli/queues/leftovers.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "client/cli/base/output.h"
#include "client/cli/queues/notes.h"
#include "common/proto/proto_time.h"
#include "common/text/names.h"
#include "fila/pages.h"

namespace fila::cli {
namespace {

constexpr size_t kNamedMax = 5;  // tasks or groups that get a note
constexpr int kSearchedPagesMax = 10;

}  // namespace

Leftovers::Leftovers(const Common& common, Console& console, const std::string& queue)
    : client_(OptionsForNotes(common)),
      console_(console),
      queue_(queue.empty() ? "default" : queue),
      stats_(StatsForNotes(client_, queue_).value_or(v1::GetQueueStatsResponse())) {}

void Leftovers::PausedEnqueues() {
  if (!stats_.enqueues_paused()) return;
  Note(console_, "queue ", queue_, " still refuses new tasks; to accept them: fila queue resume ", queue_,
       " --enqueues");
}

void Leftovers::PausedDeliveries(const std::optional<std::string>& group) {
  if (stats_.deliveries_paused()) {
    Note(console_, "queue ", queue_, " is still paused, so no task starts; to resume it: fila queue resume ", queue_,
         " --deliveries");
  }
  if (group == "" || stats_.queue().empty()) return;
  v1::ListGroupsRequest ask;
  ask.set_queue(queue_);
  ask.set_group(group.value_or(""));
  ask.set_max_groups(kPageSize);
  ask.set_only_restricted(true);
  const auto listed = client_.ListGroups(std::move(ask));
  if (!listed.ok()) return;
  size_t named = 0;
  for (const v1::GroupSummary& one : listed->groups()) {
    const bool snoozed = std::ranges::count(one.waits_for(), v1::WAIT_KIND_GROUP_SNOOZE, &v1::WaitReason::kind) > 0;
    if (!one.settings().paused() && !snoozed) continue;
    if (++named > kNamedMax) {
      return Note(console_, "more groups are held; to see them: fila group list ", queue_, " --restricted");
    }
    Note(console_, "group ", one.group(), " is still ", one.settings().paused() ? "paused" : "snoozed",
         "; to resume it: fila group resume ", queue_, " --group=", ShellWord(one.group()));
  }
}

void Leftovers::PausesOf(const TasksSettings& tasks) {
  if (!tasks.group.empty()) return PausedDeliveries(tasks.group);
  if (tasks.task_ids.size() == 1) return PausedDeliveries(Get(tasks.task_ids.front()).task().group());
  PausedDeliveries(std::nullopt);
}

void Leftovers::NotStarted(const std::vector<std::string>& task_ids) {
  for (size_t i = 0; i < std::min(task_ids.size(), kNamedMax); ++i) {
    const v1::Task task = Get(task_ids[i]).task();
    const auto note = [&](const char* advice) {
      Note(console_, "task ", task.task_id(), advice, " --queue ", queue_, " --task-id=", ShellWord(task.task_id()));
    };
    if (task.state() == v1::TASK_STATE_DEAD) note(" is a dead letter; to retry it: fila dlq redrive");
    if (task.state() == v1::TASK_STATE_DELAYED) note(" is delayed; to make it ready now: fila task run");
    if (task.history_number() != 0) note(" has ended; to add a copy: fila task rerun");
  }
}

void Leftovers::NotErased(const TasksSettings& tasks) {
  const auto note_results = [this](const std::string& what) {
    Note(console_, what, " stays readable until the dedup window ends, which is ",
         absl::FormatDuration(FromProto(stats_.settings().dedup_window())),
         " after the task; only fila queue delete removes it sooner, and a set keeps its own copy until fila set "
         "delete");
  };
  for (size_t i = 0; i < std::min(tasks.task_ids.size(), kNamedMax); ++i) {
    const std::string& id = tasks.task_ids[i];
    const v1::GetTaskResponse got = Get(id);
    if (got.task().history_number() != 0) continue;
    if (!got.result().empty()) note_results(absl::StrCat("task ", id, " is not in the history, but its result"));
    if (!got.task().has_age()) continue;
    Note(console_, "task ", id, " has not ended, so it stays; to erase it, cancel it first: fila task cancel --queue ",
         queue_, " --task-id=", ShellWord(id));
  }
  if (!tasks.task_ids.empty() || stats_.queue().empty()) return;
  if (!HasHistory()) note_results("this queue has no history, but a task's result");
  const v1::TaskFilter filter = FilterOf(tasks);
  const bool only_ended = !tasks.states.empty() || tasks.since.given() || tasks.until.given() || filter.has_min_age() ||
                          tasks.history_number != 0;
  if (only_ended || Find(filter).empty()) return;
  Note(console_, "tasks that have not ended stay; to erase them too, first run fila task cancel with the same options");
}

void Leftovers::History() {
  if (!HasHistory()) return;
  Note(console_,
       "the history keeps purged and other ended tasks, with their payloads; to remove them: fila task erase --queue ",
       queue_, " --all");
}

void Leftovers::LeasedOfGroup(const std::string& group) {
  if (stats_.leased() == 0 || !Has(group, v1::TASK_STATE_LEASED)) return;
  Note(console_,
       "workers still have tasks of this group; to take them back, running or not: fila task release --queue ", queue_,
       " --group=", ShellWord(group));
}

void Leftovers::DelayedOfGroup(const std::string& group) {
  if (stats_.delayed() == 0 || !Has(group, v1::TASK_STATE_DELAYED)) return;
  Note(console_, "its snoozed or delayed tasks still wait; to make all of them ready: fila task run --queue ", queue_,
       " --group=", ShellWord(group));
}

void Leftovers::LimitsOfQueue(const v1::GroupSettings& own) {
  const v1::QueueSettings& all = stats_.settings();
  const auto note = [this](const char* option, double of_group, double of_queue) {
    if (of_queue == 0 || (of_group != 0 && of_group <= of_queue)) return;
    Note(console_, "the queue's ", option, " allows less, and still applies; to see it: fila queue stats ", queue_);
  };
  if (own.has_rate()) note("--rate", own.rate().per_second(), all.rate().per_second());
  if (own.has_max_leased()) note("--max-leased", own.max_leased(), all.max_leased());
  if (own.has_max_tasks())
    note("--max-tasks", static_cast<double>(own.max_tasks()), static_cast<double>(all.max_tasks()));
  if (own.has_max_leased() && all.ordered_groups()) note("--ordered-groups", own.max_leased(), 1);
}

void Leftovers::TasksOfSchedule(const std::string& schedule) {
  v1::TaskFilter waiting;
  waiting.add_states(v1::TASK_STATE_READY);
  waiting.add_states(v1::TASK_STATE_DELAYED);
  const std::vector<std::string> ids = Find(waiting, schedule + "@");
  if (ids.empty()) return;
  const auto append = [](std::string* to, const std::string& id) { *to += ShellWord(id); };
  Note(console_, "tasks that schedule ", schedule, " has added will still run; ",
       ids.size() > kNamedMax
           ? absl::StrCat("to find them: fila task list --queue ", queue_, " --limit 0 | grep -F ", schedule, "@")
           : absl::StrCat("to cancel them: fila task cancel --queue ", queue_, " ", absl::StrJoin(ids, " ", append)));
}

void Leftovers::QueueAmongIds(const TasksSettings& tasks) {
  if (!tasks.queue.empty() || tasks.task_ids.empty()) return;
  const std::string& word = tasks.task_ids.front();
  if (!IsQueueName(word) || !StatsForNotes(client_, word)) {
    if (tasks.task_ids.size() == 1 && !Get(word).has_task()) NoteTaskFind(console_, word);
    return;
  }
  Note(console_, Quoted(word), " was read as the id of a task in queue default; did you mean --queue ", word, "?");
}

bool Leftovers::HasHistory() const { return FromProto(stats_.settings().keep_done()) != absl::ZeroDuration(); }

v1::GetTaskResponse Leftovers::Get(const std::string& task_id) {
  if (stats_.queue().empty()) return {};
  v1::GetTaskRequest ask;
  ask.set_queue(queue_);
  ask.set_task_id(task_id);
  return client_.GetTask(std::move(ask)).value_or(v1::GetTaskResponse());
}

bool Leftovers::Has(const std::string& group, v1::TaskState state) {
  v1::TaskFilter filter;
  filter.set_group(group);
  filter.add_states(state);
  return !Find(filter).empty();
}

std::vector<std::string> Leftovers::Find(const v1::TaskFilter& filter, const std::string& id_prefix) {
  v1::ListTasksRequest ask;
  ask.set_queue(queue_);
  *ask.mutable_filter() = filter;
  std::vector<std::string> ids;
  int pages = 0;
  for (const auto& page : client::Pages(client_, &client::Client::ListTasks, ask)) {
    if (!page.ok()) break;
    for (const v1::ListedTask& listed : page->tasks()) {
      if (listed.task().task_id().starts_with(id_prefix)) ids.push_back(listed.task().task_id());
    }
    if (++pages == kSearchedPagesMax || ids.size() > kNamedMax) break;
  }
  return ids;
}

}  // namespace fila::cli
