// Priorities, groups that take turns, ordered groups, and tasks that expire; alone and in combination.
#include <gmock/gmock.h>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class TaskOrderTest : public MachineFixture {
 protected:
  static storage::v1::TaskToAdd In(const std::string& group, const std::string& task_id, uint32_t priority = 0) {
    storage::v1::TaskToAdd task = Task(task_id);
    task.set_group(group);
    task.set_priority(priority);
    return task;
  }
  static storage::v1::TaskToAdd Expiring(storage::v1::TaskToAdd task, int64_t ttl_us) {
    task.set_ttl_us(ttl_us);
    return task;
  }
  void OrderGroups() {
    Configure([](storage::v1::QueueSettings* settings) { settings->set_ordered_groups(true); });
  }
  void Finish(const LeaseOutcome& leases) {
    for (const LeasedTaskOutcome& task : leases.tasks()) {
      EXPECT_EQ(Status(Ack(task.task_id(), task.token())), storage::v1::LEASE_STATUS_OK);
    }
  }
  void ExpectNoRowsLeft() {
    Pass(kWindowUs);
    Tick();
    Tick();
    for (const auto& [key, value] : table_.rows()) {
      EXPECT_NE(std::string("MCQNS").find(key.front()), std::string::npos) << key.front() << " has a row left";
    }
  }
};

TEST_F(TaskOrderTest, HigherPrioritiesComeFirstAndEqualOnesInTheirOrder) {
  Run({EnqueueTasks({In("", "a"), In("", "b", 5), In("", "c", 9), In("", "d", 5), In("", "e")})});
  const LeaseOutcome first = Take(2);
  EXPECT_THAT(Ids(first), ElementsAre("c", "b"));
  Run({Nack("b", first.tasks(1).token()), EnqueueTasks({In("", "f", 9)})});
  const LeaseOutcome rest = Take(9);
  EXPECT_THAT(Ids(rest), ElementsAre("f", "b", "d", "a", "e")) << "a retried task keeps its place";
  Finish(rest);
  Run({Ack("c", first.tasks(0).token())});
  ExpectNoRowsLeft();
}

TEST_F(TaskOrderTest, GroupsTakeTurns) {
  std::vector<storage::v1::TaskToAdd> tasks;
  for (int i = 0; i < 30; ++i) tasks.push_back(In("big", "big" + std::to_string(i)));
  tasks.push_back(In("small", "small0"));
  tasks.push_back(In("small", "small1"));
  tasks.push_back(Task("none0"));
  tasks.push_back(Task("none1"));
  Run({EnqueueTasks(tasks)});
  const std::vector<std::string> ids = Ids(Take(6));
  EXPECT_THAT(ids, ::testing::UnorderedElementsAre("big0", "big1", "small0", "small1", "none0", "none1"));
  EXPECT_THAT(Ids(Take(2)), ElementsAre("big2", "big3"));
  Run({EnqueueTasks({In("small", "small2")})});
  std::vector<std::string> next;
  for (int i = 0; i < 2; ++i) next.push_back(TakeOne().task_id());
  EXPECT_THAT(next, ::testing::UnorderedElementsAre("big4", "small2")) << "one call or several make no difference";
}

TEST_F(TaskOrderTest, AnOrderedGroupDoesOneTaskAtATime) {
  Run({EnqueueTasks({In("g", "a"), In("g", "b"), In("h", "x")})});
  OrderGroups();
  const LeaseOutcome first = Take(9);
  EXPECT_THAT(Ids(first), ElementsAre("a", "x"));
  EXPECT_THAT(Take(9).tasks(), IsEmpty());
  Run({Nack("a", first.tasks(0).token(), 5 * kSecondUs)});
  EXPECT_THAT(Take(9).tasks(), IsEmpty()) << "a retried task comes before its successors";
  Pass(5 * kSecondUs);
  const LeaseOutcome again = Take(9);
  EXPECT_THAT(Ids(again), ElementsAre("a"));
  Finish(again);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b"));
}

TEST_F(TaskOrderTest, ADeadOrCancelledTaskLetsItsGroupContinue) {
  Run({EnqueueTasks({In("g", "a"), In("g", "b"), In("g", "c")})});
  OrderGroups();
  Configure([](storage::v1::QueueSettings* settings) { settings->set_max_attempts(1); });
  Run({Nack("a", TakeOne().token())});
  EXPECT_EQ(Counts().dead, 1U);
  EXPECT_EQ(TakeOne().task_id(), "b");
  Command cancel;
  cancel.mutable_cancel()->set_queue("q");
  cancel.mutable_cancel()->add_tasks()->set_task_id("b");
  cancel.mutable_cancel()->mutable_tasks(0)->set_place(2);
  EXPECT_EQ(RunOne(cancel).tasks().changed(), 1U);
  EXPECT_EQ(TakeOne().task_id(), "c");
}

TEST_F(TaskOrderTest, AnOrderedGroupIsOneGroupInAllPriorities) {
  Run({EnqueueTasks({In("g", "low"), In("g", "high", 9), In("h", "other", 3)})});
  OrderGroups();
  const LeaseOutcome first = Take(9);
  EXPECT_THAT(Ids(first), ElementsAre("high", "other"));
  EXPECT_THAT(Take(9).tasks(), IsEmpty());
  EXPECT_EQ(Counts().oldest_ready_enqueued_us, kStartUs) << "a task that waits for its group gets older";
  Finish(first);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("low"));
}

// So the group's other lanes don't wait until no task of the first is leased, which can take for ever.
TEST_F(TaskOrderTest, UnderOlderRulesAGroupThatIsNoLongerOrderedGoesOnWhenItsTaskEnds) {
  rules_version_ = kApplyVersionOfFreedLanes - 1;
  Run({EnqueueTasks({In("g", "a")})});
  OrderGroups();
  const LeaseOutcome a = Take(1);
  Run({EnqueueTasks({In("g", "b"), In("g", "high", 9)})});
  Configure([](storage::v1::QueueSettings* settings) { settings->set_ordered_groups(false); });
  Run({EnqueueTasks({In("g", "c")})});
  const LeaseOutcome b = Take(1);
  EXPECT_THAT(Ids(b), ElementsAre("b"));
  Finish(a);
  EXPECT_THAT(Ids(Take(1)), ElementsAre("high"));
}

// What is due is handled by the rules that the batch names, also by a node that has applied no other batch.
TEST_F(TaskOrderTest, ANodeThatWasRestartedHandlesWhatIsDueLikeTheOthers) {
  rules_version_ = kApplyVersionOfFreedLanes - 1;
  Run({EnqueueTasks({In("g", "a")})});
  OrderGroups();
  Run({LeaseUpTo(1, "", "w", kSecondUs), EnqueueTasks({In("g", "b"), In("g", "high", 9)})});
  Configure([](storage::v1::QueueSettings* settings) { settings->set_ordered_groups(false); });
  Run({EnqueueTasks({In("g", "c")})});
  EXPECT_THAT(Ids(Take(1)), ElementsAre("b"));
  Restart();
  Pass(kSecondUs);
  Tick();
  EXPECT_THAT(Ids(Take(1)), ElementsAre("high"));
}

TEST_F(TaskOrderTest, ManyTurnsSurviveARestart) {
  std::vector<storage::v1::TaskToAdd> tasks;
  for (int i = 0; i < 20; ++i) tasks.push_back(In("g" + std::to_string(i), std::to_string(i)));
  Run({EnqueueTasks(tasks)});
  for (int i = 0; i < 20; ++i) {
    if (i % 7 == 3) Restart();
    if (i == 10) Run({EnqueueTasks({In("late", "20")})});
    EXPECT_THAT(Ids(Take(1)), ElementsAre(std::to_string(i)));
  }
  EXPECT_THAT(Ids(Take(9)), ElementsAre("20"));
  EXPECT_THAT(Take(9).tasks(), IsEmpty());
  Run({EnqueueTasks({In("late", "21")})});
  EXPECT_THAT(Ids(Take(9)), ElementsAre("21"));
}

// With a group for each customer or order, a cluster needs billions of lanes.
TEST_F(TaskOrderTest, LanesCanBeMadeForEver) {
  Run({EnqueueTasks({In("first", "a")})});
  std::string key;
  std::string bytes;
  ASSERT_TRUE(table_.Get(KindKey(RowKind::kMeta, &key), &bytes));
  MetaRow meta = DecodeMeta(bytes);
  EXPECT_EQ(meta.lanes_made, 1U);
  meta.lanes_made = kLanesFrom - 1;
  bytes.clear();
  Encode(meta, &bytes);
  table_.Put(key, bytes);
  Restart();
  Run({EnqueueTasks({In("last", "b")}), EnqueueTasks({In("again", "c")}), EnqueueTasks({In("again", "d")})});
  Restart();
  const LeaseOutcome taken = Take(9);
  EXPECT_THAT(Ids(taken), ElementsAre("a", "b", "c", "d")) << "no two groups share a lane";
  Finish(taken);
  ExpectNoRowsLeft();
}

TEST_F(TaskOrderTest, ATaskIsNotDeliveredAfterItsTtl) {
  Run({EnqueueTasks({Expiring(Task("plain"), kSecondUs), Expiring(In("g", "grouped", 2), kSecondUs),
                     Expiring(DelayedTask("delayed", 60 * kSecondUs), kSecondUs), Task("stays")})});
  Pass(kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("stays"));
  EXPECT_EQ(Counts().dead, 3U);
  const auto task = ReadTask(table_, "q", "plain")->tasks(0);
  EXPECT_EQ(task.attempts(0).end(), storage::v1::ATTEMPT_END_TOO_LATE);
  EXPECT_EQ(task.payload(), "x");
  EXPECT_EQ(machine_->TakeHints().counts.too_late, 3U);
}

TEST_F(TaskOrderTest, ARunningLeaseOutlivesTheTtlButItsTaskDoesNotComeBack) {
  Run({EnqueueTasks({Expiring(Task("a"), kSecondUs), Expiring(Task("b"), kSecondUs)})});
  const LeaseOutcome leases = Take(2);
  Pass(2 * kSecondUs);
  EXPECT_EQ(Status(Ack("a", leases.tasks(0).token())), storage::v1::LEASE_STATUS_OK);
  Run({Nack("b", leases.tasks(1).token())});
  EXPECT_EQ(Counts().dead, 1U);
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->set_max_tasks(1);
  Run({redrive});
  Pass(9 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b")) << "a redriven task no longer expires";
}

TEST_F(TaskOrderTest, ExpiredTasksAndOldDeadLettersCanBeDropped) {
  Run({Enqueue({"old"})});
  Configure([](storage::v1::QueueSettings* settings) {
    settings->set_default_ttl_us(kSecondUs);
    settings->set_dead_retention_us(10 * kSecondUs);
    settings->set_max_attempts(1);
  });
  Run({Nack("old", TakeOne().token()), Enqueue({"new"})});
  Pass(kSecondUs);
  Tick();
  EXPECT_EQ(Counts().dead, 2U);
  Pass(9 * kSecondUs);
  Tick();
  EXPECT_EQ(Counts().dead, 1U);
  Configure([](storage::v1::QueueSettings* settings) { settings->set_drop_expired(true); });
  Run({Enqueue({"dropped"})});
  Pass(kSecondUs);
  Tick();
  EXPECT_EQ(Counts().dead, 0U);
  EXPECT_EQ(ReadTask(table_, "q", "dropped")->tasks(0).state(), storage::v1::TASK_STATE_CANCELLED);
  ExpectNoRowsLeft();
  Run({Enqueue({"leased"})});
  EXPECT_EQ(TakeOne().task_id(), "leased");
  Pass(30 * kSecondUs);
  Tick();
  EXPECT_THAT(machine_->TakeHints().requeued, IsEmpty()) << "it is not there any more";
}

TEST_F(TaskOrderTest, ASingleExpiredTaskIsDroppedAfterItsRetention) {
  Run({Enqueue({"first"})});
  Run({Ack("first", TakeOne().token())});
  Configure([](storage::v1::QueueSettings* settings) { settings->set_dead_retention_us(3 * kSecondUs); });
  Run({EnqueueTasks({Expiring(Task("a"), kSecondUs)})});
  Pass(kSecondUs);
  Tick();
  EXPECT_EQ(Counts().dead, 1U);
  EXPECT_EQ(machine_->TakeHints().next_due_us, now_us_ + 3 * kSecondUs) << "nothing else would wake the node";
  Pass(3 * kSecondUs);
  Tick();
  EXPECT_EQ(Counts().dead, 0U);
}

TEST_F(TaskOrderTest, MoreExpiredTasksThanOneBatchHandlesAreNotDelivered) {
  std::vector<storage::v1::TaskToAdd> tasks;
  for (int i = 0; i < kDueRowsPerBatchMax + 10; ++i) {
    tasks.push_back(Expiring(Task("t" + std::to_string(i)), kSecondUs));
  }
  Run({EnqueueTasks(tasks), Enqueue({"fresh"})});
  Pass(kSecondUs);
  Take(5);
  EXPECT_EQ(Counts().leased, 0U);
  EXPECT_THAT(Ids(Take(20)), ElementsAre("fresh"));
}

TEST_F(TaskOrderTest, APurgeClearsAllLanes) {
  Run({EnqueueTasks({In("g", "a"), In("g", "b"), Expiring(In("", "c", 7), kSecondUs)})});
  OrderGroups();
  Take(1);
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  purge.mutable_purge_queue()->set_request_id("p");
  EXPECT_EQ(RunOne(purge).queue().removed(), 3U);
  Run({EnqueueTasks({In("g", "d")})});
  const LeaseOutcome leases = Take(9);
  EXPECT_THAT(Ids(leases), ElementsAre("d")) << "the lease that was purged does not hold up its group";
  Pass(10'000);
  Tick();
  Finish(leases);
  ExpectNoRowsLeft();
}

TEST_F(TaskOrderTest, TheOrderSurvivesARestart) {
  Run({EnqueueTasks({In("g", "a"), In("g", "b"), In("h", "c", 4)})});
  OrderGroups();
  EXPECT_EQ(TakeOne().task_id(), "c");
  EXPECT_EQ(TakeOne().task_id(), "a");
  Restart();
  EXPECT_THAT(Take(9).tasks(), IsEmpty());
  Run({Ack("a", 2)});
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b"));
}

}  // namespace
}  // namespace fila::queue::testing
