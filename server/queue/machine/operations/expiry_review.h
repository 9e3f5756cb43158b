// Gives the tasks that are in a queue its new ttl, and its dead letters the new retention, if the operator asks for
// that. There can be millions, so it goes in steps, oldest first.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_EXPIRY_REVIEW_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_EXPIRY_REVIEW_H_

#include <cstdint>
#include <optional>
#include <string>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// Not thread-safe.
class ExpiryReview {
 public:
  ExpiryReview(const AppliedEntry& entry, const Ledger& ledger, const MetaRow& meta, QueueCache& queues,
               TaskStates& states)
      : entry_(entry), ledger_(ledger), meta_(meta), queues_(queues), states_(states) {}

  // Begins again for those of the two settings that `changed` has, and takes the first step.
  bool Begin(CachedQueue* queue, const storage::v1::QueueSettings& changed);
  // Both return true if no tasks are left.
  bool Step(CachedQueue* queue);

 private:
  // The task's new `expires_us`; nothing if the review leaves it alone.
  std::optional<int64_t> ExpiryOf(const CachedQueue& queue, const ExpiryReviewRow& review, const TaskRow& row);

  const AppliedEntry& entry_;
  const Ledger& ledger_;
  const MetaRow& meta_;
  QueueCache& queues_;
  TaskStates& states_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_EXPIRY_REVIEW_H_
