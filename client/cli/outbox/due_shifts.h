// Keeps the delayed rows of a group in their order, by postponing some a little (see DueOrder). Only in a FIFO group is
// the order worth more than being on time. Times are by the database's clock. Not thread-safe.
#ifndef FILA_CLIENT_CLI_OUTBOX_DUE_SHIFTS_H_
#define FILA_CLIENT_CLI_OUTBOX_DUE_SHIFTS_H_

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "client/cli/outbox/batch_sender.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/queues/due_order.h"

namespace fila::cli {

class DueShifts {
 public:
  explicit DueShifts(BatchSender& sender) : sender_(sender) {}

  // How much later than `due` the row's task must be due. May ask the node about the queue.
  absl::Duration For(const OutboxRow& row, absl::Time due) {
    const auto group = groups_.find({row.queue, row.group});
    if (group == groups_.end()) return absl::ZeroDuration();
    const absl::Duration shift = group->second.order.TimeFor(due) - due;
    return shift <= kLooseShiftMax || (!row.group.empty() && HasFifoGroups(row.queue)) ? shift : kLooseShiftMax;
  }

  // The row's task was added, and becomes ready no later than `ready_by`.
  void Add(const OutboxRow& row, absl::Time due, absl::Time ready_by) {
    const absl::Time now = SinceBoot();
    if (++adds_ > kAddsBetweenSweeps) {
      adds_ = 0;
      std::erase_if(groups_, [this](const auto& group) { return group.second.used < swept_; });
      swept_ = now;
    }
    Group& group = groups_[{row.queue, row.group}];
    group.order.Add(due, ready_by);
    group.used = now;
  }

 private:
  static constexpr absl::Duration kLooseShiftMax = absl::Milliseconds(500);
  static constexpr absl::Duration kAnswerTrustedFor = absl::Seconds(10);
  static constexpr size_t kAddsBetweenSweeps = 100'000;  // a group that got none of them is forgotten

  struct Group {
    DueOrder order;
    absl::Time used;
  };

  // Yes, unless the node says no.
  bool HasFifoGroups(const std::string& queue) {
    if (SinceBoot() > answers_end_) {
      fifo_queues_.clear();
      answers_end_ = SinceBoot() + kAnswerTrustedFor;
      node_is_silent_ = false;
    }
    const auto [known, is_new] = fifo_queues_.emplace(queue, true);
    if (!is_new || node_is_silent_) return known->second;
    const absl::StatusOr<bool> ordered = sender_.HasOrderedGroups(queue);
    node_is_silent_ = IsClusterOutage(ordered.status());
    return known->second = ordered.value_or(true);
  }

  BatchSender& sender_;
  std::map<std::pair<std::string, std::string>, Group> groups_;  // by queue and group
  size_t adds_ = 0;
  absl::Time swept_ = absl::InfinitePast();
  std::map<std::string, bool> fifo_queues_;
  absl::Time answers_end_ = absl::InfinitePast();
  bool node_is_silent_ = false;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_DUE_SHIFTS_H_
