// Rule 8: decides when and from where this node copies a task state, because its own is too old, differs or is damaged.
// It changes no log; state_copy.cc decides how the log continues after a copy. Pure.
//
//   Begin -> OnCopied -> Take, InstallAfter -> InstallWhenSynced -> OnInstalled
//
// A node keeps a damaged state until the copy is complete, and uses it for as long as it can if there is no better one.
#ifndef FILA_SERVER_REPLICA_CORE_STATE_COPIER_H_
#define FILA_SERVER_REPLICA_CORE_STATE_COPIER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/common/consensus/record.h"
#include "server/replica/event.h"
#include "server/replica/links/links.h"
#include "server/replica/log/apply_window.h"
#include "server/replica/log/log.h"
#include "server/replica/state/core_state.h"
#include "server/replica/step_context.h"

namespace fila::replica {

// Not thread-safe. Invariant: at most one copy is under way, from Begin until Drop or OnInstalled.
class StateCopier {
 public:
  // All of these must outlive this object.
  StateCopier(StepContext* step, const Links* links, const std::map<NodeId, Peer>* peers, const Role* role,
              const Metadata* metadata, const Log* log, const ApplyWindow* to_apply);

  // What is wrong with this node's own state. Each holds until OnInstalled.
  void NoteDifference() { differs_ = true; }
  void NoteDamage(const StateDamaged& event);
  bool state_differs() const { return differs_; }
  bool state_damaged() const { return damaged_; }
  bool state_unusable() const { return unusable_; }
  bool NeedsCopy() const { return differs_ || damaged_; }
  // Whether this node must apply nothing: it can't, or the copy that it needs must be newer than its own state.
  bool BlocksApplying() const;

  // Asks for a copy, preferably the leader's. Does nothing while one is under way, or soon after one has failed.
  void Begin(NodeId leader);
  // The same if this node's state differs or is damaged. `accepted` is the epoch of its log.
  void BeginIfNeeded(Epoch accepted);
  bool copying() const { return copy_ && !copy_->copy; }
  // How much disk space the last copy lacked; 0 if this node has got on without it.
  uint64_t lacks_bytes() const { return NeedsCopy() || to_apply_.last_given() == lacked_at_ ? lacks_bytes_ : 0; }
  // Returns false if the copy has failed, or was dropped before.
  bool OnCopied(StateCopied& event);
  void Drop(const char* why);
  // Drops a complete copy that would not advance or mend this node's state. Returns whether it did.
  bool DropIfOvertaken();

  // The complete copy; null if there is none.
  const StateCopied::Copy* ready() const { return copy_ && copy_->copy && !installing_ ? &*copy_->copy : nullptr; }
  // The same, if it reaches beyond `commit`. Then staged entries can build on it.
  const StateCopied::Copy* ReadyBeyond(LogIndex commit) const;
  // Where ready() came from.
  NodeId source() const { return copy_->source; }

  // Decides that ready() will replace this node's state. Call InstallAfter in the same step.
  StateCopied::Copy Take();
  // The journal must be synced up to this position first.
  void InstallAfter(uint64_t position) { installing_->position = position; }
  void InstallWhenSynced(uint64_t synced_position);
  bool installing() const { return installing_.has_value(); }
  void OnInstalled();

 private:
  // A copy of another node's task state, stored next to this node's own.
  struct StateCopy {
    uint64_t request = 0;
    NodeId source = kNoNode;
    std::optional<StateCopied::Copy> copy;  // set once the copy is complete
  };

  // A copy that is about to replace this node's task state.
  struct Installation {
    uint64_t request = 0;
    uint64_t position = 0;  // the journal must be synced up to here first
    bool begun = false;
  };

  const KnownLeader* leader() const { return LeaderOf(role_); }
  NodeId SourceOfCopy(NodeId leader) const;
  void BeginFrom(NodeId source);
  bool AwaitsRepair() const;
  void Repair(Epoch accepted);

  StepContext& step_;
  const Now& now_;
  const Links& links_;
  const std::map<NodeId, Peer>& peers_;
  const Role& role_;
  const Metadata& metadata_;
  const Log& log_;
  const ApplyWindow& to_apply_;

  bool differs_ = false;  // from the state of the other nodes
  bool damaged_ = false;
  bool unusable_ = false;            // implies damaged_
  bool all_states_damaged_ = false;  // as last traced
  std::optional<StateCopy> copy_;
  uint64_t last_copy_ = 0;
  size_t copies_failed_ = 0;  // in a row
  uint64_t lacks_bytes_ = 0;
  LogIndex lacked_at_ = 0;  // the last entry that was applied then
  absl::Time copy_not_before_ = absl::InfinitePast();
  std::optional<Installation> installing_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CORE_STATE_COPIER_H_
