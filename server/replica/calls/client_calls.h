// Client calls on one node, from arrival to answer: those of its own clients and, while it leads, those that other
// nodes forward to it. Pure.
//
//   router.cc      arrival, the way to the leader or into its log, deadlines, answers
//   leader_wait.cc   rule 19: how long calls wait for a leader
//   forwarder.cc     between nodes
//   write_section.cc  rule 13: whose batch comes next
//   batcher.cc        calls become entries, and results become answers
//   heavy_calls.cc    which calls wait, so that those with large payloads don't hold up the others
//   dequeue_broker.cc       waiting for tasks, leases, releases
//   read_rounds.cc          linearizable reads
//
// This class uses the rest of the replica through `Protocol`, which in turn calls the public functions below.
#ifndef FILA_SERVER_REPLICA_CALLS_CLIENT_CALLS_H_
#define FILA_SERVER_REPLICA_CALLS_CLIENT_CALLS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/base/aimd_limit.h"
#include "server/algorithms/ricart_agrawala.h"
#include "server/replica/calls/call_table.h"
#include "server/replica/calls/gathering.h"
#include "server/replica/calls/live_requests.h"
#include "server/replica/calls/protocol.h"
#include "server/replica/calls/task_supply.h"
#include "server/replica/replica.h"
#include "server/replica/step_context.h"

namespace fila::replica {

// An enqueue should take no longer than this. If one does, the node takes on less at the same time.
inline constexpr absl::Duration kEnqueueTimeMax = absl::Milliseconds(400);

// Not thread-safe.
class ClientCalls {
 public:
  // `step` and `protocol` must outlive this object.
  ClientCalls(StepContext* step, Protocol* protocol);

  // Events from this node's clients.
  void On(SubmitCommand& event);
  void On(SubmitDequeue& event);
  void On(SubmitRead& event);
  void On(SubmitTransfer& event);
  void On(CancelCall& event);
  void On(Stop&);

  // Messages from other nodes.
  void OnForward(NodeId from, peer::v1::Forward& forward);
  void OnForwardReply(NodeId from, peer::v1::ForwardReply& reply);
  void OnForwardCancel(NodeId from, const peer::v1::ForwardCancel& cancel);
  void OnRequestCs(NodeId from, const peer::v1::RequestCs& request);
  void OnReplyCs(NodeId from, const peer::v1::ReplyCs& reply);

  // Changes in the protocol.
  void OnEpoch(Epoch epoch);  // this node now leads or follows in `epoch`
  void OnServing(Epoch epoch);
  void OnEpochLost();  // this node has stopped leading
  // This node does not lead. Calls of its own clients wait for the next leader. Other nodes send theirs to that leader
  // themselves.
  void ReturnToWaiting();
  // A leader appeared, or can be reached again. Sends all unanswered calls again. That is safe, because commands are
  // idempotent by task id, token or request id, and the leader recognises a call by its number.
  void ForwardAgain();
  // The leader's messages now come through a relay, so answers may have been lost on the way before.
  void OnAnswersLost() { answers_lost_until_ = forward_check_at_ = now_.monotonic; }
  void AddPeer(NodeId peer) { section_.AddPeer(peer); }
  void OnPeerConnected() { ask_at_ = now_.monotonic; }
  // `origin` can't be reached. It will send its calls again.
  void DropCallsOf(NodeId origin);
  // Notes which process a peer is now. Returns false if `life` is that of a process that is gone. `echo`: the newest of
  // this node's heartbeats that the peer echoes.
  bool NoteLife(NodeId id, uint64_t life, uint64_t echo = 0);
  // Rule 12: submits calls again whose entries were dropped from the log, or are never applied here, because a copied
  // task state reflects them.
  void ResubmitDropped(LogIndex skipped_through = 0);
  void OnApplied(Applied& event);
  // The task state was replaced by a copy from another node, which reflects the entries up to `index`.
  void OnStateReplaced(LogIndex index) {
    supply_.ForgetReady();
    requests_.OnStateReplaced();
    ResubmitDropped(index);
  }
  void On(StoreLag& event) { store_behind_ = event.behind; }
  void OnTransferFailed(CallNumber call);

  // The two parts of a step: answer, forward or admit calls; then propose batches.
  void Route();
  void Propose();

  bool empty() const { return calls_.empty(); }
  bool AwaitsResultOf(LogIndex index) const { return proposals_.count(index) != 0; }
  absl::Time NextWake() const;
  void Describe(View* view) const;

 private:
  // The calls of one log entry, in the order of its commands.
  struct Proposal {
    uint64_t hash = 0;
    std::vector<CallNumber> calls;
    bool leases = false;
    uint64_t heavy_bytes = 0;  // the sum of HeavyBytes
  };
  // Reads that share one round of heartbeats, which proves that this node still leads.
  struct ReadRound {
    LogIndex read_index = 0;
    std::vector<CallNumber> calls;
  };
  // The life of a peer's current process, and of the one before.
  struct Life {
    uint64_t now = 0;
    uint64_t before = 0;
    uint64_t noted_at = 0;  // heartbeats of this node from this one on were sent after `now` was first heard
  };

  void Trace(std::string text) { step_.Trace(std::move(text)); }

  // admission.cc
  bool TakesOn(const Call& call) const;
  void Add(Call call);
  // The leader that serves and can be reached; kNoNode if there is none.
  NodeId UsableLeader() const;
  void RouteWaiting();
  void NoteWaiting(NodeId leader);
  void BringToLeader(Call& call);
  void Admit(Call& call);
  void Admit(Call& call, const WriteCall& write);
  void Admit(Call& call, DequeueCall& dequeue);
  void Admit(Call& call, ReadCall& read);
  void Admit(Call& call, TransferCall& transfer);
  void AdmitConfig(Call& call, std::variant<NotYet, CallOutcome, LogPosition> result);
  bool TransferDone(TransferCall* transfer) const;
  void Cancel(Call& call);
  void Expire();
  void GiveUp(Call& call, CallEnd end);
  void EndParking(Call& call);
  void EndOverdueParking();
  CallEnd WhyNotDone(const Call& call) const;
  void NoteEnqueue(const Call& call, CallEnd end);
  void Answer(Call& call, CallOutcome outcome);
  void AnswerAndReleaseTheRest(Call& call, CallOutcome outcome);

  // sending_away.cc
  absl::Duration LeaderPatience() const;
  bool SendsAwayAtOnce(const Call& call) const;
  void SendCallersAway();

  // forwarding.cc
  void Forward(Call& call);
  void ForwardUnanswered();
  void AnswerForwarder(Call& call, CallOutcome outcome);
  void Refuse(NodeId to, uint64_t id, peer::v1::ForwardRefusal refusal);
  void OnRefused(Call& call, NodeId by, peer::v1::ForwardRefusal refusal);

  // write_section.cc
  void ForgetSection(NodeId owner);
  bool NeedsSection(Call& call) const;
  void SendSectionRequest(NodeId to);
  void AskForSection();
  void SendSectionReply(const SectionRequest& request);
  void RunSection();
  std::set<NodeId> NotWaitedFor() const;
  bool SectionWanted(const Standing& standing);
  bool SectionDone(const Standing& standing);
  void ReleaseSection();
  void TakeSectionBatch(const Standing& standing);

  // batches.cc
  void FormBatches();
  // Whether only a few enqueues are admitted, and they should wait for more.
  bool Gathers();
  LogIndex FormBatchesOf(std::deque<CallNumber>* admitted);
  void Await(const LogPosition& entry, std::vector<CallNumber> calls);
  void Finish(queue::EntryResult& result, const queue::Hints& hints);
  void AdmitAgain(Call& call);

  // heavy_calls.cc
  bool IsLarge(const Call& call) const;
  bool HasRoomForLeases() const;
  // About how many bytes of payloads the call will write or read when it is applied; 0 if they are few.
  uint64_t HeavyBytes(Call& call) const;
  // `bytes`: those of the entry that is being formed.
  bool HasRoomForHeavy(uint64_t bytes) const;
  // Returns false if the call can be part of `entry`, and counts it there.
  bool Hold(Call& call, Proposal* entry);
  void AdmitHeld();

  // reads.cc
  uint64_t ReadRoundsBegun() const { return read_rounds_ + (read_round_ ? 1 : 0); }
  void StartReadRound();
  void CheckReadRound();
  void FinishReads();

  // dequeues.cc
  void EndWait(Call& call);
  void AdmitDequeues();
  // Whether a dequeue that has just arrived goes into the log, whatever the hints say is ready.
  bool SkipsParking(Call& call);
  // Adds leases for the tasks of the entry that is being formed from `admitted`.
  void HandOff(std::deque<CallNumber>* admitted);
  void ProposeLease(Call& call) { ProposeLease(call, &admitted_); }
  void ProposeLease(Call& call, std::deque<CallNumber>* admitted);
  void ProposeAgain(Call& call);
  void NoLongerAsked(Call& call);
  void FinishDequeue(Call& call, storage::v1::CommandResult& result, const queue::Hints& hints);
  void Release(const storage::v1::LeaseOutcome& leases);

  StepContext& step_;
  const Options& options_;
  const Now& now_;
  Protocol& protocol_;

  CallTable calls_;
  AnsweredDequeues answered_;
  LiveRequests requests_;
  bool stopping_ = false;
  bool waiting_traced_ = false;
  AimdLimit enqueue_limit_;  // for CallTable::enqueue_work
  // Calls of other nodes that were refused for good, newest last. Their clients know that nothing was done.
  std::deque<std::pair<NodeId, uint64_t>> refused_;

  // Without a leader.
  std::optional<absl::Time> leaderless_since_;
  std::optional<CallEnd> sends_away_;  // kNoLeader or kSetAside
  absl::Time send_away_at_;            // when to look for calls that have waited long enough

  // Forwarding.
  const uint64_t call_base_;  // added to call numbers on the wire, so that answers for an earlier process match none
  absl::Time forward_check_at_ = absl::InfinitePast();
  CallNumber forwarded_again_through_ = 0;                // where the last check ended, if more dequeues were late
  absl::Time answers_lost_until_ = absl::InfinitePast();  // answers to calls forwarded before this time may be lost
  absl::Time probed_at_ = absl::InfinitePast();           // whether the leader has Standing::old_rules

  // On the leader.
  uint64_t serving_round_ = 0;         // the round of its epoch; 0: not serving
  std::deque<CallNumber> admitted_;    // for the leader's own turn in the write section
  std::deque<CallNumber> in_section_;  // from nodes that were in the write section
  // Admitted calls that wait while others pass, and the queues of the enqueues among them.
  std::deque<CallNumber> held_leases_;
  std::deque<CallNumber> held_heavy_;
  std::set<std::string, std::less<>> held_queues_;
  bool store_behind_ = false;
  std::map<LogIndex, Proposal> proposals_;
  Gathering gathering_{options_.gather_interval};
  TaskSupply supply_;
  int64_t urgent_due_us_ = 0;           // as in queue::Hints
  std::set<std::string> check_queues_;  // queues whose parked dequeues may now get tasks
  std::set<CallNumber> overdue_;        // parked past their wait, because supply_ may be stale
  uint64_t last_release_ = 0;

  std::vector<CallNumber> reads_waiting_;  // for the next round
  std::optional<ReadRound> read_round_;
  uint64_t read_rounds_ = 0;                           // that a quorum has answered
  absl::Time read_round_at_ = absl::InfiniteFuture();  // when dequeues want the next one
  std::set<CallNumber> confirming_;                    // reads that wait until their index is applied

  // The write section.
  RicartAgrawala section_;
  Epoch section_epoch_;
  std::map<NodeId, Life> lives_;
  absl::Time wanted_at_ = absl::InfinitePast();
  absl::Time held_until_ = absl::InfinitePast();
  absl::Time ask_at_ = absl::InfinitePast();
  std::deque<CallNumber> for_section_;    // on a follower in classic mode: commands of its clients
  std::deque<CallNumber> brought_;        // sent by this follower from inside the section, and not ended
  std::deque<CallNumber> section_batch_;  // the leader's, in classic mode
  LogIndex section_last_index_ = 0;       // the newest entry that the leader made in its own turn
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_CLIENT_CALLS_H_
