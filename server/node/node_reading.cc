// The part of a node's metrics and health that is read on request, not counted as it happens.
#include <algorithm>
#include <filesystem>
#include <string>

#include "common/proto/proto_time.h"
#include "server/health/verdict.h"
#include "server/node/base/clock.h"
#include "server/node/node.h"
#include "server/node/reads/stall_survey.h"

namespace fila::node {
namespace {

using metrics::Role;

Role RoleOf(const replica::View& view) {
  switch (view.role) {
    case v1::MEMBER_ROLE_LEADER:
      return Role::kLeader;
    case v1::MEMBER_ROLE_CANDIDATE:
      return Role::kCandidate;
    case v1::MEMBER_ROLE_FOLLOWER:
      return Role::kFollower;
    default:
      return Role::kBlank;
  }
}

uint64_t Behind(uint64_t leader, uint64_t follower) { return leader - std::min(leader, follower); }

// Whether the node answered recently, so its log position is current.
bool Heard(const v1::Member& member) { return member.role() != v1::MEMBER_ROLE_UNSPECIFIED; }

void ReadOwnClock(const v1::Member& self, metrics::Reading* reading) {
  if (!self.has_clock_offset()) return;
  reading->clock_offset = FromProto(self.clock_offset());
  reading->clock_error = FromProto(self.clock_error());
}

const char* StateOfNonVoter(const v1::Member& node, NodeId standby) {
  if (NodeId{node.node_id()} == standby) return "standby";
  if (node.membership() == v1::MEMBERSHIP_JOINING) return "joining";
  return node.membership() == v1::MEMBERSHIP_REMOVED ? "removed" : "absent";
}

void ReadMembers(const v1::GetClusterStatusResponse& status, metrics::Reading* reading) {
  uint64_t last_of_leader = reading->prepared;
  bool leader_heard = false;
  for (const v1::Member& member : status.members()) {
    const NodeId id{member.node_id()};
    if (id == reading->self) {
      ReadOwnClock(member, reading);
      continue;
    }
    metrics::PeerReading peer{.id = id, .reachable = member.reachable() && member.relay_id() == 0, .lag = {}};
    if (reading->leader == reading->self && Heard(member))
      peer.lag = Behind(reading->prepared, member.prepared_index());
    if (reading->leader == id && Heard(member)) {
      leader_heard = true;
      last_of_leader = member.prepared_index();
    }
    reading->peers.push_back(peer);
  }
  if (leader_heard) reading->own_lag = Behind(last_of_leader, reading->prepared);
  if (!status.cluster_id().empty()) reading->voters = status.members_size();
  for (const v1::Member& node : status.non_voters()) {
    reading->non_voters.emplace_back(NodeId{node.node_id()}, StateOfNonVoter(node, reading->standby));
    if (node.node_id() == status.node_id()) ReadOwnClock(node, reading);
  }
}

}  // namespace

bool Node::alive() const { return MonotonicNow() - loop_.turned_at() < kStallLimit; }

metrics::Reading Node::Read(const metrics::WorkersOf& workers_of) {
  const replica::View view = loop_.ReplicaView();
  v1::GetClusterStatusResponse status = loop_.ClusterStatus();
  clocks_.AddTo(&status);
  metrics::Reading reading;
  reading.self = NodeId{status.node_id()};
  reading.role = RoleOf(view);
  reading.leader = view.leader;
  reading.epoch = view.accepted;
  reading.prepared = view.synced_last_index;
  reading.committed = view.commit;
  reading.applied = view.applied;
  reading.calls_waiting = view.calls_waiting;
  reading.mail_kept = view.mail_kept;
  reading.calls_open = loop_.calls_open();
  reading.section_wanted = view.section_wanted;
  reading.section_held = view.in_section;
  reading.standby = standby_.id();
  ReadMembers(status, &reading);
  if (const std::optional<absl::Duration> lag = standby_.Look(MonotonicNow(), status)) {
    // A follower that is cut off would blame the standby.
    if (reading.self == reading.leader || reading.self == reading.standby) reading.standby_lag = lag;
    // A standby that is cut off would blame the voters.
    if (reading.self == reading.standby) reading.peers.clear();
  }
  reading.cluster_time_lag = FromProto(status.cluster_time_lag());
  reading.tasks = store_->task_count();
  reading.queues = survey_.Read(workers_of);
  reading.store_damaged = store_->damage().found();
  reading.store_repairs = store_repairs_;
  if (const absl::StatusOr<uint64_t> free = FreeDiskBytes(data_dir_); free.ok()) reading.disk_free_bytes = *free;
  reading.min_free_disk = housekeeper_.min_free_disk();
  reading.store_bytes = store_->space().bytes;
  reading.watchers_dropped = events_.dropped();
  return reading;
}

v1::GetHealthResponse Node::Health(const metrics::WorkersOf& workers_of, const health::ShowsGroups& shows_groups) {
  const std::shared_ptr<const health::Findings> findings = survey_.Judge(workers_of);
  health::NodeFacts nodes{.status = ClusterStatus(), .now = absl::Now()};
  std::error_code unknown;
  if (const auto disk = std::filesystem::space(data_dir_, unknown); !unknown && disk.capacity > 0) {
    nodes.disk_free_share = static_cast<double>(disk.available) / static_cast<double>(disk.capacity);
  }
  return health::Verdict(nodes, findings.get(), shows_groups);
}

metrics::Stalls Node::ReadStalls() {
  if (!ready()) return {};  // its leases may have ended long ago
  return SurveyStalls(store_, published_.ClusterTimeUs(MonotonicNow()), published_.wall_time().dates().get());
}

void Node::Count(const queue::TaskCounts& counts) {
  instruments_.enqueued.Add(counts.enqueued);
  instruments_.leased.Add(counts.leased);
  instruments_.acked.Add(counts.acked);
  instruments_.nacked.Add(counts.nacked);
  instruments_.expired.Add(counts.expired);
  instruments_.released.Add(counts.released);
  instruments_.dead.Add(counts.dead);
  instruments_.redriven.Add(counts.redriven);
  instruments_.cancelled.Add(counts.cancelled);
  instruments_.snoozed.Add(counts.snoozed);
  instruments_.replaced.Add(counts.replaced);
  instruments_.too_late.Add(counts.too_late);
  instruments_.refused.Add(counts.refused);
  instruments_.scheduled.Add(counts.scheduled);
}

}  // namespace fila::node
