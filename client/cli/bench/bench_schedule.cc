#include "client/cli/bench/bench_schedule.h"

#include <algorithm>
#include <limits>

namespace fila::cli {
namespace {

using std::chrono::nanoseconds;
using std::chrono::seconds;

constexpr uint64_t kNanosecondsPerSecond = 1'000'000'000;
constexpr auto kOnTime = std::chrono::milliseconds(10);  // a busy machine can wake a thread this late

nanoseconds ToChrono(absl::Duration duration) { return absl::ToChronoNanoseconds(duration); }

}  // namespace

BenchSchedule::BenchSchedule(const BenchSettings& settings, BenchTime began)
    : rate_(settings.rate),
      began_(began),
      counts_from_(began + ToChrono(settings.warm_up)),
      counted_max_(settings.duration > absl::ZeroDuration() ? std::numeric_limits<uint64_t>::max() : settings.messages),
      end_(settings.duration > absl::ZeroDuration() ? counts_from_ + ToChrono(settings.duration) : BenchTime::max()) {}

BenchTime BenchSchedule::Due() const {
  return began_ + seconds(taken_ / rate_) + nanoseconds(taken_ % rate_ * kNanosecondsPerSecond / rate_);
}

BenchTime BenchSchedule::Next(BenchTime now) const {
  const BenchTime next = rate_ == 0 ? now : Due();
  return counted_ == counted_max_ || std::max(next, now) >= end_ ? BenchTime::max() : next;
}

BenchTurn BenchSchedule::Take(uint64_t most, BenchTime now) {
  const BenchTime start = Next(now);
  if (start > now) return {};
  const bool counts = start >= counts_from_;
  const uint64_t tasks = counts ? std::min(most, counted_max_ - counted_) : most;
  taken_ += tasks;
  if (counts) counted_ += tasks;
  delay_ = now - start;
  return {.start = start, .tasks = tasks};
}

void BenchSchedule::Stop(BenchTime now) { end_ = std::min(end_, now); }

double BenchSchedule::RateReached() const {
  if (rate_ == 0 || counted_ == 0) return 0;
  nanoseconds delay = delay_;
  // At the end, tasks that were due may not have started at all.
  if (end_ != BenchTime::max() && counted_ < counted_max_) delay = std::max<nanoseconds>(delay, end_ - Due());
  if (delay < kOnTime) delay = nanoseconds(0);
  const double rate = static_cast<double>(rate_);
  const double counted = static_cast<double>(counted_);
  return counted / (counted / rate + std::chrono::duration<double>(delay).count());
}

}  // namespace fila::cli
