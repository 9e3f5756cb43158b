// Rules 14 and 21: the one owner of what a node has concluded about its peers' histories and its own disk. It gathers
// the evidence, asks verdicts.h, keeps the answers, and says what the Replica must do about them. Pure.
#ifndef FILA_SERVER_REPLICA_DIVERGENCE_GUARD_H_
#define FILA_SERVER_REPLICA_DIVERGENCE_GUARD_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/cluster/lineage.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/common/consensus/record.h"
#include "server/replica/divergence/recovery_plan.h"
#include "server/replica/divergence/verdicts.h"
#include "server/replica/links/links.h"
#include "server/replica/log/disk_tracker.h"
#include "server/replica/log/log.h"
#include "server/replica/log/voters.h"
#include "server/replica/state/core_state.h"
#include "server/replica/state/time_sync.h"
#include "server/replica/step_context.h"

namespace fila::replica {

// What the Replica must do, in this order, before it handles anything else.
struct GuardActions {
  // 1. The metadata has a new incarnation. Step down, write it, and call OnRenewalWritten.
  bool give_up_vote = false;
  std::optional<Configuration> learn_voters = std::nullopt;  // 2.
  // 3. Send heartbeats, and write down the commit index: a crash must not lose what shows the difference.
  bool announce_rival = false;
  // 4. If leading, add an entry. Only this node sees the rival's reminder, but every voter sees that two logs part.
  bool add_entry = false;
  NodeId forget_reports_of = kNoNode;  // 5. so that it is no source of entries or of a task state
  NodeId stop_following = kNoNode;     // 6. if it is the leader
  bool write_metadata = false;         // 7.
  bool resign = false;                 // 8.
};

// What this node has concluded about a peer.
struct PeerHistory {
  bool rival = false;            // of this cluster, and still heard
  bool rival_set_aside = false;  // by its own word
  bool other_cluster = false;
  bool differs = false;   // one of these, or its log fits neither this leader's nor a recovery with this node
  bool opponent = false;  // this node should be a voter in that other history
};

// Not thread-safe. Only this class writes the metadata's `displaced`, `may_have_forked` and incarnations.
// Invariants: a displaced node does not lead. While a new incarnation is being synced, no message is judged or used.
class DivergenceGuard {
 public:
  // The parts of the Replica that hold the evidence. All must outlive the guard.
  struct Sources {
    StepContext& step;
    Metadata& metadata;
    const Log& log;
    const Epoch& accepted;
    const LogIndex& commit;
    const DiskTracker& disk;
    const Voters& voters;
    const Role& role;
    const Links& links;
    const TimeSync& time;
    const std::map<NodeId, Peer>& peers;
  };
  explicit DivergenceGuard(const Sources& sources) : node_(sources) {}
  // Once the sources are filled from the disk.
  void Start() { vouched_ = OwnDisk(); }

  // Messages. First judge a heartbeat, and then ask the other two.
  [[nodiscard]] GuardActions Judge(Member sender, const peer::v1::Heartbeat& heartbeat);
  bool Ignores(NodeId peer) const;
  // False if the message would make this node's disk count before its sender could say that it is an older copy.
  bool MayUse(NodeId from, const peer::v1::Envelope& envelope) const;
  void AddTo(NodeId to, peer::v1::Heartbeat* heartbeat) const;

  // Other evidence.
  void OnAnswer(PeerAnswered answer);
  void OnNewStream(NodeId peer) { files_[peer].answer.reset(); }
  // For a leader: a hash that the peer has named differs from this log's. Returns whether that is news.
  bool OnHashDiffers(NodeId peer);
  // The peer's hash fits, or it has a new disk, or this node begins to lead.
  void ForgetHashOf(NodeId peer) { files_[peer].hash_differs = false; }
  void OnRenewalWritten(uint64_t position);
  // Rule 23: an operator has chosen this node's log. Write the metadata afterwards.
  void OnRecovered() { node_.metadata.may_have_forked = false; }

  // Once in each step, in this order.

  // True once: when a new incarnation is synced, and can be shown to others (rule 0).
  bool FinishRenewal();
  // The rivals to pass to JudgeAgain before this node promises anything.
  std::vector<NodeId> ReviewRivals();
  [[nodiscard]] GuardActions JudgeAgain(NodeId rival);
  [[nodiscard]] GuardActions CheckMajority(bool quorum_connected);
  [[nodiscard]] GuardActions CheckFork();

  // This node.
  bool set_aside() const;
  bool renewing() const { return renewal_position_.has_value(); }
  // No leader may replace the log up to here. A sole voter has committed all of its own.
  LogIndex KeptThrough() const { return node_.metadata.may_have_forked ? node_.log.last_index() : node_.commit; }
  Lineage OwnLineage() const;

  // Rule 23. Whether the voters that have their disks could not make a majority, even if all were up.
  bool TooFewVotersLeft() const;
  RecoveryEvidence EvidenceForRecovery() const;

  // A peer.
  PeerHistory HistoryOf(NodeId peer) const;
  // Whether its last heartbeat made it a rival, however long ago.
  bool WasRival(NodeId peer) const { return FileOf(peer).rival_heartbeat.has_value(); }
  // Empty for a rival.
  const std::optional<Lineage>& LineageOf(NodeId peer) const { return FileOf(peer).lineage; }
  // What it has said about itself, while there is no stream to it.
  const std::optional<PeerAnswered>& AnswerOf(NodeId peer) const { return FileOf(peer).answer; }

 private:
  struct PeerFile {
    PeerVerdict verdict = PeerVerdict::kUnheard;
    std::optional<peer::v1::Heartbeat> rival_heartbeat;  // set exactly for the two kinds of rival
    std::optional<Lineage> lineage;
    std::optional<PeerAnswered> answer;
    bool hash_differs = false;
  };

  const PeerFile& FileOf(NodeId peer) const;
  bool Formed() const { return !node_.metadata.cluster_id.empty(); }
  Member Self() const { return {node_.step.options.id, node_.metadata.incarnation}; }
  bool SoleVoter() const { return node_.voters.size() == 1 && node_.voters.HasId(Self().id); }
  void RenewIncarnation();

  // evidence.cc
  DiskClaim OwnDisk() const;
  bool InService() const;
  std::optional<DiskClaim> UnmetClaim(const peer::v1::Heartbeat& heartbeat) const;
  bool LogsHaveParted(const std::optional<Lineage>& lineage, const peer::v1::Heartbeat& heartbeat) const;
  HeartbeatEvidence EvidenceIn(Member sender, const peer::v1::Heartbeat& heartbeat,
                               const std::optional<Lineage>& lineage) const;
  bool IsRival(NodeId peer) const;
  bool IsOfOtherCluster(NodeId peer) const;
  bool HasOtherHistory(NodeId peer) const;
  std::optional<OtherSide> SideOf(NodeId peer) const;
  MajorityEvidence EvidenceOfPeers(bool quorum_connected) const;

  const Sources node_;
  std::map<NodeId, PeerFile> files_;
  DiskClaim vouched_;                         // the disk when this node was last in service, or else at its start
  std::optional<uint64_t> renewal_position_;  // the new incarnation counts once the journal is synced up to here
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_DIVERGENCE_GUARD_H_
