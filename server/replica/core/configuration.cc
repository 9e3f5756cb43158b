// Rules 14 and 20: how a node learns who votes, and how a leader commits a change.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

bool Replica::Impl::CountsAs(Member member) const {
  return step_.Planted(PlantedBug::kIdsWithoutDisks) ? voters_.HasId(member.id) : voters_.Counts(member);
}

bool Replica::Impl::MayPromise() const {
  if (guard_.set_aside()) return false;
  // A promise must name the voters. But their entry can be damaged, or in a task state that can't be opened.
  if (log_.configurations().Committed(metadata_.configuration).index > voters_.committed().index) return false;
  if (admitted_by_ > voters_.committed().index) return true;
  return CountsAs(Self()) || (Formed() && step_.Planted(PlantedBug::kNonVoterGetsPromises));
}

void Replica::Impl::NoteConfiguration() {
  const bool at_once = step_.Planted(PlantedBug::kConfigCountsAtOnce);
  const Configuration& committed = log_.configurations().Committed(at_once ? log_.last_index() : ConfigurationCommit());
  if (committed.members.empty()) return;
  LearnVoters(committed);
  if (committed.index <= metadata_.configuration) return;
  metadata_.configuration = committed.index;
  WriteToJournal(WriteMetadata{metadata_});
}

void Replica::Impl::LearnVoters(const Configuration& committed) {
  if (committed.members.empty()) return;
  if (committed.index > metadata_.voters.index) StoreVoters(committed);
  if (!voters_.Learn(committed)) return;
  Trace(absl::StrCat("configuration_committed index=", committed.index, " member=",
                     committed.Has(Self()) ? "true" : "false", " voters=", JoinIds(IdsOf(committed.members))));
  heartbeat_at_ = now_.monotonic;
  if (!nomination()) return;
  StepDown("other_voters");  // it has counted prevotes by the old ones
  election_not_before_ = now_.monotonic;
}

void Replica::Impl::StoreVoters(const Configuration& voters) {
  const bool voted = metadata_.removed || metadata_.voters.Has(Self()) || voters_.committed().Has(Self());
  metadata_.removed = voted && !voters.HasId(options_.id);
  metadata_.resized = metadata_.resized || IdsOf(voters.members) != IdsOf(metadata_.members);
  metadata_.voters = voters;
  WriteToJournal(WriteMetadata{metadata_});
}

// Releases before 0.3.0 take a majority of the founders for a quorum, so they must refuse this disk from now on.
void Replica::Impl::MarkIfResized(const Entry& entry) {
  if (entry.header.kind == EntryKind::kConfig) MarkIfResized(DecodeMembers(*entry.body).value_or(metadata_.members));
}

void Replica::Impl::MarkIfResized(const std::vector<Member>& voters) {
  if (metadata_.resized || voters.empty() || IdsOf(voters) == IdsOf(metadata_.members)) return;
  metadata_.resized = true;
  WriteToJournal(WriteMetadata{metadata_});
}

LogIndex Replica::Impl::Decide() {
  const TwoPhaseCommit& commit = leadership()->commit;
  const Configuration* pending = voters_.pending();
  const LogIndex decided = pending == nullptr ? commit.Decided(voters_.committed().members, voters_.quorum())
                                              : commit.Decided(voters_.Counting(), voters_.quorum());
  if (decided < voters_.committed().index) return 0;  // these voters have no say about earlier entries
  if (pending == nullptr || decided < pending->index) return decided;
  const bool by_both = commit.Decided(pending->members, Majority(pending->members.size())) >= pending->index ||
                       step_.Planted(PlantedBug::kCutBelowConfig);
  if (by_both && metadata_.voters.index < pending->index) {
    StoreVoters(*pending);
    decision_position_ = disk_.last_position();
  }
  return pending->index - 1;
}

void Replica::Impl::UseDecisionWhenSynced() {
  if (!decision_position_ || disk_.synced_position() < *decision_position_) return;
  decision_position_.reset();
  for (const NodeId id : IdsOf(voters_.committed().members)) {
    if (metadata_.voters.index > voters_.committed().index && !metadata_.voters.HasId(id)) ForgetAddress(id);
  }
  LearnVoters(metadata_.voters);
}

// An absent node that does not vote holds back no feature. One that is there applies the same entries as the voters.
bool Replica::Impl::TakesPart(NodeId peer) const {
  const Configuration* pending = voters_.pending();
  if (!Formed() || voters_.HasId(peer) || (pending != nullptr && pending->HasId(peer))) return true;
  return Reachable(peer) && peers_.at(peer).heartbeat;
}

bool Replica::Impl::ListsAllVoters() const {
  return std::ranges::all_of(voters_.committed().members, [this](Member voter) { return Lists(voter.id); });
}

}  // namespace fila::replica
