#include "server/queue/rules/disk_limit.h"

#include <algorithm>

#include "common/proto/history_bytes.h"
#include "server/common/tasks/short_queue.h"

namespace fila::queue {
namespace {

constexpr uint64_t kSmallChangeBytes = 1024;
constexpr uint64_t kShrinkFactor = 16;

}  // namespace

int64_t SlackBytes(storage::v1::DiskLevel level) {
  return level == storage::v1::DISK_LEVEL_CRITICAL ? 0 : static_cast<int64_t>(kSmallChangeBytes);
}

bool HistoryGrows(const CachedQueue& queue, uint64_t bytes) {
  return queue.settings.keep_done_us() > 0 &&
         queue.row.history.bytes + bytes + kSmallChangeBytes < HistoryBytesMax(queue.settings);
}

int64_t GrowthOf(const CachedQueue& queue, const TaskRow& task, const storage::v1::Lease& ack,
                 storage::v1::DiskLevel level) {
  const bool counts = level == storage::v1::DISK_LEVEL_CRITICAL || ack.result().size() > kLastingBytesMax;
  const uint64_t result = counts ? ack.result().size() : 0;
  const bool history_grows = HistoryGrows(queue, task.content_bytes + result);
  const bool remembered = queue.settings.dedup_window_us() != 0 || !task.replace_key.empty();
  const uint64_t added = (remembered ? result : 0) + (history_grows ? result : 0);
  uint64_t freed = history_grows ? 0 : task.content_bytes;
  // New rows take their space at once, but deleted ones give theirs back later, at worst when half of the queue is
  // gone. The last of a disk can't bridge that, so only work that shrinks its data a lot goes on.
  if (level == storage::v1::DISK_LEVEL_CRITICAL) freed = std::min(freed, kSmallChangeBytes + freed / kShrinkFactor);
  return static_cast<int64_t>(added) - static_cast<int64_t>(freed + kTaskFrameBytes) - SlackBytes(level);
}

int64_t GrowthOf(const storage::v1::EnqueueCommand& enqueue) {
  uint64_t bytes = 0;
  for (const storage::v1::TaskToAdd& task : enqueue.tasks()) {
    bytes += kTaskFrameBytes + task.payload().size() + task.traceparent().size() + task.tracestate().size();
    for (const storage::v1::Header& header : task.headers()) bytes += header.name().size() + header.value().size();
  }
  return static_cast<int64_t>(bytes);
}

int FirstForLongQueue(const storage::v1::CompleteCommand& command, QueueCache* queues) {
  for (int i = 0; i < command.follow_ups_size(); ++i) {
    const CachedQueue* target = queues->Find(command.follow_ups(i).queue());
    if (target != nullptr && !IsShortQueue(target->row.tasks(), target->row.leased, target->row.bytes)) return i;
  }
  return -1;
}

}  // namespace fila::queue
