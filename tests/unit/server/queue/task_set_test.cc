// Sets in the task state: each member counts once, and the follow-up task is added once.
#include <gmock/gmock.h>

#include "server/queue/rows/map_table.h"
#include "tests/unit/server/queue/set_fixture.h"

namespace fila::queue::testing {
namespace {

using storage::v1::QueueSettings;
using storage::v1::SetState;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

class TaskSetTest : public SetFixture {};

TEST_F(TaskSetTest, TheLastAckAddsTheFollowUpOnce) {
  Command open = Open();
  for (const char* name : {"album", "fila-set-done", "size"}) {
    storage::v1::Header* header = FollowUpOf(&open)->add_headers();
    header->set_name(name);
    header->set_value("7");
  }
  Run({open, Join({"a", "b"})});
  AckNext();
  Run({Close()});
  Restart();
  const LeasedTaskOutcome last = TakeOne();
  EXPECT_EQ(last.set(), "s");
  EXPECT_EQ(ReadTask(table_, "q", "b")->tasks(0).set(), "s");
  EXPECT_EQ(FollowUps(), 0U);
  Run({Ack("b", last.token())});
  EXPECT_EQ(FollowUps(), 1U);
  Run({Ack("b", last.token()), Close(), Open()});
  EXPECT_THAT(Members(), ElementsAre(0, 2, 0));
  const LeaseOutcome after = TakeFollowUps();
  ASSERT_THAT(Ids(after), ElementsAre(Read().task_id()));
  EXPECT_EQ(after.tasks(0).payload(), "zip");
  EXPECT_EQ(after.tasks(0).set(), "");
  EXPECT_THAT(Headers(after.tasks(0)),
              ElementsAre("album=7", "fila-set=s", "fila-set-done=2", "fila-set-failed=0", "size=7"));
  EXPECT_EQ(Counts("after").bytes, std::string_view("zipalbum7fila-setsfila-set-done2fila-set-failed0size7").size());
}

TEST_F(TaskSetTest, AnOpenSetWaitsForItsClose) {
  Run({Open(), Join({"a"})});
  AckNext();
  EXPECT_EQ(FollowUps(), 0U);
  EXPECT_TRUE(RunOne(Close()).set().set().finished());
  EXPECT_EQ(FollowUps(), 1U);
}

TEST_F(TaskSetTest, DeadCancelledAndExpiredMembersFail) {
  Command expiring = Join({"too late"}, "dies");
  expiring.mutable_enqueue()->mutable_tasks(0)->set_ttl_us(60 * kSecondUs);
  Command dropped = expiring;
  dropped.mutable_enqueue()->set_queue("drops");
  Run({Open(), Join({"nacked", "silent", "cancelled"}), expiring, dropped});
  Configure([](QueueSettings* settings) { settings->set_drop_expired(true); }, "drops");
  Run({Close(), Nack("nacked", TakeOne().token())});
  EXPECT_THAT(Members(), ElementsAre(5, 0, 0)) << "a retry is no end";
  Configure([](QueueSettings* settings) { settings->set_max_attempts(1); });
  Run({Nack("nacked", TakeOne().token())});
  TakeOne();
  Command cancel;
  cancel.mutable_cancel()->set_queue("q");
  storage::v1::SeenTask* seen = cancel.mutable_cancel()->add_tasks();
  seen->set_task_id("cancelled");
  seen->set_place(ReadTask(table_, "q", "cancelled")->tasks(0).place());
  Run({cancel, cancel});
  EXPECT_THAT(Members(), ElementsAre(3, 0, 2));
  Idle(60 * kSecondUs);
  EXPECT_THAT(Members(), ElementsAre(0, 0, 5));
  EXPECT_EQ(FollowUps(), 1U);
}

TEST_F(TaskSetTest, ARedrivenOrMovedDeadLetterIsNoMemberOfASetOfVersion9) {
  rules_version_ = 9;
  Run({Open(), Join({"a", "b"})});
  rules_version_ = kApplyVersion;
  Configure([](QueueSettings* settings) { settings->set_max_attempts(1); });
  Run({Nack("a", TakeOne().token()), Nack("b", TakeOne().token())});
  EXPECT_EQ(ReadTask(table_, "q", "a")->tasks(0).set(), "");
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->add_task_ids("a");
  Command move = redrive;
  move.mutable_redrive()->set_task_ids(0, "b");
  move.mutable_redrive()->mutable_to()->set_queue("other");
  Run({redrive, move});
  AckNext();
  EXPECT_EQ(Counts("other").ready, 1U);
  EXPECT_THAT(Members(), ElementsAre(0, 0, 2));
}

TEST_F(TaskSetTest, MembersOfPurgedAndDeletedQueuesFailWithoutFurtherCalls) {
  std::vector<std::string> many;
  for (int i = 0; i < 600; ++i) many.push_back(std::to_string(i));
  Command delayed = Join({"later"});
  delayed.mutable_enqueue()->mutable_tasks(0)->set_delay_us(kAbandonUs);
  Run({Open(), Join(many), delayed, Join({"a", "b"}, "gone"), LeaseUpTo(2)});
  Command remove;
  remove.mutable_delete_queue()->set_queue("gone");
  remove.mutable_delete_queue()->set_number(Counts("gone").number);
  remove.mutable_delete_queue()->set_force(true);
  Run({Close(), Purge(), remove});
  Idle(kSecondUs);
  EXPECT_THAT(Members(), ElementsAre(0, 0, 603));
  EXPECT_EQ(FollowUps(), 1U);
}

TEST_F(TaskSetTest, APurgedMemberFailsWhenItsIdIsUsedAgain) {
  Run({Open(), Join({"a"})});
  Configure([](QueueSettings* settings) { settings->set_dedup_window_us(0); });
  Run({Close(), Purge(), Join({"a"})});
  EXPECT_THAT(Members(), ElementsAre(1, 0, 0)) << "the new task takes its place";
  EXPECT_EQ(FollowUps(), 0U);
  Run({Purge(), Enqueue({"a", "b"})});
  EXPECT_THAT(Members(), ElementsAre(0, 0, 1));
  EXPECT_EQ(FollowUps(), 1U);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a", "b"));
}

TEST_F(TaskSetTest, TheLastMemberAddsMoreAsItCompletes) {
  Run({Open(), Join({"a"})});
  Run({Close(), Complete(TakeOne(), Join({"b"}))});
  EXPECT_THAT(Members(), ElementsAre(1, 1, 0));
  EXPECT_EQ(FollowUps(), 0U);
  const LeasedTaskOutcome last = TakeOne();
  EXPECT_TRUE(RunOne(Complete(last, Join({"c"}, "q", "unknown"))).complete().refused());
  EXPECT_THAT(Members(), ElementsAre(1, 1, 0));
  Run({Complete(last, Enqueue({"c"}))});
  EXPECT_EQ(FollowUps(), 1U);
}

TEST_F(TaskSetTest, AFinishedSetRefusesNewTasksButKnowsItsDuplicates) {
  const Command join = Join({"a"});
  Run({Open(), join, join, Join({"a"})});
  EXPECT_THAT(Members(), ElementsAre(1, 0, 0));
  Run({Close()});
  AckNext();
  EXPECT_THAT(Exceptions(RunOne(join)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED));
  EXPECT_THAT(Exceptions(RunOne(Join({"a", "b"}))),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE, kNotOpen));
  EXPECT_THAT(Members(), ElementsAre(0, 1, 0));
}

TEST_F(TaskSetTest, InASetOfVersion9ANextTaskWithTheIdOfAnOutsiderGetsAWarningAndItsSiblingsJoin) {
  rules_version_ = 9;
  Run({Open(), Open("t"), Enqueue({"parent", "plain"}), Join({"foreign"}, "q", "t"), Join({"own"})});
  rules_version_ = kApplyVersion;
  const auto outcome = RunOne(Complete(TakeOne(), Join({"plain", "foreign", "own", "new"}))).complete();
  ASSERT_FALSE(outcome.refused());
  std::vector<uint32_t> warned;
  for (const auto& warning : outcome.added(0).warnings()) {
    EXPECT_EQ(warning.kind(), storage::v1::WARNING_KIND_OUTSIDE_SET);
    warned.push_back(warning.position());
  }
  EXPECT_THAT(warned, ElementsAre(0, 1));
  EXPECT_THAT(Members(), ElementsAre(2, 0, 0));
}

TEST_F(TaskSetTest, Version8RefusesADuplicateThatItWouldNotWaitFor) {
  rules_version_ = 7;
  Run({Open(), Open("t"), Enqueue({"done", "leased", "plain"}), Join({"foreign"}, "q", "t"), Join({"own"})});
  AckNext();
  const LeasedTaskOutcome leased = TakeOne();
  EXPECT_THAT(Exceptions(RunOne(Join({"plain"}))), ElementsAre(kDuplicate)) << "as in 0.4.0";
  rules_version_ = 8;
  EXPECT_THAT(Exceptions(RunOne(Join({"done", "leased", "plain", "foreign", "own"}))),
              ElementsAre(kDuplicate, kOutside, kOutside, kOutside, kDuplicate));
  EXPECT_TRUE(RunOne(Complete(leased, Join({"foreign"}))).complete().refused());
  EXPECT_THAT(Members(), ElementsAre(1, 0, 0));
}

TEST_F(TaskSetTest, ALateCopyIsRefusedEvenIfTheOutsiderHasEnded) {
  Command batch = Join({"new", "a"});
  batch.mutable_enqueue()->set_atomic(true);
  rules_version_ = kApplyVersionOfOutsiders;
  Run({Open(), Enqueue({"a"}), batch});
  AckNext();
  EXPECT_TRUE(std::ranges::count(Exceptions(RunOne(batch)), kOutside));
  rules_version_ = kApplyVersion;
  EXPECT_THAT(Exceptions(RunOne(batch)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED, kOutside));
  EXPECT_THAT(Members(), ElementsAre(0, 0, 0));
}

TEST_F(TaskSetTest, ALateCopyOfARefusedBatchAddsNothing) {
  Command batch = Join({"a", "b"});
  batch.mutable_enqueue()->set_atomic(true);
  batch.mutable_enqueue()->mutable_tasks(0)->clear_set();
  const auto refused = ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED, kNotOpen);
  EXPECT_THAT(Exceptions(RunOne(batch)), refused);
  Run({Open()});
  EXPECT_THAT(Exceptions(RunOne(batch)), refused);
  EXPECT_FALSE(ReadQueue(table_, "q").has_value());
  EXPECT_THAT(Exceptions(RunOne(Join({"b"}))), IsEmpty()) << "another call";
}

TEST_F(TaskSetTest, ATaskThatItsQueueRefusesDoesNotJoin) {
  Run({Open(), Join({"a"})});
  Configure([](QueueSettings* settings) { settings->set_max_tasks(1); });
  EXPECT_THAT(Exceptions(RunOne(Join({"b"}))), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_FULL));
  EXPECT_THAT(Members(), ElementsAre(1, 0, 0));
}

TEST_F(TaskSetTest, TheFollowUpIsAddedAlthoughItsQueueIsFullAndPausedAndItsIdIsTaken) {
  Command open = Open();
  FollowUpOf(&open)->set_priority(3);
  const std::string planned_id = RunOne(open).set().set().task_id();
  Run({Enqueue({planned_id}, "after")});
  const auto shut = [](QueueSettings* settings) {
    settings->set_max_tasks(1);
    settings->set_enqueues_paused(true);
  };
  Configure(shut, "after");
  Run({Close()});
  EXPECT_THAT(Read().task_id(), StartsWith(planned_id + ":"));
  EXPECT_THAT(Ids(TakeFollowUps()), ElementsAre(Read().task_id(), planned_id));
}

TEST_F(TaskSetTest, ANewSetWithAnOldNameHasNothingToDoWithTheOldOne) {
  const Command open = Open();
  Run({open, Join({"old"})});
  EXPECT_EQ(RunOne(Open()).set().status(), storage::v1::SET_STATUS_OK);
  EXPECT_EQ(RunOne(Open("s", "other")).set().status(), storage::v1::SET_STATUS_DIFFERENT);
  const Command close = Close();
  const Command remove = Remove();
  Run({remove, open});
  EXPECT_EQ(Read().name(), "") << "a late copy does not open it again";
  Run({Open("s", "other"), Join({"new"}), remove});
  EXPECT_EQ(RunOne(close).set().status(), storage::v1::SET_STATUS_NOT_FOUND);
  const LeasedTaskOutcome old = TakeOne();
  EXPECT_EQ(old.set(), "");
  Run({Ack("old", old.token())});
  EXPECT_THAT(Members(), ElementsAre(1, 0, 0));
  EXPECT_FALSE(Read().closed());
}

TEST_F(TaskSetTest, AnOpenSetIsForgottenOnceNothingHasHappenedForLong) {
  Run({Open()});
  Idle(kAbandonUs - 1);
  Run({Join({"a"})});
  Idle(kAbandonUs - 1);
  AckNext();
  Idle(kAbandonUs - 1);
  EXPECT_EQ(Read().name(), "s");
  Idle(1);
  EXPECT_EQ(Read().name(), "");
  Idle(kSecondUs);
  EXPECT_EQ(Kinds(), "MNQS") << "only the queue is left";
  EXPECT_EQ(FollowUps(), 0U);
}

TEST_F(TaskSetTest, ASetIsNotAbandonedWhileOneInsideItWorks) {
  Command inner = Open("s");
  FollowUpOf(&inner)->set_set("outer");
  Run({Open("outer"), inner, Join({"a"})});
  Run({Close()});
  Idle(3 * kAbandonUs);
  AckNext();
  Idle(kAbandonUs - 1);
  EXPECT_EQ(Read("outer").name(), "outer");
  Idle(1);
  EXPECT_THAT(ReadSets(table_, "", 5).sets(), ElementsAre(::testing::Property(&SetState::name, "s")));
}

TEST_F(TaskSetTest, ASetIsNotReopenedInsideAParentThatWouldNotWaitForIt) {
  const auto open_inner = [this] {
    Command inner = Open("inner");
    FollowUpOf(&inner)->set_set("s");
    return RunOne(inner).set().status();
  };
  Run({Open()});
  open_inner();
  EXPECT_EQ(open_inner(), storage::v1::SET_STATUS_OK);
  Run({Remove()});
  EXPECT_EQ(open_inner(), storage::v1::SET_STATUS_PARENT_NOT_OPEN);
  Run({Open()});
  EXPECT_EQ(open_inner(), storage::v1::SET_STATUS_OTHER_PARENT);
}

TEST_F(TaskSetTest, AClosedSetOfVersion9WaitsForEverAndItsFollowUpOutlivesIt) {
  rules_version_ = 9;
  Run({Join({"refused"}), Open(), Join({"a"})});
  rules_version_ = kApplyVersion;
  Run({Close()});
  Idle(9 * kAbandonUs);
  AckNext();
  Idle(kFinishedSetKeptUs - 1);
  EXPECT_TRUE(Read().finished());
  Idle(1);
  EXPECT_EQ(Read().name(), "");
  const LeaseOutcome after = TakeFollowUps();
  ASSERT_THAT(after.tasks(), SizeIs(1));
  EXPECT_EQ(after.tasks(0).payload(), "zip");
  Run({Ack(after.tasks(0).task_id(), after.tasks(0).token(), "after")});
  Idle(kWindowUs);
  EXPECT_EQ(Kinds(), "MNQS");
}

TEST_F(TaskSetTest, ADeadFollowUpMovesWithAllItsContent) {
  Run({Open()});
  Run({Close()});
  Configure([](QueueSettings* settings) { settings->set_max_attempts(1); }, "after");
  const LeasedTaskOutcome first = TakeFollowUps().tasks(0);
  Command move;
  move.mutable_redrive()->set_queue("after");
  move.mutable_redrive()->add_task_ids(first.task_id());
  move.mutable_redrive()->mutable_to()->set_queue("q");
  Run({Nack(first.task_id(), first.token(), 0, "after"), move});
  const LeasedTaskOutcome moved = TakeOne();
  EXPECT_EQ(moved.payload(), "zip");
  EXPECT_EQ(Headers(moved), Headers(first));
  EXPECT_EQ(Counts().bytes, std::string_view("zipfila-setsfila-set-done0fila-set-failed0").size());
  EXPECT_EQ(Counts("after").bytes, 0U);
}

TEST_F(TaskSetTest, FinishingSetsDoesNotCopyTheirFollowUps) {
  constexpr size_t kSetCount = 20;
  const std::string large(64 << 10, 'x');
  for (size_t i = 0; i < kSetCount; ++i) {
    const std::string name = std::to_string(i);
    Command close = Close();
    close.mutable_change_set()->set_name(name);
    close.mutable_change_set()->set_number(RunOne(Open(name, large)).set().set().number());
    Run({Join({name}, "q", name), close});
  }
  Command ack;
  const LeaseOutcome members = Take(kSetCount);
  for (const LeasedTaskOutcome& task : members.tasks()) Name(ack.mutable_ack(), task.task_id(), task.token(), "q");
  const MapTable::Rows before = table_.rows();
  Run({ack});
  size_t written = 0;
  for (const auto& [key, value] : table_.rows()) {
    if (!before.contains(key) || before.at(key) != value) written += key.size() + value.size();
  }
  EXPECT_LT(written, kSetCount * 1024);
  EXPECT_EQ(FollowUps(), kSetCount);
  EXPECT_TRUE(TakeFollowUps().tasks(0).payload() == large);
}

TEST_F(TaskSetTest, SetsAreListedInPages) {
  Run({Open("c"), Open("a"), Open("b")});
  const storage::v1::SetPage first = ReadSets(table_, "", 2);
  ASSERT_THAT(first.sets(), SizeIs(2));
  EXPECT_EQ(first.sets(1).name(), "b");
  EXPECT_EQ(first.next(), "c");
  EXPECT_EQ(ReadSets(table_, first.next(), 2).next(), "");
}

TEST_F(TaskSetTest, OlderRulesRefuseSetsAndAddMembersAsPlainTasks) {
  const std::string batch = BatchOf({Open(), Join({"a"})}, kApplyVersionOfSets - 1);
  const EntryResult applied = machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, batch), Results::kWanted);
  EXPECT_EQ(applied.results.at(0).set().status(), storage::v1::SET_STATUS_TOO_EARLY);
  EXPECT_THAT(Exceptions(applied.results.at(1)), ElementsAre());
  EXPECT_EQ(TakeOne().set(), "");
  EXPECT_EQ(Read().name(), "");
}

TEST_F(TaskSetTest, ALateAckCountsInItsSetUnlessThatHasFinished) {
  Run({Open(), Join({"a", "b"})});
  Configure([](QueueSettings* settings) { settings->set_max_attempts(1); });
  const LeaseOutcome both = Take(2);
  Run({Nack("a", both.tasks(0).token()), Close(), Ack("a", both.tasks(0).token())});
  EXPECT_THAT(Members(), ElementsAre(1, 1, 0));
  Run({Nack("b", both.tasks(1).token())});
  EXPECT_EQ(Status(Ack("b", both.tasks(1).token())), storage::v1::LEASE_STATUS_OK);
  EXPECT_THAT(Members(), ElementsAre(0, 1, 1));
  EXPECT_EQ(FollowUps(), 1U);
}

TEST_F(TaskSetTest, ItWaitsForADeadOrPurgedMemberThatANewCallBringsBack) {
  const auto again = [this](const std::string& task_id) {
    Command command = Join({task_id});
    command.mutable_enqueue()->mutable_tasks(0)->set_request(++changes_);
    return command;
  };
  Run({Open(), Join({"a"})});
  Configure([](QueueSettings* settings) { settings->set_max_attempts(1); });
  Run({Nack("a", TakeOne().token()), again("a")});
  EXPECT_THAT(Members(), ElementsAre(1, 0, 0));
  Run({Purge(), again("a"), Close()});
  EXPECT_THAT(Members(), ElementsAre(1, 0, 0));
  AckNext();
  EXPECT_EQ(FollowUps(), 1U);
}

}  // namespace
}  // namespace fila::queue::testing
