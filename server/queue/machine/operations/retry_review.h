// Adds the retries that older versions stored to their queues' index and counts, once, after an upgrade or the restore
// of an older backup. There can be millions of tasks, so it goes in steps. A task that changes its state meanwhile gets
// there by itself.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_RETRY_REVIEW_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_RETRY_REVIEW_H_

#include <cstdint>
#include <string>

#include "server/queue/machine/state/task_states.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// Raises the version that the task state keeps, and begins the reviews that are new to its tasks: this one and that of
// failure_review.h.
void RaiseKeptVersion(uint32_t version, MetaRow* meta);

// Not thread-safe.
class RetryReview {
 public:
  RetryReview(Ledger& ledger, MetaRow& meta, QueueCache& queues, TaskStates& states)
      : ledger_(ledger), meta_(meta), queues_(queues), states_(states) {}

  // Does nothing unless a review has begun.
  void Step();

 private:
  // Reviews some tasks, and moves `review->from` on. Returns true if the queue has no more.
  bool StepIn(CachedQueue* queue, RetryReviewRow* review);

  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  TaskStates& states_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_RETRY_REVIEW_H_
