#include "tests/simulation/checks/voter_checks.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/simulation/base/violation.h"

namespace fila::sim {
namespace {

constexpr char kQuorumsOverlap[] = "24 a quorum that elects overlaps those that commit in lower epochs";
constexpr char kOneChange[] = "24 the voters change one at a time";

// The voters that the record brings to a disk, in an entry, a copied state or the metadata. Empty if there are none.
std::vector<Member> VotersIn(const Record& record, const LogModel& log) {
  if (const auto* write = std::get_if<WriteMetadata>(&record)) return write->metadata.voters.members;
  if (const auto* adopt = std::get_if<AdoptLog>(&record)) {
    std::vector<Configuration> all = log.Configurations();
    while (all.back().index > adopt->base) all.pop_back();
    return all.back().members;
  }
  const Entry* entry = nullptr;
  if (const auto* append = std::get_if<AppendEntry>(&record)) entry = &append->entry;
  if (const auto* stage = std::get_if<StageEntry>(&record)) entry = &stage->entry;
  if (entry == nullptr || entry->header.kind != EntryKind::kConfig) return {};
  return DecodeMembers(*entry->body).value_or(std::vector<Member>{});
}

}  // namespace

void VoterChecks::Proposed(const Configuration& before, const Configuration& next) const {
  if (before.index > decided_) {
    throw Violation(kOneChange, absl::StrCat("CONFIG ", next.index, " is proposed while another is in doubt"));
  }
  std::vector<Member> changed;
  std::ranges::set_symmetric_difference(before.members, next.members, std::back_inserter(changed));
  if (!next.members.empty() && !changed.empty() && changed.front().id == changed.back().id) return;
  throw Violation(kOneChange, absl::StrCat("CONFIG ", next.index, " goes from voters ", JoinIds(IdsOf(before.members)),
                                           " to ", JoinIds(IdsOf(next.members))));
}

bool VoterChecks::MayDecide(NodeId node, const Configuration& next) const {
  return next.epoch.node == node && std::ranges::count(undecided_, next) > 0;
}

void VoterChecks::Chosen(const Configuration& voters) {
  if (voters.index > chosen_.back().index) chosen_.push_back(voters);
}

void VoterChecks::BecameDurable(const Record& record, const LogModel& durable) {
  const Metadata& metadata = durable.metadata();
  decided_ = std::max(decided_, metadata.voters.index);
  if (metadata.resized) return;
  const std::vector<Member> voters = VotersIn(record, durable);
  if (voters.empty() || IdsOf(voters) == IdsOf(metadata.members)) return;
  throw Violation("a disk is marked as resized before it stores other voters",
                  absl::StrCat("node ", ToInt(metadata.id), " stores voters ", JoinIds(IdsOf(voters))));
}

// A lower epoch can only commit by one of the last two configurations of the adopted log, or by the next one. A quorum
// of any older voters could miss that.
void VoterChecks::Elected(Member leader, Epoch epoch, const std::set<Member>& promisers,
                          const std::vector<Configuration>& log) {
  const LogIndex oldest = log.size() < 2 ? 0 : log[log.size() - 2].index;
  for (const Configuration& voters : chosen_) {
    if (voters.index < oldest || !voters.Has(leader)) continue;
    std::vector<Member> electors = voters.members;
    std::erase_if(electors, [&](Member voter) { return !promisers.contains(voter) || Replaces(log.back(), voter); });
    if (electors.size() < QuorumOf(voters)) continue;
    electors_[epoch] = std::move(electors);
    return;
  }
  const char* without_changes = promisers.size() >= QuorumOf(log.back())
                                    ? "11 a blank node counts in no quorum"
                                    : "6 a leader has every commit of lower epochs";
  throw Violation(log.size() > 1 ? kQuorumsOverlap : without_changes,
                  absl::StrCat("node ", ToInt(leader.id), " leads voters ", JoinIds(IdsOf(log.back().members)),
                               " in epoch ", ToString(epoch), " with the durable promises of ",
                               JoinIds(IdsOf({promisers.begin(), promisers.end()}))));
}

void VoterChecks::CheckOverlap(Epoch epoch, LogIndex index, const std::map<Member, LogIndex>& prepared) {
  committing_ = std::max(committing_, epoch);
  const auto has_entry = [&](Member disk) { return prepared.contains(disk) && prepared.at(disk) >= index; };
  for (auto higher = electors_.upper_bound(committing_); higher != electors_.end(); ++higher) {
    if (std::ranges::any_of(higher->second, has_entry)) continue;
    throw Violation(kQuorumsOverlap, absl::StrCat("entry ", index, " is committed in epoch ", ToString(epoch),
                                                  " without any node that elected ", ToString(higher->first)));
  }
}

void VoterChecks::CheckChosen(NodeId node, const Configuration& voters) const {
  if (voters.index == 0 || std::ranges::count(chosen_, voters) > 0) return;
  throw Violation("24 a CONFIG makes voters only once both of its quorums have prepared it",
                  absl::StrCat("node ", ToInt(node), " takes voters ", JoinIds(IdsOf(voters.members)), " from entry ",
                               voters.index));
}

void VoterChecks::CheckDecided(NodeId node, LogIndex index) const {
  const LogIndex config = chosen_.back().index;
  if (config <= decided_ || index < config) return;
  throw Violation("3 synced before said",
                  absl::StrCat("node ", ToInt(node), " commits CONFIG ", config, " before that decision is on a disk"));
}

bool VoterChecks::VotedSince(LogIndex index, Member member) const {
  return std::ranges::any_of(chosen_,
                             [&](const Configuration& voters) { return voters.index >= index && voters.Has(member); });
}

}  // namespace fila::sim
