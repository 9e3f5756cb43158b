// Each check of the committed log must pass correct results, and fail on results that break it.
#include "tests/simulation/oracle/queue_oracle.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/map_table.h"
#include "server/queue/rows/rows.h"

namespace fila::sim {
namespace {

using storage::v1::Command;
using storage::v1::CommandResult;

constexpr int64_t kWindowUs = 1000;

// Builds a log with one command per entry.
class Log {
 public:
  // The check that fails; empty if none does.
  std::string Commit(const Command& command, const CommandResult& result) {
    storage::v1::Batch batch;
    batch.add_commands(command.SerializeAsString());
    EntryHeader header{.index = ++index_, .epoch = {1, NodeId{1}}};
    header.cluster_time_us = now_us_;
    return Failing([&] { oracle_.Committed(MakeEntry(header, batch.SerializeAsString()), {result}); });
  }
  template <typename F>
  static std::string Failing(const F& check) {
    try {
      check();
    } catch (const Violation& violation) {
      return violation.invariant();
    }
    return "";
  }

  std::string Enqueue(const std::string& task, const std::string& queue = "") {
    Command command;
    command.mutable_enqueue()->set_queue(queue);
    command.mutable_enqueue()->add_tasks()->set_task_id(task);
    command.mutable_enqueue()->set_dedup_window_us(kWindowUs);
    CommandResult result;
    result.mutable_enqueue()->set_round(1);
    result.mutable_enqueue()->set_node(1);
    result.mutable_enqueue()->set_index(index_ + 1);
    return Commit(command, result);
  }
  std::string Lease(const std::string& task, uint64_t token, uint32_t attempt, uint32_t before_redrive = 0) {
    Command command;
    command.mutable_lease()->set_max_tasks(1);
    command.mutable_lease()->set_worker_id("w");
    command.mutable_lease()->set_lease_duration_us(100);
    CommandResult result;
    auto* leased = result.mutable_lease()->add_tasks();
    leased->set_task_id(task);
    leased->set_token(token);
    leased->set_attempt(attempt);
    leased->set_attempts_since_redrive(attempt - before_redrive);
    leased->set_deadline_us(now_us_ + 100);
    return Commit(command, result);
  }
  std::string EnqueueLimited(const std::string& task, uint32_t max_attempts) {
    Command command;
    command.mutable_enqueue()->add_tasks()->set_task_id(task);
    command.mutable_enqueue()->set_max_attempts(max_attempts);
    command.mutable_enqueue()->set_dedup_window_us(kWindowUs);
    CommandResult result;
    result.mutable_enqueue()->set_round(1);
    result.mutable_enqueue()->set_node(1);
    result.mutable_enqueue()->set_index(index_ + 1);
    return Commit(command, result);
  }
  // A redrive of the oldest dead letter, with a result that says how many it redrove and how many are left.
  std::string Redrive(uint64_t redriven, uint64_t dead, const std::string& request_id = "") {
    Command command;
    command.mutable_redrive()->set_request_id(request_id);
    command.mutable_redrive()->set_max_tasks(1);
    CommandResult result;
    result.mutable_redrive()->set_redriven(redriven);
    result.mutable_redrive()->set_dead(dead);
    return Commit(command, result);
  }
  // Removes a schedule that does not exist.
  std::string RemoveSchedule(const std::string& request_id, storage::v1::ScheduleStatus answer) {
    Command command;
    command.mutable_change_schedule()->set_request_id(request_id);
    command.mutable_change_schedule()->set_remove(true);
    CommandResult result;
    result.mutable_schedule()->set_status(answer);
    return Commit(command, result);
  }
  std::string Ack(const std::string& task, uint64_t token, storage::v1::LeaseStatus status,
                  const std::string& worker = "") {
    Command command;
    auto* lease = command.mutable_ack()->add_leases();
    lease->set_task_id(task);
    lease->set_token(token);
    lease->set_worker_id(worker);
    CommandResult result;
    result.mutable_update()->add_updates()->set_status(status);
    return Commit(command, result);
  }
  std::string Nack(const std::string& task, uint64_t token, storage::v1::LeaseStatus status) {
    Command command;
    command.mutable_nack()->add_leases()->set_task_id(task);
    command.mutable_nack()->mutable_leases(0)->set_token(token);
    CommandResult result;
    result.mutable_update()->add_updates()->set_status(status);
    return Commit(command, result);
  }
  // An extension by `duration_us` whose result says `deadline_us`.
  std::string Extend(Ticket marker, uint64_t token, int64_t duration_us, int64_t deadline_us) {
    Command command;
    command.mutable_extend()->add_leases()->set_task_id("a");
    command.mutable_extend()->mutable_leases(0)->set_token(token);
    command.mutable_extend()->set_lease_duration_us(duration_us);
    command.mutable_extend()->set_call(static_cast<uint32_t>(marker));
    Mark(marker, command.mutable_extend());
    CommandResult result;
    result.mutable_update()->add_updates()->set_status(storage::v1::LEASE_STATUS_OK);
    result.mutable_update()->mutable_updates(0)->set_deadline_us(deadline_us);
    return Commit(command, result);
  }
  void Pass(int64_t time_us) { now_us_ += time_us; }
  int64_t now_us() const { return now_us_; }
  QueueOracle& oracle() { return oracle_; }
  LogIndex index() const { return index_; }

 private:
  QueueOracle oracle_;
  LogIndex index_ = 0;
  int64_t now_us_ = 1000;
};

TEST(QueueOracle, AGoodLogPasses) {
  Log log;
  EXPECT_EQ(log.Enqueue("a"), "");
  EXPECT_EQ(log.Lease("a", 1, 1), "");
  log.Pass(100);
  EXPECT_EQ(log.Lease("a", 2, 2), "");
  EXPECT_EQ(log.Ack("a", 1, storage::v1::LEASE_STATUS_STALE), "");
  EXPECT_EQ(log.Ack("a", 2, storage::v1::LEASE_STATUS_OK), "");
  EXPECT_EQ(log.oracle().open_tasks(), 0U);
}

TEST(QueueOracle, ATaskWithALiveLeaseIsNotLeasedAgain) {
  Log log;
  log.Enqueue("a");
  log.Lease("a", 1, 1);
  log.Pass(99);
  EXPECT_THAT(log.Lease("a", 2, 2), ::testing::StartsWith("10 at most one live lease"));
}

TEST(QueueOracle, TokensRise) {
  Log log;
  log.Enqueue("a");
  log.Lease("a", 5, 1);
  log.Pass(100);
  EXPECT_THAT(log.Lease("a", 5, 2), ::testing::StartsWith("10 tokens strictly rise"));
}

TEST(QueueOracle, AttemptsRiseByOne) {
  Log log;
  log.Enqueue("a");
  log.Lease("a", 5, 1);
  log.Pass(100);
  EXPECT_THAT(log.Lease("a", 6, 3), ::testing::StartsWith("checker 5 "));
}

TEST(QueueOracle, ATaskAtItsLimitIsNotLeasedAgainUntilItIsRedriven) {
  Log log;
  log.EnqueueLimited("a", 2);
  log.Lease("a", 1, 1);
  log.Pass(100);
  log.Lease("a", 2, 2);
  log.Pass(100);
  EXPECT_THAT(log.Lease("a", 3, 3), ::testing::StartsWith("checker 5 at the limit"));
  EXPECT_EQ(log.oracle().dead_tasks(), 1U);
  EXPECT_EQ(log.oracle().open_tasks(), 1U);
  EXPECT_EQ(log.Redrive(1, 0), "");
  EXPECT_EQ(log.oracle().dead_tasks(), 0U);
  EXPECT_THAT(log.Lease("a", 4, 3), ::testing::StartsWith("checker 9 "));
  EXPECT_EQ(log.Lease("a", 4, 3, 2), "");
}

TEST(QueueOracle, ARedriveOnlyReturnsDeadLetters) {
  Log log;
  log.EnqueueLimited("a", 1);
  EXPECT_THAT(log.Redrive(1, 0), ::testing::StartsWith("checker 5 at the limit"));
  EXPECT_EQ(log.Redrive(0, 0), "");
  log.Lease("a", 1, 1);
  log.Pass(100);
  EXPECT_THAT(log.Redrive(0, 0), ::testing::StartsWith("checker 5 at the limit"));
}

TEST(QueueOracle, ARedriveIsDoneOnceWithinTheWindow) {
  Log log;
  log.EnqueueLimited("a", 1);
  log.EnqueueLimited("b", 1);
  log.Lease("a", 1, 1);
  log.Lease("b", 2, 1);
  log.Pass(100);
  EXPECT_EQ(log.Redrive(1, 1, "r"), "");
  EXPECT_THAT(log.Redrive(1, 0, "r"), ::testing::StartsWith("checker 9 "));
  EXPECT_EQ(log.Redrive(1, 1, "r"), "");
  EXPECT_EQ(log.oracle().dead_tasks(), 1U);
  log.Pass(queue::kOutcomeKeptUs);
  EXPECT_EQ(log.Redrive(1, 0, "r"), "");
}

TEST(QueueOracle, QueueCountsMatchTheLog) {
  Log log;
  queue::MapTable table;
  const auto check = [&] { return Log::Failing([&] { log.oracle().CheckCounts(table); }); };
  const auto put = [&](const queue::QueueRow& row) {
    std::string key;
    std::string value;
    Encode(row, &value);
    table.Put(queue::QueueKey("", &key), value);
  };
  EXPECT_EQ(check(), "");
  log.EnqueueLimited("a", 1);
  EXPECT_NE(check(), "") << "the queue is missing";
  put({.number = 1, .delayed = 1});
  EXPECT_EQ(check(), "");
  log.Lease("a", 1, 1);
  EXPECT_NE(check(), "");
  put({.number = 1, .leased = 1});
  EXPECT_EQ(check(), "");
  log.Pass(100);
  EXPECT_EQ(log.Redrive(1, 0), "");
  put({.number = 1, .delayed = 1, .dead = 1});
  EXPECT_THAT(check(), ::testing::StartsWith("checker 5 at the limit"));
}

TEST(QueueOracle, AStaleTokenIsNotAccepted) {
  Log log;
  log.Enqueue("a");
  log.Lease("a", 1, 1);
  log.Pass(100);
  log.Lease("a", 2, 2);
  EXPECT_THAT(log.Ack("a", 1, storage::v1::LEASE_STATUS_OK), ::testing::StartsWith("checker 3 "));
}

TEST(QueueOracle, AnAckWithoutATokenOnlyEndsTheWorkersOwnLease) {
  Log log;
  log.Enqueue("a");
  log.Lease("a", 1, 1);
  EXPECT_THAT(log.Ack("a", 0, storage::v1::LEASE_STATUS_OK, "other"), ::testing::StartsWith("checker 3 "));
  EXPECT_EQ(log.Ack("a", 0, storage::v1::LEASE_STATUS_STALE, "other"), "");
  EXPECT_EQ(log.Ack("a", 0, storage::v1::LEASE_STATUS_OK, "w"), "");
  EXPECT_THAT(log.Ack("a", 0, storage::v1::LEASE_STATUS_OK, "w"), ::testing::StartsWith("checker 3 "));
}

TEST(QueueOracle, ARepeatedUpdateIsNotReportedAsStale) {
  Log log;
  log.Enqueue("a");
  log.Lease("a", 1, 1);
  log.Nack("a", 1, storage::v1::LEASE_STATUS_OK);
  log.Lease("a", 2, 2);
  EXPECT_THAT(log.Nack("a", 1, storage::v1::LEASE_STATUS_STALE), ::testing::StartsWith("checker 9 "));
  EXPECT_EQ(log.Nack("a", 1, storage::v1::LEASE_STATUS_ALREADY_DONE), "");
  log.Ack("a", 0, storage::v1::LEASE_STATUS_OK, "w");
  EXPECT_EQ(log.Nack("a", 1, storage::v1::LEASE_STATUS_ALREADY_DONE), "");
  EXPECT_THAT(log.Ack("a", 0, storage::v1::LEASE_STATUS_STALE, "w"), ::testing::StartsWith("checker 9 "));
  EXPECT_EQ(log.Ack("a", 0, storage::v1::LEASE_STATUS_ALREADY_DONE, "w"), "");
  EXPECT_THAT(log.Ack("a", 1, storage::v1::LEASE_STATUS_ALREADY_DONE), ::testing::StartsWith("checker 9 "));
}

TEST(QueueOracle, AnExtensionCountsOnce) {
  Log log;
  log.Enqueue("a");
  log.Lease("a", 1, 1);
  const int64_t start_us = log.now_us();
  EXPECT_EQ(log.Extend(7, 1, 10, start_us + 10), "");
  EXPECT_EQ(log.Extend(8, 1, 1000, start_us + 1000), "");
  EXPECT_EQ(log.Extend(7, 1, 10, start_us + 1000), "");
  EXPECT_THAT(log.Extend(7, 1, 10, start_us + 10), ::testing::StartsWith("10 at most one live lease"));
}

TEST(QueueOracle, AFinishedTaskIsNotLeasedAgain) {
  Log log;
  log.Enqueue("a");
  log.Lease("a", 1, 1);
  log.Ack("a", 1, storage::v1::LEASE_STATUS_OK);
  EXPECT_THAT(log.Lease("a", 2, 2), ::testing::StartsWith("checker 4 "));
}

TEST(QueueOracle, AFinishedTaskIsRememberedUntilTheDedupWindowEnds) {
  Log log;
  log.Enqueue("a");
  log.Lease("a", 1, 1);
  log.Ack("a", 1, storage::v1::LEASE_STATUS_OK);
  log.Pass(kWindowUs - 1);
  EXPECT_EQ(log.Ack("a", 1, storage::v1::LEASE_STATUS_ALREADY_DONE), "");
  EXPECT_THAT(log.Enqueue("a"), ::testing::StartsWith("checker 6 "));
  log.Pass(1);
  EXPECT_THAT(log.Ack("a", 1, storage::v1::LEASE_STATUS_ALREADY_DONE), ::testing::StartsWith("checker 9 "));
  EXPECT_EQ(log.Ack("a", 1, storage::v1::LEASE_STATUS_NOT_FOUND), "");
  EXPECT_EQ(log.Enqueue("a"), "");
  EXPECT_EQ(log.Lease("a", 2, 1), "");
}

TEST(QueueOracle, ATaskIdIsAddedOnce) {
  Log log;
  log.Enqueue("a");
  EXPECT_THAT(log.Enqueue("a"), ::testing::StartsWith("checker 6 "));
}

TEST(QueueOracle, AScheduleThatMovesMayAddATaskToEachQueue) {
  Log log;
  EXPECT_EQ(log.Enqueue("nightly@2026-12-23T00:00:00Z", "mail"), "");
  EXPECT_EQ(log.Enqueue("nightly@2026-12-23T00:00:00Z", "print"), "");
  EXPECT_THAT(log.Enqueue("nightly@2026-12-23T00:00:00Z", "mail"), ::testing::StartsWith("checker 6 "));
}

TEST(QueueOracle, AScheduleIsChangedOnceWithinTheWindow) {
  Log log;
  log.Enqueue("a");
  EXPECT_EQ(log.RemoveSchedule("r", storage::v1::SCHEDULE_STATUS_NOT_FOUND), "");
  EXPECT_THAT(log.RemoveSchedule("r", storage::v1::SCHEDULE_STATUS_OK), ::testing::StartsWith("checker 9 "));
  log.Pass(queue::kOutcomeKeptUs);
  EXPECT_THAT(log.RemoveSchedule("r", storage::v1::SCHEDULE_STATUS_OK), ::testing::StartsWith("a schedule changes "));
}

TEST(QueueOracle, ADuplicateWasAddedByAnotherCall) {
  Log log;
  Command command;
  command.mutable_enqueue()->add_tasks()->set_task_id("a");
  Mark(1, command.mutable_enqueue());
  CommandResult result;
  result.mutable_enqueue()->set_round(1);
  result.mutable_enqueue()->set_node(1);
  result.mutable_enqueue()->set_index(1);
  EXPECT_EQ(log.Commit(command, result), "");

  storage::v1::EnqueueException* exception = result.mutable_enqueue()->add_exceptions();
  exception->set_round(1);
  exception->set_node(1);
  exception->set_index(1);
  exception->set_first_state(storage::v1::TASK_STATE_READY);
  const auto commit_as = [&](storage::v1::EnqueueExceptionKind kind) {
    exception->set_kind(kind);
    result.mutable_enqueue()->set_index(log.index() + 1);
    return log.Commit(command, result);
  };
  EXPECT_THAT(commit_as(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE), ::testing::StartsWith("checker 6 a duplicate"));
  EXPECT_EQ(commit_as(storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED), "");
  command.mutable_enqueue()->GetReflection()->MutableUnknownFields(command.mutable_enqueue())->Clear();
  Mark(2, command.mutable_enqueue());
  EXPECT_THAT(commit_as(storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED), ::testing::StartsWith("checker 6 a duplicate"));
  EXPECT_EQ(commit_as(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE), "");
}

TEST(QueueOracle, NothingIsInvented) {
  Log log;
  EXPECT_THAT(log.Lease("a", 1, 1), ::testing::StartsWith("checker 2 "));
}

TEST(QueueOracle, AnAnswerNeedsACommittedCommand) {
  Log log;
  Call call;
  call.marker = 3;
  call.kind = CallKind::kAck;
  call.result.mutable_update()->add_updates()->set_status(storage::v1::LEASE_STATUS_STALE);
  EXPECT_THAT(Log::Failing([&] { log.oracle().CheckAnswer(call); }), ::testing::StartsWith("checker 10 "));

  Command command;
  command.mutable_ack()->add_leases()->set_task_id("a");
  Mark(3, command.mutable_ack());
  CommandResult result;
  result.mutable_update()->add_updates()->set_status(storage::v1::LEASE_STATUS_NOT_FOUND);
  EXPECT_EQ(log.Commit(command, result), "");
  EXPECT_THAT(Log::Failing([&] { log.oracle().CheckAnswer(call); }), ::testing::StartsWith("checker 10 "));
  call.result = result;
  EXPECT_EQ(log.oracle().CheckAnswer(call), log.index());
  EXPECT_THAT(Log::Failing([&] { log.oracle().CheckNothingDone(call); }), ::testing::StartsWith("checker 9 "));
}

}  // namespace
}  // namespace fila::sim
