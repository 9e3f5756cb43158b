// Breaks each promise on purpose, and expects its check to fail. A correct history must pass all checks.
#include "tests/chaos/promises.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iostream>
#include <string>
#include <vector>

#include "tests/chaos/ledger.h"
#include "tests/chaos/outages.h"
#include "tests/chaos/probe.h"

namespace fila::chaos {
namespace {

using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;

constexpr absl::Duration kLeaseTime = absl::Seconds(3);

// Builds a history of calls that take a millisecond each, with a millisecond between them.
class Story {
 public:
  Call& Enqueue(LogIndex index, Answer answer = Answer::kDone) {
    Call& call = Add(Kind::kEnqueue, answer);
    call.index = index;
    return call;
  }
  Call& Lease(uint64_t token, uint32_t attempt) {
    Call& call = Add(Kind::kDequeue, Answer::kDone);
    call.token = token;
    call.attempt = attempt;
    call.request = calls_.size();
    call.span = kLeaseTime;
    return call;
  }
  Call& Update(Kind kind, uint64_t token, Answer answer = Answer::kDone) {
    Call& call = Add(kind, answer);
    call.token = token;
    if (kind == Kind::kExtend) call.span = kLeaseTime;
    return call;
  }
  void Wait(absl::Duration duration) { now_ += duration; }
  void RestartAllNodes() { restarts_.push_back(now_); }

  std::vector<std::string> Broken(Drain drain = Drain::kCompleted) const {
    std::vector<std::string> promises;
    for (const Violation& violation : FindViolations(calls_, restarts_, drain)) promises.push_back(violation.promise);
    return promises;
  }

 private:
  // The reference is valid until the next call.
  Call& Add(Kind kind, Answer answer) {
    const absl::Time start = now_;
    now_ += absl::Milliseconds(2);
    return calls_.emplace_back(
        Call{.kind = kind, .answer = answer, .start = start, .end = start + absl::Milliseconds(1)});
  }

  std::vector<Call> calls_;
  std::vector<absl::Time> restarts_;
  absl::Time now_ = absl::UnixEpoch();
};

TEST(Promises, AGoodHistoryPasses) {
  Story story;
  story.Enqueue(0, Answer::kUnknown);
  story.Enqueue(1, Answer::kDoneBefore);
  story.Enqueue(0, Answer::kConflict).content = 1;
  story.Lease(7, 1);
  story.Update(Kind::kExtend, 7);
  story.Update(Kind::kNack, 7);
  story.Update(Kind::kNack, 7, Answer::kDoneBefore);
  story.Update(Kind::kAck, 7, Answer::kStaleLease);
  story.Lease(9, 2);
  story.Wait(kLeaseTime);
  story.Update(Kind::kAck, 9, Answer::kStaleLease);
  story.Lease(12, 3);
  story.Update(Kind::kAck, 12, Answer::kRefused);
  story.Update(Kind::kAck, 12);
  story.Update(Kind::kAck, 12, Answer::kDoneBefore);
  EXPECT_THAT(story.Broken(), IsEmpty());
}

TEST(Promises, AStreamsLeaseCanLastLongOrBeLostAndAckedLate) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1).streamed = true;
  story.Wait(4 * kLeaseTime);
  story.Update(Kind::kNack, 7);
  story.Lease(9, 2).streamed = true;
  story.Wait(kLeaseTime);
  story.Update(Kind::kRenewal, 9, Answer::kStaleLease);
  story.Update(Kind::kAck, 9);
  EXPECT_THAT(story.Broken(), IsEmpty());
}

TEST(Promises, AnOldStreamsLeaseLastsFromTheEnqueue) {
  Story story;
  story.Enqueue(1);
  Call& lease = story.Lease(7, 1);
  lease.streamed = true;
  lease.start -= 4 * kLeaseTime;
  story.Update(Kind::kRenewal, 7, Answer::kStaleLease);
  story.Lease(9, 2);
  story.Update(Kind::kAck, 9);
  EXPECT_THAT(story.Broken(),
              ElementsAre("leases of a task never overlap", "only an ended lease is answered STALE_LEASE"));
}

TEST(Promises, ALostLeaseTakesNoNack) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1).streamed = true;
  story.Wait(2 * kLeaseTime);
  story.Update(Kind::kRenewal, 7, Answer::kStaleLease);
  story.Update(Kind::kNack, 7);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("only an ended lease is reported as lost"));
}

TEST(Promises, AnUnknownOutcomeExcusesEitherWay) {
  Story never;
  never.Enqueue(0, Answer::kUnknown);
  EXPECT_THAT(never.Broken(), IsEmpty());
  Story happened;
  happened.Enqueue(0, Answer::kUnknown);
  happened.Lease(7, 1);
  happened.Update(Kind::kNack, 7, Answer::kUnknown);
  happened.Lease(9, 2);
  happened.Update(Kind::kAck, 9, Answer::kUnknown);
  EXPECT_THAT(happened.Broken(), IsEmpty());
}

TEST(Promises, ATaskThatIsNeverDeliveredIsLost) {
  Story story;
  story.Enqueue(1);
  EXPECT_THAT(story.Broken(), ElementsAre("no acknowledged enqueue is lost"));
  EXPECT_THAT(story.Broken(Drain::kNotDone), IsEmpty());
}

TEST(Promises, ATaskThatVanishesWithoutAnAckIsLost) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kAck, 7, Answer::kRefused);
  EXPECT_THAT(story.Broken(), ElementsAre("no acknowledged enqueue is lost"));
}

TEST(Promises, ATaskThatNobodyEnqueuedIsInvented) {
  Story story;
  story.Lease(7, 1);
  EXPECT_THAT(story.Broken(), ElementsAre("only enqueued tasks are delivered"));
}

TEST(Promises, AnotherPayloadIsInvented) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1).content = 1;
  story.Update(Kind::kAck, 7);
  EXPECT_THAT(story.Broken(), ElementsAre("only enqueued tasks are delivered"));
}

TEST(Promises, ARefusedEnqueueHasNoEffect) {
  Story story;
  story.Enqueue(0, Answer::kRefused);
  story.Lease(7, 1);
  EXPECT_THAT(story.Broken(), ElementsAre("only enqueued tasks are delivered"));
}

TEST(Promises, ARepeatGetsTheSameReceipt) {
  Story story;
  story.Enqueue(1);
  story.Enqueue(2, Answer::kDoneBefore);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("a repeat returns the same receipt"));
}

TEST(Promises, ATaskIsEnqueuedOnce) {
  Story story;
  story.Enqueue(1);
  story.Enqueue(1);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("a task id is enqueued once"));
}

TEST(Promises, AnEnqueueThatWasSentOnceIsNoDuplicate) {
  Story story;
  story.Enqueue(1, Answer::kDoneBefore);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("only a repeat is answered duplicate = true"));
}

TEST(Promises, OneOfTwoEnqueuesIsTheFirst) {
  Story story;
  story.Enqueue(1, Answer::kDoneBefore).end += absl::Seconds(1);
  story.Enqueue(1, Answer::kDoneBefore);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("only a repeat is answered duplicate = true"));
}

TEST(Promises, AnIdIsNotTakenTwice) {
  Story story;
  story.Enqueue(1);
  story.Enqueue(1, Answer::kDoneBefore).content = 1;
  EXPECT_THAT(story.Broken(Drain::kNotDone),
              ElementsAre("only a repeat is answered duplicate = true", "a task id has one payload"));
}

TEST(Promises, AnIdIsNotRefusedForItsOwnPayload) {
  Story story;
  story.Enqueue(1);
  story.Enqueue(0, Answer::kConflict);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("a task id has one payload"));
}

TEST(Promises, ALeaseHasOneHolder) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Lease(7, 1);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("a lease has one holder"));
}

TEST(Promises, ARepeatedRequestGetsItsLeaseAgain) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1).request = 1;
  story.Lease(7, 1).request = 1;
  EXPECT_THAT(story.Broken(Drain::kNotDone), IsEmpty());
}

TEST(Promises, LeasesDoNotOverlap) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Wait(kLeaseTime / 2);
  story.Lease(9, 2);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("leases of a task never overlap"));
}

TEST(Promises, ARestartOfAllNodesMayEndALeaseEarly) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.RestartAllNodes();
  story.Lease(9, 2);
  story.Update(Kind::kAck, 7, Answer::kStaleLease);
  EXPECT_THAT(story.Broken(Drain::kNotDone), IsEmpty());
}

TEST(Promises, AnExtendedLeaseLastsLonger) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Wait(kLeaseTime / 2);
  story.Update(Kind::kExtend, 7);
  story.Wait(kLeaseTime * 2 / 3);
  story.Lease(9, 2);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("leases of a task never overlap"));
}

TEST(Promises, ARefusedNackDoesNotReturnTheTask) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kNack, 7, Answer::kRefused);
  story.Lease(9, 2);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("leases of a task never overlap"));
}

TEST(Promises, ANackedTaskWaitsForItsDelay) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kNack, 7).span = absl::Seconds(1);
  story.Lease(9, 2);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("leases of a task never overlap"));
}

TEST(Promises, AttemptsRise) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kNack, 7);
  story.Lease(9, 1);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("attempts rise with each lease"));
}

TEST(Promises, TokensRise) {
  Story story;
  story.Enqueue(1);
  story.Lease(9, 2);
  story.Update(Kind::kNack, 9);
  story.Lease(7, 1);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("tokens rise with each lease"));
}

TEST(Promises, AnOldTokenIsNotAccepted) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Wait(kLeaseTime);
  story.Lease(9, 2);
  story.Update(Kind::kNack, 7);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("only the current lease token is accepted"));
}

TEST(Promises, AfterANackOnlyAnAckCounts) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kNack, 7);
  Story acked = story;
  acked.Update(Kind::kAck, 7);
  EXPECT_THAT(acked.Broken(), IsEmpty());
  story.Update(Kind::kExtend, 7);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("only the current lease token is accepted"));
}

TEST(Promises, ALiveLeaseIsNotStale) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kNack, 7, Answer::kStaleLease);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("only an ended lease is answered STALE_LEASE"));
}

TEST(Promises, AnExistingTaskIsFound) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kExtend, 7, Answer::kNotFound);
  EXPECT_THAT(story.Broken(Drain::kNotDone), ElementsAre("only an unknown task is answered NOT_FOUND"));
}

TEST(Promises, AFinishedTaskIsNotDeliveredAgain) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kAck, 7);
  story.Wait(kLeaseTime);
  story.Lease(9, 2);
  EXPECT_THAT(story.Broken(), ElementsAre("a finished task stays finished"));
}

TEST(Promises, ATaskIsFinishedOnce) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kAck, 7).end += absl::Seconds(1);
  story.Update(Kind::kAck, 7);
  EXPECT_THAT(story.Broken(), ElementsAre("a finished task stays finished"));
}

TEST(Promises, ARepeatedAckIsNotStale) {
  Story story;
  story.Enqueue(1);
  story.Lease(7, 1);
  story.Update(Kind::kAck, 7);
  story.Update(Kind::kAck, 7, Answer::kStaleLease);
  EXPECT_THAT(story.Broken(), ElementsAre("a repeated ack is answered ALREADY_DONE"));
}

// Keeps the ledger's reports out of the log, where they would look like real violations.
class LedgerTest : public ::testing::Test {
 protected:
  void SetUp() override { ::testing::internal::CaptureStdout(); }
  void TearDown() override {
    const std::string output = ::testing::internal::GetCapturedStdout();
    if (HasFailure()) std::cout << output;
  }
};

TEST_F(LedgerTest, AnUnknownIdIsInvented) {
  Ledger ledger;
  ledger.Add(TaskId(ledger.NewTask() + 1), {.kind = Kind::kDequeue, .answer = Answer::kDone});
  EXPECT_THAT(ledger.broken(), ElementsAre(Key("only enqueued tasks are delivered")));
}

TEST_F(LedgerTest, ATaskStaysFinishedAfterItsCallsAreForgotten) {
  Ledger ledger;
  const TaskNumber task = ledger.NewTask();
  Story story;
  ledger.Add(task, story.Enqueue(1));
  ledger.Add(task, story.Lease(7, 1));
  ledger.Add(task, story.Update(Kind::kAck, 7));
  story.Wait(2 * kRemembered);
  ledger.Add(ledger.NewTask(), story.Enqueue(8));
  EXPECT_THAT(ledger.broken(), IsEmpty());
  ledger.Add(task, story.Lease(9, 2));
  EXPECT_THAT(ledger.broken(), ElementsAre(Key("a finished task stays finished")));
}

TEST_F(LedgerTest, TasksKeepTheirOrder) {
  Ledger ledger;
  ledger.AddInOrder(TaskId(1));
  ledger.AddInOrder(TaskId(3));
  EXPECT_THAT(ledger.broken(), IsEmpty());
  ledger.AddInOrder(TaskId(2));
  EXPECT_THAT(ledger.broken(), ElementsAre(Key("tasks are delivered in the order of their enqueues")));
}

TEST(Outages, AFaultThatNeverRanHasARowToo) {
  Outages outages({FindFault("kill-leader"), FindFault("cut-link")});
  outages.Add(*FindFault("kill-leader"), absl::Seconds(1));
  EXPECT_THAT(outages.Table(),
              ContainsRegex("kill-leader +1 +1.00 s +1.00 s +0.20 s +OVER\ncut-link +0 +- +- +1.00 s\n"));
}

TEST(Silence, IsTheLongestTimeWithoutASuccessSinceTheFault) {
  const absl::Time begin = absl::UnixEpoch();
  Silence silence;
  silence.Heard(begin);
  silence.Start(begin + absl::Seconds(10));
  silence.Heard(begin + absl::Seconds(11));
  silence.Heard(begin + absl::Seconds(13));
  silence.Heard(begin + absl::Seconds(14));
  EXPECT_EQ(silence.Longest(begin + absl::Seconds(15)), absl::Seconds(2));
  EXPECT_EQ(silence.Longest(begin + absl::Seconds(20)), absl::Seconds(6)) << "the silence is not over";
}

}  // namespace
}  // namespace fila::chaos
