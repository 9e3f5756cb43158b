// Failed attempts, dead letters and redrives (rule 18).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/queue/machine/task_machine.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue {
namespace {

using storage::v1::LEASE_STATUS_ALREADY_DONE;
using storage::v1::LEASE_STATUS_OK;
using storage::v1::LEASE_STATUS_STALE;
using storage::v1::RedriveOutcome;
using storage::v1::TaskDetails;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using namespace testing;  // NOLINT: the builders

class TaskAttemptTest : public MachineFixture {
 protected:
  static Command EnqueueLimited(const std::vector<std::string>& task_ids, uint32_t max_attempts) {
    Command command = Enqueue(task_ids);
    command.mutable_enqueue()->set_max_attempts(max_attempts);
    return command;
  }
  RedriveOutcome Redrive(const std::vector<std::string>& task_ids, uint32_t max_tasks = 0) {
    Command command;
    command.mutable_redrive()->set_queue("q");
    command.mutable_redrive()->set_max_tasks(max_tasks);
    for (const std::string& task_id : task_ids) command.mutable_redrive()->add_task_ids(task_id);
    return RunOne(command).redrive();
  }
  // Leases the oldest task and nacks it.
  void Fail(const std::string& worker_id = "w") {
    const LeasedTaskOutcome leased = TakeOne(worker_id);
    EXPECT_EQ(Status(Nack(leased.task_id(), leased.token())), LEASE_STATUS_OK);
  }
  // Returns a command that redrives them.
  Command LetDie(const std::vector<std::string>& task_ids) {
    Run({EnqueueLimited(task_ids, 1)});
    Command command;
    command.mutable_redrive()->set_queue("q");
    for (const std::string& task_id : task_ids) {
      Fail();
      command.mutable_redrive()->add_task_ids(task_id);
    }
    return command;
  }
  TaskDetails Get(const std::string& task_id) {
    const auto page = ReadTask(table_, "q", task_id);
    EXPECT_EQ(page->tasks_size(), 1);
    return page->tasks_size() == 1 ? page->tasks(0) : TaskDetails();
  }
  std::vector<std::string> Dead(uint64_t from = 0, size_t tasks_max = 100, uint64_t* next = nullptr) {
    std::vector<std::string> ids;
    storage::v1::TaskQuery query;
    query.set_queue("q");
    query.set_from(from);
    query.set_max_tasks(static_cast<uint32_t>(tasks_max));
    query.add_states(storage::v1::TASK_STATE_DEAD);
    const auto page = ReadTasks(table_, query);
    for (const TaskDetails& task : page->tasks()) ids.push_back(task.task_id());
    if (next != nullptr) *next = page->next();
    return ids;
  }
};

TEST_F(TaskAttemptTest, ATaskDiesWhenItsLastLeaseExpires) {
  Run({EnqueueLimited({"a"}, 2)});
  TakeOne();
  Pass(30 * kSecondUs);
  const LeasedTaskOutcome last = TakeOne();
  EXPECT_EQ(last.attempt(), 2U);
  machine_->TakeHints();
  Pass(30 * kSecondUs);
  Tick();
  EXPECT_EQ(Counts().dead, 1U);
  EXPECT_EQ(Counts().ready, 0U);
  EXPECT_EQ(Counts().leased, 0U);
  EXPECT_EQ(machine_->task_count(), 1U);
  EXPECT_THAT(Take(1).tasks(), IsEmpty());
  EXPECT_EQ(Status(Nack("a", last.token())), LEASE_STATUS_STALE);
  const Hints hints = machine_->TakeHints();
  EXPECT_THAT(hints.requeued, IsEmpty());
  ASSERT_THAT(hints.dead, SizeIs(1));
  EXPECT_EQ(hints.dead[0].queue, "q");
  EXPECT_EQ(hints.dead[0].task_id, "a");
  EXPECT_EQ(hints.dead[0].attempts, 2U);
}

TEST_F(TaskAttemptTest, ATaskDiesWithItsLastNackEvenWithADelay) {
  Run({EnqueueLimited({"a"}, 1)});
  const LeasedTaskOutcome leased = TakeOne();
  for (const storage::v1::LeaseStatus status : {LEASE_STATUS_OK, LEASE_STATUS_ALREADY_DONE}) {
    const storage::v1::LeaseUpdate update = RunOne(Nack("a", leased.token(), 5 * kSecondUs)).update().updates(0);
    EXPECT_EQ(update.status(), status);
    EXPECT_TRUE(update.dead());
  }
  EXPECT_EQ(Counts().dead, 1U);
  EXPECT_EQ(Counts().delayed, 0U);
  Pass(10 * kSecondUs);
  Tick();
  EXPECT_EQ(Counts().dead, 1U);
}

TEST_F(TaskAttemptTest, AnAckAtTheLastAttemptEndsTheTask) {
  Run({EnqueueLimited({"a"}, 2)});
  Fail();
  const LeasedTaskOutcome leased = TakeOne();
  EXPECT_EQ(Status(Ack("a", leased.token())), LEASE_STATUS_OK);
  EXPECT_EQ(Counts().dead, 0U);
  EXPECT_EQ(machine_->task_count(), 0U);
}

TEST_F(TaskAttemptTest, AReleasedAttemptDoesNotCount) {
  Run({EnqueueLimited({"a"}, 1)});
  const LeasedTaskOutcome unseen = TakeOne();
  Run({Release("a", unseen.token())});
  EXPECT_EQ(Counts().dead, 0U);
  EXPECT_EQ(TakeOne().attempt(), 1U);
  EXPECT_THAT(Get("a").attempts(), IsEmpty());
}

TEST_F(TaskAttemptTest, WithoutALimitNoTaskDies) {
  Run({Enqueue({"a"})});
  for (int i = 0; i < 50; ++i) Fail();
  EXPECT_EQ(Counts().dead, 0U);
  EXPECT_EQ(TakeOne().attempt(), 51U);
}

TEST_F(TaskAttemptTest, ARejectedTaskDiesWithAttemptsLeft) {
  Run({Enqueue({"a", "b"})});
  Command nack = Nack("a", TakeOne().token());
  nack.mutable_nack()->set_reject(true);
  EXPECT_EQ(Status(nack), LEASE_STATUS_OK);
  EXPECT_EQ(Status(nack), LEASE_STATUS_ALREADY_DONE);
  EXPECT_THAT(Dead(), ElementsAre("a"));
  EXPECT_EQ(Redrive({"a"}).redriven(), 1U);
  EXPECT_EQ(TakeOne().task_id(), "a");
}

TEST_F(TaskAttemptTest, TheCommandThatCreatesTheQueueSetsTheLimit) {
  Run({EnqueueLimited({"a"}, 1), EnqueueLimited({"b"}, 7)});
  Fail();
  Fail();
  EXPECT_THAT(Dead(), ElementsAre("a", "b"));
}

TEST_F(TaskAttemptTest, ADeadTaskKeepsItsIdBeyondTheDedupWindow) {
  Run({EnqueueLimited({"a"}, 1)});
  Fail();
  Pass(2 * kWindowUs);
  Tick();
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"a"}))), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ID_DEAD));
  EXPECT_THAT(Exceptions(RunOne(EnqueueTasks({Task("a", "other")}))),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT));
}

TEST_F(TaskAttemptTest, ARedrivenTaskKeepsItsPlaceAgeAndAttempts) {
  Run({EnqueueLimited({"a", "b"}, 2)});
  Fail();
  Fail();
  Pass(100 * kSecondUs);
  const RedriveOutcome outcome = Redrive({}, 10);
  EXPECT_EQ(outcome.redriven(), 1U);
  EXPECT_EQ(outcome.dead(), 0U);
  EXPECT_EQ(machine_->TakeHints().ready.at(0).ready, 2U);
  EXPECT_THAT(Dead(), IsEmpty());
  EXPECT_THAT(Get("a").attempts(), SizeIs(2));
  const LeasedTaskOutcome leased = TakeOne();
  EXPECT_EQ(leased.task_id(), "a");
  EXPECT_EQ(leased.attempt(), 3U);
  EXPECT_EQ(leased.enqueued_us(), kStartUs);
  EXPECT_EQ(leased.payload(), "x");
}

TEST_F(TaskAttemptTest, TheLimitCountsFromTheLastRedrive) {
  Run({EnqueueLimited({"a"}, 2)});
  for (uint32_t round = 1; round <= 3; ++round) {
    Fail();
    EXPECT_THAT(Dead(), IsEmpty());
    Fail();
    EXPECT_THAT(Dead(), ElementsAre("a"));
    EXPECT_EQ(Get("a").attempt(), 2 * round);
    Restart();
    EXPECT_EQ(Redrive({"a"}).redriven(), 1U);
  }
}

TEST_F(TaskAttemptTest, ARedriveOfNamedTasksReportsWhatHappened) {
  Run({EnqueueLimited({"a", "b", "c"}, 1)});
  Fail();
  Fail();
  const RedriveOutcome outcome = Redrive({"b", "b", "c", "never"});
  EXPECT_EQ(outcome.redriven(), 1U);
  EXPECT_EQ(outcome.not_dead(), 2U);
  EXPECT_EQ(outcome.not_found(), 1U);
  EXPECT_EQ(outcome.dead(), 1U);
  const RedriveOutcome again = Redrive({"b"});
  EXPECT_EQ(again.redriven(), 0U);
  EXPECT_EQ(again.not_dead(), 1U);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b", "c"));
}

TEST_F(TaskAttemptTest, RedrivenTasksCanFollowEachOtherSlowly) {
  Command redrive = LetDie({"a", "b", "c"});
  redrive.mutable_redrive()->set_interval_us(10 * kSecondUs);
  EXPECT_EQ(RunOne(redrive).redrive().redriven(), 3U);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a"));
  Pass(10 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b"));
  Pass(10 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("c"));
}

TEST_F(TaskAttemptTest, ASlowRedriveHoldsUpNoOrderedGroup) {
  const auto in_group = [](const std::string& task_id) {
    storage::v1::TaskToAdd task = Task(task_id);
    task.set_group("g");
    return task;
  };
  Run({EnqueueTasks({in_group("a"), in_group("b")})});
  Configure([](storage::v1::QueueSettings* settings) {
    settings->set_ordered_groups(true);
    settings->set_max_attempts(1);
  });
  Fail();
  Fail();
  Run({EnqueueTasks({in_group("live")})});
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->add_task_ids("a");
  redrive.mutable_redrive()->add_task_ids("b");
  redrive.mutable_redrive()->set_interval_us(10 * kSecondUs);
  EXPECT_EQ(RunOne(redrive).redrive().redriven(), 2U);
  for (const char* next : {"a", "live"}) {
    const LeaseOutcome taken = Take(9);
    ASSERT_THAT(Ids(taken), ElementsAre(next));
    Run({Ack(next, taken.tasks(0).token())});
  }
  Pass(10 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b"));
}

// The server chooses the tasks of a page anew when a call is repeated.
TEST_F(TaskAttemptTest, ARepeatedRedriveNamesTheSameNextPage) {
  Command redrive = LetDie({"a", "b"});
  redrive.mutable_redrive()->mutable_task_ids()->RemoveLast();
  redrive.mutable_redrive()->set_request_id("r");
  redrive.mutable_redrive()->set_next(7);
  EXPECT_EQ(RunOne(redrive).redrive().next(), 7U);
  redrive.mutable_redrive()->set_task_ids(0, "b");
  redrive.mutable_redrive()->set_next(8);
  const RedriveOutcome again = RunOne(redrive).redrive();
  EXPECT_EQ(again.next(), 7U);
  EXPECT_EQ(again.dead(), 1U);
}

TEST_F(TaskAttemptTest, DeadTasksCanMoveToAnotherQueue) {
  Command redrive = LetDie({"a", "b", "c"});
  redrive.mutable_redrive()->mutable_to()->set_queue("other");
  redrive.mutable_redrive()->mutable_to()->set_dedup_window_us(kWindowUs);
  Run({EnqueueTasks({Task("b", "another task")}, "other")});
  Configure([](storage::v1::QueueSettings* settings) { settings->set_max_tasks(2); }, "other");
  const RedriveOutcome outcome = RunOne(redrive).redrive();
  EXPECT_EQ(outcome.redriven(), 1U);
  EXPECT_EQ(outcome.refused(), 2U) << "one is another task there, and there is no room for the next";
  EXPECT_EQ(outcome.dead(), 2U);
  const LeaseOutcome taken = RunOne(LeaseUpTo(9, "", "w", kSecondUs, "other")).lease();
  EXPECT_THAT(Ids(taken), ElementsAre("b", "a"));
  EXPECT_EQ(taken.tasks(1).payload(), "x");
  EXPECT_EQ(taken.tasks(1).attempt(), 1U);
  EXPECT_EQ(RunOne(redrive).redrive().not_found(), 1U) << "it has left";
}

TEST_F(TaskAttemptTest, AMovedTaskCanComeBackAndNeverReplacesAnother) {
  const auto move = [this](const std::string& from, const std::string& to) {
    Command redrive;
    redrive.mutable_redrive()->set_queue(from);
    redrive.mutable_redrive()->add_task_ids("a");
    redrive.mutable_redrive()->mutable_to()->set_queue(to);
    redrive.mutable_redrive()->mutable_to()->set_dedup_window_us(kWindowUs);
    redrive.mutable_redrive()->mutable_to()->set_max_attempts(1);
    return RunOne(redrive).redrive();
  };
  LetDie({"a"});
  EXPECT_EQ(move("q", "other").redriven(), 1U);
  const LeasedTaskOutcome there = RunOne(LeaseUpTo(1, "", "w", kSecondUs, "other")).lease().tasks(0);
  Command nack = Nack("a", there.token());
  nack.mutable_nack()->set_queue("other");
  Run({nack});
  EXPECT_EQ(move("other", "q").redriven(), 1U);
  EXPECT_EQ(Get("a").state(), storage::v1::TASK_STATE_READY);
  Fail();
  Run({EnqueueTasks({Task("a", "x")}, "other")});
  EXPECT_EQ(move("q", "other").refused(), 1U) << "another task with the same content";
  EXPECT_EQ(Get("a").state(), storage::v1::TASK_STATE_DEAD);
}

TEST_F(TaskAttemptTest, ARedriveWithoutNamesTakesTheOldestUpToItsLimit) {
  Run({EnqueueLimited({"a", "b", "c", "d"}, 1)});
  for (int i = 0; i < 4; ++i) Fail();
  EXPECT_EQ(Redrive({"b"}).dead(), 3U);
  const RedriveOutcome outcome = Redrive({}, 2);
  EXPECT_EQ(outcome.redriven(), 2U);
  EXPECT_EQ(outcome.dead(), 1U);
  EXPECT_THAT(Dead(), ElementsAre("d"));
  Restart();
  Fail();  // "a", which is older than the remaining dead letter
  EXPECT_THAT(Dead(), ElementsAre("a", "d"));
  EXPECT_EQ(Redrive({}, 100).redriven(), 2U);
  EXPECT_EQ(Redrive({}, 100).redriven(), 0U);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a", "b", "c", "d"));
}

TEST_F(TaskAttemptTest, ARedriveOfAnUnknownQueueCreatesNothing) {
  EXPECT_TRUE(Redrive({}, 10).queue_unknown());
  EXPECT_FALSE(ReadQueue(table_, "q").has_value());
  EXPECT_FALSE(ReadTasks(table_, {}).has_value());
  EXPECT_FALSE(ReadTask(table_, "q", "a").has_value());
}

TEST_F(TaskAttemptTest, EachAttemptIsRememberedWithHowItEnded) {
  Run({Enqueue({"a"})});
  const LeasedTaskOutcome first = TakeOne("one");
  Pass(kSecondUs);
  Run({Extend("a", first.token(), 60 * kSecondUs)});
  Pass(60 * kSecondUs);
  const LeasedTaskOutcome second = TakeOne("two");
  Pass(2 * kSecondUs);
  Run({Nack("a", second.token())});
  const TaskDetails task = Get("a");
  ASSERT_THAT(task.attempts(), SizeIs(2));
  EXPECT_EQ(task.attempts(0).attempt(), 1U);
  EXPECT_EQ(task.attempts(0).worker_id(), "one");
  EXPECT_EQ(task.attempts(0).leased_us(), kStartUs);
  EXPECT_EQ(task.attempts(0).ended_us(), kStartUs + 61 * kSecondUs);
  EXPECT_EQ(task.attempts(0).end(), storage::v1::ATTEMPT_END_EXPIRED);
  EXPECT_EQ(task.attempts(0).reason(), "");
  EXPECT_EQ(task.attempts(1).attempt(), 2U);
  EXPECT_EQ(task.attempts(1).worker_id(), "two");
  EXPECT_EQ(task.attempts(1).leased_us(), kStartUs + 61 * kSecondUs);
  EXPECT_EQ(task.attempts(1).ended_us(), kStartUs + 63 * kSecondUs);
  EXPECT_EQ(task.attempts(1).end(), storage::v1::ATTEMPT_END_NACKED);
  EXPECT_EQ(task.attempts(1).reason(), "because");
}

TEST_F(TaskAttemptTest, TheNewestAttemptsAreKeptAndReasonsAreCutBetweenCharacters) {
  Run({Enqueue({"a"})});
  for (size_t i = 0; i < kAttemptsKeptMax + 5; ++i) {
    Command nack = Nack("a", TakeOne(std::string(128, 'w')).token());
    std::string reason = "x";
    while (reason.size() < 1000) reason += "\xC3\xA9";  // é
    nack.mutable_nack()->set_reason(reason);
    Run({nack});
  }
  const TaskDetails task = Get("a");
  ASSERT_THAT(task.attempts(), SizeIs(static_cast<int>(kAttemptsKeptMax)));
  EXPECT_EQ(task.attempts(0).attempt(), 6U);
  EXPECT_EQ(task.attempts(0).reason().size(), kAttemptReasonBytesMax - 1);
  std::string key;
  std::string bytes;
  for (const auto& [row_key, value] : table_.rows()) {
    if (row_key[0] == static_cast<char>(RowKind::kAttempts)) {
      EXPECT_LT(value.size(), 10'000U);
    }
    if (row_key[0] == static_cast<char>(RowKind::kTask)) {
      EXPECT_LT(value.size(), 80U);
    }
  }
}

TEST_F(TaskAttemptTest, AttemptsAreForgottenWithTheAck) {
  Run({EnqueueLimited({"a"}, 1)});
  Fail();
  Redrive({"a"});
  Run({Ack("a", TakeOne().token())});
  EXPECT_THAT(Get("a").attempts(), IsEmpty());
  EXPECT_EQ(Get("a").state(), storage::v1::TASK_STATE_ENDED);
  Pass(kWindowUs);
  Tick();
  std::string kinds;
  for (const auto& [key, value] : table_.rows()) kinds.push_back(key[0]);
  EXPECT_EQ(kinds, "MNQS");
}

TEST_F(TaskAttemptTest, ATaskIsReadWithItsContentInEachState) {
  storage::v1::TaskToAdd with_header = Task("a", std::string(10'000, 'p'));
  with_header.add_headers()->set_name("k");
  with_header.mutable_headers(0)->set_value("v");
  Command command = EnqueueTasks({with_header, DelayedTask("b", kSecondUs)});
  command.mutable_enqueue()->set_max_attempts(1);
  Run({command});
  EXPECT_EQ(Get("a").state(), storage::v1::TASK_STATE_READY);
  EXPECT_EQ(Get("b").state(), storage::v1::TASK_STATE_DELAYED);
  EXPECT_EQ(Get("b").due_us(), kStartUs + kSecondUs);
  const LeasedTaskOutcome leased = TakeOne("me");
  EXPECT_EQ(Get("a").state(), storage::v1::TASK_STATE_LEASED);
  EXPECT_EQ(Get("a").worker_id(), "me");
  EXPECT_EQ(Get("a").due_us(), leased.deadline_us());
  Run({Nack("a", leased.token())});
  const TaskDetails dead = Get("a");
  EXPECT_EQ(dead.state(), storage::v1::TASK_STATE_DEAD);
  EXPECT_EQ(dead.due_us(), 0);
  EXPECT_EQ(dead.worker_id(), "");
  EXPECT_EQ(dead.payload(), std::string(10'000, 'p'));
  ASSERT_THAT(dead.headers(), SizeIs(1));
  EXPECT_EQ(dead.headers(0).value(), "v");
  EXPECT_THAT(ReadTask(table_, "q", "never")->tasks(), IsEmpty());
  EXPECT_EQ(ReadTask(table_, "q", "a")->index(), machine_->applied().index);
}

TEST_F(TaskAttemptTest, DeadTasksAreReadInPages) {
  Run({EnqueueLimited({"a", "b", "c"}, 1)});
  for (int i = 0; i < 3; ++i) Fail();
  uint64_t next = 0;
  EXPECT_THAT(Dead(0, 2, &next), ElementsAre("a", "b"));
  ASSERT_NE(next, 0U);
  EXPECT_THAT(Dead(next, 2, &next), ElementsAre("c"));
  EXPECT_EQ(next, 0U);
}

}  // namespace
}  // namespace fila::queue
