// A new call brings back a task that was cancelled or is dead. A retry or a late copy never does.
#include <gmock/gmock.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class TaskId : public CustomerFixture {
 protected:
  static constexpr auto kDuplicate = storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE;
  static constexpr auto kRepeated = storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED;
  static constexpr auto kConflict = storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT;

  // Each command is another try. With the same `request`, they are tries of one call.
  Command Try(uint32_t request, storage::v1::TaskToAdd task = Task("a")) {
    task.set_request(request);
    Command command = EnqueueTasks({task});
    command.mutable_enqueue()->set_call(++changes_ + 1000);
    return command;
  }
  auto Send(const Command& command) { return Exceptions(RunOne(command)); }
  void Kill() {
    const LeasedTaskOutcome task = TakeOne();
    Command nack = Nack(task.task_id(), task.token());
    nack.mutable_nack()->set_reject(true);
    Run({nack});
  }
};

TEST_F(TaskId, ANewCallTakesTheIdOfACancelledPurgedOrDroppedTask) {
  uint32_t request = 0;
  uint64_t token = 0;
  const auto drop = [this] {
    Configure([](auto* settings) { settings->set_drop_expired(true); });
    Pass(100 * kSecondUs);
  };
  for (const auto& remove : std::vector<std::function<void()>>{[this] { Cancel("a"); }, [this] { Purge(); }, drop}) {
    storage::v1::TaskToAdd doomed = Task("a", "old");
    doomed.set_ttl_us(50 * kSecondUs);
    EXPECT_THAT(Send(Try(++request, doomed)), IsEmpty());
    remove();
    EXPECT_THAT(Send(Try(++request, Task("a", "new"))), IsEmpty());
    const LeasedTaskOutcome task = TakeOne();
    EXPECT_EQ(task.payload(), "new");
    EXPECT_EQ(task.attempt(), 1U);
    EXPECT_EQ(Status(Ack("a", token)), storage::v1::LEASE_STATUS_STALE);
    EXPECT_GT(task.token(), std::exchange(token, task.token()));
    Cancel("a");
  }
}

TEST_F(TaskId, NoEarlierCallBringsItBack) {
  std::vector<Command> copies;
  for (uint32_t request = 1; request < 100; request += 2) {
    EXPECT_THAT(Send(copies.emplace_back(Try(request))), IsEmpty());
    EXPECT_THAT(Send(copies.emplace_back(Try(request + 1))), ElementsAre(kDuplicate));
    Cancel("a");
  }
  Restart();
  for (uint32_t request = 1; request <= 100; ++request) {
    const storage::v1::EnqueueException retry = RunOne(Try(request)).enqueue().exceptions(0);
    EXPECT_EQ(retry.kind(), kDuplicate);
    EXPECT_EQ(retry.first_state(), storage::v1::TASK_STATE_CANCELLED);
    EXPECT_THAT(Send(copies[request - 1]), ElementsAre(request % 2 == 1 ? kRepeated : kDuplicate));
  }
  EXPECT_THAT(Drain(), IsEmpty());
  Send(Try(101, Task("a", "other")));
  EXPECT_THAT(Send(Try(1)), ElementsAre(kDuplicate)) << "its own task had that payload";
}

TEST_F(TaskId, ALateCopyOfARefusedCallAddsNothingAfterACancel) {
  Send(Try(1));
  const Command other = Try(2, Task("a", "other"));
  EXPECT_THAT(Send(other), ElementsAre(kConflict));
  Cancel("a");
  EXPECT_THAT(Send(other), ElementsAre(kConflict));
  EXPECT_THAT(Send(Try(2, Task("a", "other"))), IsEmpty()) << "the caller knew that it was refused";
}

TEST_F(TaskId, ACallWithoutARequestIdHearsTheState) {
  const Command first = Try(0);
  Send(first);
  Kill();
  EXPECT_THAT(Send(Try(0)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ID_DEAD));
  Cancel("a");
  EXPECT_THAT(Send(Try(0)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ID_CANCELLED));
  EXPECT_THAT(Send(first), ElementsAre(kRepeated));
  EXPECT_THAT(Drain(), IsEmpty());
}

TEST_F(TaskId, DoneAndReplacedTasksKeepTheirIds) {
  Send(Try(1));
  Run({Ack("a", TakeOne().token())});
  Send(Try(2, Keyed(Task("old"))));
  Send(Try(3, Keyed(Task("new"))));
  for (const uint32_t request : {0U, 4U}) {
    EXPECT_THAT(Send(Try(request)), ElementsAre(kDuplicate));
    EXPECT_THAT(Send(Try(request, Keyed(Task("old")))), ElementsAre(kDuplicate));
  }
  EXPECT_THAT(Drain(), ElementsAre("new"));
}

TEST_F(TaskId, ANewCallRedrivesADeadLetterWithItsOwnTimesAndNeverOverwritesIt) {
  Send(Try(1));
  Kill();
  EXPECT_THAT(Send(Try(2, Task("a", "other"))), ElementsAre(kConflict));
  EXPECT_THAT(Send(Try(1)), ElementsAre(kDuplicate));
  Configure([](auto* settings) { settings->set_max_tasks(1); });
  storage::v1::TaskToAdd later = DelayedTask("a", 60 * kSecondUs);
  later.set_ttl_us(90 * kSecondUs);
  const Command second = Try(3, later);
  EXPECT_THAT(Send(second), ElementsAre(kRepeated)) << "a dead letter does not fill the queue";
  EXPECT_EQ(Details("a").expires_us(), now_us_ + 90 * kSecondUs);
  EXPECT_THAT(Drain(), IsEmpty());
  Pass(60 * kSecondUs);
  Kill();
  EXPECT_EQ(Details("a").attempts_size(), 2);
  for (const Command& again : {Try(1), Try(3), second}) Send(again);
  EXPECT_EQ(Counts().dead, 1U);
  Configure([](auto* settings) { settings->set_enqueues_paused(true); });
  EXPECT_THAT(Send(Try(4)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED));
}

TEST_F(TaskId, AnAtomicBatchBringsBackAllOrNothing) {
  Send(Try(1, Task("dead")));
  Kill();
  Send(Try(1, Task("cancelled")));
  Cancel("cancelled");
  Send(Try(1, Task("ready")));
  const auto batch = [this](const std::string& payload) {
    Command command = Try(2, Task("dead"));
    command.MergeFrom(Try(2, Task("cancelled")));
    command.MergeFrom(Try(2, Task("ready", payload)));
    command.mutable_enqueue()->set_atomic(true);
    return command;
  };
  Send(batch("other"));
  EXPECT_EQ(Counts().ready, 1U);
  Send(batch("x"));
  EXPECT_THAT(Drain(), ElementsAre("dead", "ready", "cancelled"));
}

TEST_F(TaskId, TheWindowOfAnEarlierTaskDoesNotForgetALaterOne) {
  for (uint32_t request = 1; request <= 3; ++request) {
    Send(Try(request));
    request == 2 ? Purge() : Cancel("a");
  }
  Send(Try(4));
  Restart();
  Pass(kWindowUs - kSecondUs);
  Run({Ack("a", TakeOne().token())});
  Pass(kWindowUs - kSecondUs);
  EXPECT_THAT(Send(Try(0)), ElementsAre(kDuplicate));
  Pass(kSecondUs);
  Sweep();
  for (const RowKind kind : {RowKind::kTask, RowKind::kCall, RowKind::kReusedId, RowKind::kForgetDue}) {
    EXPECT_EQ(RowsOf(kind), 0) << static_cast<char>(kind);
  }
}

TEST_F(TaskId, ASeriesThatIsSentAgainEndsWithItsNewestPayload) {
  uint32_t request = 0;
  const auto send = [&](const std::vector<std::string>& task_ids) {
    for (const std::string& task_id : task_ids) Send(Try(++request, Keyed(Task(task_id))));
  };
  const auto work = [this] {
    std::vector<std::string> runs;
    while (Counts().ready > 0) {
      const LeasedTaskOutcome task = TakeOne();
      Run({Ack(runs.emplace_back(task.task_id()), task.token())});
    }
    return runs;
  };
  send({"a1"});
  Kill();
  send({"a2", "a1", "a2"});
  EXPECT_THAT(work(), ElementsAre("a1", "a2"));

  for (const char* task_id : {"b1", "b2"}) {
    send({task_id});
    Cancel(task_id);
  }
  send({"b3", "b1", "b2", "b3"});
  EXPECT_THAT(work(), ElementsAre("b3"));
  send({"b1", "b2", "b3"});
  EXPECT_THAT(work(), IsEmpty());

  send({"c1"});
  Cancel("c1");
  send({"c2", "c1", "c3", "c1", "c2"});
  EXPECT_THAT(work(), ElementsAre("c3"));
}

TEST_F(TaskId, DuplicatesAreRememberedOnlyForTheirRetries) {
  Send(Try(1));
  Configure([](auto* settings) { settings->set_dedup_window_us(1000 * kWindowUs); });
  for (uint32_t request = 2; request < 10; ++request) Send(Try(request));
  Pass(kOutcomeKeptUs);
  Tick();
  EXPECT_EQ(RowsOf(RowKind::kCall), 0);
}

TEST_F(TaskId, ARedriveMakesItsPayloadTheNewestOfItsKey) {
  Send(Try(1, Keyed(Task("a"))));
  Kill();
  Send(Try(2, Keyed(Task("b"))));
  Send(Try(3, Keyed(Task("a"))));
  EXPECT_EQ(Details("b").replaced_by(), "a");
  EXPECT_THAT(Drain(), ElementsAre("a"));
}

TEST_F(TaskId, ARedriveWithoutTheKeyCanNotBeReplaced) {
  Send(Try(1, Keyed(Task("a"))));
  Kill();
  Send(Try(2, DelayedTask("a", kSecondUs)));
  Send(Try(3, Keyed(Task("b"))));
  Run({Ack("b", TakeOne().token())});
  Pass(kSecondUs);
  EXPECT_THAT(Drain(), ElementsAre("a"));
}

TEST_F(TaskId, AnAtomicBatchCountsOnNoPlaceOfATaskThatItBringsBack) {
  storage::v1::TaskToAdd brief = Keyed(Task("a"));
  brief.set_ttl_us(kSecondUs);
  Send(Try(1, brief));
  Configure([](auto* settings) { settings->set_max_tasks(1); });
  Pass(kSecondUs);
  Tick();
  Command both = Try(2, Task("a"));
  *both.mutable_enqueue()->add_tasks() = Keyed(Task("b"));
  both.mutable_enqueue()->set_atomic(true);
  Run({both});
  EXPECT_EQ(Counts().dead, 1U);
}

}  // namespace
}  // namespace fila::queue::testing
