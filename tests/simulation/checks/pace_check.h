// Invariant 17: cluster time keeps pace with real time from one leader to the next, whatever the wall clocks show.
#ifndef FILA_TESTS_SIMULATION_CHECKS_PACE_CHECK_H_
#define FILA_TESTS_SIMULATION_CHECKS_PACE_CHECK_H_

#include <cstdint>
#include <cstdlib>
#include <optional>

#include "absl/strings/str_cat.h"
#include "tests/simulation/base/random.h"
#include "tests/simulation/base/violation.h"

namespace fila::sim {

class PaceCheck {
 public:
  void OnWallClockJump() { jumped_ = true; }
  // A process has only its wall clock, and its disk could not note how far that is off. Then time may jump with it.
  void OnGuess() { excused_ = excused_ || jumped_; }

  void OnBarrier(int64_t cluster_us, Micros now) {
    const Micros change = cluster_us - now - ahead_.value_or(cluster_us - now);
    ahead_ = cluster_us - now;
    if (excused_ || std::abs(change) <= kTolerance) return;
    throw Violation("17 cluster time keeps pace", absl::StrCat("a new leader moves it by ", change / kSecond, " s"));
  }

 private:
  // More than clocks can be apart, drift or freeze in a run, and far less than they usually jump.
  static constexpr Micros kTolerance = 30 * kSecond;

  std::optional<Micros> ahead_;  // of real time, at the last barrier
  bool jumped_ = false;
  bool excused_ = false;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_CHECKS_PACE_CHECK_H_
