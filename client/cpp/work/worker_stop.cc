// How a Worker ends: Stop, the grace period, and handlers that don't stop.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/base/warning_log.h"
#include "client/cpp/work/policy.h"
#include "client/cpp/work/worker_core.h"
#include "common/text/plural.h"

namespace fila::client {
namespace {

// After the grace period, handlers with a token get this long to return. So their tasks don't run twice at once.
constexpr absl::Duration kCleanUpTime = absl::Seconds(1);
// How often the watchdog looks at the handlers. Waking it for each task would cost more.
constexpr absl::Duration kWatchPeriod = absl::Seconds(1);

}  // namespace

Verdict WorkerCore::StoppedVerdict() { return Verdict::Retry("the worker was stopped", absl::ZeroDuration()); }

void WorkerCore::Stop() {
  Lock lock(mutex_);
  StartGrace(options_.grace);
  Drop(lock);
  const std::shared_ptr<HandlerDesk> desk = desk_;  // without the mutex, the worker can end
  lock.unlock();
  desk->AnnounceStop();
}

void WorkerCore::Hurry() {
  const Lock lock(mutex_);
  if (dropping_) desk_->Hurry();
  hurried_ = true;
  watchdog_wake_.notify_all();
  if (grace_ends_ != TimePoint::max()) StartGrace(absl::ZeroDuration());
}

void WorkerCore::OnSignal(int count) {
  Stop();
  Lock lock(mutex_);
  if (count > 1) return StartGrace(absl::ZeroDuration());
  const int running = running_;
  lock.unlock();
  if (running > 0)
    Log(absl::StrCat("waits for ", NumberOf(static_cast<uint64_t>(running), "running handler"),
                     "; a second signal ends it at once"));
}

uint64_t WorkerCore::abandoned() const {
  const Lock lock(mutex_);
  return static_cast<uint64_t>(std::ranges::count_if(threads_, &HandlerThread::abandoned));
}

void WorkerCore::Fail(absl::Status failure) {
  stopping_ = true;
  failure_.Update(std::move(failure));
  StartGrace(options_.grace);
  watchdog_wake_.notify_all();
}

void WorkerCore::StartGrace(absl::Duration grace) {
  if (grace == absl::InfiniteDuration()) return;
  grace_ends_ = std::min(grace_ends_, Later(std::chrono::steady_clock::now(), grace));
  watchdog_wake_.notify_all();
}

// Takes no more tasks, and returns those that have not begun.
void WorkerCore::Drop(Lock& lock) {
  stopping_ = true;
  dropping_ = true;
  settler_->Stop();
  for (auto& [poll, cancel] : polls_) {
    if (cancel != nullptr) cancel();
  }
  ReturnReadyTasks(lock);
  NotifyIfEnded();
}

void WorkerCore::WatchHandlers() {
  Lock lock(mutex_);
  while (!Ended() && !(dropping_ && running_ == 0)) {
    if (!failure_.ok() && !desk_->stopping_token().stop_requested()) {  // Fail holds the mutex
      lock.unlock();
      desk_->AnnounceStop();
      lock.lock();
      continue;
    }
    const TimePoint now = std::chrono::steady_clock::now();
    if (now >= grace_ends_) return EndGrace(lock);
    if (now >= short_reserve_->deadline()) {
      ReturnLateReserve(lock);
      continue;
    }
    if (now >= slow_group_.deadline()) {
      Poll(lock);
      continue;
    }
    if (settled_ == nullptr && LogLateHandler(lock)) continue;
    const TimePoint stuck_at = StuckAt();
    if (now >= stuck_at) return EndAsStuck(lock);
    watchdog_wake_.wait_until(lock, std::min({grace_ends_, stuck_at, short_reserve_->deadline(), slow_group_.deadline(),
                                              Later(now, kWatchPeriod)}));
  }
}

// After the last handler. The only leases left are those of verdicts. These can count even after their leases seem
// to have ended, because a restarted cluster keeps leases for a while.
void WorkerCore::WatchSettlements() {
  Lock lock(mutex_);
  const TimePoint began = std::chrono::steady_clock::now();
  TimePoint useful_until = Later(began, kTidyUpTime);
  while (!Ended()) {
    const TimePoint now = std::chrono::steady_clock::now();
    if (leases_->size() > 0) useful_until = Later(now, kTidyUpTime);
    const absl::Duration grace_left =
        grace_ends_ == TimePoint::max() ? absl::InfiniteDuration() : absl::FromChrono(grace_ends_ - began);
    const TimePoint until =
        std::min(useful_until, Later(began, StopPatience(hurried_ ? absl::ZeroDuration() : grace_left)));
    if (now < until) {
      watchdog_wake_.wait_until(lock, std::min(until, Later(now, kWatchPeriod)));
      continue;
    }
    lock.unlock();
    pending_->GiveUp(
        WithOutcome(absl::UnavailableError("no node answered before the worker stopped"), /*maybe_done=*/true));
    lock.lock();
    ended_.wait_for(lock, absl::ToChronoNanoseconds(kWatchPeriod), [this] { return Ended(); });
  }
}

// Logs one that goes on although its attempt is over; its end may be far off. Returns whether there was one.
bool WorkerCore::LogLateHandler(Lock& lock) {
  const TimePoint long_ago = std::chrono::steady_clock::now() - absl::ToChronoNanoseconds(kCleanUpTime);
  for (const auto& one : threads_) {
    if (!one->busy() || one->logged_as_late || leases_->OverAt(one->task()) > long_ago) continue;
    one->logged_as_late = true;
    const bool timed_out = leases_->WhyOver(one->task()) == Interruption::kTimedOut;
    const std::string line = absl::StrCat("task ", one->task().task_id(), ": attempt ", one->task().attempt(),
                                          timed_out ? " timed out" : " lost its lease", ", but its handler goes on");
    lock.unlock();
    WriteLog(options_.log, line);
    lock.lock();
    return true;
  }
  return false;
}

// When to give up on the handlers. Never, while any attempt goes on or a free thread can still get a task.
WorkerCore::TimePoint WorkerCore::StuckAt() const {
  const bool takes_more = !stopping_ && (options_.tasks_max == 0 || taken_ < options_.tasks_max);
  const bool can_begin = running_ < options_.parallelism && (takes_more || !ready_.empty());
  if (!awaited_ || running_ == 0 || can_begin || options_.stuck_after <= absl::ZeroDuration()) return TimePoint::max();
  TimePoint last = TimePoint::min();
  int busy = 0;
  for (const auto& one : threads_) {
    if (!one->busy()) continue;
    ++busy;
    last = std::max(last, leases_->OverAt(one->task()));
  }
  return busy < running_ || last == TimePoint::max() ? TimePoint::max() : Later(last, options_.stuck_after);
}

void WorkerCore::EndAsStuck(Lock& lock) {
  failure_.Update(absl::FailedPreconditionError(absl::StrCat(
      "the worker is stuck: ", NumberOf(static_cast<uint64_t>(running_), "handler"), " did not stop within ",
      absl::FormatDuration(options_.stuck_after), " after a time limit, a cancel or a lost lease")));
  hurried_ = true;
  Drop(lock);
  AbandonHandlers(lock);
}

void WorkerCore::EndGrace(Lock& lock) {
  hurried_ = true;
  Drop(lock);
  if (stoppable_) {
    lock.unlock();
    leases_->StopHandlers();
    lock.lock();
    ended_.wait_for(lock, absl::ToChronoNanoseconds(kCleanUpTime), [this] { return Ended(); });
  }
  AbandonHandlers(lock);
}

void WorkerCore::AbandonHandlers(Lock& lock) {
  for (const auto& one : threads_) {
    if (!one->Abandon()) continue;
    const bool over = leases_->OverAt(one->task()) <= std::chrono::steady_clock::now();
    const Interruption interruption = leases_->End(one->task());
    EndAttempt(one->task(), StoppedVerdict(), over ? interruption : Interruption::kNone, lock);
  }
}

}  // namespace fila::client
