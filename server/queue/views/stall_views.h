// Finds tasks that neither fail nor wait for a worker, and yet may never end. Pure.
//
// A task that has a bound is left out, because it ends, fails or expires by itself.
#ifndef FILA_SERVER_QUEUE_VIEWS_STALL_VIEWS_H_
#define FILA_SERVER_QUEUE_VIEWS_STALL_VIEWS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/queue/rows/table.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// A page looks at about this many tasks...
inline constexpr size_t kStallPageTasksMax = 500;
// ...and at this many leases of one queue: those of its oldest lanes and tasks, which is where hung ones collect.
inline constexpr size_t kStallLeasesOfQueueMax = 100;
// A task counts once it was snoozed this often, or replaced for this many times its delay.
inline constexpr uint32_t kPostponementsMin = 10;

enum class StallKind : uint8_t {
  kLeased,     // without a time limit
  kSnoozed,    // without a ttl
  kDebounced,  // without a max_delay
};

struct Stall {
  std::string queue;
  StallKind kind = StallKind::kLeased;
  int64_t since_us = 0;  // cluster time of its lease or, for the other kinds, of its enqueue
};

struct StallPage {
  std::vector<Stall> stalls;
  std::string next;      // the `from` of the next page; empty at the end
  bool skipped = false;  // it left out tasks that no later page has
};

// Looks at leased tasks. `lease_index` is that of the table's machine.
StallPage ReadLeasedStalls(const Table& table, const LeaseIndex& lease_index, std::string_view from);
// Looks at delayed tasks, in the order in which they are due.
StallPage ReadDelayedStalls(const Table& table, std::string_view from);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_STALL_VIEWS_H_
