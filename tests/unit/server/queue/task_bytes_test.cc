// The payloads that one entry reads or copies are bounded (rule 18).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/queue/machine/task_machine.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue {
namespace {

using namespace testing;  // NOLINT: the builders

class TaskBytesTest : public MachineFixture {
 protected:
  // Tasks "0", "1", … of 1 MiB.
  void AddLarge(int tasks) {
    for (int i = 0; i < tasks; ++i) Run({EnqueueTasks({Task(std::to_string(i), std::string(1 << 20, 'x'))})});
  }
  // For each lease, how many tasks it got; -1 if it was put off.
  static std::vector<int> Leased(const std::vector<CommandResult>& results) {
    std::vector<int> leased;
    leased.reserve(results.size());
    for (const CommandResult& one : results) leased.push_back(one.lease().put_off() ? -1 : one.lease().tasks_size());
    return leased;
  }
};

TEST_F(TaskBytesTest, AnEntryPutsOffLargeLeasesButNotSmallOnes) {
  AddLarge(8);
  Run({Enqueue({"small"}, "other")});
  EXPECT_THAT(Leased(Run({LeaseUpTo(2), LeaseUpTo(2), LeaseUpTo(2), LeaseUpTo(9, "", "w", kSecondUs, "other")})),
              ::testing::ElementsAre(2, 2, -1, 1));
  EXPECT_THAT(Ids(Take(2)), ::testing::ElementsAre("4", "5"));
}

TEST_F(TaskBytesTest, RepeatsOfALeaseCountToo) {
  AddLarge(2);
  const Command lease = LeaseUpTo(2, "request");
  EXPECT_THAT(Leased(Run({lease, lease, lease})), ::testing::ElementsAre(2, 2, -1));
}

TEST_F(TaskBytesTest, ManySmallTasksBehindLargeOnesDontLiftTheBound) {
  AddLarge(14);
  for (int i = 0; i < 100; ++i) Run({Enqueue({"small-" + std::to_string(i)})});
  const std::vector<int> leased = Leased(Run(std::vector<Command>(14, LeaseUpTo(1))));
  EXPECT_EQ(std::count(leased.begin(), leased.end(), 1), 12);
  EXPECT_EQ(leased.back(), -1);
}

}  // namespace
}  // namespace fila::queue
