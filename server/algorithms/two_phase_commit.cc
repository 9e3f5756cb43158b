#include "server/algorithms/two_phase_commit.h"

#include <algorithm>
#include <functional>

namespace fila {

void TwoPhaseCommit::OnPrepared(Member from, LogIndex last_index) {
  LogIndex& prepared = prepared_[from];
  prepared = std::max(prepared, last_index);
}

LogIndex TwoPhaseCommit::PreparedBy(Member member) const {
  const auto participant = prepared_.find(member);
  return participant == prepared_.end() ? 0 : participant->second;
}

LogIndex TwoPhaseCommit::Decided(const std::vector<Member>& voters, size_t quorum) const {
  if (voters.size() < quorum) return 0;
  std::vector<LogIndex> indexes;
  indexes.reserve(voters.size());
  for (const Member& voter : voters) indexes.push_back(PreparedBy(voter));
  std::sort(indexes.begin(), indexes.end(), std::greater<>());
  return indexes[quorum - 1];
}

uint32_t TwoPhaseCommit::PreparedCount(const std::vector<Member>& voters, LogIndex index) const {
  uint32_t count = 0;
  for (const Member& voter : voters) count += PreparedBy(voter) >= index ? 1 : 0;
  return count;
}

}  // namespace fila
