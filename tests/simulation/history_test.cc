// Each check of the client history must pass a correct history, and fail on one that breaks it.
#include "tests/simulation/checks/history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

namespace fila::sim {
namespace {

// Builds a history of calls that run one after the other.
class Story {
 public:
  Call& Enqueue(const std::string& task, uint64_t index, const std::string& payload = "p") {
    Call& call = Add(CallKind::kEnqueue);
    call.tasks.push_back({task, payload, 0});
    call.result.mutable_enqueue()->set_index(index);
    return call;
  }
  Call& Duplicate(const std::string& task, uint64_t index, uint64_t first_index) {
    Call& call = Enqueue(task, index);
    auto* exception = call.result.mutable_enqueue()->add_exceptions();
    exception->set_kind(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE);
    exception->set_index(first_index);
    return call;
  }
  Call& Dequeue(const std::string& task, uint64_t token, uint32_t attempt, const std::string& payload = "p") {
    Call& call = Add(CallKind::kDequeue);
    auto* leased = call.result.mutable_lease()->add_tasks();
    leased->set_enqueued_us(enqueued_us_);
    leased->set_task_id(task);
    leased->set_payload(payload);
    leased->set_token(token);
    leased->set_attempt(attempt);
    return call;
  }
  Call& Update(CallKind kind, const std::string& task, uint64_t token,
               storage::v1::LeaseStatus status = storage::v1::LEASE_STATUS_OK) {
    Call& call = Add(kind);
    call.tasks.push_back({task, "", token});
    call.result.mutable_update()->add_updates()->set_status(status);
    return call;
  }
  Call& Ack(const std::string& task, uint64_t token) { return Update(CallKind::kAck, task, token); }
  // Tasks that are dequeued from now on were enqueued at this cluster time.
  void SetEnqueueTime(int64_t time_us) { enqueued_us_ = time_us; }
  void set_window(Micros window) { window_ = window; }

  // The check that fails; empty if none does.
  std::string Failing(Drain drain = Drain::kCompleted) const {
    try {
      CheckHistory(calls_, drain, window_);
    } catch (const Violation& violation) {
      return violation.invariant();
    }
    return "";
  }

 private:
  Call& Add(CallKind kind) {
    Call& call = calls_.emplace_back();
    call.marker = calls_.size();
    call.kind = kind;
    call.invoked = static_cast<Micros>(10 * calls_.size());
    call.returned = call.invoked + 5;
    call.ending = Ending::kDone;
    return call;
  }

  std::vector<Call> calls_;
  int64_t enqueued_us_ = 0;
  Micros window_ = kDedupWindowMax;
};

TEST(HistoryChecks, AGoodHistoryPasses) {
  Story story;
  story.Enqueue("a", 1);
  story.Duplicate("a", 2, 1);
  story.Dequeue("a", 7, 1);
  story.Update(CallKind::kNack, "a", 7);
  story.Update(CallKind::kAck, "a", 7, storage::v1::LEASE_STATUS_STALE);
  story.Dequeue("a", 9, 2);
  story.Ack("a", 9);
  EXPECT_EQ(story.Failing(), "");
}

TEST(HistoryChecks, ATaskThatIsNeverDeliveredIsLost) {
  Story story;
  story.Enqueue("a", 1);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 1 "));
  EXPECT_EQ(story.Failing(Drain::kNotDone), "");
}

TEST(HistoryChecks, ATaskThatVanishesAfterItsLeaseIsLost) {
  Story story;
  story.Enqueue("a", 1);
  story.Dequeue("a", 7, 1);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 1 "));
}

TEST(HistoryChecks, OnlyANewerTaskWithItsKeyCanRunInsteadOfATask) {
  const auto failing = [](uint64_t index, const std::string& key) {
    Story story;
    story.Enqueue("a", 2).tasks[0].replace_key = "key";
    story.Enqueue("b", index).tasks[0].replace_key = key;
    story.Dequeue("b", 7, 1);
    story.Ack("b", 7);
    return story.Failing();
  };
  EXPECT_EQ(failing(3, "key"), "");
  EXPECT_THAT(failing(1, "key"), ::testing::StartsWith("checker 1 a debounced"));
  EXPECT_THAT(failing(3, "other"), ::testing::StartsWith("checker 1 a debounced"));
}

TEST(HistoryChecks, AnAttemptIsRepeatedAfterASnoozeButNotAfterANack) {
  for (const bool snooze : {true, false}) {
    Story story;
    story.Enqueue("a", 1);
    story.Dequeue("a", 7, 1);
    story.Update(CallKind::kNack, "a", 7).snooze = snooze;
    story.Dequeue("a", 9, 1);
    EXPECT_EQ(story.Failing(Drain::kNotDone), snooze ? "" : "checker 5 attempts rise with each lease");
  }
}

TEST(HistoryChecks, AnEnqueueOfUnknownOutcomeMayBeLost) {
  Story story;
  story.Enqueue("a", 1).ending = Ending::kUnknown;
  EXPECT_EQ(story.Failing(), "");
}

TEST(HistoryChecks, ATaskThatNobodyEnqueuedIsInvented) {
  Story story;
  story.Dequeue("a", 7, 1);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 2 "));
}

TEST(HistoryChecks, AnotherPayloadIsInvented) {
  Story story;
  story.Enqueue("a", 1);
  story.Dequeue("a", 7, 1, "q");
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 2 "));
}

TEST(HistoryChecks, AFailedEnqueueMustHaveNoEffect) {
  Story story;
  story.Enqueue("a", 1).ending = Ending::kNothingDone;
  story.Dequeue("a", 7, 1);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 9 "));
}

TEST(HistoryChecks, TheSameTokenTwiceIsTwoLiveLeases) {
  Story story;
  story.Enqueue("a", 1);
  story.Dequeue("a", 7, 1);
  story.Dequeue("a", 7, 1);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 3 "));
}

TEST(HistoryChecks, TheSameTokenForTheSameRequestIsARepeat) {
  Story story;
  story.Enqueue("a", 1);
  story.Dequeue("a", 7, 1).request_id = "r";
  story.Dequeue("a", 7, 1).request_id = "r";
  story.Ack("a", 7);
  EXPECT_EQ(story.Failing(), "");
}

TEST(HistoryChecks, AnOldTokenMustNotBeAccepted) {
  Story story;
  story.Enqueue("a", 1);
  story.Dequeue("a", 7, 1);
  story.Dequeue("a", 9, 2);
  story.Update(CallKind::kExtend, "a", 7);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 3 no stale token"));
}

TEST(HistoryChecks, ADeliveryAfterTheAckIsWrong) {
  Story story;
  story.Enqueue("a", 1);
  story.Dequeue("a", 7, 1);
  story.Ack("a", 7);
  story.Dequeue("a", 9, 2);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 4 "));
}

TEST(HistoryChecks, TwoAcksOfOneTaskAreWrong) {
  Story story;
  story.Enqueue("a", 1);
  story.Dequeue("a", 7, 1);
  story.Ack("a", 7);
  story.Ack("a", 7);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 4 "));
}

TEST(HistoryChecks, AttemptsMustRiseWithTokens) {
  Story story;
  story.Enqueue("a", 1);
  story.Dequeue("a", 7, 2);
  story.Dequeue("a", 9, 2);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 5 "));
}

TEST(HistoryChecks, TokensMustRiseWithTime) {
  Story story;
  story.Enqueue("a", 1);
  story.Dequeue("a", 9, 2);
  story.Dequeue("a", 7, 1);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 5 "));
}

TEST(HistoryChecks, OneTaskHasOneReceipt) {
  Story story;
  story.Enqueue("a", 1);
  story.Duplicate("a", 3, 2);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 6 "));
}

TEST(HistoryChecks, AnIdNamesAnotherTaskAfterTheWindow) {
  Story story;
  story.set_window(1000);
  story.Enqueue("a", 1);
  story.Dequeue("a", 7, 3);
  story.Ack("a", 7);
  story.SetEnqueueTime(1000);
  story.Enqueue("a", 5);
  story.Dequeue("a", 9, 1);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 1 ")) << "the second task needs its own ack";
  story.Ack("a", 9);
  EXPECT_EQ(story.Failing(), "");
  story.set_window(1001);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 6 an id is free"));
  story.set_window(kDedupWindowMax);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 6 one task id"));
}

TEST(HistoryChecks, ADuplicateNeedsACallThatAddedIt) {
  Story story;
  story.Duplicate("a", 2, 1);
  EXPECT_THAT(story.Failing(Drain::kNotDone), ::testing::StartsWith("checker 6 "));
  story.Enqueue("a", 1).ending = Ending::kUnknown;
  EXPECT_EQ(story.Failing(Drain::kNotDone), "");
}

TEST(HistoryChecks, ATaskIsAddedOnce) {
  Story story;
  story.Enqueue("a", 1);
  story.Enqueue("a", 1);
  EXPECT_THAT(story.Failing(), ::testing::StartsWith("checker 6 "));
}

}  // namespace
}  // namespace fila::sim
