// A snapshot of a busy cluster becomes a new one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <string>
#include <thread>

#include "absl/strings/str_cat.h"
#include "tests/integration/cluster.h"

namespace fila::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

TEST(Snapshot, ANewClusterStartsFromItWhileNodesDie) {
  Cluster old(3);
  old.StartAll();
  ASSERT_NE(old.WaitForLeader(), 0);
  Fila(old, {"bench", "--queue", "many", "--messages", "30000", "--concurrency", "1000"});
  Fila(old, {"enqueue", "--queue", "one", "--task-id", "it", "hello"});
  Fila(old, {"schedule", "create", "nightly", "--cron", "0 3 * * *", "x"});
  const std::string file = old.directory() + "/saved";
  std::thread load([&] { Fila(old, {"bench", "--queue", "later", "--messages", "20000", "--concurrency", "100"}); });
  const RunResult saved = Fila(old, {"cluster", "snapshot", file});
  load.join();
  ASSERT_EQ(saved.exit_code, 0) << saved.error;

  Cluster next(3);
  next.set_flags({"--restore", file});
  next.StartAll();
  const int leader = next.WaitForLeader();
  ASSERT_NE(leader, 0);
  next.Kill(leader);
  next.Start(leader);
  const RunResult again = Fila(next, {"enqueue", "--queue", "one", "--task-id", "it", "hello"});
  EXPECT_THAT(again.out, HasSubstr("duplicate")) << again.error;
  EXPECT_THAT(Fila(next, {"queue", "list"}).out, HasSubstr("many   30000 "));
  EXPECT_THAT(Fila(next, {"schedule", "list"}).out, HasSubstr("nightly"));
  EXPECT_THAT(Fila(next, {"work", "--queue", "one"}).out, HasSubstr("hello"));
  for (int id = 1; id <= 3; ++id) EXPECT_EQ(next.Terminate(id), 0);
  std::filesystem::remove(file);
  next.StartAll();
  EXPECT_THAT(Fila(next, {"queue", "list"}).out, HasSubstr("many   30000 ")) << "the flag does nothing more";
}

TEST(Snapshot, AFileThatIsNoSnapshotStopsTheStart) {
  Cluster cluster(1);
  cluster.set_flags({"--restore", BinaryDirectory() + "/filad"});
  const RunResult refused = RunProgram(cluster.CommandOf(1));
  EXPECT_EQ(refused.exit_code, 2);
  EXPECT_THAT(refused.error, HasSubstr("is no snapshot of Fila"));
}

// What `fila queue list` shows in a single node that was started from the file.
std::string QueuesIn(const std::string& file) {
  Cluster restored(1);
  restored.set_flags({"--restore", file});
  restored.StartAll();
  EXPECT_TRUE(WaitSparinglyUntil(kPatience, [&] { return Fila(restored, {"health", "--ready"}).exit_code == 0; }));
  return Fila(restored, {"queue", "list"}).out + Fila(restored, {"task", "get", "--queue", "one", "last"}).out;
}

RunResult SaveInShell(const Cluster& cluster, const std::string& script) {
  return RunProgram({"/bin/bash", "-c",
                     absl::StrCat("set -o pipefail; cd ", cluster.directory(), "; PATH=", BinaryDirectory(),
                                  ":$PATH; export FILA_SERVERS=", cluster.addresses(), "; ", script)});
}

// The steps under "The majority is lost" in docs/operate/recovery.md.
TEST(Snapshot, TheSurvivorGivesAllItsTasksWhetherItRunsOrNot) {
  Cluster old(3);
  old.set_flags({"--preempt=false", "--heartbeat_timeout", "10s", "--election_timeout", "20s"});
  old.StartAll();
  const int survivor = old.WaitForLeader();
  ASSERT_NE(survivor, 0);
  Fila(old, {"bench", "--queue", "many", "--messages", "3000", "--concurrency", "500"});
  ASSERT_EQ(Fila(old, {"cluster", "snapshot", "/dev/null"}).exit_code, 0);  // puts those into the store's files
  Fila(old, {"work", "--queue", "many", "--count", "5"});
  // The last task reaches the survivor's journal, but it never learns that the task was committed.
  for (int id = 1; id <= 3; ++id) {
    if (id != survivor) old.Pause(id);
  }
  RunProgram({BinaryDirectory() + "/fila", "enqueue", "--server", old.address(survivor), "--timeout", "2s", "--queue",
              "one", "--task-id", "last", "--header", "kind=late", "its payload"});
  for (int id = 1; id <= 3; ++id) {
    if (id != survivor) old.Kill(id);
  }
  EXPECT_TRUE(WaitSparinglyUntil(kPatience,
                                 [&] { return Fila(old, {"status"}).out.find("no majority") != std::string::npos; }));

  const std::string running = old.directory() + "/from-node";
  const RunResult asked = Fila(old, {"cluster", "snapshot", "--local", running});
  ASSERT_EQ(asked.exit_code, 0) << asked.error;
  EXPECT_THAT(asked.out, AllOf(HasSubstr("saved 2996 tasks"), HasSubstr(old.address(survivor)),
                               HasSubstr("are missing"), HasSubstr("may never have been confirmed")));
  const std::string stopped = old.directory() + "/from-disk";
  const std::vector<std::string> from_disk = {"cluster", "snapshot", "--data-dir", old.data_dir(survivor), stopped};
  EXPECT_THAT(Fila(old, from_disk).error, HasSubstr("the node is running"));
  old.Kill(survivor);
  const auto before = Snapshot(old.data_dir(survivor));
  EXPECT_THAT(Fila(old, from_disk).out, HasSubstr("saved 2996 tasks"));
  EXPECT_EQ(Snapshot(old.data_dir(survivor)), before);
  for (const std::string& file : {running, stopped}) {
    EXPECT_THAT(QueuesIn(file), AllOf(HasSubstr(" 2995 "), HasSubstr("its payload"), HasSubstr("late")));
  }
}

TEST(Snapshot, ItGoesThroughStdoutPipesAndLinks) {
  Cluster cluster(1);
  cluster.StartAll();
  Fila(cluster, {"enqueue", "--queue", "one", "--task-id", "last", "its payload"});
  for (const char* script :
       {"fila cluster snapshot - | gzip | gunzip >saved", "fila cluster snapshot /dev/stdout >saved",
        "mkfifo p; cat p >saved & fila cluster snapshot p && wait && test -p p",
        "touch saved; ln -s saved l; fila cluster snapshot l && test -L l"}) {
    const RunResult saved = SaveInShell(cluster, absl::StrCat("rm -f saved; ", script));
    EXPECT_EQ(saved.exit_code, 0) << script << ": " << saved.error;
    EXPECT_THAT(QueuesIn(cluster.directory() + "/saved"), HasSubstr("its payload")) << script;
  }
  const RunResult full = SaveInShell(cluster, "fila cluster snapshot - >/dev/full");
  EXPECT_EQ(full.exit_code, 1);
  EXPECT_THAT(full.error, HasSubstr("No space left"));
}

TEST(Snapshot, ASignalLeavesTheEarlierFileAndNothingElse) {
  Cluster cluster(1);
  cluster.StartAll();
  ASSERT_NE(cluster.WaitForLeader(), 0);
  cluster.Pause(1);
  const std::string folder = cluster.directory() + "/backups";
  std::filesystem::create_directory(folder);
  WriteFile(folder + "/saved", "earlier");
  const auto before = Snapshot(folder);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    Process fila;
    fila.Start(FilaCommand(cluster, {"cluster", "snapshot", folder + "/saved"}), "/dev/null", "/dev/null");
    ASSERT_TRUE(WaitUntil(kPatience, [&] {
      std::error_code error;
      for (const auto& file : std::filesystem::directory_iterator(absl::StrCat("/proc/", fila.pid(), "/fd"), error)) {
        if (std::filesystem::read_symlink(file, error).string().starts_with(folder)) return true;
      }
      return false;
    }));
    fila.Signal(signal);
    EXPECT_EQ(fila.Wait(kPatience), 128 + signal);
    EXPECT_EQ(Snapshot(folder), before);
  }
}

TEST(Snapshot, ARefusedRestoreShowsInTheStatusAndInReadiness) {
  Cluster cluster(1);
  cluster.StartAll();
  Fila(cluster, {"enqueue", "x"});
  const auto restart = [&](const std::string& file) {
    EXPECT_EQ(cluster.Terminate(1), 0);
    cluster.set_flags({"--restore", cluster.directory() + file});
  };
  const auto expect_refusal = [&] {
    cluster.StartAll();
    EXPECT_TRUE(WaitSparinglyUntil(
        kPatience, [&] { return Fila(cluster, {"status"}).out.find("not restored") != std::string::npos; }));
    EXPECT_THAT(Fila(cluster, {"health", "--ready"}).out, HasSubstr("not ready"));
  };
  ASSERT_EQ(SaveInShell(cluster, "fila cluster snapshot first && fila cluster snapshot second").exit_code, 0);
  restart("/first");
  expect_refusal();

  restart("/first");
  std::filesystem::remove_all(cluster.data_dir(1));
  cluster.StartAll();
  EXPECT_TRUE(WaitSparinglyUntil(kPatience, [&] { return Fila(cluster, {"health", "--ready"}).exit_code == 0; }));
  restart("/second");
  expect_refusal();
}

}  // namespace
}  // namespace fila::testing
