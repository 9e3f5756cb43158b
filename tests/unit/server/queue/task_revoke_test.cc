// Tasks that are revoked by a key.
#include <gmock/gmock.h>

#include <map>
#include <random>
#include <set>

#include "absl/strings/str_cat.h"
#include "server/queue/rows/row_kinds.h"
#include "server/queue/views/revocation_views.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

class TaskRevokeTest : public MachineFixture {
 protected:
  static constexpr int64_t kYearUs = int64_t{366} * 86400 * kSecondUs;

  static storage::v1::TaskToAdd Keyed(const std::string& task_id, const std::string& name, int64_t delay_us = 0) {
    storage::v1::TaskToAdd task = Task(task_id);
    task.set_delay_us(delay_us);
    task.add_headers()->set_name(std::string(kRevokeKeyHeader));
    task.mutable_headers(0)->set_value(name);
    return task;
  }
  storage::v1::RevokeOutcome RevokeKeys(const std::vector<std::string>& keys, const std::string& scope = "s") {
    Command command;
    command.mutable_revoke()->set_scope(scope);
    command.mutable_revoke()->mutable_keys()->Add(keys.begin(), keys.end());
    return RunOne(command).revoke();
  }
  void RevokeOthers(int count, const std::string& scope = "s") {
    while (count > 0) {
      std::vector<std::string> keys;
      for (; count > 0 && keys.size() < 1000; --count) keys.push_back(absl::StrCat("other-", ++others_));
      RevokeKeys(keys, scope);
    }
  }
  int64_t RevokedAt(const std::string& task_id, const std::string& key, const std::string& queue = "q") {
    storage::v1::RevocationQuery query;
    query.set_queue(queue);
    query.set_scope("s");
    query.add_task_ids(task_id);
    query.add_keys(key);
    return ReadRevocations(table_, query).revoked_us(0);
  }
  size_t RowsOf(RowKind kind) {
    return std::ranges::count_if(table_.rows(), [kind](const auto& row) { return row.first[0] == char(kind); });
  }

  int others_ = 0;
};

TEST_F(TaskRevokeTest, EndsTheDelaysOfItsKeyInEveryQueueAndTouchesNoOtherScope) {
  Run({EnqueueTasks({Keyed("a", "s/k", kYearUs), Keyed("longer", "s/kk", kYearUs), Keyed("other", "t/k", kYearUs)}),
       EnqueueTasks({Keyed("b", "s/k", kYearUs)}, "second")});
  EXPECT_EQ(RevokedAt("a", "k"), 0);
  const storage::v1::RevokeOutcome outcome = RevokeKeys({"k"});
  EXPECT_FALSE(outcome.leased() || outcome.more());
  Restart();
  EXPECT_THAT(Ids(Take(10)), ::testing::ElementsAre("a"));
  EXPECT_EQ(Counts("second").ready, 1U);
  EXPECT_EQ(RevokedAt("a", "k"), now_us_);
  EXPECT_EQ(RevokedAt("longer", "kk"), 0);
}

TEST_F(TaskRevokeTest, ARepeatAlsoSaysThatATaskWasLeased) {
  Run({EnqueueTasks({Keyed("a", "s/k")})});
  TakeOne();
  EXPECT_TRUE(RevokeKeys({"k"}).leased());
  EXPECT_TRUE(RevokeKeys({"k"}).leased());
  Pass(61 * kSecondUs);
  EXPECT_FALSE(RevokeKeys({"k"}).leased());
}

TEST_F(TaskRevokeTest, ALaterTaskIsRevokedTooButKeepsItsDelayAfterThreeHours) {
  RevokeKeys({"k"});
  const int64_t revoked_us = now_us_;
  Pass(kRevokedLatelyUs);
  Run({EnqueueTasks({Keyed("retry", "s/k", kYearUs)})});
  Pass(1);
  Run({EnqueueTasks({Keyed("reuse", "s/k", kYearUs)})});
  EXPECT_THAT(Ids(Take(10)), ::testing::ElementsAre("retry"));
  EXPECT_EQ(RevokedAt("reuse", "k"), revoked_us);
  RevokeKeys({"k"});
  EXPECT_THAT(Ids(Take(10)), ::testing::ElementsAre("reuse"));
  EXPECT_EQ(RevokedAt("reuse", "k"), now_us_);
}

TEST_F(TaskRevokeTest, AScopeForgetsItsOldestKeysButNoTaskDoes) {
  Run({EnqueueTasks({Keyed("before", "s/old")})});
  RevokeKeys({"old", "again"});
  Run({EnqueueTasks({Keyed("after", "s/old")})});
  RevokeOthers(5000, "t");
  RevokeOthers(kRevokedKeysKept - 2);
  RevokeKeys({"again"});  // takes the slot of "old"
  RevokeOthers(1000);
  EXPECT_EQ(RevokedAt("absent", "old"), 0);
  for (const char* task_id : {"before", "after"}) EXPECT_EQ(RevokedAt(task_id, "old"), now_us_) << task_id;
  EXPECT_EQ(RevokedAt("absent", "again"), now_us_);
  EXPECT_EQ(RowsOf(RowKind::kRevokedRing), kRevokedKeysKept + 5000);
  EXPECT_EQ(RowsOf(RowKind::kRevoked), kRevokedKeysKept + 5000 + 2);
}

TEST_F(TaskRevokeTest, ManyTasksOfOneKeyTakeSeveralCommandsAndOneSlot) {
  for (size_t i = 0; i <= 2 * kRevokeTasksMax; ++i) Run({EnqueueTasks({Keyed(absl::StrCat(i), "s/k", kYearUs)})});
  for (const size_t ready : {kRevokeTasksMax, 2 * kRevokeTasksMax}) {
    EXPECT_TRUE(RevokeKeys({"k"}).more());
    EXPECT_EQ(Counts().ready, ready);
  }
  EXPECT_FALSE(RevokeKeys({"k"}).more());
  EXPECT_EQ(Counts().delayed, 0U);
  EXPECT_EQ(RowsOf(RowKind::kRevokedRing), 1U);
}

TEST_F(TaskRevokeTest, ATaskOfOlderRulesHasNoIndexButItsKeyIsRemembered) {
  rules_version_ = kApplyVersionOfRevocations - 1;
  Run({EnqueueTasks({Keyed("a", "s/k")})});
  RevokeKeys({"k"});
  EXPECT_EQ(RowsOf(RowKind::kRevocable) + RowsOf(RowKind::kRevoked), 0U);
  rules_version_ = kApplyVersion;
  RevokeKeys({"k"});
  EXPECT_EQ(RevokedAt("a", "k"), now_us_);
}

TEST_F(TaskRevokeTest, ARestoreShiftsItsTimes) {
  Run({EnqueueTasks({Keyed("a", "s/k"), Keyed("b", "s/untouched")})});
  RevokeKeys({"k"});
  std::multiset<int64_t> times;
  for (const auto& [key, value] : table_.rows()) {
    if (key[0] == 'l' || key[0] == 'v') times.insert(DecodeRevoked(ShiftRow(key, value, 7).value).revoked_us);
  }
  EXPECT_THAT(times, ::testing::ElementsAre(0, 0, now_us_ + 7, now_us_ + 7));
}

// Whatever becomes of a task, it has one row in the index until it ends.
TEST_F(TaskRevokeTest, TheIndexFollowsTasksThroughRandomLives) {
  std::mt19937 random(1);
  std::set<std::string> revoked;
  std::map<std::string, std::string> keys;  // by task
  for (int step = 0; step < 4000; ++step) {
    const std::string key = absl::StrCat("k", step / 8 + random() % 20);
    const uint32_t choice = random() % 100;
    if (choice < 40) {
      storage::v1::TaskToAdd task = Keyed(absl::StrCat(step), "s/" + key, random() % 3 * 40 * kSecondUs);
      task.set_priority(random() % 2);
      task.set_group(random() % 2 == 0 ? "g" : "");
      task.set_ttl_us(random() % 2 * 60 * kSecondUs);
      task.set_replace_key(random() % 4 == 0 ? "r" : "");
      keys[task.task_id()] = key;
      Run({EnqueueTasks({task})});
    } else if (choice < 55) {
      RevokeKeys({key});
      revoked.insert(key);
    } else if (choice < 97) {
      for (const LeaseOutcome taken = Take(2); const LeasedTaskOutcome& task : taken.tasks()) {
        const std::string& own = keys.at(task.task_id());
        ASSERT_EQ(RevokedAt(task.task_id(), own) != 0, revoked.contains(own));
        Command nack = Nack(task.task_id(), task.token());
        nack.mutable_nack()->set_delay_us(random() % 2 * 20 * kSecondUs);
        nack.mutable_nack()->set_reject(random() % 8 == 0);
        if (random() % 5 != 0) Run({random() % 2 == 0 ? nack : Ack(task.task_id(), task.token())});
      }
    } else if (choice == 97) {
      Command purge;
      purge.mutable_purge_queue()->set_queue("q");
      Run({purge});
      RevokeKeys({key});  // before the sweep
      revoked.insert(key);
    } else {
      Configure([&](storage::v1::QueueSettings* settings) { settings->set_ordered_groups(random() % 2 == 0); });
    }
    Pass(kSecondUs);
    Tick();
    ASSERT_EQ(RowsOf(RowKind::kRevocable), machine_->task_count()) << "after step " << step;
  }
}

}  // namespace
}  // namespace fila::queue::testing
