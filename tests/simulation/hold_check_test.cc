// CheckHolds and QueueOracle on one state machine, without a cluster. Settings change far more often here than in a
// simulated world, so groups are often stopped, parked or woken while they have leases, retries and suspects.
#include "tests/simulation/checks/hold_check.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/queue/views/views.h"
#include "tests/simulation/base/group_changes.h"
#include "tests/simulation/base/random.h"
#include "tests/simulation/base/violation.h"
#include "tests/simulation/oracle/lone_queue.h"
#include "tests/simulation/seeds.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::sim {
namespace {

namespace build = queue::testing;

// Applies random commands to one small queue.
class RestlessQueue {
 public:
  enum class Tasks : uint8_t { kShort, kLong };

  RestlessQueue(uint64_t seed, Tasks tasks) : random_(seed), controls_(seed % 3 != 0), long_(tasks == Tasks::kLong) {
    if (seed % 4 == 0) queue_.set_apply_version(queue::kApplyVersionOldest);
  }

  // Throws Violation.
  void Step() {
    if (random_.Chance(0.02)) queue_.set_apply_version(queue::kApplyVersion);
    if (random_.Chance(0.05)) queue_.RestartTwin();
    const Micros after = random_.Chance(0.12) ? SpanBelow(3) : kMillisecond;
    const storage::v1::CommandResult result = queue_.Apply(after, NextCommand());
    for (const auto& task : result.lease().tasks()) leases_.push_back(task);
  }

 private:
  uint32_t Below(uint64_t end) { return static_cast<uint32_t>(random_.Below(end)); }
  Micros SpanBelow(uint64_t seconds) { return Below(seconds * 1000) * kMillisecond; }
  bool Controls(double probability) { return controls_ && random_.Chance(probability); }

  build::Command NextCommand() {
    const uint32_t kind = Below(20);
    if (kind < 4 || added_ == 0) return AddTasks();
    if (kind < 10 || leases_.empty()) {
      const std::string worker_id = absl::StrCat("w", Below(3));
      const Micros duration = kSecond + SpanBelow(5);
      return build::LeaseUpTo(1 + Below(3), "", worker_id, duration);
    }
    if (kind < 15) return long_ && random_.Chance(0.7) ? SaveCheckpoint() : EndLease();
    if (kind > 15 && Controls(0.6)) return ChangeGroups();
    return kind == 15 ? Operate() : ChangeSetting();
  }

  build::Command AddTasks() {
    build::Command command = build::EnqueueTasks({NewTask()});
    while (Controls(0.3)) *command.mutable_enqueue()->add_tasks() = NewTask();
    command.mutable_enqueue()->set_atomic(Controls(0.5));
    return command;
  }

  storage::v1::TaskToAdd NewTask() {
    storage::v1::TaskToAdd task = build::Task(absl::StrCat("t", added_++));
    if (random_.Chance(0.2)) task.set_delay_us(SpanBelow(4));
    if (random_.Chance(0.8)) task.set_group(DrawGroup(&random_));
    if (random_.Chance(0.3)) task.set_priority(Below(3));
    if (Controls(0.1)) task.set_ttl_us(SpanBelow(4));
    if (!Controls(0.4)) return task;
    task.set_replace_key(absl::StrCat("k", Below(2)));
    task.mutable_payload()->resize(Below(5));
    if (random_.Chance(0.5)) task.set_max_delay_us(SpanBelow(3));
    return task;
  }

  const storage::v1::LeasedTaskOutcome& RecentLease() {
    return leases_.at(leases_.size() - 1 - Below(std::min<size_t>(leases_.size(), 5)));
  }

  // With an extension, a snooze or a release. The checkpoint is not always new.
  build::Command SaveCheckpoint() {
    const auto& task = RecentLease();
    build::Command command;
    storage::v1::Lease* lease = nullptr;
    if (random_.Chance(0.4)) {
      command = build::Extend(task.task_id(), task.token(), kMillisecond + SpanBelow(2));
      command.mutable_extend()->set_call(++changes_);
      Mark(changes_, command.mutable_extend());
      lease = command.mutable_extend()->mutable_leases(0);
    } else if (random_.Chance(0.5)) {
      command = build::Nack(task.task_id(), task.token(), random_.Chance(0.1) ? SpanBelow(2) : 0);
      command.mutable_nack()->set_snooze(true);
      lease = command.mutable_nack()->mutable_leases(0);
    } else {
      command = build::Release(task.task_id(), task.token());
      command.mutable_release()->set_by_holder(true);
      command.mutable_release()->set_begun(random_.Chance(0.8));
      lease = command.mutable_release()->mutable_leases(0);
    }
    lease->set_checkpoint(random_.Chance(0.8) ? absl::StrCat(++changes_) : task.checkpoint());
    return command;
  }

  build::Command EndLease() {
    const auto& task = RecentLease();
    if (random_.Chance(0.4)) return build::Ack(task.task_id(), task.token());
    if (random_.Chance(0.3)) return build::Release(task.task_id(), task.token());
    build::Command command = build::Nack(task.task_id(), task.token(), random_.Chance(0.5) ? SpanBelow(5) : 0);
    command.mutable_nack()->set_snooze(Controls(0.6));
    command.mutable_nack()->set_whole_group(Controls(0.6));
    return command;
  }

  build::Command ChangeGroups() {
    build::Command command = DrawGroupChange(&random_, "q", absl::StrCat(++changes_), 333);
    if (command.has_configure_queue()) command.mutable_configure_queue()->set_call(changes_);
    return command;
  }

  build::Command Operate() {
    build::Command command;
    const storage::v1::TaskPage page = queue::ReadTask(queue_.table(), "q", absl::StrCat("t", Below(added_))).value();
    if (random_.Chance(0.04)) {
      command.mutable_purge_queue()->set_queue("q");
    } else if (page.tasks().empty() || random_.Chance(0.3)) {
      command.mutable_redrive()->set_queue("q");
      command.mutable_redrive()->set_max_tasks(2);
    } else {
      command.mutable_cancel()->set_queue("q");
      storage::v1::SeenTask* seen = command.mutable_cancel()->add_tasks();
      seen->set_task_id(page.tasks(0).task_id());
      seen->set_place(page.tasks(0).place());
    }
    return command;
  }

  build::Command ChangeSetting() {
    build::Command command;
    command.mutable_configure_queue()->set_queue("q");
    command.mutable_configure_queue()->set_call(++changes_);
    storage::v1::QueueSettings* settings = command.mutable_configure_queue()->mutable_settings();
    const uint32_t kind = Below(controls_ ? 9 : 8);
    if (kind < 2) settings->set_ordered_groups(random_.Chance(0.5));
    if (kind == 2 || kind == 3) settings->set_max_leased_per_group(Below(4));
    if (kind == 4) settings->set_max_leased(random_.Chance(0.5) ? Below(5) : 0);
    if (kind == 5) settings->set_max_attempts(random_.Chance(0.5) ? 2 + Below(long_ ? 5 : 2) : 0);
    if (kind == 6) settings->set_deliveries_per_1000s(random_.Chance(long_ ? 0.6 : 0.3) ? 2000 : 0);
    if (kind == 7) settings->set_deliveries_paused(random_.Chance(0.12));
    if (kind == 6 && Controls(0.5)) *settings->mutable_rate_detail() = DrawRateDetail(&random_);
    if (kind == 8) settings->set_default_ttl_us(random_.Chance(0.5) ? SpanBelow(20) : 0);
    command.mutable_configure_queue()->set_apply_to_existing(kind == 8 && random_.Chance(0.6));
    settings->set_max_tasks(Controls(0.1) ? Below(12) : 0);
    settings->set_max_bytes(Controls(0.1) ? Below(20) : 0);
    settings->set_burst(2);
    return command;
  }

  Random random_;
  const bool controls_;  // as in ClientProfile
  const bool long_;
  LoneQueue queue_;
  uint32_t added_ = 0;
  uint32_t changes_ = 0;
  std::vector<storage::v1::LeasedTaskOutcome> leases_;  // also those that have ended
};

TEST(HoldCheck, TasksSayWhatDequeuesDoWhileSettingsKeepChanging) {
  for (uint64_t seed = flags().first_seed; seed < flags().first_seed + 1500; ++seed) {
    RestlessQueue queue(seed, RestlessQueue::Tasks::kShort);
    for (int step = 0; step < 160; ++step) ASSERT_NO_THROW(queue.Step()) << "seed " << seed;
  }
}

TEST(HoldCheck, TasksThatResumeSayWhatDequeuesDo) {
  for (uint64_t seed = flags().first_seed; seed < flags().first_seed + 1000; ++seed) {
    RestlessQueue queue(seed, RestlessQueue::Tasks::kLong);
    for (int step = 0; step < 240; ++step) ASSERT_NO_THROW(queue.Step()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace fila::sim
