// The queues that have lately refused a row for a reason that can pass, such as being full. A relay tries them less
// often and with fewer rows, until they take rows again. Pure, and not thread-safe.
#ifndef FILA_CLIENT_CLI_OUTBOX_QUEUE_HOLDS_H_
#define FILA_CLIENT_CLI_OUTBOX_QUEUE_HOLDS_H_

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "client/cli/outbox/outbox_table.h"

namespace fila::cli {

class QueueHolds {
 public:
  bool Has(const std::string& queue) const { return holds_.contains(queue); }

  // 0 while the queue must be left alone.
  size_t RowsToRead(const std::string& queue, absl::Time now) const {
    const auto hold = holds_.find(queue);
    if (hold == holds_.end()) return kRoundRowsMax;
    return hold->second.until <= now ? hold->second.rows : 0;
  }

  void Hold(const std::string& queue, absl::Time now) {
    State& hold = holds_[queue];
    hold.pause = std::clamp(2 * hold.pause, kPauseMin, kPauseMax);
    hold.until = now + hold.pause;
    hold.rows = std::max<size_t>(1, hold.rows / 4);
  }

  // The queue is done with one more row. Returns whether it was held.
  bool Ease(const std::string& queue) {
    const auto hold = holds_.find(queue);
    if (hold == holds_.end()) return false;
    hold->second.pause = absl::ZeroDuration();
    if (++hold->second.rows >= kRoundRowsMax) holds_.erase(hold);
    return true;
  }

  void ForgetOld(absl::Time now) {
    std::erase_if(holds_, [now](const auto& hold) { return now - hold.second.until > kForgottenAfter; });
  }

 private:
  static constexpr absl::Duration kPauseMin = absl::Milliseconds(20);
  static constexpr absl::Duration kPauseMax = absl::Seconds(1);
  static constexpr absl::Duration kForgottenAfter = absl::Minutes(1);

  struct State {
    absl::Time until;
    absl::Duration pause;
    size_t rows = 1;  // to read at its next turn
  };

  std::map<std::string, State> holds_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_QUEUE_HOLDS_H_
