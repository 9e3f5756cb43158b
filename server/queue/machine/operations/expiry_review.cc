#include "server/queue/machine/operations/expiry_review.h"

#include <algorithm>
#include <vector>

#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

// Steps are 10 ms apart (sweeper.cc).
constexpr size_t kReviewedTasksMax = 250;
constexpr uint64_t kReviewedPlacesMax = uint64_t{1} << 19;

}  // namespace

bool ExpiryReview::Begin(CachedQueue* queue, const storage::v1::QueueSettings& changed) {
  if (queue->row.tasks() == 0) return true;
  ExpiryReviewRow review = queue->row.expiry_review.value_or(ExpiryReviewRow{});
  review.from = std::max(queue->row.oldest, queue->row.removed_below);
  review.to = meta_.next_sequence;
  if (changed.has_default_ttl_us()) review.ttl_us = std::max<int64_t>(changed.default_ttl_us(), 0);
  if (changed.has_dead_retention_us()) review.retention_us = std::max<int64_t>(changed.dead_retention_us(), 0);
  queue->row.expiry_review = review;
  return Step(queue);
}

bool ExpiryReview::Step(CachedQueue* queue) {
  std::optional<ExpiryReviewRow>& review = queue->row.expiry_review;
  if (!review.has_value()) return true;
  queues_.Touch(queue);
  const Table& table = ledger_.table();
  const PlaceRange range{.from = review->from, .to = std::min(review->to, review->from + kReviewedPlacesMax)};
  const PlacedTasks placed = FindPlaced(table, queue->row.number, range, kReviewedTasksMax);
  std::string bytes;
  for (const PlacedTask& task : placed.tasks) {
    TaskRow row;
    if (!FindTask(table, queue->row, task.task_id, &key_, &bytes, &row)) continue;
    const std::optional<int64_t> expires_us = ExpiryOf(*queue, *review, row);
    if (!expires_us.has_value() || *expires_us == row.expires_us) continue;
    states_.ChangeExpiry(queue, task.task_id, &row, *expires_us);
  }
  review->from = placed.next;
  if (review->from < review->to) return false;
  review.reset();
  return true;
}

std::optional<int64_t> ExpiryReview::ExpiryOf(const CachedQueue& queue, const ExpiryReviewRow& review,
                                              const TaskRow& row) {
  const bool dead = row.state == TaskState::kDead;
  const std::optional<int64_t> span_us = dead ? review.retention_us : review.ttl_us;
  const bool has_own_ttl = !dead && row.expires_us != 0 && !row.ttl_of_queue;
  if (!span_us.has_value() || has_own_ttl) return std::nullopt;
  if (*span_us == 0) return 0;
  int64_t since_us = dead ? entry_.now_us : Later(row.enqueued_us, row.added_after_us + row.first_delay_us);
  // Older versions stored no first delay.
  const bool awaits_first_due = row.state == TaskState::kDelayed && row.token == 0 && !row.held;
  if (awaits_first_due && entry_.version >= kApplyVersionOfTtlFromDue) since_us = row.due_us;
  if (dead && ledger_.Get(SequenceKey(RowKind::kAttempts, queue.row.number, row.sequence, &key_), &value_)) {
    const std::vector<AttemptRow> attempts = DecodeAttempts(value_);
    if (!attempts.empty()) since_us = attempts.back().ended_us;
  }
  // A due row in the past would make the next search pass all that were deleted since.
  return std::max(Later(since_us, *span_us), entry_.now_us);
}

}  // namespace fila::queue
