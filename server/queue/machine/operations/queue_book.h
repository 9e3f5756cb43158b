// Creates, changes, empties and deletes queues (docs/internals/task-rules.md, Operators).
//
// Temporary queues delete themselves (docs/internals/task-rules.md). One that has been empty for a while becomes
// dormant: it has no name that a call could use, but still recognises repeated enqueues and acks. The next queue with
// its name takes over what it remembers. Otherwise it is forgotten after its dedup window.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_QUEUE_BOOK_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_QUEUE_BOOK_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/operations/expiry_review.h"
#include "server/queue/machine/operations/sweeper.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/group_gates.h"
#include "server/queue/machine/state/lanes.h"
#include "server/queue/machine/state/ready_hints.h"
#include "server/queue/machine/state/repeats.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"

namespace fila::queue {

// Not thread-safe.
class QueueBook {
 public:
  QueueBook(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues, DeliveryRules& rules,
            Lanes& lanes, GroupGates& gates, ReadyHints& ready_hints, Repeats& repeats, TaskStates& states,
            ExpiryReview& expiry_review, Sweeper& sweeper)
      : entry_(entry),
        ledger_(ledger),
        meta_(meta),
        queues_(queues),
        rules_(rules),
        lanes_(lanes),
        gates_(gates),
        ready_hints_(ready_hints),
        repeats_(repeats),
        states_(states),
        expiry_review_(expiry_review),
        sweeper_(sweeper) {}

  CachedQueue* Create(std::string_view name, const storage::v1::QueueSettings& settings);
  void Configure(const storage::v1::ConfigureQueueCommand& command, storage::v1::QueueOutcome* outcome);
  void ConfigureGroup(const storage::v1::ConfigureGroupCommand& command, storage::v1::CommandResult* result);
  void Purge(const storage::v1::PurgeQueueCommand& command, storage::v1::CommandResult* result);
  void Delete(const storage::v1::DeleteQueueCommand& command, storage::v1::QueueOutcome* outcome);

  // Call this for each queue that the entry has changed.
  void PlanWakeUp(CachedQueue* queue);
  // An empty temporary queue becomes dormant, and a dormant one is forgotten, if that is still planned for `due_us`.
  void WakeUp(uint32_t number, int64_t due_us);

 private:
  void ChangeSettings(CachedQueue* queue, const storage::v1::ConfigureQueueCommand& command);
  // Gives the queue a name that no call can have.
  void FreeName(CachedQueue* queue, std::string hidden_name);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  DeliveryRules& rules_;
  Lanes& lanes_;
  GroupGates& gates_;
  ReadyHints& ready_hints_;
  Repeats& repeats_;
  TaskStates& states_;
  ExpiryReview& expiry_review_;
  Sweeper& sweeper_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_QUEUE_BOOK_H_
