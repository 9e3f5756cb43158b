// `fila worker list`. work.cc has the command that is a worker.
#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/table.h"
#include "common/text/cut_text.h"
#include "common/text/plural.h"
#include "fila/pages.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

using WorkerRows = std::vector<std::vector<std::string>>;

// One long cell would widen the lines of all workers. JSON has everything.
constexpr size_t kWorkerCellBytesMax = 40;
constexpr int kQueuesInCellMax = 3;

struct WorkerListSettings {
  std::string queue;
  enum class Show { kWorkers, kTasks } show = Show::kWorkers;
};

std::string WorkerCell(std::string_view text) {
  if (text.empty()) return "-";
  const std::string_view start = CutText(text, kWorkerCellBytesMax);
  return std::string(start) + (start.size() < text.size() ? "..." : "");
}

// Ids are never cut: other commands take them.
std::string WorkerName(const v1::WorkerSummary& worker) {
  return worker.worker_id().empty() ? "(no id)" : worker.worker_id();
}

std::string QueuesCell(const v1::WorkerSummary& worker) {
  const int shown = std::min(worker.queues_size(), kQueuesInCellMax);
  return absl::StrCat(absl::StrJoin(worker.queues().begin(), worker.queues().begin() + shown, ","),
                      shown < worker.queues_size() ? ",..." : "");
}

std::string HeardCell(const v1::WorkerSummary& worker) {
  if (worker.waiting()) return "waits now";
  return worker.has_last_heard() ? Age(worker.last_heard()) + " ago" : "-";
}

std::string ProgressCell(const v1::HeldTask& held) {
  return held.has_progress() ? WorkerCell(ProgressOf(held.progress())) : "-";
}

void AddWorkerRow(const v1::WorkerSummary& worker, WorkerRows* rows) {
  rows->push_back({WorkerName(worker), WorkerCell(worker.host().empty() ? worker.address() : worker.host()),
                   WorkerCell(worker.library()), QueuesCell(worker), absl::StrCat(worker.leased()), HeardCell(worker)});
}

void AddTaskRows(const v1::WorkerSummary& worker, WorkerRows* rows) {
  for (const v1::HeldTask& task : worker.tasks()) {
    rows->push_back({WorkerName(worker), task.queue(), task.task_id(), absl::StrCat(task.attempt()),
                     Age(task.held_for()), ProgressCell(task)});
  }
}

// What the pages add up to.
struct WorkerTotals {
  uint64_t workers = 0;
  uint64_t waiting = 0;
  uint64_t leased = 0;
  uint64_t tasks_shown = 0;

  void Add(const v1::WorkerSummary& worker) {
    ++workers;
    waiting += worker.waiting() ? 1 : 0;
    leased += worker.leased();
    tasks_shown += static_cast<uint64_t>(worker.tasks_size());
  }
};

// The totals come last, where a long list leaves them in sight.
std::string DescribeWorkers(const WorkerListSettings& settings, WorkerRows rows, const WorkerTotals& totals) {
  if (totals.workers == 0) return settings.queue.empty() ? "no workers\n" : "no workers for " + settings.queue + "\n";
  std::string text = rows.size() > 1 ? Table(std::move(rows), Numbers::kLeft) : "";
  absl::StrAppend(&text, NumberOf(totals.workers, "worker"), ", ", totals.waiting, " waiting; ",
                  NumberOf(totals.leased, "task"), " leased\n");
  if (settings.show == WorkerListSettings::Show::kTasks && totals.tasks_shown < totals.leased) {
    absl::StrAppend(&text, "(at most 10 tasks per worker, and only of queues that you administer)\n");
  }
  return text;
}

int RunWorkerList(const Common& common, const WorkerListSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const bool tasks = settings.show == WorkerListSettings::Show::kTasks;
  WorkerRows rows = {{"worker", "host", "library", "queues", "tasks", "heard"}};
  if (tasks) rows = {{"worker", "queue", "task", "attempt", "held for", "progress"}};
  WorkerTotals totals;
  std::string missing;
  v1::ListWorkersRequest request;
  request.set_queue(settings.queue);
  for (const auto& page : client::Pages(client, &client::Client::ListWorkers, request)) {
    if (!page.ok()) return Fail(console, "worker list", page.status());
    for (const v1::WorkerSummary& worker : page->workers()) {
      if (common.format == Format::kJson) console.out << Print(ToJson(worker)) << '\n';
      (tasks ? AddTaskRows : AddWorkerRow)(worker, &rows);
      totals.Add(worker);
    }
    if (missing.empty()) missing = absl::StrJoin(page->missing_nodes(), ", node ");
  }
  if (common.format == Format::kPeople) console.out << DescribeWorkers(settings, std::move(rows), totals);
  console.out.flush();
  if (!missing.empty()) {
    console.err << "fila: no answer from node " << missing << "; idle workers that call only there are missing\n";
  }
  return kExitDone;
}

}  // namespace

void DeclareWorker(Command fila) {
  auto& to = fila.New<WorkerListSettings>();
  const Command list =
      fila.Group("worker", "show the workers")
          .Add("list", "show the workers that wait for tasks, hold some, or have just called", to, RunWorkerList);
  list.Queue("--queue,queue", to.queue, "only the workers of this queue [all]");
  list.Flag("--tasks", to.show, WorkerListSettings::Show::kTasks, "show the tasks that they hold, with their progress");
}

}  // namespace fila::cli
