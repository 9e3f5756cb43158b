// What a delivery saves for the next one.
#include <gtest/gtest.h>

#include <string>

#include "server/queue/machine/task_machine.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue {
namespace {

using storage::v1::LEASE_STATUS_OK;
using storage::v1::LEASE_STATUS_STALE;
using namespace testing;  // NOLINT: the builders

class TaskCheckpointTest : public MachineFixture {
 protected:
  static Command Save(const LeasedTaskOutcome& task, const std::string& checkpoint, uint32_t call = 0) {
    Command command = Extend(task.task_id(), task.token(), 30 * kSecondUs);
    command.mutable_extend()->set_call(call);
    command.mutable_extend()->mutable_leases(0)->set_checkpoint(checkpoint);
    return command;
  }
  static Command NackWith(const LeasedTaskOutcome& task, const std::string& checkpoint) {
    Command command = Nack(task.task_id(), task.token());
    command.mutable_nack()->mutable_leases(0)->set_checkpoint(checkpoint);
    return command;
  }
  LeasedTaskOutcome AddAndTake() {
    Run({Enqueue({"a"})});
    return TakeOne();
  }
  std::string Shown() { return ReadTask(table_, "q", "a")->tasks(0).checkpoint(); }
};

TEST_F(TaskCheckpointTest, ItOutlastsAnExpiredLeaseAndOnlyTheNewHolderCanChangeIt) {
  const std::string binary("7\0\xff", 3);
  const LeasedTaskOutcome first = AddAndTake();
  EXPECT_EQ(Status(Save(first, binary)), LEASE_STATUS_OK);
  Pass(30 * kSecondUs);
  Restart();
  EXPECT_EQ(TakeOne().checkpoint(), binary);
  EXPECT_EQ(Status(Save(first, "late")), LEASE_STATUS_STALE);
  EXPECT_EQ(Status(NackWith(first, "late")), LEASE_STATUS_STALE);
  EXPECT_EQ(Shown(), binary);
}

TEST_F(TaskCheckpointTest, EachKindOfNackSavesIt) {
  Run({NackWith(AddAndTake(), "failed")});
  LeasedTaskOutcome task = TakeOne();
  EXPECT_EQ(task.checkpoint(), "failed");
  Command snooze = NackWith(task, "snoozed");
  snooze.mutable_nack()->set_snooze(true);
  Run({snooze});
  task = TakeOne();
  EXPECT_EQ(task.checkpoint(), "snoozed");
  Command release = Release("a", task.token());
  release.mutable_release()->mutable_leases(0)->set_checkpoint("released");
  Run({release});
  EXPECT_EQ(TakeOne().checkpoint(), "released");
}

TEST_F(TaskCheckpointTest, AnAbsentOneChangesNothingAndAnEmptyOneRemovesIt) {
  const LeasedTaskOutcome task = AddAndTake();
  Run({Save(task, "1"), Extend("a", task.token(), kSecondUs), Nack("a", task.token())});
  EXPECT_EQ(Shown(), "1");
  Run({Save(TakeOne(), "")});
  EXPECT_EQ(Shown(), "");
}

TEST_F(TaskCheckpointTest, ALateCopyOfACallDoesNotBringBackAnOlderOne) {
  const LeasedTaskOutcome task = AddAndTake();
  Run({Save(task, "1", 1), Save(task, "2", 2), Save(task, "1", 1)});
  EXPECT_EQ(Shown(), "2");
}

TEST_F(TaskCheckpointTest, NumbersOrderTheCallsOfOneLease) {
  const auto save = [this](const LeasedTaskOutcome& task, const std::string& checkpoint, uint64_t number) {
    Command command = Save(task, checkpoint);
    command.mutable_extend()->mutable_leases(0)->set_checkpoint_number(number);
    EXPECT_EQ(Status(command), LEASE_STATUS_OK);
    return Shown();
  };
  const LeasedTaskOutcome first = AddAndTake();
  EXPECT_EQ(save(first, "new", 5), "new");
  EXPECT_EQ(save(first, "old", 2), "new");
  EXPECT_EQ(save(first, "", 6), "");
  EXPECT_EQ(save(first, "new", 5), "");
  EXPECT_EQ(save(first, "without a number", 0), "without a number");
  EXPECT_EQ(save(first, "new", 5), "without a number");
  Run({Nack("a", first.token())});
  EXPECT_EQ(save(TakeOne(), "of the next lease", 1), "of the next lease");
}

TEST_F(TaskCheckpointTest, AnEndedTaskKeepsNone) {
  const LeasedTaskOutcome task = AddAndTake();
  Run({Save(task, "a cursor"), Ack("a", task.token())});
  std::string key, row;
  ASSERT_TRUE(table_.Get(TaskKey(1, "a", &key), &row));
  EXPECT_EQ(DecodeTask(row).checkpoint, "");
}

TEST_F(TaskCheckpointTest, ItCountsTowardsTheBytesOfADequeue) {
  Run({Enqueue({"a", "b", "c"})});
  const LeaseOutcome all = Take(3);
  for (const LeasedTaskOutcome& task : all.tasks()) Run({NackWith(task, std::string(4096, 'c'))});
  Command lease = LeaseUpTo(3);
  lease.mutable_lease()->set_max_bytes(10'000);
  EXPECT_EQ(RunOne(lease).lease().tasks_size(), 2);
}

TEST_F(TaskCheckpointTest, OlderRulesIgnoreIt) {
  rules_version_ = kApplyVersionOfCheckpoints - 1;
  EXPECT_EQ(Status(Save(AddAndTake(), "1")), LEASE_STATUS_OK);
  EXPECT_EQ(Shown(), "");
}

}  // namespace
}  // namespace fila::queue
