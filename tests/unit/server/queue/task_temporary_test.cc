// Temporary queues delete themselves, but recognise repeats for their dedup window.
#include <gmock/gmock.h>

#include "server/queue/rows/lookup.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class TaskTemporaryTest : public MachineFixture {
 protected:
  // Leaves an empty temporary queue, and returns the token of the task's lease.
  uint64_t PassThrough(const std::string& task_id) {
    Run({Temporary(Enqueue({task_id}))});
    const uint64_t token = TakeOne().token();
    Run({Ack(task_id, token)});
    return token;
  }
  // Has an entry whenever the leader would propose one.
  void Wait(int64_t seconds) {
    const int64_t until_us = now_us_ + seconds * kSecondUs;
    for (int64_t due_us = 0; (due_us = machine_->TakeHints().next_due_us) != 0 && due_us <= until_us; Tick()) {
      now_us_ = std::max(now_us_, due_us);
    }
    now_us_ = until_us;
  }
  bool Exists() { return ReadQueue(table_, "q").has_value(); }
  bool OnlyCountersAreLeft() { return table_.rows().size() == 1; }
};

TEST_F(TaskTemporaryTest, ItGoesSoonAfterItsLastTaskAndLeavesNoRows) {
  PassThrough("a");
  Wait(3);
  EXPECT_TRUE(Exists());
  Restart();
  Wait(3);
  EXPECT_FALSE(Exists());
  EXPECT_THAT(FindQueueNames(table_, "", 9), IsEmpty());
  EXPECT_THAT(Take(1).tasks(), IsEmpty());
  Wait(603);
  EXPECT_TRUE(OnlyCountersAreLeft());
  EXPECT_EQ(machine_->TakeHints().next_due_us, 0);
}

TEST_F(TaskTemporaryTest, ItStaysWhileATaskIsDelayedReadyOrLeased) {
  PassThrough("a");
  Run({EnqueueTasks({DelayedTask("b", 100 * kSecondUs)})});
  Wait(9000);
  const uint64_t token = TakeOne().token();
  Wait(20);
  EXPECT_EQ(Status(Ack("b", token)), storage::v1::LEASE_STATUS_OK);
  Wait(6);
  EXPECT_FALSE(Exists());
}

TEST_F(TaskTemporaryTest, EachTaskBeginsTheWaitAnew) {
  for (int i = 0; i < 9; ++i) {
    PassThrough(std::to_string(i));
    Wait(2);
    EXPECT_TRUE(Exists()) << i;
  }
}

TEST_F(TaskTemporaryTest, ExpiredTasksAreDroppedAndDeadOnesAfterADay) {
  storage::v1::TaskToAdd late = Task("late");
  late.set_ttl_us(10 * kSecondUs);
  Run({Temporary(EnqueueTasks({Task("rejected"), late}))});
  Command reject = Nack("rejected", TakeOne().token());
  reject.mutable_nack()->set_reject(true);
  Run({reject});
  Wait(86'399);
  EXPECT_EQ(Counts().dead, 1U);
  EXPECT_EQ(Counts().ready, 0U);
  Wait(7);
  EXPECT_FALSE(Exists());
}

TEST_F(TaskTemporaryTest, RepeatsAreRecognisedAfterItHasGone) {
  const uint64_t token = PassThrough("a");
  Wait(590);
  EXPECT_EQ(Status(Ack("a", token)), storage::v1::LEASE_STATUS_ALREADY_DONE);
  Command conflict = Temporary(EnqueueTasks({Task("b"), Task("a", "other")}));
  conflict.mutable_enqueue()->set_atomic(true);
  EXPECT_THAT(Exceptions(RunOne(conflict)),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED, storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT));
  EXPECT_FALSE(Exists());
  EXPECT_THAT(Exceptions(RunOne(Temporary(Enqueue({"a"})))),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE));
  EXPECT_THAT(Take(1).tasks(), IsEmpty());
  Wait(6);
  EXPECT_FALSE(Exists());
  Wait(603);
  EXPECT_TRUE(OnlyCountersAreLeft());
}

TEST_F(TaskTemporaryTest, ItsNextTaskWakesDequeuesAndOutlastsThePlanToForgetTheQueue) {
  PassThrough("a");
  const uint32_t number = Counts().number;
  Wait(6);
  Run({Temporary(Enqueue({"b"}))});
  const Hints hints = machine_->TakeHints();
  ASSERT_EQ(hints.ready.size(), 1U);
  EXPECT_EQ(hints.ready[0].queue, "q");
  EXPECT_EQ(hints.ready[0].ready, 1U);
  EXPECT_EQ(Counts().number, number) << "a client that calls now and then must not use up the numbers";
  Wait(9000);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b"));
}

TEST_F(TaskTemporaryTest, OnlyTheEnqueueThatCreatesAQueueDecides) {
  PassThrough("a");
  Wait(6);
  Run({Enqueue({"b"})});
  Run({Ack("b", TakeOne().token())});
  PassThrough("c");
  Wait(9000);
  ASSERT_TRUE(Exists());
  EXPECT_FALSE(Counts().settings.drop_expired());
}

TEST_F(TaskTemporaryTest, OlderRulesCreateAnOrdinaryQueue) {
  const std::string batch = BatchOf({Temporary(Enqueue({"a"}))}, kApplyVersionOfTemporaryQueues - 1);
  machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, batch), Results::kNone);
  Run({Enqueue({"a"}, "plain")});
  EXPECT_EQ(Counts().settings.SerializeAsString(), Counts("plain").settings.SerializeAsString());
}

TEST_F(TaskTemporaryTest, AChangeOfItsSettingsMakesItOrdinary) {
  PassThrough("a");
  Configure([](auto* settings) { settings->set_deliveries_paused(true); });
  Wait(9000);
  EXPECT_TRUE(Exists());
}

TEST_F(TaskTemporaryTest, CreatingItMakesItTheQueueThatWasAskedFor) {
  PassThrough("a");
  Command create;
  create.mutable_configure_queue()->set_queue("q");
  create.mutable_configure_queue()->set_create(true);
  create.mutable_configure_queue()->mutable_settings()->set_max_attempts(7);
  for (int copy = 0; copy < 2; ++copy) EXPECT_EQ(RunOne(create).queue().status(), storage::v1::QUEUE_STATUS_OK);
  Wait(9000);
  ASSERT_TRUE(Exists());
  EXPECT_EQ(Counts().settings.max_attempts(), 7U);
  EXPECT_FALSE(Counts().settings.drop_expired());
}

TEST_F(TaskTemporaryTest, ItCanBeDeletedWhileItWaitsToGo) {
  PassThrough("a");
  Command remove;
  remove.mutable_delete_queue()->set_queue("q");
  remove.mutable_delete_queue()->set_number(Counts().number);
  Run({remove});
  Wait(600);
  EXPECT_TRUE(OnlyCountersAreLeft());
}

TEST_F(TaskTemporaryTest, AfterAPurgeItWaitsForTheSweep) {
  std::vector<std::string> task_ids;
  for (int i = 0; i < 600; ++i) task_ids.push_back(std::to_string(i));
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  Run({Temporary(Enqueue(task_ids)), purge});
  Pass(6 * kSecondUs);
  Tick();
  EXPECT_TRUE(Exists());
  Wait(7);
  EXPECT_FALSE(Exists());
  Wait(603);
  EXPECT_TRUE(OnlyCountersAreLeft());
}

}  // namespace
}  // namespace fila::queue::testing
