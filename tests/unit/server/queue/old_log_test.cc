// Logs of release 0.3.0 must lead to the same rows as they did there, whatever later rules say.
// Unlike version 6 in pinned_log_test.cc, these change a queue's rate from one limit to another, and use rates whose
// deliveries from the queue are no whole number of microseconds apart.
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/map_table.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::queue::testing {
namespace {

// Draws commands that use groups, rates, snoozes, keys and nested sets. Never change what it draws.
class OldLog {
 public:
  // Of all writes, and of the work that budgets count.
  uint64_t HashAfter(int entries) {
    uint64_t rows = 0;
    for (int64_t now_us = kStartUs; entries > 0; --entries) {
      now_us += Below(300) * 1000;
      const Entry entry = log_.Append(EntryKind::kBatch, now_us, BatchOf({Next()}, 6));
      const EntryResult result = machine_.Apply(entry, Results::kWanted);
      for (const auto& task : result.results.at(0).lease().tasks()) leases_.push_back(task);
      rows += machine_.work().rows;
    }
    return machine_.applied().state_hash + rows;
  }

 private:
  uint32_t Below(size_t end) { return static_cast<uint32_t>(random_() % end); }
  std::string Any(const char* prefix, uint32_t end) { return prefix + std::to_string(Below(end)); }

  Command Next() {
    const uint32_t kind = Below(20);
    if (kind < 3) return EnqueueTasks({NewTask()});
    if (kind < 9 || leases_.empty()) {
      const std::string worker_id = Any("w", 3);
      return LeaseUpTo(1 + Below(3), "", worker_id, 3 * kSecondUs);
    }
    return kind < 18 ? EndLease() : (kind == 18 ? NewSettings() : ChangeSet());
  }

  storage::v1::TaskToAdd NewTask() {
    storage::v1::TaskToAdd task = Task(std::to_string(++made_));
    if (Below(3) != 0) task.set_group(Any("g", 3));
    if (Below(4) == 0) task.set_delay_us(2 * kSecondUs);
    if (Below(3) == 0) {
      task.set_replace_key(Any("k", 2));
      task.set_max_delay_us(Below(2) * kSecondUs);
    } else if (Below(3) == 0) {
      task.set_set(Any("s", 3));
    }
    return task;
  }

  Command EndLease() {
    const auto& task = leases_[leases_.size() - 1 - Below(std::min<size_t>(leases_.size(), 3))];
    const uint32_t kind = Below(6);
    if (kind < 2) return Ack(task.task_id(), task.token());
    if (kind == 2) return Release(task.task_id(), task.token());
    Command command = Nack(task.task_id(), task.token(), Below(2) * kSecondUs);
    command.mutable_nack()->set_snooze(kind > 3);
    command.mutable_nack()->set_whole_group(kind == 5);
    return command;
  }

  Command NewSettings() {
    Command command;
    command.mutable_configure_queue()->set_queue("q");
    command.mutable_configure_queue()->set_call(++made_);
    storage::v1::QueueSettings* settings = command.mutable_configure_queue()->mutable_settings();
    settings->set_ordered_groups(Below(4) == 0);
    settings->set_deliveries_per_1000s(Below(3) * 1667);
    settings->set_burst(1 + Below(3));
    settings->set_group_deliveries_per_1000s(Below(3) * 333);
    settings->set_group_burst(1 + Below(2));
    settings->set_default_ttl_us(Below(2) * 60 * kSecondUs);
    settings->set_drop_expired(true);
    return command;
  }

  Command ChangeSet() {
    Command command;
    command.mutable_change_set()->set_name(Any("s", 3));
    command.mutable_change_set()->set_request_id(std::to_string(++made_));
    storage::v1::SetDefinition* set = command.mutable_change_set()->mutable_open();
    set->set_abandon_after_us(10 * kSecondUs);
    set->mutable_follow_up()->set_queue("q");
    set->mutable_follow_up()->add_tasks()->set_set(command.change_set().name() == "s0" ? "" : "s0");
    return command;
  }

  std::mt19937 random_{7};  // NOLINT(cert-msc32-c,cert-msc51-cpp): the log must always be the same
  MapTable table_;
  TaskMachine machine_{&table_};
  Log log_;
  uint32_t made_ = 0;
  std::vector<storage::v1::LeasedTaskOutcome> leases_;
};

// The number comes from this test, built with the state machine of that release.
TEST(OldLogTest, ReplaysUnchanged) { EXPECT_EQ(OldLog().HashAfter(20'000), 17506925480027905100U); }

}  // namespace
}  // namespace fila::queue::testing
