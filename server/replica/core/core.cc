#include "server/replica/core/core.h"

#include <algorithm>
#include <utility>

#include "common/base/invariant.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
Replica::Impl::Impl(Options options, Recovered recovered)
    : step_{.options = std::move(options)},
      random_(options_.seed * 2 + 1),
      metadata_(recovered.log.metadata),
      links_(&step_, this, metadata_.incarnation),
      accepted_(recovered.log.accepted),
      log_(FormationHashOf(metadata_),
           recovered.configuration.index == 0 ? FormationOf(metadata_) : std::move(recovered.configuration),
           recovered.log, recovered.configs),
      applied_(recovered.applied),
      to_apply_(recovered.applied.index),
      bully_(options_.election_timeout),
      preemption_limit_(options_.handover_interval) {
  FILA_INVARIANT(metadata_.id == options_.id, "the disk must be this node's");
  FILA_INVARIANT(applied_.index <= log_.last_index(), "nothing is applied that the log does not have");
  metadata_.promised = std::max(metadata_.promised, accepted_);
  commit_ = std::max({recovered.log.commit, applied_.index, log_.lineage().commit});
  applied_at_start_ = applied_.index;
  kept_version_ = recovered.kept_version;
  for (const EntryHeader& header : recovered.log.faulty_below) faulty_[header.index] = header;
  for (const RecoveredEntry& entry : recovered.log.entries) {
    if (entry.faulty) faulty_[entry.header.index] = entry.header;
  }
  SawEpoch(metadata_.promised);
  disk_ = DiskTracker(StateOnceSynced());
  guard_.Start();
  for (NodeId id : options_.OtherMembers()) peers_[id];
  setting_ = options_.addresses;
  for (NodeId id : options_.OtherMembers()) setting_.try_emplace(id);
  listed_ = setting_;
  NoteAgreement(setting_, &metadata_.addresses);
  ListPeers();
  voters_.Learn(FormationOf(metadata_));
  voters_.Learn(metadata_.voters);
  voters_.Learn(log_.configurations().Committed(ConfigurationCommit()));
  // The metadata has little room.
  std::erase_if(metadata_.claims, [this](const DiskClaim& claim) {
    return !peers_.contains(claim.member.id) && !voters_.HasId(claim.member.id);
  });
}

Effects Replica::Impl::Step(const Now& now, Event event) {
  now_ = now;
  if (std::holds_alternative<Stop>(event)) Remember();
  if (std::holds_alternative<SubmitRead>(event)) readers_.OnRead(now_.monotonic);
  if (std::holds_alternative<SubmitCommand>(event)) readers_.OnWrite(now_.monotonic);
  std::visit(
      [this](auto& e) {
        if constexpr (requires { RecoverFor(e); }) {
          if (!RecoverFor(e)) return;
        }
        if constexpr (requires { calls_.intake().On(e); }) {
          calls_.intake().On(e);
        } else if constexpr (requires { calls_.On(e); }) {
          calls_.On(e);
        } else if constexpr (requires { this->On(e); }) {
          On(e);
        } else {
          links_.On(e);
        }
      },
      event);
  FILA_INVARIANT(accepted_ <= metadata_.promised, "a log can't be newer than the promise");
  out_.wake_at = NextWake();
  return std::exchange(out_, {});
}

double Replica::Impl::Random() {
  random_ = random_ * 6364136223846793005U + 1442695040888963407U;  // Knuth, MMIX
  return static_cast<double>(random_ >> 11) / static_cast<double>(uint64_t{1} << 53);
}

void Replica::Impl::Start() {
  started_ = true;
  links_.monitor().Start(now_.monotonic);
  // Rule 14: give a leader one timeout to be heard before starting an election.
  election_not_before_ = now_.monotonic + options_.heartbeat_timeout;
  progress_at_ = remembered_at_ = now_.monotonic;
  if (peers_.empty()) {
    FormIfAllBlank();
    election_not_before_ = now_.monotonic;
  }
}

// The order is part of the protocol.
void Replica::Impl::On(Drained&) {
  if (!started_) Start();
  ReviewOwnDisk();  // before a promise is sent
  NoteConfiguration();
  ReportSynced();
  KeepInTouch();
  ElectLeader();
  Commit();
  CatchUp();
  HandOverIfUnfit();  // first, or this node would refuse tasks that the next leader has room for
  calls_.Route();
  Administer();
  calls_.Propose();
  ProposeWhenDue();
  Replicate();
  RememberWhenDue();
}

// Rules 0a, 1, 19 and 21.
void Replica::Impl::KeepInTouch() {
  FormIfAllBlank();
  CarryOut(guard_.CheckMajority(QuorumConnected()));
  CarryOut(guard_.CheckFork());
  if (links_.ChooseRoutes()) heartbeat_at_ = now_.monotonic;
  if (now_.monotonic >= heartbeat_at_) SendHeartbeats(false);
  links_.DeliverMail();
}

// Rules 2 to 8.
void Replica::Impl::ElectLeader() {
  CheckLeader();
  RunElection();
  RunCandidacy();
  CheckOwnLeadership();
}

// Rule 11.
void Replica::Impl::Commit() {
  AdvanceCommit();
  ApplyCommitted();
  WatchLag();
}

// Rules 8, 12 and 17: gets what this node lacks.
void Replica::Impl::CatchUp() {
  ResolveDoubt();
  time_.AskWhenDue();
  AskForRepairs();
  copier_.BeginIfNeeded(accepted_);
  UseCopy();
  copier_.InstallWhenSynced(disk_.synced_position());
}

// Rules 14 to 16.
void Replica::Impl::Administer() {
  ReadmitWiped();
  RunDeparture();
  RunHandover();
}

// Rule 10.
void Replica::Impl::Replicate() {
  if (Leading()) replicator_.SendDue(handover_ ? Replicator::Pace::kHandover : Replicator::Pace::kNormal);
  // Staged entries will replace the log from their base on, even if this node has applied some more of it by then.
  const LogIndex settled = staging_ ? std::min(applied_.index, staging_->base) : applied_.index;
  const LogIndex synced = disk_.state().accepted == accepted_ ? disk_.state().last_index : applied_.index;
  // Rule 10: a leader keeps its few batches in flight, so that no commit waits for a read.
  log_.Trim(settled, Serving() ? std::min(synced, commit_) : synced, options_.limits);
}

void Replica::Impl::On(PeerMessage& event) {
  if (started_) links_.On(event);
}

void Replica::Impl::OnNewDisk(NodeId id) {
  Peer& peer = peers_.at(id);
  peer.heartbeat.reset();
  peer.known_commit = 0;
  peer.last_led = {};  // an old copy that ran alone may have led epochs that the cluster has yet to reach
  peer.joining_traced = false;
  if (Leading()) leadership()->echoed.erase(id);
  guard_.ForgetHashOf(id);
}

void Replica::Impl::Receive(NodeId from, peer::v1::Envelope& envelope, Came came) {
  using Body = peer::v1::Envelope;
  if (!Formed() && envelope.body_case() != Body::kHeartbeat && envelope.body_case() != Body::kForm) return;
  if (envelope.has_heartbeat())
    CarryOut(guard_.Judge({from, Incarnation{envelope.incarnation()}}, envelope.heartbeat()));
  if (guard_.Ignores(from)) return;
  witness_.Note(from, envelope, came);
  if (!guard_.MayUse(from, envelope)) return;
  if (envelope.body_case() != Body::kHeartbeat) NotePath(from, came);
  switch (envelope.body_case()) {
    case Body::kHeartbeat:
      return OnHeartbeat(from, envelope.heartbeat(), came);
    case Body::kForm:
      return OnForm(from, envelope.form());
    case Body::kElection:
      return OnElection(from, envelope.election());
    case Body::kElectionOk:
      return OnElectionOk(from, envelope.election_ok());
    case Body::kPrevoteRequest:
      return OnPrevoteRequest(from, envelope.prevote_request());
    case Body::kPrevote:
      return OnPrevote(from, envelope.prevote());
    case Body::kPromiseRequest:
      return OnPromiseRequest(from, envelope.promise_request());
    case Body::kPromise:
      return OnPromise(from, envelope.promise());
    case Body::kFetch:
      return OnFetch(from, envelope.fetch());
    case Body::kFetchReply:
      return OnFetchReply(from, *envelope.mutable_fetch_reply());
    case Body::kSync:
      return OnSync(from, *envelope.mutable_sync());
    case Body::kSyncRequest:
      return OnSyncRequest(from, envelope.sync_request());
    case Body::kReject:
      return OnReject(from, envelope.reject());
    case Body::kPrepare:
      return OnPrepare(from, *envelope.mutable_prepare());
    case Body::kPrepareOk:
      return OnPrepareOk(from, envelope.prepare_ok());
    case Body::kLeaderAnnounce:
      return OnLeaderAnnounce(from, envelope.leader_announce());
    case Body::kRequestCs:
      return calls_.section().OnRequest(from, envelope.request_cs());
    case Body::kReplyCs:
      return calls_.section().OnReply(from, envelope.reply_cs());
    case Body::kHandoverRequest:
      return OnHandoverRequest(from, envelope.handover_request());
    case Body::kHandover:
      return OnHandover(from, envelope.handover());
    case Body::kForward:
      replicator_.OnForward(from, envelope.forward());
      return calls_.intake().OnForward(from, *envelope.mutable_forward());
    case Body::kForwardReply:
      return calls_.forwarder().OnReply(from, *envelope.mutable_forward_reply());
    case Body::kForwardCancel:
      return calls_.intake().OnForwardCancel(from, envelope.forward_cancel());
    case Body::kTimeRequest:
      return time_.OnRequest(from, envelope.time_request());
    case Body::kTimeReply:
      return time_.OnReply(from, envelope.time_reply(), metadata_.promised);
    case Body::kMailboxPush:
      return links_.OnMailboxPush(from, *envelope.mutable_mailbox_push());
    case Body::kMailboxDeliver:
      return links_.OnMailboxDeliver(*envelope.mutable_mailbox_deliver());
    case Body::kStateOffer:
      return OnStateOffer(from, envelope.state_offer());
    case Body::kRecover:
      return OnRecover(envelope.recover());
    case Body::kRoute:  // Links has unwrapped it, and routes are never nested
    case Body::kHello:
    case Body::BODY_NOT_SET:
      return;
  }
}

void Replica::Impl::On(PeerConnected& event) {
  links_.OnConnected(event);
  peers_.at(event.peer).heartbeat.reset();  // it may be a new process, or have a new disk
  witness_.OnNewStream(event.peer);
  guard_.OnNewStream(event.peer);
  calls_.section().OnPeerConnected();
  if (!started_) return;
  SendHeartbeat(event.peer, false);
  OnNewPath(event.peer);
}

void Replica::Impl::On(PeerDisconnected& event) { links_.OnDisconnected(event.peer); }

void Replica::Impl::OnNewPath(NodeId id) {
  if (leader() && leader()->epoch.node == id) {
    AskForSync();
    report_again_ = true;
    calls_.forwarder().RetryAll();
  }
  if (Leading()) replicator_.Probe(id);
}

// The peer's process may be a new one, which knows nothing of the messages in flight.
void Replica::Impl::OnLost(NodeId id) {
  replicator_.Probe(id);
  calls_.intake().DropCallsOf(id);
}

// If the leader's messages switch to a relay, answers that were in flight on the old path may be lost.
void Replica::Impl::NotePath(NodeId from, Came came) {
  const Came before = std::exchange(peers_.at(from).came, came);
  if (before == came || came == Came::kDirectly || !leader() || leader()->epoch.node != from) return;
  calls_.forwarder().OnAnswersLost();
}

// When the next Drained may have something to do. Checks that are not listed here run with each heartbeat, which is
// soon enough.
absl::Time Replica::Impl::NextWake() const {
  absl::Time wake = std::min(heartbeat_at_, calls_.NextWake());
  const auto sooner = [&wake, this](absl::Time at) {
    if (at > now_.monotonic) wake = std::min(wake, at);
  };
  if (Following()) {
    sooner(election_not_before_);
    sooner(yield_until_);
    if (leader() && leader()->epoch.node != options_.id) sooner(links_.monitor().SuspectedFrom(leader()->epoch.node));
    sooner(bully_.deadline());
    if (leader() && leader()->serving) sooner(time_.ask_at());
  }
  if (nomination()) sooner(nomination()->prevote.ask_at());
  if (candidacy()) {
    sooner(candidacy()->resend_at);
    sooner(candidacy()->fetch_again_at);
    sooner(candidacy()->give_up_at);
  }
  if (Leading()) {
    if (leadership()->superseded_at) sooner(*leadership()->superseded_at);
    sooner(NextBatchAt());
    for (const auto& [id, peer] : peers_) {
      sooner(links_.monitor().LinkUpUntil(id));  // the quorum may be lost then
    }
  } else if (to_apply_.last_given() < commit_) {
    sooner(apply_not_before_);
  }
  if (handover_) sooner(handover_->give_up_at);
  if (departure_ && departure_->ticket != 0) sooner(departure_->until);
  sooner(replicator_.wake_at());
  if (Serving() && next_due_us_ != 0) {
    sooner(std::max(time_.clock().MonotonicAt(next_due_us_), due_proposed_at_ + kDueAgainAfter));
  }
  return wake;
}

Replica::Replica(Options options, Recovered recovered)
    : impl_(std::make_unique<Impl>(std::move(options), std::move(recovered))) {}
Replica::~Replica() = default;
Effects Replica::Step(const Now& now, Event event) { return impl_->Step(now, std::move(event)); }
View Replica::view() const { return impl_->view(); }
v1::GetClusterStatusResponse Replica::ClusterStatus(const Now& now) const { return impl_->ClusterStatus(now); }
absl::Time Replica::LeaderFailedSince(NodeId leader, absl::Time now) const {
  return impl_->LeaderFailedSince(leader, now);
}
std::vector<Epoch> Replica::LastEpochs(size_t entries_max) const { return impl_->LastEpochs(entries_max); }

}  // namespace fila::replica
