// Prevote (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 9.6). A nominee starts no new epoch until a
// majority, itself included, has no working leader. So a node that was cut off can't depose a leader that works.
#ifndef FILA_SERVER_ALGORITHMS_PREVOTE_H_
#define FILA_SERVER_ALGORITHMS_PREVOTE_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/algorithms/quorum.h"

namespace fila {

// The nominee's side. Asks again after 10 ms, then after twice as long each time. Not thread-safe.
class Prevote {
 public:
  Prevote(NodeId self, size_t quorum) : tally_(quorum) { tally_.Add(self); }

  // Returns true if it is time to send PREVOTE_REQUEST to every other member (again). `jitter` is 0 to 1.
  bool ShouldAsk(absl::Time now, double jitter) {
    if (now < ask_at_) return false;
    ask_at_ = now + backoff_ * (1.0 + jitter);
    backoff_ = std::min(2 * backoff_, kBackoffMax);
    return true;
  }
  void OnGranted(NodeId from) { tally_.Add(from); }
  bool Won() const { return tally_.Decided(); }
  absl::Time ask_at() const { return ask_at_; }

 private:
  static constexpr absl::Duration kBackoffFirst = absl::Milliseconds(10);
  static constexpr absl::Duration kBackoffMax = absl::Milliseconds(500);

  QuorumTally tally_;
  absl::Duration backoff_ = kBackoffFirst;
  absl::Time ask_at_ = absl::InfinitePast();
};

// The other nodes' side. A node that refuses remembers the request, and grants it as soon as it suspects the leader
// too.
class PrevoteRequests {
 public:
  void Remember(NodeId from, uint64_t attempt, absl::Time now) { refused_[from] = {attempt, now}; }
  void Clear() { refused_.clear(); }
  // Removes all requests and returns those to grant now. The nominees have given up those older than `age_max`.
  std::vector<std::pair<NodeId, uint64_t>> Take(absl::Time now, absl::Duration age_max) {
    std::vector<std::pair<NodeId, uint64_t>> taken;
    for (const auto& [from, request] : refused_) {
      if (now - request.second <= age_max) taken.emplace_back(from, request.first);
    }
    refused_.clear();
    return taken;
  }

 private:
  std::map<NodeId, std::pair<uint64_t, absl::Time>> refused_;  // attempt, and when it came
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_PREVOTE_H_
