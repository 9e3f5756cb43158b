// The search for a failing or a full group among many.
#include "server/queue/views/group_search.h"

#include <string>
#include <vector>

#include "server/queue/rows/meter.h"
#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

class GroupSearchTest : public CustomerFixture {
 protected:
  // An empty `group` gives each task its own.
  void AddSome(const std::string& group, int count, uint32_t priority = 0) {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (int i = 0; i < count; ++i) {
      const std::string task_id = std::to_string(++added_);
      tasks.push_back(Of(group.empty() ? task_id : group, task_id, priority));
    }
    Add(tasks);
  }
  void FailAll() {
    const LeaseOutcome taken = Take(1000);
    for (const LeasedTaskOutcome& task : taken.tasks()) Run({Nack(task.task_id(), task.token(), 600 * kSecondUs)});
  }
  std::optional<FailingGroup> Failing(const Table& table) {
    return FindFailingGroup(table, machine_->lease_index(), "q");
  }
  std::optional<FullGroup> Full() { return FindFullGroup(table_, machine_->lease_index(), "q"); }

  int added_ = 0;
};

TEST_F(GroupSearchTest, AFailingGroupIsCountedExactlyBehindNewerFailuresOfOthers) {
  AddSome("acme", 200, 3);
  FailAll();
  Configure([](auto* settings) { settings->set_max_attempts(1); });
  for (const char* group : {"acme", "acme", "acme", ""}) {
    AddSome(group, 500);
    FailAll();
  }
  const Meter meter(table_);
  const FailingGroup found = Failing(meter).value();
  EXPECT_EQ(found.name, "acme");
  EXPECT_EQ(found.retrying, 200U);
  EXPECT_EQ(found.dead, 1500U);
  EXPECT_LT(meter.work().rows, 4000U);
  Purge();
  EXPECT_EQ(Failing(table_).value_or(FailingGroup()).name, "");
}

TEST_F(GroupSearchTest, AQueueWithoutGroupsOrLimitsTakesNoSearch) {
  EXPECT_FALSE(Failing(table_).has_value());
  Add({Task("plain")});
  FailAll();
  EXPECT_FALSE(Failing(table_).has_value());
  AddSome("acme", 5);
  EXPECT_FALSE(Full().has_value());
}

TEST_F(GroupSearchTest, AGroupIsFullByTheQueuesLimitOrItsOwn) {
  AddSome("acme", 10);
  Configure([](auto* settings) { settings->set_max_tasks_per_group(20); });
  AddSome("", 500);
  AddSome("small", 3);
  EXPECT_EQ(Full().value().name, "");
  Command own = Resume("small");
  own.mutable_configure_group()->set_change_max_tasks(true);
  own.mutable_configure_group()->mutable_settings()->set_max_tasks(3);
  Run({own});
  EXPECT_EQ(Full().value().name, "small");
  AddSome("acme", 9, 5);
  EXPECT_EQ(Full().value().name, "acme");
  EXPECT_EQ(Full().value().tasks, 19U);
}

}  // namespace
}  // namespace fila::queue::testing
