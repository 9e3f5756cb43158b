// Finds the group of a queue that has most of its failed tasks, or one that is full. Pure.
//
// No index orders groups by their counts, and a queue can have millions. So a sample of tasks suggests a few groups,
// and their lanes give the exact counts. A group with few of the sampled tasks can be missed.
#ifndef FILA_SERVER_QUEUE_VIEWS_GROUP_SEARCH_H_
#define FILA_SERVER_QUEUE_VIEWS_GROUP_SEARCH_H_

#include <optional>
#include <string_view>

#include "server/common/tasks/notable_groups.h"
#include "server/queue/rows/table.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// In both functions, `lease_index` is that of the state machine that wrote `table`. They return nothing, after very few
// reads, if the queue does not exist, or can't have such a group.

// Samples the newest kTasksReadMax retries, and as many dead letters. The counts are too low while those of an older
// version are being counted.
std::optional<FailingGroup> FindFailingGroup(const Table& table, const LeaseIndex& lease_index, std::string_view queue);

// Looks at the groups of the oldest tasks, and at the first ones that have a row. A group within a tenth of its limit
// counts, because its workers keep making a little room.
std::optional<FullGroup> FindFullGroup(const Table& table, const LeaseIndex& lease_index, std::string_view queue);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_GROUP_SEARCH_H_
