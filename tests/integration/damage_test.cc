// Bytes on a node's disk are damaged. If the identity of a damaged entry is still readable, the node gets the entry
// from a peer. Otherwise it refuses to start, and changes nothing.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/journal/format.h"
#include "server/journal/journal.h"
#include "tests/integration/cluster.h"

namespace fila::testing {
namespace {

using ::testing::HasSubstr;

constexpr char kMarker[] = "a payload that nobody else has";
constexpr size_t kAround = 256;  // reaches both copies of a small entry's identity

// The segments of a node's journal that contain the marker.
std::vector<std::string> SegmentsWithMarker(const std::string& data_dir, const std::string& marker = kMarker) {
  std::vector<std::string> found;
  for (const auto& entry : std::filesystem::directory_iterator(data_dir + "/journal")) {
    const std::string path = entry.path().string();
    if (ReadWithoutFinalZeros(path).find(marker) != std::string::npos) found.push_back(path);
  }
  return found;
}

// Overwrites the marker in the node's journal, and `around` bytes on each side of it. Leaves all other bytes alone,
// because the node may be reading or writing them.
void DamageMarker(const std::string& data_dir, size_t around) {
  const std::vector<std::string> segments = SegmentsWithMarker(data_dir);
  ASSERT_EQ(segments.size(), 1u);
  std::fstream file(segments[0], std::ios::binary | std::ios::in | std::ios::out);
  file.seekp(static_cast<std::streamoff>(ReadWithoutFinalZeros(segments[0]).find(kMarker) - around));
  ASSERT_TRUE(file << std::string(sizeof(kMarker) - 1 + 2 * around, '\xaa') << std::flush);
}

// Enqueues one task with the marker, one before it and one after it. Then kills all nodes.
void EnqueueTasksAndKillAll(Cluster* cluster) {
  cluster->StartAll();
  ASSERT_NE(cluster->WaitForLeader(), 0);
  const std::pair<const char*, std::string> tasks[] = {
      {"before", std::string(2000, 'b')}, {"marked", kMarker}, {"after", std::string(2000, 'a')}};
  for (const auto& task : tasks) {
    ASSERT_TRUE(cluster->api(1).Enqueue("", task.first, task.second).ok());
    // A node that lags would write two tasks into one frame, whose tables are then far from the marker.
    for (int id = 1; id <= cluster->size(); ++id) {
      const std::string segment = cluster->data_dir(id) + "/journal/0000000001.seg";
      const auto written = [&] { return ReadWithoutFinalZeros(segment).find(task.second) != std::string::npos; };
      ASSERT_TRUE(WaitUntil(kPatience, written));
    }
  }
  cluster->KillAll();
}

// Checks that the node refuses to start, names `where`, and changes nothing.
void ExpectRefused(Cluster* cluster, int id, const std::string& where) {
  const auto before = Snapshot(cluster->data_dir(id));
  const RunResult result = RunProgram(cluster->CommandOf(id));
  EXPECT_EQ(result.exit_code, 2) << result.error;
  EXPECT_THAT(result.error, HasSubstr(where));
  EXPECT_EQ(std::count(result.error.begin(), result.error.end(), '\n'), 1) << result.error;
  EXPECT_EQ(Snapshot(cluster->data_dir(id)), before);
}

// Checks that the node delivers all three tasks.
void ExpectAllTasks(Api& api) {
  std::vector<v1::LeasedTask> tasks;
  const CallStatus status = api.Dequeue(Ask("", 10, absl::Seconds(5)), &tasks, kPatience);
  ASSERT_TRUE(status.ok()) << status;
  ASSERT_EQ(tasks.size(), 3u);
  EXPECT_EQ(tasks[1].payload(), kMarker);
}

TEST(Damage, ADamagedEntryIsRepairedFromAPeer) {
  Cluster cluster(3);
  EnqueueTasksAndKillAll(&cluster);
  DamageMarker(cluster.data_dir(1), 0);
  cluster.StartAll();
  ASSERT_NE(cluster.WaitForLeader(), 0);
  const auto repaired = [&] { return !SegmentsWithMarker(cluster.data_dir(1)).empty(); };
  EXPECT_TRUE(WaitSparinglyUntil(kPatience, repaired)) << "it is in the journal again";
  EXPECT_THAT(cluster.log(1), HasSubstr("journal_entry_faulty"));
  ExpectAllTasks(cluster.api(1));
}

TEST(Damage, TheNextLeaderRepairsAnEntryFromAPeer) {
  Cluster cluster(3);
  EnqueueTasksAndKillAll(&cluster);
  DamageMarker(cluster.data_dir(3), 0);
  cluster.StartAll();
  ASSERT_NE(cluster.WaitForLeader(), 0);
  const auto repaired = [&] { return !SegmentsWithMarker(cluster.data_dir(3)).empty(); };
  EXPECT_TRUE(WaitSparinglyUntil(kPatience, repaired)) << "it is in the journal again";
  ExpectAllTasks(cluster.api(3));
}

// As if power had failed while the node was syncing one more entry: its identity reached the disk, but a part of its
// body did not.
void WriteTornEntry(const std::string& data_dir) {
  constexpr size_t kBodyBytes = 4096;
  RecoveredLog log;
  absl::StatusOr<std::unique_ptr<journal::Journal>> journal = journal::Journal::Open({.directory = data_dir}, &log);
  ASSERT_TRUE(journal.ok()) << journal.status();
  (*journal)->Start({.synced = [](uint64_t) {}, .failed = [](const absl::Status& why) { ADD_FAILURE() << why; }});
  const EntryHeader header{.index = log.last_index + 1, .epoch = log.accepted, .previous_hash = log.last_hash};
  (*journal)->Append(
      {{.position = 1, .record = AppendEntry{.entry = MakeEntry(header, std::string(kBodyBytes, 't'))}}});
  (*journal)->Stop();
  const std::vector<std::string> segments = SegmentsWithMarker(data_dir, std::string(kBodyBytes, 't'));
  ASSERT_EQ(segments.size(), 1u);
  const size_t body = ReadWithoutFinalZeros(segments[0]).find(std::string(kBodyBytes, 't'));
  std::fstream file(segments[0], std::ios::binary | std::ios::in | std::ios::out);
  file.seekp(static_cast<std::streamoff>((body / journal::kSectorBytes + 2) * journal::kSectorBytes));
  ASSERT_TRUE(file << std::string(journal::kSectorBytes, '\0') << std::flush);
}

TEST(Damage, AfterAPowerFailureOfAllNodesDuringAWriteTheyFindALeader) {
  Cluster cluster(3);
  EnqueueTasksAndKillAll(&cluster);
  for (int id = 1; id <= cluster.size(); ++id) WriteTornEntry(cluster.data_dir(id));
  cluster.StartAll();
  ASSERT_NE(cluster.WaitForLeader(), 0);
  ExpectAllTasks(cluster.api(1));
}

TEST(Damage, ARunningLeaderRepairsADamagedEntry) {
  Cluster cluster(3);
  cluster.StartAll();
  ASSERT_NE(cluster.WaitForLeader(), 0);
  cluster.Kill(1);
  ASSERT_TRUE(cluster.api(2).Enqueue("", "before", std::string(2000, 'b')).ok());
  ASSERT_TRUE(cluster.api(2).Enqueue("", "marked", kMarker).ok());
  ASSERT_TRUE(cluster.api(2).Enqueue("", "after", std::string(2000, 'a')).ok());
  cluster.KillAll();
  cluster.Start(2);
  cluster.Start(3);
  // Node 2 may lead first, but then hands over, and never reads its damaged entry.
  const int leader = 3;
  ASSERT_TRUE(WaitUntil(kPatience, [&] { return cluster.WaitForLeader() == leader; }));
  DamageMarker(cluster.data_dir(leader), 0);
  cluster.Start(1);  // to send it the missing entries, the leader must read its disk
  // If node 1 asks again before node 2 has sent the entry, it gets a copy of the task state. Then nobody needs it.
  const auto repaired_or_copied = [&] {
    return !SegmentsWithMarker(cluster.data_dir(leader)).empty() ||
           cluster.log(1).find("state_installed") != std::string::npos;
  };
  EXPECT_TRUE(WaitSparinglyUntil(kPatience, repaired_or_copied));
  const auto caught_up = [&] {
    v1::GetClusterStatusResponse ours, leaders;
    return cluster.api(leader).Status(&leaders).ok() && cluster.api(1).Status(&ours).ok() &&
           ours.commit_index() >= leaders.commit_index();
  };
  EXPECT_TRUE(WaitUntil(kPatience, caught_up));
  EXPECT_TRUE(cluster.process(leader).running());
  ExpectAllTasks(cluster.api(1));
}

TEST(Damage, AClusterOfOneCannotRepairAnEntry) {
  Cluster cluster(1);
  EnqueueTasksAndKillAll(&cluster);
  DamageMarker(cluster.data_dir(1), 0);
  ExpectRefused(&cluster, 1, cluster.data_dir(1));
}

TEST(Damage, AnUnreadableIdentityIsNotGuessed) {
  Cluster cluster(3);
  EnqueueTasksAndKillAll(&cluster);
  DamageMarker(cluster.data_dir(1), kAround);
  ExpectRefused(&cluster, 1, "journal/");
}

TEST(Damage, BothCopiesOfTheMetadata) {
  Cluster cluster(3);
  EnqueueTasksAndKillAll(&cluster);
  const std::string path = cluster.data_dir(1) + "/metadata";
  WriteFile(path, std::string(ReadFile(path).size(), '\xaa'));
  ExpectRefused(&cluster, 1, path);
}

TEST(Damage, OneCopyOfTheMetadataIsEnough) {
  Cluster cluster(1);
  EnqueueTasksAndKillAll(&cluster);
  const std::string path = cluster.data_dir(1) + "/metadata";
  for (const bool second : {false, true}) {
    std::string bytes = ReadFile(path);
    const size_t half = bytes.size() / 2;
    std::fill_n(bytes.begin() + static_cast<std::ptrdiff_t>(second ? half : 0), half, '\xaa');
    WriteFile(path, bytes);
    cluster.StartAll();
    ASSERT_EQ(cluster.WaitForLeader(), 1);
    EXPECT_TRUE(cluster.api(1).Enqueue("", "more", "payload").ok());
    cluster.KillAll();
  }
}

TEST(Damage, AJournalWithoutItsMetadata) {
  Cluster cluster(1);
  EnqueueTasksAndKillAll(&cluster);
  std::filesystem::remove(cluster.data_dir(1) + "/metadata");
  ExpectRefused(&cluster, 1, cluster.data_dir(1));
}

TEST(Damage, AJournalOfANewerFormatIsRefusedByName) {
  Cluster cluster(1);
  EnqueueTasksAndKillAll(&cluster);
  const std::vector<std::string> segments = SegmentsWithMarker(cluster.data_dir(1));
  ASSERT_EQ(segments.size(), 1u);
  std::string bytes = ReadFile(segments[0]);
  std::optional<journal::SegmentHeader> header = journal::DecodeSegmentHeader(bytes);
  ASSERT_TRUE(header.has_value());
  ++header->format_version;
  const std::string newer = journal::EncodeSegmentHeader(*header);
  bytes.replace(0, newer.size(), newer);
  WriteFile(segments[0], bytes);
  ExpectRefused(&cluster, 1, "format");
}

}  // namespace
}  // namespace fila::testing
