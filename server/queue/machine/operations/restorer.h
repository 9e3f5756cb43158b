// Restores a snapshot, part by part (docs/internals/protocol.md). Its rows are those of a task state, so they go
// straight into the table. The counters come last: until then, nothing else looks at the rows.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_RESTORER_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_RESTORER_H_

#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/lease_book.h"
#include "server/queue/machine/state/ready_hints.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// Not thread-safe.
class Restorer {
 public:
  Restorer(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues, ReadyHints& ready_hints,
           LeaseBook& leases)
      : entry_(entry), ledger_(ledger), meta_(meta), queues_(queues), ready_hints_(ready_hints), leases_(leases) {}

  RestoreState state() const {
    if (restore_.snapshot_id().empty()) return RestoreState::kNone;
    return restore_.complete() ? RestoreState::kComplete : RestoreState::kIncomplete;
  }
  // Call this once, at the start.
  void Load();
  void Restore(const storage::v1::RestoreCommand& command, storage::v1::RestoreOutcome* outcome);

 private:
  bool IsEmpty() const;
  void RestoreRow(std::string_view key, std::string_view value);
  void Complete();

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  ReadyHints& ready_hints_;
  LeaseBook& leases_;
  storage::v1::StoredRestore restore_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_RESTORER_H_
