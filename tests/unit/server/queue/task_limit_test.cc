// The limits of a queue: max_tasks, max_bytes, max_leased and rate; alone and in combination.
#include <gmock/gmock.h>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using storage::v1::QueueSettings;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr auto kFull = storage::v1::ENQUEUE_EXCEPTION_KIND_FULL;

class TaskLimitTest : public MachineFixture {
 protected:
  void LimitRate(uint32_t per_second, uint32_t burst) {
    Configure([&](QueueSettings* settings) {
      settings->set_deliveries_per_1000s(per_second * 1000);
      settings->set_burst(burst);
    });
  }
  ReadyCount Hint() {
    const Hints hints = machine_->TakeHints();
    return hints.ready.empty() ? ReadyCount{} : hints.ready.back();
  }
  static Command Sized(const std::string& task_id, size_t bytes) {
    storage::v1::TaskToAdd task = Task(task_id);
    task.set_payload(std::string(bytes, 'x'));
    return EnqueueTasks({task});
  }
};

TEST_F(TaskLimitTest, AQueueTakesTasksExactlyUntilItIsFull) {
  Run({Enqueue({"a"})});
  Configure([](QueueSettings* settings) { settings->set_max_tasks(3); });
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"b", "c", "d"}))), ElementsAre(kFull));
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"a"}))), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE));
  const LeasedTaskOutcome leased = TakeOne();
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"e"}))), ElementsAre(kFull)) << "a leased task still counts";
  Run({Ack("a", leased.token())});
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"f", "g"}))), ElementsAre(kFull));
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b", "c", "f"));
  EXPECT_EQ(machine_->TakeHints().counts.refused, 3U);
}

TEST_F(TaskLimitTest, DeadLettersTakeBytesButNoPlace) {
  Run({Sized("dead", 60)});
  Configure([](QueueSettings* settings) {
    settings->set_max_tasks(1);
    settings->set_max_bytes(100);
    settings->set_max_attempts(1);
  });
  const LeasedTaskOutcome dead = TakeOne();
  Run({Nack("dead", dead.token())});
  EXPECT_THAT(Exceptions(RunOne(Sized("large", 41))), ElementsAre(kFull));
  EXPECT_THAT(Exceptions(RunOne(Sized("fits", 30))), IsEmpty());
  EXPECT_THAT(Exceptions(RunOne(Sized("second", 1))), ElementsAre(kFull));

  Command again = Sized("dead", 60);
  again.mutable_enqueue()->mutable_tasks(0)->set_request(7);
  EXPECT_THAT(Exceptions(RunOne(again)), ElementsAre(kFull)) << "a producer's redrive needs a place";
  Command late;
  *late.mutable_complete()->mutable_ack() = Ack("dead", dead.token()).ack();
  *late.mutable_complete()->add_follow_ups() = Sized("next", 1).enqueue();
  EXPECT_TRUE(RunOne(late).complete().refused()) << "a late ack frees no place";
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->set_max_tasks(1);
  EXPECT_EQ(RunOne(redrive).redrive().redriven(), 1U) << "an operator's redrive needs none";
}

TEST_F(TaskLimitTest, AnAtomicBatchFitsOrChangesNothing) {
  Run({Enqueue({"a"})});
  Configure([](QueueSettings* settings) { settings->set_max_tasks(3); });
  Command batch = Enqueue({"b", "c", "d"});
  batch.mutable_enqueue()->set_atomic(true);
  constexpr auto kAborted = storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED;
  EXPECT_THAT(Exceptions(RunOne(batch)), ElementsAre(kAborted, kAborted, kFull));
  Command smaller = Enqueue({"b", "c", "b"});
  smaller.mutable_enqueue()->set_atomic(true);
  EXPECT_THAT(Exceptions(RunOne(smaller)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE));
}

TEST_F(TaskLimitTest, ALateCopyOfARefusedTaskAddsNothing) {
  Run({Enqueue({"a"})});
  Configure([](QueueSettings* settings) { settings->set_max_tasks(1); });
  Command refused = Enqueue({"b"});
  refused.mutable_enqueue()->set_call(77);
  EXPECT_THAT(Exceptions(RunOne(refused)), ElementsAre(kFull));
  Run({Ack("a", TakeOne().token())});
  EXPECT_THAT(Exceptions(RunOne(refused)), ElementsAre(kFull));
  refused.mutable_enqueue()->set_call(78);  // the client tries again
  EXPECT_THAT(Exceptions(RunOne(refused)), IsEmpty());
}

TEST_F(TaskLimitTest, BytesAreFreeWhenTheirTaskHasEnded) {
  Run({Sized("a", 60)});
  Configure([](QueueSettings* settings) { settings->set_max_bytes(100); });
  EXPECT_THAT(Exceptions(RunOne(Sized("b", 41))), ElementsAre(kFull));
  EXPECT_THAT(Exceptions(RunOne(Sized("c", 40))), IsEmpty());
  Restart();
  EXPECT_THAT(Exceptions(RunOne(Sized("d", 1))), ElementsAre(kFull));
  Run({Ack("a", TakeOne().token())});
  EXPECT_THAT(Exceptions(RunOne(Sized("e", 60))), IsEmpty());
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  purge.mutable_purge_queue()->set_request_id("r");
  Run({purge});
  EXPECT_THAT(Exceptions(RunOne(Sized("f", 100))), IsEmpty()) << "a purge makes room at once";
  for (int i = 0; i < 5; ++i) {
    Pass(kSecondUs);
    Tick();  // deletes the purged rows
  }
  EXPECT_THAT(Exceptions(RunOne(Sized("g", 1))), ElementsAre(kFull)) << "purged tasks were counted twice";
}

TEST_F(TaskLimitTest, ARefusalSaysIfTheTaskCanNeverFit) {
  const auto exceeded = [this](const Command& command) {
    return RunOne(command).enqueue().exceptions(0).exceeded_max_bytes();
  };
  Run({Sized("a", 60)});
  Configure([](QueueSettings* settings) { settings->set_max_bytes(100); });
  EXPECT_EQ(exceeded(Sized("b", 100)), 0U);
  Command large = Sized("c", 101);
  EXPECT_EQ(exceeded(large), 100U);
  large.mutable_enqueue()->set_atomic(true);
  EXPECT_EQ(exceeded(large), 100U);
  Command several;
  several.mutable_enqueue_several()->set_atomic(true);
  *several.mutable_enqueue_several()->add_parts() = large.enqueue();
  EXPECT_EQ(exceeded(several), 100U);
  Configure([](QueueSettings* settings) { settings->set_enqueues_paused(true); });
  EXPECT_EQ(exceeded(large), 0U) << "a paused queue gives that as its reason";
}

TEST_F(TaskLimitTest, ATaskThatCanNeverFitIsTheOnlyOneOfItsBatchThatCountsAsRefused) {
  Run({Sized("a", 1)});
  Configure([](QueueSettings* settings) { settings->set_max_bytes(100); });
  Command batch = Sized("large", 101);
  batch.mutable_enqueue()->set_atomic(true);
  *batch.mutable_enqueue()->add_tasks() = Task("small");
  EXPECT_THAT(Exceptions(RunOne(batch)), ElementsAre(kFull, storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED));
  EXPECT_EQ(machine_->TakeHints().counts.refused, 1U);
}

TEST_F(TaskLimitTest, TheBytesOfDeadLettersCountUntilTheyAreGone) {
  Run({Sized("a", 1)});
  Configure([](QueueSettings* settings) {
    settings->set_max_bytes(1);
    settings->set_max_attempts(1);
    settings->set_dead_retention_us(5 * kSecondUs);
  });
  Run({Nack("a", TakeOne().token())});
  EXPECT_EQ(Counts().dead, 1U);
  EXPECT_THAT(Exceptions(RunOne(Sized("b", 1))), ElementsAre(kFull));
  Pass(5 * kSecondUs);
  EXPECT_THAT(Exceptions(RunOne(Sized("c", 1))), IsEmpty());
}

TEST_F(TaskLimitTest, WorkersHaveNoMoreTasksThanAllowed) {
  Run({Enqueue({"a", "b", "c", "d"})});
  Configure([](QueueSettings* settings) { settings->set_max_leased(2); });
  EXPECT_EQ(Hint().ready, 2U) << "dequeues beyond that should wait";
  const LeaseOutcome first = Take(9);
  EXPECT_THAT(Ids(first), ElementsAre("a", "b"));
  EXPECT_THAT(Ids(Take(9)), IsEmpty());
  Run({Ack("b", first.tasks(1).token())});
  EXPECT_EQ(Hint().ready, 1U) << "a waiting dequeue should wake";
  EXPECT_THAT(Ids(Take(9)), ElementsAre("c"));
  Pass(30 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a", "d")) << "expired leases make room";
}

TEST_F(TaskLimitTest, TasksComeAtTheRateOfTheirQueue) {
  Run({Enqueue({"a", "b", "c", "d", "e", "f"})});
  LimitRate(10, 2);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a", "b"));
  const ReadyCount hint = Hint();
  EXPECT_EQ(hint.ready, 0U);
  EXPECT_EQ(hint.next_us, now_us_ + kSecondUs / 10) << "then a waiting dequeue can get a task";
  Pass(kSecondUs / 10 - 1);
  Restart();
  EXPECT_THAT(Ids(Take(9)), IsEmpty());
  EXPECT_EQ(Hint().next_us, now_us_ + 1) << "a new leader learns it from a dequeue that got nothing";
  Pass(1);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("c"));
  Pass(kSecondUs * 20);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("d", "e")) << "credit does not grow beyond the burst";
}

TEST_F(TaskLimitTest, ARateIsExactInTheLongRun) {
  std::vector<std::string> ids;
  for (int i = 0; i < 1000; ++i) ids.push_back("t" + std::to_string(i));
  Run({Enqueue(ids)});
  LimitRate(7, 1);
  Take(1);
  int taken = 0;
  for (int step = 0; step < 20'000; ++step) {  // 100 seconds
    Pass(5'000);
    taken += Take(9).tasks_size();
  }
  EXPECT_GE(taken, 660);  // with a burst of 1, up to 5 ms are lost for each task
  EXPECT_LE(taken, 700);
}

TEST_F(TaskLimitTest, ARepeatedDequeueGetsItsTasksAgainDespiteTheLimits) {
  Run({Enqueue({"a", "b"})});
  LimitRate(1, 1);
  Configure([](QueueSettings* settings) { settings->set_max_leased(1); });
  EXPECT_THAT(Ids(Take(1, "r")), ElementsAre("a"));
  EXPECT_THAT(Ids(Take(1, "r")), ElementsAre("a"));
}

TEST_F(TaskLimitTest, PrioritiesAndGroupsShareTheLimitsOfTheirQueue) {
  storage::v1::TaskToAdd low = Task("low");
  storage::v1::TaskToAdd high = Task("high");
  storage::v1::TaskToAdd grouped = Task("grouped");
  high.set_priority(9);
  grouped.set_group("g");
  Run({EnqueueTasks({low, grouped, high})});
  LimitRate(1, 2);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("high", "grouped"));
  Configure([](QueueSettings* settings) { settings->set_max_leased(2); });
  Pass(10 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), IsEmpty()) << "two tasks are leased";
}

}  // namespace
}  // namespace fila::queue::testing
