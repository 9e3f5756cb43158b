// The groups that were lately full. A relay reads past their rows, and now and then tries the first few again.
// Pure, and not thread-safe.
//
// No index knows a row's group, so reading past rows costs the database time. A queue with such groups rests
// between its reads.
#ifndef FILA_CLIENT_CLI_OUTBOX_GROUP_HOLDS_H_
#define FILA_CLIENT_CLI_OUTBOX_GROUP_HOLDS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/cli/outbox/outbox_table.h"

namespace fila::cli {

class GroupHolds {
 public:
  bool Has(const OutboxRow& row) const;
  // Whether the queue must be left alone.
  bool Rests(const std::string& queue, absl::Time now) const;
  // For the queue's next share. Those that have waited longest get rows.
  std::vector<OutboxTable::HeldGroup> ToRead(const std::string& queue, absl::Time now) const;
  // Call this before the rows are sent. It lets go of the groups that have no further rows.
  void NoteRead(const std::vector<OutboxTable::Share>& shares, const OutboxTable::Rows& read, absl::Time now);

  // `row` is the first of its group that was not relayed. Returns false if its queue has too many such groups.
  bool Hold(const OutboxRow& row, absl::Time now);
  // The group is done with this row. Returns whether it was held.
  bool Ease(const OutboxRow& row);
  void ForgetOld(absl::Time now);

 private:
  struct Group {
    int64_t first_id = 0;
    absl::Time until;
    absl::Duration pause;
    size_t rows = 1;  // to read at its next turn
  };
  struct Queue {
    std::map<std::string, Group> groups;
    absl::Time rests_until = absl::InfinitePast();
    bool others_next = false;  // the rows of held groups may have left no room for others in the last read
  };

  std::map<std::string, Queue> queues_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_GROUP_HOLDS_H_
