#include "server/replica/log/voters.h"

namespace fila::replica {

bool Voters::Learn(const Configuration& committed) {
  if (committed.members.empty() || (size() > 0 && committed.index <= committed_.index)) return false;
  committed_ = committed;
  return true;
}

bool Voters::InLog() const {
  if (!log_->Has(committed_.index)) return committed_.index <= log_->last_index();
  return log_->At(committed_.index).header.epoch == committed_.epoch;
}

const Configuration* Voters::pending() const {
  const Configuration& newest = log_->configurations().newest();
  return newest.index > committed_.index && InLog() ? &newest : nullptr;
}

bool Voters::IsMember(NodeId id, Incarnation disk) const {
  const Configuration* next = pending();
  return (next != nullptr && next->HasId(id) ? *next : committed_).Has({id, disk});
}

bool Voters::Counts(Member member) const {
  const Configuration* next = pending();
  const bool replaced = next != nullptr && next->HasId(member.id) && !next->Has(member);
  return committed_.Has(member) && !replaced;
}

std::vector<Member> Voters::Counting() const {
  if (const Configuration* next = pending(); next != nullptr && next->members.empty()) return {};
  std::vector<Member> counting = committed_.members;
  std::erase_if(counting, [this](Member member) { return !Counts(member); });
  return counting;
}

}  // namespace fila::replica
