#include "server/replica/log/configurations.h"

#include <algorithm>
#include <utility>

#include "common/base/invariant.h"

namespace fila::replica {
namespace {

// A leader adds a configuration only once the one before is committed. But a log that was cut off from the others may
// hold an uncommitted one from each of several epochs.
constexpr size_t kConfigurationsKept = 64;

Configuration FromEntry(const Entry& entry) {
  Configuration configuration{.index = entry.header.index, .epoch = entry.header.epoch, .members = {}};
  if (entry.body != nullptr) configuration.members = DecodeMembers(*entry.body).value_or(std::vector<Member>{});
  return configuration;
}

}  // namespace

void Configurations::OnAppend(const Entry& entry) {
  if (entry.header.kind != EntryKind::kConfig) return;
  stack_.push_back(FromEntry(entry));
  if (stack_.size() > kConfigurationsKept) stack_.erase(stack_.begin());
}

void Configurations::OnTruncate(LogIndex last) {
  while (stack_.back().index > last) {
    stack_.pop_back();
    FILA_INVARIANT(!stack_.empty(), "the oldest configuration is applied and never cut off");
  }
}

void Configurations::OnRepair(const Entry& entry) {
  for (Configuration& configuration : stack_) {
    if (configuration.index == entry.header.index && configuration.members.empty()) configuration = FromEntry(entry);
  }
}

void Configurations::OnCopiedState(Configuration applied) {
  if (applied.members.empty()) return;  // the formation
  std::erase_if(stack_, [&applied](const Configuration& known) { return known.index <= applied.index; });
  stack_.insert(stack_.begin(), std::move(applied));
}

const Configuration& Configurations::Committed(LogIndex commit) const {
  return newest().index <= commit || stack_.size() == 1 ? newest() : stack_[stack_.size() - 2];
}

LogIndex Configurations::LastChangeOf(NodeId id) const {
  const auto disk_in = [id](const Configuration& configuration) {
    const auto member = std::ranges::find(configuration.members, id, &Member::id);
    return member == configuration.members.end() ? Incarnation{0} : member->incarnation;
  };
  size_t change = stack_.size() - 1;
  while (change > 0 && disk_in(stack_[change - 1]) == disk_in(newest())) --change;
  return stack_[change].index;
}

}  // namespace fila::replica
