// What workers, schedules and purges can add to a low disk.
#include <gmock/gmock.h>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

class TaskRoomTest : public MachineFixture {
 protected:
  static constexpr size_t kLarge = 64 << 10;

  CommandResult OnDisk(const Command& command) {
    storage::v1::Batch batch;
    batch.set_disk(level_);
    const std::string body = batch.SerializeAsString() + BatchOf({command}, rules_version_);
    return machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, body), Results::kWanted).results.at(0);
  }
  void Add(int tasks, size_t bytes) {
    while (tasks-- > 0) Run({EnqueueTasks({Task(std::to_string(++made_), std::string(bytes, 'x'))})});
  }
  storage::v1::CompleteOutcome Complete(const LeasedTaskOutcome& task, size_t bytes, int count = 1) {
    Command command;
    *command.mutable_complete()->mutable_ack() = Ack(task.task_id(), task.token()).ack();
    while (count-- > 0) {
      *command.mutable_complete()->add_follow_ups() =
          EnqueueTasks({Task(std::to_string(++made_), std::string(bytes, 'x'))}, next_).enqueue();
    }
    return OnDisk(command).complete();
  }
  static Command WithResult(const LeasedTaskOutcome& task, size_t bytes) {
    Command ack = Ack(task.task_id(), task.token());
    ack.mutable_ack()->mutable_leases(0)->set_result(std::string(bytes, 'r'));
    return ack;
  }
  // Returns how many tasks the queue has delivered.
  template <typename Handler>
  int Drain(const Handler& handle) {
    int runs = 0;
    for (; runs < 100; ++runs) {
      const LeaseOutcome leased = OnDisk(LeaseUpTo(1)).lease();
      if (leased.tasks().empty()) break;
      handle(leased.tasks(0));
    }
    return runs;
  }
  int DrainWithResults(size_t bytes) {
    return Drain([&](const auto& task) { OnDisk(WithResult(task, bytes)); });
  }
  void FillNext() { Run({EnqueueTasks({Task("backlog", std::string(1 << 20, 'x'))}, "next")}); }
  void KeepHistory() {
    Configure([](auto* settings) { settings->set_keep_done_us(kWindowUs); });
  }

  storage::v1::DiskLevel level_ = storage::v1::DISK_LEVEL_LOW;
  int made_ = 0;
  std::string next_ = "next";
};

TEST_F(TaskRoomTest, NextTasksForALongQueueMustFitIntoWhatTheirTaskFrees) {
  FillNext();
  Add(1, kLarge);
  const LeasedTaskOutcome task = TakeOne();
  EXPECT_TRUE(Complete(task, 2 * kLarge).disk_low());
  EXPECT_TRUE(Complete(task, 0, 1000).disk_low());
  EXPECT_EQ(Counts().leased, 1U);
  EXPECT_EQ(Complete(task, kLarge).added_size(), 1);
  EXPECT_EQ(Complete(task, 2 * kLarge).status(), storage::v1::LEASE_STATUS_ALREADY_DONE);
}

// Checking the next tasks reads other tasks' rows.
TEST_F(TaskRoomTest, ARefusedCompletionLeavesItsLeaseWhole) {
  level_ = storage::v1::DISK_LEVEL_CRITICAL;
  Add(1, 1);
  const LeasedTaskOutcome task = Take(1, "request", "worker").tasks(0);
  Run({Enqueue({"known"}, "next"), LeaseUpTo(1, "", "other", kWindowUs, "next")});
  Command complete;
  *complete.mutable_complete()->mutable_ack() = Ack(task.task_id(), task.token()).ack();
  for (const auto& next : {Task("new", std::string(kLarge, 'x')), Task("known")}) {
    *complete.mutable_complete()->add_follow_ups() = EnqueueTasks({next}, "next").enqueue();
  }
  EXPECT_TRUE(OnDisk(complete).complete().disk_low());
  ASSERT_EQ(ReadTask(table_, "q", task.task_id())->tasks(0).worker_id(), "worker");
  EXPECT_EQ(Status(Ack(task.task_id(), task.token())), storage::v1::LEASE_STATUS_OK);
}

TEST_F(TaskRoomTest, AQueueWithoutWorkersTakesLittle) {
  Add(2, 1);
  EXPECT_FALSE(Complete(TakeOne(), kLarge, 16).disk_low());
  EXPECT_TRUE(Complete(TakeOne(), kLarge).disk_low());
}

TEST_F(TaskRoomTest, AQueueThatFeedsItselfStopsGrowing) {
  next_ = "q";
  Add(1, 1);
  Drain([&](const auto& task) { Complete(task, 8 * kLarge, 2); });
  EXPECT_EQ(Counts().bytes, 16U << 20);
}

TEST_F(TaskRoomTest, AShortQueueLetsNothingLargeStay) {
  next_ = "q";
  Add(1, 1);
  KeepHistory();
  const LeasedTaskOutcome task = TakeOne();
  EXPECT_TRUE(Complete(task, kLarge).disk_low());
  EXPECT_FALSE(Complete(task, 4000).disk_low());
}

TEST_F(TaskRoomTest, CompletionsThatNoLongerWaitDoNotStopTheirQueue) {
  FillNext();
  Add(50, 1);
  const auto wait_once = [&](const auto& task) {
    next_ = "next";
    EXPECT_TRUE(Complete(task, 8 * kLarge).disk_low());
    next_ += task.task_id();
    EXPECT_FALSE(Complete(task, 8 * kLarge).disk_low());
  };
  EXPECT_EQ(Drain(wait_once), 50);
}

TEST_F(TaskRoomTest, TheLastOfADiskTakesOnlyMuchSmallerTasks) {
  level_ = storage::v1::DISK_LEVEL_CRITICAL;
  Add(1, kLarge);
  const LeasedTaskOutcome task = TakeOne();
  EXPECT_TRUE(Complete(task, kLarge).disk_low());
  EXPECT_EQ(Complete(task, kLarge / 16).added_size(), 1);
}

TEST_F(TaskRoomTest, OlderRulesIgnoreTheDisk) {
  FillNext();
  rules_version_ = kApplyVersionOfDiskLevels - 1;
  Add(1, 1);
  EXPECT_EQ(Complete(TakeOne(), kLarge).added_size(), 1);
}

TEST_F(TaskRoomTest, ARefusedCompletionCostsNoAttemptButALaterFailureDoes) {
  FillNext();
  Add(1, 1);
  Configure([](auto* settings) { settings->set_max_attempts(1); });
  for (const bool expires : {true, false}) {
    const LeasedTaskOutcome task = TakeOne();
    EXPECT_EQ(task.attempt(), 1U);
    EXPECT_TRUE(Complete(task, kLarge).disk_low());
    Restart();
    if (expires) Pass(31 * kSecondUs);
    Run({Nack(task.task_id(), task.token())});
    EXPECT_EQ(Counts().delayed, 1U);
    Pass(10 * kSecondUs);
  }
  Run({Nack("1", TakeOne().token())});
  EXPECT_EQ(Counts().dead, 1U);
}

TEST_F(TaskRoomTest, WorkersThatGiveUpDoNotRunThroughTheBacklog) {
  FillNext();
  Add(50, 1);
  for (const bool releases : {true, false}) {
    const auto give_up = [&](const auto& task) {
      Complete(task, kLarge);
      OnDisk(releases ? Release(task.task_id(), task.token()) : Nack(task.task_id(), task.token()));
    };
    EXPECT_EQ(Drain(give_up), 16);
    TakeOne();  // with room again
  }
}

TEST_F(TaskRoomTest, LargeResultsStopDeliveriesUntilThereIsRoom) {
  Add(50, 1);
  EXPECT_EQ(DrainWithResults(kLarge), 17);
  EXPECT_EQ(machine_->TakeHints().ready.at(0).next_us, now_us_ + kSecondUs);
  EXPECT_EQ(ReadTask(table_, "q", "17")->tasks(0).result().size(), kLarge);
  Restart();
  EXPECT_EQ(DrainWithResults(0), 0);
  level_ = storage::v1::DISK_LEVEL_UNSPECIFIED;
  EXPECT_EQ(DrainWithResults(kLarge), 33);
}

TEST_F(TaskRoomTest, AStoppedQueueTriesOneTaskAndGoesOnIfThatFreesSpace) {
  Add(50, 1);
  EXPECT_EQ(DrainWithResults(kLarge), 17);
  Pass(10 * kSecondUs);
  EXPECT_EQ(DrainWithResults(kLarge), 1);
  Restart();
  Pass(10 * kSecondUs);
  EXPECT_EQ(DrainWithResults(0), 32);
}

TEST_F(TaskRoomTest, RefusedCompletionsDoNotPileUp) {
  FillNext();
  Add(50, 1);
  EXPECT_EQ(Drain([&](const auto& task) { Complete(task, 1 << 20); }), 17);
}

TEST_F(TaskRoomTest, APlainAckPassesBesideARefusedResult) {
  level_ = storage::v1::DISK_LEVEL_CRITICAL;
  Add(50, 1);
  Command both = WithResult(TakeOne(), kLarge);
  both.MergeFrom(WithResult(TakeOne(), 0));
  DrainWithResults(kLarge);
  const storage::v1::LeaseUpdateOutcome outcome = OnDisk(both).update();
  EXPECT_EQ(outcome.updates(0).status(), storage::v1::LEASE_STATUS_STALE);
  EXPECT_EQ(outcome.updates(1).status(), storage::v1::LEASE_STATUS_OK);
  EXPECT_EQ(ReadTask(table_, "q", "1")->tasks(0).attempt(), 0U);
}

TEST_F(TaskRoomTest, CheckpointsCountAsGrowthOnACriticalDisk) {
  Add(500, 1);
  const auto save_and_wait = [this](const LeasedTaskOutcome& task) {
    Command nack = Nack(task.task_id(), task.token(), kWindowUs);
    nack.mutable_nack()->mutable_leases(0)->set_checkpoint(std::string(4096, 'c'));
    OnDisk(nack);
  };
  EXPECT_EQ(Drain(save_and_wait), 100);
  level_ = storage::v1::DISK_LEVEL_CRITICAL;
  int runs = 0;
  for (int i = 0; i < 4; ++i) runs += Drain(save_and_wait);
  EXPECT_EQ(runs, 256);
}

TEST_F(TaskRoomTest, AHistoryFreesNothingButStopsNoDrain) {
  FillNext();
  Add(50, kLarge);
  KeepHistory();
  EXPECT_TRUE(Complete(TakeOne(), kLarge).disk_low());
  Add(450, 1);
  for (int i = 0; i < 5; ++i) DrainWithResults(4096);
  EXPECT_EQ(Counts().kept, 499U);
}

TEST_F(TaskRoomTest, APurgeAddsNothingToTheHistory) {
  Add(5, 1);
  KeepHistory();
  OnDisk(WithResult(TakeOne(), 0));
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  purge.mutable_purge_queue()->set_request_id("purge");
  EXPECT_EQ(OnDisk(purge).queue().removed(), 4U);
  Pass(kSecondUs);
  Tick();
  EXPECT_EQ(Counts().kept, 1U);
}

TEST_F(TaskRoomTest, AScheduleCanBeDeclaredAgainButNotGrow) {
  const auto declare = [&](size_t bytes) {
    Command command;
    storage::v1::ChangeScheduleCommand* change = command.mutable_change_schedule();
    change->set_name("nightly");
    change->set_request_id(std::to_string(++made_));
    change->set_replaces("q");
    *change->mutable_create()->mutable_enqueue() = EnqueueTasks({Task("", std::string(bytes, 'x'))}).enqueue();
    return command;
  };
  Run({declare(kLarge / 2)});
  EXPECT_EQ(OnDisk(declare(kLarge / 2)).schedule().status(), storage::v1::SCHEDULE_STATUS_OK);
  EXPECT_EQ(OnDisk(declare(kLarge)).schedule().status(), storage::v1::SCHEDULE_STATUS_DISK_LOW);
}

}  // namespace
}  // namespace fila::queue::testing
