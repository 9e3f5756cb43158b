// Tests of `fila work` against fake nodes.
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <set>
#include <sstream>
#include <thread>

#include "tests/unit/client/cli/client_cli_fixture.h"

namespace fila::cli {
namespace {

TEST_F(CliTest, WorkPrintsThePayloadAndTheAck) {
  Put("hello world");
  const Ran ran = Fila({"work", "--id", "9001"});
  EXPECT_EQ(ran.code, kExitDone) << ran.err;
  EXPECT_EQ(ran.out, "hello world\nack sent\n");
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.acked.size(), 1u);
}

TEST_F(CliTest, WorkPrintsJson) {
  Put("x");
  const Json json = Json::parse(Fila({"work", "--json"}).out);
  EXPECT_EQ(json["payload"], "x");
  EXPECT_EQ(json["lease_token"], 7);
  EXPECT_EQ(json["acked"], true);
  EXPECT_TRUE(json["headers"].is_object());
}

TEST_F(CliTest, WorkReturnsTasksThatItCantPrint) {
  const std::vector<std::vector<std::string>> kinds = {{"work", "--count", "3"},
                                                       {"work", "--count", "3", "--json"},
                                                       {"work", "--count", "0"},
                                                       {"work", "--count", "0", "--json", "--parallel", "4"}};
  for (const auto& arguments : kinds) {
    for (const char* payload : {"a", "b", "c"}) Put(payload);
    Disk full(0);
    const Ran ran = FilaOnto(full, arguments);
    EXPECT_EQ(ran.code, kExitFailed);
    EXPECT_EQ(ran.err, "fila: work: can't write to stdout; tasks that were not printed were returned to the queue\n");
    std::lock_guard lock(cluster_.mutex);
    EXPECT_TRUE(cluster_.acked.empty()) << cluster_.acked.front();
    EXPECT_EQ(cluster_.nacked.size() + cluster_.to_lease.size(), 3u) << arguments.back();
    cluster_.nacked.clear();
    cluster_.to_lease.clear();
    cluster_.leased.clear();  // the next round uses the same ids
  }
}

TEST_F(CliTest, WorkAcknowledgesOnlyPrintedTasksIfTheDiskIsFull) {
  for (const char* payload : {"a", "b", "c", "d"}) Put(payload);
  Disk disk(std::string("a\nack sent\nb\nack sent\n").size());
  const Ran ran = FilaOnto(disk, {"work", "--count", "4"});
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_EQ(ran.out, "a\nack sent\nb\nack sent\n");
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.acked, (std::vector<std::string>{"id-a", "id-b"}));
  EXPECT_EQ(cluster_.nacked.size() + cluster_.to_lease.size(), 2u);
}

TEST_F(CliTest, ParallelWorkAcknowledgesOnlyPrintedTasksIfTheDiskIsFull) {
  for (const char* payload : {"a", "b", "c", "d"}) Put(payload);
  Disk disk(2);  // one payload
  const Ran ran = FilaOnto(disk, {"work", "--count", "4", "--parallel", "4"});
  EXPECT_EQ(ran.code, kExitFailed);
  const auto look = cluster_.Look();
  for (const std::string& id : cluster_.acked) {
    const std::string payload = id.substr(3) + "\n";
    EXPECT_NE((ran.out + ran.err).find(payload), std::string::npos) << id;
  }
  EXPECT_EQ(cluster_.acked.size() + cluster_.nacked.size() + cluster_.to_lease.size(), 4u);
}

TEST_F(CliTest, AnIdleParallelWorkerStopsIfItsLastLineCantBeFinished) {
  Put("a");
  const size_t line_bytes = Fila({"work", "--json"}).out.size();
  Put("a");
  Disk disk(line_bytes - 1);
  const Ran ran = FilaOnto(disk, {"work", "--count", "0", "--parallel", "4", "--json"});
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_TRUE(ran.out.ends_with(R"("acked":true})")) << ran.out;
}

TEST_F(CliTest, WorkPrintsAPayloadBeforeItsAckIsSent) {
  for (const bool json : {false, true}) {
    {
      std::lock_guard lock(cluster_.mutex);
      node_.answering = false;
      node_.ack_calls = 0;
    }
    for (int i = 1; i <= 6; ++i) Put(absl::StrCat(i));
    Disk disk(1 << 20);
    std::thread work([&] {
      const std::vector<std::string> people = {"work", "--count", "6"};
      const std::vector<std::string> objects = {"work", "--count", "6", "--json"};
      EXPECT_EQ(FilaOnto(disk, json ? objects : people).code, kExitDone);
    });
    EXPECT_TRUE(cluster_.Await([&] { return node_.ack_calls > 0; }));
    const std::string before = disk.text();
    if (json) {
      EXPECT_NE(before.find(R"("payload":"1")"), std::string::npos) << before;
      EXPECT_EQ(before.substr(before.size() - 9), R"(,"acked":)");
    } else {
      EXPECT_EQ(before, "1\n");
    }
    {
      std::lock_guard lock(cluster_.mutex);
      node_.answering = true;
      cluster_.changed.notify_all();
    }
    work.join();
    const std::vector<std::string> lines = Lines(disk.text());
    ASSERT_EQ(lines.size(), json ? 6u : 12u) << "one line per object, or one per payload and one per ack";
    for (size_t i = 0; i < 6; ++i) {
      if (json) {
        EXPECT_EQ(Json::parse(lines[i])["payload"], absl::StrCat(i + 1));
        EXPECT_EQ(Json::parse(lines[i])["acked"], true);
      } else {
        EXPECT_EQ(lines[2 * i], absl::StrCat(i + 1));
        EXPECT_EQ(lines[2 * i + 1], "ack sent");
      }
    }
  }
}

TEST_F(CliTest, ParallelWorkPrintsAnObjectPerLineAndBatchesAcks) {
  for (int i = 0; i < 500; ++i) Put(absl::StrCat(i));
  const Ran ran = Fila({"work", "--count", "500", "--parallel", "16", "--json"});
  EXPECT_EQ(ran.code, kExitDone) << ran.err;
  std::set<std::string> payloads;
  for (const std::string& line : Lines(ran.out)) {
    payloads.insert(Json::parse(line)["payload"]);
    EXPECT_EQ(Json::parse(line)["acked"], true);
  }
  EXPECT_EQ(payloads.size(), 500u);
  const auto look = cluster_.Look();
  EXPECT_LT(node_.ack_calls, 400u);
}

TEST_F(CliTest, ParallelWorkPrintsEachTaskBeforeItAcknowledgesIt) {
  {
    std::lock_guard lock(cluster_.mutex);
    node_.answering = false;  // acks get no answer, so a task that waits for one is never printed
  }
  for (int i = 0; i < 6; ++i) Put(absl::StrCat(i));
  Disk disk(1 << 20);
  std::thread work([&] { EXPECT_EQ(FilaOnto(disk, {"work", "--count", "6", "--parallel", "2"}).code, kExitDone); });
  EXPECT_TRUE(disk.Await("0\n1\n2\n3\n4\n5\n")) << disk.text();
  {
    std::lock_guard lock(cluster_.mutex);
    node_.answering = true;
    cluster_.changed.notify_all();
  }
  work.join();
}

TEST_F(CliTest, ACommandThatCantBeRunStopsTheWorkerAndCostsNoAttempt) {
  for (const char* payload : {"a", "b"}) Put(payload);
  const Ran ran = Fila({"work", "--count", "0", "--exec", "no-such-command-here --now"});
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_NE(ran.err.find("stopped, because the command can't be run (exited with 127: "), std::string::npos) << ran.err;
  const auto look = cluster_.Look();
  EXPECT_TRUE(cluster_.nacked.empty());
  EXPECT_FALSE(cluster_.not_begun.empty());
}

TEST_F(CliTest, ExitCode127IsANormalFailureOnceTheCommandHasRun) {
  for (const char* payload : {"true", "no-such-command-here"}) Put(payload);
  const Ran ran = Fila({"work", "--count", "2", "--exec", "sh"});
  EXPECT_EQ(ran.code, kExitFailed);
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.nacked.size(), 1u);
}

TEST_F(CliTest, ExitCode65RejectsTheTaskForGood) {
  for (const char* payload : {"exit 65", "exit 64"}) Put(payload);
  const Ran ran = Fila({"work", "--count", "2", "--exec", "sh"});
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_NE(ran.err.find("was rejected and is now a dead letter: the command exited with 65"), std::string::npos)
      << ran.err;
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.nacked.size(), 2u);
  EXPECT_EQ(cluster_.rejected.size(), 1u);
}

TEST_F(CliTest, UnlimitedWorkWithWaitEndsWhenTheQueueStaysEmpty) {
  for (const char* payload : {"a", "b"}) Put(payload);
  const Ran ran = Fila({"work", "--count", "0", "--wait", "20ms"});
  EXPECT_EQ(ran.code, kExitDone) << ran.err;
  EXPECT_EQ(ran.out, "a\nack sent\nb\nack sent\n");
}

TEST_F(CliTest, WorkReportsAnExpiredLeaseInJson) {
  Put("x", 0);
  const Ran ran = Fila({"work", "--json"});
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_EQ(Json::parse(ran.out)["acked"], false);
}

TEST_F(CliTest, WorkWithoutATaskIsExitCode3) {
  const Ran ran = Fila({"work", "--wait", "20ms"});
  EXPECT_EQ(ran.code, kExitNothing);
  EXPECT_EQ(ran.err, "fila: no task was ready in queue default within 20ms\n");
  EXPECT_EQ(Fila({"work", "--wait", "0s"}).code, kExitNothing);
  Put("x");
  EXPECT_EQ(Fila({"work", "--wait", "20ms", "--count", "5"}).code, kExitDone) << "one was handled";
}

TEST_F(CliTest, WorkLeavesTasksUnacked) {
  Put("x");
  const Ran ran = Fila({"work", "--no-ack"});
  EXPECT_EQ(ran.code, kExitDone);
  EXPECT_EQ(ran.out, "x\n");
  const auto look = cluster_.Look();
  EXPECT_TRUE(cluster_.acked.empty());
}

TEST_F(CliTest, WorkReportsAnExpiredLease) {
  Put("x", 0);
  const Ran ran = Fila({"work"});
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_NE(ran.err.find("its lease had expired"), std::string::npos);
}

TEST_F(CliTest, WorkRunsACommandAndChecksItsExitCode) {
  const std::string path = TempDir() + "fila_cli_test_exec";
  std::remove(path.c_str());
  Put("good");
  Put("bad");
  const Ran ran = Fila(
      {"work", "--count", "2", "--exec", "read -r line; echo $line $FILA_TASK_ID >> " + path + "; [ $line != bad ]"});
  EXPECT_EQ(ran.code, kExitFailed) << "scripts must notice: " << ran.err;
  EXPECT_EQ(ran.out, "") << "only the command writes to stdout";
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.acked, std::vector<std::string>{"id-good"});
  ASSERT_EQ(cluster_.nacked.size(), 1u);
  EXPECT_EQ(cluster_.nacked[0], "id-bad: the command exited with 1");
  std::stringstream written;
  written << std::ifstream(path).rdbuf();
  EXPECT_EQ(written.str(), "good id-good\nbad id-bad\n");
}

TEST_F(CliTest, AFailedCommandAsksForTheBackoffOfItsQueue) {
  Put("x");
  EXPECT_EQ(Fila({"work", "--exec", "false"}).code, kExitFailed);
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.nack_delays_ms, std::vector<int64_t>{cluster_.kBackoff});
}

TEST_F(CliTest, AnAttemptBeginsOnlyWhenTheOneBeforeIsGone) {
  const std::string path = TempDir() + "fila_cli_test_overlap";
  std::remove(path.c_str());
  Put("x");
  std::thread redeliver([&] {
    EXPECT_TRUE(cluster_.Await([&] { return !cluster_.extension_notes.empty(); }));
    Put("x", 8);
  });
  const std::string first = "echo $$ >" + path + "; echo begun >$FILA_PROGRESS; exec sleep 600";
  const Ran ran = Fila({"work", "--count", "2", "--parallel", "2", "--exec",
                        "if read -r id <" + path + "; then [ ! -e /proc/$id ]; else " + first + "; fi"});
  redeliver.join();
  const auto look = cluster_.Look();
  EXPECT_EQ(cluster_.acked, std::vector<std::string>{"id-x"}) << ran.err;
}

TEST_F(CliSignals, AnInterruptedWorkerReportsItsProgress) {
  const auto interrupted = [] {
    HoldSignals();
    FakeCluster cluster;
    FakeNode node(cluster, 1);
    node.answering = false;  // acks get no answer, so prefetched tasks are not handled
    for (const char* task_id : {"a", "b", "c", "d", "e"}) {
      v1::LeasedTask task;
      task.set_task_id(task_id);
      task.set_lease_token(7);
      cluster.to_lease.push_back(task);
    }
    std::thread interrupt([&] {
      if (cluster.Await([&] { return node.ack_calls == 1; })) kill(getpid(), SIGINT);
      cluster.Await([&] { return !cluster.not_begun.empty(); });
      const auto look = cluster.Look();
      node.answering = true;
      cluster.changed.notify_all();
    });
    Ran ran = RunFila({"work", "--count", "9", "--server", node.address()});
    interrupt.join();
    const auto look = cluster.Look();
    // An unfinished dequeue may have leased one of them again, and returned it.
    const std::set<std::string> returned(cluster.not_begun.begin(), cluster.not_begun.end());
    const std::string expected =
        absl::StrCat("fila: work: stopped by a signal: ", cluster.acked.size(), " of 9 tasks were handled, ",
                     cluster.acked.size(), " acknowledged, ", returned.size(), " returned\n");
    if (ran.err != expected || cluster.acked.size() + returned.size() != 5) ran.code = kExitFailed;
    End(ran);
  };
  EXPECT_EXIT(interrupted(), ::testing::ExitedWithCode(kExitStopped), "stopped by a signal");
}

TEST_F(CliSignals, ASecondSignalEndsTheCommandsAndReturnsTheirTasks) {
  const auto interrupted = [] {
    HoldSignals();
    FakeCluster cluster;
    FakeNode node(cluster, 1);
    v1::LeasedTask task;
    task.set_task_id("a");
    task.set_lease_token(7);
    cluster.to_lease.push_back(task);
    const Ran ran = RunFila(
        {"work", "--server", node.address(), "--exec", "kill -INT $PPID; sleep 0.3; kill -INT $PPID; sleep 600"});
    const auto look = cluster.Look();
    if (cluster.nacked != std::vector<std::string>{"a: the worker was stopped"}) _exit(kExitFailed);
    End(ran);
  };
  EXPECT_EXIT(interrupted(), ::testing::ExitedWithCode(kExitFailed), "task a was returned: the worker was stopped");
}

TEST_F(CliSignals, StoppingAnUnlimitedWorkerIsASuccess) {
  const auto interrupted = [] {
    HoldSignals();
    FakeCluster cluster;
    FakeNode node(cluster, 1);
    std::thread interrupt([&] {
      if (cluster.Await([&] { return !cluster.request_ids.empty(); })) kill(getpid(), SIGINT);
    });
    Ran ran = RunFila({"work", "--count", "0", "--server", node.address()});
    interrupt.join();
    if (!ran.err.empty()) ran.code = kExitFailed;
    End(ran);
  };
  EXPECT_EXIT(interrupted(), ::testing::ExitedWithCode(kExitDone), "");
}

}  // namespace
}  // namespace fila::cli
