#include "client/cli/bench/bench_recorder.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

namespace fila::cli {
namespace {

using std::chrono::nanoseconds;

constexpr int64_t kIntervalsMax = 200;
constexpr uint64_t kTasksOfIntervalMin = 20;  // on average; with fewer, a chart would show only noise

double Ms(double nanoseconds_) { return nanoseconds_ / 1e6; }

double Seconds(nanoseconds time) { return std::chrono::duration<double>(time).count(); }

// Makes one interval of every two.
void JoinPairs(std::vector<LatencyHistogram>& intervals) {
  for (size_t i = 0; i < intervals.size(); ++i) {
    if (i % 2 == 1) {
      intervals[i / 2].Add(intervals[i]);
    } else if (i > 0) {
      intervals[i / 2] = std::move(intervals[i]);
    }
  }
  intervals.resize((intervals.size() + 1) / 2);
}

}  // namespace

size_t LatencyHistogram::BucketOf(uint64_t ns) {
  const int width = std::bit_width(ns);
  const int shift = std::max(width - kSubBits - 1, 0);
  return (static_cast<size_t>(shift) << kSubBits) + static_cast<size_t>(ns >> shift);
}

uint64_t LatencyHistogram::UpperEnd(size_t bucket) {
  if (bucket < (2 << kSubBits)) return bucket;
  const size_t shift = (bucket >> kSubBits) - 1;
  const uint64_t top = bucket - (shift << kSubBits);
  return ((top + 1) << shift) - 1;
}

void LatencyHistogram::Add(nanoseconds latency, uint64_t times) {
  const uint64_t ns = static_cast<uint64_t>(std::clamp<int64_t>(latency.count(), 0, int64_t{1} << 50));
  const size_t bucket = BucketOf(ns);
  if (bucket >= buckets_.size()) buckets_.resize(bucket + 1);
  buckets_[bucket] += times;
  count_ += times;
  sum_ns_ += static_cast<double>(ns) * static_cast<double>(times);
  max_ns_ = std::max(max_ns_, ns);
}

void LatencyHistogram::Add(const LatencyHistogram& other) {
  buckets_.resize(std::max(buckets_.size(), other.buckets_.size()));
  for (size_t i = 0; i < other.buckets_.size(); ++i) buckets_[i] += other.buckets_[i];
  count_ += other.count_;
  sum_ns_ += other.sum_ns_;
  max_ns_ = std::max(max_ns_, other.max_ns_);
}

double LatencyHistogram::QuantileMs(double share) const {
  if (count_ == 0) return 0;
  const auto wanted = std::max<uint64_t>(static_cast<uint64_t>(std::ceil(share * static_cast<double>(count_))), 1);
  uint64_t seen = 0;
  for (size_t i = 0; i < buckets_.size(); ++i) {
    seen += buckets_[i];
    if (seen >= wanted) return Ms(static_cast<double>(std::min(UpperEnd(i), max_ns_)));
  }
  return MaxMs();
}

double LatencyHistogram::AverageMs() const { return count_ == 0 ? 0 : Ms(sum_ns_ / static_cast<double>(count_)); }

double LatencyHistogram::MaxMs() const { return Ms(static_cast<double>(max_ns_)); }

void BenchRecorder::ExtendTo(BenchTime time) {
  until_ = std::max(until_, time);
  while ((until_ - counts_from_) / width_ >= kIntervalsMax) {
    JoinPairs(intervals_);
    width_ *= 2;
  }
  intervals_.resize(static_cast<size_t>((until_ - counts_from_) / width_) + 1);
}

bool BenchRecorder::Note(const BenchTurn& turn, BenchTime now) {
  if (turn.start < counts_from_) return false;
  ExtendTo(now);
  return true;
}

void BenchRecorder::Success(const BenchTurn& turn, BenchTime now) {
  if (!Note(turn, now)) return;
  successes_ += turn.tasks;
  intervals_[static_cast<size_t>((now - counts_from_) / width_)].Add(now - turn.start, turn.tasks);
  longest_gap_ = std::max<nanoseconds>(longest_gap_, now - last_success_);
  last_success_ = std::max(last_success_, now);
}

void BenchRecorder::Refusal(const BenchTurn& turn, BenchTime now, const absl::Status& status) {
  if (!Note(turn, now)) return;
  refused_ += turn.tasks;
  if (first_refusal_.empty()) first_refusal_ = std::string(status.message());
}

void BenchRecorder::Failure(const BenchTurn& turn, BenchTime now, const absl::Status& status) {
  if (!Note(turn, now)) return;
  errors_ += turn.tasks;
  if (first_error_.empty()) first_error_ = std::string(status.message());
}

std::vector<BenchInterval> BenchRecorder::Intervals() const {
  std::vector<LatencyHistogram> joined = intervals_;
  nanoseconds width = width_;
  while (joined.size() > 1 && successes_ / joined.size() < kTasksOfIntervalMin) {
    JoinPairs(joined);
    width *= 2;
  }
  std::vector<BenchInterval> intervals;
  for (size_t i = 0; i < joined.size(); ++i) {
    intervals.push_back(
        {.from_s = Seconds(width * i), .to_s = Seconds(width * (i + 1)), .latencies = std::move(joined[i])});
  }
  if (intervals.size() > 1) {
    // The last interval is incomplete. On its own, it would show a throughput that never was.
    intervals[intervals.size() - 2].latencies.Add(intervals.back().latencies);
    intervals.pop_back();
  }
  if (!intervals.empty()) intervals.back().to_s = Seconds(until_ - counts_from_);
  return intervals;
}

BenchFigures BenchRecorder::Figures() const {
  const double seconds = Seconds(until_ - counts_from_);
  BenchFigures figures{
      .messages = successes_,
      .refused = refused_,
      .errors = errors_,
      .duration_s = seconds,
      .throughput_per_s = seconds > 0 ? static_cast<double>(successes_) / seconds : 0,
      .longest_gap_ms = Ms(static_cast<double>(std::max(longest_gap_, until_ - last_success_).count())),
      .first_refusal = first_refusal_,
      .first_error = first_error_,
      .latencies = {},
      .intervals = Intervals()};
  for (const BenchInterval& interval : figures.intervals) figures.latencies.Add(interval.latencies);
  return figures;
}

}  // namespace fila::cli
