// Every feature in every mix of versions, from the heartbeats that a replica receives to the answer of a call.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fila/v1/broadcast.grpc.pb.h"
#include "fila/v1/cluster.grpc.pb.h"
#include "fila/v1/worker.grpc.pb.h"
#include "server/common/features.h"
#include "server/node/published.h"
#include "server/queue/apply_version.h"
#include "server/replica/replica.h"
#include "server/requests/bounds.h"
#include "tests/unit/server/api/api_fixture.h"
#include "tests/unit/server/requests/plan_text.h"

namespace fila::api::version_mix {
namespace {

struct Build {
  const char* name;
  uint32_t level;
  uint32_t apply_version;

  bool heard() const { return apply_version != queue::kApplyVersionOldest; }
};

constexpr Build kUnheard = {"unheard", 0, queue::kApplyVersionOldest};
constexpr Build k010 = {"0.1.0", 0, 4};
constexpr Build k020 = {"0.2.0", 2, 5};
constexpr Build k030 = {"0.3.0", 3, 6};
constexpr Build k040 = {"0.4.0", 4, 7};
constexpr Build k050 = {"0.5.0", 4, 8};
constexpr Build k060 = {"0.6.0", 5, 9};
constexpr Build kToday = {"today", kFeatureLevel, queue::kApplyVersion};
constexpr Build kNext = {"next", kFeatureLevel + 1, queue::kApplyVersion + 1};
constexpr Build kBuilds[] = {kUnheard, k010, k020, k030, k040, k050, kToday, kNext};

// A cluster, as node 1 sees it.
struct Mix {
  Build own;
  std::vector<Build> peers;
  uint32_t kept = 0;  // by its store
  bool ready = true;

  bool HasOlderThan(const Build& build) const {
    return std::ranges::any_of(peers, [&](const Build& other) { return other.heard() && other.level < build.level; });
  }
  bool AgreesOn(uint32_t version) const {
    const auto has = [&](const Build& build) { return build.apply_version >= version; };
    return kept >= version || (has(own) && std::ranges::all_of(peers, has));
  }
};

std::vector<Mix> AllMixes() {
  std::vector<Mix> mixes;
  for (const Build& own : {kToday, kNext}) {
    for (const Build& second : kBuilds) {
      for (const Build& third : kBuilds) {
        mixes.push_back({.own = own, .peers = {second, third}});
        for (uint32_t kept = queue::kApplyVersionKept; kept <= own.apply_version; ++kept) {
          mixes.push_back({.own = own, .peers = {second, third}, .kept = kept});
        }
      }
    }
  }
  return mixes;
}

// The view of node 1 after its peers' heartbeats, and after it has lost its links to those in `gone`.
replica::View ViewOf(const Mix& mix, const std::vector<NodeId>& gone = {}) {
  replica::Options options{.id = NodeId{1}};
  options.apply_version = mix.own.apply_version;
  replica::Recovered recovered;
  recovered.log.metadata = {.id = NodeId{1}, .incarnation = Incarnation{1}, .cluster_id = "c", .members = {}};
  for (const uint32_t id : {1, 2, 3}) {
    options.members.push_back(NodeId{id});
    recovered.log.metadata.members.push_back({NodeId{id}, Incarnation{id}});
  }
  replica::Replica self(options, recovered);
  const absl::Time now = absl::UnixEpoch() + absl::Hours(1);
  self.Step({now, now}, replica::Drained{});
  for (const uint32_t id : {2, 3}) {
    const Build& build = mix.peers[id - 2];
    if (!build.heard()) continue;
    peer::v1::Envelope envelope;
    envelope.set_source(id);
    envelope.set_target(1);
    envelope.set_incarnation(id);
    peer::v1::Heartbeat& heartbeat = *envelope.mutable_heartbeat();
    heartbeat.set_role(peer::v1::ROLE_FOLLOWER);
    heartbeat.set_sequence(1);
    heartbeat.set_version(build.name);
    heartbeat.set_feature_level(build.level);
    heartbeat.set_apply_version(build.apply_version);
    self.Step({now, now}, replica::PeerConnected{NodeId{id}, ""});
    self.Step({now, now}, replica::PeerMessage{std::move(envelope)});
  }
  for (const NodeId id : gone) self.Step({now, now}, replica::PeerDisconnected{id});
  return self.view();
}

// A call that uses a feature. It states what the releases promise, so that a wrong row in features.h fails.
struct Use {
  Feature feature;
  Build since;
  Unheard unheard;
  std::function<std::string()> call;  // returns the reason of the refusal, or nothing

  std::string ExpectedIn(const Mix& mix) const {
    if (mix.HasOlderThan(since)) return "UPGRADE_NEEDED";
    if (unheard == Unheard::kAllows || mix.AgreesOn(since.apply_version)) return "";
    return mix.ready ? "UPGRADE_NEEDED" : "NO_LEADER";
  }
};

class VersionMix : public ApiTest {
 protected:
  VersionMix() {
    server_settings_.oldest_member = [this] { return oldest_.load(); };
    server_settings_.agreed_version = [this] { return agreed_.load(); };
    server_settings_.ready = [this] { return ready_.load(); };
  }

  // Stops at the first mix that fails.
  void InEveryMix(const std::function<void(const Mix&)>& check) {
    for (Mix& mix : AllMixes()) {
      node::Published published;
      published.Update(ViewOf(mix));
      published.NoteKeptVersion(mix.kept);
      oldest_ = published.oldest_member();
      agreed_ = published.agreed_version();
      for (const bool ready : {true, false}) {
        ready_ = mix.ready = ready;
        SCOPED_TRACE(absl::StrCat(mix.own.name, " beside ", mix.peers[0].name, " and ", mix.peers[1].name, ", kept ",
                                  mix.kept, ready ? "" : ", not ready"));
        check(mix);
        if (HasFailure()) return;
      }
    }
  }

  std::vector<Use> Uses() {
    using enum Unheard;
    const auto task = [this](const std::string& text) { return Plan<v1::EnqueueRequest>("task {" + text + "}"); };
    const auto setting = [this](const std::string& text) {
      return Plan<v1::UpdateQueueRequest>("settings {" + text + "}");
    };
    const auto schedule = [this](const std::string& text) {
      return Plan<v1::CreateScheduleRequest>("schedule { name: 'a' " + text + "}");
    };
    return {
        {kPrioritiesAndGroups, k020, kAllows, task("priority: 1")},
        {kPrioritiesAndGroups, k020, kAllows, task("group: 'a'")},
        {kCronLetters, k020, kAllows, schedule("cron: '0 0 L * *'")},
        {kTimeLimits, k020, kAllows, task("time_limit { seconds: 5 }")},
        {kTimeLimits, k020, kAllows, setting("time_limit { seconds: 5 }")},
        {kSets, k020, kAllows, task("set: 'a'")},
        {kSets, k020, kAllows, Plan<v1::OpenSetRequest>("name: 'a'")},
        {kGroupLimits, k020, kAllows, setting("max_leased_per_group: 1")},
        {kSkippedTicks, k020, kAllows, schedule("cron: '@daily' overlap: OVERLAP_SKIP")},
        {kBroadcasts, k030, kAllows, [this] { return Publish(); }},
        {kWorkerLists, k030, kAllows, [this] { return ListWorkers(); }},
        {kTemporaryQueues, k030, kAllows, Plan<v1::EnqueueRequest>("task {} temporary_queue: true")},
        {kTraces, k030, kAllows, task("traceparent: '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'")},
        {kSnoozes, k030, kBlocks, Plan<v1::NackRequest>("leases { task_id: 'a' } snooze: true")},
        {kSnoozes, k030, kBlocks, Plan<v1::ConsumeRequest>("nack { leases { task_id: 'a' } snooze: true }")},
        {kGroupRates, k030, kBlocks, setting("rate_per_group { per_second: 1 }")},
        {kGroupSettings, k030, kBlocks, Plan<v1::UpdateGroupRequest>("group: 'a' settings { paused: true }")},
        {kReplaceKeys, k030, kBlocks, task("replace_key: 'k'")},
        {kReplaceKeys, k030, kBlocks, schedule("cron: '@daily' task { replace_key: 'k' }")},
        {kNestedSets, k030, kBlocks, Plan<v1::OpenSetRequest>("name: 'a' task { set: 'b' }")},
        {kRedrivenMembers, k030, kBlocks, Plan<v1::OpenSetRequest>("name: 'a' count_redriven: true")},
        {kIntroductions, k040, kAllows, [this] { return Introduce(); }},
        {kExactRates, k040, kBlocks, setting("rate { per_second: 0.0001 }")},
        {kExactRates, k040, kBlocks,
         Plan<v1::UpdateGroupRequest>("group: 'a' settings { rate { per_second: 0.0001 } }")},
        {kExistingTasks, k040, kBlocks,
         Plan<v1::UpdateQueueRequest>("settings { default_ttl {} } apply_to_existing: true")},
        {kSeveralQueues, k040, kBlocks, Plan<v1::EnqueueBatchRequest>("queue: '-' tasks { queue: 'a' }")},
        {kHistory, k040, kBlocks, setting("keep_done { seconds: 60 }")},
        {kHistory, k040, kBlocks, setting("keep_done_bytes: 5000000")},
        {kRevocations, k040, kBlocks, Plan<v1::RevokeRequest>("scope: 'a' keys: 'k'")},
        {kClockChanges, k060, kBlocks, [this] { return CatchUp(); }},
        {kCheckpoints, k060, kBlocks, Plan<v1::ExtendLeaseRequest>("leases { task_id: 'a' checkpoint: '1' }")},
        {kCheckpoints, k060, kBlocks, Plan<v1::NackRequest>("leases { task_id: 'a' checkpoint: '1' }")},
        {kCheckpoints, k060, kBlocks, Plan<v1::ConsumeRequest>("extend { leases { task_id: 'a' checkpoint: '' } }")},
    };
  }

 private:
  template <typename Request>
  std::function<std::string()> Plan(const std::string& text) {
    return [this, text] { return PlanText<Request>(text, server_settings_).reason; };
  }

  static std::string Why(const grpc::Status& status) {
    EXPECT_EQ(status.ok(), ReasonOf(status).empty()) << status.error_message();
    return ReasonOf(status);
  }

  std::string Publish() {
    grpc::ClientContext context;
    v1::PublishRequest request;
    request.set_channel("a");
    request.add_messages();
    v1::PublishResponse response;
    return Why(v1::BroadcastService::NewStub(channel_)->Publish(&context, request, &response));
  }

  std::string ListWorkers() {
    grpc::ClientContext context;
    v1::ListWorkersResponse response;
    return Why(v1::WorkerService::NewStub(channel_)->ListWorkers(&context, v1::ListWorkersRequest(), &response));
  }

  std::string CatchUp() {
    grpc::ClientContext context;
    v1::CatchUpClockResponse response;
    return Why(v1::ClusterService::NewStub(channel_)->CatchUpClock(&context, v1::CatchUpClockRequest(), &response));
  }

  // The fake has no peers, so a call that gets past the check of the versions finds nobody.
  std::string Introduce() {
    grpc::ClientContext context;
    v1::IntroduceNodeRequest request;
    request.set_node_id(4);
    request.set_address("a:1");
    v1::IntroduceNodeResponse response;
    const std::string why = Why(v1::ClusterService::NewStub(channel_)->IntroduceNode(&context, request, &response));
    return why == "NODE_NOT_REACHABLE" ? "" : why;
  }

  std::atomic<OldestMember> oldest_{OldestMember{}};
  std::atomic<uint32_t> agreed_{0};
  std::atomic<bool> ready_{true};
};

TEST_F(VersionMix, EveryFeatureHasACallAndMatchesItsRelease) {
  const std::vector<Use> uses = Uses();
  for (const Feature& feature : kFeatures) {
    SCOPED_TRACE(feature.name);
    if (feature.name == kMemberChanges.name) continue;  // has its own test
    const auto use = std::ranges::find(uses, feature.name, [](const Use& each) { return each.feature.name; });
    ASSERT_TRUE(use != uses.end());
    EXPECT_EQ(feature.since, use->since.name);
    EXPECT_TRUE(feature.apply_version == 0 || feature.apply_version == use->since.apply_version);
  }
  EXPECT_EQ(std::ranges::max(kFeatures, {}, &Feature::level).level, kFeatureLevel);
  EXPECT_LE(std::ranges::max(kFeatures, {}, &Feature::apply_version).apply_version, queue::kApplyVersion);
}

TEST_F(VersionMix, TheAgreedVersionIsTheNewestThatAllHaveOrTheStoreKeeps) {
  InEveryMix([&](const Mix& mix) {
    const uint32_t agreed = server_settings_.agreed_version();
    EXPECT_TRUE(mix.AgreesOn(agreed) && !mix.AgreesOn(agreed + 1)) << agreed;
  });
}

TEST_F(VersionMix, ACallNeedsOnlyTheReleaseOfItsFeature) {
  const std::vector<Use> uses = Uses();
  InEveryMix([&](const Mix& mix) {
    for (const Use& use : uses) EXPECT_EQ(use.call(), use.ExpectedIn(mix)) << use.feature.name;
  });
}

TEST_F(VersionMix, TheGateAsksForTheFeaturesOwnApplyVersion) {
  InEveryMix([&](const Mix& mix) {
    for (const Build& build : kBuilds) {
      const Feature feature = {0, "Examples", build.name, build.apply_version, Unheard::kBlocks};
      EXPECT_EQ(Require(feature, server_settings_).has_value(), !mix.AgreesOn(build.apply_version)) << build.name;
    }
  });
}

TEST_F(VersionMix, ARatePerGroupCanBeRemovedWheneverItCanBeSet) {
  InEveryMix([&](const Mix& mix) {
    const TextPlan plan = PlanText<v1::UpdateQueueRequest>("settings { rate_per_group {} }", server_settings_);
    EXPECT_EQ(plan.command.configure_queue().settings().has_group_deliveries_per_1000s(),
              !mix.HasOlderThan(k030) && mix.AgreesOn(k030.apply_version));
  });
}

TEST_F(VersionMix, TheLeaderLearnsWhetherAllMembersKnowMemberChanges) {
  backend_.answer_at_once = [](const storage::v1::Command&) {
    CallOutcome outcome;
    outcome.result.mutable_configuration()->set_status(storage::v1::CONFIGURATION_STATUS_ADMITTED);
    return outcome;
  };
  InEveryMix([&](const Mix& mix) {
    grpc::ClientContext context;
    v1::RemoveMemberRequest request;
    request.set_node_id(3);
    v1::RemoveMemberResponse response;
    ASSERT_TRUE(v1::ClusterService::NewStub(channel_)->RemoveMember(&context, request, &response).ok());
    // The fake keeps the change as unknown fields of a Command.
    storage::v1::ChangeMember change;
    ASSERT_TRUE(change.ParseFromString(backend_.asked(backend_.asked_count() - 1).command.SerializeAsString()));
    EXPECT_EQ(change.upgraded(), mix.AgreesOn(k030.apply_version));
  });
}

TEST_F(VersionMix, OnlyTheKeptVersionCountsOnAFollowerWhosePeerIsGone) {
  node::Published published;
  published.Update(ViewOf({.own = kNext, .peers = {kNext, kNext}}, {NodeId{3}}));
  EXPECT_EQ(published.agreed_version(), queue::kApplyVersionOldest);
  published.NoteKeptVersion(k030.apply_version);
  published.NoteKeptVersion(0);
  EXPECT_EQ(published.agreed_version(), k030.apply_version);
}

TEST_F(VersionMix, ANodeThatCatchesUpDuringTheCheckAcceptsTheCall) {
  uint32_t agreed = 0;
  const auto catch_up = [&] {
    agreed = kSnoozes.apply_version;
    return true;
  };
  EXPECT_FALSE(Require(kSnoozes, {.agreed_version = [&] { return agreed; }, .ready = catch_up}));
}

}  // namespace
}  // namespace fila::api::version_mix
