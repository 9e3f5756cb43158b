#include "client/cli/bench/bench_run.h"

#include <sys/prctl.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace fila::cli {
namespace {

using std::chrono::steady_clock;

constexpr auto kGiveUp = std::chrono::seconds(10);
constexpr auto kDrawPeriod = std::chrono::milliseconds(100);
constexpr auto kLivePeriod = std::chrono::seconds(1);

// What the progress bar counts: messages, or the seconds of a benchmark with a duration.
uint64_t TotalOf(const BenchSettings& settings) {
  if (settings.duration == absl::ZeroDuration()) return settings.messages;
  return static_cast<uint64_t>(
      absl::ToInt64Seconds(absl::Ceil(settings.warm_up + settings.duration, absl::Seconds(1))));
}

}  // namespace

BenchRun::BenchRun(const Common& common_options, const BenchSettings& bench_settings, Console& console)
    : common(common_options), settings(bench_settings), progress_(console, "bench", TotalOf(bench_settings)) {}

void BenchRun::Begin(BenchTime now) {
  began_ = second_began_ = now;
  schedule_.emplace(settings, now);
  recorder_.emplace(schedule_->counts_from());
  if (stopped_) schedule_->Stop(now);
}

std::string BenchRun::NextQueue() {
  return settings.queues == 1 ? queue : absl::StrCat(queue, "-", queues_named_++ % settings.queues + 1);
}

void BenchRun::Next(uint64_t most, Start start) {
  const BenchTime now = steady_clock::now();
  Lock lock(mutex_);
  if (!schedule_.has_value()) Begin(now);
  const BenchTurn turn = schedule_->Take(most, now);
  if (turn.tasks == 0) return Wait(now, {.most = most, .start = std::move(start)});
  in_progress_ += turn.tasks;
  lock.unlock();
  start(turn);
}

void BenchRun::NextAfter(absl::Duration pause, uint64_t most, Start start) {
  const BenchTime now = steady_clock::now();
  const std::lock_guard lock(mutex_);
  if (!schedule_.has_value()) Begin(now);
  Wait(now + absl::ToChronoNanoseconds(pause), {.most = most, .start = std::move(start)});
}

void BenchRun::Wait(BenchTime until, Place place) {
  const auto at = waiting_.emplace(until, std::move(place));
  if (at == waiting_.begin()) changed_.notify_all();
}

bool BenchRun::StartWaiting(Lock& lock, BenchTime now) {
  if (waiting_.empty() || waiting_.begin()->first > now) return false;
  const BenchTurn turn = schedule_->Take(waiting_.begin()->second.most, now);
  if (turn.tasks == 0) return false;
  const Start start = std::move(waiting_.begin()->second.start);
  waiting_.erase(waiting_.begin());
  in_progress_ += turn.tasks;
  lock.unlock();
  start(turn);
  lock.lock();
  return true;
}

void BenchRun::Success(const BenchTurn& turn) {
  const BenchTime now = steady_clock::now();
  const std::lock_guard lock(mutex_);
  any_success_ = true;
  second_.Add(now - turn.start, turn.tasks);
  recorder_->Success(turn, now);
  End(turn, now);
}

void BenchRun::Refusal(const BenchTurn& turn, const absl::Status& status) {
  const BenchTime now = steady_clock::now();
  const std::lock_guard lock(mutex_);
  recorder_->Refusal(turn, now, status);
  End(turn, now);
}

void BenchRun::Failure(const BenchTurn& turn, const absl::Status& status) {
  const BenchTime now = steady_clock::now();
  const std::lock_guard lock(mutex_);
  recorder_->Failure(turn, now, status);
  End(turn, now);
}

void BenchRun::End(const BenchTurn& turn, BenchTime now) {
  in_progress_ -= turn.tasks;
  // No node serves. Stop here, or every task would wait for its own timeout.
  if (!any_success_ && now - began_ > kGiveUp) schedule_->Stop(now);
  if (in_progress_ == 0 && schedule_->Next(now) == BenchTime::max()) changed_.notify_all();
}

void BenchRun::AwaitAll() {
  prctl(PR_SET_TIMERSLACK, 1);  // by default, this thread wakes up 50 µs late, and so would every task
  Lock lock(mutex_);
  BenchTime draw_at = began_ + kDrawPeriod;
  while (true) {
    const BenchTime now = steady_clock::now();
    if (now >= draw_at) {
      Draw(lock, now);
      draw_at = now + kDrawPeriod;
      continue;
    }
    if (StartWaiting(lock, now)) continue;
    const BenchTime next = schedule_->Next(now);
    if (in_progress_ == 0 && next == BenchTime::max()) break;
    BenchTime wake_at = draw_at;
    if (!waiting_.empty()) wake_at = std::min(wake_at, std::max(next, waiting_.begin()->first));
    changed_.wait_until(lock, wake_at);
  }
  if (schedule_->end() != BenchTime::max()) recorder_->ExtendTo(schedule_->end());
  progress_.Clear();
}

void BenchRun::Draw(Lock& lock, BenchTime now) {
  if (now - second_began_ >= kLivePeriod) {
    const double seconds = std::chrono::duration<double>(now - second_began_).count();
    last_second_ = absl::StrFormat("  %.0f/s  p99 %.1f ms", static_cast<double>(second_.count()) / seconds,
                                   second_.QuantileMs(0.99));
    second_ = {};
    second_began_ = now;
  }
  uint64_t done = recorder_->results();
  std::string text;
  if (settings.duration > absl::ZeroDuration()) {
    done = static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::seconds>(now - began_).count());
    text = " s";
  }
  absl::StrAppend(&text, last_second_);
  if (now < schedule_->counts_from()) text += "  warming up";
  if (recorder_->refused() > 0) absl::StrAppend(&text, "  ", recorder_->refused(), " refused");
  if (recorder_->errors() > 0) absl::StrAppend(&text, "  ", recorder_->errors(), " failed");
  lock.unlock();
  progress_.Show(done, text);
  lock.lock();
}

void BenchRun::Stop() {
  const BenchTime now = steady_clock::now();
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  if (schedule_.has_value()) schedule_->Stop(now);
  changed_.notify_all();
}

BenchFigures BenchRun::Figures() const {
  const std::lock_guard lock(mutex_);
  BenchFigures figures = recorder_->Figures();
  figures.rate_reached_per_s = schedule_->RateReached();
  return figures;
}

}  // namespace fila::cli
