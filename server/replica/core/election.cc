// Rules 1-3: who is alive, who should lead, and when to start a new epoch. All of this only brings progress; it can't
// harm the data.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/algorithms/quorum.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
size_t Replica::Impl::Quorum() const {
  if (!step_.Planted(PlantedBug::kNomineeKeepsQuorum)) return voters_.quorum();
  return Majority(log_.configurations().Committed(commit_).members.size());
}

bool Replica::Impl::LeaderAlive() const {
  if (!leader()) return false;
  if (leader()->epoch.node == options_.id) return true;
  return !links_.monitor().Suspected(leader()->epoch.node, now_.monotonic);
}

// A node leads, or is about to, in an epoch that this node may follow.
void Replica::Impl::HeardLeader(Epoch epoch, bool serving) {
  if (epoch < metadata_.promised || epoch.node == options_.id || epoch <= peers_.at(epoch.node).last_led) return;
  if (leader() && leader()->epoch > epoch) return;
  SawEpoch(epoch);
  if (!Following()) StepDown("another_leads");
  std::optional<KnownLeader>& leader = std::get<Follower>(role_).leader;
  const bool is_new = !leader || leader->epoch != epoch;
  const bool now_serving = serving && (is_new || !leader->serving);
  if (is_new) {
    leader = KnownLeader{.epoch = epoch};
    sync_asked_at_ = absl::InfinitePast();  // a request to another leader does not count
    calls_.section().OnEpoch(epoch);
  }
  leader->serving = leader->serving || serving;
  bully_.OnLeader(epoch.node);
  prevote_requests_.Clear();
  if (!now_serving) return;
  election_not_before_ = now_.monotonic;  // no need to wait any longer
  Trace(absl::StrCat("leader_announce_received leader=", ToInt(epoch.node), " epoch=", ToString(epoch)));
  calls_.forwarder().RetryAll();
}

void Replica::Impl::OnLeaderAnnounce(NodeId from, const peer::v1::LeaderAnnounce& announce) {
  const Epoch epoch = FromWire(announce.epoch());
  if (epoch.node != from) return;
  if (epoch < metadata_.promised) return SendReject(from);
  if (announce.preempted()) preemption_limit_.OnPreemption(from, now_.monotonic);
  HeardLeader(epoch, true);
  OnCommitIndex(epoch, announce.commit());
  if (accepted_ != epoch) AskForSyncSoon();
}

void Replica::Impl::LoseLeader(const char* event) {
  const NodeId lost = leader()->epoch.node;
  Trace(absl::StrCat(event, " leader=", ToInt(lost), " epoch=", ToString(leader()->epoch)));
  preemption_limit_.OnLost(lost, now_.monotonic);
  role_ = Follower{};
  bully_.Reset();
  // Let the others go first. As a leader, this node could not answer anybody until it has the rest of the log, and has
  // applied it.
  const LogIndex committed = peers_.at(lost).known_commit;
  if (ApplyLags() || log_.last_index() + options_.limits.handover_lag < committed) {
    yield_until_ = std::max(yield_until_, now_.monotonic + options_.election_timeout);
  }
}

void Replica::Impl::CheckLeader() {
  if (!Following()) return;
  if (leader() && !LeaderAlive()) {
    LoseLeader(links_.monitor().StreamBroken(leader()->epoch.node) ? "leader_disconnected" : "leader_timeout");
  }
  if (leader()) return;
  for (const auto& [nominee, attempt] : prevote_requests_.Take(now_.monotonic, 2 * options_.election_timeout)) {
    if (!MayPromise() || !MayStand(nominee)) continue;
    peer::v1::Envelope envelope;
    envelope.mutable_prevote()->set_attempt(attempt);
    ToWire(disk_.state().promised, envelope.mutable_prevote()->mutable_promised());
    Send(nominee, std::move(envelope));
  }
}

void Replica::Impl::StepDown(const char* why) {
  if (Leading()) {
    Trace(absl::StrCat("leader_stepped_down epoch=", ToString(leader()->epoch), " reason=", why));
    calls_.section().OnEpochLost();
  }
  if (candidacy()) staging_.reset();
  if (!Following()) role_ = Follower{};
  handover_.reset();
  bully_.Reset();
  replicator_.OnSteppedDown();
  calls_.OnSteppedDown();
}

// Rule 2. Runs while no leader is known. In the end this node is the nominee, or waits for a higher one to lead.
void Replica::Impl::RunElection() {
  if (nomination()) return RunPrevote();
  if (!Following() || leader() || !Formed() || !MayPromise() || departure_) return;
  if (now_.monotonic < std::max(election_not_before_, yield_until_) || copier_.installing()) return;
  if (DiskHangs() || ReadHangs() || ApplyHangs()) return;
  if (bully_.phase() == BullyElection::Phase::kIdle) {
    std::vector<NodeId> higher;
    for (const auto& [id, peer] : peers_) {
      if (!MayStand(id) || guard_.WasRival(id)) continue;
      if (id > options_.id && !links_.monitor().Suspected(id, now_.monotonic) && Reachable(id)) higher.push_back(id);
    }
    Trace(absl::StrCat("election_start higher=", higher.size()));
    for (NodeId id : bully_.Begin(now_.monotonic, higher)) {
      peer::v1::Envelope envelope;
      ToWire(disk_.state().accepted, envelope.mutable_election()->mutable_accepted());
      envelope.mutable_election()->set_last_index(disk_.state().last_index);
      Send(id, std::move(envelope));
    }
  }
  if (bully_.Poll(now_.monotonic) != BullyElection::Phase::kNominee) return;
  role_ = Nomination{.prevote = Prevote(options_.id, Quorum()), .first_attempt = prevote_attempt_ + 1};
  election_not_before_ = now_.monotonic + 4 * options_.election_timeout;
  RunPrevote();
}

// Rule 3. Asks for prevotes until a majority has granted them, or until it is time for a new election.
void Replica::Impl::RunPrevote() {
  if (nomination()->prevote.Won()) return StartCandidacy();
  if (now_.monotonic >= election_not_before_) {
    election_not_before_ = now_.monotonic + options_.election_timeout * Random();
    return StepDown("prevote_refused");
  }
  if (!nomination()->prevote.ShouldAsk(now_.monotonic, Random())) return;
  ++prevote_attempt_;
  for (const auto& [id, peer] : peers_) {
    if (!voters_.HasId(id)) continue;
    peer::v1::Envelope envelope;
    envelope.mutable_prevote_request()->set_attempt(prevote_attempt_);
    Send(id, std::move(envelope));
  }
}

// Rule 2: whether this node could lead, for a lower one that asks.
bool Replica::Impl::Electable(const peer::v1::Election& election) const {
  if (!MayPromise() || !QuorumConnected() || Returning() || departure_ || space_.low || ReadHangs()) return false;
  if (SyncDelay() >= options_.election_timeout) return false;  // it could not even promise in time
  // It could not answer anybody before its task state has caught up.
  if (now_.monotonic < yield_until_ || copier_.installing() || ApplyHangs() || (leader() && ApplyLags())) return false;
  if (FromWire(election.accepted()) >= disk_.state().accepted) {
    return election.last_index() <= disk_.state().last_index + options_.max_election_lag;
  }
  return true;
}

void Replica::Impl::OnElection(NodeId from, const peer::v1::Election& election) {
  if (from > options_.id) return;
  // The other node has lost the leader too, so don't wait for the stream to come back.
  if (!Leading() && leader() && links_.monitor().StreamBroken(leader()->epoch.node)) LoseLeader("leader_disconnected");
  peer::v1::Envelope envelope;
  peer::v1::ElectionOk& ok = *envelope.mutable_election_ok();
  ok.set_electable(Leading() || Electable(election));
  ToWire(disk_.state().accepted, ok.mutable_accepted());
  ok.set_last_index(disk_.state().last_index);
  Send(from, std::move(envelope));
  if (Leading()) SendHeartbeat(from, false);
}

void Replica::Impl::OnElectionOk(NodeId from, const peer::v1::ElectionOk& ok) {
  if (Following()) bully_.OnOk(now_.monotonic, from, ok.electable());
}

void Replica::Impl::OnPrevoteRequest(NodeId from, const peer::v1::PrevoteRequest& request) {
  if (!MayPromise() || !MayStand(from)) return;
  if (Leading() || LeaderAlive()) {
    // Remember the request, and grant it as soon as this node suspects the leader too.
    prevote_requests_.Remember(from, request.attempt(), now_.monotonic);
    return;
  }
  peer::v1::Envelope envelope;
  envelope.mutable_prevote()->set_attempt(request.attempt());
  ToWire(disk_.state().promised, envelope.mutable_prevote()->mutable_promised());
  Send(from, std::move(envelope));
}

void Replica::Impl::OnPrevote(NodeId from, const peer::v1::Prevote& prevote) {
  SawEpoch(FromWire(prevote.promised()));
  if (!nomination()) return;
  // Ignore answers to earlier nominations.
  if (prevote.attempt() < nomination()->first_attempt || prevote.attempt() > prevote_attempt_) return;
  nomination()->prevote.OnGranted(from);
}

}  // namespace fila::replica
