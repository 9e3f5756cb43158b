// Measures the loop's rounds: batches, time to commit, the write section, and leader changes. It reads no clock; the
// caller passes the time of the round.
#ifndef FILA_SERVER_NODE_LOOP_ROUND_METER_H_
#define FILA_SERVER_NODE_LOOP_ROUND_METER_H_

#include <cstddef>
#include <deque>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/metrics/instruments.h"
#include "server/replica/replica.h"

namespace fila::node {

// Rounds whose entries wait for their commit. The replica has far fewer batches in flight; any beyond this are not
// measured.
inline constexpr size_t kRoundsMeasuredMax = 4096;

// One thread at a time. In each round, call After for each step, then EndRound.
class RoundMeter {
 public:
  // `instruments` outlives this.
  explicit RoundMeter(metrics::Instruments* instruments) : instruments_(*instruments) {}

  // Only reads `effects`.
  void After(const replica::Effects& effects);
  void EndRound(const replica::View& view, absl::Time monotonic);

 private:
  struct Appended {
    LogIndex last = 0;  // of the round
    absl::Time at;      // monotonic
  };

  metrics::Instruments& instruments_;
  LogIndex appended_ = 0;  // the last one appended in this round; 0: none
  std::deque<Appended> waiting_;
  NodeId leader_ = kNoNode;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_LOOP_ROUND_METER_H_
