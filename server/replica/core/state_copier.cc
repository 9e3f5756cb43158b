#include "server/replica/core/state_copier.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"

namespace fila::replica {
namespace {

constexpr absl::Duration kCopyPauseMax = absl::Minutes(1);
constexpr size_t kCopyDoublingsMax = 10;

}  // namespace

StateCopier::StateCopier(StepContext* step, const Links* links, const std::map<NodeId, Peer>* peers, const Role* role,
                         const Metadata* metadata, const Log* log, const ApplyWindow* to_apply)
    : step_(*step),
      now_(step->now),
      links_(*links),
      peers_(*peers),
      role_(*role),
      metadata_(*metadata),
      log_(*log),
      to_apply_(*to_apply) {}

void StateCopier::NoteDamage(const StateDamaged& event) {
  damaged_ = true;
  unusable_ = unusable_ || event.unusable;
}

bool StateCopier::BlocksApplying() const {
  return installing_ || (differs_ && Follows(role_) && leader()) || unusable_ || AwaitsRepair();
}

// While some rows can still be read, the node only stops applying for a leader that has a good state.
bool StateCopier::AwaitsRepair() const {
  if (!damaged_ || !Follows(role_) || now_.monotonic < copy_not_before_) return false;
  if (unusable_ || copy_) return true;
  if (!leader()) return false;
  const auto& heartbeat = peers_.at(leader()->epoch.node).heartbeat;
  return heartbeat && !heartbeat->state_damaged();
}

void StateCopier::BeginIfNeeded(Epoch accepted) {
  if (differs_ && Follows(role_) && leader() && accepted == leader()->epoch) Begin(leader()->epoch.node);
  Repair(accepted);
}

// This needs no leader. A node without any state also tries damaged ones: a copy only succeeds if every row is intact.
void StateCopier::Repair(Epoch accepted) {
  if (!damaged_) return;
  const bool hopeless = std::all_of(peers_.begin(), peers_.end(), [](const auto& peer) {
    return peer.second.heartbeat && peer.second.heartbeat->state_damaged();
  });
  if (std::exchange(all_states_damaged_, hopeless) != hopeless && hopeless) {
    step_.Trace(
        "state_repair_impossible reason=\"no node has an intact store: keep their data, and restore a backup\"");
  }
  if (copy_ || installing_ || !AwaitsRepair() || (leader() && accepted != leader()->epoch)) return;
  std::vector<std::tuple<bool, bool, NodeId>> sources;  // the best is first
  for (const auto& [id, peer] : peers_) {
    if (!links_.IsNeighbour(id) || !peer.heartbeat || (peer.heartbeat->state_damaged() && !unusable_)) continue;
    if (peer.heartbeat->set_aside() || peer.heartbeat->applied() < std::max<LogIndex>(to_apply_.last_given(), 1))
      continue;
    sources.emplace_back(peer.heartbeat->state_damaged(), !leader() || leader()->epoch.node != id, id);
  }
  if (sources.empty()) return;
  std::sort(sources.begin(), sources.end());
  BeginFrom(std::get<NodeId>(sources[copies_failed_ % sources.size()]));
}

// The stream of a copy can't be relayed. But a task state only reflects committed entries, so any node that has enough
// of them will do if the leader can't be reached, or has failed to send its copy.
NodeId StateCopier::SourceOfCopy(NodeId leader) const {
  std::vector<NodeId> sources;
  for (const auto& [id, peer] : peers_) {
    if (links_.IsNeighbour(id) && (id == leader || peer.known_commit > to_apply_.last_given())) sources.push_back(id);
  }
  const auto damaged = [this](NodeId id) {
    return peers_.at(id).heartbeat && peers_.at(id).heartbeat->state_damaged();
  };
  if (!std::all_of(sources.begin(), sources.end(), damaged)) std::erase_if(sources, damaged);
  if (sources.empty()) return leader;
  std::stable_sort(sources.begin(), sources.end(), [this, leader](NodeId a, NodeId b) {
    if (a == leader || b == leader) return a == leader;
    return peers_.at(a).known_commit > peers_.at(b).known_commit;
  });
  return sources[copies_failed_ % sources.size()];
}

void StateCopier::Begin(NodeId leader) {
  if (copy_ || installing_ || now_.monotonic < copy_not_before_) return;
  BeginFrom(SourceOfCopy(leader));
}

void StateCopier::BeginFrom(NodeId source) {
  if (metadata_.may_have_forked) return;  // rule 21: the copy could replace tasks that only this node has
  copy_ = StateCopy{.request = ++last_copy_, .source = source, .copy = std::nullopt};
  step_.effects.copy.push_back({.request = copy_->request, .source = source});
  step_.Trace(absl::StrCat("state_copy_start source=", ToInt(source), " last_index=", log_.last_index()));
}

bool StateCopier::OnCopied(StateCopied& event) {
  if (!copy_ || copy_->request != event.request) return false;
  lacks_bytes_ = event.lacks_bytes;
  lacked_at_ = to_apply_.last_given();
  if (!event.copy) {
    // The next attempt may use another source. But if copying fails everywhere, for example because this disk is full,
    // pause longer each time.
    const int64_t doubled = int64_t{1} << std::min(copies_failed_++, kCopyDoublingsMax);
    copy_not_before_ = now_.monotonic + std::min(kCopyPauseMax, step_.options.heartbeat_timeout * doubled);
    Drop("failed");
    return false;
  }
  copies_failed_ = 0;
  copy_->copy = std::move(event.copy);
  return true;
}

void StateCopier::Drop(const char* why) {
  if (!copy_) return;
  step_.Trace(absl::StrCat("state_copy_dropped source=", ToInt(copy_->source), " reason=\"", why, "\""));
  copy_.reset();
}

bool StateCopier::DropIfOvertaken() {
  const LogIndex index = copy_->copy->state.index;
  if (index > to_apply_.last_given() || (index == to_apply_.last_given() && NeedsCopy())) return false;
  copy_not_before_ = now_.monotonic + step_.options.heartbeat_interval;
  Drop("no longer needed");
  return true;
}

const StateCopied::Copy* StateCopier::ReadyBeyond(LogIndex commit) const {
  const StateCopied::Copy* copy = ready();
  return copy != nullptr && copy->state.index > commit ? copy : nullptr;
}

StateCopied::Copy StateCopier::Take() {
  StateCopied::Copy copy = *std::move(copy_->copy);
  installing_ = Installation{.request = copy_->request};
  copy_.reset();
  return copy;
}

// Until the ADOPT record is synced, a crash must find the old task state.
void StateCopier::InstallWhenSynced(uint64_t synced_position) {
  if (!installing_ || installing_->begun) return;
  if (synced_position < installing_->position) return;
  installing_->begun = true;
  step_.effects.install.push_back({.request = installing_->request});
}

void StateCopier::OnInstalled() {
  FILA_INVARIANT(installing_ && installing_->begun, "a state is installed only if that was asked for");
  installing_.reset();
  differs_ = damaged_ = unusable_ = all_states_damaged_ = false;
}

}  // namespace fila::replica
