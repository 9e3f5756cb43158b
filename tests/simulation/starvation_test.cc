// Some tasks snooze, fail or kill their worker for ever, with or without new checkpoints, and new ones keep coming.
// Whatever the groups, weights and rates are, every task must be delivered in the end. This knows nothing of how the
// queue achieves that.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/simulation/base/random.h"
#include "tests/simulation/oracle/lone_queue.h"
#include "tests/simulation/seeds.h"

namespace fila::sim {
namespace {

namespace commands = queue::testing;

class StubbornQueue {
 public:
  explicit StubbornQueue(uint64_t seed) : random_(seed), groups_(random_.Below(4)) {
    for (uint64_t left = random_.Below(8) + 1; left > 0; --left) habits_[Add()] = static_cast<Habit>(random_.Below(5));
    commands::Command command;
    command.mutable_configure_queue()->set_queue("q");
    storage::v1::QueueSettings* settings = command.mutable_configure_queue()->mutable_settings();
    // Slower than a lease ends, so that even a suspect is back for each delivery.
    if (random_.Chance(0.5)) settings->set_group_deliveries_per_1000s(5000);
    if (random_.Chance(0.3)) settings->set_deliveries_per_1000s(8000);
    settings->set_group_burst(1);
    settings->set_burst(1);
    queue_.Apply(0, command);
    for (int i = 0; i < 6; ++i) Add();
    if (random_.Chance(0.3)) Weigh("g1", 3);
    // The first task never ends, so its group always holds more than the others.
    if (random_.Chance(0.2)) open_.erase(LeaseForEver());
  }

  // Returns the tasks that are in the queue now, and that it does not deliver in this many dequeues.
  std::set<std::string> Undelivered(int dequeues) {
    std::set<std::string> waiting = open_;
    for (; dequeues > 0 && !waiting.empty(); --dequeues) {
      const auto lease = commands::LeaseUpTo(batch_, "", absl::StrCat("w", dequeues), 40 * kMillisecond);
      const storage::v1::CommandResult result = queue_.Apply(50 * kMillisecond, lease);
      for (const auto& task : result.lease().tasks()) {
        waiting.erase(task.task_id());
        Handle(task);
      }
    }
    return waiting;
  }

 private:
  enum class Habit : uint8_t { kSnoozes, kFails, kKills, kSavesAndSnoozes, kSavesAndKills };

  void Weigh(const std::string& group, uint32_t weight) {
    commands::Command command;
    command.mutable_configure_group()->set_queue("q");
    command.mutable_configure_group()->set_group(group);
    command.mutable_configure_group()->set_change_weight(true);
    command.mutable_configure_group()->mutable_settings()->set_weight(weight);
    queue_.Apply(0, command);
  }

  std::string LeaseForEver() {
    return queue_.Apply(0, commands::LeaseUpTo(1, "", "slow", 3600 * kSecond)).lease().tasks(0).task_id();
  }

  std::string Add(uint32_t priority = 0) {
    storage::v1::TaskToAdd task = commands::Task(absl::StrCat("t", added_++));
    task.set_priority(priority);
    if (const uint64_t group = random_.Below(groups_ + 1); group != 0) task.set_group(absl::StrCat("g", group));
    queue_.Apply(0, commands::EnqueueTasks({task}));
    return *open_.insert(task.task_id()).first;
  }

  void Handle(const storage::v1::LeasedTaskOutcome& task) {
    const auto habit = habits_.find(task.task_id());
    if (habit == habits_.end()) {
      queue_.Apply(0, commands::Ack(task.task_id(), task.token()));
      open_.erase(task.task_id());
      Add(urgent_ && added_ % 5 == 0 ? 1 : 0);
    } else if (habit->second == Habit::kSavesAndKills) {
      commands::Command extend = commands::Extend(task.task_id(), task.token(), 40 * kMillisecond);
      extend.mutable_extend()->mutable_leases(0)->set_checkpoint(absl::StrCat(task.token()));
      queue_.Apply(0, extend);
    } else if (habit->second == Habit::kSavesAndSnoozes) {
      commands::Command nack = commands::Nack(task.task_id(), task.token());
      nack.mutable_nack()->set_snooze(true);
      nack.mutable_nack()->mutable_leases(0)->set_checkpoint(absl::StrCat(task.token()));
      queue_.Apply(0, nack);
    } else if (habit->second != Habit::kKills) {
      commands::Command nack = commands::Nack(task.task_id(), task.token(), random_.Between(0, 20 * kMillisecond));
      nack.mutable_nack()->set_snooze(habit->second == Habit::kSnoozes);
      queue_.Apply(0, nack);
    }
  }

  Random random_;
  const uint64_t groups_;
  const uint32_t batch_ = random_.Chance(0.7) ? 1 : 3;
  const bool urgent_ = random_.Chance(0.5);  // a few new tasks have a higher priority
  LoneQueue queue_;
  std::map<std::string, Habit> habits_;
  std::set<std::string> open_;
  int added_ = 0;
};

TEST(Starvation, EveryTaskGetsItsTurnBesideTasksThatNeverEnd) {
  for (uint64_t seed = flags().first_seed; seed < flags().first_seed + 200; ++seed) {
    StubbornQueue queue(seed);
    // In the later rounds, the stubborn tasks have long used up their first places.
    for (int round = 0; round < 3; ++round) {
      std::set<std::string> starved;
      ASSERT_NO_THROW(starved = queue.Undelivered(2000)) << "seed " << seed;
      ASSERT_TRUE(starved.empty()) << "seed " << seed << ", round " << round << ": " << absl::StrJoin(starved, " ");
    }
  }
}

}  // namespace
}  // namespace fila::sim
