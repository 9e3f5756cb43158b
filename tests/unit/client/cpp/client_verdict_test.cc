// What a handler's verdict means, and what a worker logs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/cpp/work/outcome_text.h"
#include "fila/worker.h"
#include "tests/unit/client/cpp/client_helper.h"

namespace fila::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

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

TEST_F(Verdicts, WithoutAKindTheOtherFieldsDecide) {
  for (const Verdict& failed : {Verdict{.reject = true}, Verdict{.reason = "down", .delay = absl::Seconds(5)},
                                Verdict{.reject = true, .result = "half"}}) {
    EXPECT_EQ(failed.kind, Verdict::Kind::kNack);
  }
  for (const Verdict& done : {Verdict{}, Verdict::Done("result"), Verdict{.reason = "sent before"},
                              Verdict{.reason = "cached", .result = "result"}}) {
    EXPECT_EQ(done.kind, Verdict::Kind::kAck);
  }
}

// As in `{.kind = sent ? kAck : kNack, .reason = "bounced", .reject = true}`.
TEST_F(Verdicts, AGivenAckStandsWithOneWarning) {
  const Verdict sent{.kind = Verdict::Kind::kAck, .reason = "bounced", .reject = true};
  Verdict assigned;
  assigned.reject = true;
  assigned.kind = Verdict::Kind::kAck;
  Handle({sent, assigned});
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.acked.size(), 2U);
  EXPECT_THAT(log_, ElementsAre(HasSubstr("`reject` are ignored")));
}

// As in `Verdict verdict{.delay = …}; if (!sent) verdict.kind = kNack;`.
TEST_F(Verdicts, ADelayThatIsKeptReadyForAFailureLeavesASuccessDone) {
  Handle({Verdict{.delay = absl::Seconds(5)}});
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.acked.size(), 1U);
  EXPECT_THAT(log_, ElementsAre(HasSubstr("for a failure, return Verdict::Retry")));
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
  EXPECT_EQ(DescribeOutcome(task, {}, {.status = v1::ACK_STATUS_ALREADY_DONE}), "");
  EXPECT_THAT(DescribeOutcome(task, {}, {.status = v1::ACK_STATUS_STALE_LEASE}), HasSubstr("but too late"));
  EXPECT_THAT(DescribeOutcome(task, {}, {.status = absl::UnavailableError("down")}),
              HasSubstr("confirmed that (down)"));
  EXPECT_EQ(DescribeOutcome(task, {}, {.status = v1::ACK_STATUS_STALE_LEASE, .interruption = Interruption::kTimedOut}),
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
