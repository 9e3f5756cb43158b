// Lists leases and the workers that hold them. Pure. `from` is empty, or the `next` of the previous page. A page can be
// short or even empty although there is more.
#ifndef FILA_SERVER_QUEUE_VIEWS_LEASE_VIEWS_H_
#define FILA_SERVER_QUEUE_VIEWS_LEASE_VIEWS_H_

#include <cstddef>
#include <string_view>

#include "server/common/tasks/lease_pages.h"
#include "server/queue/rows/table.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// One page looks at this many holders or leases.
inline constexpr size_t kLeasePageRowsMax = 1000;

// The holders of all queues. `lease_index` is that of the table's machine. After a purge, the counts can include
// removed tasks until these are swept.
HolderPage ReadHolders(const Table& table, const LeaseIndex& lease_index, std::string_view from);

// The leases of `queue`, or of all queues if that is empty, by deadline. So a lease that is extended between two pages
// can be on both.
LeasePage ReadLeases(const Table& table, std::string_view queue, std::string_view from);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_LEASE_VIEWS_H_
