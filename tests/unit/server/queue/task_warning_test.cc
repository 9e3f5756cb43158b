// Warnings about tasks that are confirmed, but will not run as asked.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

class TaskWarning : public CustomerFixture {
 protected:
  static std::string NameOf(storage::v1::WarningKind kind) {
    return kind == storage::v1::WARNING_KIND_UNSPECIFIED ? "" : WarningKind_Name(kind).substr(sizeof("WARNING_KIND"));
  }
  std::string Warned(const storage::v1::TaskToAdd& task) {
    const CommandResult result = Add({task});
    return result.enqueue().warnings().empty() ? "" : NameOf(result.enqueue().warnings(0).kind());
  }
  static storage::v1::TaskToAdd Timed(const std::string& task_id, int64_t delay_seconds, int64_t ttl_seconds = 0) {
    storage::v1::TaskToAdd task = DelayedTask(task_id, delay_seconds * kSecondUs);
    task.set_ttl_us(ttl_seconds * kSecondUs);
    return task;
  }
};

TEST_F(TaskWarning, ATtlEndsBeforeTheTaskIsDue) {
  EXPECT_EQ(Warned(Timed("a", 60, 60)), "EXPIRES_BEFORE_DUE");
  EXPECT_EQ(Warned(Timed("a", 60, 60)), "EXPIRES_BEFORE_DUE") << "the first answer may have been lost";
  EXPECT_EQ(Warned(Timed("a", 60, 90)), "OPTIONS_IGNORED");
  EXPECT_EQ(Warned(Timed("b", 60, 61)), "");
  Configure([](auto* settings) { settings->set_default_ttl_us(30 * kSecondUs); });
  EXPECT_EQ(Warned(Timed("c", 60)), "");
  EXPECT_EQ(Warned(Timed("d", 60, 90)), "");
  EXPECT_EQ(Warned(Keyed(Timed("e", 60), 9 * kSecondUs)), "");
  EXPECT_EQ(Warned(Keyed(Timed("f", 60))), "") << "its series has a max_delay";
}

TEST_F(TaskWarning, AQueuesTtlCountsFromTheFirstDueTimeAlsoWhenItChanges) {
  Add({Timed("before", 100)});
  Command ttl;
  ttl.mutable_configure_queue()->set_queue("q");
  ttl.mutable_configure_queue()->set_apply_to_existing(true);
  ttl.mutable_configure_queue()->mutable_settings()->set_default_ttl_us(30 * kSecondUs);
  Run({ttl});
  Add({Timed("after", 100), Timed("own", 100, 110)});
  Pass(100 * kSecondUs);
  for (const char* id : {"before", "after"}) EXPECT_EQ(Details(id).expires_us(), now_us_ + 30 * kSecondUs) << id;
  Run({Nack("before", TakeOne().token(), 5 * kSecondUs)});
  ttl.mutable_configure_queue()->set_call(1);
  ttl.mutable_configure_queue()->mutable_settings()->set_default_ttl_us(20 * kSecondUs);
  Run({ttl});
  for (const char* id : {"before", "after"}) EXPECT_EQ(Details(id).expires_us(), now_us_ + 20 * kSecondUs) << id;
  EXPECT_EQ(Details("own").expires_us(), now_us_ + 10 * kSecondUs);
}

TEST_F(TaskWarning, DuringAnUpgradeTheTtlOfAQueueCanEndBeforeAScheduleOrASetIsDue) {
  rules_version_ = kApplyVersionOldest;
  Command schedule;
  schedule.mutable_change_schedule()->set_request_id("1");
  *schedule.mutable_change_schedule()->mutable_create()->mutable_enqueue() = EnqueueTasks({Timed("", 60)}).enqueue();
  Command set;
  set.mutable_change_set()->set_name("s");
  set.mutable_change_set()->set_request_id("2");
  *set.mutable_change_set()->mutable_open()->mutable_follow_up() = EnqueueTasks({Timed("", 60)}).enqueue();
  for (const Command& command : {schedule, set}) EXPECT_EQ(NameOf(RunOne(command).warning()), "");
  Add({Task("a")});
  Configure([](auto* settings) { settings->set_default_ttl_us(30 * kSecondUs); });
  for (const Command& command : {schedule, set}) EXPECT_EQ(NameOf(RunOne(command).warning()), "EXPIRES_BEFORE_DUE");
}

TEST_F(TaskWarning, AnIdBelongsToATaskThatWillNotRun) {
  storage::v1::TaskToAdd dead = Timed("dead", 0, 1);
  dead.set_request(7);
  Add({Task("done"), dead, Keyed(Task("replaced")), Keyed(Task("newer"))});
  Run({Ack("done", TakeOne().token())});
  Pass(kSecondUs);
  EXPECT_EQ(Warned(Task("done")), "");
  EXPECT_EQ(Warned(dead), "ID_OF_DEAD_TASK") << "a retry";
  EXPECT_EQ(Warned(Task("replaced")), "ID_OF_CANCELLED_TASK");
}

TEST_F(TaskWarning, ARepeatAsksForOtherOptions) {
  Add({Timed("later", 3600), Of("g", "now", 3), Timed("due", 60)});
  Pass(600 * kSecondUs);
  for (const auto& same :
       {Timed("later", 3600), Timed("later", 3000), Of("g", "now", 3), Timed("due", 60), Task("due")}) {
    EXPECT_EQ(Warned(same), "") << same.ShortDebugString();
  }
  for (const auto& other : {Timed("later", 60), Task("later"), Of("g", "now"), Of("h", "now", 3), Timed("due", 900)}) {
    EXPECT_EQ(Warned(other), "OPTIONS_IGNORED") << other.ShortDebugString();
  }
  Run({Nack("now", TakeOne().token(), 60 * kSecondUs)});
  EXPECT_EQ(Warned(Of("g", "now", 3)), "") << "that delay is not the producer's";
}

}  // namespace
}  // namespace fila::queue::testing
