// Breaks each invariant of the protocol on purpose, and expects the check to fail.
#include "tests/simulation/checks/protocol_checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

#include "tests/simulation/base/violation.h"
#include "tests/simulation/world/disk.h"

namespace fila::sim {
namespace {

using ::testing::StartsWith;

constexpr Epoch kFirstEpoch{1, NodeId{3}};
constexpr Epoch kSecondEpoch{2, NodeId{2}};

template <typename F>
std::string Failing(const F& check) {
  try {
    check();
  } catch (const Violation& violation) {
    return violation.invariant();
  }
  return "";
}

// The disks of three nodes. The checks see everything that is written to them.
class Cluster {
 public:
  Cluster() {
    for (uint32_t i = 1; i <= 3; ++i) {
      who_[i] = {NodeId{i}, Incarnation{10 + i}, i};
      disks_[i] = std::make_unique<Disk>(NodeId{i}, Incarnation{10 + i}, [this, i](const Record& record) {
        checks.BecameDurable(who_[i], record, disks_[i]->durable(), disks_[i]->IntactLastIndex(/*applied=*/0));
      });
      Metadata& metadata = metadata_[i];
      metadata = {
          .id = NodeId{i}, .incarnation = Incarnation{10 + i}, .cluster_id = "c", .members = {}, .promised = {}};
      for (uint32_t j = 1; j <= 3; ++j) metadata.members.push_back({NodeId{j}, Incarnation{10 + j}});
    }
    for (uint32_t i = 3; i >= 1; --i) Durably(i, WriteMetadata{metadata_[i]});
  }

  void Append(uint32_t node, const Record& record) {
    Disk& disk = *disks_[node];
    const LogModel& log = disk.written();
    const ProtocolChecks::LogEnd before{log.accepted(), log.last_index(), log.HashAt(log.last_index())};
    disk.Append({disk.appended_position() + 1, record});
    checks.Appended(who_[node], record, before, disk.written());
  }
  void Durably(uint32_t node, const Record& record) {
    Append(node, record);
    disks_[node]->SyncAll();
  }
  void Promise(uint32_t node, Epoch epoch) {
    metadata_[node].promised = epoch;
    Durably(node, WriteMetadata{metadata_[node]});
  }
  // Adopts the node's current log for `epoch`.
  void Adopt(uint32_t node, Epoch epoch) {
    const LogModel& log = disks_[node]->written();
    const LogIndex last = log.last_index();
    Durably(node, AdoptLog{epoch, last, log.HashAt(last), last, log.HashAt(last), 0});
  }
  Entry NextEntry(uint32_t node, const std::string& body) {
    const LogModel& log = disks_[node]->written();
    return MakeEntry({.index = log.last_index() + 1,
                      .epoch = log.accepted(),
                      .previous_hash = log.HashAt(log.last_index()),
                      .cluster_time_us = 5},
                     body);
  }
  void Elect(uint32_t leader, Epoch epoch, std::initializer_list<uint32_t> followers) {
    Promise(leader, epoch);
    for (const uint32_t node : followers) Promise(node, epoch);
    Adopt(leader, epoch);
  }

  // Node 3 leads with all others in step, and proposes that only `ids` vote.
  Entry ProposeVoters(std::initializer_list<uint32_t> ids) {
    Elect(3, kFirstEpoch, {1, 2});
    for (const uint32_t node : {1U, 2U}) Adopt(node, kFirstEpoch);
    const Entry barrier = NextEntry(3, "barrier");
    for (const uint32_t node : {3U, 2U, 1U}) Durably(node, AppendEntry{barrier, 0});
    std::vector<Member> members;
    for (const uint32_t id : ids) members.push_back({NodeId{id}, who_[id].incarnation});
    EntryHeader header = NextEntry(3, "").header;
    header.kind = EntryKind::kConfig;
    Entry config = MakeEntry(header, EncodeMembers(members));
    MarkAndStore(3, config);
    return config;
  }
  void MarkAndStore(uint32_t node, const Entry& config) {
    metadata_[node].resized = true;
    Durably(node, WriteMetadata{metadata_[node]});
    Durably(node, AppendEntry{config, 0});
  }

  const ProcessId& who(uint32_t node) { return who_[node]; }
  const LogModel& durable(uint32_t node) { return disks_[node]->durable(); }
  const LogModel& written(uint32_t node) { return disks_[node]->written(); }

  ProtocolChecks checks{3};

 private:
  std::array<ProcessId, 4> who_;
  std::array<std::unique_ptr<Disk>, 4> disks_;
  std::array<Metadata, 4> metadata_;
};

peer::v1::Envelope PrepareOk(Epoch epoch, LogIndex last_index) {
  peer::v1::Envelope envelope;
  envelope.mutable_prepare_ok()->mutable_epoch()->set_round(epoch.round);
  envelope.mutable_prepare_ok()->mutable_epoch()->set_node(ToInt(epoch.node));
  envelope.mutable_prepare_ok()->set_last_index(last_index);
  return envelope;
}

peer::v1::Envelope Prepare(Epoch epoch) {
  peer::v1::Envelope envelope;
  envelope.mutable_prepare()->mutable_epoch()->set_round(epoch.round);
  envelope.mutable_prepare()->mutable_epoch()->set_node(ToInt(epoch.node));
  return envelope;
}

TEST(ProtocolChecks, OneCommittedEntryPasses) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  const Entry entry = cluster.NextEntry(3, "x");
  cluster.Durably(3, AppendEntry{entry, 0});
  EXPECT_EQ(cluster.checks.chosen_last(), 0U);
  cluster.Adopt(1, kFirstEpoch);
  cluster.Durably(1, AppendEntry{entry, 0});
  EXPECT_EQ(cluster.checks.chosen_last(), 1U);
  EXPECT_EQ(Failing([&] { cluster.checks.Applying(cluster.who(1), entry, cluster.durable(1)); }), "");
}

TEST(ProtocolChecks, AConfigNeedsBothQuorumsAndASyncedDecision) {
  Cluster cluster;
  const Entry config = cluster.ProposeVoters({2, 3});
  cluster.MarkAndStore(1, config);
  EXPECT_EQ(cluster.checks.chosen_last(), 1U);
  cluster.MarkAndStore(2, config);
  EXPECT_EQ(cluster.checks.chosen_last(), 2U);
  replica::View view;
  view.commit = 2;
  EXPECT_THAT(Failing([&] { cluster.checks.Stepped(cluster.who(3), view, cluster.written(3), cluster.durable(3)); }),
              StartsWith("3 "));
}

TEST(ProtocolChecks, AConfigMustNotChangeTwoVoters) {
  EXPECT_THAT(Failing([] { Cluster().ProposeVoters({3}); }), StartsWith("24 the voters change one at a time"));
}

TEST(ProtocolChecks, AnUnmarkedDiskMustNotStoreOtherVoters) {
  Cluster cluster;
  const Entry config = cluster.ProposeVoters({2, 3});
  EXPECT_THAT(Failing([&] { cluster.Durably(1, AppendEntry{config, 0}); }), StartsWith("a disk is marked"));
}

TEST(ProtocolChecks, ALowerEpochMustNotCommitWithoutAnElector) {
  const std::vector<Member> all = {{.id = NodeId{1}}, {.id = NodeId{2}}, {.id = NodeId{3}}};
  VoterChecks checks;
  checks.Formed(all);
  checks.Elected(all[1], kSecondEpoch, {all[0], all[1]}, checks.chosen());
  EXPECT_EQ(Failing([&] { checks.CheckOverlap(kFirstEpoch, 1, {{all[1], 1}, {all[2], 2}}); }), "");
  EXPECT_THAT(Failing([&] { checks.CheckOverlap(kFirstEpoch, 2, {{all[1], 1}, {all[2], 2}}); }), StartsWith("24 "));
}

TEST(ProtocolChecks, AnotherNodeMustNotUseAnEpoch) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  EXPECT_THAT(Failing([&] { cluster.checks.Sent(cluster.who(2), Prepare(kFirstEpoch), cluster.durable(2)); }),
              StartsWith("1 "));
}

TEST(ProtocolChecks, AnotherLifeMustNotUseAnEpoch) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  ProcessId again = cluster.who(3);
  again.life = 99;
  EXPECT_THAT(Failing([&] { cluster.checks.Sent(again, Prepare(kFirstEpoch), cluster.durable(3)); }), StartsWith("1 "));
}

TEST(ProtocolChecks, APromiseMustNotFallOnDisk) {
  Cluster cluster;
  cluster.Promise(1, kSecondEpoch);
  EXPECT_THAT(Failing([&] { cluster.Promise(1, kFirstEpoch); }), StartsWith("2 "));
}

TEST(ProtocolChecks, APrepareOkNeedsTheEntryOnDisk) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  cluster.Adopt(1, kFirstEpoch);
  const Entry entry = cluster.NextEntry(3, "x");
  cluster.Durably(3, AppendEntry{entry, 0});
  cluster.Append(1, AppendEntry{entry, 0});
  const auto voice = [&] { cluster.checks.Sent(cluster.who(1), PrepareOk(kFirstEpoch, 1), cluster.durable(1)); };
  EXPECT_THAT(Failing(voice), StartsWith("3 "));
}

TEST(ProtocolChecks, AFollowerMustNotInventAnEntry) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  cluster.Adopt(1, kFirstEpoch);
  EXPECT_THAT(Failing([&] { cluster.Durably(1, AppendEntry{cluster.NextEntry(1, "y"), 0}); }), StartsWith("4 "));
}

TEST(ProtocolChecks, AnApplyNeedsAQuorum) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  const Entry entry = cluster.NextEntry(3, "x");
  cluster.Durably(3, AppendEntry{entry, 0});
  EXPECT_THAT(Failing([&] { cluster.checks.Applying(cluster.who(3), entry, cluster.durable(3)); }), StartsWith("5 "));
}

TEST(ProtocolChecks, ALeaderNeedsPromisesOfAMajority) {
  Cluster cluster;
  EXPECT_THAT(Failing([&] { cluster.Elect(3, kFirstEpoch, {}); }), StartsWith("6 "));
}

TEST(ProtocolChecks, ALeaderNeedsEveryCommittedEntry) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  cluster.Adopt(1, kFirstEpoch);
  const Entry entry = cluster.NextEntry(3, "x");
  cluster.Durably(3, AppendEntry{entry, 0});
  cluster.Durably(1, AppendEntry{entry, 0});
  EXPECT_THAT(Failing([&] { cluster.Elect(2, kSecondEpoch, {1}); }), StartsWith("6 "));
}

TEST(ProtocolChecks, AFollowerMustNotDropAPreparedEntry) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  cluster.Adopt(1, kFirstEpoch);
  const Entry entry = cluster.NextEntry(3, "x");
  cluster.Durably(3, AppendEntry{entry, 0});
  cluster.Durably(1, AppendEntry{entry, 0});
  EXPECT_THAT(Failing([&] { cluster.Durably(1, AdoptLog{kFirstEpoch, 0, 0, 0, 0, 0}); }), StartsWith("8 "));
}

TEST(ProtocolChecks, AnEntryAppliedMustBeOnTheNodesOwnDisk) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1, 2});
  cluster.Adopt(1, kFirstEpoch);
  const Entry entry = cluster.NextEntry(3, "x");
  cluster.Durably(3, AppendEntry{entry, 0});
  cluster.Durably(1, AppendEntry{entry, 0});
  EXPECT_THAT(Failing([&] { cluster.checks.Applying(cluster.who(2), entry, cluster.durable(2)); }), StartsWith("14 "));
}

TEST(ProtocolChecks, StatesMustNotDiffer) {
  Cluster cluster;
  cluster.checks.Applied(cluster.who(1), {.index = 1, .state_hash = 7});
  EXPECT_THAT(Failing([&] { cluster.checks.Applied(cluster.who(2), {.index = 1, .state_hash = 8}); }),
              StartsWith("7 "));
}

TEST(ProtocolChecks, ABlankNodesPromiseCountsForNothing) {
  ProtocolChecks checks(3);
  Cluster cluster;
  cluster.Promise(3, kFirstEpoch);
  const ProcessId wiped{NodeId{1}, Incarnation{77}, 9};
  LogModel durable;
  durable.Apply(WriteMetadata{{.id = NodeId{1}, .incarnation = Incarnation{77}, .promised = kFirstEpoch}}, 0);
  cluster.checks.BecameDurable(wiped, WriteMetadata{durable.metadata()}, durable, durable.last_index());
  EXPECT_THAT(Failing([&] { cluster.Adopt(3, kFirstEpoch); }), StartsWith("11 "));
}

TEST(ProtocolChecks, ClusterTimeMustNotFall) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  cluster.Durably(3, AppendEntry{cluster.NextEntry(3, "x"), 0});
  Entry earlier = cluster.NextEntry(3, "y");
  earlier.header.cluster_time_us = 4;
  EXPECT_THAT(Failing([&] { cluster.Durably(3, AppendEntry{earlier, 0}); }), StartsWith("13 "));
}

TEST(ProtocolChecks, ACommitIndexNeedsAQuorum) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  cluster.Durably(3, AppendEntry{cluster.NextEntry(3, "x"), 0});
  replica::View view;
  view.promised = view.accepted = kFirstEpoch;
  view.commit = 1;
  EXPECT_THAT(Failing([&] { cluster.checks.Stepped(cluster.who(3), view, cluster.written(3), cluster.durable(3)); }),
              StartsWith("5 "));
}

// A message from node 1 that goes through relays.
peer::v1::Envelope Routed(uint32_t ttl) {
  peer::v1::Envelope envelope;
  envelope.mutable_route()->set_sequence(1);
  envelope.mutable_route()->set_ttl(ttl);
  envelope.mutable_route()->mutable_inner()->set_source(1);
  envelope.mutable_route()->mutable_inner()->mutable_prevote_request();
  return envelope;
}

TEST(ProtocolChecks, ARelayPassesAMessageOnOnceAndCountsItsHop) {
  Cluster cluster;
  const auto sends = [&](uint32_t node, const peer::v1::Envelope& envelope) {
    return Failing([&] { cluster.checks.Sent(cluster.who(node), envelope, cluster.durable(node)); });
  };
  EXPECT_EQ(sends(1, Routed(2)), "");
  EXPECT_THAT(sends(2, Routed(2)), StartsWith("19 ")) << "its hop is not counted";
  Cluster other;
  other.checks.Sent(other.who(1), Routed(2), other.durable(1));
  other.checks.Sent(other.who(2), Routed(1), other.durable(2));
  EXPECT_THAT(Failing([&] { other.checks.Sent(other.who(2), Routed(1), other.durable(2)); }), StartsWith("19 "))
      << "a second time";
  EXPECT_THAT(Failing([&] { Cluster().checks.Sent(other.who(1), Routed(3), other.durable(1)); }), StartsWith("19 "))
      << "three nodes never need so many hops";
}

TEST(ProtocolChecks, WhatIsRelayedMustBeDurableToo) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  peer::v1::Envelope envelope = Routed(2);
  *envelope.mutable_route()->mutable_inner() = PrepareOk(kFirstEpoch, 1);
  envelope.mutable_route()->mutable_inner()->set_source(1);
  EXPECT_THAT(Failing([&] { cluster.checks.Sent(cluster.who(1), envelope, cluster.durable(1)); }), StartsWith("3 "));
}

TEST(ProtocolChecks, AMailboxKeepsNoVotes) {
  Cluster cluster;
  peer::v1::Envelope envelope;
  envelope.mutable_mailbox_push()->mutable_inner()->set_source(1);
  *envelope.mutable_mailbox_push()->mutable_inner()->mutable_prepare_ok() = PrepareOk(kFirstEpoch, 0).prepare_ok();
  EXPECT_THAT(Failing([&] { cluster.checks.Sent(cluster.who(1), envelope, cluster.durable(1)); }), StartsWith("19 "));
}

replica::View ViewOf(Epoch promised, Epoch accepted) {
  replica::View view;
  view.promised = promised;
  view.accepted = accepted;
  return view;
}

TEST(ProtocolChecks, AHandoverNeedsATargetThatHasEverything) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1, 2});
  cluster.Adopt(1, kFirstEpoch);
  cluster.Adopt(2, kFirstEpoch);
  const Entry entry = cluster.NextEntry(3, "x");
  cluster.Durably(3, AppendEntry{entry, 0});
  const auto hand_over_to = [&](uint32_t target) {
    peer::v1::Envelope envelope;
    envelope.set_target(target);
    peer::v1::Handover& token = *envelope.mutable_handover();
    token.mutable_epoch()->set_round(kFirstEpoch.round);
    token.mutable_epoch()->set_node(ToInt(kFirstEpoch.node));
    token.set_last_index(1);
    token.set_last_hash(entry.header.Hash());
    return Failing([&] { cluster.checks.Sent(cluster.who(3), envelope, cluster.durable(3)); });
  };
  EXPECT_THAT(hand_over_to(1), StartsWith("15 ")) << "nothing is committed";
  cluster.Durably(1, AppendEntry{entry, 0});
  EXPECT_THAT(hand_over_to(2), StartsWith("15 ")) << "it is not on node 2's disk";
  EXPECT_EQ(hand_over_to(1), "");
}

TEST(ProtocolChecks, ALeaderMustNotGoOnAfterItsHandover) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  replica::View view = ViewOf(kFirstEpoch, kFirstEpoch);
  view.handed_over = true;
  const auto step = [&] {
    return Failing([&] { cluster.checks.Stepped(cluster.who(3), view, cluster.written(3), cluster.durable(3)); });
  };
  EXPECT_EQ(step(), "");
  view.last_index = 1;
  EXPECT_THAT(step(), StartsWith("15 "));
}

TEST(ProtocolChecks, NobodyRaisesAnEpochUnasked) {
  Cluster cluster;
  cluster.Elect(3, kFirstEpoch, {1});
  const auto step = [&](const replica::View& view) {
    return Failing([&] { cluster.checks.Stepped(cluster.who(2), view, cluster.written(2), cluster.durable(2)); });
  };
  ASSERT_EQ(step(ViewOf({}, {})), "");
  EXPECT_THAT(step(ViewOf(kSecondEpoch, {})), StartsWith("15 an epoch is raised"));
  peer::v1::Envelope prevote;
  prevote.set_target(2);
  prevote.mutable_prevote();
  cluster.checks.Sent(cluster.who(1), prevote, cluster.durable(1));
  EXPECT_EQ(step(ViewOf({3, NodeId{2}}, {})), "");
}

TEST(ProtocolChecks, TwoMustNotBeInTheSectionUnlessOneTookTheOtherForDead) {
  Cluster cluster;
  const auto enter = [&](uint32_t node, Epoch epoch, std::vector<NodeId> without) {
    replica::View view;
    view.in_section = true;
    view.section_epoch = epoch;
    view.section_without = std::move(without);
    return Failing(
        [&] { cluster.checks.Stepped(cluster.who(node), view, cluster.written(node), cluster.durable(node)); });
  };
  EXPECT_EQ(enter(1, kFirstEpoch, {}), "");
  EXPECT_THAT(enter(2, kFirstEpoch, {}), StartsWith("9 "));
  EXPECT_EQ(enter(2, kFirstEpoch, {NodeId{1}}), "");
  EXPECT_EQ(enter(2, kSecondEpoch, {}), "") << "another epoch's section";
  cluster.checks.Ended(cluster.who(2));
  EXPECT_EQ(enter(3, kSecondEpoch, {}), "") << "the process is gone, and its section with it";
}

}  // namespace
}  // namespace fila::sim
