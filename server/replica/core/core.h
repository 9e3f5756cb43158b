// The inside of a Replica: one class, with one source file for each topic.
//
//   core.cc           Step: dispatches events, runs the parts of a step in order, sets the timer
//   durability.cc     writes records to the journal; sends PROMISE and PREPARE_OK once these are synced
//   formation.cc      blank nodes form a cluster
//   configuration.cc  rules "Lost disks", "Changing the voters": learns who votes, and commits a change
//   membership.cc     the same rules: proposes to add, remove or replace a voter
//   guard_actions.cc  does what divergence/ has decided
//   introductions.cc  rule "Introductions": learns the addresses of new nodes
//   recovery.cc       rule "Recovery": lets all disks vote again when too few voters are left
//   heartbeats.cc     rule "Heartbeats": links, and whether they reach a quorum
//   election.cc       rules "Bully", "Prevote": suspects the leader, and nominates another
//   candidate.cc      rules "Promising", "Choosing the log": collects promises for an epoch, and adopts a log
//   fetch.cc          gets single entries from peers, to complete that log or to repair damage
//   staging.cc        rule "Adopting it": keeps entries next to the log until they are complete, then adopts them
//   follower.cc       rules "Bringing the others in step", "Prepare", "Doubt": takes SYNC and PREPARE
//   state_copy.cc     continues the log after a task state that was copied from another node
//   leader.cc         rules "Prepare", "Commit": proposes entries, and commits them
//   applying.cc       hands committed entries to the state machine
//   journal_reads.cc  reads entries that are no longer in memory
//   handover.cc       rules "Preemption", "Handover": leadership moves to another node while all are up
//   view.cc           what the rest of the node and tests see
//
// These parts stand alone, and see only what they are given:
//
//   state_copier.h    copies a task state if this node's is too old, differs or is damaged
//   time_sync.h       rule "Cluster time": estimates the leader's clock, and continues it after a restart
//   status/           the cluster status that people see, and advice for operators
//   divergence/       rules "Older copies", "Another history": decides whose data this node believes, its own included
//   replication/      rule "Prepare": sends entries and the commit index to the followers; asks through ReplicatorHost
//   links/            rule "Routes": sends messages to the other nodes; reports through LinkObserver
//   calls/            client calls; they use this class through Protocol
//
// To see how the parts work together, start with On(Drained&) in core.cc. Most other handlers only note what happened.
// Then On(Drained&) acts once on all events that came together.
#ifndef FILA_SERVER_REPLICA_CORE_CORE_H_
#define FILA_SERVER_REPLICA_CORE_CORE_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "server/algorithms/bully_election.h"
#include "server/algorithms/epoch_promise.h"
#include "server/algorithms/preemption_limit.h"
#include "server/algorithms/prevote.h"
#include "server/algorithms/two_phase_commit.h"
#include "server/common/consensus/record.h"
#include "server/replica/calls/client_calls.h"
#include "server/replica/core/member_change.h"
#include "server/replica/core/state_copier.h"
#include "server/replica/divergence/guard.h"
#include "server/replica/divergence/witness.h"
#include "server/replica/links/links.h"
#include "server/replica/log/apply_window.h"
#include "server/replica/log/disk_tracker.h"
#include "server/replica/log/log.h"
#include "server/replica/log/pending_reads.h"
#include "server/replica/log/voters.h"
#include "server/replica/replica.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/state/address_book.h"
#include "server/replica/state/core_state.h"
#include "server/replica/state/failed_handovers.h"
#include "server/replica/state/heartbeat_pace.h"
#include "server/replica/state/lag_watch.h"
#include "server/replica/state/recent_readers.h"
#include "server/replica/state/time_sync.h"
#include "server/replica/step_context.h"

namespace fila::replica {

class Replica::Impl final : private Protocol, private LinkObserver, private ReplicatorHost {
 public:
  Impl(Options options, Recovered recovered);

  Effects Step(const Now& now, Event event);
  View view() const;
  v1::GetClusterStatusResponse ClusterStatus(const Now& now) const;
  absl::Time LeaderFailedSince(NodeId leader, absl::Time now) const;
  std::vector<Epoch> LastEpochs(size_t entries_max) const;

 private:
  // core.cc
  void On(PeerMessage& event);
  void On(PeerConnected& event);
  void On(PeerDisconnected& event);
  void On(ReloadProblems& event) { reload_problems_ = std::move(event.problems); }
  void On(PeerAnswered& event) { guard_.OnAnswer(std::move(event)); }
  void On(DiskSpace& event) { space_ = event; }
  void On(PeerTraffic& event);  // traffic.cc
  // Acts on everything that happened since the last Drained.
  void On(Drained&);
  void Start();
  // The parts of On(Drained&), in order.
  void KeepInTouch();
  void ElectLeader();
  void Commit();
  void CatchUp();
  void Administer();
  void Replicate();
  absl::Time NextWake() const;

  void Send(NodeId to, peer::v1::Envelope envelope) override { links_.Send(to, std::move(envelope)); }
  bool Reachable(NodeId peer) const override { return links_.Reachable(peer); }
  const HeartbeatMonitor& monitor() const override { return links_.monitor(); }
  void Receive(NodeId from, peer::v1::Envelope& envelope, Came came) override;
  void OnNewDisk(NodeId peer) override;
  void OnLost(NodeId peer) override;
  void OnNewPath(NodeId peer) override;
  void NotePath(NodeId from, Came came);
  void Trace(std::string text) { step_.Trace(std::move(text)); }
  double Random();  // from 0 to 1, by the seed

  // durability.cc

  // Puts a change to log_ or metadata_ on disk. These are in memory, and must already include the change.
  void WriteToJournal(Record record);
  void On(JournalSynced& event);
  void ReportSynced();
  void SendPromise(NodeId nominee, Epoch epoch);
  // What will be on disk once all appended records are synced.
  DiskState StateOnceSynced() const;
  absl::Duration SyncDelay() const { return disk_.Delay(now_.monotonic); }
  bool DiskHangs() const { return SyncDelay() >= options_.disk_patience; }
  bool ReadHangs() const { return reads_.Delay(now_.monotonic) >= options_.disk_patience; }
  bool ApplyHangs() const {
    return copier_.state_unusable() || to_apply_.StoodStillFor(options_.apply_patience, now_.monotonic);
  }
  // This node is still applying a backlog, for example after a restart.
  bool ApplyLags() const { return applied_.index + options_.limits.handover_lag < commit_; }
  // How much of the accepted log is on this node's disk.
  LogIndex SyncedLast() const { return disk_.state().accepted == accepted_ ? disk_.state().last_index : 0; }
  // How much of the log up to `last_index` this node may claim to have: it ends before the first damaged entry. Damaged
  // entries that were already applied at start don't matter.
  LogIndex IntactThrough(LogIndex last_index) const;
  // Promises the epoch. Others hear of it once it is synced.
  void RaisePromise(Epoch epoch);
  // Writes the clocks, the lineage and the claims of the peers to the metadata, for the next process.
  void Remember();
  void RememberWhenDue();

  // formation.cc
  bool Formed() const { return !metadata_.cluster_id.empty(); }
  // Why the lists of the nodes rule out a new cluster; empty if they do not.
  std::string WhyNoFormation() const;
  void FormIfAllBlank();
  void OnForm(NodeId from, const peer::v1::Form& form);
  void JoinCluster(std::string cluster_id, std::vector<Member> members);

  // configuration.cc
  Member Self() const { return {options_.id, metadata_.incarnation}; }
  bool SelfIsMember() const override { return voters_.IsMember(options_.id, metadata_.incarnation); }
  bool SoleVoter() const { return voters_.size() == 1 && voters_.HasId(options_.id); }
  // Up to here, the log's configurations are known to be committed. Unlike the commit index, this survives a restart.
  LogIndex ConfigurationCommit() const { return std::max(commit_, metadata_.configuration); }
  // Whether this node may promise, grant prevotes, and lead: only if a committed configuration contains its disk.
  bool MayPromise() const;
  bool MayStand(NodeId peer) const { return voters_.HasId(peer) || step_.Planted(PlantedBug::kNonVoterGetsPromises); }
  bool CountsAs(Member member) const;
  bool Counts(NodeId peer) const override { return CountsAs({peer, links_.disk(peer)}); }
  // Learns the voters from this node's log.
  void NoteConfiguration();
  void LearnVoters(const Configuration& committed);
  void StoreVoters(const Configuration& voters);
  // Call this before the entry joins the log or is staged.
  void MarkIfResized(const Entry& entry);
  // The same for the voters in a copied task state.
  void MarkIfResized(const std::vector<Member>& voters);
  // How far the leader may commit. It stops before a CONFIG until its decision for that is synced.
  LogIndex Decide();
  void UseDecisionWhenSynced();
  // Whether the peer's version and progress matter.
  bool TakesPart(NodeId peer) const;
  bool Lists(NodeId id) const { return id == options_.id || listed_.contains(id); }
  bool ListsAllVoters() const;

  // membership.cc
  bool MayProposeConfig() const {
    return Admitting() && log_.configurations().newest().index <= commit_ && !voters_.pending();
  }
  std::variant<NotYet, CallOutcome, LogPosition> ReplaceMember(const std::string& wish) override;
  void ReadmitWiped();
  std::variant<NotYet, CallOutcome, LogPosition> ChangeMember(const std::string& wish) override;
  bool ReachesDirectly(NodeId node, NodeId other) const;
  NodeFacts FactsOf(NodeId id, const storage::v1::ChangeMember& change) const;
  bool HandOverToLeave();
  // Whether the node was added, removed or replaced after the configuration at `seen`.
  bool ChangedSince(NodeId id, LogIndex seen) const;
  // Proposes that the node votes with `disk` or, without one, no longer votes.
  LogPosition ProposeConfig(NodeId id, std::optional<Incarnation> disk);

  // guard_actions.cc
  void CarryOut(const GuardActions& actions);
  // Uses a new incarnation once it is synced, and has the rivals judged again if no majority vouches for this disk.
  void ReviewOwnDisk();

  // recovery.cc

  // Begins a recovery if the call asks for one. Returns false if it has refused the call.
  bool RecoverFor(SubmitCommand& call);
  void OnRecover(const peer::v1::Recover& recover);

  // introductions.cc
  storage::v1::ConfigurationStatus Introduce(const storage::v1::ChangeMember& change);
  void ForgetAddress(NodeId id);
  void SetAddress(NodeId id, const std::string& address);
  void NoteAddress(const KnownAddress& known);
  void ListPeers();
  void AddAddresses(peer::v1::Heartbeat* heartbeat) const;
  void NoteAddresses(const peer::v1::Heartbeat& heartbeat);

  // heartbeats.cc
  bool QuorumConnected() const override;
  size_t SectionQuorum() const override;
  bool QuorumSeemsDown() const override;
  bool Returning() const;
  void SendHeartbeats(bool answer_now);
  void SendHeartbeat(NodeId to, bool answer_now);
  void OnHeartbeat(NodeId from, const peer::v1::Heartbeat& heartbeat, Came came);
  void AddMembership(NodeId to, peer::v1::Heartbeat* heartbeat) const;
  void NoteMembership(NodeId from, const peer::v1::Heartbeat& heartbeat);
  void OnLeaderHeartbeat(NodeId from, const peer::v1::Heartbeat& heartbeat);
  bool StepDownIfOthersWork();
  void Resign(const char* why);
  void CheckOwnLeadership();
  void AskWhetherLeading() override;
  bool StillLeads() const override;

  // election.cc
  size_t Quorum() const override;
  bool Following() const { return Follows(role_); }
  bool Leading() const { return Leads(role_); }
  bool Serving() const { return Leading() && leader()->serving; }
  const KnownLeader* leader() const { return LeaderOf(role_); }
  // Each is null unless this node has that role.
  Nomination* nomination() { return std::get_if<Nomination>(&role_); }
  Candidacy* candidacy() { return std::get_if<Candidacy>(&role_); }
  Leadership* leadership() { return std::get_if<Leadership>(&role_); }
  const Nomination* nomination() const { return std::get_if<Nomination>(&role_); }
  const Candidacy* candidacy() const { return std::get_if<Candidacy>(&role_); }
  const Leadership* leadership() const { return std::get_if<Leadership>(&role_); }
  bool LeaderAlive() const;
  bool Electable(const peer::v1::Election& election) const;
  void OnElection(NodeId from, const peer::v1::Election& election);
  void OnElectionOk(NodeId from, const peer::v1::ElectionOk& ok);
  void OnPrevoteRequest(NodeId from, const peer::v1::PrevoteRequest& request);
  void OnPrevote(NodeId from, const peer::v1::Prevote& prevote);
  void OnLeaderAnnounce(NodeId from, const peer::v1::LeaderAnnounce& announce);
  void HeardLeader(Epoch epoch, bool serving);
  void LoseLeader(const char* event);
  void CheckLeader();
  void RunElection();
  void RunPrevote();
  void StepDown(const char* why);
  void SawEpoch(Epoch epoch) { max_round_ = std::max(max_round_, epoch.round); }

  // candidate.cc
  void StartCandidacy();
  void RunCandidacy();
  void AskForPromises();
  void OnPromiseRequest(NodeId from, const peer::v1::PromiseRequest& request);
  void OnPromise(NodeId from, const peer::v1::Promise& promise);
  void NotePromiser(NodeId id, const peer::v1::Promise& promise);
  void AddOwnPromise();
  // For a promise: the CONFIG in doubt with the disks that count meanwhile, or else the voters.
  Configuration PromisedConfiguration() const;
  const Promiser* PromiserWithPendingConfig() const;
  bool PromisesSuffice();
  // Whether the log that node `id` has promised this nominee is known to lack a committed entry.
  bool LacksCommitted(NodeId id) const;
  // Whether a voter that has not promised yet reports more committed entries than that log has.
  bool AwaitsLongerLog(NodeId id) const;
  void ChooseLog(NodeId best);
  void Establish();

  // fetch.cc

  // The first entry that must be fetched or repaired before the chosen log can be adopted; 0 if none.
  LogIndex FirstMissing() const;
  bool CutIfNeverCommitted(LogIndex index);
  void FetchMissing();
  void ReadForFetch(NodeId asker, Epoch epoch, LogIndex from, LogIndex to);
  void OnFetch(NodeId from, const peer::v1::Fetch& fetch);
  void SendFetched(NodeId to, Epoch epoch, const std::vector<Entry>& entries, LogIndex first_index);
  void OnFetchReply(NodeId from, peer::v1::FetchReply& reply);
  void AcceptFetched(NodeId from, Epoch epoch, const std::vector<Entry>& entries);
  bool RepairFrom(const Entry& entry);
  void NoteDamage(LogIndex index);
  void AskForRepairs();

  // staging.cc
  void StageSync(NodeId from, peer::v1::Sync& sync);
  bool BeginStaging(const peer::v1::Sync& sync, const std::vector<Entry>& entries);
  void StageEntryOf(const Entry& entry);
  void AdoptStaged();

  // follower.cc
  void OnSync(NodeId from, peer::v1::Sync& sync);
  void ExtendBy(NodeId from, Epoch epoch, google::protobuf::RepeatedPtrField<peer::v1::LogEntry>* entries);
  void OnPrepare(NodeId from, peer::v1::Prepare& prepare);
  void OnCommitIndex(Epoch epoch, LogIndex commit);
  void AskForSync();
  void AskOnceSynced();
  void AskForSyncSoon();
  void ResolveDoubt();
  void SendReject(NodeId to);

  // state_copy.cc
  void On(StateCopied& event);
  void On(StateInstalled& event);
  void On(ReplaceState&);
  void On(StateDamaged& event);
  void OfferState(NodeId to, LogIndex first_index);
  void OnStateOffer(NodeId from, const peer::v1::StateOffer& offer);
  // Uses the copy right away if it is not needed as the base of staged entries. Drops it if it is of no use.
  void UseCopy();
  // Drops the log. The new one continues after the copy.
  void BeginLogAfterCopy();
  // A peer's journal no longer has entries that are missing or damaged here.
  void OnEntriesGone(NodeId from, LogIndex first_index);
  void Yield(const char* why);
  LogIndex WantedFrom() const;

  // leader.cc
  void OnPrepareOk(NodeId from, const peer::v1::PrepareOk& ok);
  void NotePrepared(NodeId from, LogIndex last_index, uint64_t last_hash);
  LogIndex PreparedBy(NodeId peer) const { return leadership()->commit.PreparedBy({peer, links_.disk(peer)}); }
  void OnReject(NodeId from, const peer::v1::Reject& reject);
  void NoteHigherPromise(Epoch promised);
  void OnSyncRequest(NodeId from, const peer::v1::SyncRequest& request);
  int64_t LastStamp() const { return std::max(log_.last_cluster_time_us(), applied_.cluster_time_us); }
  void SendBarrier(int64_t cluster_time_us);
  void AdvanceCommit();
  void StartServing();
  std::string StartBatch() const override;
  LogPosition ProposeBatch(std::string batch) override { return Propose(EntryKind::kBatch, std::move(batch)); }
  void ProposeWhenDue();
  LogPosition Propose(EntryKind kind, std::string body);
  bool WindowOpen() const override;
  absl::Time NextBatchAt() const;
  uint32_t ReplicasSynced(LogIndex index) const override;
  absl::Time AtClusterTime(int64_t cluster_us) const override { return time_.clock().MonotonicAt(cluster_us); }

  // applying.cc
  void On(Applied& event);
  bool Keeps(const LogPosition& entry) const override {
    return entry.index <= applied_.index || log_.HashAt(entry.index) == entry.hash;
  }
  void ApplyCommitted();
  void HandToApply(Entry entry);
  void WatchLag();

  // journal_reads.cc
  void On(LogRead& event);
  uint64_t RequestRead(PendingRead pending, LogIndex to, uint64_t bytes_max) override;
  void IssueReads();
  bool IsLost(const PendingRead& read, const LogRead& event);

  // handover.cc
  bool Admitting() const;
  void RequestHandover(NodeId from, const peer::v1::Heartbeat& heartbeat);
  const char* WhyInvalid(NodeId from, const peer::v1::Handover& token) const;
  void OnHandover(NodeId from, const peer::v1::Handover& token);
  bool CouldLead(NodeId id) const;
  bool AnyoneCouldLead() const;
  bool ReadyToLead(NodeId id) const;
  NodeId HighestReady() const;
  storage::v1::DiskLevel LevelOfMajority() const;
  Room RoomForTasks() const override;
  void HandOverIfUnfit();
  void OnHandoverRequest(NodeId from, const peer::v1::HandoverRequest& request);
  void BeginHandover(Handover handover);
  void RunHandover();
  void SendToken();
  void ResumeServing(const char* why);
  HandoverStart TransferLeadership(NodeId target, CallNumber call) override;
  void On(Leave& event);
  void RunDeparture();

  // view.cc
  Standing standing() const override;
  // The leader that this node's clients can use; kNoNode if there is none.
  NodeId ServingLeader() const;

  StepContext step_;
  const Options& options_ = step_.options;
  Now& now_ = step_.now;
  Effects& out_ = step_.effects;
  LamportClock& lamport_ = step_.lamport;
  ClientCalls calls_{&step_, this};
  bool started_ = false;
  std::vector<std::string> reload_problems_;
  std::optional<uint32_t> kept_version_;  // as in Applied
  DiskSpace space_;
  std::string formation_problem_;  // as last traced
  uint64_t random_;

  // The durable state as it is in memory, and how much of it is on disk.
  Metadata metadata_;
  Links links_;
  Epoch accepted_;
  Log log_;
  Voters voters_{&log_};
  std::optional<uint64_t> decision_position_;  // metadata_.voters count once this is synced

  LogIndex commit_ = 0;  // as known in accepted_
  // The newest committed configuration that has this disk, as peers say.
  LogIndex admitted_by_ = 0;
  std::map<LogIndex, EntryHeader> faulty_;
  std::deque<std::pair<uint64_t, LogIndex>> repairs_;  // by position; no longer faulty once synced
  LogIndex applied_at_start_ = 0;
  DiskTracker disk_{DiskState{}};
  std::optional<Epoch> promise_owed_;  // sent to the epoch's owner once synced
  LogIndex reported_prepared_ = 0;     // in reported_epoch_
  Epoch reported_epoch_;
  bool report_again_ = false;  // the leader may have missed the last PREPARE_OK
  absl::Time appended_at_ = absl::InfinitePast();
  absl::Time remembered_at_;  // InfinitePast: remember at once
  uint64_t remembered_position_ = 0;
  Epoch remembered_reign_;  // the newest in the lineage that this process has written down

  // Applying.
  queue::AppliedState applied_;
  ApplyWindow to_apply_;
  PendingReads reads_;
  LagWatch lag_{std::max(absl::Seconds(1), 2 * options_.heartbeat_timeout)};

  // Time, peers, elections.
  Addresses setting_;             // `peers`
  Addresses listed_;              // the same with what operators have introduced
  std::map<NodeId, Peer> peers_;  // all that this process has ever listed
  HeartbeatPace heartbeat_pace_{options_.heartbeat_interval};
  absl::Time heartbeat_at_ = absl::InfinitePast();
  BullyElection bully_;
  absl::Time election_not_before_ = absl::InfinitePast();
  // Each process counts from another number, because late answers may be for the one before.
  uint64_t prevote_attempt_ = options_.seed >> 32;
  PrevoteRequests prevote_requests_;
  uint64_t max_round_ = 0;
  Role role_;
  TimeSync time_{&step_, &links_, &role_, &metadata_.clock};
  Witness witness_{&metadata_.claims, &voters_};
  DivergenceGuard guard_{{step_, metadata_, log_, accepted_, commit_, disk_, voters_, role_, links_, time_, peers_}};
  std::optional<Handover> handover_;
  FailedHandovers failed_handovers_;
  std::optional<Departure> departure_;
  PreemptionLimit preemption_limit_;
  absl::Time unfit_handover_not_before_ = absl::InfinitePast();  // for HandOverIfUnfit
  absl::Time request_handover_not_before_ = absl::InfinitePast();
  int in_step_heartbeats_ = 0;
  Epoch handover_requested_in_;  // the last epoch whose leader was asked to hand over

  // Following.
  std::optional<Staging> staging_;
  absl::Time sync_asked_at_ = absl::InfinitePast();
  std::optional<uint64_t> ask_when_synced_;         // send the next SYNC_REQUEST once this position is synced
  absl::Time committed_at_ = absl::InfinitePast();  // when this node last committed an entry as the leader
  absl::Time progress_at_ = absl::InfinitePast();   // when the log or its commit index last moved
  absl::Time doubted_at_ = absl::InfinitePast();    // when this node last reported again what it has
  absl::Time repair_at_ = absl::InfinitePast();
  StateCopier copier_{&step_, &links_, &peers_, &role_, &metadata_, &log_, &to_apply_};
  absl::Time yield_until_ = absl::InfinitePast();  // let others lead until then: this log or task state is too old

  // Leading.
  std::map<NodeId, uint64_t> asked_whether_leading_;  // by peer: the first heartbeat whose echo counts as an answer
  int64_t next_due_us_ = 0;
  absl::Time due_proposed_at_ = absl::InfinitePast();
  Replicator replicator_{{step_, *this, links_, role_, log_, commit_, reads_, time_.clock()}};
  RecentReaders readers_;
  absl::Time apply_not_before_ = absl::InfinitePast();  // unless somebody waits for it
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CORE_CORE_H_
