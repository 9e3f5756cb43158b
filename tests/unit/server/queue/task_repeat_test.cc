// Commands that are in the log twice, because a node repeated a client's call (rules 12 and 17).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/queue/machine/task_machine.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue {
namespace {

using storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT;
using storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE;
using storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED;
using storage::v1::LEASE_STATUS_ALREADY_DONE;
using storage::v1::LEASE_STATUS_NOT_FOUND;
using storage::v1::LEASE_STATUS_OK;
using storage::v1::LEASE_STATUS_STALE;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using namespace testing;  // NOLINT: the builders

class TaskRepeatTest : public MachineFixture {
 protected:
  static Command EnqueueBy(uint32_t call, const std::vector<storage::v1::TaskToAdd>& tasks) {
    Command command = EnqueueTasks(tasks);
    command.mutable_enqueue()->set_call(call);
    return command;
  }
};

TEST_F(TaskRepeatTest, AnEnqueueIsNoDuplicateOfItself) {
  const Command first = EnqueueBy(1, {Task("a")});
  const Command second = EnqueueBy(2, {Task("a")});
  EXPECT_THAT(Exceptions(RunOne(first)), IsEmpty());
  const CommandResult again = RunOne(first);
  ASSERT_THAT(Exceptions(again), ElementsAre(ENQUEUE_EXCEPTION_KIND_REPEATED));
  EXPECT_EQ(again.enqueue().exceptions(0).index(), 1U) << "the first receipt";
  EXPECT_THAT(Exceptions(RunOne(second)), ElementsAre(ENQUEUE_EXCEPTION_KIND_DUPLICATE));
  EXPECT_THAT(Exceptions(RunOne(second)), ElementsAre(ENQUEUE_EXCEPTION_KIND_DUPLICATE));
  EXPECT_EQ(Counts().ready, 1U);
  Restart();
  Run({Ack("a", TakeOne().token())});
  Pass(kWindowUs - 1);
  EXPECT_THAT(Exceptions(RunOne(first)), ElementsAre(ENQUEUE_EXCEPTION_KIND_REPEATED));
  EXPECT_THAT(Exceptions(RunOne(second)), ElementsAre(ENQUEUE_EXCEPTION_KIND_DUPLICATE));
}

TEST_F(TaskRepeatTest, EachTaskOfARepeatedBatchGetsItsFirstAnswer) {
  Run({EnqueueBy(1, {Task("theirs")})});
  const Command batch =
      EnqueueBy(2, {Task("a"), Task("theirs"), Task("b"), Task("a"), Task("a", "other"), DelayedTask("c", kSecondUs)});
  EXPECT_THAT(Exceptions(RunOne(batch)), ElementsAre(ENQUEUE_EXCEPTION_KIND_DUPLICATE, ENQUEUE_EXCEPTION_KIND_DUPLICATE,
                                                     ENQUEUE_EXCEPTION_KIND_CONFLICT));
  Command atomic = batch;
  atomic.mutable_enqueue()->mutable_tasks()->DeleteSubrange(4, 1);
  atomic.mutable_enqueue()->set_atomic(true);
  for (const Command& again : {atomic, atomic}) {
    EXPECT_THAT(
        Exceptions(RunOne(again)),
        ElementsAre(ENQUEUE_EXCEPTION_KIND_REPEATED, ENQUEUE_EXCEPTION_KIND_DUPLICATE, ENQUEUE_EXCEPTION_KIND_REPEATED,
                    ENQUEUE_EXCEPTION_KIND_DUPLICATE, ENQUEUE_EXCEPTION_KIND_REPEATED));
  }
}

TEST_F(TaskRepeatTest, ANackIsAlreadyDoneEvenIfTheTaskWasLeasedAgain) {
  Run({Enqueue({"a"})});
  const LeasedTaskOutcome first = TakeOne("one");
  EXPECT_EQ(Status(Nack("a", first.token())), LEASE_STATUS_OK);
  const LeasedTaskOutcome second = TakeOne("two");
  EXPECT_EQ(Status(Nack("a", first.token())), LEASE_STATUS_ALREADY_DONE);
  EXPECT_EQ(Counts().leased, 1U) << "the second lease is untouched";
  EXPECT_EQ(Status(Nack("a", second.token())), LEASE_STATUS_OK);
  TakeOne("three");
  Restart();
  EXPECT_EQ(Status(Nack("a", first.token())), LEASE_STATUS_ALREADY_DONE);
  EXPECT_EQ(Status(Nack("a", second.token())), LEASE_STATUS_ALREADY_DONE);
  EXPECT_EQ(Status(Ack("a", first.token())), LEASE_STATUS_STALE) << "it was never acknowledged";
}

TEST_F(TaskRepeatTest, ANackIsAlreadyDoneUntilTheTaskIsForgotten) {
  Run({Enqueue({"a"})});
  const LeasedTaskOutcome nacked = TakeOne();
  Run({Nack("a", nacked.token())});
  Run({Ack("a", TakeOne().token())});
  Pass(kWindowUs - 1);
  EXPECT_EQ(Status(Nack("a", nacked.token())), LEASE_STATUS_ALREADY_DONE);
  Pass(1);
  EXPECT_EQ(Status(Nack("a", nacked.token())), LEASE_STATUS_NOT_FOUND);
}

TEST_F(TaskRepeatTest, ANackThatWasTooLateStaysStale) {
  Run({Enqueue({"a"})});
  const LeasedTaskOutcome expired = TakeOne();
  Pass(30 * kSecondUs);
  EXPECT_EQ(Status(Nack("a", expired.token())), LEASE_STATUS_STALE);
  const LeasedTaskOutcome released = TakeOne();
  Run({Release("a", released.token())});
  TakeOne();
  EXPECT_EQ(Status(Nack("a", expired.token())), LEASE_STATUS_STALE);
  EXPECT_EQ(Status(Nack("a", released.token())), LEASE_STATUS_STALE);
}

TEST_F(TaskRepeatTest, ReleasesAndNacksAreRememberedSeparately) {
  Run({Enqueue({"a"})});
  const LeasedTaskOutcome released = TakeOne();
  Command release = Release("a", released.token());
  release.mutable_release()->set_by_holder(true);
  EXPECT_EQ(Status(release), LEASE_STATUS_OK);
  const LeasedTaskOutcome nacked = TakeOne();
  EXPECT_EQ(Status(release), LEASE_STATUS_ALREADY_DONE);
  EXPECT_EQ(Status(Nack("a", nacked.token())), LEASE_STATUS_OK) << "the repeat did not end the new lease";
  Run({Ack("a", TakeOne().token())});
  EXPECT_EQ(Status(release), LEASE_STATUS_ALREADY_DONE);
  EXPECT_EQ(Status(Nack("a", nacked.token())), LEASE_STATUS_ALREADY_DONE);
  EXPECT_EQ(Status(Nack("a", released.token())), LEASE_STATUS_STALE);
  EXPECT_EQ(Status(Release("a", nacked.token())), LEASE_STATUS_STALE);
}

TEST_F(TaskRepeatTest, TheNewestNacksOfATaskAreRemembered) {
  Run({Enqueue({"a"})});
  std::vector<uint64_t> tokens;
  for (size_t i = 0; i < kNacksKeptMax + 2; ++i) {
    tokens.push_back(TakeOne().token());
    Run({Nack("a", tokens.back())});
  }
  TakeOne();
  EXPECT_EQ(Status(Nack("a", tokens[1])), LEASE_STATUS_STALE);
  EXPECT_EQ(Status(Nack("a", tokens[2])), LEASE_STATUS_ALREADY_DONE);
  EXPECT_EQ(Status(Nack("a", tokens.back())), LEASE_STATUS_ALREADY_DONE);
}

TEST_F(TaskRepeatTest, ARepeatedAckWithoutATokenIsAlreadyDone) {
  Run({Enqueue({"a", "b"})});
  TakeOne("w");
  const LeasedTaskOutcome other = TakeOne("w");
  EXPECT_EQ(Status(AckByWorker("a", "w")), LEASE_STATUS_OK);
  EXPECT_EQ(Status(AckByWorker("a", "w")), LEASE_STATUS_ALREADY_DONE);
  EXPECT_EQ(Status(AckByWorker("a", "other")), LEASE_STATUS_STALE);
  EXPECT_EQ(ReadTask(table_, "q", "a")->tasks(0).worker_id(), "") << "no worker has it";
  EXPECT_EQ(Status(Ack("b", other.token())), LEASE_STATUS_OK);
  EXPECT_EQ(Status(AckByWorker("b", "w")), LEASE_STATUS_STALE) << "the ack with a token was another call";
}

TEST_F(TaskRepeatTest, AnExtensionDoesNotUndoALaterOne) {
  Run({Enqueue({"a"})});
  const LeasedTaskOutcome leased = TakeOne();
  Command brief = Extend("a", leased.token(), kSecondUs);
  brief.mutable_extend()->set_call(1);
  Command lasting = Extend("a", leased.token(), 600 * kSecondUs);
  lasting.mutable_extend()->set_call(2);
  Run({brief, lasting});
  const CommandResult again = RunOne(brief);
  EXPECT_EQ(again.update().updates(0).status(), LEASE_STATUS_OK);
  EXPECT_EQ(again.update().updates(0).deadline_us(), now_us_ + 600 * kSecondUs);
  Pass(600 * kSecondUs - 1);
  Tick();
  EXPECT_EQ(Counts().leased, 1U);
}

TEST_F(TaskRepeatTest, ARepeatedRedriveDoesNothingAndGetsTheSameAnswer) {
  Command command = Enqueue({"a", "b", "c"});
  command.mutable_enqueue()->set_max_attempts(1);
  Run({command});
  const LeaseOutcome leased = Take(3);
  for (const LeasedTaskOutcome& task : leased.tasks()) Run({Nack(task.task_id(), task.token())});
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->set_max_tasks(1);
  redrive.mutable_redrive()->set_request_id("r");
  const std::string first = RunOne(redrive).SerializeAsString();
  Restart();
  Pass(kWindowUs - 1);
  EXPECT_EQ(RunOne(redrive).SerializeAsString(), first);
  EXPECT_EQ(Counts().ready, 1U);
  EXPECT_EQ(Counts().dead, 2U);
  Command another = redrive;
  another.mutable_redrive()->set_request_id("s");
  EXPECT_EQ(RunOne(another).redrive().dead(), 1U);
  Pass(1);
  EXPECT_EQ(RunOne(redrive).redrive().dead(), 0U) << "forgotten, so it is done again";
  Run({Enqueue({"d"}, "p")});
  redrive.mutable_redrive()->set_queue("p");
  EXPECT_EQ(RunOne(redrive).redrive().redriven(), 0U) << "another queue has its own request ids";
  Pass(2 * kWindowUs);
  Tick();
  for (const auto& [key, value] : table_.rows()) EXPECT_NE(key[0], 'B') << "the requests are forgotten";
}

}  // namespace
}  // namespace fila::queue
