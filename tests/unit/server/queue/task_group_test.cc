// The limit on leased tasks per group, leases for text only, and what a node remembers about lanes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

// A task's group is its id up to the dot.
std::string GroupOfId(const std::string& task_id) { return task_id.substr(0, task_id.find('.')); }

storage::v1::TaskToAdd GroupTask(const std::string& task_id, uint32_t priority = 0, const std::string& payload = "x") {
  storage::v1::TaskToAdd task = Task(task_id, payload);
  task.set_group(GroupOfId(task_id));
  task.set_priority(priority);
  return task;
}

Command TextLease(const std::vector<std::string>& task_ids, const std::string& worker_id = "w") {
  Command command = LeaseUpTo(1, "", worker_id);
  command.mutable_lease()->set_text_only(true);
  command.mutable_lease()->mutable_task_ids()->Assign(task_ids.begin(), task_ids.end());
  return command;
}

class TaskGroup : public MachineFixture {
 protected:
  void Add(const std::vector<std::string>& task_ids, uint32_t priority = 0) {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (const std::string& task_id : task_ids) tasks.push_back(GroupTask(task_id, priority));
    Run({EnqueueTasks(tasks)});
  }
  void Limit(uint32_t tasks) {
    Configure([&](auto* settings) { settings->set_max_leased_per_group(tasks); });
  }
  void Finish(const LeasedTaskOutcome& task) {
    EXPECT_EQ(Status(Ack(task.task_id(), task.token())), storage::v1::LEASE_STATUS_OK);
  }
  LeaseOutcome TakeText(const std::vector<std::string>& task_ids) { return RunOne(TextLease(task_ids)).lease(); }
  uint64_t Hinted() { return machine_->TakeHints().ready.at(0).ready; }
};

TEST_F(TaskGroup, TheLimitCoversAllPrioritiesAndHoldsUpNobodyElse) {
  Add({"a.1", "a.2"}, 9);
  Add({"a.3", "b.1", ".1", ".2", ".3"}, 5);
  Add({"a.4", ".4"});
  Limit(2);
  const LeaseOutcome first = Take(100);
  EXPECT_THAT(Ids(first), ElementsAre("a.1", "a.2", "b.1", ".1", ".2", ".3", ".4"));
  Restart();
  EXPECT_THAT(Ids(Take(100)), IsEmpty());
  Finish(first.tasks(0));
  EXPECT_THAT(Ids(Take(100)), ElementsAre("a.3"));
  Run({Nack("a.2", first.tasks(1).token(), 5 * kSecondUs)});
  EXPECT_THAT(Ids(Take(100)), ElementsAre("a.4")) << "a task that waits for its retry has no slot";
}

TEST_F(TaskGroup, TheLeaderLearnsHowManyTasksCanBeDelivered) {
  Add({"a.1", "a.2", "a.3", "a.4", "a.5", "b.1"});
  Limit(2);
  EXPECT_EQ(Hinted(), 3U);
  const LeaseOutcome leased = Take(100);
  EXPECT_EQ(Hinted(), 0U);
  Take(100);
  EXPECT_EQ(Hinted(), 0U);
  Finish(leased.tasks(0));
  EXPECT_EQ(Hinted(), 1U);
}

TEST_F(TaskGroup, AChangedLimitCountsAtOnce) {
  Add({"a.1", "a.2", "a.3", "a.4", "a.5", "a.6", "a.7"});
  const LeaseOutcome first = Take(2);
  Limit(1);
  EXPECT_THAT(Ids(Take(100)), IsEmpty());
  Finish(first.tasks(0));
  EXPECT_THAT(Ids(Take(100)), IsEmpty());
  Limit(3);
  EXPECT_GE(Hinted(), 2U);
  EXPECT_THAT(Ids(Take(100)), ElementsAre("a.3", "a.4"));
  EXPECT_THAT(Ids(Take(100)), IsEmpty());
  Limit(0);
  EXPECT_FALSE(Counts().settings.has_max_leased_per_group());
  Restart();
  EXPECT_THAT(Ids(Take(100)), ElementsAre("a.5", "a.6", "a.7"));
}

TEST_F(TaskGroup, ManyGroupsAreParkedAndWokenInSteps) {
  std::vector<std::string> task_ids;
  for (int i = 0; i < 2 * 1500; ++i) task_ids.push_back(std::to_string(i / 2) + "." + std::to_string(i % 2));
  Add(task_ids, 5);
  EXPECT_EQ(Take(1000).tasks_size() + Take(500).tasks_size(), 1500);
  Add({"late.1", "late.2"});
  Limit(1);
  const auto expect_retry = [&] {
    const LeaseOutcome step = Take(100);
    EXPECT_THAT(Ids(step), IsEmpty());
    EXPECT_EQ(step.queue(), "q");
    EXPECT_GT(Hinted(), 0U);
  };
  expect_retry();
  EXPECT_THAT(Ids(Take(100)), ElementsAre("late.1"));
  Limit(2);
  expect_retry();
  Restart();
  EXPECT_EQ(Take(1000).tasks_size() + Take(500).tasks_size(), 1500);
  EXPECT_THAT(Ids(Take(100)), ElementsAre("late.2"));
}

TEST_F(TaskGroup, ASuspectKeepsItsSlotAndNeedsOne) {
  Add({"a.1", "a.2", "b.1"});
  Take(3);
  Add({"a.3", "a.4"});
  Limit(3);
  Pass(31 * kSecondUs);
  const LeaseOutcome first = Take(100);
  EXPECT_THAT(Ids(first), ElementsAre("a.1", "a.3"));
  Limit(2);
  EXPECT_THAT(Ids(Take(100, "", "second")), ElementsAre("b.1"));
  EXPECT_THAT(Ids(Take(100, "", "third")), IsEmpty());
  Finish(first.tasks(1));
  EXPECT_THAT(Ids(Take(100)), IsEmpty()) << "this worker has a suspect already";
  EXPECT_THAT(Ids(Take(100, "", "third")), ElementsAre("a.2"));
}

TEST_F(TaskGroup, APurgeFreesAllSlots) {
  Add({"a.1", "a.2"});
  Limit(1);
  Take(2);
  Take(2);
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  Run({purge});
  Add({"a.3", "a.4"});
  EXPECT_THAT(Ids(Take(2)), ElementsAre("a.3"));
  Pass(kSecondUs);
  EXPECT_THAT(Ids(Take(2)), IsEmpty());
  for (const auto& [key, value] : table_.rows()) {
    if (key.front() == static_cast<char>(RowKind::kTurn)) {
      EXPECT_EQ(RowReader(value).BigEndian32(), kLanesFrom + 1) << "the purged lane is still parked";
    }
  }
}

TEST_F(TaskGroup, LanesOfOlderRulesAreDelivered) {
  const Command add = EnqueueTasks({GroupTask("a.1", 0, "one"), GroupTask("a.2"), GroupTask("a.3")});
  machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, BatchOf({add, LeaseUpTo(1)}, 4)), Results::kNone);
  Restart();
  Add({"a.4", "a.5"});
  Limit(4);
  EXPECT_THAT(Ids(Take(100)), ElementsAre("a.2", "a.3", "a.4"));
}

TEST_F(TaskGroup, ATextLeasePassesOverOtherTasksAndLeavesThemInPlace) {
  Run({EnqueueTasks({Task("binary", "\xff"), Task("text"), Task("last")})});
  const LeaseOutcome next = TakeText({});
  EXPECT_THAT(Ids(next), IsEmpty());
  EXPECT_TRUE(next.passed_over());
  EXPECT_EQ(Hinted(), 3U);
  EXPECT_TRUE(TakeText({"binary"}).passed_over());
  const LeaseOutcome named = TakeText({"unknown", "text"});
  ASSERT_THAT(Ids(named), ElementsAre("text"));
  EXPECT_EQ(named.tasks(0).payload(), "x");
  EXPECT_TRUE(TakeText({"text"}).passed_over());
  Run({Nack("text", named.tasks(0).token())});
  const LeaseOutcome rest = Take(100);
  ASSERT_THAT(Ids(rest), ElementsAre("binary", "text", "last"));
  EXPECT_EQ(rest.tasks(0).attempt(), 1U);
  EXPECT_FALSE(TakeText({}).passed_over());
}

TEST_F(TaskGroup, ATextLeaseKeepsTheLimitAndTheOrderOfGroups) {
  Run({EnqueueTasks({GroupTask("a.1", 0, "\xff"), GroupTask("a.2"), GroupTask("a.3"), GroupTask("b.1")})});
  Limit(1);
  const LeaseOutcome first = TakeText({"a.2"});
  ASSERT_THAT(Ids(first), ElementsAre("a.2"));
  EXPECT_THAT(Ids(TakeText({"a.3", "b.1"})), ElementsAre("b.1"));
  Finish(first.tasks(0));
  Configure([](auto* settings) { settings->set_ordered_groups(true); });
  EXPECT_TRUE(TakeText({"a.3"}).passed_over());
  Add({"c.1"});
  Add({"c.2"}, 1);
  EXPECT_THAT(Ids(TakeText({"c.1", "c.2"})), ElementsAre("c.2"));
  EXPECT_THAT(Ids(Take(100)), UnorderedElementsAre("a.1"));
}

// Two nodes apply the same random log. One restarts before each entry, so it remembers nothing about lanes.
class TwoNodes {
 public:
  explicit TwoNodes(uint32_t seed) : random_(seed) { Apply(Enqueue({})); }

  void Step() {
    const uint32_t what = Below(20);
    if (what < 7) return Add();
    if (what < 12) return Take();
    if (what < 19) return EndOne();
    Command command;
    command.mutable_configure_queue()->set_queue("q");
    command.mutable_configure_queue()->set_call(++numbers_);
    command.mutable_configure_queue()->mutable_settings()->set_max_leased_per_group(limit_ = Below(5));
    Apply(command);
  }

 private:
  uint32_t Below(size_t end) { return static_cast<uint32_t>(random_() % end); }

  CommandResult Apply(const Command& command) {
    const Entry entry = log_.Batch(kStartUs, {command});
    TaskMachine restarted(&restarted_table_);
    const CommandResult other = restarted.Apply(entry, Results::kWanted).results.at(0);
    CommandResult result = running_.Apply(entry, Results::kWanted).results.at(0);
    EXPECT_EQ(result.SerializeAsString(), other.SerializeAsString());
    EXPECT_EQ(running_.applied(), restarted.applied());
    for (const ReadyCount& hint : running_.TakeHints().ready) EXPECT_GE(hint.ready, Deliverable());
    return result;
  }

  size_t Deliverable() const {
    std::map<std::string, int> room;
    for (const LeasedTaskOutcome& task : leased_) --room[GroupOfId(task.task_id())];
    return static_cast<size_t>(std::ranges::count_if(ready_, [&](const std::string& task_id) {
      const std::string group = GroupOfId(task_id);
      return limit_ == 0 || group.empty() || room[group]-- + static_cast<int>(limit_) > 0;
    }));
  }

  void Add() {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (uint32_t left = 1 + Below(4); left > 0; --left) {
      ready_.push_back(std::string(Below(4), 'g') + "." + std::to_string(++numbers_));
      tasks.push_back(GroupTask(ready_.back(), Below(3)));
    }
    Apply(EnqueueTasks(tasks));
  }

  void Take() {
    const bool named = !ready_.empty() && Below(4) == 0;
    const uint32_t tasks_max = 1 + Below(5);
    const size_t expected = std::min<size_t>(tasks_max, Deliverable());
    const Command command = named ? TextLease({ready_[Below(ready_.size())]}) : LeaseUpTo(tasks_max);
    const std::vector<std::string> ready = std::exchange(ready_, {});  // not known while the hint is checked
    const LeaseOutcome outcome = Apply(command).lease();
    ready_ = ready;
    if (!named) {
      EXPECT_EQ(static_cast<size_t>(outcome.tasks_size()), expected);
    }
    for (const LeasedTaskOutcome& task : outcome.tasks()) {
      const size_t before = Deliverable();
      EXPECT_EQ(std::erase(ready_, task.task_id()), 1U);
      leased_.push_back(task);
      EXPECT_EQ(Deliverable(), before - 1) << task.task_id() << " had no room";
    }
  }

  void EndOne() {
    if (leased_.empty()) return;
    const auto at = leased_.begin() + Below(leased_.size());
    const LeasedTaskOutcome task = *at;
    leased_.erase(at);
    const bool done = Below(3) != 0;
    if (!done) ready_.push_back(task.task_id());
    Apply(done ? Ack(task.task_id(), task.token()) : Nack(task.task_id(), task.token()));
  }

  std::mt19937 random_;
  Log log_;
  MapTable running_table_;
  MapTable restarted_table_;
  TaskMachine running_{&running_table_};
  uint32_t numbers_ = 0;
  uint32_t limit_ = 0;
  std::vector<std::string> ready_;
  std::vector<LeasedTaskOutcome> leased_;
};

TEST(TaskGroupAtRandom, LeasesGetExactlyWhatTheLimitAllowsWhateverANodeRemembers) {
  for (uint32_t seed = 1; seed <= 10 && !HasFailure(); ++seed) {
    TwoNodes nodes(seed);
    for (int step = 0; step < 400 && !HasFailure(); ++step) nodes.Step();
  }
}

}  // namespace
}  // namespace fila::queue::testing
