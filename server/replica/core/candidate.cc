// Rules 4-7: the nominee gets a majority to promise its epoch, and adopts the log that it must lead with.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "server/common/consensus/voters_proto.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
namespace {

// Orders configurations from old to new. Every leader's log has all configurations that lower epochs committed, so
// comparing epochs first is right.
std::pair<Epoch, LogIndex> AgeOf(const Configuration& configuration) {
  return {configuration.epoch, configuration.index};
}

}  // namespace

// Rule 4.
void Replica::Impl::StartCandidacy() {
  const Epoch epoch{.round = max_round_ + 1, .node = options_.id};
  role_ = Candidacy{.promises = EpochPromise(epoch, voters_.size(), Quorum()),
                    .give_up_at = now_.monotonic + 25 * options_.election_timeout};  // disks can be slow
  bully_.Reset();
  RaisePromise(epoch);
  Trace(absl::StrCat("epoch_start epoch=", ToString(epoch)));
}

void Replica::Impl::RunCandidacy() {
  if (!candidacy()) return;
  if (candidacy()->promises.epoch() != metadata_.promised) return StepDown("higher_promise");
  if (!MayPromise()) return Yield("not_a_voter");
  if (DiskHangs()) return StepDown("disk_hangs");
  if (now_.monotonic >= candidacy()->give_up_at) {
    election_not_before_ = now_.monotonic + options_.election_timeout * Random();
    return StepDown("too_few_promises");
  }
  // Rule 0: say nothing about the epoch before this node's own promise is on disk.
  if (disk_.state().promised != metadata_.promised) return;
  AddOwnPromise();
  if (now_.monotonic >= candidacy()->resend_at) AskForPromises();
  if (!PromisesSuffice()) return;
  if (!candidacy()->configuration.Has(Self()) && !step_.Planted(PlantedBug::kNonVoterGetsPromises)) {
    // A replaced disk was put back.
    return Yield("disk_replaced");  // its next epoch would interrupt the election of the others
  }
  if (!candidacy()->best) {
    const NodeId best = candidacy()->promises.Best(options_.id);
    if (AwaitsLongerLog(best)) return;
    if (LacksCommitted(best)) {
      Trace(absl::StrCat("promise_refused from=", ToInt(best), " reason=\"another history\""));
      if (best == options_.id) return Yield("other_voters");
      candidacy()->promises.Remove(best);
      return RunCandidacy();
    }
    ChooseLog(best);
  }
  if (FirstMissing() != 0) return FetchMissing();
  Establish();
}

// Rule 6: in a sound history, the best log of a quorum has everything that is committed.
bool Replica::Impl::LacksCommitted(NodeId id) const {
  if (step_.Planted(PlantedBug::kOtherHistoryCounts)) return false;
  const EpochPromise& promises = candidacy()->promises;
  if (promises.Log(id).last_index < commit_) return true;
  if (const auto hash = log_.HashAt(commit_); commit_ > 0 && hash && !promises.MayBe(commit_, *hash, id)) return true;
  const Promiser& promiser = candidacy()->promisers.at(id);
  const Configuration& voters = voters_.committed();
  if (promiser.voters_index == voters.index) return !promiser.has_voters;
  return promiser.configuration.index != voters.index || promiser.configuration.epoch != voters.epoch;
}

// Then the quorum has an older copy in it that nobody has noticed.
bool Replica::Impl::AwaitsLongerLog(NodeId id) const {
  const EpochPromise& promises = candidacy()->promises;
  return !step_.Planted(PlantedBug::kNomineeIgnoresCommits) && std::ranges::any_of(peers_, [&](const auto& one) {
    const auto& [voter, peer] = one;
    const std::optional<Lineage>& lineage = guard_.LineageOf(voter);
    if (!peer.heartbeat || !lineage || peer.heartbeat->set_aside() || promises.Has(voter)) return false;
    return Counts(voter) && !monitor().Suspected(voter, now_.monotonic) &&
           lineage->commit > promises.Log(id).last_index;
  });
}

void Replica::Impl::AskForPromises() {
  candidacy()->resend_at = now_.monotonic + options_.election_timeout;
  for (const auto& [id, peer] : peers_) {
    // Until the log is chosen, ask everybody: who hears nothing more starts an election of its own.
    const bool done = candidacy()->best && candidacy()->promises.Has(id);
    const bool fetches_slowly = monitor().AnyLinkFull(now_.monotonic);  // rule 24
    if (!voters_.HasId(id) || (done && !fetches_slowly)) continue;
    peer::v1::Envelope envelope;
    ToWire(candidacy()->promises.epoch(), envelope.mutable_promise_request()->mutable_epoch());
    Send(id, std::move(envelope));
  }
}

// Rule 5.
void Replica::Impl::OnPromiseRequest(NodeId from, const peer::v1::PromiseRequest& request) {
  const Epoch epoch = FromWire(request.epoch());
  if (epoch.node != from || !MayPromise() || !MayStand(from)) return;
  if (epoch < metadata_.promised) return SendReject(from);
  const bool first = epoch > metadata_.promised;
  if (first) {
    StepDown("higher_promise");
    role_ = Follower{};
    RaisePromise(epoch);
  }
  // Wait for it as long as it asks, because disks can be slow. But if it hears nobody, it asks in vain.
  const auto& heartbeat = peers_.at(from).heartbeat;
  const bool hears = heartbeat && heartbeat->quorum_connected();
  if (Following() && !leader() && (first || hears)) bully_.OnProgress(now_.monotonic, from);
  promise_owed_ = epoch;
}

void Replica::Impl::NotePromiser(NodeId id, const peer::v1::Promise& promise) {
  const Incarnation incarnation = links_.disk(id);
  Promiser& promiser = candidacy()->promisers[id];
  if (promiser.incarnation != incarnation) candidacy()->promises.Remove(id);  // it has a new disk: start over
  promiser.incarnation = incarnation;
  if (promise.page() != 0) return;
  promiser.configuration = FromWire(promise.configuration());
  promiser.voters_index = promise.voters().index();
  promiser.has_voters = promise.configuration().committed() || promiser.configuration.index > promise.voters().index();
  LearnVoters(promise.configuration().committed() ? promiser.configuration : ReadVoters(promise.voters()));
  const bool known = promise.time_known() && !promise.time_remembered();  // 0.6.0 can set both
  promiser.time = {.us = promise.time_us(), .at = now_.monotonic, .known = known};
}

void Replica::Impl::AddOwnPromise() {
  if (candidacy()->promises.Has(options_.id)) return;
  PromisedLog own{.accepted = accepted_,
                  .last_index = log_.last_index(),
                  .commit = commit_,
                  .commit_hash = log_.HashAt(commit_).value_or(0),
                  .above = {}};
  for (LogIndex index = commit_ + 1; index <= log_.last_index(); ++index) {
    own.above.push_back({.hash = log_.At(index).hash, .faulty = log_.At(index).faulty});
  }
  candidacy()->promisers[options_.id] = {metadata_.incarnation, PromisedConfiguration(), voters_.committed().index,
                                         time_.OwnTime(), voters_.InLog()};
  candidacy()->promises.AddPage(options_.id, std::move(own), 0, 1);
}

void Replica::Impl::OnPromise(NodeId from, const peer::v1::Promise& promise) {
  if (!candidacy() || FromWire(promise.epoch()) != candidacy()->promises.epoch()) return;
  // Once the log is chosen, a promise that counted keeps counting, even if its sender has a new disk by now.
  if (candidacy()->best && candidacy()->promises.Has(from)) return;
  NotePromiser(from, promise);
  PromisedLog page{.accepted = FromWire(promise.accepted()),
                   .last_index = promise.last_index(),
                   .commit = promise.commit(),
                   .commit_hash = promise.commit_hash(),
                   .above = {}};
  for (const auto& identity : promise.identities()) {
    page.above.push_back({.hash = identity.hash(), .faulty = identity.faulty()});
  }
  candidacy()->promises.AddPage(from, std::move(page), promise.page(), promise.pages());
}

Configuration Replica::Impl::PromisedConfiguration() const {
  Configuration configuration = voters_.pending() != nullptr ? *voters_.pending() : voters_.committed();
  configuration.members = voters_.Counting();
  return configuration;
}

// Only logs of the newest accepted epoch matter: they have every committed configuration, and an older one may have one
// that never was. Null if none of them has a CONFIG after that of the voters.
const Promiser* Replica::Impl::PromiserWithPendingConfig() const {
  const Candidacy& own = *candidacy();
  const LogIndex committed = voters_.committed().index;
  const auto counts = [&](NodeId id) { return own.promises.Has(id) && voters_.HasId(id); };
  Epoch newest;
  for (const auto& [id, promiser] : own.promisers) {
    if (counts(id)) newest = std::max(newest, own.promises.Log(id).accepted);
  }
  // The entry can be damaged in one log, and readable in another.
  const auto rank = [](const Promiser& of) {
    return std::pair(AgeOf(of.configuration), of.configuration.members.size());
  };
  const Promiser* found = nullptr;
  for (const auto& [id, promiser] : own.promisers) {
    if (!counts(id) || own.promises.Log(id).accepted < newest) continue;
    const bool follows = promiser.configuration.index > committed && promiser.voters_index == committed;
    if (follows && (found == nullptr || rank(promiser) > rank(*found))) found = &promiser;
  }
  return found;
}

// Rules 14 and 20: the promises of the voters count, except that of a disk that a CONFIG in doubt replaces. Once the
// log to adopt is chosen, this is final, also for promises that come later.
bool Replica::Impl::PromisesSuffice() {
  Candidacy& own = *candidacy();
  bool unreadable = false;  // so any disk may be replaced
  if (!own.best) {
    const Promiser* pending = PromiserWithPendingConfig();
    unreadable = pending != nullptr && pending->configuration.members.empty();
    own.configuration = pending == nullptr || unreadable ? voters_.committed() : pending->configuration;
    own.voters_index = voters_.committed().index;
    own.promises.Resize(voters_.size(), Quorum());
  }
  for (const auto& [id, promiser] : own.promisers) {
    if (id == own.best) continue;
    if (!own.configuration.Has({id, promiser.incarnation})) own.promises.Remove(id);
  }
  return own.best || (unreadable ? own.promises.HasOneToSpare() : own.promises.HasQuorum());
}

// Rule 6: takes the log with the highest (accepted, last index), which need not be this node's own. The choice is
// final: the promises of any majority are enough.
void Replica::Impl::ChooseLog(NodeId best) {
  const PromisedLog& log = candidacy()->promises.Log(best);
  candidacy()->best = best;
  candidacy()->give_up_at = now_.monotonic + 10 * options_.election_timeout;
  candidacy()->last_index = log.last_index;
  // Rule 20: a sole voter knows that it has not committed its CONFIG. If the newcomer is lost, it never could.
  const Configuration* pending = voters_.pending();
  if (SoleVoter() && pending != nullptr && metadata_.voters.index < pending->index) {
    candidacy()->last_index = pending->index - 1;
  }
  // Logs accepted in the same epoch are prefixes of each other. Otherwise, only what is committed here is surely
  // shared.
  const LogIndex base = log.accepted == accepted_ ? std::min(candidacy()->last_index, log_.last_index()) : commit_;
  staging_ = Staging{
      .epoch = candidacy()->promises.epoch(), .base = base, .base_hash = log_.HashAt(base).value_or(0), .entries = {}};
}

// Rules 7 and 9: one record makes the chosen log this node's own. The new epoch's barrier follows it.
void Replica::Impl::Establish() {
  const Epoch epoch = candidacy()->promises.epoch();
  const auto handed_over = candidacy()->handed_over;
  FILA_INVARIANT(epoch == metadata_.promised, "an epoch is led only as long as it is the highest promised");
  std::vector<std::pair<NodeId, LogIndex>> bases;
  for (const auto& [id, peer] : peers_) {
    if (candidacy()->promises.Has(id)) bases.emplace_back(id, candidacy()->promises.Log(id).commit);
  }
  const Candidacy won = std::move(*candidacy());
  AdoptStaged();
  if (!MayPromise() || !voters_.InLog()) return Yield("other_voters");
  role_ = Leadership{.leader = {.epoch = epoch},
                     .commit = {},
                     .adopted_last_index = log_.last_index(),
                     .since = now_.monotonic,
                     .handed_over = handed_over};
  calls_.section().OnEpoch(epoch);
  replicator_.BeginEpoch();
  for (const auto& [id, peer] : peers_) guard_.ForgetHashOf(id);
  SendBarrier(time_.InitialClusterTime(won.promisers, LastStamp()));
  for (const auto& [id, base] : bases) replicator_.SendFirstSync(id, base);
  SendHeartbeats(false);  // after SYNC, or the others would ask for it and get it twice
  Trace(absl::StrCat("epoch_adopted epoch=", ToString(epoch), " last_index=", leadership()->adopted_last_index));
}

}  // namespace fila::replica
