// A new ttl or retention reaches the tasks that are in a queue, but only if the operator asks for that.
#include <gmock/gmock.h>

#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

class TaskExpiryReview : public CustomerFixture {
 protected:
  template <typename Change>
  void Reach(const Change& change) {
    Command command;
    command.mutable_configure_queue()->set_queue("q");
    command.mutable_configure_queue()->set_call(++changes_);
    command.mutable_configure_queue()->set_apply_to_existing(true);
    change(command.mutable_configure_queue()->mutable_settings());
    EXPECT_TRUE(RunOne(command).queue().applied_to_existing());
  }
  void ReachWithTtl(int64_t seconds) {
    Reach([=](auto* settings) { settings->set_default_ttl_us(seconds * kSecondUs); });
  }
  // In seconds after the start; -1: never.
  int64_t ExpiryOf(const std::string& task_id) {
    const int64_t expires_us = ReadTask(table_, "q", task_id).value().tasks().at(0).expires_us();
    return expires_us == 0 ? -1 : (expires_us - kStartUs) / kSecondUs;
  }
};

TEST_F(TaskExpiryReview, ATtlReachesTasksInEveryStateButNotThoseWithTheirOwn) {
  storage::v1::TaskToAdd own = Task("own");
  own.set_ttl_us(500 * kSecondUs);
  Add({Task("leased"), Task("line"), Of("g", "lane"), DelayedTask("delayed", 900 * kSecondUs), own,
       Keyed(Task("first"))});
  TakeOne();
  Pass(10 * kSecondUs);
  Add({Keyed(Task("second"))});
  Configure([](auto* settings) { settings->set_default_ttl_us(50 * kSecondUs); });
  EXPECT_EQ(ExpiryOf("line"), -1);
  for (const int64_t ttl : {100, 0, 20}) {
    ReachWithTtl(ttl);
    for (const char* id : {"leased", "line", "lane"}) EXPECT_EQ(ExpiryOf(id), ttl == 0 ? -1 : ttl) << id;
    EXPECT_EQ(ExpiryOf("delayed"), ttl == 0 ? -1 : ttl + 900);
    EXPECT_EQ(ExpiryOf("second"), ttl == 0 ? -1 : ttl + 10);
    EXPECT_EQ(ExpiryOf("own"), 500);
  }
  Pass(10 * kSecondUs);
  EXPECT_THAT(Drain(), ::testing::ElementsAre("own", "second"));
  EXPECT_EQ(Counts().dead, 2U);
}

TEST_F(TaskExpiryReview, ALongerTtlSavesTasksThatAreThenDelivered) {
  Add({Task("before")});
  Configure([](auto* settings) { settings->set_default_ttl_us(5 * kSecondUs); });
  Add({Task("line"), Of("g", "lane")});
  ReachWithTtl(0);
  Pass(10 * kSecondUs);
  EXPECT_EQ(Drain().size(), 3U);
  EXPECT_EQ(RowsOf(RowKind::kExpiryDue), 0);
}

TEST_F(TaskExpiryReview, ARetentionCountsFromTheDeath) {
  Add({Task("early"), Task("late"), Task("alive")});
  for (int i = 0; i < 2; ++i) {
    Pass(100 * kSecondUs);
    const LeasedTaskOutcome task = TakeOne();
    Command reject = Nack(task.task_id(), task.token());
    reject.mutable_nack()->set_reject(true);
    Run({reject});
  }
  Reach([](auto* settings) { settings->set_dead_retention_us(50 * kSecondUs); });
  Tick();
  EXPECT_EQ(Counts().dead, 1U);
  EXPECT_EQ(ExpiryOf("late"), 250);
  EXPECT_EQ(ExpiryOf("alive"), -1);
}

TEST_F(TaskExpiryReview, ALargeQueueIsReachedInStepsWithTheTtlThatWasAskedFor) {
  std::vector<storage::v1::TaskToAdd> tasks;
  tasks.reserve(900);
  for (int i = 0; i < 900; ++i) tasks.push_back(Of(i % 2 == 0 ? "" : "g", std::to_string(i)));
  Add(tasks);
  ReachWithTtl(100);
  EXPECT_EQ(ExpiryOf("899"), -1);
  Configure([](auto* settings) { settings->set_default_ttl_us(kSecondUs); });
  Restart();
  Sweep();
  for (int i = 0; i < 900; ++i) ASSERT_EQ(ExpiryOf(std::to_string(i)), 100) << i;
  EXPECT_EQ(RowsOf(RowKind::kSweep), 0);
}

}  // namespace
}  // namespace fila::queue::testing
