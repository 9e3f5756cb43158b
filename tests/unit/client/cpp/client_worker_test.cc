#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>

#include "client/cpp/work/slow_group.h"
#include "fila/worker.h"
#include "tests/unit/client/cpp/client_helper.h"

namespace fila::client {
namespace {

using ::fila::testing::FakeCluster;
using ::fila::testing::FakeNode;

class WorkerTest : public ::testing::Test {
 protected:
  void Put(int count, v1::LeasedTask task = {}) {
    std::lock_guard lock(cluster_.mutex);
    for (int i = 0; i < count; ++i) {
      task.set_task_id(absl::StrCat("t", next_));
      task.set_payload(absl::StrCat(next_++));
      task.set_lease_token(7);
      task.set_attempt(1);
      cluster_.to_lease.push_back(task);
    }
    cluster_.changed.notify_all();
  }

  // Uses the fake cluster's mutex, so that tests can wait for the change.
  void Note(std::vector<std::string>& list, const std::string& what) {
    std::lock_guard lock(cluster_.mutex);
    list.push_back(what);
    cluster_.changed.notify_all();
  }

  FakeCluster cluster_;
  FakeNode node_{cluster_, 1};
  Client client_{{.servers = {node_.address()}}};
  int next_ = 0;
};

TEST_F(WorkerTest, HandlesNoMoreThanTasksMax) {
  Put(10);
  std::vector<std::string> handled;
  Worker worker(
      client_, {.queue = "q", .tasks_max = 4},
      [&](const v1::LeasedTask& task) {
        Note(handled, task.task_id());
        return Verdict::Done();
      },
      nullptr);
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(handled, (std::vector<std::string>{"t0", "t1", "t2", "t3"}));
  EXPECT_THAT(cluster_.acked, ::testing::UnorderedElementsAreArray(handled));
  EXPECT_EQ(cluster_.to_lease.size(), 6u);
  EXPECT_EQ(worker.handled(), 4u);
}

class WorkerWaitTest : public WorkerTest {
 protected:
  static constexpr size_t kQuickTasks = 6;

  void PutOf(const std::string& group, int count, const std::string& set = "") {
    v1::LeasedTask task;
    task.set_group(group);
    task.set_set(set);
    Put(count, task);
  }

  // Takes the first of two slots until the quick tasks have run.
  void PutHeld(const std::string& group) { PutOf(group, 1, "held"); }

  // Runs the tasks so far, and then quick ones whose acks get no answer until the node has had `ack_calls` in all.
  // Returns the shortest time between the starts of two of those.
  SlowGroup::Clock::duration ShortestGap(int slots, uint64_t ack_calls) {
    const auto acks_before = static_cast<size_t>(next_ - (slots - 1));
    PutOf("quick", kQuickTasks);
    std::vector<SlowGroup::Clock::time_point> starts;
    Worker worker(
        client_,
        {.queue = "q",
         .parallelism = slots,
         .lease_duration = absl::Seconds(2),
         .tasks_max = static_cast<uint64_t>(next_)},
        [&](const v1::LeasedTask& task) {
          if (task.set() == "held") {
            EXPECT_TRUE(cluster_.Await([&] { return starts.size() == kQuickTasks; }));
          } else if (task.group() == "quick") {
            EXPECT_TRUE(cluster_.Await([&] { return cluster_.acked.size() == acks_before; }));
            const auto look = cluster_.Look();
            node_.answering = false;
            starts.push_back(SlowGroup::Clock::now());
            cluster_.changed.notify_all();
          } else {
            // Each takes a third of the lease, so the outlier outlasts SlowGroup::kLinger.
            const int extensions = task.group() == "outlier" ? 3 : 1;
            EXPECT_TRUE(
                cluster_.Await([&] { return std::ranges::count(cluster_.extended, task.task_id()) >= extensions; }));
          }
          return Verdict::Done();
        },
        nullptr);
    EXPECT_TRUE(cluster_.Await([&] { return starts.size() == kQuickTasks && node_.ack_calls >= ack_calls; }));
    {
      const auto look = cluster_.Look();
      node_.answering = true;
      cluster_.changed.notify_all();
    }
    EXPECT_TRUE(worker.Wait().ok());
    auto shortest = SlowGroup::Clock::duration::max();
    for (size_t i = 1; i < starts.size(); ++i) shortest = std::min(shortest, starts[i] - starts[i - 1]);
    return shortest;
  }
};

TEST_F(WorkerWaitTest, BesideASlowGroupADequeueWaitsBrieflyForAcksThatAreNotBatched) {
  PutHeld("slow");
  PutOf("slow", 2);
  PutOf("outlier", 1);
  EXPECT_GE(ShortestGap(/*slots=*/2, /*ack_calls=*/6), SlowGroup::kAckWaitMax);
}

TEST_F(WorkerWaitTest, NoDequeueWaitsOnceTheSlowGroupHasGone) {
  PutHeld("other");
  PutOf("slow", 2);
  PutOf("outlier", 1);
  EXPECT_LT(ShortestGap(/*slots=*/2, /*ack_calls=*/0), SlowGroup::kAckWaitMax);
}

TEST_F(WorkerWaitTest, AWorkerWithOneSlotNeverWaits) {
  PutOf("slow", 2);
  EXPECT_LT(ShortestGap(/*slots=*/1, /*ack_calls=*/0), SlowGroup::kAckWaitMax);
}

TEST_F(WorkerTest, EndsWhenTheQueueStaysEmpty) {
  Put(3);
  Worker worker(
      client_,
      {.queue = "q", .parallelism = 2, .wait = absl::Milliseconds(50), .when_empty = WorkerOptions::WhenEmpty::kEnd},
      [](const v1::LeasedTask&) { return Verdict::Done(); }, nullptr);
  EXPECT_TRUE(worker.Wait().ok());
  EXPECT_EQ(worker.handled(), 3u);
}

TEST_F(WorkerTest, ReturnsTasksThatTheHandlerRejects) {
  Put(1);
  std::vector<std::string> settled;
  Worker worker(
      client_, {.queue = "q", .tasks_max = 1}, [](const v1::LeasedTask&) { return Verdict::Retry("no"); },
      [&](const v1::LeasedTask& task, const Verdict&, const Settlement& settlement) {
        EXPECT_TRUE(settlement.status.ok());
        Note(settled, task.task_id());
      });
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.nacked, std::vector<std::string>{"t0: no"});
  EXPECT_EQ(settled, std::vector<std::string>{"t0"});
  EXPECT_TRUE(cluster_.acked.empty());
}

TEST_F(WorkerTest, AResultThatIsTooLargeIsNoReasonToRepeatItsTask) {
  Put(1);
  std::vector<std::string> log;
  Worker worker(client_, {.queue = "q", .tasks_max = 1, .log = [&](const std::string& line) { Note(log, line); }},
                [](const v1::LeasedTask&) { return Verdict::Done(std::string(kResultBytesMax + 1, 'x')); }, {});
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(log, std::vector<std::string>{"task t0: the result was dropped: it has 65537 bytes; the limit is 65536"});
  EXPECT_EQ(cluster_.acked, std::vector<std::string>{"t0"});
  EXPECT_TRUE(cluster_.nacked.empty());
}

// A node could not parse the call, and its answer would look like an unknown outcome.
TEST_F(WorkerTest, AFollowUpThatIsNotTextRejectsItsTask) {
  Put(1);
  v1::NewTask next;
  next.set_group("\xff");
  Worker worker(client_, {.queue = "q", .tasks_max = 1, .log = [](const std::string&) {}},
                [&](const v1::LeasedTask&) { return Verdict::Done().Then("", next); }, {});
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.rejected, std::vector<std::string>{"t0"});
  EXPECT_THAT(cluster_.nacked, ::testing::ElementsAre(::testing::HasSubstr("must be UTF-8")));
}

TEST_F(WorkerTest, AcksAgainWhileNoNodeAnswers) {
  Put(1);
  Client impatient({.servers = {node_.address()}, .timeout = absl::Milliseconds(200)});
  {
    const auto look = cluster_.Look();
    node_.answering = false;
  }
  Worker worker(impatient, {.queue = "q", .tasks_max = 1}, [](const v1::LeasedTask&) { return Verdict::Done(); }, {});
  ASSERT_TRUE(cluster_.Await([&] { return node_.ack_calls >= 2; }));
  {
    const auto look = cluster_.Look();
    node_.answering = true;
    cluster_.changed.notify_all();
  }
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(std::set<std::string>(cluster_.acked.begin(), cluster_.acked.end()), std::set<std::string>{"t0"});
}

TEST_F(WorkerTest, KeepsTheLeaseWhileTheHandlerRuns) {
  Put(1);
  Worker worker(
      client_, {.queue = "q", .lease_duration = absl::Seconds(1), .tasks_max = 1},
      [&](const v1::LeasedTask&) {
        EXPECT_TRUE(cluster_.Await([&] { return cluster_.extended.size() >= 2; }));
        return Verdict::Done();
      },
      nullptr);
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.extended[0], "t0");
}

TEST_F(WorkerTest, StopFinishesTheRunningTaskAndReturnsPrefetchedOnes) {
  Put(5);
  std::atomic<bool> stopped{false};
  std::vector<std::string> begun;
  Worker worker(
      client_, {.queue = "q", .prefetch = 4},
      [&](const v1::LeasedTask& task) {
        Note(begun, task.task_id());
        EXPECT_TRUE(cluster_.Await([&] { return stopped.load(); }));
        return Verdict::Done();
      },
      nullptr);
  ASSERT_TRUE(cluster_.Await([&] { return !begun.empty() && cluster_.to_lease.empty(); }));
  worker.Stop();
  {
    std::lock_guard lock(cluster_.mutex);
    stopped = true;
    cluster_.changed.notify_all();
  }
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(begun.size(), 1u);
  EXPECT_EQ(cluster_.acked, std::vector<std::string>{"t0"});
  EXPECT_EQ(cluster_.not_begun.size(), 4u);
  EXPECT_EQ(cluster_.to_lease.size(), 4u);
  EXPECT_TRUE(cluster_.nacked.empty()) << "no attempt is counted";
}

TEST_F(WorkerTest, ReturnsItsReserveIfATaskMustNotWaitThereAndKeepsTheOrder) {
  v1::LeasedTask marked;
  marked.set_no_reserve(true);
  Put(2);
  Put(1, marked);
  Put(2);
  std::vector<std::string> begun;
  Worker worker(
      client_, {.queue = "q", .prefetch = 4, .tasks_max = 5},
      [&](const v1::LeasedTask& task) {
        Note(begun, task.task_id());
        EXPECT_TRUE(cluster_.Await([&] { return cluster_.not_begun.size() >= 4; }));
        return Verdict::Done();
      },
      nullptr);
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(begun, (std::vector<std::string>{"t0", "t1", "t2", "t3", "t4"}));
  EXPECT_TRUE(cluster_.nacked.empty()) << "no attempt is counted";
}

TEST_F(WorkerTest, StopReturnsTasksThatAreLeasedAtTheSameTime) {
  node_.answers_too_late = true;
  Put(3);
  Worker worker(
      client_, {.queue = "q", .prefetch = 4}, [](const v1::LeasedTask&) { return Verdict::Done(); }, nullptr);
  ASSERT_TRUE(cluster_.Await([&] { return cluster_.to_lease.empty(); }));
  worker.Stop();
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.to_lease.size(), 3u);
  EXPECT_TRUE(cluster_.leased.empty());
  EXPECT_EQ(worker.handled(), 0u);
}

TEST_F(WorkerTest, ClosingTheClientLeavesNothingLeased) {
  node_.answers_too_late = true;
  Put(1);
  absl::Status ended;
  {
    Client client{{.servers = {node_.address()}}};
    client.DequeueAsync({}, [&](const absl::StatusOr<v1::DequeueResponse>& response) { ended = response.status(); });
    ASSERT_TRUE(cluster_.Await([&] { return cluster_.to_lease.empty(); }));
  }
  EXPECT_EQ(ended.code(), absl::StatusCode::kCancelled);
  EXPECT_FALSE(OutcomeUnknown(ended)) << "the task went back";
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.to_lease.size(), 1u);
}

TEST_F(WorkerTest, KeepsTryingToReturnTasksUntilHurry) {
  for (const bool hurried : {false, true}) {
    Put(3);
    {
      std::lock_guard lock(cluster_.mutex);
      cluster_.takes_back = false;
      cluster_.refused_returns = 0;
    }
    Client client({.servers = {node_.address()}, .timeout = absl::Milliseconds(50)});
    bool begun = false;
    Worker worker(
        client, {.queue = "q", .prefetch = 2},
        [&](const v1::LeasedTask&) {
          std::unique_lock lock(cluster_.mutex);
          begun = true;
          cluster_.changed.notify_all();
          cluster_.changed.wait(lock, [&] { return cluster_.refused_returns >= 20; });
          return Verdict::Done();
        },
        nullptr);
    ASSERT_TRUE(cluster_.Await([&] { return begun && cluster_.to_lease.empty(); }));
    worker.Stop();
    ASSERT_TRUE(cluster_.Await([&] { return cluster_.refused_returns >= 20; })) << "well after the timeout";
    if (hurried) {
      worker.Hurry();
    } else {
      std::lock_guard lock(cluster_.mutex);
      cluster_.takes_back = true;
    }
    EXPECT_TRUE(worker.Wait().ok());
    EXPECT_EQ(worker.returned(), hurried ? 0u : 2u);
    EXPECT_EQ(worker.left_leased(), hurried ? 2u : 0u);
    const auto look = cluster_.Look();
    cluster_.to_lease.clear();
  }
}

TEST_F(WorkerTest, LeasesOnlyWhatItCanStart) {
  Put(5);
  std::vector<std::string> begun;
  bool go_on = false;
  Worker worker(
      client_, {.queue = "q", .parallelism = 2, .tasks_max = 5},
      [&](const v1::LeasedTask& task) {
        Note(begun, task.task_id());
        EXPECT_TRUE(cluster_.Await([&] { return go_on; }));
        return Verdict::Done();
      },
      nullptr);
  ASSERT_TRUE(cluster_.Await([&] { return begun.size() == 2; }));
  {
    std::lock_guard lock(cluster_.mutex);
    EXPECT_EQ(cluster_.to_lease.size(), 3u) << "for other workers";
    go_on = true;
    cluster_.changed.notify_all();
  }
  EXPECT_TRUE(worker.Wait().ok());
  EXPECT_EQ(worker.handled(), 5u);
}

TEST_F(WorkerTest, StopEndsALongPollAtOnce) {
  Worker worker(
      client_, {.queue = "q", .wait = absl::Seconds(30)}, [](const v1::LeasedTask&) { return Verdict::Done(); },
      nullptr);
  ASSERT_TRUE(cluster_.Await([&] { return !cluster_.request_ids.empty(); }));
  const auto began = std::chrono::steady_clock::now();
  worker.Stop();
  EXPECT_TRUE(worker.Wait().ok());
  EXPECT_LT(std::chrono::steady_clock::now() - began, std::chrono::seconds(5));
}

TEST_F(WorkerTest, RunsHandlersInParallel) {
  Put(8);
  int running = 0, most = 0;
  Worker worker(
      client_, {.queue = "q", .parallelism = 4, .tasks_max = 8},
      [&](const v1::LeasedTask&) {
        std::unique_lock lock(cluster_.mutex);
        most = std::max(most, ++running);
        cluster_.changed.notify_all();
        cluster_.changed.wait_for(lock, std::chrono::seconds(10), [&] { return most == 4; });
        --running;
        return Verdict::Done();
      },
      nullptr);
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_EQ(most, 4);
}

TEST_F(WorkerTest, ReturnsTheErrorThatEndedIt) {
  node_.dequeue_errors = {{grpc::StatusCode::INVALID_ARGUMENT, "queue: no such name"}};
  Worker worker(
      client_, {.queue = "Q!"}, [](const v1::LeasedTask&) { return Verdict::Done(); }, nullptr);
  EXPECT_EQ(worker.Wait().code(), absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace fila::client
