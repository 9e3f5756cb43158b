// Since when each of the other nodes has been out of reach, by the wall clock.
#ifndef FILA_SERVER_NODE_LOOP_DOWN_TIMES_H_
#define FILA_SERVER_NODE_LOOP_DOWN_TIMES_H_

#include <cstdint>
#include <map>

#include "absl/time/time.h"
#include "common/proto/proto_time.h"
#include "fila/v1/cluster.pb.h"

namespace fila::node {

// Not thread-safe. Its times are as exact as the calls of Update are frequent.
class DownTimes {
 public:
  explicit DownTimes(absl::Time started) : started_(started) {}

  // Notes the nodes that are reachable, and sets `down_since` of the others.
  void Update(absl::Time now, v1::GetClusterStatusResponse* status) {
    for (auto* nodes : {status->mutable_members(), status->mutable_non_voters()}) {
      for (v1::Member& node : *nodes) {
        if (node.reachable()) {
          reached_[node.node_id()] = now;
          continue;
        }
        const auto reached = reached_.find(node.node_id());
        node.set_down_since_start(reached == reached_.end());
        *node.mutable_down_since() = ToProto(reached == reached_.end() ? started_ : reached->second);
      }
    }
  }

 private:
  const absl::Time started_;
  std::map<uint32_t, absl::Time> reached_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_LOOP_DOWN_TIMES_H_
