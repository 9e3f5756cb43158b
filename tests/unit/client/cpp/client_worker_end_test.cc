// Tests of how a worker's attempts fail, and of how it ends although its handlers don't.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <latch>
#include <stdexcept>

#include "absl/cleanup/cleanup.h"
#include "client/cpp/work/worker_core.h"
#include "common/proto/proto_time.h"
#include "fila/worker.h"
#include "tests/unit/client/cpp/client_helper.h"

namespace fila::client {

struct WorkerTestPeer {
  // Of the tasks that are waiting, running, or being settled.
  static size_t LeasesOf(const Worker& worker) { return worker.core_->leases_->size(); }
};

namespace {

using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;

class WorkerEnd : public ::testing::Test {
 protected:
  void Put(const std::string& task_id, absl::Duration time_limit = absl::ZeroDuration(), uint64_t token = 7) {
    const auto look = cluster_.Look();
    v1::LeasedTask& task = cluster_.to_lease.emplace_back();
    task.set_task_id(task_id);
    task.set_lease_token(token);
    task.set_attempt(1);
    if (time_limit > absl::ZeroDuration()) *task.mutable_time_limit() = ToProto(time_limit);
    cluster_.changed.notify_all();
  }

  // Gives the handler its worker, and a log that says nothing.
  template <typename Handler>
  Worker& Start(WorkerOptions options, const Handler& handler) {
    options.log = [](const std::string&) {};
    const std::lock_guard lock(starting_);
    return worker_.emplace(client_, std::move(options), handler, nullptr);
  }

  void Report(const v1::LeasedTask& task, const std::string& note) {
    v1::Progress progress;
    progress.set_note(note);
    const std::lock_guard lock(starting_);
    if (worker_) worker_->ReportProgress(task, progress);
  }

  static Verdict AwaitStop(const std::stop_token& stop) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait(lock, stop, [] { return false; });
    return Verdict::Done();
  }

  fila::testing::FakeCluster cluster_;
  fila::testing::FakeNode node_{cluster_, 1};
  Client client_{{.servers = {node_.address()}}};
  std::promise<void> release_;  // handlers that ignore their tokens wait for this, also after the worker is gone
  std::shared_future<void> released_ = release_.get_future().share();
  std::mutex starting_;
  std::optional<Worker> worker_;
};

TEST_F(WorkerEnd, APauseReturnsPrefetchedTasksAndTheyCountOnlyOnce) {
  Put("a");
  Put("b");
  Worker& worker = Start({.prefetch = 1, .tasks_max = 2}, [&](const v1::LeasedTask&, const std::stop_token&) {
    const std::lock_guard lock(starting_);
    if (worker_) worker_->Pause();
    return Verdict::Done();
  });
  ASSERT_TRUE(cluster_.Await([&] { return !cluster_.acked.empty() && !cluster_.not_begun.empty(); }));
  EXPECT_EQ(worker.handled(), 1U);
  worker.Resume();
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_THAT(cluster_.not_begun, ElementsAre("b"));
  EXPECT_THAT(cluster_.acked, ElementsAre("a", "b"));
}

TEST_F(WorkerEnd, APausedWorkerTakesOneTaskWhenAskedTo) {
  Worker& worker =
      Start({.parallelism = 3}, [](const v1::LeasedTask&, const std::stop_token&) { return Verdict::Done(); });
  worker.Pause();
  Put("a");  // ends the dequeue that began before the pause, and comes back
  ASSERT_TRUE(cluster_.Await([&] { return !cluster_.not_begun.empty(); }));
  Put("b");
  Put("c");
  worker.TakeOne();
  ASSERT_TRUE(cluster_.Await([&] { return !cluster_.acked.empty(); }));
  worker.Stop();
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_THAT(cluster_.acked, ElementsAre("a"));
  EXPECT_THAT(cluster_.not_begun, ElementsAre("a"));
}

TEST_F(WorkerEnd, EveryFailureHasAReasonAndTheLastProgress) {
  for (const char* task_id : {"error", "text", "number", "silent", "bytes", "forever"}) Put(task_id);
  Worker& worker = Start({.tasks_max = 6}, [&](const v1::LeasedTask& task, const std::stop_token&) -> Verdict {
    Report(task, "first");
    Report(task, "last");
    if (task.task_id() == "error") throw std::out_of_range("too far");
    if (task.task_id() == "text") throw "words";
    if (task.task_id() == "number") throw 7;
    if (task.task_id() == "bytes") return Verdict::Retry("a\xff");
    if (task.task_id() == "forever") return Verdict::Retry("later", absl::InfiniteDuration());
    return Verdict::Retry("");
  });
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_THAT(cluster_.nacked,
              UnorderedElementsAre("error: the handler threw std::out_of_range: too far",
                                   "text: the handler threw char const*: words", "number: the handler threw int",
                                   "silent: the handler failed and gave no reason", "bytes: a?", "forever: later"));
  EXPECT_EQ(cluster_.nack_notes, std::vector<std::string>(6, "last"));
  EXPECT_EQ(std::ranges::count(cluster_.nack_delays_ms, 0), 0) << "every failure pauses the task";
}

TEST(ReportDue, EndsThePauseOnceBeforeATimeLimit) {
  const auto at = [](int ms) { return SteadyTime(std::chrono::milliseconds(ms)); };
  EXPECT_EQ(ReportDue(at(1000), SteadyTime::max(), at(0)), at(1000));
  EXPECT_EQ(ReportDue(at(1000), at(5000), at(0)), at(1000));
  EXPECT_EQ(ReportDue(at(1000), at(900), at(0)), at(650));
  EXPECT_EQ(ReportDue(at(1650), at(900), at(650)), at(1650));
}

TEST_F(WorkerEnd, TheNextAttemptOfATaskStopsTheOneBefore) {
  Put("twice");
  Worker& worker =
      Start({.parallelism = 2, .tasks_max = 2}, [&](const v1::LeasedTask& task, const std::stop_token& stop) {
        if (task.lease_token() == 8) return Verdict::Done();
        Put("twice", absl::ZeroDuration(), 8);
        return AwaitStop(stop);
      });
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_THAT(cluster_.acked, ElementsAre("twice"));
  EXPECT_TRUE(cluster_.nacked.empty());
}

TEST_F(WorkerEnd, DoneAfterALostLeaseIsSentUnlessTheHandlerKnewOfTheLoss) {
  Put("late");
  Put("half");
  std::latch late_is_redelivered(1);
  std::latch both_are_lost(1);
  Worker& worker = Start({.parallelism = 4, .tasks_max = 4}, [&](const v1::LeasedTask& task, const Attempt& attempt) {
    if (task.lease_token() == 8) {
      if (task.task_id() == "late") late_is_redelivered.count_down();
      return Verdict::Leave();
    }
    if (task.task_id() == "half") late_is_redelivered.wait();
    Put(task.task_id(), absl::ZeroDuration(), 8);  // ends this attempt
    if (task.task_id() == "half") {
      // Another thread stops the attempts, so the next one can begin first. It finds the earlier loss no later.
      AwaitStop(attempt.stop_token());
      both_are_lost.count_down();
    }
    both_are_lost.wait();
    return Verdict::Done();
  });
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_THAT(cluster_.acked, ElementsAre("late"));
}

TEST_F(WorkerEnd, WorkThatIsDoneAfterItsTimeLimitIsNot) {
  Put("slow", absl::Milliseconds(500));
  Worker& worker =
      Start({.tasks_max = 1}, [](const v1::LeasedTask&, const std::stop_token& stop) { return AwaitStop(stop); });
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_TRUE(cluster_.acked.empty());
}

TEST_F(WorkerEnd, NothingIsKeptOfTasksThatHaveEnded) {
  constexpr size_t kTasks = 350;
  constexpr size_t kWays = 7;
  for (size_t i = 0; i < kTasks; ++i) Put(absl::StrCat(i), absl::Milliseconds(i % kWays == 6 ? 20 : 0));
  const std::vector<Verdict> ends = {Verdict::Done(), Verdict::Retry(""), Verdict::Reject(""), Verdict::Leave(),
                                     Verdict::Done().Then("\xff", "unsendable")};
  std::vector<v1::LeasedTask> tasks(kTasks);
  Worker& worker =
      Start({.parallelism = 8, .tasks_max = kTasks}, [&](const v1::LeasedTask& task, const std::stop_token& stop) {
        const size_t number = std::stoul(task.task_id());
        tasks[number] = task;
        Report(task, "in time");
        return task.has_time_limit() ? AwaitStop(stop) : ends.at(number % kWays);  // one way throws
      });
  EXPECT_TRUE(worker.Wait().ok());
  for (const v1::LeasedTask& task : tasks) Report(task, "too late");
  EXPECT_EQ(worker.handled(), kTasks);
  EXPECT_EQ(WorkerTestPeer::LeasesOf(worker), 0U);
}

TEST_F(WorkerEnd, AfterTheGracePeriodAllTasksGoBack) {
  for (const char* task_id : {"obedient", "deaf"}) Put(task_id);
  const auto begun = std::make_shared<std::latch>(2);
  Worker& worker = Start({.parallelism = 2, .grace = absl::Milliseconds(10)},
                         [this, begun, released = released_](const v1::LeasedTask& task, const std::stop_token& stop) {
                           Report(task, "half");
                           begun->count_down();
                           if (task.task_id() == "deaf") released.wait();
                           return AwaitStop(stop);
                         });
  begun->wait();
  worker.Stop();
  EXPECT_TRUE(worker.Wait().ok());
  EXPECT_EQ(worker.abandoned(), 1U);
  EXPECT_EQ(WorkerTestPeer::LeasesOf(worker), 0U);
  const auto look = cluster_.Look();
  EXPECT_THAT(cluster_.nacked,
              UnorderedElementsAre("obedient: the worker was stopped", "deaf: the worker was stopped"));
  EXPECT_THAT(cluster_.nack_notes, Each("half"));
  EXPECT_THAT(cluster_.nack_delays_ms, Each(0));
  EXPECT_TRUE(cluster_.acked.empty());
}

TEST_F(WorkerEnd, HurryEndsTheGracePeriod) {
  Put("slow");
  std::latch begun(1);
  Worker& worker = Start({.grace = absl::Hours(1)}, [&](const v1::LeasedTask&, const std::stop_token& stop) {
    begun.count_down();
    return AwaitStop(stop);
  });
  begun.wait();
  worker.Stop();
  worker.Hurry();
  EXPECT_TRUE(worker.Wait().ok());
  const auto look = cluster_.Look();
  EXPECT_THAT(cluster_.nacked, ElementsAre("slow: the worker was stopped"));
}

TEST_F(WorkerEnd, AStuckWorkerEndsAndItsHandlerCanOutliveIt) {
  Put("stuck");
  std::promise<std::string> late;
  std::future<std::string> task_id = late.get_future();
  {
    Worker worker(
        client_, {.prefetch = 1, .stuck_after = absl::Milliseconds(10)},
        [this, &late, released = released_](const v1::LeasedTask& task) {
          Put("stuck", absl::ZeroDuration(), 8);  // ends this attempt, and then waits for a thread
          released.wait();
          // ThreadSanitizer can't follow set_value_at_thread_exit(), which releases the result inside libstdc++.
          thread_local absl::Cleanup at_exit = [promise = std::move(late), id = task.task_id()]() mutable {
            promise.set_value(id);
          };
          return Verdict::Done();
        },
        nullptr);
    EXPECT_EQ(worker.Wait().code(), absl::StatusCode::kFailedPrecondition);
    EXPECT_EQ(worker.abandoned(), 1U);
  }
  release_.set_value();
  EXPECT_EQ(task_id.get(), "stuck");
  const auto look = cluster_.Look();
  EXPECT_THAT(cluster_.not_begun, Contains("stuck"));
  EXPECT_TRUE(cluster_.acked.empty());
}

TEST_F(WorkerEnd, AWorkerThatNobodyWaitsForOutlastsASlowHandler) {
  Put("slow");
  const auto handle = [this, released = released_](const v1::LeasedTask& task) {
    if (task.lease_token() == 8) {
      release_.set_value();
    } else {
      Put("slow", absl::ZeroDuration(), 8);        // ends this attempt
      released.wait_for(std::chrono::seconds(2));  // longer than the watchdog's period
    }
    return Verdict::Done();
  };
  const Worker worker(client_, {.prefetch = 1, .stuck_after = absl::Milliseconds(10)}, handle, nullptr);
  EXPECT_EQ(released_.wait_for(std::chrono::seconds(30)), std::future_status::ready) << "the next attempt runs";
  EXPECT_EQ(worker.abandoned(), 0U);
}

TEST_F(WorkerEnd, FreeThreadsDoNotKeepAStuckWorkerThatTakesNoMoreTasks) {
  Put("stuck", absl::Milliseconds(500));
  Worker& worker = Start({.parallelism = 2, .tasks_max = 1, .stuck_after = absl::Milliseconds(10)},
                         [released = released_](const v1::LeasedTask&, const std::stop_token&) {
                           released.wait();
                           return Verdict::Done();
                         });
  EXPECT_EQ(worker.Wait().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(WorkerEnd, AWorkerWithoutThreadsEndsAtOnce) {
  Worker& worker =
      Start({.parallelism = 0}, [](const v1::LeasedTask&, const std::stop_token&) { return Verdict::Done(); });
  EXPECT_EQ(worker.Wait().code(), absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace fila::client
