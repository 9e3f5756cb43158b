#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "client/cli/bench/bench_recorder.h"
#include "client/cli/bench/bench_report.h"
#include "client/cli/bench/bench_run.h"
#include "client/cli/bench/bench_schedule.h"
#include "tests/unit/client/cli/client_cli_fixture.h"

namespace fila::cli {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

const BenchTime kBegan = BenchTime() + std::chrono::hours(1);

TEST(BenchSchedule, WithoutARateATaskStartsAsSoonAsThereIsRoom) {
  BenchSchedule schedule({.messages = 3}, kBegan);
  EXPECT_EQ(schedule.Take(1, kBegan).start, kBegan);
  const BenchTurn last = schedule.Take(5, kBegan + seconds(7));
  EXPECT_EQ(last.start, kBegan + seconds(7));
  EXPECT_EQ(last.tasks, 2u) << "only this many are left";
  EXPECT_EQ(schedule.Next(kBegan + seconds(7)), BenchTime::max());
  EXPECT_EQ(schedule.Take(1, kBegan + seconds(7)).tasks, 0u);
}

TEST(BenchSchedule, WithARateEachTaskHasAFixedTime) {
  BenchSchedule schedule({.messages = 1000, .rate = 100}, kBegan);
  EXPECT_EQ(schedule.Take(1, kBegan).start, kBegan);
  EXPECT_EQ(schedule.Take(1, kBegan + milliseconds(9)).tasks, 0u) << "it is too early";
  EXPECT_EQ(schedule.Next(kBegan + milliseconds(9)), kBegan + milliseconds(10));
  // There was no room for two seconds. The latencies of the delayed tasks include the wait.
  for (int i = 1; i <= 200; ++i) {
    EXPECT_EQ(schedule.Take(1, kBegan + seconds(2)).start, kBegan + i * milliseconds(10));
  }
  EXPECT_EQ(schedule.Take(1, kBegan + seconds(2)).tasks, 0u) << "it has caught up";
}

TEST(BenchSchedule, ABatchStartsWhenItsFirstTaskIsDue) {
  BenchSchedule schedule({.messages = 1000, .rate = 100}, kBegan);
  EXPECT_EQ(schedule.Take(50, kBegan).tasks, 50u);
  EXPECT_EQ(schedule.Next(kBegan), kBegan + milliseconds(500));
}

TEST(BenchSchedule, TasksOfTheWarmUpAreNotAmongTheMessages) {
  BenchSchedule schedule({.messages = 2, .warm_up = absl::Seconds(1)}, kBegan);
  EXPECT_EQ(schedule.counts_from(), kBegan + seconds(1));
  EXPECT_EQ(schedule.Take(10, kBegan).tasks, 10u);
  EXPECT_EQ(schedule.Take(10, kBegan + seconds(1)).tasks, 2u);
}

TEST(BenchSchedule, ADurationStartsAfterTheWarmUp) {
  const BenchSettings settings{.duration = absl::Seconds(3), .warm_up = absl::Seconds(1), .rate = 10};
  BenchSchedule schedule(settings, kBegan);
  int tasks = 0;
  for (BenchTime now = schedule.Next(kBegan); now != BenchTime::max(); now = schedule.Next(now)) {
    EXPECT_EQ(schedule.Take(1, now).start, now);
    ++tasks;
  }
  EXPECT_EQ(tasks, 40);
  EXPECT_EQ(schedule.RateReached(), 10);
}

TEST(BenchSchedule, TheRateIsNotReachedIfTasksStartLateOrNever) {
  BenchSchedule late({.messages = 100, .rate = 100}, kBegan);
  for (int i = 0; i < 100; ++i) late.Take(1, kBegan + i * milliseconds(20));
  EXPECT_NEAR(late.RateReached(), 50, 1);
  BenchSchedule never({.duration = absl::Seconds(10), .rate = 100}, kBegan);
  for (int i = 0; i < 100; ++i) never.Take(1, kBegan + i * milliseconds(10));
  EXPECT_EQ(never.Next(kBegan + seconds(10)), BenchTime::max());
  EXPECT_NEAR(never.RateReached(), 10, 0.1) << "nothing started in the last 9 of 10 seconds";
}

TEST(BenchSchedule, NothingStartsAfterAStop) {
  BenchSchedule schedule({.messages = 100, .rate = 100}, kBegan);
  for (int i = 0; i < 10; ++i) schedule.Take(1, kBegan + i * milliseconds(10));
  schedule.Stop(kBegan + milliseconds(99));
  EXPECT_EQ(schedule.Next(kBegan + milliseconds(99)), BenchTime::max());
  EXPECT_EQ(schedule.Take(1, kBegan + seconds(1)).tasks, 0u);
  EXPECT_EQ(schedule.RateReached(), 100);
}

TEST(BenchRecorder, CountsTheDelayOfAStart) {
  BenchRecorder recorder(kBegan);
  recorder.Success({.start = kBegan + seconds(1), .tasks = 3}, kBegan + seconds(5));
  const BenchFigures figures = recorder.Figures();
  EXPECT_EQ(figures.messages, 3u);
  EXPECT_EQ(figures.latencies.MaxMs(), 4000);
  EXPECT_EQ(figures.longest_gap_ms, 5000);
  EXPECT_EQ(figures.duration_s, 5);
}

TEST(BenchRecorder, LastsAsLongAsItIsTold) {
  BenchRecorder recorder(kBegan);
  recorder.Success({.start = kBegan, .tasks = 100}, kBegan + seconds(1));
  EXPECT_EQ(recorder.Figures().throughput_per_s, 100);
  recorder.ExtendTo(kBegan + seconds(4));
  EXPECT_EQ(recorder.Figures().throughput_per_s, 25);
  EXPECT_EQ(recorder.Figures().intervals.back().to_s, 4);
}

TEST(BenchRecorder, IgnoresTasksThatStartedInTheWarmUp) {
  BenchRecorder recorder(kBegan + seconds(2));
  const BenchTurn early{.start = kBegan + seconds(1), .tasks = 1};
  recorder.Success(early, kBegan + seconds(3));
  recorder.Refusal(early, kBegan + seconds(3), absl::ResourceExhaustedError("full"));
  recorder.Failure(early, kBegan + seconds(3), absl::InternalError("broken"));
  EXPECT_EQ(recorder.results(), 0u);
  EXPECT_EQ(recorder.Figures().first_error, "");
  recorder.Success({.start = kBegan + seconds(2), .tasks = 1}, kBegan + seconds(3));
  EXPECT_EQ(recorder.results(), 1u);
}

TEST(BenchRecorder, KeepsRefusalsApartFromErrors) {
  BenchRecorder recorder(kBegan);
  recorder.Refusal({.start = kBegan, .tasks = 2}, kBegan + seconds(1), absl::ResourceExhaustedError("full"));
  recorder.Failure({.start = kBegan, .tasks = 3}, kBegan + seconds(2), absl::InternalError("first"));
  recorder.Failure({.start = kBegan, .tasks = 1}, kBegan + seconds(4), absl::InternalError("second"));
  const BenchFigures figures = recorder.Figures();
  EXPECT_EQ(figures.refused, 2u);
  EXPECT_EQ(figures.first_refusal, "full");
  EXPECT_EQ(figures.errors, 4u);
  EXPECT_EQ(figures.first_error, "first");
  EXPECT_EQ(figures.messages, 0u);
  EXPECT_EQ(figures.longest_gap_ms, 4000);
}

// 1,000 messages per second, each after 1 ms, except between 40 s and 50 s: those wait until 50 s.
BenchFigures AnOutage() {
  BenchRecorder recorder(kBegan);
  for (BenchTime start = kBegan; start < kBegan + seconds(100); start += milliseconds(1)) {
    const bool stalled = start >= kBegan + seconds(40) && start < kBegan + seconds(50);
    recorder.Success({.start = start, .tasks = 1}, stalled ? kBegan + seconds(50) : start + milliseconds(1));
  }
  return recorder.Figures();
}

TEST(BenchRecorder, ShowsAnOutageInItsIntervals) {
  const BenchFigures figures = AnOutage();
  const std::vector<BenchInterval>& intervals = figures.intervals;
  EXPECT_GT(intervals.size(), 50u);
  EXPECT_LE(intervals.size(), 200u) << "their number does not grow with the time";
  EXPECT_EQ(intervals.front().from_s, 0);
  EXPECT_EQ(intervals.back().to_s, figures.duration_s);
  uint64_t messages = 0;
  for (size_t i = 0; i < intervals.size(); ++i) {
    const auto& [from, to, latencies] = intervals[i];
    messages += latencies.count();
    if (i > 0) {
      EXPECT_EQ(from, intervals[i - 1].to_s) << "there is no gap between intervals";
    }
    if (from > 40.01 && to < 50) {
      EXPECT_EQ(latencies.count(), 0u) << from;
    } else if (to < 40 || from > 51) {
      EXPECT_NEAR(static_cast<double>(latencies.count()) / (to - from), 1000, 10) << from;
      EXPECT_NEAR(latencies.QuantileMs(1), 1, 0.01);
    }
  }
  EXPECT_EQ(messages, 100'000u);
  EXPECT_EQ(figures.latencies.count(), 100'000u);
  EXPECT_NEAR(figures.latencies.QuantileMs(0.95), 5000, 50);
  EXPECT_NEAR(figures.longest_gap_ms, 10'000, 1);
}

TEST(LatencyHistogram, IsWithinOnePercent) {
  LatencyHistogram latencies;
  for (int us = 1; us <= 100000; ++us) latencies.Add(std::chrono::microseconds(us), 1);
  EXPECT_NEAR(latencies.QuantileMs(0.5), 50, 0.5);
  EXPECT_NEAR(latencies.QuantileMs(0.99), 99, 1);
  EXPECT_DOUBLE_EQ(latencies.QuantileMs(1), 100);
  EXPECT_NEAR(latencies.AverageMs(), 50, 0.01);
  EXPECT_EQ(LatencyHistogram().QuantileMs(0.5), 0);
}

// Returns what is wrong with an XML document without comments; "" if nothing is.
std::string XmlProblem(const std::string& xml) {
  std::vector<std::string> open;
  size_t at = xml.find('>') + 1;  // after <!DOCTYPE html>
  while (at < xml.size()) {
    const size_t from = xml.find('<', at);
    const std::string text = xml.substr(at, from - at);
    for (size_t sign = text.find('&'); sign != std::string::npos; sign = text.find('&', sign + 1)) {
      const std::string entity = text.substr(sign, text.find(';', sign) - sign);
      if (entity != "&amp" && entity != "&lt" && entity != "&gt" && entity != "&quot") return "entity " + entity;
    }
    if (from == std::string::npos) break;
    at = xml.find('>', from) + 1;
    const std::string tag = xml.substr(from + 1, at - from - 2);
    if (tag.find('<') != std::string::npos || at == 0) return "unclosed " + tag;
    if (std::count(tag.begin(), tag.end(), '"') % 2 != 0) return "quotes in " + tag;
    const std::string name = tag.substr(0, tag.find_first_of(" /", 1));
    if (name[0] == '/') {
      if (open.empty() || "/" + open.back() != name) return "unexpected " + tag;
      open.pop_back();
    } else if (tag.back() != '/') {
      open.push_back(name);
    }
  }
  return open.empty() ? "" : "no end of " + open.back();
}

TEST(BenchReport, IsWellFormedAndHasTheFigures) {
  const BenchReport report{.results = {{"p99", "3.25 ms"}},
                           .settings = {{"queue", "<script>\"&\x1b\xff"}},
                           .warnings = {"1 of 2 messages failed; the first: </p><script>"}};
  const std::string html = ToHtml(report, AnOutage());
  EXPECT_EQ(XmlProblem(html), "");
  EXPECT_NE(html.find("<th scope=\"row\">p99</th><td>3.25 ms</td>"), std::string::npos);
  EXPECT_NE(html.find("<td>&lt;script&gt;&quot;&amp;\\x1b\\xff</td>"), std::string::npos);
  EXPECT_NE(html.find("the first: &lt;/p&gt;&lt;script&gt;</p>"), std::string::npos);
  EXPECT_NE(html.find("<title>Throughput</title>"), std::string::npos);
  EXPECT_NE(html.find("<title>Distribution of latencies</title>"), std::string::npos);
  for (const char* absent : {"nan", "inf", "http:", "https:", "src=", "url(", "@import", "<script"}) {
    EXPECT_EQ(html.find(absent), std::string::npos) << absent;
  }
}

TEST(BenchReport, CopesWithFewMessages) {
  for (const int messages : {0, 1, 2, 30}) {
    BenchRecorder recorder(kBegan);
    for (int i = 1; i <= messages; ++i) recorder.Success({.start = kBegan, .tasks = 1}, kBegan + i * microseconds(700));
    const std::string html = ToHtml({}, recorder.Figures());
    EXPECT_EQ(XmlProblem(html), "") << messages;
    EXPECT_EQ(html.find("nan"), std::string::npos) << messages;
    EXPECT_EQ(html.find("inf"), std::string::npos) << messages;
  }
}

// The only place is taken until the test ends the task. The next one is late, but its time does not change.
TEST(BenchRun, ATaskKeepsItsTimeWhenThereIsNoRoom) {
  std::istringstream in;
  std::ostringstream out, err;
  Console console{.in = in, .out = out, .err = err};
  const Common common;
  const BenchSettings settings{.messages = 3, .rate = 1000};
  BenchRun run(common, settings, console);
  std::vector<BenchTurn> turns;
  const BenchRun::Start start = [&](const BenchTurn& turn) {
    turns.push_back(turn);
    while (BenchTime::clock::now() < turns.front().start + milliseconds(5)) {
    }
    run.NextAfter(absl::ZeroDuration(), 1, start);
    run.Success(turn);
  };
  run.Next(1, start);
  run.AwaitAll();
  ASSERT_EQ(turns.size(), 3u);
  EXPECT_EQ(turns[1].start - turns[0].start, milliseconds(1));
  EXPECT_EQ(turns[2].start - turns[0].start, milliseconds(2));
  EXPECT_GE(run.Figures().latencies.QuantileMs(0), 3) << "the latency of the last task includes its wait";
}

TEST_F(CliTest, BenchReportsEveryFigure) {
  const Ran ran = Fila({"bench", "--json", "--messages", "500", "--concurrency", "50"});
  EXPECT_EQ(ran.code, kExitDone) << ran.err;
  const Json json = Json::parse(ran.out);
  std::vector<std::string> names;
  for (const auto& [name, value] : json.items()) names.push_back(name);
  EXPECT_EQ(names, (std::vector<std::string>{"mode", "messages", "errors", "throughput_per_s", "avg_ms", "p50_ms",
                                             "p90_ms", "p95_ms", "p99_ms", "p999_ms", "max_ms", "longest_gap_ms",
                                             "refused", "duration_s", "rate_asked_per_s", "rate_reached_per_s"}));
  EXPECT_EQ(json["messages"], 500);
  EXPECT_EQ(json["errors"], 0);
  EXPECT_GT(json["longest_gap_ms"], 0);
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.ids.size(), 500u);
}

TEST_F(CliTest, BatchAndStreamBenchmarksAddEveryTask) {
  EXPECT_EQ(Fila({"bench", "--messages", "250", "--mode", "batch", "--batch", "100"}).code, kExitDone);
  {
    const auto look = cluster_.Look();
    EXPECT_EQ(cluster_.accepted.size(), 250u);
  }
  EXPECT_EQ(Fila({"bench", "--messages", "100", "--mode", "stream"}).code, kExitDone);
  const auto look = cluster_.Look();
  EXPECT_EQ(node_.messages, 100u);
}

TEST_F(CliTest, BenchCountsTasksNotCallsInEveryMode) {
  const auto outstanding = [this](std::vector<std::string> flags) {
    flags.insert(flags.begin(), {"bench", "--messages", "2000", "--mode"});
    const std::string first = Lines(Fila(flags).out).front();
    return first.substr(first.rfind(',') + 2);
  };
  EXPECT_EQ(outstanding({"library"}), "15 tasks in progress");
  EXPECT_EQ(outstanding({"batch"}), "1500 tasks in progress");
  EXPECT_EQ(outstanding({"batch", "--batch", "10"}), "150 tasks in progress");
  {
    std::lock_guard lock(cluster_.mutex);
    node_.batches = 0;
  }
  EXPECT_EQ(outstanding({"batch", "--concurrency", "4"}), "4 tasks in progress");
  const auto look = cluster_.Look();
  EXPECT_EQ(node_.batches, 500u) << "no call has more tasks than --concurrency";
}

TEST_F(CliTest, ACycleBenchmarkRefusesAQueueWithTasks) {
  EXPECT_EQ(Fila({"enqueue", "invoice 1", "--queue", "orders"}).code, kExitDone);
  const Ran ran = Fila({"bench", "--mode", "cycle", "--queue", "orders"});
  EXPECT_EQ(ran.code, kExitWrongUse);
  EXPECT_NE(ran.err.find("queue orders has 1 task, which --mode cycle would delete"), std::string::npos) << ran.err;
}

// A worker can be faster than the answer to the producer. The next task must wait for both.
TEST_F(CliTest, ACycleBenchmarkKeepsToItsConcurrency) {
  {
    std::lock_guard lock(cluster_.mutex);
    node_.hands_out = true;
    node_.answers_after = 2;
  }
  const Ran ran = Fila({"bench", "--mode", "cycle", "--messages", "100", "--concurrency", "2"});
  EXPECT_EQ(ran.code, kExitDone) << ran.err;
  EXPECT_NE(ran.out.find("errors       0\n"), std::string::npos) << ran.out;
}

TEST_F(CliTest, ACycleBenchmarkEndsIfItCantLeaseTasks) {
  {
    std::lock_guard lock(cluster_.mutex);
    node_.dequeue_errors.assign(1000, grpc::Status(grpc::StatusCode::PERMISSION_DENIED, "not you"));
  }
  const Ran ran = Fila({"bench", "--mode", "cycle", "--messages", "20"});
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_NE(ran.err.find("20 of 20 messages failed; the first: not you"), std::string::npos) << ran.err;
}

std::string ReadAll(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST_F(CliTest, BenchKeepsToARateInEveryMode) {
  {
    const std::lock_guard lock(cluster_.mutex);
    node_.hands_out = true;
  }
  for (const char* mode : {"library", "unary", "stream", "batch", "cycle"}) {
    const Ran ran = Fila({"bench", "--json", "--mode", mode, "--messages", "100", "--rate", "2000"});
    EXPECT_EQ(ran.code, kExitDone) << mode << ran.err;
    const Json json = Json::parse(ran.out);
    EXPECT_EQ(json["messages"], 100) << mode;
    EXPECT_EQ(json["rate_asked_per_s"], 2000) << mode;
    EXPECT_GT(json["rate_reached_per_s"], 0) << mode;
    // The last task starts after 49.5 ms, the last batch of 100 at once.
    EXPECT_GE(json["duration_s"], mode == std::string("batch") ? 0 : 0.0495) << mode;
  }
}

// With a rate, thousands of places are free. Whichever is next must notice that the node has failed.
TEST_F(CliTest, BenchFollowsTheLeaderWithARateToo) {
  FakeNode successor(cluster_, 2);
  size_t tasks_before = 0;
  std::thread failure([&] {
    EXPECT_TRUE(cluster_.Await([&] { return cluster_.seen.size() >= 5; }));
    cluster_.Lead(2);
    node_.Kill();
    const auto look = cluster_.Look();
    tasks_before = cluster_.seen.size();
  });
  const Ran ran = RunFila({"bench", "--mode", "unary", "--rate", "500", "--messages", "500", "--server",
                           node_.address() + "," + successor.address()});
  EXPECT_NE(ran.err.find("messages failed"), std::string::npos) << "the tasks went to the node that was killed";
  failure.join();
  const auto look = cluster_.Look();
  EXPECT_GT(cluster_.seen.size(), tasks_before) << ran.err;
}

// On a busy machine, a short window can pass before any task starts. Only then does `bench` get a longer one.
template <typename Bench>
auto WithLongEnoughWindow(const Bench& bench) {
  for (int ms = 50;; ms *= 4) {
    auto ran = bench(std::to_string(ms) + "ms");
    if (ms > 10'000 || ran.err.find("nothing was measured") == std::string::npos) return ran;
  }
}

TEST_F(CliTest, BenchSaysThatItDidNotReachTheRate) {
  const Ran ran = WithLongEnoughWindow([this](const std::string& window) {
    return Fila({"bench", "--mode", "unary", "--duration", window, "--rate", "1000000", "--concurrency", "1"});
  });
  EXPECT_EQ(ran.code, kExitDone) << ran.err;
  EXPECT_NE(ran.err.find("the rate was not reached"), std::string::npos) << ran.err;
  EXPECT_NE(ran.out.find("tasks/s started, 1000000 asked"), std::string::npos) << ran.out;
}

TEST_F(CliTest, BenchRunsForADurationAfterAWarmUp) {
  for (const char* mode : {"library", "unary", "stream", "batch"}) {
    const Ran ran = WithLongEnoughWindow([&](const std::string& window) {
      return Fila({"bench", "--json", "--mode", mode, "--duration", window, "--warm-up", "20ms"});
    });
    EXPECT_EQ(ran.code, kExitDone) << mode << ran.err;
    // Answers make room for new tasks until the time is over, so the last answer comes later.
    EXPECT_GE(Json::parse(ran.out)["duration_s"], 0.05) << mode;
  }
  const auto added = [this] {
    const auto look = cluster_.Look();
    return cluster_.ids.size();
  };
  const size_t before = added();
  size_t counted = 0;
  // A short warm-up can pass without a task too.
  for (int ms = 20; ms < 30'000 && added() == before + counted; ms *= 4, counted += 5) {
    const Ran ran = Fila({"bench", "--json", "--messages", "5", "--warm-up", std::to_string(ms) + "ms"});
    EXPECT_EQ(Json::parse(ran.out)["messages"], 5);
  }
  EXPECT_GT(added(), before + counted) << "the tasks of the warm-up are real";
}

TEST_F(CliTest, BenchCountsRefusalsApartFromErrors) {
  constexpr int kResourceExhausted = 8;
  for (const char* mode : {"unary", "stream"}) {
    const auto bench = [&](size_t errors, int retry_ms) {
      {
        const std::lock_guard lock(cluster_.mutex);
        node_.task_errors[""].assign(errors, FilaError(kResourceExhausted, "OVERLOADED", retry_ms));
      }
      return Fila({"bench", "--mode", mode, "--messages", "20", "--payload-bytes", "0"});
    };
    const Ran some = bench(3, 1);
    EXPECT_EQ(some.code, kExitDone) << mode << some.err;
    EXPECT_NE(some.out.find("refused      3\nerrors       0\n"), std::string::npos) << mode << some.out;
    EXPECT_EQ(some.out.find("mode " + std::string(mode) + ", 17 messages"), 0u) << some.out;
    const Ran all = bench(20, 1);
    EXPECT_EQ(all.code, kExitFailed) << mode;
    EXPECT_EQ(all.err, "fila: bench: all 20 messages were refused; the first: OVERLOADED\n") << mode;
    const Ran final = bench(1, -1);
    EXPECT_EQ(final.code, kExitFailed) << mode << ": without RetryInfo, it is an error";
    EXPECT_NE(final.out.find("refused      0\nerrors       1\n"), std::string::npos) << mode << final.out;
  }
}

TEST_F(CliTest, BenchWritesAReport) {
  const std::string path = TempDir() + "bench_report_" + std::to_string(getpid()) + ".html";
  std::ofstream(path) << std::string(100'000, 'x');
  EXPECT_EQ(Fila({"bench", "--messages", "50", "--queue", "measured", "--report", path}).code, kExitDone);
  const std::string html = ReadAll(path);
  EXPECT_EQ(XmlProblem(html), "");
  EXPECT_NE(html.find("<td>measured</td>"), std::string::npos);
  EXPECT_NE(html.find("<td>" + node_.address() + "</td>"), std::string::npos);
  std::filesystem::remove(path);
}

TEST_F(CliTest, BenchNoticesAWrongPathForTheReportBeforeItStarts) {
  for (const std::string path : {"/no/such/directory/report.html", "/"}) {
    const Ran ran = Fila({"bench", "--report", path});
    EXPECT_EQ(ran.code, kExitWrongUse);
    EXPECT_EQ(ran.err.find("fila: bench: --report: can't write " + path), 0u) << ran.err;
  }
  const auto look = cluster_.Look();
  EXPECT_TRUE(cluster_.seen.empty());
}

}  // namespace
}  // namespace fila::cli
