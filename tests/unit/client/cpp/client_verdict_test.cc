// What a handler's verdict means, and what a worker logs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <type_traits>

#include "client/cpp/work/outcome_text.h"
#include "fila/worker.h"
#include "tests/unit/client/cpp/client_helper.h"

namespace fila::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;

class Verdicts : public ::testing::Test {
 protected:
  // Handles a task for each verdict, with the ids "0", "1" and so on.
  void Handle(const std::vector<Verdict>& verdicts, Worker::Settled settled = nullptr) {
    for (size_t i = 0; i < verdicts.size(); ++i) {
      const auto look = cluster_.Look();
      cluster_.to_lease.emplace_back().set_task_id(std::to_string(i));
      cluster_.to_lease.back().set_lease_token(7);
      cluster_.to_lease.back().set_attempt(1);
    }
    Worker worker(
        client_, {.tasks_max = verdicts.size()},
        [&](const v1::LeasedTask& task) { return verdicts.at(std::stoul(task.task_id())); }, std::move(settled));
    EXPECT_TRUE(worker.Wait().ok());
  }

  testing::FakeCluster cluster_;
  testing::FakeNode node_{cluster_, 1};
  std::vector<std::string> log_;
  Client client_{{.servers = {node_.address()},
                  .on_wait = [](const std::string&) {},
                  .log =
                      [this](const std::string& line) {
                        const auto look = cluster_.Look();
                        log_.push_back(line);
                      }}};
};

// Otherwise `return {.reason = "failed"};` or `return {};` would finish a task.
static_assert(!std::is_aggregate_v<Verdict> && !std::is_default_constructible_v<Verdict> &&
              !std::is_constructible_v<Verdict, Verdict::Kind>);

TEST_F(Verdicts, EachOneReachesTheNodeAsWhatItSays) {
  Handle({Verdict::Done(), Verdict::Retry("busy"), Verdict::Retry("later", absl::Seconds(5)),
          Verdict::Retry("at once", absl::ZeroDuration()), Verdict::Reject("never"),
          Verdict::Snooze(absl::Seconds(7), "early"), Verdict::Leave(), Verdict::NotBegun()});
  const auto look = cluster_.Look();
  std::map<std::string, int64_t> delays_ms;
  for (size_t i = 0; i < cluster_.nacked.size(); ++i) delays_ms[cluster_.nacked[i]] = cluster_.nack_delays_ms[i];
  EXPECT_THAT(delays_ms, ElementsAre(Pair("1: busy", testing::FakeCluster::kBackoff), Pair("2: later", 5000),
                                     Pair("3: at once", 0), Pair("4: never", 0), Pair("5: early", 7000)));
  EXPECT_THAT(cluster_.acked, ElementsAre("0"));
  EXPECT_THAT(cluster_.rejected, ElementsAre("4"));
  EXPECT_THAT(cluster_.not_begun, ElementsAre("7"));
}

TEST_F(Verdicts, OnlyFailuresAreLogged) {
  Handle({Verdict::Done(), Verdict::Retry("busy"), Verdict::Snooze(absl::Hours(1))});
  EXPECT_THAT(log_, ElementsAre("task 1: attempt 1 failed: busy"));
}

TEST_F(Verdicts, NextTasksOfAFailureAreNotDroppedInSilence) {
  Handle({Verdict::Snooze(absl::Hours(1)).Then("alerts", "x")});
  EXPECT_THAT(log_, ElementsAre(HasSubstr("follow-up tasks are not added")));
}

TEST_F(Verdicts, AProgramThatIsToldOfThemGetsNoLines) {
  Handle({Verdict::Retry("busy")}, [](const v1::LeasedTask&, const Verdict&, const Settlement&) {});
  EXPECT_THAT(log_, IsEmpty());
}

TEST_F(Verdicts, TheLogSaysWhenOneDidNotCount) {
  v1::LeasedTask task;
  task.set_attempt(2);
  const Verdict done = Verdict::Done();
  EXPECT_EQ(DescribeOutcome(task, done, {.status = v1::ACK_STATUS_ALREADY_DONE}), "");
  EXPECT_THAT(DescribeOutcome(task, done, {.status = v1::ACK_STATUS_STALE_LEASE}), HasSubstr("but too late"));
  EXPECT_THAT(DescribeOutcome(task, done, {.status = absl::UnavailableError("down")}),
              HasSubstr("confirmed that (down)"));
  EXPECT_EQ(
      DescribeOutcome(task, done, {.status = v1::ACK_STATUS_STALE_LEASE, .interruption = Interruption::kTimedOut}),
      "attempt 2 timed out");
}

TEST_F(Verdicts, AWorkerWithoutAHandlerEndsAndSaysSo) {
  EXPECT_TRUE(absl::IsInvalidArgument(Worker(client_, {.queue = "q"}, nullptr).Wait()));
  EXPECT_THAT(log_, ElementsAre("the worker of queue q has ended: the handler is null"));
}

TEST_F(Verdicts, AFailingWorkerStopsTheOthersOfItsRun) {
  const auto handle = [](const v1::LeasedTask&) { return Verdict::Done(); };
  Client unusable({.servers = {"no port"}, .log = [](const std::string&) {}});
  Worker good(client_, {}, handle);
  Worker bad(unusable, {}, handle);
  EXPECT_EQ(RunWorkers({&good, &bad}), unusable.status());
}

}  // namespace
}  // namespace fila::client
