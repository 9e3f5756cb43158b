// Real filad processes start on the data of the first release.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mount.h>

#include <csignal>
#include <filesystem>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/integration/cluster.h"
#include "tests/releases/migration/old_data.h"

namespace fila::testing {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

void GiveOldData(const std::string& name, Cluster* cluster) {
  for (int id = 1; id <= 3; ++id) CopyOldData(absl::StrCat(name, "/", id), cluster->data_dir(id));
}

// A node that is still catching up may not answer. One that differs is a failure at once.
void ExpectAllSame(Cluster* cluster) {
  ASSERT_NE(cluster->WaitForLeader(), 0);
  RunResult verified;
  WaitUntil(4 * kPatience, [&] {
    verified = Fila(*cluster, {"cluster", "verify"});
    // With a majority that has not started yet, the first node "differs" too.
    return verified.exit_code == 0 ||
           (absl::StrContains(verified.out, "differs") && !absl::StrContains(verified.out, "too few nodes"));
  });
  EXPECT_EQ(verified.out, "node 1: same\nnode 2: same\nnode 3: same\n") << verified.error;
}

// make_data.py adds 10 such tasks before any node flushes, and 10 right before it kills the nodes.
void ExpectKeptTasks(int count, Cluster* cluster) {
  std::vector<v1::LeasedTask> tasks;
  v1::DequeueRequest request = Ask("kept", 100, absl::Seconds(1));
  request.set_worker_id("test");
  request.set_request_id("once");
  WaitUntil(kPatience, [&] { return cluster->api(1).Dequeue(request, &tasks).ok() && !tasks.empty(); });
  ASSERT_EQ(tasks.size(), count);
  for (int i = 0; i < count; ++i) {
    EXPECT_EQ(tasks[i].task_id(), absl::StrCat("kept-", i));
    EXPECT_EQ(tasks[i].payload(), absl::StrCat("payload ", i));
  }
}

TEST(MigrationOnNodes, NodesThatFlushedAtDifferentIndexesAgree) {
  Cluster cluster(3);
  GiveOldData("busy", &cluster);
  cluster.StartAll();
  ExpectAllSame(&cluster);
  ExpectKeptTasks(20, &cluster);
  EXPECT_THAT(cluster.log(1), HasSubstr("migration_progress part=store from=1"));
  EXPECT_THAT(cluster.log(1), HasSubstr("migration_done"));
}

TEST(MigrationOnNodes, ANodeThatAppliesTheWholeOldLogAgreesToo) {
  for (const char* name : {"busy", "empty"}) {
    SCOPED_TRACE(name);
    Cluster cluster(3);
    GiveOldData(name, &cluster);
    fs::remove_all(cluster.data_dir(1) + "/store");
    cluster.StartAll();
    ExpectAllSame(&cluster);
  }
}

// Kills a start of node 1 as soon as its migration has made `stage`. Some stages last for less than a millisecond, so
// this does not pause. If it misses one, the kill comes later.
void KillAt(const std::string& stage, Cluster* cluster) {
  const size_t logged = cluster->log(1).size();
  cluster->Start(1);
  const absl::Time end = absl::Now() + kPatience;
  while (!fs::exists(cluster->data_dir(1) + "/migration/" + stage) &&
         cluster->log(1).find("migration_done", logged) == std::string::npos) {
    ASSERT_LT(absl::Now(), end) << cluster->log(1);
  }
  cluster->Kill(1);
}

TEST(MigrationOnNodes, SurvivesAKillAtEveryStage) {
  Cluster cluster(3);
  GiveOldData("busy", &cluster);
  ASSERT_EQ(OpenAsNode(cluster.data_dir(1), 1), absl::OkStatus());
  const Rows rows = RowsOf(cluster.data_dir(1) + "/store");
  const Rows segments = Fingerprint(cluster.data_dir(1) + "/journal");
  for (const char* stage : {"new/store", "new/store/CURRENT", "new/journal", "new/metadata", "old", "old/metadata",
                            "old/store", "old/journal"}) {
    SCOPED_TRACE(stage);
    CopyOldData("busy/1", cluster.data_dir(1));
    ASSERT_NO_FATAL_FAILURE(KillAt(stage, &cluster));
    ASSERT_EQ(OpenAsNode(cluster.data_dir(1), 1), absl::OkStatus());
    EXPECT_TRUE(RowsOf(cluster.data_dir(1) + "/store") == rows);
    EXPECT_EQ(Fingerprint(cluster.data_dir(1) + "/journal")["0000000001.seg"], segments.at("0000000001.seg"));
  }
  CopyOldData("busy/1", cluster.data_dir(1));
  ASSERT_NO_FATAL_FAILURE(KillAt("old/metadata", &cluster));
  cluster.StartAll();
  ExpectAllSame(&cluster);
  ExpectKeptTasks(20, &cluster);
}

TEST(MigrationOnNodes, AFullDiskLeavesTheOldDataAndSaysHowMuchIsNeeded) {
  Cluster cluster(3);
  GiveOldData("busy", &cluster);
  const std::string disk = cluster.data_dir(1);
  if (mount("none", disk.c_str(), "tmpfs", 0, "size=10m") != 0) GTEST_SKIP() << "no permission to mount a small disk";
  const absl::Cleanup unmount = [&] { umount2(disk.c_str(), MNT_DETACH); };
  fs::copy(OldData("busy/1"), disk, fs::copy_options::recursive);
  const auto leave_free = [&](uint64_t kib) {
    const fs::space_info space = fs::space(disk);
    const std::string size = absl::StrCat("size=", space.capacity - space.free + (kib << 10U));
    ASSERT_EQ(mount("none", disk.c_str(), "tmpfs", MS_REMOUNT, size.c_str()), 0);
  };
  // The first two are too little for the store, and the last one for the journal.
  for (const uint64_t kib : {0, 4096, 8200}) {
    leave_free(kib);
    const RunResult run = RunProgram(cluster.CommandOf(1), kPatience);
    EXPECT_EQ(run.exit_code, 1) << kib;
    EXPECT_THAT(run.out + run.error, HasSubstr("MiB of free disk space"));
    EXPECT_EQ(Fingerprint(disk), Fingerprint(OldData("busy/1")));
  }
  leave_free(uint64_t{2} << 20U);
  cluster.StartAll();
  ExpectAllSame(&cluster);
  ExpectKeptTasks(20, &cluster);
  cluster.KillAll();
}

TEST(MigrationOnNodes, AnOldBackupIsRestored) {
  Cluster cluster(3);
  const std::string backup = cluster.directory() + "/backup";
  WriteBackup(OldData("flushed/12"), 1, backup);
  cluster.set_flags({"--restore", backup});
  cluster.StartAll();
  ExpectKeptTasks(10, &cluster);
  ExpectAllSame(&cluster);
  EXPECT_THAT(cluster.log(1), HasSubstr("migration_done of=backup"));
  EXPECT_FALSE(fs::exists(cluster.data_dir(1) + "/migration"));
}

TEST(MigrationOnNodes, ABackupOfAnUnknownFormatIsRefusedBeforeAnythingIsWritten) {
  Cluster cluster(1);
  const std::string backup = cluster.directory() + "/backup";
  cluster.set_flags({"--restore", backup});
  for (const uint64_t format : {3, 99}) {
    WriteBackup(OldData("flushed/1"), format, backup);
    const RunResult run = RunProgram(cluster.CommandOf(1), kPatience);
    EXPECT_EQ(run.exit_code, 2);
    EXPECT_THAT(run.error, HasSubstr(absl::StrCat(backup, " has format ", format)));
    EXPECT_FALSE(fs::exists(cluster.data_dir(1) + "/metadata"));
  }
}

TEST(MigrationOnNodes, InspectSaysWhatToDoWithOldData) {
  const TempFolder folder;
  CopyOldData("busy/1", folder / "node");
  const std::vector<std::string> inspect{BinaryDirectory() + "/fila", "inspect", "--data-dir", folder / "node"};
  EXPECT_THAT(RunProgram(inspect).error, HasSubstr("filad on the directory or on a copy of it"));
  EXPECT_EQ(Fingerprint(folder / "node"), Fingerprint(OldData("busy/1")));
  ASSERT_EQ(OpenAsNode(folder / "node", 1), absl::OkStatus());
  EXPECT_THAT(RunProgram(inspect).out, HasSubstr("kept-9"));
}

}  // namespace
}  // namespace fila::testing
