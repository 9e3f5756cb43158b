#include "server/queue/machine/operations/retry_review.h"

#include <algorithm>
#include <vector>

#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

// Steps are 10 ms apart (sweeper.cc). Each searches until it has done this much.
constexpr Work kRetryReviewBudget = {.rows = 1000, .bytes = uint64_t{1} << 20};
constexpr size_t kRetrySearchTasks = 125;
// A search over many deleted rows takes long, so it covers this many places, or this part of an old queue's places...
constexpr uint64_t kRetrySearchPlaces = uint64_t{1} << 18;
constexpr uint64_t kRetrySearchPart = 64;
// ...and counts as this many rows, even if it finds nothing.
constexpr uint64_t kRetrySearchRows = 100;

}  // namespace

void RaiseKeptVersion(uint32_t version, MetaRow* meta) {
  if (meta->kept_version < kApplyVersionOfRetryIndex && version >= kApplyVersionOfRetryIndex && meta->task_count > 0) {
    meta->retry_review = RetryReviewRow{.to = meta->next_sequence};
  }
  if (meta->kept_version < kApplyVersionOfGroupFailures && version >= kApplyVersionOfGroupFailures &&
      meta->task_count > 0 && meta->lanes_made > 0) {
    meta->failure_review.emplace();
  }
  meta->kept_version = std::max(meta->kept_version, version);
}

void RetryReview::Step() {
  if (!meta_.retry_review.has_value()) return;
  RetryReviewRow& review = *meta_.retry_review;
  const Work before = ledger_.work();
  while (!(ledger_.work() - before).Reaches(kRetryReviewBudget)) {
    const std::vector<std::string> names = FindQueueNames(ledger_.table(), review.queue, 2);
    if (names.empty()) return meta_.retry_review.reset();
    if (names.front() != review.queue) review = {.queue = names.front(), .to = review.to};
    if (!StepIn(queues_.Find(review.queue), &review)) continue;
    if (names.size() == 1) return meta_.retry_review.reset();
    review = {.queue = names.back(), .to = review.to};
  }
}

bool RetryReview::StepIn(CachedQueue* queue, RetryReviewRow* review) {
  const QueueRow& counts = queue->row;
  const uint64_t first = std::max(counts.oldest, counts.removed_below);
  const uint64_t from = std::max(review->from, first);
  // Tasks in the line were never leased.
  if (from >= review->to || counts.tasks() == counts.dead + counts.in_line() + counts.retries.tasks) return true;
  const uint64_t places = std::max(kRetrySearchPlaces, (review->to - first) / kRetrySearchPart);
  const PlaceRange range{.from = from, .to = std::min(review->to, from + places), .line_to = counts.head};
  ledger_.CountRows(kRetrySearchRows);
  const PlacedTasks placed = FindPlaced(ledger_.table(), counts.number, range, kRetrySearchTasks);
  for (const PlacedTask& task : placed.tasks) {
    TaskRow row;
    if (states_.Find(*queue, task.task_id, &row)) states_.IndexOldRetry(queue, task.task_id, &row);
  }
  review->from = placed.next;
  return review->from >= review->to;
}

}  // namespace fila::queue
