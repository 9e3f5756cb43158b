// Adds spans to cluster times without overflow, no matter what a command contains. Both are in microseconds.
#ifndef FILA_SERVER_QUEUE_ROWS_CLUSTER_SPAN_H_
#define FILA_SERVER_QUEUE_ROWS_CLUSTER_SPAN_H_

#include <algorithm>
#include <cstdint>

namespace fila::queue {

// About the year 148,000.
inline constexpr int64_t kClusterTimeMaxUs = int64_t{1} << 62;

// `span_us` after `time_us`. A negative span counts as 0.
constexpr int64_t Later(int64_t time_us, int64_t span_us) {
  const int64_t start = std::clamp(time_us, int64_t{0}, kClusterTimeMaxUs);
  return start + std::clamp(span_us, int64_t{0}, kClusterTimeMaxUs - start);
}

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_CLUSTER_SPAN_H_
