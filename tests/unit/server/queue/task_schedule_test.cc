// Schedules in the task state: each tick counts once, whatever happens to the queue.
#include <gmock/gmock.h>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using storage::v1::ScheduleState;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class TaskScheduleTest : public MachineFixture {
 protected:
  Command Change(const std::string& name = "s") {
    Command command;
    command.mutable_change_schedule()->set_name(name);
    command.mutable_change_schedule()->set_request_id("r" + std::to_string(++changes_));
    return command;
  }
  Command Create(int64_t next_us, const std::string& payload = "x") {
    Command command = Change();
    storage::v1::Schedule* schedule = command.mutable_change_schedule()->mutable_create();
    schedule->set_every_us(kSecondUs);
    *schedule->mutable_enqueue() = Enqueue({""}).enqueue();
    schedule->mutable_enqueue()->mutable_tasks(0)->set_payload(payload);
    schedule->mutable_enqueue()->set_call(7);
    command.mutable_change_schedule()->set_next_us(next_us);
    return command;
  }
  Command CreateSkipping(const std::string& payload = "x") {
    Command command = Create(kSecondUs, payload);
    command.mutable_change_schedule()->mutable_create()->set_skip_overlap(true);
    return command;
  }
  // A command for the ticks of schedule "s" from its next one on. Their ids are "1", "2", …
  Command TickThrough(int64_t last_us) {
    Command command;
    storage::v1::Tick* tick = command.mutable_tick()->add_ticks();
    const ScheduleState state = Read();
    tick->set_schedule("s");
    tick->set_number(state.number());
    tick->set_seen_us(state.next_us());
    tick->set_now_us(last_us);
    int64_t next_us = state.next_us();
    for (; next_us <= last_us; next_us += kSecondUs) {
      storage::v1::TickTask* task = tick->add_tasks();
      task->set_time_us(next_us);
      task->set_task_id(std::to_string(next_us / kSecondUs));
    }
    tick->set_next_us(next_us);
    return command;
  }
  static Command RunNow(const std::string& task_id) {
    Command command = Enqueue({task_id});
    command.mutable_enqueue()->set_run_of("s");
    return command;
  }
  ScheduleState Read() {
    const storage::v1::SchedulePage page = ReadSchedules(table_, "s", 1);
    return page.schedules().empty() ? ScheduleState() : page.schedules(0);
  }
  int Due(int64_t now_us) { return ReadDueSchedules(table_, now_us, 10).schedules_size(); }
};

TEST_F(TaskScheduleTest, NoTickOverlapsAnyTaskThatWasRunByHand) {
  Run({CreateSkipping(), RunNow("first"), RunNow("second")});
  const LeaseOutcome runs = Take(2);
  ASSERT_THAT(Ids(runs), ElementsAre("first", "second"));
  Run({TickThrough(kSecondUs), Ack("second", runs.tasks(1).token())});
  Restart();
  Run({TickThrough(2 * kSecondUs), Ack("first", runs.tasks(0).token())});
  EXPECT_EQ(Read().skipped(), 2U);
  Run({TickThrough(3 * kSecondUs)});
  EXPECT_THAT(Ids(Take(5)), ElementsAre("3"));
  EXPECT_THAT(Read().run_task_ids(), IsEmpty());
}

TEST_F(TaskScheduleTest, NoTickOverlapsATaskThatReplacedTheLastOne) {
  const auto keyed = [](const std::string& task_id) {
    Command command = Enqueue({task_id});
    command.mutable_enqueue()->mutable_tasks(0)->set_replace_key("k");
    return command;
  };
  Command create = CreateSkipping();
  *create.mutable_change_schedule()->mutable_create()->mutable_enqueue() = keyed("").enqueue();
  Run({create});
  Run({TickThrough(kSecondUs), keyed("heir")});
  Pass(2 * kWindowUs);  // the tick's own task is forgotten
  const LeasedTaskOutcome heir = TakeOne();
  Run({TickThrough(2 * kSecondUs), Nack("heir", heir.token(), kWindowUs), keyed("newer")});
  const LeasedTaskOutcome newer = TakeOne();
  Run({TickThrough(3 * kSecondUs), Ack("newer", newer.token()), keyed("unrelated")});
  EXPECT_EQ(Read().skipped(), 2U);
  Run({TickThrough(4 * kSecondUs)});
  EXPECT_THAT(Ids(Take(5)), ElementsAre("4"));
}

TEST_F(TaskScheduleTest, ARunByHandDoesNotHideTheTaskOfATick) {
  Run({CreateSkipping()});
  Run({TickThrough(kSecondUs), RunNow("by hand")});
  Run({Ack("by hand", Take(2).tasks(1).token()), TickThrough(2 * kSecondUs)});
  EXPECT_EQ(Read().skipped(), 1U);
}

TEST_F(TaskScheduleTest, OnlySoManyRunsAreRemembered) {
  Run({CreateSkipping()});
  for (int run = 0; run < 40; ++run) Run({RunNow("run" + std::to_string(run))});
  EXPECT_THAT(Read().run_task_ids(), SizeIs(16));
  EXPECT_EQ(*Read().run_task_ids().rbegin(), "run39");
}

TEST_F(TaskScheduleTest, ALateCopyOfATickAddsNothing) {
  Run({Create(kSecondUs)});
  EXPECT_EQ(Due(kSecondUs - 1), 0);
  EXPECT_EQ(ReadDueSchedules(table_, 0, 10).next_look_us(), kSecondUs);
  EXPECT_EQ(Due(kSecondUs), 1);
  const Command tick = TickThrough(2 * kSecondUs);
  EXPECT_THAT(RunOne(tick).tick().added(), SizeIs(2));
  Run({Ack("1", TakeOne().token()), Ack("2", TakeOne().token())});
  Pass(2 * kWindowUs);
  EXPECT_THAT(RunOne(tick).tick().added(), IsEmpty()) << "even when the ids are forgotten";
  EXPECT_EQ(Counts().ready, 0U);
  EXPECT_EQ(Read().next_us(), 3 * kSecondUs);
  EXPECT_EQ(Read().tasks(), 2U);
  EXPECT_EQ(Read().last_us(), 2 * kSecondUs);
}

TEST_F(TaskScheduleTest, SchedulesOfOneEntryTickTogether) {
  std::vector<Command> commands;
  for (int i = 0; i < 5; ++i) {
    commands.push_back(Create(kSecondUs));
    commands.back().mutable_change_schedule()->set_name("s" + std::to_string(i));
  }
  Run(commands);
  EXPECT_EQ(Due(kSecondUs), 5);
}

TEST_F(TaskScheduleTest, ATickWaitsUntilItsQueueTakesTasks) {
  Run({Enqueue({"a"}), Create(kSecondUs)});
  Configure([](storage::v1::QueueSettings* settings) { settings->set_enqueues_paused(true); });
  Run({TickThrough(2 * kSecondUs)});
  EXPECT_EQ(Read().problem(), storage::v1::SCHEDULE_PROBLEM_QUEUE_PAUSED);
  EXPECT_EQ(Read().next_us(), kSecondUs);
  EXPECT_EQ(Due(2 * kSecondUs), 0) << "the leader tries again later";
  EXPECT_EQ(Due(3 * kSecondUs), 1);
  Configure([](storage::v1::QueueSettings* settings) {
    settings->set_enqueues_paused(false);
    settings->set_max_tasks(2);
  });
  Run({TickThrough(3 * kSecondUs)});
  EXPECT_EQ(Read().problem(), storage::v1::SCHEDULE_PROBLEM_QUEUE_FULL);
  EXPECT_EQ(Read().next_us(), 2 * kSecondUs) << "the first one had room";
  Configure([](storage::v1::QueueSettings* settings) { settings->set_max_tasks(0); });
  Run({TickThrough(3 * kSecondUs)});
  EXPECT_EQ(Read().problem(), storage::v1::SCHEDULE_PROBLEM_UNSPECIFIED);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a", "1", "2", "3"));
}

TEST_F(TaskScheduleTest, ATickCreatesItsQueueAgain) {
  Run({Create(kSecondUs), TickThrough(0)});
  Run({TickThrough(kSecondUs)});
  Command remove;
  remove.mutable_delete_queue()->set_queue("q");
  remove.mutable_delete_queue()->set_number(Counts().number);
  remove.mutable_delete_queue()->set_force(true);
  Run({remove});
  Run({TickThrough(2 * kSecondUs)});
  EXPECT_THAT(Ids(Take(9)), ElementsAre("2"));
}

TEST_F(TaskScheduleTest, TicksAreSkippedUntilTheLastTaskHasEnded) {
  Run({CreateSkipping()});
  const Command missed = TickThrough(3 * kSecondUs);
  EXPECT_THAT(RunOne(missed).tick().added(), SizeIs(1));
  Run({missed, Nack("1", TakeOne().token(), kSecondUs)});
  Command replace = CreateSkipping("other");
  replace.mutable_change_schedule()->set_replaces("q");
  Run({replace});
  Run({TickThrough(4 * kSecondUs)});
  Pass(kSecondUs);
  const uint64_t token = TakeOne().token();
  Run({TickThrough(5 * kSecondUs), Ack("1", token)});
  EXPECT_EQ(Read().skipped(), 4U) << "while it was ready, delayed and leased";
  EXPECT_EQ(Read().tasks(), 1U);
  Run({TickThrough(6 * kSecondUs)});
  EXPECT_THAT(Ids(Take(9)), ElementsAre("6"));
}

TEST_F(TaskScheduleTest, ADeadOrRemovedTaskHoldsUpNoTick) {
  Run({CreateSkipping()});
  Run({TickThrough(kSecondUs)});
  Configure([](storage::v1::QueueSettings* settings) { settings->set_max_attempts(1); });
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  Run({Nack("1", TakeOne().token()), TickThrough(2 * kSecondUs), purge});
  Command remove;
  remove.mutable_delete_queue()->set_queue("q");
  remove.mutable_delete_queue()->set_number(Counts().number);
  remove.mutable_delete_queue()->set_force(true);
  Run({TickThrough(3 * kSecondUs), remove});
  Run({TickThrough(4 * kSecondUs)});
  EXPECT_EQ(Read().tasks(), 4U);
  EXPECT_EQ(Read().skipped(), 0U);
}

TEST_F(TaskScheduleTest, OlderRulesSkipNoTick) {
  const auto run = [this](const Command& command) {
    const std::string batch = BatchOf({command}, kApplyVersionOfSkippedTicks - 1);
    machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, batch), Results::kNone);
  };
  run(CreateSkipping());
  run(TickThrough(2 * kSecondUs));
  EXPECT_EQ(Read().tasks(), 2U);
  EXPECT_EQ(Read().last_task_id(), "");
}

TEST_F(TaskScheduleTest, TasksHaveTheOrderOfTheirSchedule) {
  Command create = Create(kSecondUs);
  storage::v1::TaskToAdd* task =
      create.mutable_change_schedule()->mutable_create()->mutable_enqueue()->mutable_tasks(0);
  task->set_priority(5);
  task->set_group("g");
  task->set_ttl_us(kSecondUs);
  Run({Enqueue({"a"}), create});
  Run({TickThrough(kSecondUs)});
  EXPECT_THAT(Ids(Take(1)), ElementsAre("1")) << "it has a higher priority";
  Run({TickThrough(2 * kSecondUs)});
  Pass(2 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a")) << "it has expired";
}

TEST_F(TaskScheduleTest, ChangesCountOnce) {
  const Command create = Create(kSecondUs);
  EXPECT_EQ(RunOne(create).schedule().status(), storage::v1::SCHEDULE_STATUS_OK);
  EXPECT_EQ(RunOne(Create(5 * kSecondUs)).schedule().next_us(), kSecondUs) << "the same schedule stays as it is";
  EXPECT_EQ(RunOne(Create(kSecondUs, "other")).schedule().status(), storage::v1::SCHEDULE_STATUS_DIFFERENT);
  Command replace = Create(7 * kSecondUs, "other");
  replace.mutable_change_schedule()->set_replaces("other");
  EXPECT_EQ(RunOne(replace).schedule().status(), storage::v1::SCHEDULE_STATUS_DIFFERENT);
  replace.mutable_change_schedule()->set_request_id("right queue");
  replace.mutable_change_schedule()->set_replaces("q");
  EXPECT_EQ(RunOne(replace).schedule().next_us(), kSecondUs) << "it keeps its times";
  replace.mutable_change_schedule()->set_request_id("other times");
  replace.mutable_change_schedule()->mutable_create()->set_every_us(3 * kSecondUs);
  EXPECT_EQ(RunOne(replace).schedule().next_us(), 7 * kSecondUs);
  EXPECT_EQ(Due(7 * kSecondUs), 1);

  Command pause = Change();
  pause.mutable_change_schedule()->set_pause(true);
  Run({pause});
  EXPECT_EQ(Due(kNever), 0);
  replace.mutable_change_schedule()->set_request_id("while it is paused");
  replace.mutable_change_schedule()->mutable_create()->set_every_us(4 * kSecondUs);
  EXPECT_EQ(RunOne(replace).schedule().next_us(), 0);
  EXPECT_TRUE(Read().paused());
  EXPECT_EQ(Due(kNever), 0);
  Command resume = Change();
  resume.mutable_change_schedule()->set_resume(true);
  resume.mutable_change_schedule()->set_next_us(9 * kSecondUs);
  Run({resume, pause});
  EXPECT_FALSE(Read().paused()) << "the pause is a late copy";
  resume.mutable_change_schedule()->set_request_id("again");
  resume.mutable_change_schedule()->set_next_us(99 * kSecondUs);
  EXPECT_EQ(RunOne(resume).schedule().next_us(), 9 * kSecondUs) << "it was not paused";

  Command remove = Change();
  remove.mutable_change_schedule()->set_remove(true);
  EXPECT_EQ(RunOne(remove).schedule().status(), storage::v1::SCHEDULE_STATUS_OK);
  Run({create});
  EXPECT_EQ(Read().name(), "") << "so is this one";
  EXPECT_EQ(Due(kNever), 0);
  remove.mutable_change_schedule()->set_request_id("too late");
  EXPECT_EQ(RunOne(remove).schedule().status(), storage::v1::SCHEDULE_STATUS_NOT_FOUND);
}

TEST_F(TaskScheduleTest, ATickOfAnEarlierScheduleAddsNothing) {
  Run({Create(kSecondUs)});
  const Command tick = TickThrough(kSecondUs);
  Command remove = Change();
  remove.mutable_change_schedule()->set_remove(true);
  Run({remove, Create(kSecondUs), tick});
  EXPECT_EQ(Read().tasks(), 0U);
}

}  // namespace
}  // namespace fila::queue::testing
