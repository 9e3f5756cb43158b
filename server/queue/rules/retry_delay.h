// How long a task waits after a failed attempt. Pure, and the same on every node.
#ifndef FILA_SERVER_QUEUE_RULES_RETRY_DELAY_H_
#define FILA_SERVER_QUEUE_RULES_RETRY_DELAY_H_

#include <algorithm>
#include <cstdint>

#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/hash.h"

namespace fila::queue {

// `first_us` after the first attempt. It doubles with each further one, up to `most_us` if that is longer.
inline int64_t DoubledDelay(int64_t first_us, int64_t most_us, uint32_t attempts) {
  int64_t delay_us = first_us;
  for (uint32_t i = 1; i < attempts && delay_us > 0 && delay_us < most_us; ++i) {
    delay_us = std::min(2 * delay_us, most_us);
  }
  return delay_us;
}

// From a queue's retry_delay and retry_delay_max, which can be 0. Without the maximum, 20 attempts span at least about
// an hour: somebody who asks for a pause doesn't want the attempts to run out sooner.
inline int64_t Backoff(int64_t first_us, int64_t most_us, uint32_t attempts) {
  constexpr int64_t kFirstUs = 100'000;
  constexpr int64_t kMostUs = 420'000'000;
  if (most_us == 0) return std::max(first_us, DoubledDelay(kFirstUs, kMostUs, attempts));
  return DoubledDelay(first_us > 0 ? first_us : std::min(kFirstUs, most_us), most_us, attempts);
}

// Up to a quarter longer, so that tasks which failed together don't return together. No other lease has this token.
inline int64_t VariedDelay(int64_t delay_us, uint64_t token) {
  if (delay_us <= 0) return 0;
  return Later(delay_us, static_cast<int64_t>(Hash64({}, token) % static_cast<uint64_t>(delay_us / 4 + 1)));
}

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_RETRY_DELAY_H_
