// One command that adds tasks to several queues.
#include <gmock/gmock.h>

#include <random>

#include "tests/unit/server/queue/machine_fixture.h"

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

TEST_F(TaskSeveralTest, ATaskThatAnAtomicOneNamesInTwoPartsTakesOnePlace) {
  rules_version_ = 7;
  Run({Enqueue({"first"})});
  Limit(2);
  const std::vector<Command> parts = {Enqueue({"a"}), Enqueue({"b"}, "new"), Enqueue({"a"})};
  EXPECT_THAT(Exceptions(RunOne(Atomic(parts))), ElementsAre(kAborted, kAborted, kFull)) << "as in 0.4.0";
  rules_version_ = 8;
  EXPECT_THAT(Exceptions(RunOne(Atomic(parts))), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE));
}

TEST_F(TaskSeveralTest, AnAtomicOneAddsAllOrNoneInAnyMixOfRepeatsKeysSetsAndLimits) {
  Command open;
  open.mutable_change_set()->set_name("s");
  open.mutable_change_set()->mutable_open()->set_abandon_after_us(kWindowUs);
  *open.mutable_change_set()->mutable_open()->mutable_follow_up() = Enqueue({""}).enqueue();
  Run({open});
  std::mt19937 random(1);
  const auto refuses = [](const CommandResult& result) {
    return std::ranges::any_of(Exceptions(result),
                               [](auto kind) { return kind != storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE; });
  };
  for (int round = 0; round < 400; ++round) {
    const std::string queue = std::to_string(round);
    const std::string twin = queue + "-twin";
    const uint64_t tasks_max = random() % 5;
    for (const std::string& name : {queue, twin}) {
      Run({EnqueueTasks({Task("0", "")}, name)});
      Configure(
          [&](auto* settings) {
            settings->set_max_tasks(tasks_max);
            settings->set_max_bytes(60);
          },
          name);
    }
    std::vector<Command> parts;
    std::vector<Command> twin_parts;
    for (int part = 0; part < 5; ++part) {
      const size_t number = random() % 5;
      storage::v1::TaskToAdd task = Task(std::to_string(number), std::string(10 * number, 'x'));
      const size_t kind = random() % 6;
      if (kind == 0) task.set_set("s");
      if (kind > 2) task.set_replace_key("k");
      parts.push_back(EnqueueTasks({task}, queue));
      twin_parts.push_back(EnqueueTasks({task}, twin));
    }
    const CommandResult result = RunOne(Atomic(parts));
    const bool twin_refuses = refuses(RunOne(Each(twin_parts)));
    ASSERT_EQ(Counts(queue).added, refuses(result) ? 1 : Counts(twin).added) << round;
    ASSERT_EQ(refuses(result), twin_refuses) << round;
  }
}

TEST_F(TaskSeveralTest, AWarningCountsItsPositionThroughAllParts) {
  storage::v1::TaskToAdd late = DelayedTask("late", kSecondUs);
  late.set_ttl_us(kSecondUs);
  const CommandResult result = RunOne(Each({Enqueue({"a", "b"}, "new"), EnqueueTasks({Task("c"), late})}));
  ASSERT_EQ(result.enqueue().warnings_size(), 1);
  EXPECT_EQ(result.enqueue().warnings(0).position(), 3U);
}

TEST_F(TaskSeveralTest, OlderRulesIgnoreIt) {
  rules_version_ = 6;
  EXPECT_EQ(RunOne(Each({Enqueue({"a"})})).kind_case(), CommandResult::KIND_NOT_SET);
  EXPECT_FALSE(Exists("q"));
}

}  // namespace
}  // namespace fila::queue::testing
