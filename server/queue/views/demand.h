// How many tasks of a queue could keep workers busy: the number for autoscalers (docs/QUEUES.md). Pure.
#ifndef FILA_SERVER_QUEUE_VIEWS_DEMAND_H_
#define FILA_SERVER_QUEUE_VIEWS_DEMAND_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "server/queue/rows/table.h"
#include "server/queue/rows/token_bucket.h"
#include "server/queue/rules/holdings.h"

namespace fila::queue {

// A rate counts with what it allows in this time, which is about how long a new worker takes to start.
inline constexpr int64_t kDemandSpanUs = 30'000'000;

// A rate's credit grows while nothing is applied, so the caller supplies the cluster time.
struct Demand {
  uint64_t At(int64_t now_us) const { return leased + std::min(ready, rate.Allows(now_us, kDemandSpanUs)); }

  uint64_t leased = 0;
  uint64_t ready = 0;  // that nothing but the rate holds back
  TokenBucket rate = {};
};

// Never too low. It can be too high if the queue has ready suspects, more limited groups than DeliveryView visits, or
// groups that were stopped while it was ordered, and by the bursts of groups.
// `holdings` are those of the state machine that wrote `table`. All zero if there is no such queue.
Demand ReadDemand(const Table& table, const Holdings& holdings, std::string_view queue);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_DEMAND_H_
