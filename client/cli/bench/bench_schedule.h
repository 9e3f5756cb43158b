// When the tasks of a benchmark start.
#ifndef FILA_CLIENT_CLI_BENCH_BENCH_SCHEDULE_H_
#define FILA_CLIENT_CLI_BENCH_BENCH_SCHEDULE_H_

#include <chrono>
#include <cstdint>

#include "client/cli/base/command.h"

namespace fila::cli {

using BenchTime = std::chrono::steady_clock::time_point;

// Tasks that start together. Their latency counts from `start`.
struct BenchTurn {
  BenchTime start;
  uint64_t tasks = 0;
};

// Without a rate, a task starts when another one has ended (a closed loop). With a rate, each task has a fixed time (an
// open loop): if it starts late, the delay is part of its latency. Otherwise a cluster that stalls would be measured by
// the few tasks that were in progress, and not by all those that should have started meanwhile.
//
// Not thread-safe. Does not read the clock.
class BenchSchedule {
 public:
  BenchSchedule(const BenchSettings& settings, BenchTime began);

  // When the next task starts, at the earliest `now` without a rate. BenchTime::max() if there is none.
  BenchTime Next(BenchTime now) const;
  // Takes up to `most` tasks, or none if it is too early.
  BenchTurn Take(uint64_t most, BenchTime now);
  // Nothing starts from now on.
  void Stop(BenchTime now);

  // The warm-up ends here. Tasks that start earlier don't count.
  BenchTime counts_from() const { return counts_from_; }
  // Nothing starts from here on. BenchTime::max() if only the number of tasks is limited.
  BenchTime end() const { return end_; }
  // Tasks started per second, without the warm-up. Equals the rate if all tasks started on time; 0 without a rate.
  double RateReached() const;

 private:
  BenchTime Due() const;

  const uint64_t rate_;
  const BenchTime began_;
  const BenchTime counts_from_;
  const uint64_t counted_max_;
  BenchTime end_;
  uint64_t taken_ = 0;
  uint64_t counted_ = 0;               // of those, the ones after the warm-up
  std::chrono::nanoseconds delay_{0};  // of the last task that started
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BENCH_BENCH_SCHEDULE_H_
