// A node whose task state is damaged copies that of another node (state_copy.cc). It keeps its own until the copy is
// complete, and uses it for as long as it can if there is no better one.
#include "server/replica/damaged_state.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "server/replica/core.h"

namespace fila::replica {

void AssumeStateBeforeLog(Recovered* recovered) {
  const RecoveredLog& log = recovered->log;
  recovered->applied = {};
  recovered->applied.index = log.entries.empty() ? log.last_index : log.entries.front().header.index - 1;
  recovered->applied.hash = log.entries.empty() ? log.last_hash : log.entries.front().header.previous_hash;
  // If the newest committed configuration is in the log, or is the formation, no other one matters.
  recovered->configuration = {};
  if (log.metadata.configuration <= recovered->applied.index) {
    recovered->configuration.index = log.metadata.configuration;
  }
}

void Replica::Impl::On(StateDamaged& event) {
  state_damaged_ = true;
  state_unusable_ = state_unusable_ || event.unusable;
  heartbeat_at_ = now_.monotonic;
  if (state_unusable_ && !Following()) Resign("state_damaged");
}

// While some rows can still be read, the node only stops applying for a leader that has a good state.
bool Replica::Impl::AwaitsRepair() const {
  if (!state_damaged_ || !Following() || now_.monotonic < copy_not_before_) return false;
  if (state_unusable_ || copy_) return true;
  if (!leader()) return false;
  const auto& heartbeat = peers_.at(leader()->epoch.node).heartbeat;
  return heartbeat && !heartbeat->state_damaged();
}

// This needs no leader. A node without any state also tries damaged ones: a copy only succeeds if every row is intact.
void Replica::Impl::RepairState() {
  if (!state_damaged_) return;
  const bool hopeless = std::all_of(peers_.begin(), peers_.end(), [](const auto& peer) {
    return peer.second.heartbeat && peer.second.heartbeat->state_damaged();
  });
  if (std::exchange(all_states_damaged_, hopeless) != hopeless && hopeless) {
    Trace("state_repair_impossible reason=\"no node has an intact store: keep their data, and restore a backup\"");
  }
  if (copy_ || installing_ || !AwaitsRepair() || (leader() && accepted_ != leader()->epoch)) return;
  std::vector<std::tuple<bool, bool, NodeId>> sources;  // the best is first
  for (const auto& [id, peer] : peers_) {
    if (!links_.IsNeighbour(id) || !peer.heartbeat || (peer.heartbeat->state_damaged() && !state_unusable_)) continue;
    if (peer.heartbeat->set_aside() || peer.heartbeat->applied() < std::max<LogIndex>(to_apply_.last_given(), 1))
      continue;
    sources.emplace_back(peer.heartbeat->state_damaged(), !leader() || leader()->epoch.node != id, id);
  }
  if (sources.empty()) return;
  std::sort(sources.begin(), sources.end());
  BeginCopyFrom(std::get<NodeId>(sources[copies_failed_ % sources.size()]));
}

}  // namespace fila::replica
