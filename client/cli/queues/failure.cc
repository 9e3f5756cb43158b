// `fila failure`: the causes of dead letters and retries, in all queues.
#include <algorithm>
#include <map>
#include <ostream>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/leftovers.h"
#include "client/cli/queues/notes.h"
#include "client/cli/queues/task.h"
#include "client/cli/queues/task_choice.h"
#include "common/proto/proto_time.h"
#include "fila/pages.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct FailureSettings {
  TasksSettings tasks;       // without a queue: all queues
  uint32_t counted_max = 0;  // 0: the node decides
};

// After errors in this many queues in a row, the cluster is probably down, and each further one would time out too.
constexpr int kFailedQueuesInARowMax = 3;
constexpr int kGroupsListedMax = 10;  // as in a node's answer
constexpr int kGroupsInTableMax = 2;
constexpr char kQueuesLeftOut[] = "some queues were left out, because there are too many or one can't be read";

absl::StatusOr<v1::ListFailuresResponse> FailuresEverywhere(client::Client& client, const FailureSettings& settings,
                                                            uint64_t limit) {
  const v1::TaskFilter filter = FilterOf(settings.tasks);
  v1::ListFailuresRequest request;
  if (filter.has_ended_from()) *request.mutable_ended_from() = filter.ended_from();
  if (filter.has_ended_before()) *request.mutable_ended_before() = filter.ended_before();
  request.set_cause(filter.cause());
  request.set_group(filter.group());
  request.set_max_causes(static_cast<uint32_t>(limit));
  request.set_max_tasks(settings.counted_max);
  return client.ListFailures(std::move(request));
}

template <typename Failed>
uint64_t FailedTasks(const Failed& failed) {
  return failed.dead() + failed.retrying();
}

void MergeGroups(const v1::Cause& cause, v1::Failure& failure) {
  auto& groups = *failure.mutable_groups();
  for (const v1::GroupFailures& part : cause.groups()) {
    const auto known = std::ranges::find(groups, part.group(), &v1::GroupFailures::group);
    (known == groups.end() ? groups.Add() : &*known)->MergeFrom(part);  // a cause has only one of the two counts
  }
  std::stable_sort(groups.begin(), groups.end(),
                   [](const auto& one, const auto& other) { return FailedTasks(one) > FailedTasks(other); });
  while (groups.size() > kGroupsListedMax) groups.RemoveLast();
}

// Adds all but the count.
v1::Failure& MergeCause(const v1::Cause& cause, std::map<std::string, v1::Failure>& failures) {
  const auto [at, is_new] = failures.try_emplace(cause.kind());
  v1::Failure& failure = at->second;
  MergeGroups(cause, failure);
  if (is_new || FromProto(cause.first_time()) < FromProto(failure.first_time())) {
    *failure.mutable_first_time() = cause.first_time();
  }
  if (FromProto(cause.last_time()) < FromProto(failure.last_time())) return failure;
  failure.set_kind(cause.kind());
  failure.set_pattern(cause.pattern());
  *failure.mutable_last_time() = cause.last_time();
  failure.set_example_task_id(cause.example_task_id());
  failure.set_example_reason(cause.example_reason());
  return failure;
}

// What ListFailures would answer if this were the only queue.
absl::StatusOr<v1::ListFailuresResponse> FailuresOfQueue(client::Client& client, const FailureSettings& settings,
                                                         uint64_t limit) {
  v1::ListCausesRequest request;
  request.set_queue(settings.tasks.queue);
  request.set_max_causes(kPageSize);
  request.set_max_tasks(settings.counted_max);
  *request.mutable_filter() = FilterOf(settings.tasks);
  request.mutable_filter()->add_states(v1::TASK_STATE_RETRYING);
  const auto retries = client.ListCauses(request);
  if (!retries.ok()) return retries.status();
  request.mutable_filter()->clear_states();
  const auto dead = client.ListCauses(request);
  if (!dead.ok()) return dead.status();

  std::map<std::string, v1::Failure> by_kind;
  for (const v1::Cause& cause : retries->causes()) MergeCause(cause, by_kind).set_retrying(cause.tasks());
  for (const v1::Cause& cause : dead->causes()) MergeCause(cause, by_kind).set_dead(cause.tasks());
  v1::ListFailuresResponse listed;
  listed.set_retrying(retries->tasks());
  listed.set_dead(dead->tasks());
  if (retries->incomplete() || dead->incomplete()) listed.add_incomplete_queues(request.queue());
  for (auto& [kind, failure] : by_kind) {
    failure.set_example_queue(request.queue());
    failure.set_total_queues(1);
    v1::QueueFailures* part = failure.add_queues();
    part->set_queue(request.queue());
    part->set_retrying(failure.retrying());
    part->set_dead(failure.dead());
    *listed.add_failures() = std::move(failure);
  }
  auto& failures = *listed.mutable_failures();
  std::stable_sort(failures.begin(), failures.end(),
                   [](const auto& one, const auto& other) { return FailedTasks(one) > FailedTasks(other); });
  while (static_cast<uint64_t>(failures.size()) > limit) failures.RemoveLast();
  return listed;
}

std::string QueueAndMore(const std::string& queue, int64_t total) {
  return total > 1 ? absl::StrCat(queue, " and ", total - 1, " more") : queue;
}

// Such as "acme (582), bolt (3), ...".
std::string GroupsOfFailure(const v1::Failure& failure) {
  if (failure.groups().empty()) return "-";
  std::vector<std::string> parts;
  uint64_t named = 0;
  for (int i = 0; i < std::min(failure.groups_size(), kGroupsInTableMax); ++i) {
    parts.push_back(absl::StrCat(failure.groups(i).group(), " (", FailedTasks(failure.groups(i)), ")"));
    named += FailedTasks(failure.groups(i));
  }
  if (named < FailedTasks(failure)) parts.emplace_back("...");
  return absl::StrJoin(parts, ", ");
}

// The groups have a column only if there are any.
std::string FailureTable(const v1::ListFailuresResponse& listed) {
  const bool grouped = std::ranges::any_of(listed.failures(), [](const auto& one) { return !one.groups().empty(); });
  std::vector<std::vector<std::string>> rows = {{"cause", "retrying", "dead", "last failed", "queues"}};
  if (grouped) rows.back().emplace_back("groups");
  rows.back().emplace_back("example");
  for (const v1::Failure& failure : listed.failures()) {
    rows.push_back({failure.kind(), absl::StrCat(failure.retrying()), absl::StrCat(failure.dead()),
                    TimeText(failure.last_time()),
                    failure.queues().empty() ? "-" : QueueAndMore(failure.queues(0).queue(), failure.total_queues())});
    if (grouped) rows.back().push_back(GroupsOfFailure(failure));
    rows.back().push_back(failure.example_reason().empty() ? "-" : failure.example_reason());
  }
  return Table(std::move(rows));
}

// The hints repeat the queue, the group and the span, so that they choose no other tasks than the list has.
void NoteRemedies(const v1::Failure& first, const TasksSettings& tasks, const Console& console) {
  std::string choice = first.kind();
  if (!tasks.queue.empty()) absl::StrAppend(&choice, " --queue ", tasks.queue);
  if (!tasks.group.empty()) absl::StrAppend(&choice, " --group=", ShellWord(tasks.group));
  if (tasks.since.given()) absl::StrAppend(&choice, " --since ", ShellWord(tasks.since.text));
  if (tasks.until.given()) absl::StrAppend(&choice, " --until ", ShellWord(tasks.until.text));
  Note(console, "to see a task with the first cause: fila task get --queue ", first.example_queue(),
       " --task-id=", ShellWord(first.example_task_id()));
  if (first.retrying() > 0) Note(console, "once it is fixed, to run its retries now: fila failure run ", choice);
  if (first.dead() > 0) Note(console, "once it is fixed, to retry its dead letters: fila failure redrive ", choice);
}

int RunFailureList(const Common& common, const FailureSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const uint64_t limit = ListLimit(settings.tasks.limit, common.format, kPageSize);
  const auto listed = settings.tasks.queue.empty() ? FailuresEverywhere(client, settings, limit)
                                                   : FailuresOfQueue(client, settings, limit);
  if (!listed.ok()) return FailNamed(console, "failure list", listed.status());
  const uint64_t counted = listed->dead() + listed->retrying();
  uint64_t shown = 0;
  for (const v1::Failure& failure : listed->failures()) {
    if (common.format == Format::kJson) console.out << Print(ToJson(failure)) << '\n';
    shown += FailedTasks(failure);
  }
  if (common.format == Format::kPeople)
    console.out << (shown == 0 ? "no retries or dead letters found\n" : FailureTable(*listed));
  console.out.flush();
  if (shown < counted)
    Note(console, "not shown: ", NumberOf(counted - shown, "task"), " with other causes; see --limit");
  if (!listed->incomplete_queues().empty()) {
    Note(console, "only a part was counted in queue ",
         QueueAndMore(listed->incomplete_queues(0), listed->incomplete_queues_size()), "; see --max-tasks");
  }
  if (listed->queues_left_out()) Note(console, kQueuesLeftOut);
  if (common.format == Format::kPeople && shown > 0) NoteRemedies(listed->failures(0), settings.tasks, console);
  return shown < counted ? ExitOfCutList(settings.tasks.limit, common.format) : kExitDone;
}

absl::Status RunRetriesOfCause(client::Client& client, const TasksSettings& tasks, uint64_t* changed) {
  v1::RunTasksRequest request;
  request.set_queue(tasks.queue);
  v1::TaskSelection& selection = *request.mutable_selection();
  *selection.mutable_filter() = FilterOf(tasks);
  selection.set_dry_run(tasks.dry_run);
  do {
    const auto page = client.RunTasks(request);
    if (!page.ok()) return page.status();
    *changed += page->started();
    selection.set_page_token(page->next_page_token());
  } while (!selection.page_token().empty());
  return absl::OkStatus();
}

absl::Status RedriveDeadOfCause(client::Client& client, const TasksSettings& tasks, uint64_t* changed) {
  v1::RedriveTasksRequest request;
  request.set_queue(tasks.queue);
  *request.mutable_filter() = FilterOf(tasks);
  request.set_dry_run(tasks.dry_run);
  for (const auto& page : client::Pages(client, &client::Client::RedriveTasks, request)) {
    if (!page.ok()) return page.status();
    *changed += page->redriven();
  }
  return absl::OkStatus();
}

// What differs between `failure run` and `failure redrive`.
struct Remedy {
  const char* command;
  const char* state;
  const char* done;  // for people
  const char* key;   // the same in JSON
  uint64_t (v1::QueueFailures::*count)() const;
  // Counts what it has changed, also if it then fails.
  absl::Status (*apply)(client::Client&, const TasksSettings&, uint64_t* changed);
  const char* others;  // a note on the tasks that need the other command
};

constexpr Remedy kRunRetries = {.command = "failure run",
                                .state = "retrying",
                                .done = "made ready",
                                .key = "started",
                                .count = &v1::QueueFailures::retrying,
                                .apply = RunRetriesOfCause,
                                .others = "the dead letters with this cause stay; fila failure redrive retries them"};
constexpr Remedy kRedriveDead = {.command = "failure redrive",
                                 .state = "dead",
                                 .done = "redriven",
                                 .key = "redriven",
                                 .count = &v1::QueueFailures::dead,
                                 .apply = RedriveDeadOfCause,
                                 .others = "retries with this cause keep their delays; fila failure run ends those"};

// Prints each queue as it is done, so that neither an error nor Ctrl-C hides it.
int RemedyQueues(const Common& common, const TasksSettings& chosen, Console& console, const Remedy& remedy,
                 const std::set<std::string>& queues) {
  client::Client client(OptionsOf(common));
  const std::string done = absl::StrCat(chosen.dry_run ? "would be " : "", remedy.done);
  TasksSettings tasks = chosen;
  tasks.states = {remedy.state};
  int exit_code = kExitDone;
  int failed_in_a_row = 0;
  uint64_t total = 0;
  for (const std::string& queue : queues) {
    if (failed_in_a_row == kFailedQueuesInARowMax) {
      Note(console, "stopped before queue ", queue, "; repeat the command for the rest");
      break;
    }
    tasks.queue = queue;
    uint64_t changed = 0;
    const absl::Status status = remedy.apply(client, tasks, &changed);
    total += changed;
    if (changed > 0) {
      console.out << (common.format == Format::kJson ? Print({{"queue", queue}, {remedy.key, changed}})
                                                     : absl::StrCat(done, " in ", Escape(queue), ": ", changed))
                  << std::endl;
    }
    if (absl::IsNotFound(status) && chosen.queue.empty()) continue;  // deleted meanwhile
    failed_in_a_row = status.ok() ? 0 : failed_in_a_row + 1;
    if (!status.ok()) {
      exit_code = std::max(exit_code, FailNamed(console, absl::StrCat(remedy.command, ": queue ", queue), status));
    } else if (changed > 0 && StatsForNotes(client, queue).value_or(v1::GetQueueStatsResponse()).deliveries_paused()) {
      Leftovers(common, console, queue).PausedDeliveries("");
    }
  }
  if (common.format == Format::kPeople) console.out << done << ": " << total << std::endl;
  return exit_code == kExitDone && total == 0 ? kExitNothing : exit_code;
}

int RunRemedy(const Common& common, const FailureSettings& settings, Console& console, const Remedy& remedy) {
  if (!settings.tasks.queue.empty())
    return RemedyQueues(common, settings.tasks, console, remedy, {settings.tasks.queue});
  client::Client client(OptionsOf(common));
  const auto listed = FailuresEverywhere(client, settings, kPageSize);
  if (!listed.ok()) return Fail(console, remedy.command, listed.status());
  std::set<std::string> queues(listed->incomplete_queues().begin(), listed->incomplete_queues().end());
  bool has_others = false;
  for (const v1::Failure& failure : listed->failures()) {
    for (const v1::QueueFailures& part : failure.queues()) {
      const uint64_t tasks = (part.*remedy.count)();
      if (tasks > 0) queues.insert(part.queue());
      has_others = has_others || tasks < part.dead() + part.retrying();
    }
  }
  const int exit_code = RemedyQueues(common, settings.tasks, console, remedy, queues);
  if (has_others) Note(console, remedy.others);
  if (!listed->queues_left_out()) return exit_code;
  Note(console, kQueuesLeftOut, "; name them with --queue");
  return exit_code == kExitUnknown ? exit_code : kExitFailed;
}

std::string CauseKindProblem(const std::string& text) {
  if (!absl::StrContains(text, '-')) return NameProblem(text);
  return Quoted(text) + " is no cause from fila failure list; of one from fila dlq causes, give the first part";
}

}  // namespace

void DeclareFailure(Command fila) {
  auto& to = fila.New<FailureSettings>();
  const Command failure = fila.Group("failure", "show why tasks fail in all queues, and retry those of one cause");
  for (const Command list :
       {failure.Add("list", "show the causes of retries and dead letters, the most frequent first", to, RunFailureList),
        fila.Add("failures", "the same as fila failure list", to, RunFailureList)}) {
    list.Queue("--queue,queue", to.tasks.queue, "only this queue [all]");
    list.Text("--group", to.tasks.group, "only tasks of this group", NameProblem);
    DeclareSpan(list, to.tasks, "failed");
    list.Number("--limit", to.tasks.limit, "show at most this many causes [100, or 1000 with --json]", 1, kPageSize);
    list.Number("--max-tasks", to.counted_max, "stop counting after about this many tasks [100000]", 1, kCountMax);
  }
  const auto add = [&](const char* name, const char* help, const Remedy& remedy) {
    const Command command = failure.Add(name, help, [&to, remedy](const Common& common, Console& console) {
      return RunRemedy(common, to, console, remedy);
    });
    command.Text("--cause,cause", to.tasks.cause, "the cause, from fila failure list", CauseKindProblem).Required();
    command.Queue("--queue", to.tasks.queue, "only this queue [all]");
    command.Text("--group", to.tasks.group, "only tasks of this group", NameProblem);
    DeclareSpan(command, to.tasks, "failed");
    command.Flag("--dry-run", to.tasks.dry_run, "change nothing, only count");
  };
  add("run", "make the retries of a cause ready now", kRunRetries);
  add("redrive", "return the dead letters of a cause to their queues", kRedriveDead);
}

}  // namespace fila::cli
