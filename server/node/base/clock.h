// The only place where a node reads clocks. Everything below the loop gets the time as a value.
#ifndef FILA_SERVER_NODE_BASE_CLOCK_H_
#define FILA_SERVER_NODE_BASE_CLOCK_H_

#include <time.h>

#include <algorithm>
#include <chrono>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "server/replica/event.h"

namespace fila::node {

// The time since the machine was started, as an absl::Time; means nothing outside this machine. It goes on while the
// machine sleeps, unlike std::chrono::steady_clock. Otherwise cluster time would stay behind by that long, and jump at
// the next start.
inline absl::Time MonotonicNow() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return absl::TimeFromTimespec(now);
}

// For waits of up to an hour.
inline std::chrono::steady_clock::time_point ToSteady(absl::Time monotonic) {
  return std::chrono::steady_clock::now() +
         absl::ToChronoNanoseconds(std::min(monotonic - MonotonicNow(), absl::Duration(absl::Hours(1))));
}

inline replica::Now ReadClocks() { return {.monotonic = MonotonicNow(), .wall = absl::Now()}; }

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_BASE_CLOCK_H_
