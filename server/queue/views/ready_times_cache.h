// Remembers the ReadyTimes of queues until they change. So a look at all queues searches only the busy ones.
#ifndef FILA_SERVER_QUEUE_VIEWS_READY_TIMES_CACHE_H_
#define FILA_SERVER_QUEUE_VIEWS_READY_TIMES_CACHE_H_

#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "server/queue/outcome.h"
#include "server/queue/views/ready_times.h"

namespace fila::queue {

// For the table of one state machine. Not thread-safe.
class ReadyTimesCache {
 public:
  // As FindReadyTimes.
  ReadyTimes Find(const Table& table, std::string_view name, const QueueRow& queue);
  // Call this with all hints of the state machine.
  void ForgetChanged(const Hints& hints);

 private:
  absl::flat_hash_map<std::string, ReadyTimes> times_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_READY_TIMES_CACHE_H_
