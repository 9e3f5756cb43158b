// Counts the retries and dead letters that older versions stored in their lanes, once, after an upgrade or the restore
// of an older backup. It reads only the indexes of failed tasks, in steps. A task that changes its state meanwhile is
// counted then.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_FAILURE_REVIEW_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_FAILURE_REVIEW_H_

#include "server/queue/machine/state/task_states.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// Not thread-safe.
class FailureReview {
 public:
  FailureReview(Ledger& ledger, MetaRow& meta, QueueCache& queues, TaskStates& states)
      : ledger_(ledger), meta_(meta), queues_(queues), states_(states) {}

  // Does nothing unless a review has begun, and that of the retries is over.
  void Step();

 private:
  // Counts some tasks, and moves the review on. Returns true if the queue has no more.
  bool StepIn(CachedQueue* queue, FailureReviewRow* review);

  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  TaskStates& states_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_FAILURE_REVIEW_H_
