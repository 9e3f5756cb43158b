// Counts the tasks of a queue by group. Pure.
#ifndef FILA_SERVER_QUEUE_VIEWS_GROUP_VIEWS_H_
#define FILA_SERVER_QUEUE_VIEWS_GROUP_VIEWS_H_

#include <cstddef>
#include <optional>
#include <string_view>

#include "fila/storage/v1/task.pb.h"
#include "server/queue/rows/table.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// Small, because each group can stand behind a hundred deleted ones that the store has not yet noted as a gap.
inline constexpr size_t kGroupsPerPage = 50;

// The groups that have tasks, settings or a snooze, by name, starting at `from`. A page can be short or empty although
// there are more. Returns nothing if there is no such queue.
std::optional<storage::v1::GroupPage> ReadGroups(const Table& table, const LeaseIndex& lease_index,
                                                 std::string_view queue, std::string_view from);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_GROUP_VIEWS_H_
