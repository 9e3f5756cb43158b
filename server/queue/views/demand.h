// How many tasks of a queue could keep workers busy: the number for autoscalers (docs/operate/autoscaling.md). Pure.
#ifndef FILA_SERVER_QUEUE_VIEWS_DEMAND_H_
#define FILA_SERVER_QUEUE_VIEWS_DEMAND_H_

#include <cstdint>
#include <string_view>
#include <vector>

#include "server/queue/rows/table.h"
#include "server/queue/rows/token_bucket.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// A rate counts with what it allows in this time, which is about how long a new worker takes to start.
inline constexpr int64_t kDemandSpanUs = 30'000'000;

// A rate's credit grows while nothing is applied, so the caller supplies the cluster time.
struct Demand {
  // Ready tasks that nothing but this rate holds back.
  struct Rated {
    uint64_t tasks = 0;
    TokenBucket rate = {};
    uint64_t resuming = 0;  // of `tasks`, those that the rate does not count
  };

  uint64_t At(int64_t now_us, int64_t span_us = kDemandSpanUs) const;

  uint64_t leased = 0;
  Rated queue = {};                // as if no group held any back
  uint64_t free = 0;               // of those, the ones that no group holds back
  std::vector<Rated> groups = {};  // the ones of groups with a rate
  uint64_t unseen = 0;             // the ones of groups that were not looked at...
  int64_t unseen_from_us = 0;      // ...and that deliver nothing before this time
};

// Never too low. It can be too high if the queue has ready suspects, if more groups can deliver soon than DeliveryView
// visits, or just after ordered groups were switched off.
// `lease_index` is that of the state machine that wrote `table`. All zero if there is no such queue.
Demand ReadDemand(const Table& table, const LeaseIndex& lease_index, std::string_view queue);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_DEMAND_H_
