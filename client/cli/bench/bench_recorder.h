// The measurements of a benchmark: latencies in the course of time, refusals, errors, and the longest time without a
// success.
#ifndef FILA_CLIENT_CLI_BENCH_BENCH_RECORDER_H_
#define FILA_CLIENT_CLI_BENCH_BENCH_RECORDER_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/cli/bench/bench_schedule.h"

namespace fila::cli {

// Counts durations in buckets. Each bucket is at most 1 % wide. Not thread-safe.
class LatencyHistogram {
 public:
  void Add(std::chrono::nanoseconds latency, uint64_t times);
  void Add(const LatencyHistogram& other);
  uint64_t count() const { return count_; }
  // The latency in milliseconds that `share` of the calls did not exceed; 0 without any calls.
  double QuantileMs(double share) const;
  double AverageMs() const;
  double MaxMs() const;

 private:
  static constexpr int kSubBits = 7;  // 128 buckets per power of two
  static size_t BucketOf(uint64_t nanoseconds);
  static uint64_t UpperEnd(size_t bucket);

  std::vector<uint64_t> buckets_;  // up to the highest one in use
  uint64_t count_ = 0;
  double sum_ns_ = 0;
  uint64_t max_ns_ = 0;
};

// The tasks that succeeded between two moments.
struct BenchInterval {
  double from_s = 0, to_s = 0;  // since the end of the warm-up
  LatencyHistogram latencies;
};

struct BenchFigures {
  uint64_t messages = 0;  // successful ones
  uint64_t refused = 0;
  uint64_t errors = 0;
  double duration_s = 0;  // without the warm-up
  double throughput_per_s = 0;
  double rate_reached_per_s = 0;  // as BenchSchedule says; the recorder does not know it
  double longest_gap_ms = 0;
  std::string first_refusal, first_error;
  LatencyHistogram latencies;
  std::vector<BenchInterval> intervals;  // in order, without gaps
};

// Collects the results of the tasks that start after the warm-up, and ignores the others. Its memory does not grow with
// the length of the benchmark: if there are too many intervals, every two become one.
//
// Not thread-safe. Does not read the clock.
class BenchRecorder {
 public:
  explicit BenchRecorder(BenchTime counts_from) : counts_from_(counts_from), last_success_(counts_from) {}

  void Success(const BenchTurn& turn, BenchTime now);
  void Refusal(const BenchTurn& turn, BenchTime now, const absl::Status& status);
  void Failure(const BenchTurn& turn, BenchTime now, const absl::Status& status);

  // Says that the benchmark lasted at least until then. Otherwise it ends with the last result.
  void ExtendTo(BenchTime time);

  uint64_t refused() const { return refused_; }
  uint64_t errors() const { return errors_; }
  uint64_t results() const { return successes_ + refused_ + errors_; }
  BenchFigures Figures() const;

 private:
  // Returns whether the turn counts. If so, there is an interval for `now`.
  bool Note(const BenchTurn& turn, BenchTime now);
  std::vector<BenchInterval> Intervals() const;

  const BenchTime counts_from_;
  BenchTime until_ = counts_from_;
  BenchTime last_success_;
  std::chrono::nanoseconds longest_gap_{0};
  uint64_t successes_ = 0;
  uint64_t refused_ = 0;
  uint64_t errors_ = 0;
  std::string first_refusal_, first_error_;
  std::chrono::nanoseconds width_ = std::chrono::milliseconds(10);
  std::vector<LatencyHistogram> intervals_;  // by the time of the answer; each is `width_` long
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BENCH_BENCH_RECORDER_H_
