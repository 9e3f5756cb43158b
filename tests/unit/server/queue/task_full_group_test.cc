// The limit on a group's unfinished tasks: max_tasks_per_group, and a group's own max_tasks.
#include <gmock/gmock.h>

#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class FullGroupTest : public CustomerFixture {
 protected:
  static constexpr auto kNoRoom = storage::v1::ENQUEUE_EXCEPTION_KIND_GROUP_FULL;
  static constexpr auto kWithIt = storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED;

  void SetUp() override {
    Run({Enqueue({"creates the queue"})});
    Cancel("creates the queue");
    Limit(2);
  }
  void Limit(uint64_t tasks) {
    Configure([tasks](auto* settings) { settings->set_max_tasks_per_group(tasks); });
  }
  void LimitOne(const std::string& group, uint64_t tasks) {
    Command command = Resume(group);
    command.mutable_configure_group()->set_change_max_tasks(true);
    command.mutable_configure_group()->mutable_settings()->set_max_tasks(tasks);
    Run({command});
  }
  Command Call(const std::vector<storage::v1::TaskToAdd>& tasks, const std::string& queue = "q") {
    Command command = EnqueueTasks(tasks, queue);
    command.mutable_enqueue()->set_call(++changes_);
    return command;
  }
  Command Atomic(const std::vector<storage::v1::TaskToAdd>& tasks) {
    Command command = Call(tasks);
    command.mutable_enqueue()->set_atomic(true);
    return command;
  }
  bool Completes(const LeasedTaskOutcome& task, const std::vector<storage::v1::TaskToAdd>& next) {
    Command command;
    *command.mutable_complete()->mutable_ack() = Ack(task.task_id(), task.token()).ack();
    for (const auto& one : next) *command.mutable_complete()->add_follow_ups() = Call({one}).enqueue();
    const storage::v1::CompleteOutcome outcome = RunOne(command).complete();
    if (outcome.refused()) return false;
    for (const auto& added : outcome.added()) EXPECT_THAT(added.exceptions(), IsEmpty());
    return true;
  }
  LeasedTaskOutcome KillOne() {
    Configure([](auto* settings) { settings->set_max_attempts(1); });
    LeasedTaskOutcome task = TakeOne();
    Run({Nack(task.task_id(), task.token())});
    return task;
  }
};

TEST_F(FullGroupTest, AGroupIsCountedOverAllPrioritiesAndRefusesOnlyItsOwnTasks) {
  EXPECT_THAT(Exceptions(Add({Of("a", "1", 9), Of("a", "2"), Of("a", "3", 4), Of("b", "4")})), ElementsAre(kNoRoom));
  EXPECT_THAT(Exceptions(Add({Of("", "5", 1), Of("", "6", 1), Of("", "7", 1)})), IsEmpty());
  EXPECT_THAT(Exceptions(Add({Of("a", "2")})), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE));
  const LeasedTaskOutcome first = TakeOne();
  Restart();
  EXPECT_THAT(Exceptions(Add({Of("a", "8")})), ElementsAre(kNoRoom)) << "a leased task still counts";
  Run({Ack("1", first.token())});
  EXPECT_THAT(Exceptions(Add({Of("a", "9"), Of("a", "10")})), ElementsAre(kNoRoom));
  Purge();
  EXPECT_THAT(Exceptions(Add({Of("a", "11"), Of("a", "12")})), IsEmpty());
}

TEST_F(FullGroupTest, AGroupsOwnLimitReplacesThatOfItsQueue) {
  LimitOne("small", 1);
  LimitOne("free", 0);
  EXPECT_THAT(Exceptions(Add({Of("free", "1"), Of("free", "2"), Of("free", "3")})), IsEmpty());
  Limit(0);
  EXPECT_THAT(Exceptions(Add({Of("small", "4"), Of("small", "5")})), ElementsAre(kNoRoom));
}

class FullGroupUpgradeTest : public CustomerFixture {};

TEST_F(FullGroupUpgradeTest, OlderRulesIgnoreTheLimitAndTheirTasksCountLater) {
  rules_version_ = kApplyVersionOfFullGroups - 1;
  Add({Of("a", "1")});
  Configure([](auto* settings) { settings->set_max_tasks_per_group(1); });
  EXPECT_THAT(Exceptions(Add({Of("a", "2")})), IsEmpty());
  rules_version_ = kApplyVersionOfFullGroups;
  EXPECT_THAT(Exceptions(Add({Of("a", "3")})), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_GROUP_FULL));
}

TEST_F(FullGroupTest, ADeadLetterHasNoPlaceAndAProducerNeedsOneToBringItBack) {
  Add({Of("a", "dead"), Of("a", "2")});
  const LeasedTaskOutcome dead = KillOne();
  EXPECT_THAT(Exceptions(Add({Of("a", "3"), Of("a", "4")})), ElementsAre(kNoRoom));
  storage::v1::TaskToAdd again = Of("other", "dead");
  again.set_request(7);
  EXPECT_THAT(Exceptions(Add({again})), ElementsAre(kNoRoom)) << "it would return to its first group";
  EXPECT_FALSE(Completes(dead, {Of("a", "5")})) << "a late ack frees no place";
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->set_max_tasks(1);
  EXPECT_EQ(RunOne(redrive).redrive().redriven(), 1U) << "an operator's redrive needs none";
}

TEST_F(FullGroupTest, ARedriveToAnotherQueueNeedsAPlaceThere) {
  Run({Call({Of("a", "x")}, "to")});
  Configure([](auto* settings) { settings->set_max_tasks_per_group(1); }, "to");
  Add({Of("a", "dead")});
  KillOne();
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->add_task_ids("dead");
  redrive.mutable_redrive()->mutable_to()->set_queue("to");
  EXPECT_EQ(RunOne(redrive).redrive().refused(), 1U);
  EXPECT_EQ(Counts().dead, 1U);
}

TEST_F(FullGroupTest, ALateCopyAddsNothingThatWasRefused) {
  const Command atomic = Atomic({Of("b", "1"), Of("a", "2"), Of("a", "3", 1), Of("a", "4", 2)});
  EXPECT_THAT(Exceptions(RunOne(atomic)), ElementsAre(kWithIt, kWithIt, kWithIt, kNoRoom));
  const Command single = Call({Of("c", "5"), Of("c", "6"), Of("c", "7")});
  Run({single});
  Limit(0);
  Add({Of("a", "4", 2)});
  Run({atomic, single});
  EXPECT_THAT(Drain(), ElementsAre("4", "5", "6"));
}

TEST_F(FullGroupTest, TheAtomicPartsForOneQueueAreCountedTogether) {
  Command several;
  several.mutable_enqueue_several()->set_atomic(true);
  for (const Command& part :
       {Call({Of("a", "1"), Of("a", "2")}), Call({Of("a", "x")}, "other"), Call({Of("a", "3")})}) {
    *several.mutable_enqueue_several()->add_parts() = part.enqueue();
  }
  EXPECT_THAT(Exceptions(RunOne(several)), ElementsAre(kWithIt, kWithIt, kWithIt, kNoRoom));
  Limit(0);
  Add({Of("a", "1"), Of("a", "2"), Of("a", "3")});
  Run({several});
  EXPECT_FALSE(ReadQueue(table_, "other").has_value()) << "a late copy adds nothing there either";
}

TEST_F(FullGroupTest, AReplacementNeedsAPlaceOnlyInAnotherGroup) {
  Add({Of("a", "1"), Keyed(Of("a", "2")), Of("b", "3"), Of("b", "4")});
  Limit(1);
  EXPECT_THAT(Exceptions(Add({Keyed(Of("a", "5", 3))})), IsEmpty());
  Limit(2);
  EXPECT_THAT(Exceptions(Add({Keyed(Of("b", "6"))})), ElementsAre(kNoRoom));
  EXPECT_THAT(Exceptions(RunOne(Atomic({Keyed(Of("c", "7")), Of("a", "8"), Keyed(Of("a", "9"))}))),
              ElementsAre(kWithIt, kWithIt, kNoRoom));
  EXPECT_THAT(Exceptions(RunOne(Atomic({Keyed(Of("", "10")), Of("a", "11")}))), IsEmpty());
}

TEST_F(FullGroupTest, AFinishedTaskLeavesItsPlaceToTheNextOneEvenAboveTheLimit) {
  Add({Of("a", "1", 1), Of("a", "2"), Of("b", "3"), Of("b", "4")});
  Limit(1);
  const LeasedTaskOutcome first = TakeOne();
  EXPECT_FALSE(Completes(first, {Of("b", "5")}));
  EXPECT_FALSE(Completes(first, {Of("a", "6"), Of("a", "7")}));
  EXPECT_EQ(Counts().leased, 1U);
  EXPECT_TRUE(Completes(first, {Of("a", "8")}));
  EXPECT_EQ(Counts().ready, 4U);
}

}  // namespace
}  // namespace fila::queue::testing
