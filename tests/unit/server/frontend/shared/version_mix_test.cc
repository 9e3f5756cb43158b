// A feature in every mix of versions, from the heartbeats that a replica receives to the answer of Require.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/common/features.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/validation.h"
#include "server/node/base/published.h"
#include "server/queue/apply_version.h"
#include "server/replica/replica.h"

namespace fila::api::version_mix {
namespace {

struct Build {
  const char* name;
  uint32_t level;
  uint32_t apply_version;

  bool heard() const { return apply_version != 0; }
};

constexpr Build kUnheard = {"unheard", 0, 0};
constexpr Build kTooOld = {"too old", kFeatureLevel - 1, queue::kApplyVersionOldest - 1};
constexpr Build kLast = {"last", kFeatureLevel - 1, queue::kApplyVersionOldest};
constexpr Build kNew = {"new", kFeatureLevel, queue::kApplyVersionOldest + 1};
constexpr Feature kExamples = {kNew.level, "Examples", "1.2.3", kNew.apply_version};

// Node 1 of three, with the build kNew.
class Observer {
 public:
  Observer() : replica_(MakeOptions(), MakeDisk()) { Step(replica::Drained{}); }

  void Connect(uint32_t id, const Build& build) {
    if (!build.heard()) return;
    Step(replica::PeerConnected{NodeId{id}, ""});
    Step(replica::PeerMessage{HeartbeatOf(id, build)});
  }

  void Disconnect(uint32_t id) { Step(replica::PeerDisconnected{NodeId{id}}); }

  // Node 2 passes on a heartbeat of node 3.
  void Relay(const Build& build) {
    peer::v1::Envelope envelope = HeartbeatOf(2, kLast);
    peer::v1::Route& route = *envelope.mutable_route();
    route.set_ttl(1);
    route.set_sequence(sequence_);
    *route.mutable_inner() = HeartbeatOf(3, build);
    Step(replica::PeerMessage{std::move(envelope)});
  }

  // With a store that keeps the version `kept`.
  ApiSettings Settings(uint32_t kept = 0) const {
    node::Published published;
    published.Update(replica_.view());
    published.NoteKeptVersion(kept);
    return {.oldest_member = [oldest = published.oldest_member()] { return oldest; },
            .agreed_version = [agreed = published.agreed_version()] { return agreed; }};
  }

 private:
  static replica::Options MakeOptions() {
    replica::Options options{.id = NodeId{1}};
    options.members = {NodeId{1}, NodeId{2}, NodeId{3}};
    options.apply_version = kNew.apply_version;
    return options;
  }

  static replica::Recovered MakeDisk() {
    replica::Recovered recovered;
    recovered.log.metadata = {.id = NodeId{1}, .incarnation = Incarnation{1}, .cluster_id = "c", .members = {}};
    for (const uint32_t id : {1, 2, 3}) recovered.log.metadata.members.push_back({NodeId{id}, Incarnation{id}});
    return recovered;
  }

  peer::v1::Envelope HeartbeatOf(uint32_t id, const Build& build) {
    peer::v1::Envelope envelope;
    envelope.set_source(id);
    envelope.set_target(1);
    envelope.set_incarnation(id);
    peer::v1::Heartbeat& heartbeat = *envelope.mutable_heartbeat();
    heartbeat.set_role(peer::v1::ROLE_FOLLOWER);
    heartbeat.set_sequence(++sequence_);
    heartbeat.set_version(build.name);
    heartbeat.set_feature_level(build.level);
    heartbeat.set_apply_version(build.apply_version);
    return envelope;
  }

  void Step(replica::Event event) {
    const absl::Time now = absl::UnixEpoch() + absl::Hours(1);
    replica_.Step({now, now}, std::move(event));
  }

  replica::Replica replica_;
  uint64_t sequence_ = 0;
};

std::string Answer(const Feature& feature, const ApiSettings& settings) {
  const Refusal refusal = Require(feature, settings);
  return refusal ? std::string(refusal->reason) : "";
}

TEST(VersionMix, AFeatureWaitsUntilAllMembersAreKnownToHaveIt) {
  for (const Build& second : {kUnheard, kLast, kNew}) {
    for (const Build& third : {kUnheard, kLast, kNew}) {
      SCOPED_TRACE(std::string(second.name) + " and " + third.name);
      Observer node;
      node.Connect(2, second);
      node.Connect(3, third);
      const bool upgraded = std::min(second.apply_version, third.apply_version) == kNew.apply_version;
      EXPECT_EQ(node.Settings().agreed_version(), upgraded ? kNew.apply_version : queue::kApplyVersionOldest);
      EXPECT_EQ(Answer(kExamples, node.Settings()), upgraded ? "" : "UPGRADE_NEEDED");
    }
  }
}

TEST(VersionMix, OnlyAnExtensionWithNoRetryNeedsTheUpgrade) {
  for (const Build& third : {kLast, kNew}) {
    for (const bool no_retry : {false, true}) {
      Observer node;
      node.Connect(2, kNew);
      node.Connect(3, third);
      v1::ExtendLeaseRequest request;
      request.add_leases()->set_task_id("a");
      request.set_no_retry(no_retry);
      std::string command;
      const Refusal refusal = PlanExtend(request, node.Settings(), &command);
      EXPECT_EQ(refusal ? refusal->reason : "", no_retry && third.level < kNew.level ? "UPGRADE_NEEDED" : "");
    }
  }
}

TEST(VersionMix, OnlyTheOwnReasonsOfLeasesNeedTheUpgradeInANack) {
  for (const Build& third : {kLast, kNew}) {
    Observer node;
    node.Connect(2, kNew);
    node.Connect(3, third);
    const auto refusal_of = [&node](const std::string& reason, const std::string& stack_trace) {
      v1::NackRequest request;
      request.set_reason("shared");
      request.add_leases()->set_task_id("a");
      request.mutable_leases(0)->set_reason(reason);
      request.mutable_leases(0)->set_stack_trace(stack_trace);
      std::string command;
      const Refusal refusal = PlanNack(request, node.Settings(), &command);
      return refusal ? refusal->reason : "";
    };
    const std::string expected = third.level < kNew.level ? "UPGRADE_NEEDED" : "";
    EXPECT_EQ(refusal_of("", ""), "");
    EXPECT_EQ(refusal_of("own", ""), expected);
    EXPECT_EQ(refusal_of("", "mine"), expected);
  }
}

TEST(VersionMix, TheRefusalNamesTheOldMember) {
  Observer node;
  node.Connect(2, kNew);
  node.Connect(3, kLast);
  const Refusal refusal = Require(kExamples, node.Settings());
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(refusal->message,
            "Examples need version 1.2.3 on all nodes, but node 3 has an older one; nothing was done. Upgrade that "
            "node, then retry.");
}

TEST(VersionMix, OnlyTheKeptVersionCountsOnAFollowerWhosePeerIsGone) {
  Observer node;
  node.Connect(2, kNew);
  node.Connect(3, kNew);
  node.Disconnect(3);
  EXPECT_EQ(Answer(kExamples, node.Settings()), "UPGRADE_NEEDED");
  EXPECT_EQ(Answer(kExamples, node.Settings(kNew.apply_version)), "");
}

TEST(VersionMix, ANodeThatIsBehindAsksForARetryUnlessItCatchesUpDuringTheCheck) {
  uint32_t agreed = 0;
  const auto read = [&] { return agreed; };
  EXPECT_EQ(Answer(kExamples, {.agreed_version = read, .ready = [] { return false; }}), "NO_LEADER");
  const auto catch_up = [&] {
    agreed = kExamples.apply_version;
    return true;
  };
  EXPECT_EQ(Answer(kExamples, {.agreed_version = read, .ready = catch_up}), "");
}

TEST(VersionMix, ANodeThatIsTooOldIsNotHeardThroughARelayUntilItIsUpgraded) {
  Observer node;
  node.Connect(2, kNew);
  node.Relay(kTooOld);
  EXPECT_EQ(node.Settings().oldest_member().node, kNoNode);
  node.Relay(kLast);
  EXPECT_EQ(node.Settings().oldest_member().node, NodeId{3});
}

}  // namespace
}  // namespace fila::api::version_mix
