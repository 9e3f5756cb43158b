// Sets list their members, keep their results, share tasks, and can recover.
#include <gmock/gmock.h>

#include <array>

#include "absl/strings/str_cat.h"
#include "server/common/tasks/set_states.h"
#include "tests/unit/server/queue/set_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class SetMembersTest : public SetFixture {
 protected:
  storage::v1::MemberQuery QueryOf(const std::string& set) {
    storage::v1::MemberQuery query;
    query.add_from(Read(set).number());
    query.set_max_members(1000);
    query.set_with_results(true);
    return query;
  }
  // Each as "ID STATE" or "ID=RESULT", through all pages.
  std::vector<std::string> Listed(storage::v1::MemberQuery query) {
    constexpr std::array kStates = {"", " pending", "=", " dead", " cancelled"};
    std::vector<std::string> listed;
    while (!query.from().empty()) {
      const storage::v1::MemberPage page = ReadMembers(table_, query);
      for (const storage::v1::FoundMember& member : page.members()) {
        const std::string& inner = member.membership().inner_set();
        const storage::v1::MemberTask& task = member.membership().task();
        listed.push_back(
            absl::StrCat(inner.empty() ? task.task_id() : inner, kStates.at(task.state()), member.result()));
      }
      *query.mutable_from() = page.next();
    }
    return listed;
  }
  std::vector<std::string> Listed(const std::string& set = "s") { return Listed(QueryOf(set)); }
  // What a wait finds once the queue has forgotten the task.
  std::string KeptResult(const std::string& task_id) {
    const storage::v1::TaskPage page = ReadEndedMember(table_, "q", task_id).value();
    return page.tasks().empty() ? "unknown" : page.tasks(0).result();
  }

  Command CancelAll(const std::string& set = "s") {
    Command command;
    command.mutable_change_set()->set_request_id(absl::StrCat("r", ++changes_));
    const storage::v1::MemberPage page = ReadMembers(table_, QueryOf(set));
    for (const storage::v1::FoundMember& member : page.members()) {
      storage::v1::SeenMember* seen = command.mutable_change_set()->mutable_cancel()->add_members();
      seen->set_set(member.set());
      seen->set_number(member.number());
      seen->set_queue_number(member.membership().task().queue_number());
    }
    return command;
  }
  Command RedriveAll(const std::string& set = "s") {
    Command command = CancelAll(set);
    const storage::v1::SeenMembers members = command.change_set().cancel();
    *command.mutable_change_set()->mutable_redrive() = members;
    return command;
  }
  // Cancelled and spared.
  std::vector<uint64_t> Cancel(const std::string& set) {
    const storage::v1::SetOutcome outcome = RunOne(CancelAll(set)).set();
    return {outcome.changed(), outcome.spared()};
  }
  Command OpenStrict(const std::string& name = "s") {
    Command open = Open(name);
    open.mutable_change_set()->mutable_open()->set_require_success(true);
    return open;
  }
  Command OpenInside(const std::string& name, const std::string& parent) {
    Command open = Open(name);
    FollowUpOf(&open)->set_set(parent);
    return open;
  }
  Command JoinAnew(const std::string& task_id, const std::string& set = "s") {
    Command command = Join({task_id}, "q", set);
    command.mutable_enqueue()->mutable_tasks(0)->set_request(++changes_);
    return command;
  }
  static Command Move(const std::string& task_id, const std::string& from, const std::string& to) {
    Command move;
    move.mutable_redrive()->set_queue(from);
    move.mutable_redrive()->add_task_ids(task_id);
    move.mutable_redrive()->mutable_to()->set_queue(to);
    return move;
  }
  LeasedTaskOutcome TakeFrom(const std::string& queue) {
    return RunOne(LeaseUpTo(1, "", "w", 30 * kSecondUs, queue)).lease().tasks().at(0);
  }
  void Finish(const std::string& result, const std::string& queue = "q") {
    const LeasedTaskOutcome task = TakeFrom(queue);
    Command ack = Ack(task.task_id(), task.token(), queue);
    ack.mutable_ack()->mutable_leases(0)->set_result(result);
    Run({ack});
  }
  void Reject(const std::string& queue = "q") {
    const LeasedTaskOutcome task = TakeFrom(queue);
    Command nack = Nack(task.task_id(), task.token(), 0, queue);
    nack.mutable_nack()->set_reject(true);
    Run({nack});
  }
  void ExpectOnlyQueuesAreLeft() {
    Idle(kFinishedSetKeptUs + kWindowUs + kSecondUs);
    EXPECT_EQ(Kinds(), "MNQS");
  }
};

TEST_F(SetMembersTest, ResultsOutlastTheDedupWindowAndADeadFollowUpInAnyQueue) {
  Run({Open(), Join({"b", "a"})});
  Finish("first");
  Run({Close()});
  Idle(9 * kAbandonUs);
  EXPECT_THAT(Listed(), ElementsAre("b=first", "a pending"));
  Finish("second");
  Reject("after");
  Idle(kAbandonUs);
  Run({Move(Read().task_id(), "after", "elsewhere")});
  Idle(kAbandonUs);
  Restart();
  EXPECT_THAT(ReadTask(table_, "q", "b")->tasks(), IsEmpty());
  EXPECT_EQ(KeptResult("b"), "first");
  Finish("", "elsewhere");
  Idle(kFinishedSetKeptUs - 1);
  EXPECT_THAT(Listed(), ElementsAre("b=first", "a=second"));
  ExpectOnlyQueuesAreLeft();
}

TEST_F(SetMembersTest, AKeptResultNeitherTakesItsIdNorAnswersForANewerTask) {
  Run({Open(), Join({"a"})});
  Finish("old");
  Idle(kWindowUs);
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"a"}))), IsEmpty());
  Finish("new");
  EXPECT_EQ(KeptResult("a"), "unknown");
  EXPECT_THAT(Listed(), ElementsAre("a=old"));
}

TEST_F(SetMembersTest, ANameIsFreeAfterTenMinutesAndTheFollowUpStillFindsItsSet) {
  Run({Open(), Join({"a"})});
  Run({Close()});
  Finish("old");
  const std::string follow_up = Read().task_id();
  Idle(kFinishedSetKeptUs - 1);
  EXPECT_TRUE(RunOne(Open()).set().set().finished());
  Idle(1);
  Run({Open("s", "other"), Join({"b"})});
  EXPECT_THAT(Listed(), ElementsAre("b pending"));
  EXPECT_THAT(Listed(follow_up), ElementsAre("a=old"));
  EXPECT_EQ(Read("set:other" + follow_up.substr(5)).name(), "");
  Finish("");
  Finish("", "after");
  Run({Remove()});
  ExpectOnlyQueuesAreLeft();
}

TEST_F(SetMembersTest, ADuplicateJoinsOnceInAnyState) {
  Run({Open(), Open("t"), Enqueue({"done", "leased"}), Join({"foreign"}, "q", "t"), Enqueue({"plain"})});
  Finish("early");
  const LeasedTaskOutcome leased = TakeOne();
  for (int repeat = 0; repeat < 2; ++repeat) {
    EXPECT_THAT(RunOne(Join({"done", "leased", "foreign", "plain"})).enqueue().warnings(), IsEmpty());
  }
  Run({Close(), Close("t"), Ack("leased", leased.token())});
  EXPECT_THAT(Members(), ElementsAre(2, 2, 0));
  Finish("shared");
  EXPECT_EQ(FollowUps(), 1U);
  Finish("last");
  EXPECT_EQ(FollowUps(), 2U);
  Run({Remove("t")});
  Idle(kWindowUs);
  EXPECT_THAT(Listed(), ElementsAre("foreign=shared", "done=early", "leased=", "plain=last"));
  Finish("", "after");
  Finish("", "after");
  ExpectOnlyQueuesAreLeft();
}

TEST_F(SetMembersTest, AllSetsFollowASharedTaskThatDiesAndMoves) {
  Run({OpenStrict(), OpenStrict("t"), Join({"a"}), Join({"a"}, "q", "t")});
  Run({Close(), Close("t")});
  Reject();
  EXPECT_TRUE(HasFailed(Read()) && HasFailed(Read("t")));
  Run({Move("a", "q", "other")});
  EXPECT_THAT(Members("t"), ElementsAre(1, 0, 0));
  Reject("other");
  EXPECT_EQ(RunOne(RedriveAll("t")).set().changed(), 1U);
  Finish("mended", "other");
  EXPECT_THAT(Listed("t"), ElementsAre("a=mended"));
  EXPECT_EQ(FollowUps(), 2U);
}

TEST_F(SetMembersTest, LaterEntriesTellTheSetsThatOneEntryCannot) {
  constexpr size_t kSets = 2 * kSharersPerEntryMax + 10;
  for (size_t i = 0; i < kSets; ++i) {
    const std::string name = std::to_string(i);
    Run({OpenStrict(name), Join({"a"}, "q", name)});
    Run({Close(name)});
  }
  Reject();
  Run({RedriveAll("0")});
  Finish("x");
  EXPECT_EQ(FollowUps(), kSharersPerEntryMax + 1);
  Restart();
  Idle(kSecondUs);
  EXPECT_EQ(FollowUps(), kSets);
  EXPECT_THAT(Listed(std::to_string(kSets - 1)), ElementsAre("a=x"));
}

TEST_F(SetMembersTest, ASetThatRequiresSuccessWaitsForRedrivesAndNewTries) {
  Run({OpenStrict(), Join({"dies", "cancelled"})});
  Run({Close()});
  Reject();
  EXPECT_THAT(Cancel("s"), ElementsAre(1, 0));
  Idle(9 * kAbandonUs);
  EXPECT_THAT(Listed(), ElementsAre("dies dead", "cancelled cancelled"));
  const Command redrive = RedriveAll();
  Run({redrive});
  Reject();
  Run({redrive});
  EXPECT_THAT(Members(), ElementsAre(0, 0, 2)) << "a late copy does nothing";
  Run({RedriveAll(), JoinAnew("cancelled")});
  Finish("1");
  EXPECT_EQ(FollowUps(), 0U);
  Finish("2");
  EXPECT_THAT(Listed(), ElementsAre("dies=1", "cancelled=2"));
  EXPECT_THAT(Headers(TakeFollowUps().tasks(0)), ElementsAre("fila-set=s", "fila-set-done=2", "fila-set-failed=0"));
}

TEST_F(SetMembersTest, InnerSetsInheritTheNeedForSuccessAndFailuresCanBeAccepted) {
  Run({OpenStrict("outer"), OpenInside("s", "outer"), Join({"a"})});
  Run({Close(), Close("outer")});
  Reject();
  EXPECT_TRUE(HasFailed(Read("outer")));
  EXPECT_THAT(Listed("outer"), ElementsAre("s dead"));
  Run({RedriveAll()});
  EXPECT_THAT(Members("outer"), ElementsAre(1, 0, 0));
  Reject();
  EXPECT_EQ(FollowUps(), 0U);
  Command accept = Close();
  accept.mutable_change_set()->set_accept_failures(true);
  Run({accept});
  Finish("inner", "after");
  EXPECT_THAT(Listed("outer"), ElementsAre("s=inner"));
  EXPECT_EQ(FollowUps(), 2U);
}

TEST_F(SetMembersTest, AFailureClimbsALongChainOfSetsInSeveralEntries) {
  constexpr size_t kSets = kSharersPerEntryMax + 10;
  Run({OpenStrict("0")});
  for (size_t i = 1; i < kSets; ++i)
    Run({OpenInside(std::to_string(i), std::to_string(i - 1)), Close(std::to_string(i - 1))});
  const std::string last = std::to_string(kSets - 1);
  Run({Join({"a"}, "q", last), Close(last)});
  Reject();
  EXPECT_FALSE(HasFailed(Read("0")));
  Restart();
  Idle(kSecondUs);
  EXPECT_TRUE(HasFailed(Read("0")));
}

TEST_F(SetMembersTest, WorkThatIsAddedAgainReplacesTheMemberThatHasEnded) {
  Command remove;
  remove.mutable_delete_queue()->set_queue("gone");
  remove.mutable_delete_queue()->set_force(true);
  Run({OpenStrict(), Join({"done"}), Join({"lost"}, "gone"), OpenInside("t", "s")});
  remove.mutable_delete_queue()->set_number(Counts("gone").number);
  Finish("1");
  Run({remove, Remove("t")});
  Idle(kWindowUs + kSecondUs);
  EXPECT_THAT(Members(), ElementsAre(0, 1, 2));
  Run({Join({"done"}), Join({"lost"}, "gone"), OpenInside("t", "s")});
  Finish("2");
  EXPECT_THAT(Listed(), ElementsAre("done=2", "lost pending", "t pending"));
  EXPECT_THAT(Members(), ElementsAre(2, 1, 0));
}

TEST_F(SetMembersTest, EachSetThatSharedACancelledTaskCanBeMended) {
  Run({OpenStrict(), OpenStrict("t"), Join({"a"}), Join({"a"}, "q", "t"), Purge(), JoinAnew("a")});
  Finish("again");
  Run({JoinAnew("a", "t")});
  EXPECT_THAT(Listed("t"), ElementsAre("a=again"));
}

TEST_F(SetMembersTest, ASetThatAReplacementEmptiesFinishesInTheSameEntry) {
  Command keyed = Enqueue({"old"}, "after");
  keyed.mutable_enqueue()->mutable_tasks(0)->set_replace_key("k");
  Command replaces = Open("t");
  FollowUpOf(&replaces)->set_replace_key("k");
  Run({keyed, Open(), Join({"old"}, "after"), replaces, Join({"a"}, "q", "t")});
  Run({Close(), Close("t")});
  Finish("");
  EXPECT_TRUE(Read().finished());
}

TEST_F(SetMembersTest, ATaskWhoseSetIsGoneBelongsToTheNextOneThatAddsIt) {
  Run({Open(), Join({"a", "b"})});
  Run({Remove(), Open(), Join({"a", "b"})});
  Reject();
  Run({RedriveAll()});
  EXPECT_EQ(TakeOne().set(), "s");
  Run({Enqueue({"b"})});
  EXPECT_THAT(Cancel("s"), ElementsAre(1, 1)) << "a plain call wants b too";
}

TEST_F(SetMembersTest, AFinishedSetKeepsItsCountsButListsWhatARedriveHasMended) {
  Run({Open(), Join({"a"})});
  Run({Close()});
  Reject();
  Run({RedriveAll()});
  EXPECT_EQ(ReadTask(table_, "q", "a")->tasks(0).set(), "");
  Finish("late");
  EXPECT_THAT(Members(), ElementsAre(0, 0, 1));
  EXPECT_THAT(Listed(), ElementsAre("a=late"));
  EXPECT_EQ(FollowUps(), 1U);
}

TEST_F(SetMembersTest, ACancelSparesWhatOthersWant) {
  rules_version_ = 9;
  Run({Open("old"), Join({"of old"}, "q", "old")});
  rules_version_ = kApplyVersion;
  Run({Open(), Open("t"), Enqueue({"plain"}), Join({"own", "both", "plain", "of old"}), Join({"both"}, "q", "t")});
  EXPECT_THAT(Cancel("s"), ElementsAre(1, 3));
  EXPECT_THAT(Members(), ElementsAre(0, 0, 4));
  EXPECT_THAT(Cancel("t"), ElementsAre(1, 0));
  Run({JoinAnew("plain")});
  Finish("1");
  Finish("2");
  EXPECT_THAT(Listed(), ElementsAre("own cancelled", "both cancelled", "plain=2", "of old cancelled"));
  EXPECT_THAT(Members("old"), ElementsAre(0, 1, 0));
  Run({Remove(), Remove("t"), Remove("old")});
  ExpectOnlyQueuesAreLeft();
}

TEST_F(SetMembersTest, PagesGoThroughInnerSetsAndLeaveOutNothing) {
  Run({Open(), Join({"a"}), OpenInside("t", "s"), Join({"b"}, "q", "t"), OpenInside("u", "t"),
       Join({"c", "d"}, "q", "u"), Join({"e"}, "q", "t"), Join({"f"})});
  EXPECT_THAT(Listed(), ElementsAre("a pending", "t pending", "f pending"));
  storage::v1::MemberQuery query = QueryOf("s");
  query.set_with_inner_sets(true);
  for (const uint32_t size : {1U, 2U, 3U, 9U}) {
    query.set_max_members(size);
    EXPECT_THAT(Listed(query), ElementsAre("a pending", "t pending", "b pending", "u pending", "c pending", "d pending",
                                           "e pending", "f pending"));
  }
  Run({Remove("t")});
  EXPECT_THAT(Listed(query), ElementsAre("a pending", "t cancelled", "f pending"));
}

TEST_F(SetMembersTest, LargeResultsEndAPageEarlyAndGoWithADeletedSet) {
  std::vector<std::string> ids;
  for (int i = 0; i < 100; ++i) ids.push_back(std::to_string(i));
  Run({Open(), Join(ids)});
  for (size_t i = 0; i < ids.size(); ++i) Finish(std::string(64 << 10, 'x'));
  EXPECT_LT(ReadMembers(table_, QueryOf("s")).ByteSizeLong(), 3U << 20);
  EXPECT_THAT(Listed(), SizeIs(100));
  Run({Remove()});
  ExpectOnlyQueuesAreLeft();
}

TEST_F(SetMembersTest, AnEraseTakesTheResultFromSetsToo) {
  Run({Open(), Join({"own"}), Enqueue({"joins late"})});
  Configure([](storage::v1::QueueSettings* settings) { settings->set_keep_done_us(kAbandonUs); });
  Finish("secret");
  Finish("secret");
  Command erase;
  erase.mutable_erase()->set_queue("q");
  erase.mutable_erase()->set_number(Counts().number);
  for (const uint64_t number : {1U, 2U}) erase.mutable_erase()->add_tasks(number);
  Run({Join({"joins late"}), erase});
  EXPECT_THAT(Listed(), ElementsAre("own=", "joins late="));
}

class OutboxSetTest : public SetMembersTest {
 protected:
  storage::v1::SetStatus OpenFromOutbox() {
    Command open = Open();
    open.mutable_change_set()->mutable_open()->set_from_outbox(true);
    return RunOne(open).set().status();
  }
  Command Delete(bool force) {
    Command command = Remove(Read().name());
    command.mutable_change_set()->set_force(force);
    return command;
  }
  void FillHalf() {
    ASSERT_EQ(OpenFromOutbox(), storage::v1::SET_STATUS_OK);
    Run({Join({absl::StrCat("member ", changes_)})});
    AckNext();
  }
};

TEST_F(OutboxSetTest, OneThatWasAbandonedHalfwayIsNotOpenedAgainForAYear) {
  constexpr int64_t kDayUs = 86'400 * kSecondUs;
  FillHalf();
  Idle(kAbandonUs + 365 * kDayUs);
  EXPECT_EQ(OpenFromOutbox(), storage::v1::SET_STATUS_GONE);
  EXPECT_EQ(RunOne(Join({"late"})).enqueue().exceptions(0).kind(), kNotOpen);
  EXPECT_THAT(ReadSets(table_, "", 5).sets(), IsEmpty());
  Idle(2 * kDayUs);
  ExpectOnlyQueuesAreLeft();
  EXPECT_EQ(OpenFromOutbox(), storage::v1::SET_STATUS_OK);
  EXPECT_EQ(FollowUps(), 0);
}

TEST_F(OutboxSetTest, OnlyForceFreesTheNameOfOneThatWasDeletedHalfway) {
  FillHalf();
  const Command deletion = Delete(false);
  Run({deletion, deletion});
  EXPECT_EQ(OpenFromOutbox(), storage::v1::SET_STATUS_GONE);
  Run({Delete(true)});
  FillHalf();
  EXPECT_THAT(Members(), ElementsAre(0, 1, 0));
  Run({Delete(true)});
  ExpectOnlyQueuesAreLeft();
}

TEST_F(OutboxSetTest, ItNotesTheTimeOfEachOpenAndCloseUntilItHasFinished) {
  const auto open_and_close = [this] {
    Idle(kSecondUs);
    OpenFromOutbox();
    Run({Close()});
    return std::array{Read().opened_us(), Read().closed_us()};
  };
  OpenFromOutbox();
  Run({Join({"member"})});
  const auto first = open_and_close();
  const auto second = open_and_close();
  EXPECT_GE(second[0], first[0] + kSecondUs);
  EXPECT_GE(second[1], first[1] + kSecondUs);
  AckNext();
  EXPECT_EQ(open_and_close(), second);
  EXPECT_EQ(FollowUps(), 1);
}

TEST_F(OutboxSetTest, ADirectOpenTakesTheNameOfOneThatIsGone) {
  FillHalf();
  Run({Delete(false), Open()});
  EXPECT_EQ(Read().name(), "s");
  Run({Join({"direct"})});
  AckNext();
  Run({Delete(false)});
  ExpectOnlyQueuesAreLeft();
}

TEST_F(OutboxSetTest, OneThatWasEmptyOrClosedLeavesNothing) {
  OpenFromOutbox();
  Run({Delete(false)});
  FillHalf();
  Run({Join({"pending"}), Close()});
  Run({Delete(false)});
  AckNext();
  ExpectOnlyQueuesAreLeft();
}

}  // namespace
}  // namespace fila::queue::testing
