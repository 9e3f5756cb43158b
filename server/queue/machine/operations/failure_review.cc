#include "server/queue/machine/operations/failure_review.h"

#include <algorithm>
#include <string>
#include <vector>

#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

// Steps are 10 ms apart (sweeper.cc). Each goes on until it has done this much.
constexpr Work kFailureReviewBudget = {.rows = 1000, .bytes = uint64_t{1} << 20};
constexpr size_t kFailuresAtOnce = 100;

}  // namespace

void FailureReview::Step() {
  if (!meta_.failure_review.has_value() || meta_.retry_review.has_value()) return;
  FailureReviewRow& review = *meta_.failure_review;
  const Work before = ledger_.work();
  while (!(ledger_.work() - before).Reaches(kFailureReviewBudget)) {
    const std::vector<std::string> names = FindQueueNames(ledger_.table(), review.queue, 2);
    if (names.empty()) return meta_.failure_review.reset();
    if (names.front() != review.queue) review = {.queue = names.front()};
    if (!StepIn(queues_.Find(review.queue), &review)) continue;
    if (names.size() == 1) return meta_.failure_review.reset();
    review = {.queue = names.back()};
  }
}

bool FailureReview::StepIn(CachedQueue* queue, FailureReviewRow* review) {
  const QueueRow& counts = queue->row;
  if (counts.lanes == 0) return true;
  if (!review->in_dead && counts.retries.tasks == 0) *review = {.queue = review->queue, .in_dead = true};
  if (review->in_dead && counts.dead == 0) return true;
  const RowKind kind = review->in_dead ? RowKind::kDead : RowKind::kRetrying;
  const uint64_t first = review->in_dead ? counts.dead_from : std::max(counts.oldest, counts.removed_below);
  std::string from;
  std::string to;
  std::vector<std::string> task_ids;
  SequenceKey(kind, counts.number, std::max(review->from, first), &from);
  ledger_.Scan(from, SequenceKey(kind, counts.number, kNoSequence, &to), [&](auto key, auto task_id) {
    task_ids.emplace_back(task_id);
    review->from = SequenceOf(key) + 1;
    return task_ids.size() < kFailuresAtOnce;
  });
  for (const std::string& task_id : task_ids) {
    TaskRow row;
    if (states_.Find(*queue, task_id, &row)) states_.CountOldFailure(queue, task_id, &row);
  }
  if (task_ids.size() == kFailuresAtOnce) return false;
  if (review->in_dead) return true;
  *review = {.queue = review->queue, .in_dead = true};
  return false;
}

}  // namespace fila::queue
