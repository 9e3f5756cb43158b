// Queues that keep their ended tasks, and attempts that keep their stack traces.
#include <gmock/gmock.h>

#include <map>
#include <random>

#include "absl/strings/str_cat.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/row_kinds.h"
#include "tests/unit/server/queue/history_rows.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using storage::v1::TaskDetails;
using storage::v1::TaskQuery;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class TaskHistoryTest : public MachineFixture {
 protected:
  static constexpr int64_t kKeptUs = 3600 * kSecondUs;

  void SetUp() override {
    Run({Enqueue({})});
    KeepFor(kKeptUs);
  }
  void TearDown() override { EXPECT_EQ(HistoryRowsProblem(table_.rows()), ""); }

  void KeepFor(int64_t keep_us, uint64_t bytes = 0) {
    Configure([&](storage::v1::QueueSettings* settings) {
      settings->set_keep_done_us(keep_us);
      settings->set_keep_done_bytes(bytes);
    });
  }
  // Adds the task, and lets a worker do it.
  void Do(const storage::v1::TaskToAdd& task, const std::string& result = "") {
    Run({EnqueueTasks({task})});
    Command ack = Ack(task.task_id(), TakeOne().token());
    ack.mutable_ack()->mutable_leases(0)->set_result(result);
    Run({ack});
  }
  static storage::v1::TaskToAdd OfGroup(const std::string& task_id, const std::string& group) {
    storage::v1::TaskToAdd task = Task(task_id);
    task.set_group(group);
    return task;
  }
  void FailWith(const std::string& stack_trace, bool reject = false) {
    const LeasedTaskOutcome task = TakeOne();
    Command nack = Nack(task.task_id(), task.token());
    nack.mutable_nack()->set_stack_trace(stack_trace);
    nack.mutable_nack()->set_reject(reject);
    Run({nack});
  }
  Command CancelOf(const std::string& task_id) {
    Command command;
    command.mutable_cancel()->set_queue("q");
    command.mutable_cancel()->add_tasks()->set_task_id(task_id);
    command.mutable_cancel()->mutable_tasks(0)->set_place(ReadTask(table_, "q", task_id)->tasks(0).place());
    return command;
  }
  Command PurgeOfAll() {
    Command command;
    command.mutable_purge_queue()->set_queue("q");
    command.mutable_purge_queue()->set_request_id(absl::StrCat(++changes_));
    return command;
  }
  Command EraseOf(uint64_t number) {
    Command command;
    command.mutable_erase()->set_queue("q");
    command.mutable_erase()->set_number(Counts().number);
    command.mutable_erase()->add_tasks(number);
    return command;
  }
  // Applies what is due, as a leader does, for this long.
  void Idle(int64_t span_us) {
    const int64_t until_us = now_us_ + span_us;
    for (int64_t due_us = 0; (due_us = machine_->TakeHints().next_due_us) != 0 && due_us <= until_us;) {
      now_us_ = std::max(now_us_, due_us);
      Tick();
    }
    now_us_ = until_us;
  }

  static TaskQuery Everything() {
    TaskQuery query;
    query.set_queue("q");
    query.set_max_tasks(7);
    query.set_with_content(true);
    query.mutable_history()->set_whole(true);
    return query;
  }
  // From all pages.
  std::vector<TaskDetails> Kept(TaskQuery query = Everything()) {
    std::vector<TaskDetails> all;
    do {
      const storage::v1::TaskPage page = ReadTasks(table_, query).value();
      all.insert(all.end(), page.tasks().begin(), page.tasks().end());
      query.set_from(page.next());
    } while (query.from() != 0);
    return all;
  }
  std::vector<std::string> KeptIds(const TaskQuery& query = Everything()) {
    std::vector<std::string> ids;
    for (const TaskDetails& task : Kept(query)) ids.push_back(task.task_id());
    return ids;
  }
  std::vector<std::string> TracesOf(const TaskDetails& task) {
    std::vector<std::string> traces;
    for (const auto& attempt : task.attempts()) traces.push_back(attempt.stack_trace());
    return traces;
  }
  size_t RowsWith(std::string_view text) {
    return std::ranges::count_if(table_.rows(),
                                 [text](const auto& row) { return row.second.find(text) != std::string::npos; });
  }
};

TEST_F(TaskHistoryTest, ADoneTaskKeepsEverythingAfterItsIdIsFreeAndUsedAgain) {
  for (const size_t size : {5, 50'000}) {
    storage::v1::TaskToAdd task = OfGroup("a", "ana");
    task.set_payload(std::string(size, 'p'));
    task.set_priority(3);
    task.add_headers()->set_name("kind");
    const int64_t added_us = now_us_;
    Run({EnqueueTasks({task})});
    FailWith("at line 1");
    Pass(kSecondUs);
    Command ack = Ack("a", TakeOne("second").token());
    ack.mutable_ack()->mutable_leases(0)->set_result("fine");
    Pass(2 * kSecondUs);
    Run({ack, ack});
    Idle(kWindowUs + kSecondUs);
    Restart();
    EXPECT_THAT(ReadTask(table_, "q", "a")->tasks(), IsEmpty());
    const TaskDetails kept = Kept().at(0);
    EXPECT_EQ(absl::StrCat(kept.group(), kept.priority(), kept.headers(0).name(), kept.result(), kept.worker_id(),
                           kept.attempt()),
              "ana3kindfinesecond2");
    EXPECT_EQ(kept.payload(), task.payload());
    EXPECT_THAT((std::vector{kept.enqueued_us(), kept.kept().leased_us(), kept.kept().ended_us()}),
                ElementsAre(added_us, added_us + kSecondUs, added_us + 3 * kSecondUs));
    EXPECT_THAT(TracesOf(kept), ElementsAre("at line 1"));
  }
  ASSERT_THAT(KeptIds(), ElementsAre("a", "a"));
  EXPECT_EQ(Kept().at(1).payload(), "ppppp");
  EXPECT_EQ(Counts().bytes, 0U);
}

TEST_F(TaskHistoryTest, EachWayToEndIsKeptAndAMoveIsNone) {
  Configure([](storage::v1::QueueSettings* settings) {
    settings->set_drop_expired(true);
    settings->set_dead_retention_us(5 * kSecondUs);
  });
  Run({Enqueue({"moved", "old", "cancelled"})});
  FailWith("moved away", /*reject=*/true);
  FailWith("", /*reject=*/true);
  Command move;
  move.mutable_redrive()->set_queue("q");
  move.mutable_redrive()->add_task_ids("moved");
  move.mutable_redrive()->mutable_to()->set_queue("other");
  storage::v1::TaskToAdd late = Task("late");
  late.set_ttl_us(kSecondUs);
  Run({move, CancelOf("cancelled"), EnqueueTasks({late})});
  Idle(10 * kSecondUs);
  std::vector<storage::v1::TaskToAdd> series = {Task("replaced", std::string(9000, '1')),
                                                Task("purged", std::string(9000, '2'))};
  for (storage::v1::TaskToAdd& task : series) task.set_replace_key("k");
  Run({EnqueueTasks(series), PurgeOfAll()});
  Idle(kSecondUs);
  std::vector<std::string> ends;
  for (const TaskDetails& task : Kept())
    ends.push_back(task.task_id() + " " + KeptEnd_Name(task.kept().end()) + " " + task.payload().substr(0, 1));
  EXPECT_THAT(ends, ElementsAre("purged KEPT_END_PURGED 2", "replaced KEPT_END_REPLACED 1", "old KEPT_END_RETENTION x",
                                "late KEPT_END_TOO_LATE x", "cancelled KEPT_END_CANCELLED x"));
  EXPECT_EQ(RowsWith("moved away"), 0U);
}

TEST_F(TaskHistoryTest, WithoutItNothingStaysEvenIfItBeginsRightAfterAPurge) {
  KeepFor(0);
  Run({EnqueueTasks({Task("a", "secret"), Task("b", "secret" + std::string(9000, ' '))})});
  FailWith("secret");
  Run({Ack("a", TakeOne().token()), PurgeOfAll()});
  KeepFor(kKeptUs);
  Idle(kSecondUs);
  EXPECT_THAT(KeptIds(), IsEmpty());
  EXPECT_EQ(RowsWith("secret"), 0U);
}

TEST_F(TaskHistoryTest, OlderRulesKeepNothing) {
  table_.Clear();
  log_ = {};
  Restart();
  rules_version_ = 6;
  SetUp();
  Run({Enqueue({"a"})});
  FailWith("trace");
  EXPECT_EQ(RowsWith("trace"), 0U);
  Run({Ack("a", TakeOne().token())});
  EXPECT_THAT(KeptIds(), IsEmpty());
}

TEST_F(TaskHistoryTest, AnIdleQueueDropsItsTasksWhenTheyAreTooOld) {
  Do(Task("first"));
  Idle(kKeptUs / 2);
  Do(Task("second"));
  Idle(kKeptUs / 2 - 1);
  EXPECT_THAT(KeptIds(), ElementsAre("second", "first"));
  Idle(kSecondUs + 20'000);
  EXPECT_THAT(KeptIds(), ElementsAre("second"));
  KeepFor(kKeptUs / 2 + 10 * kSecondUs);
  Idle(11 * kSecondUs);
  EXPECT_THAT(KeptIds(), IsEmpty());
}

TEST_F(TaskHistoryTest, TheEntryThatPassesTheLimitDropsTheOldestAndNoQueueGetsFull) {
  KeepFor(kKeptUs, 20'000);
  Configure([](storage::v1::QueueSettings* settings) {
    settings->set_max_tasks(1);
    settings->set_max_bytes(16'000);
  });
  for (int i = 0; i < 200; ++i) {
    Do(Task(absl::StrCat(i), std::string(i == 199 ? 15'000 : 20, 'x')));
    ASSERT_LE(Counts().kept_bytes, 20'000U);
  }
  EXPECT_GT(Counts().kept_bytes, 19'700U);
  const std::vector<std::string> ids = KeptIds();
  EXPECT_EQ(ids.front(), "199");
  EXPECT_EQ(ids.back(), absl::StrCat(200 - ids.size()));
}

TEST_F(TaskHistoryTest, AGroupAnIdAndATimeAreFoundWithoutReadingTheOthers) {
  for (int batch = 0; batch < 30; ++batch) {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (int i = 0; i < 100; ++i)
      tasks.push_back(OfGroup(absl::StrCat(batch, "-", i), i == 0 && batch % 10 == 0 ? "ana" : "others"));
    Run({EnqueueTasks(tasks)});
    Command ack;
    const LeaseOutcome leased = Take(100);
    for (const LeasedTaskOutcome& task : leased.tasks()) Name(ack.mutable_ack(), task.task_id(), task.token(), "q");
    Run({ack});
    Pass(kSecondUs);
  }
  const auto expect = [this](const TaskQuery& query, const std::vector<std::string>& ids) {
    EXPECT_EQ(KeptIds(query), ids);
    const Meter meter(std::as_const(table_));
    ReadTasks(meter, query);
    EXPECT_LT(meter.work().rows, 50U);
  };
  TaskQuery query = Everything();
  query.set_group("ana");
  expect(query, {"20-0", "10-0", "0-0"});
  query.mutable_history()->set_before_us(kStartUs + 20 * kSecondUs);
  expect(query, {"10-0", "0-0"});
  query.mutable_history()->set_from_us(kStartUs + 10 * kSecondUs);
  expect(query, {"10-0"});
  query.clear_group();
  EXPECT_EQ(KeptIds(query).size(), 1000U);
  query.add_task_ids("15-7");
  query.add_task_ids("25-7");
  expect(query, {"15-7"});
  query = Everything();
  query.set_group("others");
  query.set_max_tasks(1000);
  EXPECT_EQ(KeptIds(query).size(), 2997U);
}

TEST_F(TaskHistoryTest, ErasingATaskLeavesNothingOfItAndSparesOthersWithItsId) {
  Run({EnqueueTasks({Task("a", "secret" + std::string(9000, ' '))})});
  FailWith("secret");
  Command ack = Ack("a", TakeOne().token());
  ack.mutable_ack()->mutable_leases(0)->set_result("secret");
  Run({ack});
  const Command erase = EraseOf(1);
  EXPECT_EQ(RunOne(erase).tasks().changed(), 1U);
  EXPECT_EQ(RowsWith("secret"), 0U);
  EXPECT_THAT(Exceptions(RunOne(EnqueueTasks({Task("a", "secret" + std::string(9000, ' '))}))),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE));
  for (const char* result : {"second", "third"}) {
    Idle(kWindowUs + kSecondUs);
    Do(Task("a"), result);
  }
  Run({erase, EraseOf(2)});
  EXPECT_EQ(ReadTask(table_, "q", "a")->tasks(0).result(), "third");
  EXPECT_THAT(KeptIds(), ElementsAre("a"));
}

TEST_F(TaskHistoryTest, ATaskKeepsItsNewestFiveTracesEachOnce) {
  Run({Enqueue({"a"})});
  for (const char* trace : {"#1", "#2", "#1", "", "#3", "#4", "#5", "#6", "#6"}) FailWith(trace);
  EXPECT_THAT(TracesOf(ReadTask(table_, "q", "a")->tasks(0)),
              ElementsAre("#1", "", "#1", "", "#3", "#4", "#5", "#6", "#6"));
  const auto is_trace = [](const auto& row) { return row.first.front() == static_cast<char>(RowKind::kStackTrace); };
  EXPECT_EQ(std::ranges::count_if(table_.rows(), is_trace), 5);
}

TEST_F(TaskHistoryTest, ALeasesOwnReasonAndTraceReplaceItsNacks) {
  Run({Enqueue({"a", "b", "c"})});
  Command nack = Nack("a", TakeOne().token());
  for (const char* id : {"b", "c"}) nack.MergeFrom(Nack(id, TakeOne().token()));
  nack.mutable_nack()->set_reason("shared");
  nack.mutable_nack()->set_stack_trace("ours");
  nack.mutable_nack()->mutable_leases(0)->set_reason("own");
  nack.mutable_nack()->mutable_leases(1)->set_stack_trace("mine");
  Run({nack});
  std::vector<std::string> kept;
  for (const char* id : {"a", "b", "c"}) {
    const auto attempt = ReadTask(table_, "q", id)->tasks(0).attempts(0);
    kept.push_back(absl::StrCat(attempt.reason(), " ", attempt.stack_trace()));
  }
  EXPECT_THAT(kept, ElementsAre("own ours", "shared mine", "shared ours"));
}

TEST_F(TaskHistoryTest, ARestoreShiftsItsTimes) {
  Do(Task("a"));
  MapTable shifted;
  for (const auto& [key, value] : table_.rows()) {
    const ShiftedRow row = ShiftRow(key, value, 50 * kSecondUs);
    shifted.Put(row.key, row.value);
  }
  const TaskDetails task = ReadTasks(shifted, Everything())->tasks(0);
  const HistoryRow history = FindQueue(shifted, "q")->history;
  for (const int64_t time_us :
       {task.enqueued_us(), task.kept().leased_us(), task.kept().ended_us(), history.oldest_us}) {
    EXPECT_EQ(time_us, kStartUs + 50 * kSecondUs);
  }
  EXPECT_EQ(history.wake_up_us, FindQueue(table_, "q")->history.wake_up_us + 50 * kSecondUs);
}

// Every task ends in the end, in one of all ways.
TEST_F(TaskHistoryTest, RandomCommandsKeepEachTaskOnceAndADeletionLeavesNothing) {
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  Configure([](storage::v1::QueueSettings* settings) {
    settings->set_max_attempts(3);
    settings->set_dead_retention_us(20 * kSecondUs);
    settings->set_ordered_groups(true);
  });
  std::map<std::string, std::string> payloads;
  for (int step = 0; step < 1500; ++step) {
    const std::string id = absl::StrCat(step);
    const unsigned what = random() % 100;
    if (what < 45) {
      storage::v1::TaskToAdd task = OfGroup(id, random() % 2 == 0 ? "" : absl::StrCat(random() % 5));
      task.set_payload(payloads[id] = id + std::string(random() % 3 == 0 ? 5000 : 0, '.'));
      if (random() % 2 == 0) task.set_replace_key(absl::StrCat(random() % 3));
      if (random() % 4 == 0) task.set_delay_us(kSecondUs);
      if (random() % 4 == 0) task.set_ttl_us(3 * kSecondUs);
      Run({EnqueueTasks({task})});
    } else if (what < 98) {
      const LeaseOutcome leased = Take(1 + random() % 2);
      for (const LeasedTaskOutcome& task : leased.tasks()) {
        Command nack = Nack(task.task_id(), task.token());
        nack.mutable_nack()->set_stack_trace(id);
        const std::vector<Command> ends = {Ack(task.task_id(), task.token()), nack, nack, CancelOf(task.task_id()),
                                           Command()};
        Run({ends[random() % ends.size()]});
      }
    } else {
      Run({PurgeOfAll()});
    }
    Pass(100'000);
  }
  Run({PurgeOfAll()});
  Idle(kSecondUs);
  ASSERT_EQ(HistoryRowsProblem(table_.rows()), "");
  for (const TaskDetails& task : Kept()) {
    EXPECT_EQ(task.payload(), payloads[task.task_id()]) << task.task_id();
    payloads.erase(task.task_id());
  }
  EXPECT_THAT(payloads, IsEmpty());
  Command deletion;
  deletion.mutable_delete_queue()->set_queue("q");
  deletion.mutable_delete_queue()->set_number(Counts().number);
  Run({deletion});
  Idle(2 * kKeptUs);
  EXPECT_EQ(table_.rows().size(), 1U) << "only the counters";
}

}  // namespace
}  // namespace fila::queue::testing
