// Sends the rows of one round to Fila, and decides what becomes of each: it is relayed, refused, or waits. No row
// passes a waiting one of its queue, unless that waits only for its own group or set. Not thread-safe.
#ifndef FILA_CLIENT_CLI_OUTBOX_ROW_SENDER_H_
#define FILA_CLIENT_CLI_OUTBOX_ROW_SENDER_H_

#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "client/cli/base/command.h"
#include "client/cli/outbox/batch_sender.h"
#include "client/cli/outbox/due_shifts.h"
#include "client/cli/outbox/group_holds.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/problem_log.h"
#include "client/cli/outbox/queue_holds.h"
#include "client/cli/outbox/row_fates.h"
#include "client/cli/outbox/row_task.h"
#include "client/cli/outbox/set_sender.h"

namespace fila::cli {

class RowSender {
 public:
  struct Progress {
    std::optional<std::string> cut_short_after;  // the last queue that had its turn, if the round took too long
    bool freed_rows = false;                     // a held queue, group or set went on, so it may have more
  };

  // Appends to `fates`, also in a round that fails.
  RowSender(const Common& common, OutboxTable& table, QueueHolds& holds, GroupHolds& group_holds, RowFates& fates,
            const absl::Notification& stop);

  // The table must be locked, and the rows of a queue must be neighbours. Fails only if the database does.
  absl::StatusOr<Progress> Send(std::vector<OutboxRow> rows);

  // Whether the last call did not reach Fila.
  bool cut_off() const { return fila_problems_.any(); }
  // Whether Fila answers now. Sends no row.
  bool Probe() { return Reached(sender_.Probe(last_queue_)); }

 private:
  // Deals with all rows but the tasks that can go now.
  absl::StatusOr<std::deque<TaskRow>> TasksOf(std::vector<OutboxRow> rows);
  // The first `size` got `refusal`, for a set that is not open. Removes all rows of the sets that it finds to be so.
  // Returns whether there were any.
  bool RefuseLateMembers(std::deque<TaskRow>& outgoing, size_t size, const absl::Status& refusal);
  absl::Status SendAll(std::deque<TaskRow>& outgoing);
  // How many of the first `size` rows belong to the first half of their queues.
  static size_t FirstQueues(const std::deque<TaskRow>& outgoing, size_t size);
  // Sends the first `size` in one call.
  absl::StatusOr<std::vector<absl::Status>> SendBatch(const std::deque<TaskRow>& outgoing, size_t size);
  // Removes the first `size`, and the later rows of a queue that now waits.
  void TakeResults(std::deque<TaskRow>& outgoing, size_t size,
                   const absl::StatusOr<std::vector<absl::Status>>& results);
  // If the first `size` rows, of one queue, were refused for a full group, holds it and removes all its rows.
  bool PassFullGroup(std::deque<TaskRow>& outgoing, size_t size, const absl::Status& refusal);
  bool Reached(const absl::Status& status);
  // `result` is OK, or a refusal for good.
  void EndRow(const OutboxRow& row, const std::string& set, const absl::Status& result);
  void HoldQueue(const OutboxRow& row, const absl::Status& refusal);
  // Returns false, and does nothing, if the whole queue must wait.
  bool HoldGroup(const OutboxRow& row, const absl::Status& refusal);

  OutboxTable& table_;
  QueueHolds& holds_;
  GroupHolds& group_holds_;
  RowFates& fates_;
  const absl::Notification& stop_;
  BatchSender sender_;
  ProblemLog fila_problems_;
  ProblemLog row_problems_;
  ProblemLog group_problems_;         // so that many full groups hide no other problem
  Progress progress_;                 // of this round
  std::string last_queue_;            // that was sent a task
  std::set<std::string> asked_sets_;  // in this round
  DueShifts due_shifts_{sender_};
  SetSender sets_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_ROW_SENDER_H_
