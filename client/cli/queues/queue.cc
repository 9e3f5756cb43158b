// `fila queue list` and `fila queue stats`. queue_change.cc has the commands that change a queue.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/notes.h"
#include "client/cli/queues/queue_keys.h"
#include "client/cli/queues/task.h"
#include "fila/pages.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

const std::vector<std::string>& Headings() {
  static const auto& headings = *new std::vector<std::string>{"queue",  "ready",  "leased", "delayed", "dead",
                                                              "oldest", "paused", "demand", "workers", "retrying"};
  return headings;
}

template <typename Counts>
std::string PausedIn(const Counts& counts) {
  if (counts.deliveries_paused() && counts.enqueues_paused()) return "all";
  return counts.deliveries_paused() ? "deliveries" : counts.enqueues_paused() ? "enqueues" : "-";
}

template <typename Counts>
std::vector<std::string> Row(const Counts& counts) {
  return {counts.queue(),
          absl::StrCat(counts.ready()),
          absl::StrCat(counts.leased()),
          absl::StrCat(counts.delayed()),
          absl::StrCat(counts.dead()),
          counts.ready() > 0 ? Age(counts.oldest_age()) : "-",
          PausedIn(counts),
          absl::StrCat(counts.demand()),
          counts.has_workers() ? absl::StrCat(counts.workers()) : "?",
          counts.has_retrying() ? absl::StrCat(counts.retrying()) : "?"};
}

// One word, such as "1.5GiB", so that scripts can split a row.
std::string RoundedSize(uint64_t bytes) {
  std::string text = absl::StrCat(bytes, "B");
  auto size = static_cast<double>(bytes);
  for (const char* unit : {"KiB", "MiB", "GiB", "TiB"}) {
    size /= 1024;
    if (size >= 1) text = absl::StrFormat("%.1f%s", size, unit);
  }
  return text;
}

int RunQueueList(const Common& common, Console& console) {
  client::Client client(OptionsOf(common));
  std::vector<std::vector<std::string>> rows = {Headings()};
  rows.back().insert(rows.back().end(), {"bytes", "history"});
  for (const auto& page : client::Pages(client, &client::Client::ListQueues)) {
    if (!page.ok()) return Fail(console, "queue list", page.status());
    for (const v1::QueueSummary& queue : page->queues()) {
      if (common.format == Format::kJson) console.out << Print(ToJson(queue)) << '\n';
      rows.push_back(Row(queue));
      rows.back().push_back(RoundedSize(queue.bytes()));
      rows.back().push_back(queue.kept_bytes() == 0 ? "-" : RoundedSize(queue.kept_bytes()));
    }
  }
  if (common.format == Format::kPeople) console.out << Table(rows);
  console.out.flush();
  return kExitDone;
}

// Empty if nothing holds the oldest task back.
std::string OldestTable(const v1::GetQueueStatsResponse& stats) {
  std::vector<std::vector<std::string>> rows = WaitRows(stats.waits_for());
  if (rows.empty()) return "";
  const std::string id = stats.oldest_task_id().empty() ? "-" : stats.oldest_task_id();
  rows.insert(rows.begin(), {"oldest task", id});
  return Table(rows, Numbers::kLeft) + "\n";
}

std::string SizeLines(const v1::GetQueueStatsResponse& stats) {
  std::string text = absl::StrCat("with ", NumberOf(stats.bytes(), "byte"), " of payloads and headers\n");
  if (stats.kept() == 0) return text;
  return absl::StrCat(text, "its history has ", NumberOf(stats.kept(), "ended task"), ", in ",
                      NumberOf(stats.kept_bytes(), "byte"), "\n");
}

std::string RetriesLine(const v1::GetQueueStatsResponse& stats) {
  if (stats.retrying_delayed() == 0) return "";
  return absl::StrCat(stats.retrying_delayed(), " of its delayed tasks failed before; to see why: fila failure list ",
                      stats.queue(), "\n");
}

int RunQueueStats(const Common& common, const std::string& queue, Console& console) {
  client::Client client(OptionsOf(common));
  v1::GetQueueStatsRequest request;
  request.set_queue(queue);
  const auto stats = client.GetQueueStats(std::move(request));
  if (!stats.ok()) return FailNamed(console, "queue stats", stats.status());
  if (common.format == Format::kJson) {
    console.out << Print(ToJson(*stats)) << std::endl;
  } else {
    console.out << Table({Headings(), Row(*stats)}) << SizeLines(*stats) << RetriesLine(*stats) << "\n"
                << OldestTable(*stats) << SettingsTable(stats->settings()) << std::flush;
  }
  return kExitDone;
}

}  // namespace

void DeclareQueue(Command fila) {
  auto& name = fila.New<std::string>();
  const Command queue = fila.Group("queue", "show and change queues");
  queue.Add("list", "show all queues", RunQueueList);
  queue.Add("stats", "show one queue, what its oldest task waits for, and its settings", name, RunQueueStats)
      .Queue("--queue,queue", name, "queue [default]");
  DeclareQueueChanges(queue);
}

}  // namespace fila::cli
