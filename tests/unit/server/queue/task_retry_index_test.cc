// The counts and the index of retries, and the views that use them.
#include <gmock/gmock.h>

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

class RetryIndex : public MachineFixture {
 protected:
  static constexpr int64_t kBackoffUs = 3600 * kSecondUs;

  std::vector<std::string> Retries(storage::v1::TaskQuery query = {}) {
    query.set_queue("q");
    query.set_retrying(true);
    query.set_max_tasks(300);
    std::vector<std::string> ids;
    looked_at_ = 0;
    do {
      const storage::v1::TaskPage page = ReadTasks(table_, query).value();
      for (const auto& task : page.tasks()) ids.push_back(task.task_id());
      looked_at_ += page.looked_at();
      query.set_from(page.next());
    } while (query.from() != 0);
    return ids;
  }
  std::string Counted() {
    const auto retries = Counts().retries;
    return retries.has_value() ? absl::StrCat(retries->tasks, ", ", retries->delayed, " delayed") : "unknown";
  }
  std::string Shown() { return absl::StrCat(Counted(), ": ", absl::StrJoin(Retries(), " ")); }

  void AddMany(int count, int64_t delay_us) {
    std::vector<storage::v1::TaskToAdd> tasks(static_cast<size_t>(count));
    std::ranges::generate(tasks, [&] { return DelayedTask(absl::StrCat(added_++), delay_us); });
    Run({EnqueueTasks(tasks)});
  }
  void FailMany(int count) {
    AddMany(count, 0);
    const LeaseOutcome taken = Take(1000);
    std::vector<Command> nacks;
    for (const auto& task : taken.tasks()) nacks.push_back(Nack(task.task_id(), task.token(), kBackoffUs));
    Run(nacks);
  }

  int added_ = 0;
  uint64_t looked_at_ = 0;
};

TEST_F(RetryIndex, ATaskCountsFromItsFirstFailureToItsEnd) {
  Run({EnqueueTasks({Task("a"), DelayedTask("tomorrow", 24 * kBackoffUs)})});
  Run({Release("a", TakeOne().token())});
  EXPECT_EQ(Shown(), "0, 0 delayed: ");
  Run({Nack("a", TakeOne().token(), kSecondUs)});
  Restart();
  EXPECT_EQ(Shown(), "1, 1 delayed: a");
  Pass(kSecondUs);
  Tick();
  EXPECT_EQ(Shown(), "1, 0 delayed: a");
  const uint64_t token = TakeOne().token();
  EXPECT_EQ(Shown(), "1, 0 delayed: a");
  Run({Ack("a", token)});
  EXPECT_EQ(Shown(), "0, 0 delayed: ");
}

TEST_F(RetryIndex, SuccessesCountWhileTheQueueHasRetries) {
  Run({Enqueue({"before", "bad", "meanwhile", "later"})});
  Run({Ack("before", TakeOne().token())});
  Run({Nack("bad", TakeOne().token(), kSecondUs)});
  Run({Ack("meanwhile", TakeOne().token())});
  const uint64_t later = TakeOne().token();
  Restart();
  EXPECT_EQ(Counts().retries->successes, 1U);
  Pass(kSecondUs);
  Tick();
  Run({Ack("bad", TakeOne().token()), Nack("later", later, kSecondUs)});
  EXPECT_EQ(Counts().retries->successes, 0U);
}

TEST_F(RetryIndex, SuccessesAreBoundedByTheRetries) {
  FailMany(2);
  AddMany(50, 0);
  const LeaseOutcome taken = Take(50);
  for (const auto& task : taken.tasks()) Run({Ack(task.task_id(), task.token())});
  EXPECT_EQ(Counts().retries->successes, 20U);
}

TEST_F(RetryIndex, SnoozedDeadAndRedrivenTasksAreNoRetries) {
  Run({Enqueue({"a"})});
  Run({Nack("a", TakeOne().token())});
  Command snooze = Nack("a", TakeOne().token(), kSecondUs);
  snooze.mutable_nack()->set_snooze(true);
  Run({snooze});
  EXPECT_EQ(Shown(), "0, 0 delayed: ");
  Pass(kSecondUs);
  Command reject = Nack("a", TakeOne().token());
  reject.mutable_nack()->set_reject(true);
  Run({reject});
  EXPECT_EQ(Shown(), "0, 0 delayed: ");
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->add_task_ids("a");
  Run({redrive});
  TakeOne();
  EXPECT_EQ(Shown(), "0, 0 delayed: ");
  Pass(kBackoffUs);  // the lease expires
  Tick();
  EXPECT_EQ(Shown(), "1, 0 delayed: a");
}

TEST_F(RetryIndex, AnUpgradeCountsOlderRetriesInSteps) {
  rules_version_ = kApplyVersionOfRetryIndex - 1;
  for (int i = 0; i < 3; ++i) {
    FailMany(400);
    AddMany(500, 24 * kBackoffUs);
  }
  const std::vector<std::string> before = Retries();
  ASSERT_EQ(before.size(), 1200U);
  rules_version_ = kApplyVersion;
  int steps = 0;
  for (; Counted() == "unknown" && steps < 100; ++steps) {
    ASSERT_EQ(Retries(), before);
    Pass(10'000);
    Tick();
    Restart();
  }
  EXPECT_GT(steps, 5);
  EXPECT_EQ(Counted(), "1200, 1200 delayed");
  EXPECT_EQ(Retries(), before);
  EXPECT_EQ(looked_at_, 1200U);
}

TEST_F(RetryIndex, GoingBackwardsFindsEachOnceAcrossGaps) {
  for (int i = 0; i < 5; ++i) FailMany(500);
  for (int i = 0; i < 20; ++i) AddMany(1000, kBackoffUs);
  FailMany(7);
  std::vector<std::string> expected = Retries();
  ASSERT_EQ(expected.size(), 2507U);
  std::ranges::reverse(expected);
  storage::v1::TaskQuery query;
  query.set_newest_first(true);
  EXPECT_EQ(Retries(query), expected);
}

TEST_F(RetryIndex, ASpanFindsATaskThatStillFailsAfterIt) {
  Run({Enqueue({"a"})});
  Run({Nack("a", TakeOne().token())});
  Pass(100);
  Run({Nack("a", TakeOne().token())});
  const auto found = [&](int64_t from_us, int64_t before_us) {
    storage::v1::TaskQuery query;
    query.set_failed_from_us(kStartUs + from_us);
    query.set_failed_before_us(kStartUs + before_us);
    return Retries(query).size();
  };
  EXPECT_THAT((std::vector{found(-9, 0), found(-9, 1), found(100, 200), found(101, 200)}),
              ::testing::ElementsAre(0, 1, 1, 0));
}

}  // namespace
}  // namespace fila::queue::testing
