// Runs the background jobs of real nodes against each other. Gates (job_gate.h) hold each job in the middle of its work
// until all have begun, so they overlap by construction: a test fails if a job never comes to its gate.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <iostream>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/store/snapshot_file.h"
#include "tests/chaos/disk_cluster.h"
#include "tests/chaos/fragile_cluster.h"
#include "tests/chaos/job_gate.h"
#include "tests/chaos/options.h"
#include "tests/chaos/store_files.h"

namespace fila::chaos {
namespace {

using ::testing::AnyOf;
using ::testing::ElementsAre;

constexpr size_t kMiB = size_t{1} << 20;
constexpr int kLargeTasks = 8;
constexpr int kNodes[] = {1, 2, 3};
constexpr int kFollowers[] = {1, 2};
constexpr int kLeader = 3;
constexpr auto kSame = v1::REPLICA_CONDITION_SAME;

struct Backup {
  testing::CallStatus status;
  uint64_t tasks = 0;
  std::string bytes;
};

struct Comparison {
  testing::CallStatus status;
  std::vector<v1::ReplicaCondition> conditions;
};

void BePatient(grpc::ClientContext* context) { context->set_deadline(absl::ToChronoTime(absl::Now() + 2 * kPatience)); }

Backup TakeBackup(const std::shared_ptr<grpc::Channel>& node, const v1::CreateSnapshotRequest& request) {
  Backup backup;
  // An earlier backup counts towards the node's limit of two until a moment after its end.
  WaitUntil(kPatience, [&] {
    grpc::ClientContext context;
    BePatient(&context);
    const auto stream = v1::ClusterService::NewStub(node)->CreateSnapshot(&context, request);
    for (v1::CreateSnapshotResponse part; stream->Read(&part);) {
      backup.tasks += part.tasks();
      backup.bytes += part.data();
    }
    backup.status = testing::ToCallStatus(stream->Finish());
    return !absl::StrContains(backup.status.message, "already sending two");
  });
  return backup;
}

Comparison Compare(const std::shared_ptr<grpc::Channel>& node, const v1::VerifyReplicasRequest& request) {
  grpc::ClientContext context;
  BePatient(&context);
  v1::VerifyReplicasResponse response;
  Comparison comparison;
  comparison.status =
      testing::ToCallStatus(v1::ClusterService::NewStub(node)->VerifyReplicas(&context, request, &response));
  for (const v1::ReplicaState& replica : response.replicas()) comparison.conditions.push_back(replica.condition());
  return comparison;
}

class Jobs : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(
        WaitUntil(kPatience, [&] { return cluster_.WhyNotHealthy().empty() && nodes_.WaitForLeader() == kLeader; }));
  }
  void TearDown() override {
    OpenAll();
    EXPECT_EQ(cluster_.Heal(), "");
    EXPECT_EQ(cluster_.AlarmsInLogs(), "");
  }

  std::string PathOf(int id, const char* gate) const { return nodes_.data_dir(id) + gate; }
  void Close(const char* gate) {
    for (const int id : kNodes) testing::WriteFile(closed_.emplace_back(PathOf(id, gate)), "");
  }
  void AwaitAt(int id, const char* gate, size_t threads) {
    ASSERT_TRUE(WaitUntil(kPatience, [&] { return testing::ReadFile(PathOf(id, gate)).size() >= threads; }))
        << "fewer than " << threads << " threads came to " << PathOf(id, gate);
  }
  void AwaitEverywhere(const char* gate, size_t threads) {
    for (const int id : kNodes) ASSERT_NO_FATAL_FAILURE(AwaitAt(id, gate, threads));
  }
  void OpenAll() {
    for (const std::string& gate : std::exchange(closed_, {})) std::filesystem::remove(gate);
  }
  bool Logs(int id, const std::string& event) {
    return WaitUntil(kPatience, [&] { return absl::StrContains(nodes_.log(id), event); });
  }

  // Adds the tasks "0", "1" and so on. Returns once every node has applied them.
  void Fill(const std::string& queue, int tasks, size_t bytes) {
    for (int i = 0; i < tasks; ++i) {
      const std::string id = absl::StrCat(i);
      ASSERT_TRUE(
          WaitUntil(kPatience, [&] { return nodes_.api(kLeader).Enqueue(queue, id, PayloadOf(id, bytes)).ok(); }));
    }
    tasks_ += static_cast<uint64_t>(tasks);
    for (const int id : kNodes) ASSERT_EQ(ReadyAt(id, queue), static_cast<uint64_t>(tasks));
  }
  uint64_t ReadyAt(int id, const std::string& queue) {
    v1::GetQueueStatsResponse stats;
    EXPECT_TRUE(WaitUntil(kPatience, [&] { return nodes_.api(id).Stats(queue, &stats).ok(); })) << "node " << id;
    return stats.ready();
  }
  // Gives the stores something new to write.
  void Change() { Fill(absl::StrCat("small-", tasks_), 1, 1); }
  void FillDisks(const std::string& queue) {
    ASSERT_NO_FATAL_FAILURE(Fill(queue, kLargeTasks, kMiB));
    BeginBackups();
    ExpectWholeBackups();
  }
  uint64_t CommitAt(int id) {
    v1::GetClusterStatusResponse status;
    nodes_.api(id).Status(&status);
    return status.commit_index();
  }

  // On each node, one of either kind.
  void BeginBackups() {
    for (const int id : kNodes) {
      for (const bool local : {false, true}) {
        v1::CreateSnapshotRequest request;
        request.set_local(local);
        backups_.emplace(id, std::async(std::launch::async, TakeBackup, nodes_.api(id).channel(), request));
      }
    }
  }
  // Returns once every node has the entry that begins the comparison.
  void BeginComparison(int at, const v1::VerifyReplicasRequest& request = {}) {
    const uint64_t before = CommitAt(kLeader);
    comparisons_.push_back(std::async(std::launch::async, Compare, nodes_.api(at).channel(), request));
    for (const int id : kNodes) ASSERT_TRUE(WaitUntil(kPatience, [&] { return CommitAt(id) > before; }));
  }
  // One from each node. The digests for the first are held, and the others wait behind them.
  void HoldComparisons(const v1::VerifyReplicasRequest& request) {
    Close(kDigestGate);
    for (const int at : kNodes) {
      ASSERT_NO_FATAL_FAILURE(BeginComparison(at, request));
      ASSERT_NO_FATAL_FAILURE(AwaitEverywhere(kDigestGate, 1));
      ASSERT_NO_FATAL_FAILURE(Change());
    }
  }

  void ExpectWhole(const Backup& backup) {
    ASSERT_TRUE(backup.status.ok()) << backup.status;
    EXPECT_EQ(backup.tasks, tasks_);
    const std::string path = nodes_.directory() + "/backup";
    testing::WriteFile(path, backup.bytes);
    const auto file = store::SnapshotFile::Open(path);
    ASSERT_TRUE(file.ok()) << file.status();
    absl::StatusOr<std::string> rows = (*file)->Next();
    while (rows.ok() && !rows->empty()) rows = (*file)->Next();
    EXPECT_TRUE(rows.ok()) << rows.status();
  }
  void ExpectWholeBackups() {
    for (auto& [id, running] : std::exchange(backups_, {})) ExpectWhole(running.get());
  }
  static void ExpectAllSame(const Comparison& comparison) {
    ASSERT_TRUE(comparison.status.ok()) << comparison.status;
    EXPECT_THAT(comparison.conditions, ElementsAre(kSame, kSame, kSame));
  }

  testing::CallStatus ReadLocally(int id, int task, std::string* payload) {
    grpc::ClientContext context;
    BePatient(&context);
    v1::GetTaskRequest request;
    request.set_queue("kept");
    request.set_task_id(absl::StrCat(task));
    request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
    v1::GetTaskResponse response;
    const grpc::Status status =
        v1::AdminService::NewStub(nodes_.api(id).channel())->GetTask(&context, request, &response);
    *payload = response.payload();
    return testing::ToCallStatus(status);
  }
  // The node finds its first payload damaged, and asks for a copy. The jobs that are held will find intact files.
  void MakeCopyNeeded(int id) {
    std::vector<std::string> flipped;
    for (const auto& file : std::filesystem::directory_iterator(nodes_.data_dir(id) + "/store")) {
      if (file.path().extension() == ".sst" && FlipByte(file.path(), kMiB / 2)) flipped.push_back(file.path());
    }
    std::string payload;
    ASSERT_EQ(ReadLocally(id, 0, &payload).reason, "READ_FAILED");
    for (const std::string& path : flipped) FlipByte(path, kMiB / 2);
  }

  // Adds all other jobs to the one that is held already: on each node three comparisons and two backups. The leader
  // also sends two copies, and each follower receives one.
  void HoldTheOtherJobs() {
    v1::VerifyReplicasRequest repair;
    repair.set_repair(true);
    ASSERT_NO_FATAL_FAILURE(HoldComparisons(repair));
    Close(kSendGate);
    BeginBackups();
    ASSERT_NO_FATAL_FAILURE(AwaitEverywhere(kSendGate, 2));
    for (const int id : kFollowers) ASSERT_NO_FATAL_FAILURE(MakeCopyNeeded(id));
    ASSERT_NO_FATAL_FAILURE(AwaitAt(kLeader, kSendGate, 4));
  }
  // The copies arrive first, so the followers must replace a store that all their jobs still use.
  void LetTheJobsGoOn() {
    std::filesystem::remove(PathOf(kLeader, kSendGate));
    for (const int id : kFollowers) ASSERT_TRUE(Logs(id, "state_copied")) << "node " << id;
    std::cout << "seed " << options().seed << std::endl;
    std::shuffle(closed_.begin(), closed_.end(), std::mt19937_64(options().seed));
    for (const std::string& gate : std::exchange(closed_, {})) {
      std::filesystem::remove(gate);
      EXPECT_TRUE(WaitUntil(kPatience, [&] { return nodes_.api(kLeader).Enqueue("meanwhile", gate, "").ok(); }));
    }
  }
  void ExpectTheJobsToEndWell() {
    for (auto& [id, running] : backups_) {
      const Backup backup = running.get();
      const bool cut_off =
          id != kLeader && backup.status.reason == "READ_FAILED" && Logs(id, "replacing its own state");
      if (!cut_off) ExpectWhole(backup);
    }
    for (auto& running : comparisons_) {
      const Comparison comparison = running.get();
      ASSERT_TRUE(comparison.status.ok()) << comparison.status;
      const auto repaired = AnyOf(kSame, v1::REPLICA_CONDITION_REPAIRED);
      EXPECT_THAT(comparison.conditions, ElementsAre(repaired, repaired, kSame));
    }
    for (const int id : kFollowers) ASSERT_TRUE(Logs(id, "state_installed")) << "node " << id;
    ExpectAllSame(Compare(nodes_.api(kLeader).channel(), {}));
    for (const int id : kNodes) {
      for (int task = 0; task < kLargeTasks; ++task) {
        std::string payload;
        ASSERT_TRUE(ReadLocally(id, task, &payload).ok());
        EXPECT_TRUE(payload == PayloadOf(absl::StrCat(task), kMiB)) << "task " << task << " at node " << id;
      }
    }
  }
  void RunAllOtherJobsAgainst(const char* gate) {
    ASSERT_NO_FATAL_FAILURE(AwaitEverywhere(gate, 1));
    ASSERT_NO_FATAL_FAILURE(HoldTheOtherJobs());
    ASSERT_NO_FATAL_FAILURE(LetTheJobsGoOn());
    ExpectTheJobsToEndWell();
  }

  FragileCluster cluster_{3, LinkKind::kProxies, options().filad};
  testing::Cluster& nodes_ = cluster_.nodes();
  std::vector<std::string> closed_;
  uint64_t tasks_ = 0;
  std::multimap<int, std::future<Backup>> backups_;  // by node
  std::vector<std::future<Comparison>> comparisons_;
};

// A node checks files and frees space on one thread, so these two never meet each other or themselves. But each
// comparison checks all files too.
TEST_F(Jobs, AllRunWhileFilesAreChecked) {
  Close(kFileCheckGate);
  ASSERT_NO_FATAL_FAILURE(FillDisks("kept"));
  RunAllOtherJobsAgainst(kFileCheckGate);
}

TEST_F(Jobs, AllRunWhileSpaceIsFreed) {
  ASSERT_NO_FATAL_FAILURE(FillDisks("kept"));
  ASSERT_NO_FATAL_FAILURE(FillDisks("purged"));
  Close(kCompactionGate);
  grpc::ClientContext context;
  BePatient(&context);
  v1::PurgeQueueRequest purge;
  purge.set_queue("purged");
  v1::PurgeQueueResponse purged;
  ASSERT_TRUE(v1::AdminService::NewStub(nodes_.api(kLeader).channel())->PurgeQueue(&context, purge, &purged).ok());
  tasks_ -= kLargeTasks;
  ASSERT_NO_FATAL_FAILURE(RunAllOtherJobsAgainst(kCompactionGate));
  const std::string store = nodes_.data_dir(kLeader) + "/store";
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return BytesIn(store) < (kLargeTasks + 2) * kMiB; })) << BytesIn(store);
}

TEST_F(Jobs, EachOfSeveralComparisonsHearsFromAllNodes) {
  ASSERT_NO_FATAL_FAILURE(FillDisks("kept"));
  ASSERT_NO_FATAL_FAILURE(HoldComparisons({}));
  OpenAll();
  for (auto& running : comparisons_) ExpectAllSame(running.get());
  for (const int id : kNodes) EXPECT_FALSE(absl::StrContains(nodes_.log(id), "view_failed")) << nodes_.log(id);
}

// One backup writes the buffer, while the other one and the comparison wait to write the next. Chance decides which of
// them comes first, on each node and in each round.
TEST_F(Jobs, BackupsAndAComparisonWaitForTheSameWrite) {
  for (int round = 0; round < 8 && !HasFailure(); ++round) {
    ASSERT_NO_FATAL_FAILURE(Change());
    Close(kSpillGate);
    BeginBackups();
    ASSERT_NO_FATAL_FAILURE(AwaitEverywhere(kSpillGate, 1));
    ASSERT_NO_FATAL_FAILURE(BeginComparison(kLeader));
    OpenAll();
    ExpectWholeBackups();
    for (auto& running : std::exchange(comparisons_, {})) ExpectAllSame(running.get());
  }
}

}  // namespace
}  // namespace fila::chaos
