#include "server/queue/rules/lease_deadlines.h"

#include <algorithm>

#include "common/base/invariant.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {
namespace {

constexpr int64_t kSecondUs = 1'000'000;

}  // namespace

void LeaseDeadlines::Add(int64_t due_us) {
  Second& second = seconds_[due_us / kSecondUs];
  second.earliest_us = second.count == 0 ? due_us : std::min(second.earliest_us, due_us);
  ++second.count;
}

void LeaseDeadlines::Remove(int64_t due_us) {
  const auto second = seconds_.find(due_us / kSecondUs);
  FILA_INVARIANT(second != seconds_.end(), "a deadline is removed that was never added");
  if (--second->second.count == 0) seconds_.erase(second);
}

int64_t LeaseDeadlines::earliest_us() const { return seconds_.empty() ? kNever : seconds_.begin()->second.earliest_us; }

void LeaseDeadlines::Correct(int64_t earliest_us) {
  FILA_INVARIANT(seconds_.empty() == (earliest_us == kNever), "the deadlines and their count differ");
  if (!seconds_.empty()) seconds_.begin()->second.earliest_us = earliest_us;
}

}  // namespace fila::queue
