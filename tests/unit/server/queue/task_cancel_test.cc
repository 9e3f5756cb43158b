// Cancelling tasks in every state, and running delayed ones at once.
#include <gmock/gmock.h>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class TaskCancelTest : public MachineFixture {
 protected:
  // As an operator sees the task now.
  storage::v1::SeenTask See(const std::string& task_id) {
    const auto page = ReadTask(table_, "q", task_id);
    storage::v1::SeenTask seen;
    seen.set_task_id(task_id);
    if (page->tasks().empty()) return seen;
    seen.set_place(page->tasks(0).place());
    seen.set_due_us(page->tasks(0).due_us());
    return seen;
  }
  static Command CancelSeen(const storage::v1::SeenTask& seen) {
    Command command;
    command.mutable_cancel()->set_queue("q");
    *command.mutable_cancel()->add_tasks() = seen;
    return command;
  }
  uint64_t Cancel(const std::string& task_id) { return RunOne(CancelSeen(See(task_id))).tasks().changed(); }
  storage::v1::TaskState StateOfTask(const std::string& task_id) {
    return ReadTask(table_, "q", task_id)->tasks(0).state();
  }
};

TEST_F(TaskCancelTest, ATaskInAnyStateIsNeverDeliveredAgain) {
  Run({Enqueue({"leased", "returned", "dead", "ready"}), EnqueueTasks({DelayedTask("delayed", kSecondUs)})});
  Command limit;
  limit.mutable_configure_queue()->set_queue("q");
  limit.mutable_configure_queue()->mutable_settings()->set_max_attempts(1);
  const LeaseOutcome leases = Take(3);
  Run({Release("returned", leases.tasks(1).token()), limit, Nack("dead", leases.tasks(2).token())});
  ASSERT_EQ(Counts().dead, 1U);
  for (const char* task : {"leased", "returned", "dead", "ready", "delayed"}) {
    EXPECT_EQ(Cancel(task), 1U) << task;
    EXPECT_EQ(StateOfTask(task), storage::v1::TASK_STATE_CANCELLED) << task;
    EXPECT_EQ(Cancel(task), 1U) << "a copy of the command, after the leader died, gives the same answer";
  }
  EXPECT_EQ(machine_->TakeHints().counts.cancelled, 5U);
  EXPECT_EQ(machine_->task_count(), 0U);
  Pass(60 * kSecondUs);
  EXPECT_THAT(Take(10).tasks(), IsEmpty());
  EXPECT_EQ(Status(Ack("leased", leases.tasks(0).token())), storage::v1::LEASE_STATUS_STALE);
}

TEST_F(TaskCancelTest, TheOthersKeepTheirOrder) {
  Run({Enqueue({"a", "b", "c", "d"})});
  Run({Release("a", TakeOne().token())});
  Cancel("a");
  Cancel("c");
  EXPECT_THAT(Ids(Take(10)), ElementsAre("b", "d"));
}

TEST_F(TaskCancelTest, WithoutARequestIdTheIdStaysTakenUntilTheDedupWindowEnds) {
  Run({Enqueue({"a"})});
  Cancel("a");
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"a"}))), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ID_CANCELLED));
  Pass(kWindowUs);
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"a"}))), IsEmpty());
  EXPECT_EQ(TakeOne().task_id(), "a");
}

TEST_F(TaskCancelTest, ATaskThatHasChangedIsLeftAlone) {
  Run({Enqueue({"a"})});
  Command only_ready = CancelSeen(See("a"));
  only_ready.mutable_cancel()->add_states(storage::v1::TASK_STATE_READY);
  TakeOne();
  EXPECT_EQ(RunOne(only_ready).tasks().changed(), 0U) << "it is leased now";
  Command another = CancelSeen(See("a"));
  another.mutable_cancel()->mutable_tasks(0)->set_place(99);
  EXPECT_EQ(RunOne(another).tasks().changed(), 0U) << "another task had this id";
  EXPECT_EQ(Counts().leased, 1U);
}

TEST_F(TaskCancelTest, ADelayedTaskIsReadyAtOnceAndNotTwice) {
  Run({EnqueueTasks({DelayedTask("a", 60 * kSecondUs)}), Enqueue({"b"})});
  Command run;
  run.mutable_run()->set_queue("q");
  *run.mutable_run()->add_tasks() = See("a");
  EXPECT_EQ(RunOne(run).tasks().changed(), 1U);
  EXPECT_THAT(Ids(Take(10)), ElementsAre("a", "b")) << "it keeps its place";
  EXPECT_EQ(RunOne(run).tasks().changed(), 1U) << "a late copy of the command gets the same answer";
  EXPECT_EQ(Counts().leased, 2U) << "but does nothing";
  Pass(60 * kSecondUs);
  Tick();
  EXPECT_EQ(Counts().ready, 2U) << "the leases have expired, and the old delay is forgotten";
}

TEST_F(TaskCancelTest, CancelledTasksLeaveNothingButTheirIds) {
  const storage::v1::TaskToAdd large = Task("large", std::string(kLineContentBytesMax + 1, 'x'));
  Run({EnqueueTasks({large, Task("a"), DelayedTask("b", kSecondUs)})});
  for (const char* task : {"large", "a", "b"}) Cancel(task);
  Pass(kWindowUs);
  Tick();
  for (const auto& [key, value] : table_.rows()) EXPECT_NE(std::string("MCQNS").find(key[0]), std::string::npos) << key;
}

}  // namespace
}  // namespace fila::queue::testing
