// What the task state keeps to show how work goes: the progress of a lease, and how many tasks a queue has got.
#include <gtest/gtest.h>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

class TaskProgressTest : public MachineFixture {
 protected:
  Command Report(uint64_t token, uint64_t done, const std::string& note = "") {
    Command command = Extend("a", token, 30 * kSecondUs);
    command.mutable_extend()->set_call(++changes_);
    storage::v1::Progress* progress = command.mutable_extend()->mutable_leases(0)->mutable_progress();
    progress->set_done(done);
    progress->set_total(10);
    progress->set_note(note);
    return command;
  }
  storage::v1::TaskDetails Read() { return ReadTask(table_, "q", "a")->tasks(0); }
  void RunByOlderRules(const std::vector<Command>& commands) {
    machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, BatchOf(commands, kApplyVersionKept - 1)), Results::kNone);
  }
};

TEST_F(TaskProgressTest, TheNewestReportStaysUntilTheAttemptEnds) {
  Run({Enqueue({"a"})});
  const uint64_t token = TakeOne().token();
  EXPECT_FALSE(Read().has_progress());
  const Command first = Report(token, 1);
  Run({first, Report(token, 2, "resizing"), first, Report(token + 1, 3), Extend("a", token, kSecondUs)});
  Restart();
  EXPECT_EQ(Read().progress().done(), 2U);
  EXPECT_EQ(Read().progress().total(), 10U);
  EXPECT_EQ(Read().progress().note(), "resizing");
  Run({Nack("a", token)});
  TakeOne();
  EXPECT_FALSE(Read().has_progress());
}

TEST_F(TaskProgressTest, AFailedAttemptKeepsItsLastReport) {
  Run({Enqueue({"a"})});
  Run({Nack("a", TakeOne().token())});
  uint64_t token = TakeOne().token();
  Run({Report(token, 1), Nack("a", token)});
  token = TakeOne().token();
  Command nack = Nack("a", token);
  nack.mutable_nack()->mutable_leases(0)->mutable_progress()->set_done(3);
  Run({Report(token, 2), nack});
  Run({Report(TakeOne().token(), 4, "then silence")});
  Pass(30 * kSecondUs);
  Tick();
  Restart();
  const storage::v1::TaskDetails task = Read();
  ASSERT_EQ(task.attempts_size(), 4);
  EXPECT_FALSE(task.attempts(0).has_progress());
  EXPECT_EQ(task.attempts(1).progress().done(), 1U);
  EXPECT_EQ(task.attempts(2).progress().done(), 3U) << "the nack's own report is the newest";
  EXPECT_EQ(task.attempts(2).reason(), "because");
  EXPECT_EQ(task.attempts(3).end(), storage::v1::ATTEMPT_END_EXPIRED);
  EXPECT_EQ(task.attempts(3).progress().total(), 10U);
  EXPECT_EQ(task.attempts(3).progress().note(), "then silence");
}

TEST_F(TaskProgressTest, ALongNoteIsCutBetweenCharacters) {
  Run({Enqueue({"a"})});
  const std::string fits(kProgressNoteBytesMax - 1, 'x');
  Run({Report(TakeOne().token(), 1, fits + "é")});
  EXPECT_EQ(Read().progress().note(), fits);
}

TEST_F(TaskProgressTest, AQueueCountsEachNewTaskOnce) {
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  Run({Enqueue({"a", "b"}), Enqueue({"c"}, "other"), Enqueue({"b"}), purge});
  Restart();
  Pass(kSecondUs);
  Run({Enqueue({"c"})});
  EXPECT_EQ(Counts().added, 3U);
}

TEST_F(TaskProgressTest, OlderRulesKeepNeither) {
  RunByOlderRules({Enqueue({"a"}), LeaseUpTo(1)});
  RunByOlderRules({Report(Read().token(), 1)});
  EXPECT_EQ(Read().state(), storage::v1::TASK_STATE_LEASED);
  EXPECT_FALSE(Read().has_progress());
  EXPECT_EQ(Counts().added, 0U);
}

}  // namespace
}  // namespace fila::queue::testing
