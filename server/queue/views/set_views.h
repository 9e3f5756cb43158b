// Reads one set, its members, and what sets keep of an ended task. Pure.
#ifndef FILA_SERVER_QUEUE_VIEWS_SET_VIEWS_H_
#define FILA_SERVER_QUEUE_VIEWS_SET_VIEWS_H_

#include <optional>
#include <string_view>

#include "fila/storage/v1/set.pb.h"
#include "fila/storage/v1/task.pb.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

// A page with the set that has this name or follow-up task, or with its tombstone, or without any.
storage::v1::SetPage ReadSet(const Table& table, std::string_view name);

// Ends at a budget, so a page can be short or even empty although there are more. `from` is not empty.
storage::v1::MemberPage ReadMembers(const Table& table, const storage::v1::MemberQuery& query);

// A page with the id, state and result of the newest task with this id, if that has ended and a set keeps it. Empty if
// there is no such queue.
std::optional<storage::v1::TaskPage> ReadEndedMember(const Table& table, std::string_view queue,
                                                     std::string_view task_id);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_SET_VIEWS_H_
