// Clusters in which some nodes run a release and some this build. upgrade_test.sh builds what these tests need, and
// passes its folders in the environment. It finds the tests of a release by the name of their suite.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "fila/v1/broadcast.grpc.pb.h"
#include "fila/v1/worker.grpc.pb.h"
#include "tests/chaos/clients.h"
#include "tests/chaos/ledger.h"
#include "tests/integration/cluster.h"
#include "tests/integration/load.h"
#include "tests/releases/library_load.h"
#include "tests/releases/mixed_cluster.h"

namespace fila::testing {
namespace {

using ::testing::HasSubstr;

constexpr size_t kTasksPerStep = 30;
constexpr char kAdvice[] = "stop all nodes, upgrade them, and start them again";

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
                      .worker = {Setting("GO_EXAMPLES") + "/worker", "go"}}) {}

  // `release` is that of the oldest node: 0.2.0 or a later one.
  void AddWorkflows(const std::string& release) { workflows_.emplace(cluster_, Setting("WORKFLOW_LOAD"), release); }

  // Waits until every producer and worker has got further.
  bool WaitForProgress() const {
    const std::vector<size_t> before = Counts();
    if (workflows_ && !workflows_->WaitForStory()) return false;
    return WaitUntil(2 * kPatience, [&] {
      return std::ranges::equal(before, Counts(), [](size_t then, size_t now) { return now >= then + kTasksPerStep; });
    });
  }

  void Finish() {
    if (workflows_) workflows_->Finish();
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
  std::optional<WorkflowLoad> workflows_;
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

// The nodes that get this build, then the release again, and then this build for good.
struct RollingOrder {
  std::vector<int> up;
  std::vector<int> back;
  std::vector<int> up_again;
};

// No call may fail on the way. `cluster` runs `release`, which is 0.2.0 or a later one.
void RollUpAndBack(MixedCluster* cluster, const std::string& release, const RollingOrder& order) {
  const Build previous = Release(release);
  ASSERT_NE(previous.version, ThisBuild().version);
  ASSERT_TRUE(cluster->WaitUntilWhole());
  Loads loads(*cluster);
  loads.AddWorkflows(release);
  ASSERT_TRUE(loads.WaitForProgress());
  ASSERT_NO_FATAL_FAILURE(Roll(cluster, loads, ThisBuild(), order.up));
  ASSERT_NO_FATAL_FAILURE(Roll(cluster, loads, previous, order.back));
  ASSERT_NO_FATAL_FAILURE(Roll(cluster, loads, ThisBuild(), order.up_again));
  loads.Finish();
  cluster->ExpectSameStates();
}

void ExpectVersionsThroughARelay(const Build& release) {
  MixedCluster cluster(release, ClusterLinks::kProxied);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.CutLink(1, 3);
  for (const int id : {1, 3}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    EXPECT_THAT(cluster.Ask(1, {"status"}).out, HasSubstr("via 2"));
    cluster.ExpectVersions();
  }
}

void ExpectDataRefused(MixedCluster* cluster, const Build& release) {
  cluster->Replace(1, release);
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return absl::StrContains(cluster->log(1), "has format 10"); }));
  cluster->Kill(1);
  cluster->set_program(1, ThisBuild().filad);
  cluster->Start(1);
  ASSERT_TRUE(cluster->WaitUntilWhole());
  cluster->ExpectSameStates();
}

TEST(From0_2, NoCallFailsOnTheWayUpOrBackBeforeTheLastNode) {
  MixedCluster cluster(Release("0.2.0"));
  RollUpAndBack(&cluster, "0.2.0", {.up = {1, 2}, .back = {1, 2}, .up_again = {3, 1, 2}});
}

TEST(From0_2, NewRulesWaitForTheLastNodeAndThenTheReleaseRefusesTheData) {
  const Build previous = Release("0.2.0");
  MixedCluster cluster(previous);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    // The new rules write other rows for both: they park a busy group, and note a sweep.
    const std::string queue = absl::StrCat("q", id);
    for (const char* payload : {"a", "b"}) {
      EXPECT_EQ(cluster.Ask(1, {"enqueue", "--queue", queue, "--group", "g", payload}).exit_code, 0);
    }
    std::vector<v1::LeasedTask> tasks;
    EXPECT_TRUE(cluster.api(1).Dequeue(Ask(queue, 1, absl::Seconds(5)), &tasks).ok());
    EXPECT_EQ(cluster.Ask(1, {"queue", "update", queue, "--ordered-groups", "yes"}).exit_code, 0);
    EXPECT_TRUE(cluster.api(1).Dequeue(Ask(queue, 1, absl::Milliseconds(100)), &tasks).ok());
    EXPECT_THAT(tasks, ::testing::IsEmpty());
    EXPECT_EQ(cluster.Ask(1, {"queue", "purge", queue}).exit_code, 0);
    cluster.ExpectSameStates();
  }
  ExpectDataRefused(&cluster, previous);
}

TEST(From0_2, TimeoutsAndRunsFollowTheOldRulesUntilTheLastNode) {
  MixedCluster cluster(Release("0.2.0"));
  ASSERT_TRUE(cluster.WaitUntilWhole());
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    const std::string queue = absl::StrCat("q", id);
    const std::vector<Words> calls = {
        {"schedule", "create", queue, "--every", "1h", "--overlap", "skip", "--queue", queue + "-runs"},
        {"schedule", "run", queue},
        {"queue", "create", queue, "--time-limit", "2s", "--max-attempts", "2"},
        {"enqueue", "--queue", queue, "--task-id", "hangs", "x"},
        {"enqueue", "--queue", queue + "-late", "--delay", "1s", "x"},
        {"enqueue", "--queue", queue + "-late", "--ttl", "1s", "x"},
        {"queue", "update", queue + "-late", "--expired", "drop"}};
    for (const Words& call : calls) EXPECT_EQ(cluster.Ask(3, call).exit_code, 0) << call[0] << ' ' << call[1];
    cluster.Ask(3, {"work", "--queue", queue, "--count", "2", "--exec", "echo 3/10 > $FILA_PROGRESS; sleep 60"});
    std::string shown;
    EXPECT_TRUE(WaitUntil(kPatience, [&] {
      shown = cluster.Ask(3, {"task", "get", "--queue", queue, "hangs"}).out;
      return absl::StrContains(shown, "dead");
    }));
    EXPECT_EQ(absl::StrContains(shown, "3/10"), id == 1) << shown;
    cluster.ExpectSameStates();
  }
}

TEST(From0_2, BroadcastsAndTemporaryQueuesWaitForTheLastNode) {
  MixedCluster cluster(Release("0.2.0"));
  ASSERT_TRUE(cluster.WaitUntilWhole());
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    cluster.ExpectVersions();
    const auto expect_only_at_last = [id](const grpc::Status& status) {
      EXPECT_EQ(status.error_code(), id == 1 ? grpc::OK : grpc::FAILED_PRECONDITION) << status.error_message();
      EXPECT_EQ(absl::StrContains(status.error_message(), "need version 0.3.0 on all nodes"), id != 1);
    };
    v1::PublishRequest broadcast;
    broadcast.set_channel("news");
    broadcast.add_messages();
    v1::PublishResponse published;
    grpc::ClientContext publishing, enqueueing;
    expect_only_at_last(
        v1::BroadcastService::NewStub(cluster.api(3).channel())->Publish(&publishing, broadcast, &published));
    v1::EnqueueRequest reply;
    reply.set_queue("replies");
    reply.set_temporary_queue(true);
    reply.mutable_task()->mutable_ttl()->set_seconds(1);
    v1::EnqueueResponse enqueued;
    expect_only_at_last(cluster.api(3).queue().Enqueue(&enqueueing, reply, &enqueued));
  }
  EXPECT_TRUE(WaitUntil(kPatience, [&] {
    return !absl::StrContains(cluster.Ask(3, {"queue", "list"}).out, "replies");
  }));
  cluster.ExpectSameStates();
}

// An old node does not report its workers. So until the last one is upgraded, nobody may say that a queue has none.
TEST(From0_2, TracesAndWorkersWaitForTheLastNode) {
  MixedCluster cluster(Release("0.2.0"));
  ASSERT_TRUE(cluster.WaitUntilWhole());
  ASSERT_TRUE(cluster.api(1).Enqueue("idle", "old", "hello").ok());
  const std::string parent = "00-11111111111111112222222222222222-3333333333333333-01";
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    cluster.ExpectVersions();
    const grpc::StatusCode expected = id == 1 ? grpc::OK : grpc::FAILED_PRECONDITION;
    v1::EnqueueRequest traced;
    traced.set_queue("traced");
    traced.mutable_task()->set_traceparent(parent);
    v1::EnqueueResponse enqueued;
    v1::ListWorkersResponse workers;
    grpc::ClientContext enqueueing, listing;
    EXPECT_EQ(cluster.api(3).queue().Enqueue(&enqueueing, traced, &enqueued).error_code(), expected);
    EXPECT_EQ(v1::WorkerService::NewStub(cluster.api(3).channel())->ListWorkers(&listing, {}, &workers).error_code(),
              expected);
    // What one node can answer alone works there at once.
    const auto admin = v1::AdminService::NewStub(cluster.api(3).channel());
    v1::ListTasksRequest previews;
    previews.set_queue("idle");
    previews.set_with_preview(true);
    v1::ListTasksResponse tasks;
    v1::ListGroupsRequest fullest;
    fullest.set_queue("idle");
    v1::ListGroupsResponse groups;
    grpc::ClientContext previewing, counting;
    ASSERT_TRUE(admin->ListTasks(&previewing, previews, &tasks).ok());
    EXPECT_EQ(tasks.tasks().at(0).preview().text(), "hello");
    EXPECT_TRUE(admin->ListGroups(&counting, fullest, &groups).ok());
    v1::GetQueueStatsResponse stats;
    ASSERT_TRUE(WaitUntil(kPatience, [&] {
      return cluster.api(3).Stats("idle", &stats).ok() && (id != 1 || stats.waits_for_size() > 0);
    }));
    EXPECT_EQ(stats.demand(), 1U);
    EXPECT_EQ(stats.has_workers(), id == 1);
    EXPECT_EQ(stats.waits_for_size(), id == 1 ? 1 : 0);
  }
  std::vector<v1::LeasedTask> tasks;
  ASSERT_TRUE(cluster.api(2).Dequeue(Ask("traced", 5, absl::Seconds(5)), &tasks).ok());
  ASSERT_EQ(tasks.size(), 1U);
  EXPECT_EQ(tasks[0].traceparent(), parent);
  cluster.ExpectSameStates();
}

// Uses snoozes, group settings, replace keys and nested sets with new names, and expects `reason` for each.
void TryControls(MixedCluster* cluster, const std::string& name, const std::string& reason) {
  SCOPED_TRACE(name);
  for (const Words& call : std::vector<Words>{{"queue", "create", name},
                                              {"queue", "update", name, "--rate-per-group", "0"},
                                              {"set", "open", name},
                                              {"enqueue", "--queue", name, "x"}}) {
    EXPECT_EQ(cluster->Ask(3, call).exit_code, 0) << call[0] << ' ' << call[1];
  }
  for (const Words& call : std::vector<Words>{{"queue", "update", name, "--rate-per-group", "5"},
                                              {"group", "pause", name, "ana"},
                                              {"enqueue", "--queue", name, "--group", "ana", "--replace-key", "k", "a"},
                                              {"enqueue", "--queue", name, "--group", "ana", "--replace-key", "k", "b"},
                                              {"set", "open", name + "-child", "--parent", name},
                                              {"set", "open", name + "-patient", "--count-redriven"}}) {
    const RunResult result = cluster->Ask(3, call);
    EXPECT_EQ(result.exit_code == 0, reason.empty()) << call.back() << ": " << result.error;
    EXPECT_EQ(absl::StrContains(result.error, "need version 0.3.0 on all nodes"), !reason.empty()) << result.error;
  }
  std::vector<v1::LeasedTask> tasks;
  ASSERT_TRUE(cluster->api(3).Dequeue(Ask(name, 5, absl::Seconds(5)), &tasks).ok());
  ASSERT_EQ(tasks.size(), 1U);
  v1::NackRequest snooze;
  snooze.set_queue(name);
  snooze.set_snooze(true);
  snooze.add_leases()->set_task_id(tasks[0].task_id());
  snooze.mutable_leases(0)->set_lease_token(tasks[0].lease_token());
  v1::NackResponse snoozed;
  grpc::ClientContext context;
  EXPECT_EQ(ToCallStatus(cluster->api(3).queue().Nack(&context, snooze, &snoozed)).reason, reason);
  if (!reason.empty()) return;
  ASSERT_TRUE(cluster->api(3).Dequeue(Ask(name, 5, absl::Seconds(5)), &tasks).ok());
  EXPECT_EQ(tasks.at(0).attempt(), 1U);
  v1::GetQueueStatsResponse stats;
  ASSERT_TRUE(cluster->api(3).Stats(name, &stats).ok());
  EXPECT_EQ(stats.ready(), 1U) << "one of the paused tasks has replaced the other";
}

TEST(From0_2, SnoozesGroupsKeysAndNestedSetsWaitForTheLastNodeEvenIfItIsDown) {
  MixedCluster cluster(Release("0.2.0"));
  ASSERT_TRUE(cluster.WaitUntilWhole());
  const auto try_without_having_heard_node_1 = [&](const std::string& name, const std::string& reason) {
    for (const int id : {1, 2, 3}) cluster.Kill(id);
    for (const int id : {2, 3}) cluster.Start(id);
    TryControls(&cluster, name, reason);
    cluster.Start(1);
    ASSERT_TRUE(cluster.WaitUntilWhole());
    cluster.ExpectSameStates();
  };
  for (const int id : {3, 2}) cluster.Replace(id, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  TryControls(&cluster, "old", "UPGRADE_NEEDED");
  try_without_having_heard_node_1("old-down", "UPGRADE_NEEDED");
  cluster.Replace(1, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.ExpectVersions();
  TryControls(&cluster, "new", "");
  try_without_having_heard_node_1("new-down", "");
}

TEST(From0_2, StatusShowsVersionsThroughARelay) { ExpectVersionsThroughARelay(Release("0.2.0")); }

TEST(From0_3, NoCallFailsOnTheWayUpOrBackBeforeTheLastNode) {
  MixedCluster cluster(Release("0.3.0"));
  RollUpAndBack(&cluster, "0.3.0", {.up = {1, 2}, .back = {1}, .up_again = {3, 1}});
}

// Node 3 accepts every feature that 0.3.0 added for clients. It must lead, because `fila` calls the leader.
void ExpectFeaturesOf0_3(MixedCluster* cluster, const std::string& name) {
  SCOPED_TRACE(name);
  ASSERT_TRUE(cluster->MakeLeader(3));
  TryControls(cluster, name, "");
  Api& api = cluster->api(3);
  v1::EnqueueRequest reply;
  reply.set_queue(name + "-replies");
  reply.set_temporary_queue(true);
  reply.mutable_task()->set_traceparent("00-11111111111111112222222222222222-3333333333333333-01");
  v1::EnqueueResponse enqueued;
  v1::PublishRequest broadcast;
  broadcast.set_channel("news");
  broadcast.add_messages();
  v1::PublishResponse published;
  v1::ListWorkersResponse workers;
  grpc::ClientContext enqueueing, publishing, listing;
  const auto expect_ok = [](const grpc::Status& status) { EXPECT_TRUE(status.ok()) << status.error_message(); };
  expect_ok(api.queue().Enqueue(&enqueueing, reply, &enqueued));
  expect_ok(v1::BroadcastService::NewStub(api.channel())->Publish(&publishing, broadcast, &published));
  expect_ok(v1::WorkerService::NewStub(api.channel())->ListWorkers(&listing, {}, &workers));
}

void ExpectFeaturesInEveryMix(const Build& release, void (*expect_features)(MixedCluster*, const std::string&)) {
  MixedCluster cluster(release);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  for (const int id : {3, 2, 1}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    cluster.ExpectVersions();
    expect_features(&cluster, absl::StrCat("up-", id));
    // After this restart, the others don't know the version of node 1.
    cluster.KillAll();
    for (const int other : {2, 3}) cluster.Start(other);
    expect_features(&cluster, absl::StrCat("down-", id));
    cluster.Start(1);
    ASSERT_TRUE(cluster.WaitUntilWhole());
    cluster.ExpectSameStates();
  }
}

TEST(From0_3, ItsFeaturesAreNeverRefusedEvenIfAnOldNodeIsDown) {
  ExpectFeaturesInEveryMix(Release("0.3.0"), ExpectFeaturesOf0_3);
}

enum class AddBy : uint8_t { kId, kAddress };

void ExpectEitherBuildToChangeMembers(const Build& release, AddBy add_by) {
  MixedCluster cluster(release);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.Replace(3, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.ExpectVersions();
  for (const auto& [leader, subject] : {std::pair{3, 1}, std::pair{2, 3}}) {
    const std::string id = absl::StrCat(subject);
    const std::string added = add_by == AddBy::kId ? id : absl::StrCat(cluster.address(subject), ":", id);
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

TEST(From0_3, EitherBuildRemovesAndAddsANodeOfTheOther) {
  ExpectEitherBuildToChangeMembers(Release("0.3.0"), AddBy::kId);
}

TEST(From0_3, AnIntroductionIsRefusedUntilAllVotersAreKnownToBeUpgraded) {
  MixedCluster cluster(Release("0.3.0"));
  const auto introduce = [&] {
    return cluster.Ask(3, {"cluster", "add-member", cluster.address(2) + ":2", "--wait", "0s"});
  };
  const auto expect_refusal = [&] {
    ASSERT_TRUE(cluster.MakeLeader(3));
    const RunResult result = introduce();
    EXPECT_EQ(result.exit_code, 1);
    EXPECT_NE(result.error.find("version 0.4.0"), std::string::npos) << result.error;
  };
  for (const int id : {3, 2}) {
    ASSERT_TRUE(cluster.WaitUntilWhole());
    expect_refusal();
    cluster.Replace(id, ThisBuild());
  }
  // After this restart, the others don't know the version of node 1.
  cluster.KillAll();
  for (const int id : {2, 3}) cluster.Start(id);
  expect_refusal();
  cluster.Start(1);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.Replace(1, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  const RunResult result = introduce();
  EXPECT_EQ(result.exit_code, 0) << result.error;
  // The first command under the new rules changes the format.
  ASSERT_EQ(cluster.Ask(3, {"enqueue", "x"}).exit_code, 0);
  cluster.ExpectSameStates();
  ExpectDataRefused(&cluster, Release("0.3.0"));
}

// Expects this exit code, and `text` on stdout or stderr.
void ExpectSaid(const RunResult& result, int exit_code, const std::string& text) {
  EXPECT_EQ(result.exit_code, exit_code) << result.error;
  EXPECT_THAT(result.out + result.error, HasSubstr(text));
}

// The reason for which a node refuses an atomic batch for two queues; empty if it adds the tasks.
std::string AddToTwoQueues(Api& api) {
  v1::EnqueueBatchRequest request;
  request.set_queue("-");
  request.set_atomic(true);
  for (const char* queue : {"one", "two"}) request.add_tasks()->set_queue(queue);
  v1::EnqueueBatchResponse response;
  grpc::ClientContext context;
  context.set_wait_for_ready(true);
  context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoSeconds(kPatience));
  const grpc::Status status = api.queue().EnqueueBatch(&context, request, &response);
  for (const char* reason : {"QUEUE_INVALID", "UPGRADE_NEEDED"}) {
    if (absl::StrContains(status.error_details(), reason)) return reason;
  }
  return status.error_message();
}

// The C++ library puts the tasks of several queues into one message only if the node says that it takes that.
void ExpectManyQueuesServed(const MixedCluster& cluster) {
  const RunResult result = cluster.Ask(3, {"bench", "--queues", "20", "--messages", "2000", "--concurrency", "200"});
  EXPECT_EQ(result.exit_code, 0) << result.out << result.error;
}

TEST(From0_3, ExactRatesSettingsForExistingTasksAndSeveralQueuesWaitForTheLastNodeEvenIfItIsDown) {
  MixedCluster cluster(Release("0.3.0"));
  ASSERT_TRUE(cluster.WaitUntilWhole());
  const Words create = {"queue", "create", "slow", "--rate", "6/h"};
  const Words existing = {"queue", "update", "mail", "--ttl", "1h", "--existing"};
  const Words keep = {"work", "--queue", "first", "--exec", "cat", "--then", "next", "--then-keep", "priority"};
  const std::vector<Words> calls = {{"queue", "update", "mail", "--rate", "1/day"},
                                    {"queue", "create", "daily", "--rate-per-group", "1/day"},
                                    {"group", "update", "mail", "ana", "--rate", "1/day"},
                                    existing};
  const auto expires = [&] {
    return absl::StrContains(cluster.Ask(3, {"--json", "task", "get", "--queue", "mail", "a"}).out, "expire_time");
  };
  const auto expect_refusals = [&] {
    ASSERT_TRUE(cluster.MakeLeader(3));
    for (const Words& call : calls) ExpectSaid(cluster.Ask(3, call), 1, "version 0.4.0");
    ExpectSaid(cluster.Ask(3, {"queue", "update", "first", "--rate-per-group", "5/h"}), 0, "28% less than 5 per hour");
    EXPECT_FALSE(expires());
    EXPECT_EQ(AddToTwoQueues(cluster.api(3)), "UPGRADE_NEEDED");
    ExpectManyQueuesServed(cluster);
  };
  EXPECT_EQ(AddToTwoQueues(cluster.api(3)), "QUEUE_INVALID");
  ExpectManyQueuesServed(cluster);
  for (const char* queue : {"mail", "first"}) ASSERT_TRUE(cluster.api(3).Enqueue(queue, "a", "x").ok());
  ExpectSaid(cluster.Ask(3, create), 0, "rounded to 0.002 per second");
  ExpectSaid(cluster.Ask(3, existing), 1, "not applied to the tasks");
  ExpectSaid(cluster.Ask(3, keep), 1, "version 0.4.0");
  for (const int id : {3, 2}) cluster.Replace(id, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  expect_refusals();
  // After this restart, the others don't know the version of node 1.
  cluster.KillAll();
  for (const int id : {2, 3}) cluster.Start(id);
  expect_refusals();
  cluster.Start(1);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.ExpectSameStates();

  cluster.Replace(1, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.ExpectVersions();
  for (const Words& call : calls) ExpectSaid(cluster.Ask(3, call), 0, "1 per day");
  EXPECT_TRUE(WaitUntil(kPatience, expires));
  ExpectSaid(cluster.Ask(3, keep), 0, "x");
  EXPECT_EQ(AddToTwoQueues(cluster.api(3)), "");
  for (const char* queue : {"one", "two"})
    ExpectSaid(cluster.Ask(3, {"task", "list", "--json", "--queue", queue}), 0, "task_id");
  ExpectManyQueuesServed(cluster);
  ExpectSaid(cluster.Ask(3, create), 0, "0.002 per second, 1 at once");
  ExpectSaid(cluster.Ask(3, {"queue", "update", "slow", "--rate", "6/h"}), 0, "6 per hour, 1 at once");
  cluster.ExpectSameStates();
}

// Sends the request itself, since `fila` could check the version first.
grpc::StatusCode CancelByCause(MixedCluster& nodes, int id, const std::string& cause) {
  v1::CancelTasksRequest request;
  request.set_queue("mail");
  request.mutable_selection()->mutable_filter()->set_cause(cause);
  request.mutable_selection()->mutable_filter()->add_states(v1::TASK_STATE_DEAD_OF_CAUSE);
  v1::CancelTasksResponse response;
  grpc::ClientContext context;
  return v1::AdminService::NewStub(nodes.api(id).channel())->CancelTasks(&context, request, &response).error_code();
}

TEST(From0_3, ItRefusesCausesAndTheHistoryWaitsForTheLastNode) {
  MixedCluster cluster(Release("0.3.0"));
  ASSERT_TRUE(cluster.WaitUntilWhole());
  const auto fail = [&](const std::string& id, const std::string& message) {
    ExpectSaid(cluster.Ask(3, {"enqueue", "--queue", "mail", "--task-id", id, message}), 0, "");
    cluster.Ask(3, {"work", "--queue", "mail", "--exec", "echo in the trace >&2; cat >&2; exit 65"});
    return cluster.Ask(3, {"task", "get", "--queue", "mail", id}).out;
  };
  const Words keep = {"queue", "update", "mail", "--keep-done", "1h"};
  const Words done = {"task", "list", "--queue", "mail", "--state", "cancelled"};
  EXPECT_THAT(fail("busy", "error 503"), HasSubstr("dead"));
  EXPECT_EQ(CancelByCause(cluster, 3, "0123456789ab"), grpc::StatusCode::INVALID_ARGUMENT);
  for (const Words& call : {keep,
                            done,
                            {"queue", "create", "new", "--keep-done", "1h"},
                            {"dlq", "causes", "mail"},
                            {"dlq", "cancel", "mail", "--cause", "0123456789ab"},
                            {"dlq", "redrive", "mail", "--cause", "0123456789ab"},
                            {"task", "erase", "--queue", "mail", "--all"},
                            {"export"}}) {
    ExpectSaid(cluster.Ask(3, call), 1, "version 0.4.0");
  }

  for (const int id : {3, 2}) cluster.Replace(id, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  ASSERT_TRUE(cluster.MakeLeader(3));
  ExpectSaid(cluster.Ask(3, keep), 1, "version 0.4.0");
  ExpectSaid(cluster.Ask(3, {"queue", "update", "mail", "--keep-done", "0", "--max-attempts", "3"}), 0, "none");
  EXPECT_THAT(fail("gone", "error 404"), ::testing::Not(HasSubstr("stack trace")));
  ExpectSaid(cluster.Ask(3, {"dlq", "causes", "mail"}), 0, "error 503");
  cluster.ExpectSameStates();

  cluster.Replace(1, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.ExpectVersions();
  ExpectSaid(cluster.Ask(3, keep), 0, "1h, up to 1GiB");
  EXPECT_THAT(fail("new", "error 404"), HasSubstr("stack trace of attempt 1:\n  in the trace"));
  const std::string causes = cluster.Ask(3, {"dlq", "causes", "mail"}).out;
  EXPECT_EQ(CancelByCause(cluster, 3, causes.substr(causes.find('\n') + 1, 12)), grpc::StatusCode::OK);
  ExpectSaid(cluster.Ask(3, done), 0, "gone");
  ExpectSaid(cluster.Ask(3, {"dlq", "list", "mail"}), 0, "busy");
  cluster.ExpectSameStates();
}

// The release does not set itself aside, so node 3 must refuse its log: by its heartbeat, or else by its promise.
TEST(From0_3, ItsImageFromBeforeTheGrowthErasesNothing) {
  Cluster cluster(3);
  cluster.set_program(1, Release("0.3.0").filad);
  const auto run_alone = [&] {
    cluster.set_peers(1, {1});
    cluster.Start(1);
    EXPECT_EQ(cluster.WaitForLeader(), 1);
    EXPECT_EQ(cluster.Terminate(1), 0);
    cluster.set_peers(1, {1, 2, 3});
  };
  const std::string image = cluster.directory() + "/image";
  run_alone();
  std::filesystem::copy(cluster.data_dir(1), image, std::filesystem::copy_options::recursive);
  cluster.StartAll();
  ASSERT_EQ(Fila(cluster, {"cluster", "add-member", "2", "3", "--wait", "30s"}).exit_code, 0);
  ASSERT_EQ(Fila(cluster, {"cluster", "verify"}).exit_code, 0);
  cluster.Kill(1);
  std::filesystem::remove_all(cluster.data_dir(1));
  std::filesystem::rename(image, cluster.data_dir(1));
  ASSERT_EQ(Fila(cluster, {"enqueue", "--task-id", "kept", "x"}).exit_code, 0);
  v1::GetClusterStatusResponse status;
  ASSERT_TRUE(cluster.api(3).Status(&status).ok());
  cluster.KillAll();
  for (int round = std::stoi(status.epoch()); round >= 0; --round) run_alone();
  for (const int id : {3, 1}) cluster.Start(id);
  const auto logs = [&](const char* event) { return cluster.log(3).find(event) != std::string::npos; };
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return logs("other_history node=1") || logs("promise_refused from=1"); }));
  cluster.Start(2);
  EXPECT_EQ(Fila(cluster, {"task", "get", "kept"}).exit_code, 0);
}

// CI runs this, so only one node goes back.
void ExpectNoCallToFailOnTheWayUpOrBack(const std::string& release) {
  const Build previous = Release(release);
  MixedCluster cluster(previous);
  ASSERT_NO_FATAL_FAILURE(RollUpAndBack(&cluster, release, {.up = {1, 3}, .back = {1}, .up_again = {2, 1}}));
  ExpectDataRefused(&cluster, previous);
}

TEST(From0_4, NoCallFailsOnTheWayUpOrBackBeforeTheLastNode) { ExpectNoCallToFailOnTheWayUpOrBack("0.4.0"); }
TEST(From0_5, NoCallFailsOnTheWayUpOrBackBeforeTheLastNode) { ExpectNoCallToFailOnTheWayUpOrBack("0.5.0"); }

// Node 3 accepts the features of 0.3.0, and every one that 0.4.0 added for clients.
void ExpectFeaturesOf0_4(MixedCluster* cluster, const std::string& name) {
  ASSERT_NO_FATAL_FAILURE(ExpectFeaturesOf0_3(cluster, name));
  SCOPED_TRACE(name);
  const std::string queue = name + "-kept";
  ExpectSaid(cluster->Ask(3, {"queue", "create", queue, "--keep-done", "1h"}), 0, "1h, up to 1GiB");
  ExpectSaid(cluster->Ask(3, {"queue", "update", queue, "--rate", "1/day"}), 0, "1 per day");
  ExpectSaid(cluster->Ask(3, {"queue", "update", queue, "--ttl", "2h", "--existing"}), 0, "2h");
  EXPECT_EQ(AddToTwoQueues(cluster->api(3)), "");
  v1::RevokeRequest revoke;
  revoke.set_scope(name);
  revoke.add_keys("key");
  v1::RevokeResponse revoked;
  grpc::ClientContext context;
  const grpc::Status status = cluster->api(3).queue().Revoke(&context, revoke, &revoked);
  EXPECT_TRUE(status.ok()) << status.error_message();
}

TEST(From0_4, ItsFeaturesAreNeverRefusedEvenIfAnOldNodeIsDown) {
  ExpectFeaturesInEveryMix(Release("0.4.0"), ExpectFeaturesOf0_4);
}

TEST(From0_4, EitherBuildRemovesANodeOfTheOtherAndAddsItByItsAddress) {
  ExpectEitherBuildToChangeMembers(Release("0.4.0"), AddBy::kAddress);
}

// It added no feature that a node could refuse. rules_test.py checks its rules.
TEST(From0_5, ItsFeaturesAreNeverRefusedEvenIfAnOldNodeIsDown) {
  ExpectFeaturesInEveryMix(Release("0.5.0"), ExpectFeaturesOf0_4);
}

TEST(From0_5, EitherBuildRemovesANodeOfTheOtherAndAddsItByItsAddress) {
  ExpectEitherBuildToChangeMembers(Release("0.5.0"), AddBy::kAddress);
}

TEST(From0_1, NoCallFailsOnTheWayUpOrBackBeforeTheLastNode) {
  const Build previous = Release("0.1.0");
  MixedCluster cluster(previous);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  Loads loads(cluster);
  ASSERT_TRUE(loads.WaitForProgress());
  ASSERT_NO_FATAL_FAILURE(Roll(&cluster, loads, ThisBuild(), {1, 2}));
  ASSERT_NO_FATAL_FAILURE(Roll(&cluster, loads, previous, {1, 2}));
  ASSERT_NO_FATAL_FAILURE(Roll(&cluster, loads, ThisBuild(), {3, 1, 2}));
  loads.Finish();
  cluster.ExpectSameStates();
}

TEST(From0_1, AfterTheLastNodeTheReleaseRefusesTheData) {
  const Build previous = Release("0.1.0");
  MixedCluster cluster(previous);
  ASSERT_TRUE(cluster.WaitUntilWhole());
  // Both builds create a queue and let its leases expire, with the same rows.
  const auto let_two_expire = [&](const std::string& queue) {
    EXPECT_EQ(cluster.Ask(1, {"queue", "create", queue, "--retry-delay", "10ms"}).exit_code, 0);
    for (const char* id : {"a", "b"}) EXPECT_TRUE(cluster.api(1).Enqueue(queue, id, "x").ok());
    std::vector<v1::LeasedTask> tasks;
    EXPECT_TRUE(cluster.api(1).Dequeue(Ask(queue, 2, absl::Seconds(5), absl::Seconds(1)), &tasks).ok());
    v1::GetQueueStatsResponse stats;
    EXPECT_TRUE(WaitUntil(kPatience, [&] { return cluster.api(1).Stats(queue, &stats).ok() && stats.ready() == 2; }));
    EXPECT_TRUE(cluster.api(1).Dequeue(Ask(queue, 2, absl::Seconds(5)), &tasks).ok());
    cluster.ExpectSameStates();
    return tasks.size();
  };
  for (const int id : {1, 2, 3}) {
    cluster.Replace(id, ThisBuild());
    ASSERT_TRUE(cluster.WaitUntilWhole());
    cluster.ExpectVersions();
    EXPECT_EQ(let_two_expire(absl::StrCat("q", id)), id == 3 ? 1U : 2U);
  }
  ExpectDataRefused(&cluster, previous);
}

TEST(From0_1, StatusShowsVersionsThroughARelay) { ExpectVersionsThroughARelay(Release("0.1.0")); }

TEST(From0_1, NewFeaturesWaitForTheLastNode) {
  MixedCluster cluster(Release("0.1.0"));
  ASSERT_TRUE(cluster.WaitUntilWhole());
  const std::vector<Words> calls = {{"enqueue", "--priority", "5", "urgent"},
                                    {"enqueue", "--group", "a", "grouped"},
                                    {"enqueue", "--time-limit", "1m", "limited"},
                                    {"queue", "create", "limited", "--time-limit", "1m"},
                                    {"schedule", "create", "hourly", "--every", "1h", "--priority", "5"},
                                    {"schedule", "create", "careful", "--every", "1h", "--overlap", "skip"},
                                    {"queue", "create", "fair", "--max-leased-per-group", "2"},
                                    {"set", "open", "album"},
                                    {"enqueue", "--set", "album", "member"}};
  cluster.Replace(1, ThisBuild());
  cluster.Replace(3, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  ASSERT_EQ(Fila(cluster, {"cluster", "transfer", "--to", "3"}).exit_code, 0);
  for (const Words& call : calls) {
    const RunResult refused = cluster.Ask(3, call);
    EXPECT_NE(refused.exit_code, 0);
    EXPECT_THAT(refused.error, HasSubstr("need version 0.2.0 on all nodes, but node 2 has an older one"));
  }
  EXPECT_EQ(cluster.Ask(3, {"enqueue", "plain"}).exit_code, 0);

  cluster.Replace(2, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  cluster.ExpectVersions();
  for (const Words& call : calls) EXPECT_EQ(cluster.Ask(3, call).exit_code, 0) << call.back();
}

// The parameter is the order of the upgrades. It decides which build dials, because the lower id does.
class From0_1_first : public ::testing::TestWithParam<std::vector<int>> {};

TEST_P(From0_1_first, AMixedClusterIsRefusedAndLosesNothing) {
  const int first = GetParam()[0];
  const int last = GetParam()[2];
  MixedCluster cluster(Release("0.1.0-first"));
  ASSERT_TRUE(cluster.WaitUntilWhole());
  const auto logs_advice = [&](int id) {
    return WaitUntil(kPatience, [&] { return absl::StrContains(cluster.log(id), kAdvice); });
  };
  EnqueueLoad load(&cluster, "load");
  ASSERT_TRUE(load.WaitForMore(kTasksPerStep));

  // One new node stays out, and the old majority goes on.
  cluster.Replace(first, ThisBuild());
  EXPECT_TRUE(logs_advice(first));
  EXPECT_TRUE(first < last || logs_advice(last)) << "an old node that dials is told why";
  ASSERT_TRUE(load.WaitForMore(kTasksPerStep));
  const std::string alone = cluster.Ask(first, {"status"}).out;
  EXPECT_THAT(alone, HasSubstr("leader none"));
  EXPECT_THAT(alone, HasSubstr(kAdvice));

  // Two new nodes go on, and the old one stays out.
  cluster.Replace(GetParam()[1], ThisBuild());
  EXPECT_TRUE(logs_advice(GetParam()[1]));
  ASSERT_TRUE(load.WaitForMore(kTasksPerStep));
  EXPECT_TRUE(
      WaitUntil(kPatience, [&] { return absl::StrContains(cluster.Ask(last, {"status"}).out, "leader none"); }));

  cluster.Replace(last, ThisBuild());
  ASSERT_TRUE(cluster.WaitUntilWhole());
  load.Stop();
  EXPECT_THAT(cluster.Ask(first, {"status"}).out, ::testing::Not(HasSubstr(kAdvice)));
  cluster.ExpectSameStates();
  ExpectNothingLostOrInvented(load, Drain(cluster.api(first), "load"));
}

INSTANTIATE_TEST_SUITE_P(BothDirections, From0_1_first, ::testing::Values(std::vector{1, 2, 3}, std::vector{3, 2, 1}));

}  // namespace
}  // namespace fila::testing
