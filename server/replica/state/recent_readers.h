// Tells whether clients may read a node's own task state, which must then stay current (rule "Prepare"). Pure.
#ifndef FILA_SERVER_REPLICA_STATE_RECENT_READERS_H_
#define FILA_SERVER_REPLICA_STATE_RECENT_READERS_H_

#include <algorithm>

#include "absl/time/time.h"

namespace fila::replica {

// Not thread-safe.
class RecentReaders {
 public:
  // A wait for a task or set begins with a linearizable read, and then watches the node's state for up to a minute.
  void OnRead(absl::Time now) { until_ = now + absl::Minutes(1); }
  // A client that writes through a node expects to see the change there, as the web page does.
  void OnWrite(absl::Time now) { until_ = std::max(until_, now + absl::Milliseconds(100)); }
  bool Present(absl::Time now) const { return now < until_; }

 private:
  absl::Time until_ = absl::InfinitePast();
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATE_RECENT_READERS_H_
