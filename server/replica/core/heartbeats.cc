// Rule 1: heartbeats, the links that they prove, and the state that they carry.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/version.h"
#include "server/common/consensus/voters_proto.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

bool Replica::Impl::QuorumConnected() const {
  const Configuration* pending = Leading() ? voters_.pending() : nullptr;  // it needs a quorum of these too
  size_t links = !Formed() || voters_.HasId(options_.id) ? 1 : 0;
  size_t pending_links = pending != nullptr && pending->Has(Self()) ? 1 : 0;
  for (const auto& [id, peer] : peers_) {
    if (!links_.monitor().LinkUp(id, now_.monotonic)) continue;
    // A peer that promised a higher epoch will not follow this leader.
    if (Leading() && peer.heartbeat && FromWire(peer.heartbeat->promised()) > leader()->epoch) continue;
    links += Counts(id) ? 1 : 0;
    pending_links += pending != nullptr && pending->Has({id, links_.disk(id)}) ? 1 : 0;
  }
  return links >= Quorum() && (pending == nullptr || pending_links >= Majority(pending->members.size()));
}

// Relays only connect nodes that list each other. So with an outdated list, a follower can have a leader but no quorum.
// If it waited for one, its request would hold up all later ones.
size_t Replica::Impl::SectionQuorum() const {
  const bool maybe_unlisted = metadata_.resized && !Leading() && !QuorumConnected();
  return maybe_unlisted || !ListsAllVoters() ? 1 : Quorum();
}

bool Replica::Impl::QuorumSeemsDown() const {
  const auto may_run = [this](const Member& voter) {
    return !monitor().Knows(voter.id) || !monitor().SeemsDown(voter.id);
  };
  return static_cast<size_t>(std::ranges::count_if(voters_.committed().members, may_run)) < voters_.quorum();
}

bool Replica::Impl::Returning() const {
  if (!LeaderAlive() || Leading()) return false;
  const auto& heartbeat = peers_.at(leader()->epoch.node).heartbeat;
  return accepted_ != leader()->epoch ||
         (heartbeat && heartbeat->last_index() > log_.last_index() + options_.limits.returning_lag);
}

void Replica::Impl::SendHeartbeats(bool answer_now) {
  for (const auto& [id, peer] : peers_) SendHeartbeat(id, answer_now);
  heartbeat_at_ = heartbeat_pace_.NextAfter(now_.monotonic);
}

void Replica::Impl::SendHeartbeat(NodeId to, bool answer_now) {
  if (!links_.HasAnyPath(to)) return;
  peer::v1::Envelope envelope;
  peer::v1::Heartbeat& heartbeat = *envelope.mutable_heartbeat();
  heartbeat.set_role(!Formed()   ? peer::v1::ROLE_BLANK
                     : Serving() ? peer::v1::ROLE_LEADER
                     : Leading() ? peer::v1::ROLE_NEW_LEADER
                                 : peer::v1::ROLE_FOLLOWER);
  ToWire(disk_.state().promised, heartbeat.mutable_promised());
  ToWire(disk_.state().accepted, heartbeat.mutable_accepted());
  heartbeat.set_last_index(IntactThrough(disk_.state().last_index));
  if (disk_.state().accepted == accepted_) {
    heartbeat.set_last_hash(log_.HashAt(heartbeat.last_index()).value_or(0));
    heartbeat.set_commit(std::min(commit_, heartbeat.last_index()));
  }
  // It takes a while until a new leader's links are proven.
  const bool young = Leading() && now_.monotonic < leadership()->since + options_.heartbeat_timeout;
  heartbeat.set_quorum_connected(young || QuorumConnected());
  const HeartbeatMonitor::Beat beat = links_.monitor().Next(to, now_.monotonic);
  heartbeat.set_life(beat.life);
  heartbeat.set_sequence(beat.sequence);
  heartbeat.set_echo_life(beat.echo_life);
  heartbeat.set_echo(beat.echo);
  heartbeat.set_direct_echo(beat.direct_echo);
  for (const auto& [node, hops] : links_.DistancesFor(to)) {
    peer::v1::Reach& reach = *heartbeat.add_reach();
    reach.set_node(ToInt(node));
    reach.set_hops(hops);
  }
  heartbeat.set_leader(ToInt(ServingLeader()));
  if (Leading()) {
    heartbeat.set_cluster_time_us(time_.NowUs());
    replicator_.OnHeartbeatSent(to, heartbeat.commit());
  }
  if (const std::optional<ClockOffset> clock = time_.WallClockOffset(now_)) {
    heartbeat.set_clock_offset_us(absl::ToInt64Microseconds(clock->offset));
    heartbeat.set_clock_error_us(absl::ToInt64Microseconds(clock->error));
  }
  heartbeat.set_disk_low(space_.low);
  heartbeat.set_disk_critical(space_.critical);
  heartbeat.set_store_lacks_bytes(space_.store_lacks_bytes);
  heartbeat.set_copy_lacks_bytes(copier_.lacks_bytes());
  heartbeat.set_state_damaged(copier_.state_damaged());
  heartbeat.set_returning(Returning());
  heartbeat.set_apply_version(options_.apply_version);
  heartbeat.set_version(Version());
  heartbeat.set_feature_level(kFeatureLevel);
  heartbeat.set_answer_now(answer_now);
  heartbeat.set_leaving(departure_.has_value());
  heartbeat.set_applied(applied_.index);
  AddMembership(to, &heartbeat);
  witness_.Remind(to, &heartbeat);
  guard_.AddTo(to, &heartbeat);
  links_.SendHeartbeat(to, beat.sequence, std::move(envelope));
}

void Replica::Impl::AddMembership(NodeId to, peer::v1::Heartbeat* heartbeat) const {
  heartbeat->add_listed(ToInt(options_.id));
  for (const auto& [id, address] : listed_) heartbeat->add_listed(ToInt(id));
  std::sort(heartbeat->mutable_listed()->begin(), heartbeat->mutable_listed()->end());
  AddAddresses(heartbeat);
  heartbeat->set_checks_callers(options_.checks_callers);
  for (const std::string& problem : reload_problems_) heartbeat->add_reload_problems(problem);
  heartbeat->set_removed(metadata_.removed);
  const Configuration& voters = voters_.committed();
  if (voters.index > 0 && !step_.Planted(PlantedBug::kHeartbeatLacksVoters))
    WriteVoters(voters, heartbeat->mutable_voters());
  if (!voters.Has({to, links_.disk(to)})) return;
  heartbeat->set_admitted(ToInt(links_.disk(to)));
  heartbeat->set_configuration(voters.index);
}

void Replica::Impl::NoteMembership(NodeId from, const peer::v1::Heartbeat& heartbeat) {
  NoteAddresses(heartbeat);
  if (heartbeat.voters().index() > voters_.committed().index) LearnVoters(ReadVoters(heartbeat.voters()));
  if (Incarnation{heartbeat.admitted()} == metadata_.incarnation) {
    admitted_by_ = std::max<LogIndex>(admitted_by_, heartbeat.configuration());
  }
  const bool joining =
      !voters_.HasId(from) && !heartbeat.removed() && heartbeat.voters().index() == voters_.committed().index;
  if (joining && !std::exchange(peers_.at(from).joining_traced, true))
    Trace(absl::StrCat("peer_joining node=", ToInt(from)));
}

void Replica::Impl::OnHeartbeat(NodeId from, const peer::v1::Heartbeat& heartbeat, Came came) {
  Peer& peer = peers_.at(from);
  const HeartbeatMonitor::Beat beat{.life = heartbeat.life(),
                                    .sequence = heartbeat.sequence(),
                                    .echo_life = heartbeat.echo_life(),
                                    .echo = heartbeat.echo(),
                                    .direct_echo = heartbeat.direct_echo()};
  // Note the heartbeat, and so echo it, even if it seems to come from a process that is gone. Only the echo lets that
  // process prove that it lives.
  const bool another = !links_.monitor().IsLife(from, beat.life);
  const bool news = links_.monitor().HeardHeartbeat(from, beat, now_.monotonic, came);
  if (!calls_.section().NoteLife(from, beat.life, links_.monitor().Echoed(beat))) return;
  // The peer's process is a new one, and no stream broke to show that.
  if (!links_.connected(from) && another) OnLost(from);
  if (!news) return;
  if (heartbeat.old_copy() && !(peer.heartbeat && peer.heartbeat->old_copy()) &&
      !voters_.IsMember(from, links_.disk(from))) {
    Trace(absl::StrCat("peer_has_old_copy node=", ToInt(from), " counted=false"));
  }
  if (heartbeat.set_aside() && !(peer.heartbeat && peer.heartbeat->set_aside())) peer.set_aside_at = now_.monotonic;
  peer.heartbeat = heartbeat;
  peer.apply_version = heartbeat.apply_version();
  peer.version = heartbeat.version();
  peer.feature_level = heartbeat.feature_level();
  if (heartbeat.commit() > 0 && !heartbeat.set_aside()) peer.known_commit = heartbeat.commit();
  links_.Learn(from, heartbeat, beat);
  if (heartbeat.answer_now()) SendHeartbeat(from, false);
  if (heartbeat.role() == peer::v1::ROLE_BLANK) {
    if (disk_.state().formed && !guard_.set_aside()) {
      peer::v1::Envelope envelope;
      ToWire(metadata_, envelope.mutable_form());
      Send(from, std::move(envelope));
    }
    return;
  }
  if (!Formed()) return;
  NoteMembership(from, heartbeat);
  const Epoch promised = FromWire(heartbeat.promised());
  const Epoch accepted = FromWire(heartbeat.accepted());
  SawEpoch(promised);
  if (step_.Planted(PlantedBug::kCommitFromAnotherEpoch)) {
    commit_ = std::max(commit_, std::min<LogIndex>(heartbeat.commit(), log_.last_index()));
  }
  if (Leading()) {
    if (promised > leader()->epoch) NoteHigherPromise(promised);
    if (promised == leader()->epoch) {
      uint64_t& echoed = leadership()->echoed[from];
      echoed = std::max(echoed, links_.monitor().Echoed(beat));
      if (accepted == leader()->epoch) NotePrepared(from, heartbeat.last_index(), heartbeat.last_hash());
    }
  }
  OnLeaderHeartbeat(from, heartbeat);
}

// Handles what a heartbeat says about its sender as a leader.
void Replica::Impl::OnLeaderHeartbeat(NodeId from, const peer::v1::Heartbeat& heartbeat) {
  // A new leader sends heartbeats before its own ADOPT record is synced, so `accepted` may still be an older epoch.
  const Epoch epoch = FromWire(heartbeat.promised());
  const Epoch accepted = FromWire(heartbeat.accepted());
  const bool leads = heartbeat.role() == peer::v1::ROLE_LEADER || heartbeat.role() == peer::v1::ROLE_NEW_LEADER;
  // A leader that has stepped down never leads the same epoch again. Ignore its late messages from that epoch (rule 1).
  if (!leads && accepted.node == from) peers_.at(from).last_led = accepted;
  if (!leads || epoch.node != from) {
    if (leader() && leader()->epoch.node == from) LoseLeader("leader_stepped_down");
    return;
  }
  if (epoch < metadata_.promised) return SendReject(from);
  if (!heartbeat.quorum_connected()) {
    if (!leader() || leader()->epoch != epoch) return;
    LoseLeader("leader_lost_quorum");
    return;
  }
  HeardLeader(epoch, heartbeat.role() == peer::v1::ROLE_LEADER);
  time_.Observe(heartbeat.cluster_time_us());
  OnCommitIndex(epoch, heartbeat.commit());
  if (accepted_ != epoch) AskForSyncSoon();
  // Rule 21: a node that has copied the task state may never have seen a BARRIER.
  const std::optional<Lineage>& lineage = guard_.LineageOf(from);
  if (lineage && lineage->accepted == accepted_ && log_.LearnMarks(*lineage)) remembered_at_ = absl::InfinitePast();
  RequestHandover(from, heartbeat);
}

void Replica::Impl::AskWhetherLeading() {
  for (const auto& [id, peer] : peers_) asked_whether_leading_[id] = links_.monitor().UpcomingSequence(id);
  SendHeartbeats(true);
}

bool Replica::Impl::StillLeads() const {
  if (!Serving()) return false;
  size_t answers = metadata_.promised == leader()->epoch && SelfIsMember() ? 1 : 0;
  for (const auto& [id, sequence] : asked_whether_leading_) {
    const auto echoed = leadership()->echoed.find(id);
    answers += Counts(id) && echoed != leadership()->echoed.end() && echoed->second >= sequence ? 1 : 0;
  }
  return answers >= Quorum() || step_.Planted(PlantedBug::kReadWithoutARound);
}

// Rule 11: a leader answers only for entries on its own disk, so it should not lead while that disk is stuck. But if no
// other disk has got further, another leader would not help. Returns whether it stepped down.
bool Replica::Impl::StepDownIfOthersWork() {
  const bool work = std::any_of(peers_.begin(), peers_.end(), [this](const auto& peer) {
    return Counts(peer.first) && (decision_position_ || PreparedBy(peer.first) > SyncedLast());
  });
  if (work) Resign("disk_hangs");
  return work;
}

void Replica::Impl::Resign(const char* why) {
  StepDown(why);
  SendHeartbeats(false);  // so that the others need not wait
}

void Replica::Impl::CheckOwnLeadership() {
  if (!Leading()) return;
  if (!MayPromise()) return Resign("not_a_voter");
  if (!voters_.InLog()) return Resign("other_voters");
  if (leadership()->superseded_at && now_.monotonic >= *leadership()->superseded_at) {
    StepDown("superseded");
    return StartCandidacy();
  }
  if (now_.monotonic >= leadership()->since + options_.heartbeat_timeout && !QuorumConnected()) {
    // The old voters would elect it again, although another of them may reach a quorum of the new ones too.
    const Configuration* pending = voters_.pending();
    if (pending != nullptr && pending->members.size() != voters_.size() && voters_.size() > 1)
      return Yield("quorum_lost");
    StepDown("quorum_lost");
    election_not_before_ = now_.monotonic + options_.election_timeout;
    return;
  }
  if (DiskHangs() && StepDownIfOthersWork()) return;
  if (SoleVoter()) return;
  if (ApplyHangs()) return Resign("apply_hangs");
  // Rule 7: the others can't get any further, because they wait for entries from this disk.
  const bool awaited = !Serving() && reads_.IsPending(PendingRead::Purpose::kSync);
  if (awaited && (DiskHangs() || ReadHangs())) Resign("disk_hangs");
}

}  // namespace fila::replica
