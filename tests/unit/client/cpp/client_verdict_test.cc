// What a handler's verdict means, and what a worker logs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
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
using ::testing::UnorderedElementsAre;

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

class SharedVerdicts : public Verdicts {
 protected:
  ~SharedVerdicts() override {
    if (worker_.has_value()) worker_->Hurry();
  }

  static Verdict Next(size_t bytes = 1) { return Verdict::Done().Then("next", std::string(bytes, 'x')); }

  // Handles a task for each verdict, with the ids "0", "1" and so on. Meanwhile, two acks have no answer.
  void HandleBehindAcks(std::vector<Verdict> verdicts) {
    node_.answering = false;
    for (int i = 0; i < 2; ++i) {
      v1::LeaseRef lease;
      lease.set_task_id("earlier");
      client_.AckAsync("", lease, nullptr);
    }
    verdicts.push_back(Verdict::Leave());  // its handler begins when the others have been passed on
    Start(std::move(verdicts));
    EXPECT_TRUE(cluster_.Await([&] { return node_.answering; }));
  }

  void Start(std::vector<Verdict> verdicts) {
    auto look = cluster_.Look();
    for (size_t i = 0; i < verdicts.size(); ++i) {
      cluster_.to_lease.emplace_back().set_task_id(std::to_string(i));
      cluster_.to_lease.back().set_lease_token(7);
    }
    look.unlock();
    worker_.emplace(client_, WorkerOptions{.tasks_max = verdicts.size()}, [this, verdicts](const v1::LeasedTask& task) {
      const size_t number = std::stoul(task.task_id());
      const auto in_handler = cluster_.Look();
      if (number + 1 == verdicts.size()) node_.answering = true;
      cluster_.changed.notify_all();
      return verdicts.at(number);
    });
  }

  void MakeRoom() {
    const auto look = cluster_.Look();
    node_.completion_errors.clear();
  }

  std::optional<Worker> worker_;
};

TEST_F(SharedVerdicts, ThoseThatWaitShareOneSettleWithOnePartForTheAcks) {
  HandleBehindAcks({Verdict::Done(), Next(), Verdict::Retry("busy"), Verdict::Done(), Next()});
  EXPECT_TRUE(worker_->Wait().ok());
  const auto look = cluster_.Look();
  ASSERT_EQ(node_.settles.size(), 1U);
  EXPECT_EQ(node_.settles[0].parts_size(), 4);
  EXPECT_THAT(cluster_.acked, UnorderedElementsAre("earlier", "earlier", "0", "3"));
  EXPECT_THAT(node_.completed, ElementsAre("1", "4"));
  EXPECT_THAT(cluster_.nacked, ElementsAre("2: busy"));
}

TEST_F(SharedVerdicts, ALoneOneOrALargeOneGoesAsItsPlainCall) {
  HandleBehindAcks({Next(10'000), Next(10'000), Next()});
  EXPECT_TRUE(worker_->Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_THAT(node_.settles, IsEmpty());
  EXPECT_EQ(node_.completed.size(), 3U);
}

TEST_F(SharedVerdicts, ASettleHasAtMostAThousandFollowUps) {
  Verdict many = Verdict::Done();
  many.follow_ups.resize(400);
  HandleBehindAcks({many, many, many, many});
  EXPECT_TRUE(worker_->Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(node_.settles.size(), 2U);
}

TEST_F(SharedVerdicts, APartIsRejectedOrWaitsForRoomAlone) {
  node_.completion_errors = {{"0", testing::FilaError(8, "QUEUE_FULL", 1)}, {"1", testing::FilaError(3, "INVALID")}};
  HandleBehindAcks({Next(), Next(), Next()});
  EXPECT_TRUE(cluster_.Await([&] { return node_.completion_attempts["0"] > 2 && !cluster_.rejected.empty(); }));
  MakeRoom();
  EXPECT_TRUE(worker_->Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_THAT(node_.completed, ElementsAre("2", "0"));
  EXPECT_THAT(cluster_.rejected, ElementsAre("1"));
  EXPECT_EQ(node_.completion_attempts["1"], 1);
}

TEST_F(SharedVerdicts, PlainCallsThatWaitForRoomHoldUpNoAck) {
  for (const char* id : {"0", "1"}) node_.completion_errors[id] = testing::FilaError(8, "QUEUE_FULL", 1);
  Start({Next(), Next(), Verdict::Done()});
  // Such a call makes about 20 attempts before it ends.
  EXPECT_TRUE(cluster_.Await([&] { return !cluster_.acked.empty() || node_.completion_attempts["0"] > 15; }));
  auto look = cluster_.Look();
  EXPECT_THAT(cluster_.acked, ElementsAre("2"));
  look.unlock();
  MakeRoom();
  EXPECT_TRUE(worker_->Wait().ok());
}

TEST_F(SharedVerdicts, ThePartsOfARefusedSettleGoAlone) {
  node_.settle_error = testing::ToGrpc(testing::FilaError(3, "REQUEST_TOO_LARGE"));
  HandleBehindAcks({Next(), Verdict::Done(), Verdict::Retry("busy")});
  EXPECT_TRUE(worker_->Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(node_.settles.size(), 1U);
  EXPECT_THAT(node_.completed, ElementsAre("0"));
  EXPECT_THAT(cluster_.acked, UnorderedElementsAre("earlier", "earlier", "1"));
  EXPECT_THAT(cluster_.nacked, ElementsAre("2: busy"));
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
