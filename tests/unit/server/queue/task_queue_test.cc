// Queues as a whole: their settings, pausing, purging and deleting.
#include <gmock/gmock.h>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class TaskQueueTest : public MachineFixture {
 protected:
  static Command Configure(uint32_t call) {
    Command command;
    command.mutable_configure_queue()->set_queue("q");
    command.mutable_configure_queue()->set_call(call);
    return command;
  }
  static Command Pause(uint32_t call, bool deliveries, bool enqueues) {
    Command command = Configure(call);
    command.mutable_configure_queue()->mutable_settings()->set_deliveries_paused(deliveries);
    command.mutable_configure_queue()->mutable_settings()->set_enqueues_paused(enqueues);
    return command;
  }
  static Command Purge(const std::string& request_id) {
    Command command;
    command.mutable_purge_queue()->set_queue("q");
    command.mutable_purge_queue()->set_request_id(request_id);
    return command;
  }
  Command Delete(bool force) {
    Command command;
    command.mutable_delete_queue()->set_queue("q");
    command.mutable_delete_queue()->set_number(Counts().number);
    command.mutable_delete_queue()->set_force(force);
    return command;
  }
  // Lets the removed tasks' rows be deleted.
  void SweepAll() {
    for (int i = 0; i < 100; ++i) {
      Pass(10'000);
      Tick();
    }
  }
  std::map<char, int> RowsByKind() {
    std::map<char, int> rows;
    for (const auto& [key, value] : table_.rows()) ++rows[key.front()];
    return rows;
  }
};

TEST_F(TaskQueueTest, APausedQueueDeliversNothingButRepeatsAndFollowUps) {
  Run({Enqueue({"a", "b"})});
  const LeaseOutcome first = Take(1, "r");
  Run({Pause(1, true, false)});
  EXPECT_THAT(Take(1).tasks(), IsEmpty());
  EXPECT_THAT(Ids(Take(1, "r")), ElementsAre("a")) << "a repeat gets what it had";
  EXPECT_EQ(machine_->TakeHints().ready.back().ready, 0U) << "so that waiting calls are not woken";
  EXPECT_EQ(Status(Ack("a", first.tasks(0).token())), storage::v1::LEASE_STATUS_OK);
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"c"}))), IsEmpty());
  Run({Pause(2, false, false)});
  EXPECT_EQ(machine_->TakeHints().ready.back().ready, 2U);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b", "c"));
}

TEST_F(TaskQueueTest, PausedEnqueuesAreRefusedUnlessTheyAreRepeats) {
  Run({Enqueue({"a"}), Pause(1, false, true)});
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"a", "b"}))),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE, storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED));
  Command atomic = Enqueue({"a", "b"});
  atomic.mutable_enqueue()->set_atomic(true);
  EXPECT_THAT(Exceptions(RunOne(atomic)),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED, storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED));
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a"));
}

TEST_F(TaskQueueTest, SeveralCallsCanBeRefusedTheSameTask) {
  Command first = Enqueue({"a"});
  first.mutable_enqueue()->set_call(7);
  Command second = first;
  second.mutable_enqueue()->set_call(8);
  Run({Enqueue({"b"}), Pause(1, false, true), first, second, Pause(2, false, false)});
  EXPECT_THAT(Exceptions(RunOne(first)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED));
  EXPECT_THAT(Exceptions(RunOne(second)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED));
}

TEST_F(TaskQueueTest, ALateCopyOfARefusedEnqueueAddsNothingAfterThePause) {
  Command refused = Enqueue({"a"});
  refused.mutable_enqueue()->set_call(7);
  Run({Enqueue({"b"}), Pause(1, false, true), refused, Pause(2, false, false)});
  EXPECT_THAT(Exceptions(RunOne(refused)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED));
  refused.mutable_enqueue()->set_call(8);
  EXPECT_THAT(Exceptions(RunOne(refused)), IsEmpty()) << "another call may add it";
}

// A leader that has just started names the oldest rules, until it has heard from every member.
TEST_F(TaskQueueTest, ARefusalIsRememberedAlthoughTheRulesChange) {
  const auto run_by = [this](uint32_t version, const Command& command) {
    return machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, BatchOf({command}, version)), Results::kWanted)
        .results.at(0);
  };
  uint32_t call = 0;
  constexpr uint32_t kNewer = kApplyVersionKept - 1;  // the newest from which the version can fall
  run_by(kNewer, Enqueue({"a"}));
  for (const uint32_t version : {1U, kNewer}) {
    Command refused = Enqueue({absl::StrCat("b", version)});
    refused.mutable_enqueue()->set_call(++call);
    run_by(kNewer, Pause(2 * call, false, true));
    EXPECT_THAT(Exceptions(run_by(version, refused)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED));
    run_by(kNewer, Pause(2 * call + 1, false, false));
    const uint32_t other = version == kNewer ? 1 : kNewer;
    EXPECT_THAT(Exceptions(run_by(other, refused)), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED));
  }
}

TEST_F(TaskQueueTest, ALateCopyOfARefusedAtomicEnqueueAddsNoPartOfIt) {
  Run({Enqueue({"a"})});
  MachineFixture::Configure([](storage::v1::QueueSettings* settings) { settings->set_max_tasks(2); });
  Command refused = Enqueue({"b", "c"});
  refused.mutable_enqueue()->set_atomic(true);
  refused.mutable_enqueue()->set_call(7);
  EXPECT_THAT(Exceptions(RunOne(refused)),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED, storage::v1::ENQUEUE_EXCEPTION_KIND_FULL));
  Run({Enqueue({"c"})});
  MachineFixture::Configure([](storage::v1::QueueSettings* settings) { settings->set_max_tasks(9); });
  EXPECT_THAT(Exceptions(RunOne(refused)),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_FULL, storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED));
}

TEST_F(TaskQueueTest, ALateCopyOfAPurgeSparesANewQueueOfTheSameName) {
  Run({Enqueue({"a"})});
  Command purge = Purge("r");
  purge.mutable_purge_queue()->set_number(Delete(true).delete_queue().number());
  EXPECT_EQ(RunOne(purge).queue().removed(), 1U);
  Run({Delete(true), Enqueue({"b"})});
  EXPECT_EQ(RunOne(purge).queue().status(), storage::v1::QUEUE_STATUS_NOT_FOUND);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("b"));
}

TEST_F(TaskQueueTest, ALateCopyOfAChangeUndoesNothing) {
  Run({Enqueue({"a"}), Pause(1, true, true), Pause(2, false, false)});
  EXPECT_FALSE(RunOne(Pause(1, true, true)).queue().settings().deliveries_paused());
  Restart();
  EXPECT_THAT(Ids(Take(1)), ElementsAre("a"));
}

TEST_F(TaskQueueTest, AQueueIsCreatedOnceWithTheSameSettings) {
  Command create = Configure(1);
  create.mutable_configure_queue()->set_create(true);
  create.mutable_configure_queue()->mutable_settings()->set_max_attempts(3);
  EXPECT_EQ(RunOne(create).queue().status(), storage::v1::QUEUE_STATUS_OK);
  Run({Pause(2, true, false)});
  EXPECT_EQ(RunOne(create).queue().status(), storage::v1::QUEUE_STATUS_OK) << "pausing is no setting";
  create.mutable_configure_queue()->mutable_settings()->set_max_attempts(4);
  const storage::v1::QueueOutcome differs = RunOne(create).queue();
  EXPECT_EQ(differs.status(), storage::v1::QUEUE_STATUS_DIFFERENT);
  EXPECT_EQ(differs.settings().max_attempts(), 3U);
  Command absent = Configure(3);
  absent.mutable_configure_queue()->set_queue("absent");
  EXPECT_EQ(RunOne(absent).queue().status(), storage::v1::QUEUE_STATUS_NOT_FOUND);
}

TEST_F(TaskQueueTest, NewSettingsApplyToTasksThatAreThere) {
  Run({Enqueue({"a"})});
  Command change = Configure(1);
  storage::v1::QueueSettings& settings = *change.mutable_configure_queue()->mutable_settings();
  settings.set_lease_duration_us(5 * kSecondUs);
  settings.set_max_attempts(3);
  settings.set_retry_delay_us(2 * kSecondUs);
  settings.set_retry_delay_max_us(3 * kSecondUs);
  Run({change});
  Command lease = LeaseUpTo(1);
  lease.mutable_lease()->set_default_duration(true);
  const LeasedTaskOutcome first = RunOne(lease).lease().tasks(0);
  EXPECT_EQ(first.deadline_us(), now_us_ + 5 * kSecondUs);
  Command nack = Nack("a", first.token(), kSecondUs);
  Run({nack});
  EXPECT_EQ(Counts().delayed, 1U);
  Pass(kSecondUs);
  EXPECT_EQ(RunOne(lease).lease().tasks_size(), 0) << "the queue's delay is longer than the worker's";
  Pass(3 * kSecondUs / 2);
  EXPECT_EQ(RunOne(lease).lease().tasks_size(), 1);
  Pass(5 * kSecondUs);
  Tick();
  EXPECT_EQ(Counts().delayed, 1U) << "its lease has expired, so it waits for 3 s and not for 4 s";
  Pass(15 * kSecondUs / 4);
  nack.mutable_nack()->mutable_leases(0)->set_token(RunOne(lease).lease().tasks(0).token());
  Run({nack});
  EXPECT_EQ(Counts().dead, 1U);
}

TEST_F(TaskQueueTest, APurgeRemovesWhatWasThereAndNothingLater) {
  Run({Enqueue({"leased", "ready"}), EnqueueTasks({DelayedTask("delayed", kSecondUs)})});
  const LeasedTaskOutcome leased = TakeOne();
  const std::vector<CommandResult> results = Run({Purge("p"), Enqueue({"later"})});
  EXPECT_EQ(results[0].queue().removed(), 3U);
  EXPECT_EQ(results[0].queue().index(), machine_->applied().index);
  EXPECT_EQ(machine_->task_count(), 1U);
  EXPECT_EQ(Status(Ack("leased", leased.token())), storage::v1::LEASE_STATUS_STALE);
  EXPECT_EQ(ReadTask(table_, "q", "ready")->tasks(0).state(), storage::v1::TASK_STATE_CANCELLED);
  EXPECT_EQ(RunOne(Purge("p")).queue().removed(), 3U) << "a repeat gets the first answer";
  Pass(60 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("later")) << "no lease expires, and no delay ends";
}

TEST_F(TaskQueueTest, APurgedRequestGetsNoTasksUntilItsLeasesAreSwept) {
  Run({Enqueue({"a", "b"})});
  Take(2, "r");
  Run({Purge("p"), Enqueue({"c"})});
  EXPECT_THAT(Take(2, "r").tasks(), IsEmpty());
  SweepAll();
  EXPECT_THAT(Ids(Take(2, "r")), ElementsAre("c"));
}

TEST_F(TaskQueueTest, ALargePurgeIsSweptInSmallSteps) {
  std::vector<std::string> ids;
  for (int i = 0; i < 1000; ++i) ids.push_back("t" + std::to_string(i));
  Run({Enqueue(ids)});
  Take(300, "r");
  Run({Purge("p")});
  ASSERT_EQ(RowsByKind()['F'], 1000);
  Pass(10'000);
  Tick();
  Tick();
  EXPECT_EQ(RowsByKind()['F'], 750) << "one step in each interval";
  EXPECT_LE(machine_->TakeHints().next_due_us, now_us_ + 10'000) << "the next step needs no other call";
  EXPECT_THAT(
      Exceptions(RunOne(Enqueue({"t1", "t999"}))),
      ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ID_CANCELLED, storage::v1::ENQUEUE_EXCEPTION_KIND_ID_CANCELLED))
      << "ids stay taken, swept or not";
  Restart();
  SweepAll();
  Pass(kWindowUs);
  Tick();
  Tick();
  for (const auto& [kind, rows] : RowsByKind()) {
    EXPECT_NE(std::string("MCQNS").find(kind), std::string::npos) << kind << " has " << rows << " rows left";
  }
}

// Places are numbered across all queues. So a queue that was empty for long has many behind it, with nothing in them.
TEST_F(TaskQueueTest, AnEmptyQueueIsDeletedAtOnce) {
  Run({Enqueue({"a"})});
  EXPECT_EQ(Status(Ack("a", TakeOne().token())), storage::v1::LEASE_STATUS_OK);
  std::string key;
  std::string bytes;
  ASSERT_TRUE(table_.Get(KindKey(RowKind::kMeta, &key), &bytes));
  MetaRow meta = DecodeMeta(bytes);
  meta.next_sequence = uint64_t{1} << 40;
  bytes.clear();
  Encode(meta, &bytes);
  table_.Put(key, bytes);
  Restart();
  Run({Delete(false)});
  Pass(10'000);
  Tick();
  EXPECT_EQ(RowsByKind()['Q'], 0);
}

TEST_F(TaskQueueTest, PurgedIdsAreFreeAfterTheDedupWindowEvenIfTheirRowsAreStillThere) {
  std::vector<std::string> ids;
  for (int i = 0; i < 1000; ++i) ids.push_back("t" + std::to_string(i));
  Run({Enqueue(ids), Purge("p")});
  Pass(10'000);
  Tick();
  Pass(kWindowUs - 10'001);
  EXPECT_EQ(Exceptions(RunOne(Enqueue({"t0", "t999"}))).size(), 2U);
  Pass(1);
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"t0", "t999"}))), IsEmpty());
  SweepAll();
  EXPECT_THAT(Ids(Take(9)), ElementsAre("t0", "t999"));
}

TEST_F(TaskQueueTest, ADeletedQueueStartsAfresh) {
  Run({Enqueue({"a"})});
  TakeOne();
  Run({Pause(1, true, false)});
  EXPECT_EQ(RunOne(Delete(false)).queue().status(), storage::v1::QUEUE_STATUS_NOT_EMPTY);
  const Command remove = Delete(true);
  EXPECT_EQ(RunOne(remove).queue().status(), storage::v1::QUEUE_STATUS_OK);
  EXPECT_FALSE(ReadQueue(table_, "q").has_value());
  VisitQueues(table_, "", [](std::string_view name, const QueueCounts&) {
    ADD_FAILURE() << "a deleted queue is shown as " << name;
    return true;
  });
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"a"}))), IsEmpty()) << "its ids are forgotten";
  EXPECT_EQ(RunOne(remove).queue().status(), storage::v1::QUEUE_STATUS_OK);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a")) << "a late copy of the command spares the new queue";
  SweepAll();
  EXPECT_EQ(RowsByKind()['Q'], 1);
  EXPECT_EQ(RowsByKind()['S'], 1);
}

}  // namespace
}  // namespace fila::queue::testing
