// Adds the tasks that schedules are due for, while this node leads. It follows the wall clock, and has its own thread,
// because it reads the store and the system's time zones.
#ifndef FILA_SERVER_NODE_CLOCKS_TICKER_H_
#define FILA_SERVER_NODE_CLOCKS_TICKER_H_

#include <functional>
#include <thread>

#include "absl/time/time.h"
#include "server/node/base/own_calls.h"
#include "server/node/reads/store_reads.h"

namespace fila::node {

class Ticker {
 public:
  // `reads` outlives this. `leads` and `submit` are called on the thread.
  Ticker(StoreReads* reads, std::function<bool()> leads, OwnCalls::Submit submit);
  ~Ticker() { Stop(); }
  Ticker(const Ticker&) = delete;
  Ticker& operator=(const Ticker&) = delete;

  void Start();
  // Can be repeated.
  void Stop();

 private:
  void Run();
  // Returns how long to wait before the next look.
  absl::Duration Tick();
  // Returns the schedules that are due. Now and then, also those that ticked by a wrong clock.
  absl::StatusOr<storage::v1::SchedulePage> FindDue(absl::Time now);

  StoreReads* const reads_;
  const std::function<bool()> leads_;
  OwnCalls calls_;
  absl::Time check_at_ = absl::InfinitePast();  // monotonic
  std::thread thread_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_CLOCKS_TICKER_H_
