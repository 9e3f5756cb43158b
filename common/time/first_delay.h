// How long a task that replaces no other is delayed, in microseconds.
#ifndef FILA_COMMON_TIME_FIRST_DELAY_H_
#define FILA_COMMON_TIME_FIRST_DELAY_H_

#include <algorithm>
#include <cstdint>

namespace fila {

// A `max_delay_us` of 0 is no limit.
constexpr int64_t FirstDelayUs(int64_t delay_us, int64_t max_delay_us) {
  return max_delay_us > 0 ? std::min(delay_us, max_delay_us) : delay_us;
}

}  // namespace fila

#endif  // FILA_COMMON_TIME_FIRST_DELAY_H_
