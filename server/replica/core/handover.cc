// Rules 15 and 16: leadership moves to another node while all are up, and no call fails. It goes to a higher id that
// came back, to the node that an operator named, or away from a process that is about to stop. (Leadership transfer,
// Ongaro 2014, section 3.10.)
//
// The leader takes no new calls, finishes those in progress, and sends the target a HANDOVER, the token, which says
// where the log ends. The target runs rules 4-9 with this token instead of prevotes. Calls that arrive in the meantime
// wait.
#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
namespace {

// A higher id asks for leadership once it was in step at this many of the leader's heartbeats in a row.
constexpr int kInStepHeartbeats = 2;

const char* NameOf(peer::v1::HandoverReason reason) {
  switch (reason) {
    case peer::v1::HANDOVER_REASON_PREEMPTION:
      return "preemption";
    case peer::v1::HANDOVER_REASON_TRANSFER:
      return "transfer";
    case peer::v1::HANDOVER_REASON_DISK_LOW:
      return "disk_low";
    case peer::v1::HANDOVER_REASON_STATE_DIFFERS:
      return "state_differs";
    default:
      return "stop";
  }
}

}  // namespace

// --- The node that wants to lead.

// Rule 15. Called with each heartbeat of a leader.
void Replica::Impl::RequestHandover(NodeId from, const peer::v1::Heartbeat& heartbeat) {
  if (!options_.preempt || departure_ || !Following() || from > options_.id) return;
  if (!leader() || !leader()->serving || leader()->epoch.node != from || now_.monotonic < request_handover_not_before_)
    return;
  request_handover_not_before_ = now_.monotonic + options_.heartbeat_interval / 2;  // skip extra ones, for reads
  const bool in_step = MayPromise() && disk_.state().accepted == leader()->epoch && faulty_.empty() && !space_.low &&
                       !copier_.NeedsCopy() && QuorumConnected() && !DiskHangs() && !ReadHangs() && !ApplyHangs() &&
                       heartbeat.last_index() <= disk_.state().last_index + options_.limits.handover_lag &&
                       heartbeat.last_index() <= applied_.index + options_.limits.handover_lag;
  in_step_heartbeats_ = in_step ? in_step_heartbeats_ + 1 : 0;
  if (in_step_heartbeats_ < kInStepHeartbeats) return;
  if (std::exchange(handover_requested_in_, leader()->epoch) != leader()->epoch) {
    Trace(absl::StrCat("handover_asked leader=", ToInt(leader()->epoch.node), " epoch=", ToString(leader()->epoch)));
  }
  peer::v1::Envelope envelope;
  ToWire(leader()->epoch, envelope.mutable_handover_request()->mutable_epoch());
  Send(leader()->epoch.node, std::move(envelope));
}

// Returns why the token is invalid; null if it is valid. A token is for one epoch, for a log that ends exactly where it
// says, and for a short time.
const char* Replica::Impl::WhyInvalid(NodeId from, const peer::v1::Handover& token) const {
  if (step_.Planted(PlantedBug::kTokenNotChecked)) return nullptr;
  const Epoch epoch = FromWire(token.epoch());
  const bool follows = leader() && leader()->epoch == epoch && epoch.node == from && metadata_.promised == epoch;
  if (!follows) return "another epoch";
  const bool whole = disk_.state().accepted == epoch && IntactThrough(disk_.state().last_index) == token.last_index() &&
                     log_.last_index() == token.last_index() && log_.last_hash() == token.last_hash();
  if (!whole) return "another log";
  // A new leader can't answer anybody before its task state has caught up.
  if (applied_.index + options_.limits.handover_lag < token.last_index()) return "state too far behind";
  if (ApplyHangs()) return "state stands still";
  if (ReadHangs()) return "a read hangs";
  if (copier_.state_differs()) return "state differs";
  const int64_t age_us = time_.NowUs() - token.cluster_time_us();
  if (age_us > absl::ToInt64Microseconds(options_.election_timeout)) return "too old";
  return nullptr;
}

// Rule 16.
void Replica::Impl::OnHandover(NodeId from, const peer::v1::Handover& token) {
  const char* fault = !Following() || !MayPromise() ? "no follower" : WhyInvalid(from, token);
  if (departure_) fault = "leaving";
  if (fault != nullptr) {
    Trace(absl::StrCat("handover_refused leader=", ToInt(from), " epoch=", ToString(FromWire(token.epoch())),
                       " reason=\"", fault, "\""));
    return;
  }
  Trace(absl::StrCat("handover_received leader=", ToInt(from), " epoch=", ToString(FromWire(token.epoch())),
                     " last_index=", token.last_index(), " reason=", NameOf(token.reason())));
  StartCandidacy();
  candidacy()->handed_over = token.reason();
}

// --- The leader.

// Serves, and takes new calls.
bool Replica::Impl::Admitting() const {
  if (!Serving()) return false;
  return !handover_ || (handover_->sent && step_.Planted(PlantedBug::kHandoverKeepsAdmitting));
}

// Whether the node is reachable and counts in quorums, so it may become ready to lead.
bool Replica::Impl::CouldLead(NodeId id) const {
  const auto found = peers_.find(id);
  if (found == peers_.end() || !Reachable(id) || !Counts(id)) return false;
  if (voters_.pending() != nullptr && !voters_.pending()->HasId(id)) return false;  // it is being removed
  return found->second.heartbeat && !found->second.heartbeat->leaving();
}

bool Replica::Impl::AnyoneCouldLead() const {
  return std::any_of(peers_.begin(), peers_.end(), [this](const auto& peer) { return CouldLead(peer.first); });
}

// Whether the node is so close behind, in log and task state, that it will be in step soon after this node stops taking
// calls. It also needs free disk space, unless this node has none either.
bool Replica::Impl::ReadyToLead(NodeId id) const {
  if (!CouldLead(id) || !links_.monitor().LinkUp(id, now_.monotonic)) return false;
  const peer::v1::Heartbeat& heartbeat = *peers_.at(id).heartbeat;
  if (!heartbeat.quorum_connected() || FromWire(heartbeat.promised()) > leader()->epoch) return false;
  if ((heartbeat.disk_low() && !space_.low) || (heartbeat.state_damaged() && !copier_.state_damaged())) return false;
  const LogIndex prepared = PreparedBy(id);
  return prepared >= leadership()->barrier && prepared + options_.limits.handover_lag >= log_.last_index() &&
         heartbeat.applied() + options_.limits.handover_lag >= log_.last_index();
}

// Rather not one that did not take over lately: only it knows why, for example that its disk hangs.
NodeId Replica::Impl::HighestReady() const {
  const auto rank = [this](const auto& one) {
    const bool willing = !failed_handovers_.AnyAfter(one.first, now_.monotonic - 50 * options_.election_timeout);
    return std::tuple(!one.second.heartbeat->state_damaged(), !one.second.heartbeat->disk_low(), willing, one.first);
  };
  const std::pair<const NodeId, Peer>* best = nullptr;
  for (const auto& one : peers_) {
    if (ReadyToLead(one.first) && (best == nullptr || rank(one) > rank(*best))) best = &one;
  }
  return best == nullptr ? kNoNode : best->first;
}

storage::v1::DiskLevel Replica::Impl::LevelOfMajority() const {
  size_t roomy = space_.low ? 0 : 1;
  size_t safe = space_.critical ? 0 : 1;
  size_t counted = 1;
  for (const auto& [id, peer] : peers_) {
    if (!Counts(id)) continue;
    ++counted;
    roomy += peer.heartbeat && peer.heartbeat->disk_low() ? 0 : 1;
    safe += peer.heartbeat && peer.heartbeat->disk_critical() ? 0 : 1;
  }
  const size_t majority = std::min(counted, Quorum());  // a missing voter is no low disk
  if (roomy >= majority) return storage::v1::DISK_LEVEL_UNSPECIFIED;
  return safe >= majority ? storage::v1::DISK_LEVEL_LOW : storage::v1::DISK_LEVEL_CRITICAL;
}

Room Replica::Impl::RoomForTasks() const {
  if (LevelOfMajority() != storage::v1::DISK_LEVEL_UNSPECIFIED) return Room::kNone;
  return space_.low ? Room::kElsewhere : Room::kHere;
}

// A leader whose disk is low takes no new tasks, even if a majority has room. So a node with room should lead. And a
// leader with a wrong or damaged state can only get another one when it follows.
void Replica::Impl::HandOverIfUnfit() {
  if (!space_.low && !copier_.NeedsCopy()) return;
  if (!Admitting() || departure_ || now_.monotonic < unfit_handover_not_before_) return;
  const NodeId target = HighestReady();
  if (target == kNoNode) return;
  const peer::v1::Heartbeat& other = *peers_.at(target).heartbeat;
  const bool for_copy = copier_.state_differs() || (copier_.state_damaged() && !other.state_damaged());
  if (!for_copy && (!space_.low || other.disk_low())) return;
  unfit_handover_not_before_ = now_.monotonic + 10 * options_.election_timeout;  // if this handover fails
  BeginHandover({.target = target,
                 .reason = for_copy ? peer::v1::HANDOVER_REASON_STATE_DIFFERS : peer::v1::HANDOVER_REASON_DISK_LOW});
}

void Replica::Impl::OnHandoverRequest(NodeId from, const peer::v1::HandoverRequest& request) {
  if (!Admitting() || !options_.preempt || departure_ || from < options_.id) return;
  if (FromWire(request.epoch()) != leader()->epoch || !ReadyToLead(from)) return;
  const bool suspended = leadership()->handed_over == peer::v1::HANDOVER_REASON_TRANSFER;
  if (suspended || !preemption_limit_.Allows(now_.monotonic)) {
    if (std::exchange(leadership()->put_off_traced, true)) return;
    Trace(absl::StrCat("handover_put_off asker=", ToInt(from), " epoch=", ToString(leader()->epoch), " reason=\"",
                       suspended ? "leadership was transferred here" : "handover_interval", "\""));
    return;
  }
  preemption_limit_.OnPreemption(from, now_.monotonic);
  BeginHandover({.target = from, .reason = peer::v1::HANDOVER_REASON_PREEMPTION});
}

void Replica::Impl::BeginHandover(Handover handover) {
  Trace(absl::StrCat("handover_started target=", ToInt(handover.target), " epoch=", ToString(leader()->epoch),
                     " reason=", NameOf(handover.reason)));
  handover_ = handover;
  handover_->give_up_at = now_.monotonic + options_.election_timeout;
}

void Replica::Impl::RunHandover() {
  if (!handover_) return;
  if (!Reachable(handover_->target)) return ResumeServing("the target is gone");
  if (now_.monotonic >= handover_->give_up_at) {
    if (!handover_->sent && SyncDelay() >= options_.election_timeout && StepDownIfOthersWork()) return;
    return ResumeServing(handover_->sent ? "the target did not take over in time" : "not finished in time");
  }
  if (handover_->sent) return;
  const bool finished = commit_ == log_.last_index() && applied_.index == log_.last_index() &&
                        PreparedBy(handover_->target) == log_.last_index();
  if (finished || step_.Planted(PlantedBug::kHandoverBeforeDrain)) SendToken();
}

void Replica::Impl::SendToken() {
  handover_->sent = true;
  handover_->give_up_at = now_.monotonic + options_.election_timeout;
  peer::v1::Envelope envelope;
  peer::v1::Handover& token = *envelope.mutable_handover();
  ToWire(leader()->epoch, token.mutable_epoch());
  token.set_last_index(log_.last_index());
  token.set_last_hash(log_.last_hash());
  token.set_cluster_time_us(time_.NowUs());
  token.set_reason(handover_->reason);
  Send(handover_->target, std::move(envelope));
  Trace(absl::StrCat("handover_sent target=", ToInt(handover_->target), " epoch=", ToString(leader()->epoch),
                     " last_index=", log_.last_index()));
}

// Nobody took over, and as far as this node knows, its epoch is still the highest. If it is not, this node can't commit
// anything (rule 5).
void Replica::Impl::ResumeServing(const char* why) {
  const Handover ended = *std::exchange(handover_, std::nullopt);
  Trace(absl::StrCat("handover_resumed target=", ToInt(ended.target), " epoch=", ToString(leader()->epoch),
                     " reason=\"", why, "\""));
  failed_handovers_.Add(ended.target, now_.monotonic);
  if (ended.reason == peer::v1::HANDOVER_REASON_PREEMPTION) preemption_limit_.OnLost(ended.target, now_.monotonic);
  calls_.OnTransferFailed(ended.call);
}

// For an operator.
HandoverStart Replica::Impl::TransferLeadership(NodeId to, CallNumber call) {
  if (handover_) return HandoverStart::kBusy;
  const NodeId target = to == kNoNode ? HighestReady() : to;
  if (ReadyToLead(target)) {
    BeginHandover({.target = target, .reason = peer::v1::HANDOVER_REASON_TRANSFER, .call = call});
    return HandoverStart::kBegun;
  }
  return (to == kNoNode ? AnyoneCouldLead() : CouldLead(to)) ? HandoverStart::kNotReady : HandoverStart::kImpossible;
}

// --- A process that is about to stop.

void Replica::Impl::On(Leave& event) {
  departure_ = Departure{.ticket = event.ticket, .until = event.deadline};
  if (nomination()) StepDown("leaving");
  if (started_) SendHeartbeats(false);  // so that nobody hands over to this node
}

// Answers the Leave once another node leads, or at the deadline. If this node did not lead since the Leave came,
// answers at once.
void Replica::Impl::RunDeparture() {
  if (!departure_ || departure_->ticket == 0) return;
  const bool in_time = now_.monotonic < departure_->until;
  if (Leading() || candidacy()) {
    departure_->led = true;
    if (in_time && (handover_ || AnyoneCouldLead())) {
      const NodeId target = Admitting() ? HighestReady() : kNoNode;
      if (target != kNoNode) BeginHandover({.target = target, .reason = peer::v1::HANDOVER_REASON_STOP});
      return;
    }
  } else if (departure_->led && in_time && !(leader() && leader()->serving)) {
    return;
  }
  step_.Reply(std::exchange(departure_->ticket, 0), Ended(Leading() ? CallEnd::kNotReady : CallEnd::kDone));
}

}  // namespace fila::replica
