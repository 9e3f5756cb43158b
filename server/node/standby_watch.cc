#include "server/node/standby_watch.h"

#include <algorithm>

namespace fila::node {

std::optional<absl::Duration> StandbyWatch::Look(absl::Time now, const v1::GetClusterStatusResponse& status) {
  if (id_ == kNoNode) return std::nullopt;
  const std::lock_guard lock(mutex_);
  for (const v1::Member& node : status.members()) {
    if (NodeId{node.node_id()} == id_ && node.membership() == v1::MEMBERSHIP_VOTER) return std::nullopt;
    // Without a leader, this node can't know what has been committed.
    if (node.node_id() == status.leader_id() && node.role() == v1::MEMBER_ROLE_LEADER) {
      NoteCommit({.commit = std::max(node.committed_index(), status.commit_index()), .at = now});
    }
  }
  for (const v1::Member& node : status.non_voters()) {
    if (NodeId{node.node_id()} == id_ && node.membership() != v1::MEMBERSHIP_ABSENT) NoteStandby(node);
  }
  return std::max(now - reached_.at, absl::ZeroDuration());  // another thread's look may have overtaken this one
}

void StandbyWatch::NoteCommit(Mark mark) {
  if (!awaited_.empty() && (awaited_.back().commit == mark.commit || awaited_.size() == kMarksMax)) awaited_.pop_back();
  awaited_.push_back(mark);
}

void StandbyWatch::NoteStandby(const v1::Member& standby) {
  // It has lost what it had, as with a new disk.
  if (standby.other_history() || standby.prepared_index() < reached_.commit) reached_ = {};
  if (standby.other_history()) return;
  // The end of its log may be from a former leader, so only what it knows to be committed counts.
  const LogIndex has = std::min(standby.prepared_index(), standby.committed_index());
  for (; !awaited_.empty() && awaited_.front().commit <= has; awaited_.pop_front()) reached_ = awaited_.front();
}

}  // namespace fila::node
