// Rule 18: on a low disk, work goes on if it adds no more than it frees. The leader refuses new tasks before they reach
// the log. Whether anything else adds data depends on the task state, so each batch names the level of the disks.
//
// Pure. These are rules for applying: a change needs a new apply version.
#ifndef FILA_SERVER_QUEUE_RULES_DISK_LIMIT_H_
#define FILA_SERVER_QUEUE_RULES_DISK_LIMIT_H_

#include <cstdint>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

// A queue whose workers have added this much to a low disk stops delivering.
inline constexpr uint64_t kGrowthBytesMax = uint64_t{1} << 20;
// A run whose work found no room counts as this much growth, so that workers don't go through a backlog in vain.
inline constexpr uint64_t kWastedRunBytes = kGrowthBytesMax / 16;
// Until the disk is critical, each task can leave this much behind: as its result, or in the history of a next queue.
inline constexpr uint64_t kLastingBytesMax = 4096;

inline bool HasOutgrownDisk(const QueueRow& queue) { return queue.growth >= kGrowthBytesMax; }

// What a change can add without counting as growth. It lets a few more headers pass.
int64_t SlackBytes(storage::v1::DiskLevel level);

// Whether a task of this size would add to the queue's history. A full history drops as much as it takes.
bool HistoryGrows(const CachedQueue& queue, uint64_t bytes);

// The bytes that the end of a task adds, less those that it frees and the slack. Never positive for a plain ack.
int64_t GrowthOf(const CachedQueue& queue, const TaskRow& task, const storage::v1::Lease& ack,
                 storage::v1::DiskLevel level);
// The bytes that new tasks add.
int64_t GrowthOf(const storage::v1::EnqueueCommand& enqueue);

// The position of the first next task whose queue holds too much (short_queue.h), or -1.
int FirstForLongQueue(const storage::v1::CompleteCommand& command, QueueCache* queues);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_DISK_LIMIT_H_
