// Clusters in which some nodes run the last release and some this build. upgrade_test.sh builds what these tests need,
// and passes its folders in the environment.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <iostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/queue/apply_version.h"
#include "server/store/format_version.h"
#include "tests/chaos/clients.h"
#include "tests/chaos/ledger.h"
#include "tests/integration/cluster.h"
#include "tests/releases/library_load.h"
#include "tests/releases/mixed_cluster.h"

namespace fila::testing {
namespace {

using ::testing::HasSubstr;

constexpr size_t kTasksPerStep = 30;

// All loads together: the chaos test's clients with their checker, and our three libraries.
class Loads {
 public:
  explicit Loads(const Cluster& cluster)
      : cluster_(cluster),
        clients_(cluster, &ledger_, /*seed=*/1),
        cpp_(cluster),
        python_(cluster, {.language = "python",
                          .producer = {Setting("PYTHON_EXAMPLES") + "/producer.py"},
                          .worker = {Setting("PYTHON_EXAMPLES") + "/worker.py"}}),
        go_(cluster, {.language = "go",
                      .producer = {Setting("GO_EXAMPLES") + "/producer"},
                      .worker = {Setting("GO_EXAMPLES") + "/worker", "go"}}),
        workflows_(cluster, Setting("WORKFLOW_LOAD")) {}

  // Waits until every producer and worker has got further.
  bool WaitForProgress() const {
    const std::vector<size_t> before = Counts();
    if (!workflows_.WaitForStory()) return false;
    return WaitUntil(2 * kPatience, [&] {
      return std::ranges::equal(before, Counts(), [](size_t then, size_t now) { return now >= then + kTasksPerStep; });
    });
  }

  void Finish() {
    workflows_.Finish();
    clients_.Stop();
    python_.StopProducer();
    go_.StopProducer();
    cpp_.Finish();
    // The examples share a queue.
    std::set<std::string> missing = python_.Enqueued();
    missing.merge(go_.Enqueued());
    std::cout << cpp_.done() << " tasks from C++, " << missing.size() << " from Python and Go\n";
    WaitUntil(2 * kPatience, [&] {
      for (const ExampleLoad* load : {&python_, &go_}) {
        for (const std::string& id : load->Handled()) missing.erase(id);
      }
      return missing.empty();
    });
    EXPECT_THAT(missing, ::testing::IsEmpty());
    python_.StopWorker();
    go_.StopWorker();

    const bool drained = chaos::DrainAll(cluster_, &ledger_);
    EXPECT_TRUE(drained);
    ledger_.Close(drained ? chaos::Drain::kCompleted : chaos::Drain::kNotDone);
    std::cout << ledger_.Summary();
    EXPECT_THAT(ledger_.broken(), ::testing::IsEmpty());
  }

 private:
  std::vector<size_t> Counts() const {
    return {cpp_.done(), python_.Enqueued().size(), python_.Handled().size(), go_.Enqueued().size(),
            go_.Handled().size()};
  }

  const Cluster& cluster_;
  chaos::Ledger ledger_;
  chaos::Clients clients_;
  CppLoad cpp_;
  ExampleLoad python_;
  ExampleLoad go_;
  WorkflowLoad workflows_;
};

// Each replaced node also leads for a while, so that both builds lead followers of both builds.
void Roll(MixedCluster* cluster, const Loads& loads, const Build& build, const std::vector<int>& ids) {
  for (const int id : ids) {
    SCOPED_TRACE(absl::StrCat("node ", id, " to ", build.filad));
    cluster->Replace(id, build);
    ASSERT_TRUE(cluster->WaitUntilWhole());
    ASSERT_TRUE(loads.WaitForProgress());
    ASSERT_TRUE(cluster->MakeLeader(id));
    ASSERT_TRUE(loads.WaitForProgress());
    cluster->ExpectVersions();
    cluster->ExpectSameStates();
  }
}

// Once the last node is upgraded, new rules give the store a new format. Without any, the release can still return.
void ExpectTheReleaseToRefuseOnlyANewFormat(MixedCluster* cluster) {
  cluster->Replace(1, LastRelease());
  if (queue::kApplyVersion > queue::kApplyVersionOldest) {
    const std::string refusal = absl::StrCat("has format ", store::kFormatVersion);
    EXPECT_TRUE(WaitUntil(kPatience, [&] { return absl::StrContains(cluster->log(1), refusal); }));
    cluster->Kill(1);
    cluster->set_program(1, ThisBuild().filad);
    cluster->Start(1);
  }
  ASSERT_TRUE(cluster->WaitUntilWhole());
  cluster->ExpectSameStates();
}

TEST(Upgrade, NoCallFailsOnTheWayUpOrBackBeforeTheLastNode) {
  const Build previous = LastRelease();
  ASSERT_EQ(previous.version, queue::kLastRelease);
  ASSERT_NE(previous.version, ThisBuild().version);
  MixedCluster cluster(previous);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  Loads loads(cluster);
  ASSERT_TRUE(loads.WaitForProgress());
  ASSERT_NO_FATAL_FAILURE(Roll(&cluster, loads, ThisBuild(), {1, 3}));
  ASSERT_NO_FATAL_FAILURE(Roll(&cluster, loads, previous, {1}));
  ASSERT_NO_FATAL_FAILURE(Roll(&cluster, loads, ThisBuild(), {2, 1}));
  loads.Finish();
  cluster.ExpectSameStates();
  ExpectTheReleaseToRefuseOnlyANewFormat(&cluster);
}

TEST(Upgrade, StatusShowsVersionsThroughARelay) {
  MixedCluster cluster(LastRelease(), ClusterLinks::kProxied);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.CutLink(1, 3);
  for (const int id : {1, 3}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    EXPECT_THAT(cluster.Ask(1, {"status"}).out, HasSubstr("via 2"));
    cluster.ExpectVersions();
  }
}

// Node 3 runs features that the last release has. It must lead, because `fila` calls the leader.
void ExpectFeaturesOfTheRelease(MixedCluster* cluster, const std::string& queue) {
  SCOPED_TRACE(queue);
  ASSERT_TRUE(cluster->MakeLeader(3));
  const auto run = [&](const Words& call) {
    const RunResult result = cluster->Ask(3, call);
    EXPECT_EQ(result.exit_code, 0) << call[0] << ' ' << call[1] << ": " << result.error;
    return result.out;
  };
  EXPECT_THAT(run({"queue", "create", queue, "--keep-done", "1h", "--rate-per-group", "1/day"}),
              HasSubstr("1 per day"));
  run({"set", "open", queue});
  run({"set", "open", queue + "-inner", "--parent", queue});
  for (const char* id : {"old", "new"}) {
    run({"enqueue", "--queue", queue, "--task-id", id, "--replace-key", "k", "--time-limit", "5s", "x"});
  }
  v1::GetQueueStatsResponse stats;
  ASSERT_TRUE(cluster->api(3).Stats(queue, &stats).ok());
  EXPECT_EQ(stats.ready(), 1U) << "one task has replaced the other";
  EXPECT_THAT(run({"task", "get", "--queue", queue, "new", "--json"}), HasSubstr(R"("time_limit":"5s")"));
}

// The cluster has had no write when its first node is replaced.
TEST(Upgrade, TheFeaturesOfTheReleaseWorkInEveryMixEvenIfANodeWasNeverHeard) {
  MixedCluster cluster(LastRelease());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    cluster.KillAll();
    for (const int other : {2, 3}) cluster.Start(other);
    ExpectFeaturesOfTheRelease(&cluster, absl::StrCat("down-", id));
    cluster.Start(1);
    ASSERT_TRUE(cluster.WaitUntilWhole());
    cluster.ExpectVersions();
    ExpectFeaturesOfTheRelease(&cluster, absl::StrCat("up-", id));
    cluster.ExpectSameStates();
  }
}

// Node 3 leads, and runs this build. Older rules would confirm these calls, and ignore a part of them.
TEST(Upgrade, NewUsesOfIdsWaitForTheLastNode) {
  MixedCluster cluster(LastRelease());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  v1::EnqueueRequest imported;
  imported.mutable_task()->set_webhook_id("msg_1");
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    ASSERT_TRUE(cluster.MakeLeader(3));
    const std::string task_id = absl::StrCat("t", id);
    ASSERT_EQ(cluster.Ask(3, {"enqueue", "--task-id", task_id, "x"}).exit_code, 0);
    ASSERT_EQ(cluster.Ask(3, {"task", "cancel", task_id}).exit_code, 0);
    const RunResult again = cluster.Ask(3, {"enqueue", "--task-id", task_id, "x"});
    EXPECT_EQ(again.exit_code == 0, id == 1) << again.error;
    EXPECT_EQ(absl::StrContains(again.error, "need version 0.7.0"), id != 1) << again.error;
    grpc::ClientContext context;
    v1::EnqueueResponse response;
    EXPECT_EQ(cluster.api(3).queue().Enqueue(&context, imported, &response).error_code(),
              id == 1 ? grpc::StatusCode::OK : grpc::StatusCode::FAILED_PRECONDITION);
  }
}

// Node 3 leads, and runs this build. What changes nothing works in every mix, and leaves the same bytes on all nodes.
TEST(Upgrade, WeightsAndSizesOfGroupsWaitForTheLastNode) {
  MixedCluster cluster(LastRelease());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    ASSERT_TRUE(cluster.MakeLeader(3));
    const std::string queue = absl::StrCat("q", id);
    for (const Words& call :
         {Words{"queue", "create", queue, "--max-tasks-per-group", "0"},
          Words{"queue", "update", queue, "--max-tasks-per-group", "0"}, Words{"group", "reset", queue, "ana"}}) {
      EXPECT_EQ(cluster.Ask(3, call).exit_code, 0) << call[0] << ' ' << call[1];
    }
    for (const Words& call : {Words{"queue", "create", queue + "-new", "--max-tasks-per-group", "5"},
                              Words{"queue", "update", queue, "--max-tasks-per-group", "5"},
                              Words{"group", "update", queue, "ana", "--max-tasks", "5"},
                              Words{"group", "update", queue, "ana", "--weight", "5"}}) {
      const RunResult result = cluster.Ask(3, call);
      EXPECT_EQ(result.exit_code == 0, id == 1) << result.error;
      EXPECT_EQ(absl::StrContains(result.error, "need version 0.7.0"), id != 1) << result.error;
    }
    cluster.ExpectSameStates();
  }
}

TEST(Upgrade, StreamsWithAConcurrencyWaitForTheLastNode) {
  MixedCluster cluster(LastRelease());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  v1::ConsumeRequest request;
  request.mutable_start()->set_concurrency(1);
  request.set_no_more_tasks(true);
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    ASSERT_TRUE(cluster.MakeLeader(3));
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + kPatience));
    const auto stream = cluster.api(3).queue().Consume(&context);
    stream->Write(request);
    const grpc::Status status = stream->Finish();
    EXPECT_EQ(status.ok(), id == 1) << status.error_message();
    EXPECT_EQ(absl::StrContains(status.error_message(), "need version 0.7.0"), id != 1) << status.error_message();
    EXPECT_EQ(absl::StrContains(status.error_details(), "google.rpc.RetryInfo"), id != 1) << "or a worker would exit";
  }
}

TEST(Upgrade, TheMembersOfSetsWaitForTheLastNode) {
  MixedCluster cluster(LastRelease());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    ASSERT_TRUE(cluster.MakeLeader(3));
    const std::string set = absl::StrCat("s", id);
    EXPECT_EQ(cluster.Ask(3, {"set", "open", set}).exit_code, 0);
    EXPECT_EQ(cluster.Ask(3, {"enqueue", "--set", set, "--task-id", "shared", "x"}).exit_code, 0);
    for (const Words& call : {Words{"set", "open", set + "-strict", "--require-success"}, Words{"set", "members", set},
                              Words{"set", "redrive", set}}) {
      const RunResult result = cluster.Ask(3, call);
      EXPECT_EQ(result.exit_code == 0, id == 1) << result.error;
      EXPECT_EQ(absl::StrContains(result.error, "need version 0.7.0"), id != 1) << result.error;
    }
    cluster.ExpectSameStates();
  }
  EXPECT_THAT(cluster.Ask(3, {"set", "members", "s3"}).error, HasSubstr("no list of its members"));
  EXPECT_THAT(cluster.Ask(3, {"set", "cancel", "s1"}).out, HasSubstr("left 1 task"));
  EXPECT_EQ(cluster.Ask(3, {"set", "close", "s3"}).out, "closed: 1 pending, 0 done, 0 failed\n");
}

// Calls node 2 itself: `fila` and the libraries would go to the leader.
CallStatus EnqueueWithATimeLimit(MixedCluster* cluster) {
  v1::EnqueueRequest request;
  request.set_queue("q");
  request.mutable_task()->set_task_id("limited");
  request.mutable_task()->mutable_time_limit()->set_seconds(5);
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + kPatience));
  v1::EnqueueResponse response;
  return ToCallStatus(cluster->api(2).queue().Enqueue(&context, request, &response));
}

void ExpectTheTimeLimit(MixedCluster* cluster) {
  EXPECT_THAT(cluster->Ask(2, {"task", "get", "--queue", "q", "limited", "--json"}).out,
              HasSubstr(R"("time_limit":"5s")"));
}

// Such a leader would confirm a time limit, and ignore it.
TEST(Upgrade, ANewNodePassesNoWritesToAnOldLeaderUntilThatHasHeardEveryVoter) {
  MixedCluster cluster(LastRelease());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.Replace(2, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.KillAll();
  for (const int id : {2, 3}) cluster.Start(id);
  v1::GetClusterStatusResponse status;
  ASSERT_TRUE(WaitUntil(kPatience, [&] { return cluster.api(2).Status(&status).ok() && status.leader_id() == 3; }));
  std::future<CallStatus> held = std::async(std::launch::async, EnqueueWithATimeLimit, &cluster);
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return cluster.api(2).Status(&status).ok() && status.warnings_size() > 0; }));
  EXPECT_THAT(status.warnings(), ::testing::Contains(HasSubstr("or run `fila cluster transfer --to 2`")));
  EXPECT_THAT(cluster.api(2).Enqueue("q", "refused", "x", nullptr, absl::Seconds(1)).message,
              HasSubstr("nothing was done. Start the missing node"));

  cluster.Start(1);
  EXPECT_TRUE(held.get().ok());
  ExpectTheTimeLimit(&cluster);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.ExpectSameStates();
}

TEST(Upgrade, TheFirstWriteOfAClusterCanComeWhileANodeRestarts) {
  MixedCluster cluster(LastRelease());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.Replace(2, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  ASSERT_TRUE(cluster.MakeLeader(3));
  cluster.Kill(1);
  v1::GetClusterStatusResponse status;
  ASSERT_TRUE(
      WaitUntil(kPatience, [&] { return cluster.api(2).Status(&status).ok() && !status.members(0).reachable(); }));
  EXPECT_TRUE(EnqueueWithATimeLimit(&cluster).ok());
  ExpectTheTimeLimit(&cluster);
}

TEST(Upgrade, EitherBuildRemovesANodeOfTheOtherAndAddsItAgain) {
  MixedCluster cluster(LastRelease());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.Replace(3, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.ExpectVersions();
  for (const auto& [leader, subject] : {std::pair{3, 1}, std::pair{2, 3}}) {
    const std::string id = absl::StrCat(subject);
    const std::string added = absl::StrCat(cluster.address(subject), ":", id);
    ASSERT_TRUE(cluster.MakeLeader(leader));
    for (const auto& [change, node] : {std::pair{"remove-member", id}, std::pair{"add-member", added}}) {
      const RunResult result = cluster.Ask(leader, {"cluster", change, node});
      ASSERT_EQ(result.exit_code, 0) << change << ' ' << subject << ": " << result.error;
      EXPECT_EQ(cluster.Ask(leader, {"enqueue", change}).exit_code, 0);
    }
    ASSERT_TRUE(cluster.WaitUntilWhole());
    cluster.ExpectVersions();
    cluster.ExpectSameStates();
  }
}

}  // namespace
}  // namespace fila::testing
