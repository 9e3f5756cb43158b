// `fila dlq`: tasks that failed for good.
#include <algorithm>
#include <chrono>
#include <ostream>
#include <set>
#include <thread>

#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/private_output.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/leftovers.h"
#include "client/cli/queues/notes.h"
#include "client/cli/queues/task.h"
#include "client/cli/queues/task_choice.h"
#include "fila/pages.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct DlqSettings {
  TasksSettings tasks;         // which dead letters
  std::string to_queue;        // for a redrive; empty: their own
  std::optional<double> rate;  // for a redrive, per second; unset: at once
  uint32_t counted_max = 0;    // for causes; 0: the node decides
};

constexpr size_t kTasksPerCall = 1000;

std::vector<std::string> Row(const v1::ListedTask& listed) {
  const v1::Task& task = listed.task();
  return {task.task_id(),
          Age(task.age()),
          absl::StrCat(task.attempt()),
          task.last_attempt().worker_id(),
          HowItEnded(task.last_attempt()),
          PreviewCell(listed)};
}

// Adds up the results of several calls. Only the last call knows how many tasks are still dead.
void Add(const v1::RedriveTasksResponse& one, v1::RedriveTasksResponse* sum) {
  sum->set_redriven(sum->redriven() + one.redriven());
  sum->set_not_dead(sum->not_dead() + one.not_dead());
  sum->set_not_found(sum->not_found() + one.not_found());
  sum->set_refused(sum->refused() + one.refused());
  sum->set_dead(one.dead());
  sum->set_next_page_token(one.next_page_token());
}

bool HasFilter(const TasksSettings& tasks) { return FilterOf(tasks).ByteSizeLong() > 0; }

// What all calls of a redrive have in common.
v1::RedriveTasksRequest RequestOf(const DlqSettings& settings) {
  v1::RedriveTasksRequest request;
  request.set_queue(settings.tasks.queue);
  request.set_to_queue(settings.to_queue);
  request.set_rate(settings.rate.value_or(0));
  request.set_dry_run(settings.tasks.dry_run);
  if (HasFilter(settings.tasks)) *request.mutable_filter() = FilterOf(settings.tasks);
  return request;
}

// Counts the answer of one call, and waits until its tasks are ready.
absl::Status AwaitRedriven(const absl::StatusOr<v1::RedriveTasksResponse>& redriven, const DlqSettings& settings,
                           v1::RedriveTasksResponse* sum) {
  if (!redriven.ok()) return redriven.status();
  Add(*redriven, sum);
  const bool more = !redriven->next_page_token().empty();
  if (settings.rate.has_value() && more && !settings.tasks.dry_run) {
    std::this_thread::sleep_for(
        std::chrono::duration<double>(static_cast<double>(redriven->redriven()) / *settings.rate));
  }
  return absl::OkStatus();
}

absl::Status RedriveNamed(client::Client& client, const DlqSettings& settings, v1::RedriveTasksResponse* sum) {
  // Remove duplicates: the second redrive of a task would count as "not dead".
  const std::set<std::string> task_ids(settings.tasks.task_ids.begin(), settings.tasks.task_ids.end());
  for (auto at = task_ids.begin(); at != task_ids.end();) {
    v1::RedriveTasksRequest request = RequestOf(settings);
    for (size_t i = 0; i < kTasksPerCall && at != task_ids.end(); ++i, ++at) request.add_task_ids(*at);
    if (absl::Status status = AwaitRedriven(client.RedriveTasks(request), settings, sum); !status.ok()) return status;
  }
  return absl::OkStatus();
}

// Goes through the dead letters once. Those that die again meanwhile stay dead.
absl::Status RedriveFound(client::Client& client, const DlqSettings& settings, v1::RedriveTasksResponse* sum) {
  v1::RedriveTasksRequest request = RequestOf(settings);
  if (!request.has_filter()) request.mutable_filter();  // so that there are pages
  for (const auto& page : client::Pages(client, &client::Client::RedriveTasks, request)) {
    if (absl::Status status = AwaitRedriven(page, settings, sum); !status.ok()) return status;
  }
  return absl::OkStatus();
}

int RunDlqList(const Common& common, const DlqSettings& settings, Console& console) {
  MakeOutputPrivate(console);
  client::Client client(OptionsOf(common));
  std::vector<std::vector<std::string>> rows = {{"task", "age", "attempts", "last worker", "last attempt", "payload"}};
  v1::ListTasksRequest request;
  request.set_queue(settings.tasks.queue);
  *request.mutable_filter() = FilterOf(settings.tasks);
  if (settings.tasks.cause.empty()) request.mutable_filter()->add_states(v1::TASK_STATE_DEAD);
  request.set_with_preview(common.format == Format::kPeople);
  for (const auto& page : client::Pages(client, &client::Client::ListTasks, request)) {
    if (!page.ok()) return FailNamed(console, "dlq list", page.status());
    for (const v1::ListedTask& listed : page->tasks()) {
      if (common.format == Format::kJson) {
        console.out << Print(ToJson(listed.task())) << '\n';
      } else {
        rows.push_back(Row(listed));
      }
    }
  }
  if (common.format == Format::kPeople) {
    console.out << (rows.size() == 1 ? std::string("no dead letters\n") : SparseTable(std::move(rows), 1));
  }
  console.out.flush();
  return kExitDone;
}

int RunDlqCauses(const Common& common, const DlqSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::ListCausesRequest request;
  request.set_queue(settings.tasks.queue);
  *request.mutable_filter() = FilterOf(settings.tasks);
  request.set_max_causes(static_cast<uint32_t>(ListLimit(settings.tasks.limit, common.format, kPageSize)));
  request.set_max_tasks(settings.counted_max);
  const auto listed = client.ListCauses(std::move(request));
  if (!listed.ok()) return FailNamed(console, "dlq causes", listed.status());
  std::vector<std::vector<std::string>> rows = {{"cause", "tasks", "last died", "example", "reason"}};
  uint64_t shown = 0;
  for (const v1::Cause& cause : listed->causes()) {
    if (common.format == Format::kJson) console.out << Print(ToJson(cause)) << '\n';
    const std::string& reason = cause.example_reason();
    rows.push_back({cause.id(), absl::StrCat(cause.tasks()), TimeText(cause.last_time()), cause.example_task_id(),
                    reason.empty() ? "-" : reason});
    shown += cause.tasks();
  }
  if (common.format == Format::kPeople) console.out << (rows.size() == 1 ? "no dead letters\n" : Table(rows));
  console.out.flush();
  if (shown < listed->tasks()) {
    Note(console,
         NumberOf(listed->tasks() - shown, "more dead letter has another cause", "more dead letters have other causes"),
         "; see --limit");
  }
  if (listed->incomplete()) {
    Note(console, "only the oldest ", NumberOf(listed->tasks(), "dead letter is", "dead letters are"),
         " counted; see --max-tasks");
  }
  return shown < listed->tasks() ? ExitOfCutList(settings.tasks.limit, common.format) : kExitDone;
}

int RunDlqCancel(const Common& common, const DlqSettings& settings, Console& console) {
  TasksSettings dead = settings.tasks;
  dead.states = {"dead"};
  return RunTaskCancel(common, dead, console);
}

int RunDlqRedrive(const Common& common, const DlqSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::RedriveTasksResponse sum;
  const absl::Status status =
      settings.tasks.task_ids.empty() ? RedriveFound(client, settings, &sum) : RedriveNamed(client, settings, &sum);
  if (!status.ok()) {
    if (sum.redriven() > 0) console.err << "fila: dlq redrive: redriven " << sum.redriven() << ", then:\n";
    return FailNamed(console, "dlq redrive", status);
  }
  if (common.format == Format::kJson) {
    console.out << Print(ToJson(sum)) << std::endl;
  } else {
    console.out << (settings.tasks.dry_run ? "would be redriven " : "redriven ") << sum.redriven() << ", dead "
                << sum.dead();
    if (sum.refused() > 0) {
      console.out << ", refused " << sum.refused() << " (" << settings.to_queue
                  << " is full or paused, or knows other tasks with these ids)";
    }
    if (!settings.tasks.task_ids.empty()) {
      console.out << ", not dead " << sum.not_dead() << ", not found " << sum.not_found();
    }
    console.out << std::endl;
  }
  if (sum.redriven() > 0) {
    Leftovers(common, console, settings.to_queue.empty() ? settings.tasks.queue : settings.to_queue)
        .PausesOf(settings.tasks);
  } else if (sum.not_dead() + sum.not_found() > 0) {
    Leftovers(common, console, settings.tasks.queue).NotStarted(settings.tasks.task_ids);
  }
  return sum.redriven() == 0 ? kExitNothing : kExitDone;
}

}  // namespace

void DeclareDlq(Command fila) {
  auto& to = fila.New<DlqSettings>();
  const Command dlq = fila.Group("dlq", "show, retry and cancel dead letters: tasks that failed for good");
  const Command list = dlq.Add("list", "show the dead letters of a queue, oldest first", to, RunDlqList);
  list.Queue("--queue,queue", to.tasks.queue, "queue [default]");
  DeclareFilter(list, to.tasks);
  DeclareSpan(list, to.tasks, "died");
  DeclareCause(list, to.tasks);
  const Command causes = dlq.Add("causes", "show why they failed, the most frequent cause first", to, RunDlqCauses);
  causes.Queue("--queue,queue", to.tasks.queue, "queue [default]");
  DeclareFilter(causes, to.tasks);
  DeclareSpan(causes, to.tasks, "died");
  causes.Number("--limit", to.tasks.limit, "show at most this many causes [100, or 1000 with --json]", 1, kPageSize);
  causes.Number("--max-tasks", to.counted_max, "count at most this many dead letters [100000]", 1, kCountMax);
  const Command redrive = dlq.Add("redrive", "return dead letters to their queue", to, RunDlqRedrive);
  redrive.Queue("--queue,queue", to.tasks.queue, "queue [default]");
  redrive.Texts("--task-id", to.tasks.task_ids, "return only this task; can be repeated [all]", TaskIdProblem);
  DeclareFilter(redrive, to.tasks);
  DeclareSpan(redrive, to.tasks, "died");
  DeclareCause(redrive, to.tasks);
  redrive.Queue("--to", to.to_queue, "put them into this queue instead");
  redrive.Rate(to.rate, "at most this many per second, as 0.5 [all at once]", 0.001);
  redrive.Flag("--dry-run", to.tasks.dry_run, "change nothing, only count");
  const Command cancel = dlq.Add("cancel", "cancel dead letters: they can't be redriven any more", to, RunDlqCancel);
  cancel.Queue("--queue,queue", to.tasks.queue, "queue [default]");
  cancel.Texts("--task-id", to.tasks.task_ids, "cancel only this task; can be repeated", TaskIdProblem);
  DeclareFilter(cancel, to.tasks);
  DeclareSpan(cancel, to.tasks, "died");
  DeclareCause(cancel, to.tasks);
  cancel.Flag("--all", to.tasks.all, "all dead letters, if nothing else says which");
  cancel.Flag("--dry-run", to.tasks.dry_run, "change nothing, only count");
  cancel.Check([&to](const Console&) {
    return SaysWhichTasks(to.tasks) ? SpanProblem(to.tasks)
                                    : "cancel: say which dead letters: use --cause, another filter, or --all";
  });
}

}  // namespace fila::cli
