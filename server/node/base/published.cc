#include "server/node/base/published.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace fila::node {

bool Published::Update(const replica::View& view) {
  RaiseLamport(view.lamport);
  oldest_member_.store(view.oldest);
  reported_version_.store(view.reported_version);
  sole_voter_.store(view.member && view.voters.members.size() == 1);
  const bool changed = sends_away_.exchange(view.sends_away) != view.sends_away;
  std::lock_guard lock(mutex_);
  if (leader_.cluster_id != view.cluster_id) leader_.cluster_id = view.cluster_id;
  leader_.epoch = view.accepted;
  clock_ = view.clock;
  voters_ = view.voters;
  if (leader_.id == view.leader && leader_.is_self == view.serving && leader_.address == view.leader_address) {
    return changed;
  }
  leader_.id = view.leader;
  leader_.is_self = view.serving;
  leader_.address = view.leader_address;
  return true;
}

api::LeaderHint Published::leader() const {
  std::lock_guard lock(mutex_);
  return leader_;
}

std::string Published::cluster_id() const {
  std::lock_guard lock(mutex_);
  return leader_.cluster_id;
}

std::vector<NodeId> Published::voters() const {
  const std::lock_guard lock(mutex_);
  return IdsOf(voters_.members);
}

bool Published::IsVoter(Member member) const {
  const std::lock_guard lock(mutex_);
  return voters_.Has(member);
}

int64_t Published::ClusterTimeUs(absl::Time monotonic) const {
  std::lock_guard lock(mutex_);
  return clock_.At(monotonic);
}

uint64_t Published::NextLamport(uint64_t observed) {
  uint64_t now = lamport_.load();
  uint64_t next = std::max(now, observed) + 1;
  while (!lamport_.compare_exchange_weak(now, next)) next = std::max(now, observed) + 1;
  return next;
}

uint32_t Published::agreed_version() const { return std::max(kept_version_.load(), reported_version_.load()); }

void Published::NoteKeptVersion(uint32_t version) {
  if (version > kept_version_.load()) kept_version_.store(version);
}

void Published::NoteConnected(NodeId peer) {
  const std::lock_guard lock(mutex_);
  connected_.insert(peer);
  refusals_.erase(peer);
}

void Published::NoteDisconnected(NodeId peer) {
  const std::lock_guard lock(mutex_);
  connected_.erase(peer);
}

bool Published::IsAbsent(NodeId peer) const {
  const std::lock_guard lock(mutex_);
  return !voters_.HasId(peer) && !connected_.contains(peer);
}

void Published::SetRefusal(NodeId peer, const std::string& advice) {
  const std::lock_guard lock(mutex_);
  refusals_[peer] = advice;
}

void Published::AddRefusals(v1::GetClusterStatusResponse* status) const {
  const std::lock_guard lock(mutex_);
  for (auto* nodes : {status->mutable_members(), status->mutable_non_voters()}) {
    for (v1::Member& member : *nodes) {
      const auto refusal = refusals_.find(NodeId{member.node_id()});
      if (refusal != refusals_.end() && !member.reachable()) member.set_condition(refusal->second);
    }
  }
}

void Published::NoteTwin(NodeId id, const std::string& advice, absl::Time now) {
  const std::lock_guard lock(mutex_);
  twins_[id] = {absl::StrCat("two nodes have id ", ToInt(id), ": ", advice), now + absl::Seconds(3)};
}

void Published::AddTwins(absl::Time now, v1::GetClusterStatusResponse* status) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [id, twin] : twins_) {
    if (now < twin.second) status->add_warnings(twin.first);
  }
}

void Published::RaiseLamport(uint64_t at_least) {
  uint64_t now = lamport_.load();
  while (now < at_least && !lamport_.compare_exchange_weak(now, at_least)) {
  }
}

}  // namespace fila::node
