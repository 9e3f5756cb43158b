// Results, and tasks that end together with the enqueue of the next ones.
#include <gmock/gmock.h>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using storage::v1::CompleteOutcome;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class TaskCompleteTest : public MachineFixture {
 protected:
  // Ends a task of queue "q" and adds the others, each in the queue of its command.
  static Command Complete(const std::string& task_id, uint64_t token, const std::vector<Command>& follow_ups) {
    Command command;
    *command.mutable_complete()->mutable_ack() = Ack(task_id, token).ack();
    for (const Command& next : follow_ups) {
      *command.mutable_complete()->add_follow_ups() = next.enqueue();
      command.mutable_complete()->mutable_follow_ups()->rbegin()->set_call(7);
    }
    return command;
  }
  void Limit(const std::string& queue, uint64_t tasks_max) {
    Configure([&](storage::v1::QueueSettings* settings) { settings->set_max_tasks(tasks_max); }, queue);
  }
  storage::v1::TaskDetails Read(const std::string& task_id) { return ReadTask(table_, "q", task_id)->tasks(0); }
};

TEST_F(TaskCompleteTest, AResultIsKeptAsLongAsTheId) {
  Run({Enqueue({"a"})});
  Command ack = Ack("a", TakeOne().token());
  ack.mutable_ack()->mutable_leases(0)->set_result("42");
  Run({ack});
  Restart();
  EXPECT_EQ(Read("a").result(), "42");
  EXPECT_EQ(Read("a").state(), storage::v1::TASK_STATE_ENDED);
  Pass(kWindowUs);
  Tick();
  EXPECT_THAT(ReadTask(table_, "q", "a")->tasks(), IsEmpty());
}

TEST_F(TaskCompleteTest, ATaskEndsWithItsFollowUpsOnce) {
  Run({Enqueue({"a"})});
  const Command complete = Complete("a", TakeOne().token(), {Enqueue({"b"}), Enqueue({"c"}, "new")});
  const CompleteOutcome first = RunOne(complete).complete();
  EXPECT_EQ(first.status(), storage::v1::LEASE_STATUS_OK);
  EXPECT_THAT(first.added(), SizeIs(2));
  EXPECT_EQ(Read("a").state(), storage::v1::TASK_STATE_ENDED);
  EXPECT_EQ(Counts("new").ready, 1U);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b"));
  const CompleteOutcome again = RunOne(complete).complete();
  EXPECT_EQ(again.status(), storage::v1::LEASE_STATUS_ALREADY_DONE);
  EXPECT_THAT(again.added(), IsEmpty());
  Pass(kWindowUs * 2);
  EXPECT_EQ(RunOne(complete).complete().status(), storage::v1::LEASE_STATUS_NOT_FOUND);
  EXPECT_EQ(Counts("new").ready, 1U) << "a late repeat adds nothing";
}

TEST_F(TaskCompleteTest, AStaleWorkerAddsNothing) {
  Run({Enqueue({"a"})});
  const uint64_t token = TakeOne().token();
  Pass(30 * kSecondUs);
  TakeOne();
  EXPECT_EQ(RunOne(Complete("a", token, {Enqueue({"b"})})).complete().status(), storage::v1::LEASE_STATUS_STALE);
  EXPECT_EQ(Counts().ready, 0U);
}

TEST_F(TaskCompleteTest, IfOneFollowUpIsRefusedTheTaskStaysLeased) {
  Run({Enqueue({"a", "other"}), Enqueue({"x"}, "full")});
  Limit("full", 1);
  const uint64_t token = TakeOne().token();
  const Command complete = Complete("a", token, {Enqueue({"b"}), Enqueue({"c"}, "full")});
  const CompleteOutcome refused = RunOne(complete).complete();
  EXPECT_TRUE(refused.refused());
  ASSERT_THAT(refused.added(), SizeIs(2));
  EXPECT_EQ(refused.added(1).exceptions(0).kind(), storage::v1::ENQUEUE_EXCEPTION_KIND_FULL);
  EXPECT_EQ(Counts().leased, 1U);
  EXPECT_EQ(Counts().ready, 1U);
  Limit("full", 0);
  EXPECT_TRUE(RunOne(complete).complete().refused()) << "a late copy of a refused command";
  Command repeated = complete;
  for (auto& next : *repeated.mutable_complete()->mutable_follow_ups()) next.set_call(8);
  EXPECT_EQ(RunOne(repeated).complete().status(), storage::v1::LEASE_STATUS_OK);
}

TEST_F(TaskCompleteTest, AFullQueueHasRoomForWhatReplacesItsTask) {
  Run({Enqueue({"a"})});
  Limit("q", 1);
  const uint64_t token = TakeOne().token();
  EXPECT_TRUE(RunOne(Complete("a", token, {Enqueue({"b"}), Enqueue({"c"})})).complete().refused());
  EXPECT_EQ(RunOne(Complete("a", token, {Enqueue({"d"})})).complete().status(), storage::v1::LEASE_STATUS_OK);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("d"));
}

}  // namespace
}  // namespace fila::queue::testing
