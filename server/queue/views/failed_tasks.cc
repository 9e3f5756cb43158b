#include "server/queue/views/failed_tasks.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "server/queue/apply_version.h"
#include "server/queue/views/task_details.h"

namespace fila::queue {
namespace {

// For one page that goes backwards.
constexpr int kWindowsMax = 128;
constexpr int kFullWindowsMax = 8;

struct FailureIndex {
  RowKind kind = RowKind::kDead;
  uint32_t queue = 0;
  uint64_t tasks = 0;
  uint64_t from = 0;  // none is below this
};

MetaRow ReadCounters(const Table& table) {
  std::string key;
  std::string bytes;
  return table.Get(KindKey(RowKind::kMeta, &key), &bytes) ? DecodeMeta(bytes) : MetaRow();
}

PlacedTasks ScanForwards(const Table& table, const FailureIndex& index, const PlaceRange& range) {
  PlacedTasks found{.tasks = {}, .next = kNoSequence};
  std::string first;
  std::string last;
  SequenceKey(index.kind, index.queue, std::max(range.from, index.from), &first);
  table.Scan(first, SequenceKey(index.kind, index.queue, range.to, &last), [&](auto key, auto value) {
    if (found.tasks.size() == kTasksReadMax) {
      found.next = SequenceOf(key);
      return false;
    }
    found.tasks.push_back({.sequence = SequenceOf(key), .task_id = std::string(value), .first_row = {}});
    return true;
  });
  return found;
}

// A table only scans forwards. So this reads windows of places below `to`, which grow until one has too many tasks.
PlacedTasks ScanBackwards(const Table& table, const FailureIndex& index, uint64_t to, size_t tasks_max) {
  PlacedTasks found;
  uint64_t width = index.tasks <= kTasksReadMax ? to : tasks_max;
  int full = 0;
  for (int i = 0; i < kWindowsMax && full < kFullWindowsMax && to > index.from && found.tasks.size() < tasks_max; ++i) {
    width = std::min(width, to - index.from);
    PlacedTasks window = ScanForwards(table, index, {.from = to - width, .to = to});
    if (window.next != kNoSequence) {
      ++full;
      width /= 8;
      continue;
    }
    std::move(window.tasks.rbegin(), window.tasks.rend(), std::back_inserter(found.tasks));
    to -= width;
    width *= 2;
  }
  found.next = to > index.from ? to - 1 : kNoSequence;
  if (found.tasks.size() > tasks_max) {
    found.next = found.tasks[tasks_max].sequence;
    found.tasks.resize(tasks_max);
  }
  return found;
}

}  // namespace

bool KnowsAllRetries(const Table& table, std::string_view queue) {
  const MetaRow meta = ReadCounters(table);
  if (meta.retry_review.has_value()) return queue < meta.retry_review->queue;
  return meta.kept_version >= kApplyVersionOfRetryIndex;
}

std::optional<PlacedTasks> FindFailed(const Table& table, const QueueRow& queue, const storage::v1::TaskQuery& query) {
  FailureIndex index;
  if (query.states_size() == 1 && query.states(0) == storage::v1::TASK_STATE_DEAD) {
    index = {.kind = RowKind::kDead, .queue = queue.number, .tasks = queue.dead, .from = queue.dead_from};
  } else if (query.retrying() && KnowsAllRetries(table, query.queue())) {
    const uint64_t from = std::max(queue.oldest, queue.removed_below);
    index = {.kind = RowKind::kRetrying, .queue = queue.number, .tasks = queue.retries.tasks, .from = from};
  } else {
    return std::nullopt;
  }
  if (index.tasks == 0) return PlacedTasks{.tasks = {}, .next = kNoSequence};
  if (!query.newest_first()) return ScanForwards(table, index, {.from = query.from()});
  const uint64_t to = query.from() == 0 ? ReadCounters(table).next_sequence : query.from() + 1;
  return ScanBackwards(table, index, to, std::clamp<size_t>(query.max_tasks(), 1, kTasksReadMax));
}

}  // namespace fila::queue
