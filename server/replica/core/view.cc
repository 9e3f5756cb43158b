// What the rest of the node and tests see of a Replica.
#include <algorithm>
#include <optional>
#include <vector>

#include "server/replica/core/core.h"
#include "server/replica/status/status.h"

namespace fila::replica {

NodeId Replica::Impl::ServingLeader() const {
  return leader() && leader()->serving && !guard_.set_aside() ? leader()->epoch.node : kNoNode;
}

View Replica::Impl::view() const {
  View view;
  view.member = MayPromise();
  view.role = !view.member               ? v1::MEMBER_ROLE_BLANK
              : Serving()                ? v1::MEMBER_ROLE_LEADER
              : candidacy() || Leading() ? v1::MEMBER_ROLE_CANDIDATE
                                         : v1::MEMBER_ROLE_FOLLOWER;
  view.set_aside = guard_.set_aside();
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
  view.reported_version = ListsAllVoters() ? options_.apply_version : 0;
  for (const auto& [id, peer] : peers_) {
    if (!TakesPart(id)) continue;
    if (!peer.version.empty() && peer.feature_level < view.oldest.level) {
      view.oldest = {.node = id, .level = peer.feature_level};
    }
    // The leader names the version of a batch, and may never have heard a member that is gone.
    const bool known = Leading() || Reachable(id);
    view.reported_version = std::min(view.reported_version, known ? peer.apply_version : 0);
  }
  view.reported_version = std::max(view.reported_version, options_.oldest_apply_version);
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
  static_assert(queue::kLastRelease == "0.6.0", "no later leader names older rules, so delete Standing::old_rules");
  const bool old_rules = kept_version_ < queue::kApplyVersionOldest && leader() &&
                         peers_.contains(leader()->epoch.node) &&
                         peers_.at(leader()->epoch.node).version.starts_with("0.6.");
  return {.leader = leader() && !guard_.set_aside() ? std::optional(*leader()) : std::nullopt,
          .leads = Leading(),
          .admits = Admitting(),
          .commit = commit_,
          .applied = applied_.index,
          .committed_at = committed_at_,
          .set_aside = guard_.set_aside(),
          .old_rules = old_rules,
          .spares_leases = kept_version_ >= queue::kApplyVersionOfSparedLeases};
}

v1::GetClusterStatusResponse Replica::Impl::ClusterStatus(const Now& now) const {
  const bool too_few_voters = guard_.TooFewVotersLeft();
  const NodeId recovery_source = too_few_voters ? PlanRecovery(guard_.EvidenceForRecovery()).source : kNoNode;
  return DescribeCluster({.now = now.monotonic,
                          .own = view(),
                          .options = options_,
                          .metadata = metadata_,
                          .reload_problems = reload_problems_,
                          .clock = time_.WallClockOffset(now),
                          .state_damaged = copier_.state_damaged(),
                          .damaged_entries = faulty_.size(),
                          .disk_low = space_.low,
                          .store_lacks_bytes = space_.store_lacks_bytes,
                          .copy_lacks_bytes = copier_.lacks_bytes(),
                          .formed = Formed(),
                          .formation_problem = formation_problem_,
                          .voters = voters_,
                          .leader = leader(),
                          .too_few_voters = too_few_voters,
                          .recovery_source = recovery_source,
                          .setting = setting_,
                          .listed = listed_,
                          .links = links_,
                          .peers = peers_,
                          .guard = guard_});
}

}  // namespace fila::replica
