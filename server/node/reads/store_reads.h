// Answers reads by running the views of server/queue/views on a store. Thread-safe.
#ifndef FILA_SERVER_NODE_READS_STORE_READS_H_
#define FILA_SERVER_NODE_READS_STORE_READS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "server/common/tasks/notable_groups.h"
#include "server/frontend/shared/requests/local_reads.h"
#include "server/node/base/wall_time.h"
#include "server/store/store.h"

namespace fila::node {

// A queue's demand can take a search of its groups. With kLeftOut, it is only the number of leased tasks.
// kOnlyCounts leaves out the ages of its tasks too.
enum class WithDemand : uint8_t { kRead, kLeftOut, kOnlyCounts };

// Adds the reads that only the node itself uses.
class StoreReads : public api::LocalReads {
 public:
  // `store` outlives the result. `now_us` estimates the current cluster time; it never runs under the store's lock.
  // With `wall_time`, which outlives it too, all times in queries and pages are wall-clock times.
  static std::unique_ptr<StoreReads> Of(store::Store* store, std::function<int64_t()> now_us,
                                        const WallTime* wall_time = nullptr);

  // As ListQueues.
  virtual absl::StatusOr<api::QueueStatsPage> ReadQueuePage(const std::string& from, uint32_t queues_max,
                                                            WithDemand demand) = 0;
  // As queue::ReadDueSchedules.
  virtual absl::StatusOr<storage::v1::SchedulePage> DueSchedules(int64_t until_us, int schedules_max) = 0;
  // As in server/queue/views/group_search.h.
  virtual absl::StatusOr<std::optional<FailingGroup>> FindFailingGroup(const std::string& queue) = 0;
  virtual absl::StatusOr<std::optional<FullGroup>> FindFullGroup(const std::string& queue) = 0;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_READS_STORE_READS_H_
