// What becomes of a dead letter: it starts afresh, or is dropped.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "server/queue/rules/rotation.h"
#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

class TaskRedrive : public CustomerFixture {
 protected:
  void RejectNext() {
    const LeasedTaskOutcome task = TakeOne();
    Command reject = Nack(task.task_id(), task.token());
    reject.mutable_nack()->set_reject(true);
    Run({reject});
  }
  static Command RedriveOf(const std::vector<std::string>& task_ids) {
    Command command;
    command.mutable_redrive()->set_queue("q");
    command.mutable_redrive()->mutable_task_ids()->Assign(task_ids.begin(), task_ids.end());
    return command;
  }
};

TEST_F(TaskRedrive, TasksThatKeptComingBackReturnToTheirPlaces) {
  Add({Task("a")});
  for (int i = 0; i < 2; ++i) Run({Snooze(TakeOne(), 0)});
  RejectNext();
  Add({Task("b")});
  for (size_t i = 0; i <= kReleasesInPlaceMax; ++i) {
    Command release = Release("b", TakeOne().token());
    release.mutable_release()->set_by_holder(true);
    Run({release});
  }
  RejectNext();
  Run({Enqueue({"c", "d", "e"}), RedriveOf({"b", "a"})});
  Restart();
  Run({Nack("a", TakeOne().token())});
  EXPECT_THAT(Drain(), ::testing::ElementsAre("a", "b", "c", "d", "e")) << "also for their first retry";
  EXPECT_EQ(Details("a").snoozes(), 2U);
}

TEST_F(TaskRedrive, OneThatExpiredDuringItsDelayWaitsFromTheRedriveOn) {
  storage::v1::TaskToAdd task = DelayedTask("a", 5 * kSecondUs);
  task.set_ttl_us(kSecondUs);
  Add({task});
  Pass(kSecondUs);
  Tick();
  Pass(500 * kSecondUs);
  Run({RedriveOf({"a"})});
  EXPECT_EQ(Counts().longest_ready_us, now_us_);
  EXPECT_EQ(Details("a").expires_us(), 0);
}

TEST_F(TaskRedrive, ASlowOneDoesNotUseUpTheTtlOfAnotherQueue) {
  Run({Enqueue({"a", "b"}), Enqueue({"first"}, "other")});
  Configure([](auto* settings) { settings->set_default_ttl_us(10 * kSecondUs); }, "other");
  for (int i = 0; i < 2; ++i) RejectNext();
  Command redrive = RedriveOf({"a", "b"});
  redrive.mutable_redrive()->mutable_to()->set_queue("other");
  redrive.mutable_redrive()->set_interval_us(60 * kSecondUs);
  Run({redrive});
  EXPECT_EQ(ReadTask(table_, "other", "b").value().tasks(0).expires_us(), now_us_ + 70 * kSecondUs);
}

TEST_F(TaskRedrive, ATaskKnowsWhyItWasDroppedWithoutAHistory) {
  Run({Enqueue({"old", "purged"})});
  Configure([](auto* settings) { settings->set_dead_retention_us(kSecondUs); });
  RejectNext();
  Pass(kSecondUs);
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  Run({purge});
  EXPECT_EQ(Details("purged").removal(), storage::v1::KEPT_END_PURGED);
  Sweep();
  EXPECT_EQ(Details("purged").removal(), storage::v1::KEPT_END_PURGED);
  EXPECT_EQ(Details("old").removal(), storage::v1::KEPT_END_RETENTION);
}

}  // namespace
}  // namespace fila::queue::testing
