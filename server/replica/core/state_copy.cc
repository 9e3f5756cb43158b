// Rule 8, when the leader's journal no longer has the entries that a node lacks: the node copies the task state from
// the leader or another node, on a separate stream. The log continues after the last entry that the copy reflects.
// StateCopier gets the copy. This file has what that means for the log and for leadership.
#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

// On the leader, whose journal no longer has what the peer asked for.
void Replica::Impl::OfferState(NodeId to, LogIndex first_index) {
  // Nobody can copy a damaged state, so this node may never get a quorum in step.
  const bool stuck = !Serving() && now_.monotonic >= leadership()->since + 2 * options_.heartbeat_timeout;
  if (stuck && copier_.state_damaged()) return Yield("state_damaged");
  peer::v1::Envelope envelope;
  ToWire(leader()->epoch, envelope.mutable_state_offer()->mutable_epoch());
  envelope.mutable_state_offer()->set_first_index(first_index);
  Send(to, std::move(envelope));
}

void Replica::Impl::OnStateOffer(NodeId from, const peer::v1::StateOffer& offer) {
  const Epoch epoch = FromWire(offer.epoch());
  if (epoch < metadata_.promised || !leader() || leader()->epoch != epoch || epoch.node != from) return;
  LogIndex own = accepted_ == epoch ? log_.last_index() : commit_;
  if (const StateCopied::Copy* copy = copier_.ReadyBeyond(commit_)) own = std::max(own, copy->state.index);
  if (staging_ && staging_->epoch == epoch) own = staging_->last_index();
  if (offer.first_index() <= own + 1 || copier_.copying()) return;
  // While this node was receiving older entries, the leader's journal dropped the next ones.
  staging_.reset();
  copier_.Drop("too old");
  copier_.Begin(from);
}

void Replica::Impl::On(StateCopied& event) {
  if (!copier_.OnCopied(event)) return;
  const StateCopied::Copy& copy = *copier_.ready();
  LearnVoters(copy.configuration);
  MarkIfResized(copy.configuration.members);  // they may be older than the voters that this node knows
  progress_at_ = now_.monotonic;
  Trace(absl::StrCat("state_copied source=", ToInt(copier_.source()), " index=", copy.state.index));
  UseCopy();
  if (leader() && accepted_ != leader()->epoch) AskForSync();
}

void Replica::Impl::On(ReplaceState&) {
  if (SoleVoter()) return;  // nobody could lead meanwhile
  copier_.NoteDifference();
  yield_until_ = now_.monotonic + 10 * options_.election_timeout;  // but lead if nobody else can
  Trace(absl::StrCat("state_differs index=", applied_.index));
}

void Replica::Impl::On(StateDamaged& event) {
  copier_.NoteDamage(event);
  heartbeat_at_ = now_.monotonic;
  if (copier_.state_unusable() && !Following()) Resign("state_damaged");
}

void Replica::Impl::UseCopy() {
  if (copier_.ready() == nullptr || !Following() || copier_.DropIfOvertaken()) return;
  const queue::AppliedState& state = copier_.ready()->state;
  if (log_.HashAt(state.index) == state.hash) {
    // A task state only reflects committed entries. This log has the same history, so its entries up to there are
    // committed.
    commit_ = std::max(commit_, state.index);
    // What is staged was compared with this log only up to where it was committed before.
    if (staging_ && staging_->base < commit_) staging_.reset();
    // So this node only needs the copy to skip damaged entries that it has not applied and that no peer could repair.
    const auto damaged = faulty_.upper_bound(to_apply_.last_given());
    const bool skips_damage = damaged != faulty_.end() && damaged->first <= state.index;
    if (!skips_damage && !copier_.NeedsCopy()) return copier_.Drop("not needed");
    log_.OnCopiedState(copier_.Take().configuration);
    // The log up to there may not be synced yet, and nothing is applied before it is.
    copier_.InstallAfter(disk_.last_position());
    return;
  }
  if (!leader() || accepted_ != leader()->epoch || accepted_ != metadata_.promised || staging_) return;
  // This node has accepted the leader's epoch, so its log only grows by entries made in it. A copy that ends with an
  // entry of another epoch belongs to another log.
  if (state.index <= log_.last_index() || state.epoch != accepted_) return copier_.Drop("another epoch");
  staging_ = Staging{.epoch = accepted_,
                     .base = state.index,
                     .base_hash = state.hash,
                     .entries = {},
                     .body_bytes = 0,
                     .from = AdoptLog::Base::kState};
  Trace(absl::StrCat("state_adopted leader=", ToInt(leader()->epoch.node), " epoch=", ToString(accepted_),
                     " index=", state.index));
  AdoptStaged();
  AskOnceSynced();
}

void Replica::Impl::BeginLogAfterCopy() {
  FILA_INVARIANT(copier_.ready() != nullptr, "a log begins behind a copy that is there");
  const NodeId source = copier_.source();
  StateCopied::Copy copy = copier_.Take();
  const queue::AppliedState& state = copy.state;
  FILA_INVARIANT(state.index > to_apply_.last_given(), "a copy never takes the state back");
  Configuration configuration = std::move(copy.configuration);
  if (configuration.members.empty()) configuration = FormationOf(metadata_);
  log_.BeginAfter({.index = state.index,
                   .epoch = state.epoch,
                   .hash = state.hash,
                   .cluster_time_us = state.cluster_time_us,
                   .configuration = std::move(configuration),
                   .lineage = guard_.LineageOf(source).value_or(guard_.OwnLineage())});
  faulty_.clear();
  commit_ = std::max(commit_, state.index);
}

void Replica::Impl::On(StateInstalled& event) {
  copier_.OnInstalled();
  applied_ = event.state;
  to_apply_.OnInstalled(applied_.index);
  applied_at_start_ = std::max(applied_at_start_, applied_.index);
  faulty_.erase(faulty_.begin(), faulty_.upper_bound(applied_.index));
  calls_.OnStateReplaced(applied_.index);
  report_again_ = true;
  Trace(absl::StrCat("state_installed index=", applied_.index));
}

// A peer's journal no longer has entries that this node needs. A nominee or leader leaves leadership to a node that has
// them. A follower copies the leader's task state.
void Replica::Impl::OnEntriesGone(NodeId from, LogIndex first_index) {
  if (candidacy() && candidacy()->best && candidacy()->promises.Has(from)) {
    if (FirstMissing() != 0 && FirstMissing() < first_index) Yield("log_too_old");
    return;
  }
  // Applied entries need no repair.
  faulty_.erase(faulty_.begin(), faulty_.lower_bound(std::min(applied_.index + 1, first_index)));
  const auto damaged = faulty_.upper_bound(to_apply_.last_given());
  if (damaged == faulty_.end() || damaged->first >= first_index) return;
  if (Leading()) return Yield("log_damaged");
  if (leader() && leader()->epoch.node == from && accepted_ == leader()->epoch) copier_.Begin(from);
}

void Replica::Impl::Yield(const char* why) {
  yield_until_ = now_.monotonic + 10 * options_.election_timeout;
  StepDown(why);
}

LogIndex Replica::Impl::WantedFrom() const {
  LogIndex from = std::numeric_limits<LogIndex>::max();
  for (const auto& [id, peer] : peers_) {
    if (TakesPart(id)) from = std::min(from, peer.known_commit + 1);
  }
  return from;
}

}  // namespace fila::replica
