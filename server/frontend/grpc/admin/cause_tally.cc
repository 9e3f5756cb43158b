#include "server/frontend/grpc/admin/cause_tally.h"

#include <algorithm>
#include <functional>

#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

// Bounds the memory of a call if no two reasons are alike. Further causes are not listed.
constexpr size_t kCountedCausesMax = 5000;
// The same for the groups of all causes.
constexpr size_t kCountedGroupsMax = 20'000;
constexpr size_t kGroupsPerCauseMax = 10;

}  // namespace

std::vector<std::pair<std::string, FailedCounts>> CountedCause::LargestGroups() const {
  std::vector<std::pair<std::string, FailedCounts>> sorted(groups.begin(), groups.end());
  std::ranges::stable_sort(sorted, std::greater<>(), [](const auto& group) { return group.second.tasks(); });
  sorted.resize(std::min(sorted.size(), kGroupsPerCauseMax));
  return sorted;
}

void CauseTally::Add(uint32_t queue, const storage::v1::TaskDetails& task) {
  const auto count = task.retrying() ? &FailedCounts::retrying : &FailedCounts::dead;
  ++(total_.*count);
  if (causes_.size() == kCountedCausesMax && !causes_.contains(task.cause().kind())) return;
  CountedCause& cause = causes_[task.cause().kind()];
  if (cause.counts.tasks() == 0 || task.failing_since_us() < cause.first_us) cause.first_us = task.failing_since_us();
  cause.kind = task.cause().kind();
  ++(cause.counts.*count);
  ++(cause.queues[queue].*count);
  if (!task.group().empty()) {
    if (groups_ == kCountedGroupsMax) DropSmallGroups();
    const auto [group, is_new] = cause.groups.try_emplace(task.group());
    ++(group->second.*count);
    if (is_new) ++groups_;
  }
  const auto& last = task.attempts().empty() ? storage::v1::AttemptDetails::default_instance() : task.attempts(0);
  if (last.ended_us() < cause.last_us) return;
  cause.last_us = last.ended_us();
  cause.queue = queue;
  cause.task_id = task.task_id();
  cause.reason = ReasonOf(last);
  cause.pattern = task.cause().pattern().empty() ? cause.reason : task.cause().pattern();
}

// Refusing new groups instead would hide a large one that comes after many small ones.
void CauseTally::DropSmallGroups() {
  std::vector<uint64_t> sizes;
  sizes.reserve(groups_);
  for (const auto& [kind, cause] : causes_) {
    for (const auto& [name, counts] : cause.groups) sizes.push_back(counts.tasks());
  }
  const auto median = sizes.begin() + std::ssize(sizes) / 2;
  std::ranges::nth_element(sizes, median);
  for (auto& [kind, cause] : causes_) {
    groups_ -= std::erase_if(cause.groups, [&](const auto& group) { return group.second.tasks() <= *median; });
  }
}

std::vector<const CountedCause*> CauseTally::Largest(uint32_t causes_max) const {
  std::vector<const CountedCause*> sorted;
  sorted.reserve(causes_.size());
  for (const auto& [kind, cause] : causes_) sorted.push_back(&cause);
  std::ranges::stable_sort(sorted, std::greater<>(), [](const CountedCause* cause) { return cause->counts.tasks(); });
  sorted.resize(std::min<size_t>(sorted.size(), causes_max == 0 ? kPageSizeDefault : causes_max));
  return sorted;
}

}  // namespace fila::api
