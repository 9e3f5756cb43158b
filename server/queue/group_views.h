// Counts the tasks of a queue by group. Pure.
#ifndef FILA_SERVER_QUEUE_GROUP_VIEWS_H_
#define FILA_SERVER_QUEUE_GROUP_VIEWS_H_

#include <cstddef>
#include <optional>
#include <string_view>

#include "fila/storage/v1/task.pb.h"
#include "server/queue/table.h"

namespace fila::queue {

// With ten priorities in each group, a page reads twenty times as many rows.
inline constexpr size_t kGroupsPerPage = 500;

// The groups that have tasks, by name, starting at `from`. Returns nothing if there is no such queue.
std::optional<storage::v1::GroupPage> ReadGroups(const Table& table, std::string_view queue, std::string_view from);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_GROUP_VIEWS_H_
