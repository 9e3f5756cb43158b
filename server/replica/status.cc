// What a node shows of itself and of the others, to people and to tests.
#include <algorithm>
#include <set>

#include "common/proto_time.h"
#include "common/version.h"
#include "server/replica/core.h"
#include "server/replica/wire.h"

namespace fila::replica {
namespace {

void SetClock(absl::Duration offset, absl::Duration error, v1::Member* member) {
  *member->mutable_clock_offset() = ToProto(offset);
  *member->mutable_clock_error() = ToProto(error);
}

}  // namespace

NodeId Replica::Impl::ServingLeader() const {
  return leader() && leader()->serving && !IsSetAside() ? leader()->epoch.node : kNoNode;
}

View Replica::Impl::view() const {
  View view;
  view.member = MayPromise();
  view.role = !view.member               ? v1::MEMBER_ROLE_BLANK
              : Serving()                ? v1::MEMBER_ROLE_LEADER
              : candidacy() || Leading() ? v1::MEMBER_ROLE_CANDIDATE
                                         : v1::MEMBER_ROLE_FOLLOWER;
  view.set_aside = IsSetAside();
  view.leader = ServingLeader();
  if (view.leader != kNoNode) {
    view.leader_address =
        view.leader == options_.id ? options_.advertised_address : links_.advertised_address(view.leader);
  }
  view.promised = metadata_.promised;
  view.accepted = accepted_;
  view.last_index = log_.last_index();
  view.last_hash = log_.last_hash();
  view.commit = commit_;
  view.applied = applied_.index;
  view.synced_last_index = disk_.state().last_index;
  view.synced_promised = disk_.state().promised;
  view.synced_accepted = disk_.state().accepted;
  view.wanted_from = WantedFrom();
  view.serving = Serving();
  view.mail_kept = links_.mail_kept();
  view.handed_over = handover_ && handover_->sent;
  view.lamport = lamport_.time();
  view.clock = time_.clock();
  view.remembered_clocks = metadata_.clock;
  view.caught_up = lag_.caught_up();
  view.voters = voters_.committed();
  view.cluster_id = metadata_.cluster_id;
  view.reported_version = ListsAllVoters() ? options_.apply_version : queue::kApplyVersionOldest;
  for (const auto& [id, peer] : peers_) {
    if (!TakesPart(id)) continue;
    if (!peer.version.empty() && peer.feature_level < view.oldest.level) {
      view.oldest = {.node = id, .level = peer.feature_level};
    }
    // The leader names the version of a batch, and may never have heard a member that is gone.
    const bool known = Leading() || Reachable(id);
    view.reported_version = std::min(view.reported_version, known ? peer.apply_version : queue::kApplyVersionOldest);
  }
  calls_.Describe(&view);
  return view;
}

absl::Time Replica::Impl::LeaderFailedSince(NodeId leader, absl::Time now) const {
  const auto failed_since = [&](NodeId id) {
    return peers_.contains(id) ? links_.monitor().FailedSince(id, now) : now;
  };
  std::vector<absl::Time> voters;
  for (const Member& voter : voters_.committed().members) voters.push_back(failed_since(voter.id));
  if (voters.empty()) return failed_since(leader);
  std::sort(voters.rbegin(), voters.rend());
  return std::min(failed_since(leader), voters[Majority(voters.size()) - 1]);
}

std::vector<Epoch> Replica::Impl::LastEpochs(size_t entries_max) const {
  std::vector<Epoch> epochs;
  for (LogIndex index = log_.last_index(); log_.Has(index) && epochs.size() < entries_max; --index) {
    epochs.push_back(log_.At(index).header.epoch);
  }
  std::reverse(epochs.begin(), epochs.end());
  return epochs;
}

Standing Replica::Impl::standing() const {
  return {.leader = leader() && !IsSetAside() ? std::optional(*leader()) : std::nullopt,
          .leads = Leading(),
          .admits = Admitting(),
          .commit = commit_,
          .applied = applied_.index,
          .committed_at = committed_at_,
          .set_aside = IsSetAside()};
}

v1::GetClusterStatusResponse Replica::Impl::ClusterStatus(const Now& now) const {
  v1::GetClusterStatusResponse status;
  status.set_cluster_id(metadata_.cluster_id);
  status.set_leader_id(ToInt(ServingLeader()));
  status.set_set_aside(IsSetAside());
  status.set_epoch(ToString(leader() ? leader()->epoch : metadata_.promised));
  status.set_commit_index(commit_);
  status.set_node_id(ToInt(options_.id));
  status.set_configuration_index(voters_.committed().index);
  const Lineage lineage = OwnLineage();
  status.set_lineage(EncodeLineage(lineage));
  if (lineage.last_write_us != 0)
    *status.mutable_last_write_time() = ToProto(absl::FromUnixMicros(lineage.last_write_us));
  if (TooFewVotersLeft()) status.set_recovery_source_id(ToInt(PlanRecovery().source));
  std::set<NodeId> ids = {options_.id};
  for (const auto& [id, peer] : peers_) {
    if (listed_.contains(id) || Reachable(id)) ids.insert(id);
  }
  for (const Member& voter : voters_.committed().members) ids.insert(voter.id);
  for (const NodeId id : ids) {
    v1::Member* member = !Formed() || voters_.HasId(id) ? status.add_members() : status.add_non_voters();
    member->set_node_id(ToInt(id));
    member->set_membership(MembershipOf(id, now));
    if (id == options_.id) DescribeSelf(now, member);
    if (peers_.contains(id)) DescribePeer(id, now, member);
  }
  AddWarnings(&status);
  return status;
}

void Replica::Impl::DescribeSelf(const Now& now, v1::Member* member) const {
  member->set_address(options_.advertised_address);
  member->set_role(view().role);
  member->set_reachable(true);
  member->set_version(Version());
  member->set_feature_level(kFeatureLevel);
  member->set_prepared_index(disk_.state().last_index);
  member->set_committed_index(commit_);
  if (const std::optional<ClockOffset> clock = time_.WallClockOffset(now))
    SetClock(clock->offset, clock->error, member);
  member->set_condition(OwnCondition());
}

void Replica::Impl::DescribePeer(NodeId id, const Now& now, v1::Member* member) const {
  const Peer& peer = peers_.at(id);
  member->set_address(links_.advertised_address(id));
  if (listed_.contains(id)) member->set_peer_address(listed_.at(id));
  member->set_other_history(HasOtherHistory(id));
  member->set_version(peer.version);
  member->set_feature_level(peer.feature_level);
  member->set_reachable(links_.monitor().LinkUp(id, now.monotonic));
  if (member->reachable()) member->set_relay_id(ToInt(links_.RelayTo(id)));
  // The last heartbeat of a node that is gone no longer says what it is doing.
  if (!peer.heartbeat || !Reachable(id)) return member->set_condition(ConditionWithoutLink(id));
  const bool wiped = voters_.HasId(id) && !IsMember(id, links_.disk(id));
  switch (peer.heartbeat->role()) {
    case peer::v1::ROLE_LEADER:
      member->set_role(v1::MEMBER_ROLE_LEADER);
      break;
    case peer::v1::ROLE_NEW_LEADER:
      member->set_role(v1::MEMBER_ROLE_CANDIDATE);
      break;
    case peer::v1::ROLE_FOLLOWER:
      member->set_role(v1::MEMBER_ROLE_FOLLOWER);
      break;
    default:
      member->set_role(v1::MEMBER_ROLE_BLANK);
      break;
  }
  if (wiped || (Formed() && !voters_.HasId(id))) member->set_role(v1::MEMBER_ROLE_BLANK);
  member->set_condition(ConditionOf(id));
  if (peer.heartbeat->set_aside()) return;  // its indexes are those of another log
  member->set_prepared_index(peer.heartbeat->last_index());
  member->set_committed_index(peer.heartbeat->commit());
  if (peer.heartbeat->has_clock_offset_us()) {
    SetClock(absl::Microseconds(peer.heartbeat->clock_offset_us()),
             absl::Microseconds(peer.heartbeat->clock_error_us()), member);
  }
}

v1::Membership Replica::Impl::MembershipOf(NodeId id, const Now& now) const {
  if (!Formed()) return v1::MEMBERSHIP_UNSPECIFIED;
  if (voters_.HasId(id)) return v1::MEMBERSHIP_VOTER;
  if (id == options_.id) return metadata_.removed ? v1::MEMBERSHIP_REMOVED : v1::MEMBERSHIP_JOINING;
  const auto& heartbeat = peers_.at(id).heartbeat;
  if (!heartbeat || !Reachable(id) || !links_.monitor().LinkUp(id, now.monotonic)) return v1::MEMBERSHIP_ABSENT;
  // It may not have heard of its removal yet.
  const Configuration believed = VotersIn(*heartbeat);
  return heartbeat->removed() || believed.Has({id, links_.disk(id)}) ? v1::MEMBERSHIP_REMOVED : v1::MEMBERSHIP_JOINING;
}

}  // namespace fila::replica
