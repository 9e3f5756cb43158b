#include "server/replica/status/status.h"

#include <set>

#include "common/base/version.h"
#include "common/proto/proto_time.h"
#include "server/replica/log/wire.h"
#include "server/replica/status/advice.h"

namespace fila::replica {
namespace {

void SetClock(absl::Duration offset, absl::Duration error, v1::Member* member) {
  *member->mutable_clock_offset() = ToProto(offset);
  *member->mutable_clock_error() = ToProto(error);
}

void SetCondition(const Condition& condition, v1::Member* member) {
  member->set_condition(condition.text);
  member->set_data_verdict(condition.verdict);
}

void DescribeSelf(const StatusView& view, v1::Member* member) {
  member->set_address(view.options.advertised_address);
  member->set_role(view.own.role);
  member->set_reachable(true);
  member->set_version(Version());
  member->set_feature_level(kFeatureLevel);
  member->set_prepared_index(view.own.synced_last_index);
  member->set_committed_index(view.own.commit);
  if (view.clock) SetClock(view.clock->offset, view.clock->error, member);
  SetCondition(OwnCondition(view), member);
}

void DescribePeer(const StatusView& view, NodeId id, v1::Member* member) {
  const Peer& peer = view.peers.at(id);
  member->set_address(view.links.advertised_address(id));
  if (view.listed.contains(id)) member->set_peer_address(view.listed.at(id));
  member->set_other_history(view.guard.HistoryOf(id).differs);
  member->set_version(peer.version);
  member->set_feature_level(peer.feature_level);
  member->set_reachable(view.links.monitor().LinkUp(id, view.now));
  if (member->reachable()) member->set_relay_id(ToInt(view.links.RelayTo(id)));
  // The last heartbeat of a node that is gone no longer says what it is doing.
  if (!peer.heartbeat || !view.links.Reachable(id)) return SetCondition(ConditionWithoutLink(view, id), member);
  const bool wiped = view.voters.IsWiped(id, view.links.disk(id));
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
  if (wiped || (view.formed && !view.voters.HasId(id))) member->set_role(v1::MEMBER_ROLE_BLANK);
  SetCondition(ConditionOf(view, id), member);
  if (peer.heartbeat->set_aside()) return;  // its indexes are those of another log
  member->set_prepared_index(peer.heartbeat->last_index());
  member->set_committed_index(peer.heartbeat->commit());
  if (peer.heartbeat->has_clock_offset_us()) {
    SetClock(absl::Microseconds(peer.heartbeat->clock_offset_us()),
             absl::Microseconds(peer.heartbeat->clock_error_us()), member);
  }
}

v1::Membership MembershipOf(const StatusView& view, NodeId id) {
  if (!view.formed) return v1::MEMBERSHIP_UNSPECIFIED;
  if (view.voters.HasId(id)) return v1::MEMBERSHIP_VOTER;
  if (id == view.options.id) return view.metadata.removed ? v1::MEMBERSHIP_REMOVED : v1::MEMBERSHIP_JOINING;
  const auto& heartbeat = view.peers.at(id).heartbeat;
  if (!heartbeat || !view.links.Reachable(id) || !view.links.monitor().LinkUp(id, view.now))
    return v1::MEMBERSHIP_ABSENT;
  // It may not have heard of its removal yet.
  const Configuration believed = VotersIn(*heartbeat, view.metadata);
  return heartbeat->removed() || believed.Has({id, view.links.disk(id)}) ? v1::MEMBERSHIP_REMOVED
                                                                         : v1::MEMBERSHIP_JOINING;
}

}  // namespace

v1::GetClusterStatusResponse DescribeCluster(const StatusView& view) {
  v1::GetClusterStatusResponse status;
  status.set_cluster_id(view.metadata.cluster_id);
  status.set_leader_id(ToInt(view.own.leader));
  status.set_set_aside(view.own.set_aside);
  status.set_epoch(ToString(view.leader ? view.leader->epoch : view.metadata.promised));
  status.set_commit_index(view.own.commit);
  status.set_node_id(ToInt(view.options.id));
  status.set_configuration_index(view.voters.committed().index);
  const Lineage lineage = view.guard.OwnLineage();
  status.set_lineage(EncodeLineage(lineage));
  if (lineage.last_write_us != 0)
    *status.mutable_last_write_time() = ToProto(absl::FromUnixMicros(lineage.last_write_us));
  status.set_recovery_source_id(ToInt(view.recovery_source));
  std::set<NodeId> ids = {view.options.id};
  for (const auto& [id, peer] : view.peers) {
    if (view.listed.contains(id) || view.links.Reachable(id)) ids.insert(id);
  }
  for (const Member& voter : view.voters.committed().members) ids.insert(voter.id);
  for (const NodeId id : ids) {
    v1::Member* member = !view.formed || view.voters.HasId(id) ? status.add_members() : status.add_non_voters();
    member->set_node_id(ToInt(id));
    member->set_membership(MembershipOf(view, id));
    SetCondition({}, member);
    if (id == view.options.id) DescribeSelf(view, member);
    if (view.peers.contains(id)) DescribePeer(view, id, member);
  }
  AddWarnings(view, &status);
  return status;
}

}  // namespace fila::replica
