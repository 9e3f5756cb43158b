// `fila task list`, `cancel`, `release`, `run` and `erase`.
#include <algorithm>
#include <limits>
#include <ostream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/private_output.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/leftovers.h"
#include "client/cli/queues/notes.h"
#include "client/cli/queues/saved_task.h"
#include "client/cli/queues/task.h"
#include "client/cli/queues/task_choice.h"
#include "common/proto/proto_time.h"
#include "common/text/cut_text.h"
#include "fila/pages.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr size_t kPayloadShown = 60;

// `text` is the start of a payload of `bytes`.
std::string Beginning(const std::string& text, uint64_t bytes) {
  const std::string shown(CutText(text, kPayloadShown));
  return shown.size() < bytes ? shown + "..." : shown;
}

std::vector<std::string> Row(const v1::ListedTask& listed, const TasksSettings& settings) {
  const v1::Task& task = listed.task();
  std::vector<std::string> row = {task.task_id(), StateOf(task), Age(task.age()), absl::StrCat(task.attempt()),
                                  task.worker_id().empty() ? "-" : task.worker_id()};
  if (settings.with_payload) row.push_back(Beginning(listed.payload(), listed.payload().size()));
  row.push_back(task.set().empty() ? "-" : task.set());
  row.push_back(task.has_progress() ? ProgressOf(task.progress()) : "-");
  row.push_back(PreviewCell(listed));
  row.push_back(task.snoozes() == 0 ? "-" : absl::StrCat(task.snoozes()));
  row.push_back(task.replace_key().empty() ? "-" : task.replace_key());
  row.push_back(ErrorCell(task));
  return row;
}

std::vector<std::string> EndedRow(const v1::ListedTask& listed, const TasksSettings& settings) {
  const v1::Task& task = listed.task();
  const auto or_none = [](const std::string& text) { return text.empty() ? "-" : text; };
  return {task.task_id(),
          absl::StrCat(task.history_number()),
          task.state() == v1::TASK_STATE_ACKED ? "done" : "cancelled",
          TimeText(task.end_time()),
          absl::StrCat(task.attempt()),
          task.has_lease_time() ? Took(task.lease_time(), task.end_time()) : "-",
          or_none(task.worker_id()),
          or_none(task.group()),
          or_none(task.end_reason()),
          settings.with_payload ? Beginning(listed.payload(), listed.payload().size()) : PreviewCell(listed)};
}

// An empty list must not look as if nothing had run.
void NoteMissingHistory(client::Client& client, const std::string& queue, Console& console) {
  const auto stats = StatsForNotes(client, queue);
  if (!stats || FromProto(stats->settings().keep_done()) != absl::ZeroDuration()) return;
  console.err << "fila: this queue keeps no ended tasks; to keep them from now on: fila queue update " << stats->queue()
              << " --keep-done 7d" << std::endl;
}

nlohmann::ordered_json JsonOf(const v1::ListedTask& listed, const TasksSettings& settings) {
  return settings.with_payload ? ToJson(listed) : ToJson(listed.task());
}

void NoteCauseWithoutState(const TasksSettings& settings, const Console& console) {
  if (settings.cause.empty() || !settings.states.empty()) return;
  Note(console, "--cause alone chooses dead letters; for retries, add --retrying");
}

void NoteWhatIsLeft(const Common& common, const TasksSettings& settings, Console& console, const std::string& command,
                    uint64_t changed) {
  if (changed == 0) NoteCauseWithoutState(settings, console);
  const bool missed = changed < settings.task_ids.size();
  if (command == "cancel" && !missed) return;
  Leftovers left(common, console, settings.queue);
  if (missed) left.QueueAmongIds(settings);
  if (command == "erase") left.NotErased(settings);
  if (command != "run" && command != "release") return;
  if (missed && !settings.dry_run) left.NotStarted(settings.task_ids);
  if (changed > 0 || command == "run") left.PausesOf(settings);
}

// Repeats the call until it has seen every task, and adds up the results of `count`.
template <typename Request, typename Response>
int ChangeTasks(const Common& common, const TasksSettings& settings, Console& console, const std::string& command,
                const std::string& done, absl::StatusOr<Response> (client::Client::*call)(Request),
                uint64_t (Response::*count)() const, void (Response::*set_count)(uint64_t)) {
  client::Client client(OptionsOf(common));
  Request request;
  request.set_queue(settings.queue);
  v1::TaskSelection& selection = *request.mutable_selection();
  *selection.mutable_filter() = FilterOf(settings);
  selection.set_dry_run(settings.dry_run);
  uint64_t changed = 0;
  size_t next_id = 0;
  Response sum;
  do {
    if (selection.page_token().empty()) {
      selection.clear_task_ids();
      for (size_t i = 0; i < kPageSize && next_id < settings.task_ids.size(); ++i) {
        selection.add_task_ids(settings.task_ids[next_id++]);
      }
    }
    const absl::StatusOr<Response> response = (client.*call)(request);
    if (!response.ok()) {
      if (changed > 0)
        console.err << "fila: task " << command << ": " << NumberOf(changed, "task is", "tasks are")
                    << " done, then:\n";
      const int exit_code = FailNamed(console, "task " + command, response.status());
      if (exit_code == kExitNothing) Leftovers(common, console, settings.queue).QueueAmongIds(settings);
      return exit_code;
    }
    changed += ((*response).*count)();
    sum = *response;
    selection.set_page_token(response->next_page_token());
  } while (!selection.page_token().empty() || next_id < settings.task_ids.size());
  (sum.*set_count)(changed);
  if (common.format == Format::kJson) {
    console.out << Print(ToJson(sum)) << std::endl;
  } else {
    console.out << (settings.dry_run ? "would be " : "") << done << ": " << changed;
    const std::set<std::string> named(settings.task_ids.begin(), settings.task_ids.end());
    if (named.size() > changed) console.out << "; not found or in another state: " << named.size() - changed;
    console.out << std::endl;
  }
  NoteWhatIsLeft(common, settings, console, command, changed);
  return changed == 0 ? kExitNothing : kExitDone;
}

absl::StatusOr<std::vector<std::string>> QueuesToList(client::Client& client, const TasksSettings& settings) {
  if (!settings.all_queues) return std::vector{settings.queue};
  std::vector<std::string> names;
  for (const auto& page : client::Pages(client, &client::Client::ListQueues)) {
    if (!page.ok()) return page.status();
    for (const v1::QueueSummary& queue : page->queues()) names.push_back(queue.queue());
  }
  return names;
}

// Shows the chosen tasks of one queue. Returns whether --limit has cut the list short.
absl::StatusOr<bool> ListQueue(client::Client& client, const std::string& queue, const TasksSettings& settings,
                               Format format, const std::function<void(const v1::ListedTask&)>& show) {
  const uint64_t limit = ListLimit(settings.limit, format);
  uint64_t left = limit == 0 ? std::numeric_limits<uint64_t>::max() : limit;
  v1::ListTasksRequest request;
  request.set_queue(queue);
  *request.mutable_filter() = FilterOf(settings);
  if (!settings.task_ids.empty()) request.set_task_id(settings.task_ids.front());
  request.set_with_payload(settings.with_payload);
  request.set_with_preview(format == Format::kPeople && !settings.with_payload);
  const auto page_size = [&left] { return static_cast<uint32_t>(std::min<uint64_t>(left, kPageSize)); };
  request.set_page_size(page_size());
  client::Pages pages(client, &client::Client::ListTasks, request);
  for (const auto& page : pages) {
    if (!page.ok()) return page.status();
    for (const v1::ListedTask& listed : page->tasks()) show(listed);
    left -= static_cast<uint64_t>(page->tasks_size());
    if (left == 0) return !page->next_page_token().empty();
    pages.request().set_page_size(page_size());
  }
  return false;
}

int RunTaskList(const Common& common, const TasksSettings& settings, Console& console) {
  MakeOutputPrivate(console);
  client::Client client(OptionsOf(common));
  std::vector<std::vector<std::string>> rows = {{"task", "state", "age", "attempts", "worker"}};
  if (settings.with_payload) rows.front().push_back("payload");
  rows.front().insert(rows.front().end(), {"set", "progress", "payload", "snoozes", "replace key", "error"});
  const bool ended = ChoosesEnded(settings);
  if (ended) rows = {{"task", "number", "state", "ended", "attempts", "took", "worker", "group", "why", "payload"}};
  if (settings.all_queues) rows.front().insert(rows.front().begin(), "queue");
  bool found = false;
  const auto show = [&](const v1::ListedTask& listed) {
    found = true;
    if (common.format == Format::kJson) {
      console.out << Print(JsonOf(listed, settings)) << '\n';
      return;
    }
    rows.push_back(ended ? EndedRow(listed, settings) : Row(listed, settings));
    if (settings.all_queues) rows.back().insert(rows.back().begin(), listed.task().queue());
  };
  const auto queues = QueuesToList(client, settings);
  if (!queues.ok()) return Fail(console, "task list", queues.status());
  bool cut_short = false;
  for (const std::string& queue : *queues) {
    const absl::StatusOr<bool> cut = ListQueue(client, queue, settings, common.format, show);
    if (settings.all_queues && absl::IsNotFound(cut.status())) continue;  // deleted meanwhile
    if (!cut.ok()) {
      // A pipe or a file hides the exit code from the import.
      if (found && common.format == Format::kJson && settings.with_payload) console.out << CutListLine() << std::endl;
      return FailNamed(console, "task list", cut.status());
    }
    cut_short = cut_short || *cut;
  }
  if (common.format == Format::kPeople) {
    console.out << (rows.size() == 1 ? std::string("no tasks\n") : SparseTable(std::move(rows), ended ? 5 : 6));
  }
  console.out.flush();
  if (ended && !found && !settings.all_queues) NoteMissingHistory(client, settings.queue, console);
  if (!found) NoteCauseWithoutState(settings, console);
  if (cut_short) {
    const uint64_t limit = ListLimit(settings.limit, common.format);
    Note(console, "only the first", limit == 1 ? "" : absl::StrCat(" ", limit),
         settings.all_queues ? " of each queue" : "", limit == 1 ? " is" : " are", " shown; --limit 0 shows all");
  }
  return kExitDone;
}

int RunTaskRelease(const Common& common, const TasksSettings& settings, Console& console) {
  return ChangeTasks(common, settings, console, "release", "released", &client::Client::ReleaseTasks,
                     &v1::ReleaseTasksResponse::released, &v1::ReleaseTasksResponse::set_released);
}

int RunTaskRun(const Common& common, const TasksSettings& settings, Console& console) {
  v1::GetQueueStatsResponse before;
  if (settings.task_ids.empty() && FilterOf(settings).ByteSizeLong() == 0) {
    client::Client client(OptionsForNotes(common));
    before = StatsForNotes(client, settings.queue).value_or(before);
  }
  const int exit_code = ChangeTasks(common, settings, console, "run", "made ready", &client::Client::RunTasks,
                                    &v1::RunTasksResponse::started, &v1::RunTasksResponse::set_started);
  if (exit_code == kExitDone && before.retrying() > 0 && before.delayed() > before.retrying_delayed()) {
    Note(console, "--all includes ",
         NumberOf(before.delayed() - before.retrying_delayed(), "scheduled or snoozed task"),
         "; to run only retries: fila task run --queue ", before.queue(), " --retrying");
  }
  return exit_code;
}

int RunTaskErase(const Common& common, const TasksSettings& settings, Console& console) {
  return ChangeTasks(common, settings, console, "erase", "erased", &client::Client::EraseTasks,
                     &v1::EraseTasksResponse::erased, &v1::EraseTasksResponse::set_erased);
}

}  // namespace

int RunTaskCancel(const Common& common, const TasksSettings& settings, Console& console) {
  return ChangeTasks(common, settings, console, "cancel", "cancelled", &client::Client::CancelTasks,
                     &v1::CancelTasksResponse::cancelled, &v1::CancelTasksResponse::set_cancelled);
}

std::string PreviewCell(const v1::ListedTask& listed) {
  const v1::PayloadPreview& preview = listed.preview();
  if (preview.payload_bytes() == 0) return "-";
  if (preview.text().empty()) return absl::StrCat("(", preview.payload_bytes(), " B, not text)");
  return Beginning(preview.text(), preview.payload_bytes());
}

void DeclareTasks(Command task) {
  auto& to = task.New<TasksSettings>();
  const auto add = [&](const char* name, const char* help, Command::Runner<TasksSettings> run) {
    const Command command = task.Add(name, help, to, run);
    command.Queue(run == RunTaskList ? "--queue,queue" : "--queue", to.queue, "queue [default]");
    command.Text("--worker", to.worker_id, "only tasks that this worker has", NameProblem);
    DeclareFilter(command, to);
    return command;
  };
  const auto add_states = [&](Command command, const std::vector<std::string>& states) {
    // Tables and JSON call a task that is done "acked".
    const auto check = [states](const std::string& text) {
      return ChoiceProblem(text == "acked" ? "done" : text, states);
    };
    const std::string help =
        absl::StrCat("only tasks in this state: ", absl::StrJoin(states.begin(), states.end() - 1, ", "), " or ",
                     states.back(), "; can be repeated");
    command.Texts("--state", to.states, help, check).Type(absl::StrCat("TEXT:{", absl::StrJoin(states, ","), "}"));
    return command;
  };
  const auto add_change = [&](const char* name, const char* help, Command::Runner<TasksSettings> run) {
    const Command command = add(name, help, run);
    command.Texts("--task-id,task-id", to.task_ids, "ids of the tasks", TaskIdProblem).List();
    command.Flag("--all", to.all, "all tasks, if nothing else says which");
    command.Flag("--dry-run", to.dry_run, "change nothing, only count");
    if (run == RunTaskCancel || run == RunTaskRun) DeclareRetries(command, to);
    if (run != RunTaskRelease) DeclareSpan(command, to, run == RunTaskErase ? "ended" : "failed");
    command.Check([&to, name, run](const Console&) {
      to.in_history = run == RunTaskErase;
      if (run == RunTaskRun && (!to.cause.empty() || to.since.given() || to.until.given())) to.states = {"retrying"};
      return SaysWhichTasks(to) ? ChoiceOfTasksProblem(to)
                                : absl::StrCat(name, ": say which tasks: name them, filter them, or use --all");
    });
    return command;
  };
  const Command list =
      add("list", "show unfinished tasks, oldest first; with --state done or cancelled: the history, newest first",
          RunTaskList);
  add_states(list, {"ready", "leased", "delayed", "retrying", "dead", "done", "cancelled"});
  DeclareRetries(list, to);
  DeclareSpan(list, to, "failed or ended");
  list.Texts("--task-id", to.task_ids, "in the history: only the tasks that have had this id", TaskIdProblem);
  list.Check([&to](const Console&) -> std::string {
    if (to.all_queues && !to.queue.empty()) return "--all-queues: can't be used with --queue";
    if (to.task_ids.size() > (ChoosesEnded(to) ? 1 : 0)) {
      return "--task-id: give one, with --state done or cancelled; fila task get shows any task";
    }
    return ChoiceOfTasksProblem(to);
  });
  list.Flag("--payload", to.with_payload,
            "show payloads even if they are not text; with --json: whole, and with headers");
  list.Number("--limit", to.limit, "show at most this many; 0: all [100, or all with --json]", 0, kAny);
  list.Flag("--all-queues", to.all_queues, "show the tasks of every queue; --limit applies to each");
  const Command cancel = add_change("cancel", "cancel tasks: they are never delivered again", RunTaskCancel);
  add_states(cancel, {"ready", "leased", "delayed", "retrying", "dead"});
  add_change("release", "take tasks away from their workers; stop a hung worker first, or it gets them again",
             RunTaskRelease);
  add_change("run", "make delayed tasks ready now; with --retrying, scheduled ones go on waiting", RunTaskRun)
      .Texts("--state", to.states, "the same as --retrying",
             [](const std::string& text) { return ChoiceProblem(text, {"retrying"}); })
      .Type("TEXT:{retrying}");
  const Command erase = add_change("erase", "remove ended tasks from the queue's history", RunTaskErase);
  add_states(erase, {"done", "cancelled"});
  erase.Number("--number", to.history_number, "only the task with this number in the history", 1, kAny);
}

}  // namespace fila::cli
