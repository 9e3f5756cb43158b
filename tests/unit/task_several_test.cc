// One command that adds tasks to several queues.
#include <gmock/gmock.h>

#include "tests/unit/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

class TaskSeveralTest : public MachineFixture {
 protected:
  static constexpr auto kAborted = storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED;
  static constexpr auto kConflict = storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT;
  static constexpr auto kFull = storage::v1::ENQUEUE_EXCEPTION_KIND_FULL;
  static constexpr auto kPaused = storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED;
  static constexpr auto kRepeated = storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED;

  Command Each(const std::vector<Command>& parts) {
    Command command;
    for (const Command& part : parts) {
      *command.mutable_enqueue_several()->add_parts() = part.enqueue();
      command.mutable_enqueue_several()->mutable_parts()->rbegin()->set_call(++changes_);
    }
    return command;
  }
  Command Atomic(const std::vector<Command>& parts) {
    Command command = Each(parts);
    command.mutable_enqueue_several()->set_atomic(true);
    return command;
  }
  void Limit(uint64_t tasks_max) {
    Configure([&](storage::v1::QueueSettings* settings) { settings->set_max_tasks(tasks_max); });
  }
  bool Exists(const std::string& queue) { return ReadQueue(table_, queue).has_value(); }
};

TEST_F(TaskSeveralTest, AFullQueueRefusesOnlyItsOwnTasks) {
  Run({Enqueue({"first"})});
  Limit(2);
  const CommandResult result = RunOne(Each({Enqueue({"a", "b"}, "new"), Enqueue({"c", "d"}), Enqueue({"e"}, "new")}));
  ASSERT_THAT(Exceptions(result), ElementsAre(kFull));
  EXPECT_EQ(result.enqueue().exceptions(0).position(), 3U);
  EXPECT_EQ(Counts("new").ready, 3U);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("first", "c"));
}

TEST_F(TaskSeveralTest, AnAtomicOneCountsAllPartsOfAQueueAndCreatesNoQueueIfItIsRefused) {
  Run({Enqueue({"first"})});
  Limit(2);
  EXPECT_THAT(Exceptions(RunOne(Atomic({Enqueue({"a"}), Enqueue({"b"}, "new"), Enqueue({"c"})}))),
              ElementsAre(kAborted, kAborted, kFull));
  EXPECT_THAT(Exceptions(RunOne(Atomic({Enqueue({"b"}, "new"), EnqueueTasks({Task("first", "other")})}))),
              ElementsAre(kAborted, kConflict));
  EXPECT_FALSE(Exists("new"));
  EXPECT_EQ(Counts().ready, 1U);
  const Command fitting = Atomic({Enqueue({"a"}), Enqueue({"b"}, "new")});
  EXPECT_THAT(Exceptions(RunOne(fitting)), IsEmpty());
  EXPECT_THAT(Exceptions(RunOne(fitting)), ElementsAre(kRepeated, kRepeated)) << "a late copy";
  EXPECT_THAT(std::pair(Counts().ready, Counts("new").ready), Pair(2U, 1U));
}

TEST_F(TaskSeveralTest, ALateCopyOfARefusedOneAddsNothingEvenIfTheRefusedTaskWasAddedSince) {
  Run({Enqueue({"first"})});
  Configure([](storage::v1::QueueSettings* settings) { settings->set_enqueues_paused(true); });
  const Command refused = Atomic({Enqueue({"a"}, "new"), Enqueue({"b"})});
  EXPECT_THAT(Exceptions(RunOne(refused)), ElementsAre(kAborted, kPaused));
  Configure([](storage::v1::QueueSettings* settings) { settings->set_enqueues_paused(false); });
  Run({Enqueue({"b"})});
  Restart();
  EXPECT_THAT(Exceptions(RunOne(refused)), ElementsAre(kAborted, kPaused));
  EXPECT_FALSE(Exists("new"));
}

TEST_F(TaskSeveralTest, OlderRulesIgnoreIt) {
  rules_version_ = 6;
  EXPECT_EQ(RunOne(Each({Enqueue({"a"})})).kind_case(), CommandResult::KIND_NOT_SET);
  EXPECT_FALSE(Exists("q"));
}

}  // namespace
}  // namespace fila::queue::testing
