// `fila task list`, `cancel`, `release` and `run`.
#include <algorithm>
#include <limits>
#include <ostream>
#include <set>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/table.h"
#include "common/cut_text.h"
#include "common/proto_time.h"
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
  return row;
}

nlohmann::ordered_json JsonOf(const v1::ListedTask& listed, const TasksSettings& settings) {
  return settings.with_payload ? ToJson(listed) : ToJson(listed.task());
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
    selection.clear_task_ids();
    for (size_t i = 0; i < kPageSize && next_id < settings.task_ids.size(); ++i) {
      selection.add_task_ids(settings.task_ids[next_id++]);
    }
    const absl::StatusOr<Response> response = (client.*call)(request);
    if (!response.ok()) {
      if (changed > 0) console.err << "fila: task " << command << ": " << changed << " tasks are done, then:\n";
      return FailNamed(console, "task " + command, response.status());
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
  return changed == 0 ? kExitNothing : kExitDone;
}

int RunTaskList(const Common& common, const TasksSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  std::vector<std::vector<std::string>> rows = {{"task", "state", "age", "attempts", "worker"}};
  if (settings.with_payload) rows.front().push_back("payload");
  rows.front().insert(rows.front().end(), {"set", "progress", "payload", "snoozes", "replace key"});
  uint64_t left = settings.limit == 0 ? std::numeric_limits<uint64_t>::max() : settings.limit;
  v1::ListTasksRequest request;
  request.set_queue(settings.queue);
  *request.mutable_filter() = FilterOf(settings);
  request.set_with_payload(settings.with_payload);
  request.set_with_preview(common.format == Format::kPeople && !settings.with_payload);
  do {
    request.set_page_size(static_cast<uint32_t>(std::min<uint64_t>(left, kPageSize)));
    const auto page = client.ListTasks(request);
    if (!page.ok()) return FailNamed(console, "task list", page.status());
    for (const v1::ListedTask& listed : page->tasks()) {
      if (common.format == Format::kJson) {
        console.out << Print(JsonOf(listed, settings)) << '\n';
      } else {
        rows.push_back(Row(listed, settings));
      }
    }
    left -= static_cast<uint64_t>(page->tasks_size());
    request.set_page_token(page->next_page_token());
  } while (left > 0 && !request.page_token().empty());
  if (common.format == Format::kPeople) {
    console.out << (rows.size() == 1 ? std::string("no tasks\n") : SparseTable(std::move(rows), 5));
  }
  console.out.flush();
  if (!request.page_token().empty()) {
    console.err << "fila: only the first " << settings.limit << " are shown; --limit 0 shows all" << std::endl;
  }
  return kExitDone;
}

int RunTaskCancel(const Common& common, const TasksSettings& settings, Console& console) {
  return ChangeTasks(common, settings, console, "cancel", "cancelled", &client::Client::CancelTasks,
                     &v1::CancelTasksResponse::cancelled, &v1::CancelTasksResponse::set_cancelled);
}

int RunTaskRelease(const Common& common, const TasksSettings& settings, Console& console) {
  return ChangeTasks(common, settings, console, "release", "released", &client::Client::ReleaseTasks,
                     &v1::ReleaseTasksResponse::released, &v1::ReleaseTasksResponse::set_released);
}

int RunTaskRun(const Common& common, const TasksSettings& settings, Console& console) {
  return ChangeTasks(common, settings, console, "run", "made ready", &client::Client::RunTasks,
                     &v1::RunTasksResponse::started, &v1::RunTasksResponse::set_started);
}

}  // namespace

std::string PreviewCell(const v1::ListedTask& listed) {
  const v1::PayloadPreview& preview = listed.preview();
  if (preview.payload_bytes() == 0) return "-";
  if (preview.text().empty()) return absl::StrCat("(", preview.payload_bytes(), " B, not text)");
  return Beginning(preview.text(), preview.payload_bytes());
}

v1::TaskFilter FilterOf(const TasksSettings& settings) {
  v1::TaskFilter filter;
  for (const std::string& name : settings.states) {
    v1::TaskState state = v1::TASK_STATE_UNSPECIFIED;
    std::ignore = v1::TaskState_Parse("TASK_STATE_" + absl::AsciiStrToUpper(name), &state);
    filter.add_states(state);
  }
  for (const auto& [name, value] : settings.headers) (*filter.mutable_headers())[name] = value;
  filter.set_worker_id(settings.worker_id);
  if (settings.priority.has_value()) filter.set_priority(*settings.priority);
  filter.set_group(settings.group);
  if (settings.min_age > absl::ZeroDuration()) *filter.mutable_min_age() = ToProto(settings.min_age);
  return filter;
}

void DeclareFilter(Command command, TasksSettings& to) {
  command.Headers(to.headers, "only tasks with this header; can be repeated");
  command.Number("--priority", to.priority, "only tasks with this priority", 0, 9);
  command.Text("--group", to.group, "only tasks of this group", NameProblem);
  command.Duration("--older-than", to.min_age, "only tasks that have been in the queue for this long",
                   absl::ZeroDuration(), absl::InfiniteDuration());
}

void DeclareTasks(Command task) {
  auto& to = task.New<TasksSettings>();
  const auto add = [&](const char* name, const char* help, Command::Runner<TasksSettings> run) {
    const Command command = task.Add(name, help, to, run);
    command.Queue("--queue", to.queue, "queue [default]");
    command.Text("--worker", to.worker_id, "only tasks that this worker has", NameProblem);
    DeclareFilter(command, to);
    return command;
  };
  const auto add_states = [&](Command command) {
    const auto check = [](const std::string& text) {
      return ChoiceProblem(text, {"ready", "leased", "delayed", "dead"});
    };
    command
        .Texts("--state", to.states, "only tasks in this state: ready, leased, delayed or dead; can be repeated", check)
        .Type("TEXT:{ready,leased,delayed,dead}");
    return command;
  };
  const auto add_change = [&](const char* name, const char* help, Command::Runner<TasksSettings> run) {
    const Command command = add(name, help, run);
    command.Texts("--task-id,task-id", to.task_ids, "ids of the tasks", TaskIdProblem).List();
    command.Flag("--all", to.all, "all tasks, if nothing else says which");
    command.Flag("--dry-run", to.dry_run, "change nothing, only count");
    command.Check([&to, name](const Console&) {
      const bool chosen = to.all || !to.task_ids.empty() || FilterOf(to).ByteSizeLong() > 0;
      return chosen ? "" : absl::StrCat(name, ": say which tasks: name them, filter them, or use --all");
    });
    return command;
  };
  const Command list = add_states(add("list", "show unfinished tasks, oldest first", RunTaskList));
  list.Flag("--payload", to.with_payload,
            "show payloads even if they are not text; with --json: whole, and with headers");
  list.Number("--limit", to.limit, "show at most this many; 0: all [100]", 0, kAny);
  add_states(add_change("cancel", "cancel tasks: they are never delivered again", RunTaskCancel));
  add_change("release", "take tasks away from their workers; stop a hung worker first, or it gets them again",
             RunTaskRelease);
  add_change("run", "make delayed tasks ready now", RunTaskRun);
}

}  // namespace fila::cli
