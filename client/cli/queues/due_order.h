// Keeps imported tasks that are due at almost the same time in their order.
//
// A node turns deliver_at into a delay, which starts a little later, with the log entry. So a task is late by up to the
// time that its call took, and one from a faster call could overtake it, even in a FIFO group.
#ifndef FILA_CLIENT_CLI_QUEUES_DUE_ORDER_H_
#define FILA_CLIENT_CLI_QUEUES_DUE_ORDER_H_

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>

#include "absl/time/time.h"

namespace fila::cli {

// The shifts add up from call to call, without a limit. Not thread-safe.
class DueOrder {
 public:
  // The deliver_at that puts a task behind all that were added and are due no later.
  absl::Time TimeFor(absl::Time due) const {
    const auto later = ready_by_.upper_bound(due);
    return later == ready_by_.begin() ? due : std::max(due, std::prev(later)->second);
  }

  // A task that was saved with `due` has been added, and becomes ready no later than `ready_by`.
  void Add(absl::Time due, absl::Time ready_by) {
    if (ready_by <= TimeFor(due)) return;
    auto later = std::next(ready_by_.insert_or_assign(due, ready_by).first);
    while (later != ready_by_.end() && later->second <= ready_by) later = ready_by_.erase(later);
    if (ready_by_.size() > kTimesMax) ready_by_.erase(ready_by_.begin());
  }

 private:
  static constexpr size_t kTimesMax = 100'000;

  std::map<absl::Time, absl::Time> ready_by_;  // by the saved time; the values rise with the keys
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_DUE_ORDER_H_
