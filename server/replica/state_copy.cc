// Rule 8, when the leader's journal no longer has the entries that a node lacks: the node copies the task state from
// the leader or another node, on a separate stream. The log continues after the last entry that the copy reflects.
#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/invariant.h"
#include "server/replica/core.h"
#include "server/replica/wire.h"

namespace fila::replica {
namespace {

constexpr absl::Duration kCopyPauseMax = absl::Minutes(1);
constexpr size_t kCopyDoublingsMax = 10;

}  // namespace

// On the leader, whose journal no longer has what the peer asked for.
void Replica::Impl::OfferState(NodeId to, LogIndex first_index) {
  // Nobody can copy a damaged state, so this node may never get a quorum in step.
  const bool stuck = !Serving() && now_.monotonic >= leadership()->since + 2 * options_.heartbeat_timeout;
  if (stuck && state_damaged_) return Yield("state_damaged");
  peer::v1::Envelope envelope;
  ToWire(leader()->epoch, envelope.mutable_state_offer()->mutable_epoch());
  envelope.mutable_state_offer()->set_first_index(first_index);
  Send(to, std::move(envelope));
}

void Replica::Impl::OnStateOffer(NodeId from, const peer::v1::StateOffer& offer) {
  const Epoch epoch = FromWire(offer.epoch());
  if (epoch < metadata_.promised || !leader() || leader()->epoch != epoch || epoch.node != from) return;
  LogIndex own = accepted_ == epoch ? log_.last_index() : commit_;
  if (BaseCopy() != nullptr) own = std::max(own, BaseCopy()->state.index);
  if (staging_ && staging_->epoch == epoch) own = staging_->last_index();
  if (offer.first_index() <= own + 1 || (copy_ && !copy_->copy)) return;
  // While this node was receiving older entries, the leader's journal dropped the next ones.
  staging_.reset();
  DropCopy("too old");
  BeginCopy(from);
}

// The stream of a copy can't be relayed. But a task state only reflects committed entries, so any node that has enough
// of them will do if the leader can't be reached, or has failed to send its copy.
NodeId Replica::Impl::SourceOfCopy(NodeId leader) {
  std::vector<NodeId> sources;
  for (const auto& [id, peer] : peers_) {
    if (links_.IsNeighbour(id) && (id == leader || peer.known_commit > to_apply_.last_given())) sources.push_back(id);
  }
  const auto damaged = [this](NodeId id) {
    return peers_.at(id).heartbeat && peers_.at(id).heartbeat->state_damaged();
  };
  if (!std::all_of(sources.begin(), sources.end(), damaged)) std::erase_if(sources, damaged);
  if (sources.empty()) return leader;
  std::stable_sort(sources.begin(), sources.end(), [this, leader](NodeId a, NodeId b) {
    if (a == leader || b == leader) return a == leader;
    return peers_.at(a).known_commit > peers_.at(b).known_commit;
  });
  return sources[copies_failed_ % sources.size()];
}

// Only one copy at a time.
void Replica::Impl::BeginCopy(NodeId leader) {
  if (copy_ || installing_ || now_.monotonic < copy_not_before_) return;
  BeginCopyFrom(SourceOfCopy(leader));
}

void Replica::Impl::BeginCopyFrom(NodeId source) {
  if (metadata_.may_have_forked) return;  // rule 21: the copy could replace tasks that only this node has
  copy_ = StateCopy{.request = ++last_copy_, .source = source, .copy = std::nullopt};
  out_.copy.push_back({.request = copy_->request, .source = source});
  Trace(absl::StrCat("state_copy_start source=", ToInt(source), " last_index=", log_.last_index()));
}

void Replica::Impl::On(StateCopied& event) {
  if (!copy_ || copy_->request != event.request) return;
  if (!event.copy) {
    // The next attempt may use another source. But if copying fails everywhere, for example because this disk is full,
    // pause longer each time.
    const int64_t doubled = int64_t{1} << std::min(copies_failed_++, kCopyDoublingsMax);
    copy_not_before_ = now_.monotonic + std::min(kCopyPauseMax, options_.heartbeat_timeout * doubled);
    return DropCopy("failed");
  }
  copies_failed_ = 0;
  copy_->copy = std::move(event.copy);
  LearnVoters(copy_->copy->configuration);
  MarkIfResized(copy_->copy->configuration.members);  // they may be older than the voters that this node knows
  progress_at_ = now_.monotonic;
  Trace(absl::StrCat("state_copied source=", ToInt(copy_->source), " index=", copy_->copy->state.index));
  UseCopy();
  if (leader() && accepted_ != leader()->epoch) AskForSync();
}

void Replica::Impl::On(ReplaceState&) {
  if (SoleVoter()) return;  // nobody could lead meanwhile
  state_differs_ = true;
  yield_until_ = now_.monotonic + 10 * options_.election_timeout;  // but lead if nobody else can
  Trace(absl::StrCat("state_differs index=", applied_.index));
}

void Replica::Impl::ReplaceWrongState() {
  if (state_differs_ && Following() && leader() && accepted_ == leader()->epoch) BeginCopy(leader()->epoch.node);
}

void Replica::Impl::DropCopy(const char* why) {
  if (!copy_) return;
  Trace(absl::StrCat("state_copy_dropped source=", ToInt(copy_->source), " reason=\"", why, "\""));
  copy_.reset();
}

const StateCopied::Copy* Replica::Impl::BaseCopy() const {
  const bool ready = copy_ && copy_->copy && !installing_;
  return ready && copy_->copy->state.index > commit_ ? &*copy_->copy : nullptr;
}

void Replica::Impl::UseCopy() {
  if (!copy_ || !copy_->copy || installing_ || !Following()) return;
  const queue::AppliedState& state = copy_->copy->state;
  const bool replaces = state_differs_ || state_damaged_;
  if (state.index < to_apply_.last_given() || (state.index == to_apply_.last_given() && !replaces)) {
    copy_not_before_ = now_.monotonic + options_.heartbeat_interval;
    return DropCopy("no longer needed");
  }
  if (log_.HashAt(state.index) == state.hash) {
    // A task state only reflects committed entries. This log has the same history, so its entries up to there are
    // committed.
    commit_ = std::max(commit_, state.index);
    // What is staged was compared with this log only up to where it was committed before.
    if (staging_ && staging_->base < commit_) staging_.reset();
    // So this node only needs the copy to skip damaged entries that it has not applied and that no peer could repair.
    const auto damaged = faulty_.upper_bound(to_apply_.last_given());
    const bool skips_damage = damaged != faulty_.end() && damaged->first <= state.index;
    if (!skips_damage && !replaces) return DropCopy("not needed");
    log_.OnCopiedState(std::move(copy_->copy->configuration));
    // The log up to there may not be synced yet, and nothing is applied before it is.
    installing_ = Installation{.request = copy_->request, .position = disk_.last_position()};
    copy_.reset();
    return;
  }
  if (!leader() || accepted_ != leader()->epoch || accepted_ != metadata_.promised || staging_) return;
  // This node has accepted the leader's epoch, so its log only grows by entries made in it. A copy that ends with an
  // entry of another epoch belongs to another log.
  if (state.index <= log_.last_index() || state.epoch != accepted_) return DropCopy("another epoch");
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
  FILA_INVARIANT(copy_ && copy_->copy && !installing_, "a log begins behind a copy that is there");
  const queue::AppliedState& state = copy_->copy->state;
  FILA_INVARIANT(state.index > to_apply_.last_given(), "a copy never takes the state back");
  Configuration configuration = std::move(copy_->copy->configuration);
  if (configuration.members.empty()) configuration = FormationOf(metadata_);
  const Peer& source = peers_.at(copy_->source);
  log_.BeginAfter({.index = state.index,
                   .epoch = state.epoch,
                   .hash = state.hash,
                   .cluster_time_us = state.cluster_time_us,
                   .configuration = std::move(configuration),
                   .lineage = source.lineage && !source.rival ? *source.lineage : OwnLineage()});
  faulty_.clear();
  commit_ = std::max(commit_, state.index);
  installing_ = Installation{.request = copy_->request};
  copy_.reset();
}

// Until the ADOPT record is synced, a crash must find the old task state.
void Replica::Impl::InstallWhenSynced() {
  if (!installing_ || installing_->begun) return;
  if (disk_.synced_position() < installing_->position) return;
  installing_->begun = true;
  out_.install.push_back({.request = installing_->request});
}

void Replica::Impl::On(StateInstalled& event) {
  FILA_INVARIANT(installing_ && installing_->begun, "a state is installed only if that was asked for");
  installing_.reset();
  state_differs_ = state_damaged_ = state_unusable_ = all_states_damaged_ = false;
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
  if (leader() && leader()->epoch.node == from && accepted_ == leader()->epoch) BeginCopy(from);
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
