// `fila bench`: runs one mode and prints the results.
#include <errno.h>

#include <algorithm>
#include <atomic>
#include <cmath>
#include <cstring>
#include <fstream>
#include <ostream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/bench/bench_modes.h"
#include "client/cli/bench/bench_report.h"
#include "common/base/uuid.h"
#include "common/text/plural.h"
#include "common/time/local_zone.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr uint64_t kConcurrencyMax = 100'000;
constexpr uint64_t kConcurrencyWithRate = 4'000;  // below a node's limit for one address, streams_per_address_max
constexpr uint64_t kTasksWorthNoting = 10'000;
constexpr absl::Duration kBenchTimeMax = absl::Hours(24);
using Mode = BenchSettings::Mode;

constexpr double kRateShareMin = 0.99;  // with less, the rate was not reached

const char* NameOf(Mode mode) {
  switch (mode) {
    case Mode::kLibrary:
      return "library";
    case Mode::kUnary:
      return "unary";
    case Mode::kStream:
      return "stream";
    case Mode::kBatch:
      return "batch";
    case Mode::kCycle:
      return "cycle";
  }
  return "";
}

void RunMode(BenchRun& run) {
  switch (run.settings.mode) {
    case Mode::kLibrary:
      return BenchLibrary(run);
    case Mode::kUnary:
      return BenchUnary(run);
    case Mode::kStream:
      return BenchStream(run);
    case Mode::kBatch:
      return BenchBatch(run);
    case Mode::kCycle:
      return BenchCycle(run);
  }
}

// Counts the tasks in all states.
absl::StatusOr<uint64_t> TasksIn(const std::string& queue, client::Client& client) {
  v1::GetQueueStatsRequest request;
  request.set_queue(queue);
  const auto stats = client.GetQueueStats(std::move(request));
  if (absl::IsNotFound(stats.status())) return 0;
  if (!stats.ok()) return stats.status();
  return stats->ready() + stats->leased() + stats->delayed() + stats->dead();
}

// A cycle acknowledges all tasks in its queue, so the queue must be empty.
absl::StatusOr<std::string> ChooseQueue(const Common& common, const BenchSettings& settings) {
  if (settings.mode != Mode::kCycle) return settings.queue.empty() ? "bench" : settings.queue;
  client::Client client(OptionsOf(common));
  const std::string queue = settings.queue.empty() ? "bench-cycle" : settings.queue;
  const absl::StatusOr<uint64_t> tasks = TasksIn(queue, client);
  if (!tasks.ok()) return tasks.status();
  if (*tasks == 0) return queue;
  if (settings.queue.empty()) return absl::StrCat("bench-", MakeUuid().substr(24));
  return absl::FailedPreconditionError(absl::StrCat("queue ", queue, " has ", NumberOf(*tasks, "task"),
                                                    ", which --mode cycle would delete; choose an empty one"));
}

bool HasDuration(const BenchSettings& settings) { return settings.duration > absl::ZeroDuration(); }

BenchRows SettingsOf(const BenchRun& run, absl::Time began) {
  const BenchSettings& settings = run.settings;
  BenchRows rows = {{"date", absl::FormatTime("%Y-%m-%d %H:%M:%S %Ez", began, LocalZoneAt(began))},
                    {"mode", NameOf(settings.mode)},
                    {"queue", run.queue},
                    {"nodes", absl::StrJoin(run.common.servers, ", ")},
                    {"payload", NumberOf(settings.payload_bytes, "byte")},
                    {"tasks in progress", absl::StrCat("up to ", settings.concurrency)},
                    {"rate", settings.rate > 0 ? NumberOf(settings.rate, "task") + "/s" : "as fast as possible"},
                    {"length", HasDuration(settings) ? absl::FormatDuration(settings.duration)
                                                     : NumberOf(settings.messages, "message")},
                    {"warm-up", absl::FormatDuration(settings.warm_up)}};
  if (settings.mode == Mode::kBatch) rows.emplace_back("batch", NumberOf(settings.batch, "task"));
  return rows;
}

BenchRows ResultsOf(const BenchSettings& settings, const BenchFigures& figures) {
  const auto ms = [](double value) { return absl::StrFormat("%.3f ms", value); };
  const LatencyHistogram& latencies = figures.latencies;
  BenchRows rows = {{"duration", absl::StrFormat("%.2f s", figures.duration_s)}};
  if (settings.rate > 0) {
    rows.emplace_back("rate",
                      absl::StrFormat("%.0f tasks/s started, %d asked", figures.rate_reached_per_s, settings.rate));
  }
  const BenchRows rest = {{"throughput", absl::StrFormat("%.0f messages/s", figures.throughput_per_s)},
                          {"average", ms(latencies.AverageMs())},
                          {"p50", ms(latencies.QuantileMs(0.5))},
                          {"p90", ms(latencies.QuantileMs(0.9))},
                          {"p95", ms(latencies.QuantileMs(0.95))},
                          {"p99", ms(latencies.QuantileMs(0.99))},
                          {"p99.9", ms(latencies.QuantileMs(0.999))},
                          {"max", ms(latencies.MaxMs())},
                          {"longest gap", ms(figures.longest_gap_ms)},
                          {"refused", absl::StrCat(figures.refused)},
                          {"errors", absl::StrCat(figures.errors)}};
  rows.insert(rows.end(), rest.begin(), rest.end());
  return rows;
}

std::string ForPeople(const BenchSettings& settings, const BenchFigures& figures, const BenchRows& results) {
  const uint64_t most =
      HasDuration(settings) ? settings.concurrency : std::min(settings.concurrency, settings.messages);
  std::string text =
      absl::StrFormat("mode %s, %d messages of %d bytes, %s%d tasks in progress\n", NameOf(settings.mode),
                      figures.messages, settings.payload_bytes, settings.rate > 0 ? "up to " : "", most);
  for (const auto& [name, value] : results) absl::StrAppendFormat(&text, "%-13s%s\n", name, value);
  return text;
}

std::string ForScripts(const BenchSettings& settings, const BenchFigures& figures) {
  const LatencyHistogram& latencies = figures.latencies;
  nlohmann::ordered_json json = {{"mode", NameOf(settings.mode)},
                                 {"messages", figures.messages},
                                 {"errors", figures.errors},
                                 {"throughput_per_s", figures.throughput_per_s},
                                 {"avg_ms", latencies.AverageMs()},
                                 {"p50_ms", latencies.QuantileMs(0.5)},
                                 {"p90_ms", latencies.QuantileMs(0.9)},
                                 {"p95_ms", latencies.QuantileMs(0.95)},
                                 {"p99_ms", latencies.QuantileMs(0.99)},
                                 {"p999_ms", latencies.QuantileMs(0.999)},
                                 {"max_ms", latencies.MaxMs()},
                                 {"longest_gap_ms", figures.longest_gap_ms},
                                 {"refused", figures.refused},
                                 {"duration_s", figures.duration_s},
                                 {"rate_asked_per_s", nullptr},
                                 {"rate_reached_per_s", nullptr}};
  if (settings.rate > 0) {
    json["rate_asked_per_s"] = settings.rate;
    json["rate_reached_per_s"] = figures.rate_reached_per_s;
  }
  return json.dump() + "\n";
}

// What the reader of the results must know, each in a sentence.
std::vector<std::string> WarningsOf(const BenchSettings& settings, const BenchFigures& figures, bool stopped) {
  const uint64_t ended = figures.messages + figures.refused + figures.errors;
  std::vector<std::string> warnings;
  if (figures.errors > 0) {
    warnings.push_back(
        absl::StrCat(figures.errors, " of ", NumberOf(ended, "message"), " failed; the first: ", figures.first_error));
  }
  if (ended == 0) {
    warnings.push_back("nothing was measured: no task started after the warm-up");
  } else if (figures.refused == ended) {
    warnings.push_back(absl::StrCat(ended == 1 ? "the only message was refused: "
                                               : absl::StrCat("all ", ended, " messages were refused; the first: "),
                                    figures.first_refusal));
  }
  if (figures.rate_reached_per_s < kRateShareMin * static_cast<double>(settings.rate)) {
    warnings.push_back(
        absl::StrFormat("the rate was not reached: %.0f tasks started per second instead of %d; the cluster or this "
                        "client is too slow, or --concurrency %d is too low",
                        figures.rate_reached_per_s, settings.rate, settings.concurrency));
  }
  if (stopped) {
    warnings.push_back(absl::StrCat(
        "stopped by a signal after ",
        HasDuration(settings) ? NumberOf(figures.messages, "message")
                              : absl::StrCat(figures.messages, " of ", NumberOf(settings.messages, "message"))));
  }
  return warnings;
}

void NoteLeftTasks(const BenchRun& run, const BenchFigures& figures, Console& console) {
  const BenchSettings& settings = run.settings;
  if (settings.mode == Mode::kCycle || figures.messages < kTasksWorthNoting) return;
  console.err << "fila: bench: its tasks stay in "
              << (settings.queues > 1
                      ? absl::StrCat("the queues ", run.queue, "-1 to ", run.queue, "-", settings.queues)
                      : "the queue " + run.queue)
              << "; fila queue delete NAME --force removes a queue with all its tasks" << std::endl;
}

// Opens the report without changing it, so that a wrong path is noticed before the benchmark and not after it.
absl::Status CheckReport(const std::string& path) {
  errno = 0;
  if (path.empty() || std::ofstream(path, std::ios::app)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("--report: can't write ", path, ": ", std::strerror(errno)));
}

absl::Status WriteReport(const std::string& path, const std::string& html) {
  errno = 0;
  std::ofstream file(path, std::ios::trunc);
  if (file << html << std::flush) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("can't write ", path, ": ", std::strerror(errno)));
}

std::string TakeMode(const std::string& text, BenchSettings& to) {
  for (const Mode mode : {Mode::kLibrary, Mode::kUnary, Mode::kStream, Mode::kBatch, Mode::kCycle}) {
    to.mode = mode;
    if (text == NameOf(mode)) return "";
  }
  return "must be library, unary, stream, batch or cycle";
}

std::string TakeWholeRate(const std::string& text, BenchSettings& to) {
  const absl::StatusOr<double> rate = RateIn(text, 1, kRateMax);
  return rate.ok() && *rate != std::floor(*rate) ? "must be a whole number per second" : Store(text, rate, to.rate);
}

int RunBench(const Common& common, const BenchSettings& settings, Console& console) {
  BenchRun run(common, settings, console);
  std::atomic<bool> stopped{false};
  StopSignals signals;
  signals.OnStop([&] {
    stopped = true;
    run.Stop();
  });
  const absl::StatusOr<std::string> queue = ChooseQueue(common, settings);
  if (!queue.ok()) {
    const int code = Fail(console, "bench", queue.status());
    return absl::IsFailedPrecondition(queue.status()) ? kExitWrongUse : code;
  }
  if (const absl::Status writable = CheckReport(settings.report); !writable.ok()) {
    Fail(console, "bench", writable);
    return kExitWrongUse;
  }
  run.queue = *queue;
  const absl::Time began = absl::Now();
  RunMode(run);
  const BenchFigures figures = run.Figures();
  const BenchRows results = ResultsOf(settings, figures);
  const std::vector<std::string> warnings = WarningsOf(settings, figures, stopped);
  console.out << (common.format == Format::kJson ? ForScripts(settings, figures)
                                                 : ForPeople(settings, figures, results))
              << std::flush;
  for (const std::string& warning : warnings) console.err << "fila: bench: " << Escape(warning) << std::endl;
  if (common.format == Format::kPeople) NoteLeftTasks(run, figures, console);
  if (!settings.report.empty()) {
    const BenchReport report{.results = results, .settings = SettingsOf(run, began), .warnings = warnings};
    const absl::Status written = WriteReport(settings.report, ToHtml(report, figures));
    if (!written.ok()) return Fail(console, "bench", written);
  }
  if (stopped) return kExitStopped;
  return figures.errors == 0 && figures.messages > 0 ? kExitDone : kExitFailed;
}

}  // namespace

void DeclareBench(Command fila) {
  auto& to = fila.New<BenchSettings>();
  const Command bench = fila.Add("bench", "measure throughput and latency", to, RunBench);
  bench.Value("--mode",
              "how to add tasks: library (the C++ client), unary, stream or batch; or cycle, which also works on them "
              "[library]",
              [&to](const std::string& text) { return TakeMode(text, to); });
  bench.Queue("--queue", to.queue, "queue to use; the tasks remain in it [bench; for cycle, a queue of its own]");
  bench.Number("--queues", to.queues, "spread the tasks over this many queues; with --mode library [1]", 1,
               kConcurrencyMax);
  const Option messages = bench.Number("--messages", to.messages, "number of tasks [60]", 1, kCountMax);
  bench
      .Duration("--duration", to.duration, "add tasks for this long, instead of a number of them",
                absl::Milliseconds(1), kBenchTimeMax)
      .Excludes(messages);
  bench.Duration("--warm-up", to.warm_up, "first add tasks for this long that don't count", absl::ZeroDuration(),
                 kBenchTimeMax);
  bench
      .Value("--rate",
             "start this many tasks per second, however long the answers take; latency counts from the planned start "
             "[start a task whenever another one ends]",
             [&to](const std::string& text) { return TakeWholeRate(text, to); })
      .Type(absl::StrCat("1-", kRateMax));
  const Option concurrency =
      bench.Number("--concurrency", to.concurrency,
                   "most tasks in progress [15; with --mode batch, 15 batches; with --rate, 4000]", 1, kConcurrencyMax);
  bench.Size("--payload-bytes", to.payload_bytes, "size of each payload [256]", 1 << 20);
  const Option batch = bench.Number("--batch", to.batch, "tasks per call with --mode batch [100]", 1, 1000);
  const auto named = [](const std::string& text) { return text.empty() ? "the name is empty" : ""; };
  bench.Text("--report", to.report, "write the results with charts to this HTML file", named).Type("FILE");
  bench.Check([&to, concurrency, batch](const Console&) {
    if (batch.given() && to.mode != Mode::kBatch) return "--batch: only works with --mode batch";
    if (to.queues > 1 && to.mode != Mode::kLibrary) return "--queues: only works with --mode library";
    if (!concurrency.given() && to.mode == Mode::kBatch) to.concurrency *= to.batch;
    if (!concurrency.given() && to.rate > 0) to.concurrency = kConcurrencyWithRate;
    return "";
  });
}

}  // namespace fila::cli
