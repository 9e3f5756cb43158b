// Deletes the rows of the tasks that a purge has removed, and of deleted queues. It goes in small steps, so that no
// call has to wait for it. The same steps bring new settings to the groups, lanes and tasks of a large queue, and take
// old tasks out of its history. They also pace the review of older retries, and the work that sets have left.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_SWEEPER_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_SWEEPER_H_

#include <cstdint>
#include <string>

#include "server/queue/machine/operations/expiry_review.h"
#include "server/queue/machine/operations/failure_review.h"
#include "server/queue/machine/operations/retry_review.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/group_gates.h"
#include "server/queue/machine/state/history.h"
#include "server/queue/machine/state/lanes.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// Not thread-safe.
class Sweeper {
 public:
  Sweeper(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues, Lanes& lanes, GroupGates& gates,
          History& history, TaskStates& states, ExpiryReview& expiry_review)
      : entry_(entry),
        ledger_(ledger),
        meta_(meta),
        queues_(queues),
        lanes_(lanes),
        gates_(gates),
        history_(history),
        states_(states),
        expiry_review_(expiry_review),
        retry_review_(ledger, meta, queues, states),
        failure_review_(ledger, meta, queues, states) {}

  void Plan(uint32_t queue);
  // Only from kApplyVersionOfSweepTurns on.
  bool IsPlanned(uint32_t queue);
  // kNever if there is nothing to sweep.
  int64_t NextUs() const;
  // Takes the next step, if its time has come.
  void Sweep();
  // At the end of a batch: makes room for the tasks that it has added to histories.
  void TrimHistories();

 private:
  uint32_t NextToSweep();
  // Deletes some of its rows. Returns true if none are left.
  bool SweepQueue(uint32_t number);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  Lanes& lanes_;
  GroupGates& gates_;
  History& history_;
  TaskStates& states_;
  ExpiryReview& expiry_review_;
  RetryReview retry_review_;
  FailureReview failure_review_;
  std::string key_;
  std::string end_key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_SWEEPER_H_
