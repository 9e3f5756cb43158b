// Tells whether clients read at a node, which must then stay close behind its leader (rule 10). Pure.
#ifndef FILA_SERVER_REPLICA_READERS_H_
#define FILA_SERVER_REPLICA_READERS_H_

#include "absl/time/time.h"

namespace fila::replica {

// Not thread-safe.
class Readers {
 public:
  void OnRead(absl::Time now) { until_ = now + kLongestWait; }
  bool Present(absl::Time now) const { return now < until_; }

 private:
  // A WaitTask call begins with a read, and then watches the node's own task state.
  static constexpr absl::Duration kLongestWait = absl::Seconds(60);

  absl::Time until_ = absl::InfinitePast();
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_READERS_H_
