#include "client/cli/post/outage.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"

namespace fila::cli {
namespace {

constexpr absl::Duration kProbePauseFirst = absl::Milliseconds(100);
constexpr absl::Duration kProbePauseMax = absl::Seconds(5);
constexpr absl::Duration kLimitShownEvery = absl::Minutes(1);

absl::Duration SteadyNow() { return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch()); }

}  // namespace

Outage::Outage(Options options)
    : options_(std::move(options)),
      backoff_(kProbePauseFirst, kProbePauseMax),
      thread_([this](const std::stop_token& stop) { Watch(stop); }) {}

EndpointHealth::Ticket Outage::Begin(const std::string& task_id, client::Worker& worker) {
  const Lock lock(mutex_);
  worker_ = &worker;
  EndpointHealth::Ticket ticket = health_.Begin(task_id, SteadyNow());
  if (health_.turn_open()) worker.TakeOne();
  if (ticket.probe) {
    ++probes_open_;
    worker.Pause();
    changed_.notify_one();
  }
  return ticket;
}

std::optional<absl::Duration> Outage::End(const EndpointHealth::Ticket& ticket, Reply reply,
                                          const client::Verdict& verdict) {
  const Lock lock(mutex_);
  const bool was_slow = health_.slow();
  const auto asked = verdict.kind == client::Verdict::Kind::kSnooze ? std::optional(verdict.delay) : std::nullopt;
  const std::optional<absl::Duration> excuse = health_.End(ticket, reply, asked, SteadyNow());
  if (health_.slow() != was_slow) ShowPace(reply);
  if (reply == Reply::kUnreachable && !std::exchange(unreachable_, true)) ShowProblem(verdict.reason);
  PauseOrResume();
  if (held()) changed_.notify_one();
  if (!ticket.probe) return excuse;
  --probes_open_;
  if (reply != Reply::kBroken && reply != Reply::kAbsent) return excuse;
  if (ticket.known && !excuse) {
    backoff_.Reset();  // the task is to blame, so the next one may well get through
  } else {
    CheckPatience();
  }
  return excuse;
}

bool Outage::Close() {
  thread_.request_stop();
  thread_.join();
  const Lock lock(mutex_);
  return unreachable_ || gave_up_;
}

absl::Duration Outage::NextTry() const { return unreachable_ ? pause_ends_ : std::min(pause_ends_, health_.NextDue()); }

void Outage::Watch(const std::stop_token& stop) {
  Lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return held(); }) && !stop.stop_requested()) {
    const absl::Duration next = NextTry();
    const auto outdated = [this, next] { return !held() || NextTry() != next; };
    if (changed_.wait_for(lock, stop, absl::ToChronoNanoseconds(next - SteadyNow()), outdated)) continue;
    if (unreachable_) Reconnect(lock, stop);
    if (!unreachable_ && health_.slow()) SendProbe(next, lock, stop);
    if (next == pause_ends_) pause_ends_ = SteadyNow() + backoff_.Next();
  }
}

void Outage::Reconnect(Lock& lock, const std::stop_token& stop) {
  lock.unlock();
  const std::string problem = options_.probe(stop);
  lock.lock();
  if (stop.stop_requested()) return;
  if (!problem.empty()) {
    ShowProblem(problem);
    return CheckPatience();
  }
  unreachable_ = false;
  shown_.clear();
  options_.show(absl::StrCat("work: ", options_.endpoint, " can be reached again"));
  PauseOrResume();
}

void Outage::SendProbe(absl::Duration planned, Lock& lock, const std::stop_token& stop) {
  const auto a_while = absl::ToChronoNanoseconds(kProbePauseMax);
  health_.OpenTurn(planned);
  // Asks again, because a task can be cancelled on its way to the handler.
  while (health_.turn_open() && !stop.stop_requested()) {
    worker_->TakeOne();
    changed_.wait_for(lock, stop, a_while, [this] { return !health_.turn_open(); });
  }
  // A probe that takes long has probably got through, so more may follow.
  if (!changed_.wait_for(lock, stop, a_while, [this] { return probes_open_ == 0 || !held(); })) backoff_.Reset();
}

void Outage::PauseOrResume() {
  if (std::exchange(paused_, held()) == held()) return;
  began_ = SteadyNow();
  backoff_.Reset();
  pause_ends_ = began_ + backoff_.Next();
  if (paused_) {
    worker_->Pause();
  } else {
    worker_->Resume();
  }
  changed_.notify_one();
}

void Outage::CheckPatience() {
  if (!paused_ || SteadyNow() - began_ < options_.patience) return;
  if (std::exchange(gave_up_, true)) return;
  options_.show("work: stopping, because the outage has lasted longer than --wait");
  worker_->Stop();
}

// At a rate limit, the worker slows down and speeds up all the time.
void Outage::ShowPace(Reply reply) {
  if (std::exchange(slow_shown_, false)) {
    options_.show(absl::StrCat("work: tasks get through to ", options_.endpoint, " again"));
  }
  if (!health_.slow() || (reply == Reply::kBusy && SteadyNow() < limit_shown_ + kLimitShownEvery)) return;
  slow_shown_ = true;
  if (reply == Reply::kBusy) limit_shown_ = SteadyNow();
  options_.show(absl::StrCat("work: several tasks in a row did not get through to ", options_.endpoint,
                             "; sending one task at a time until one does",
                             reply == Reply::kBusy ? " (if you know its limit: fila queue update --rate)" : ""));
}

void Outage::ShowProblem(const std::string& problem) {
  if (std::exchange(shown_, problem) == problem) return;
  options_.show(absl::StrCat("work: can't reach ", options_.endpoint, ": ", problem,
                             "; tasks stay in the queue, and use no attempts"));
}

}  // namespace fila::cli
