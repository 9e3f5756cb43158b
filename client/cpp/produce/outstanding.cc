#include "client/cpp/produce/outstanding.h"

#include <atomic>
#include <cstdlib>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/base/process.h"
#include "client/cpp/base/warning_log.h"

namespace fila::client {
namespace {

constexpr absl::Duration kPauseBetweenLines = absl::Seconds(1);  // an outage can fail thousands of tasks at once

thread_local bool in_enqueue_callback = false;

std::string CountOfTasks(uint64_t tasks) { return absl::StrCat(tasks, tasks == 1 ? " task" : " tasks"); }

// Of all clients. One that is never destroyed, as after exit() in main, can't log what it drops. The line goes to
// stderr, because what Options::log needs may be gone by then.
std::atomic<uint64_t>& TasksOfProcess() {
  static std::atomic<uint64_t> tasks{0};
  [[maybe_unused]] static const int watching = std::atexit([] {
    if (tasks == 0 || !CheckProcess().ok()) return;
    WriteLog(nullptr, absl::StrCat("the program exits with ", CountOfTasks(tasks),
                                   " unconfirmed, which may be lost; call Flush first"));
  });
  return tasks;
}

template <typename Function, typename Result>
void CallBack(Function done, Result result) {
  if (done == nullptr) return;
  const InUserCode user_code;
  const absl::Cleanup restore = [outer = std::exchange(in_enqueue_callback, true)] { in_enqueue_callback = outer; };
  std::move(done)(std::move(result));
}

}  // namespace

// Counts the tasks of one call for as long as it exists.
class Outstanding::Ticket {
 public:
  Ticket(Outstanding* owner, size_t tasks) : owner_(owner), tasks_(tasks) {
    TasksOfProcess() += tasks;
    const Lock lock(owner->mutex_);
    round_ = owner->round_;
    owner->tasks_by_round_[round_] += tasks;
  }
  Ticket(Ticket&& other) noexcept
      : owner_(std::exchange(other.owner_, nullptr)),
        tasks_(other.tasks_),
        round_(other.round_),
        caller_(other.caller_) {}
  ~Ticket() {
    if (owner_ == nullptr) return;
    TasksOfProcess() -= tasks_;
    const Lock lock(owner_->mutex_);
    if ((owner_->tasks_by_round_[round_] -= tasks_) > 0) return;
    owner_->tasks_by_round_.erase(round_);
    owner_->round_ended_.notify_all();
  }

  void Note(size_t tasks, const absl::Status& status, bool logs) const {
    if (!status.ok()) owner_->NoteFailure(caller_, tasks, status, logs);
  }

 private:
  Outstanding* owner_;
  const size_t tasks_;
  uint64_t round_ = 0;
  const std::thread::id caller_ = std::this_thread::get_id();
};

Outstanding::~Outstanding() {
  Lock lock(mutex_);
  LogFailures(lock);
  if (dropped_ == 0) return;
  WriteLog(options_.log, absl::StrCat("the client was destroyed with ", CountOfTasks(dropped_),
                                      " unconfirmed, which may be lost; call Flush first"));
}

EnqueueCallback Outstanding::Watch(EnqueueCallback done) {
  return [held = Ticket(this, 1), done = std::move(done)](absl::StatusOr<Enqueued> result) mutable {
    const Ticket ticket = std::move(held);
    ticket.Note(1, result.status(), /*logs=*/done == nullptr);
    CallBack(std::move(done), std::move(result));
  };
}

BatchCallback Outstanding::Watch(size_t tasks, BatchCallback done) {
  return [held = Ticket(this, tasks), tasks,
          done = std::move(done)](absl::StatusOr<std::vector<absl::StatusOr<Enqueued>>> results) mutable {
    const Ticket ticket = std::move(held);
    ticket.Note(tasks, results.status(), /*logs=*/done == nullptr);
    if (results.ok()) {
      for (const absl::StatusOr<Enqueued>& result : *results) ticket.Note(1, result.status(), /*logs=*/done == nullptr);
    }
    CallBack(std::move(done), std::move(results));
  };
}

bool Outstanding::InCallback() { return in_enqueue_callback; }

void Outstanding::NoteFailure(std::thread::id caller, size_t tasks, const absl::Status& failure, bool logs) {
  Lock lock(mutex_);
  if (dropping_) {
    dropped_ += tasks;
    return;
  }
  Failures& failures = failures_[caller];
  failures.first.Update(failure);
  failures.any_unknown = failures.any_unknown || OutcomeUnknown(failure);
  failures.tasks += tasks;
  failures.unreported += tasks;
  if (!logs) return;
  unlogged_ += tasks;
  last_unlogged_ = failure;
  if (std::chrono::steady_clock::now() >= next_line_) LogFailures(lock);
}

void Outstanding::LogFailures(Lock& lock) {
  if (unlogged_ == 0) return;
  next_line_ = Later(std::chrono::steady_clock::now(), kPauseBetweenLines);
  const std::string line = absl::StrCat(OutcomeUnknown(last_unlogged_) ? "got no confirmation of " : "could not add ",
                                        CountOfTasks(std::exchange(unlogged_, 0)), ": ", last_unlogged_.message());
  lock.unlock();
  WriteLog(options_.log, line);
  lock.lock();
}

uint64_t Outstanding::Await(Lock& lock, absl::Duration timeout) {
  const uint64_t last = round_++;
  const auto left = [this, last] {
    uint64_t tasks = 0;
    for (const auto& [round, count] : tasks_by_round_) tasks += round <= last ? count : 0;
    return tasks;
  };
  round_ended_.wait_until(lock, Later(std::chrono::steady_clock::now(), timeout), [&left] { return left() == 0; });
  return left();
}

absl::Status Outstanding::Flush(absl::Duration timeout) {
  if (InCallback()) return absl::FailedPreconditionError("a callback can't call Flush, which would wait for it");
  Lock lock(mutex_);
  const uint64_t left = Await(lock, timeout);
  LogFailures(lock);
  if (left == 0) return TakeFailures();
  return WithOutcome(absl::DeadlineExceededError(
                         absl::StrCat(CountOfTasks(left), " still unconfirmed after ", absl::FormatDuration(timeout))),
                     /*maybe_done=*/true);
}

// All of this thread's, and those of others that no Flush has reported yet.
absl::Status Outstanding::TakeFailures() {
  auto own = failures_.extract(std::this_thread::get_id());
  Failures all = own.empty() ? Failures() : std::move(own.mapped());
  for (auto& [caller, failures] : failures_) {
    if (failures.unreported == 0) continue;
    all.first.Update(failures.first);
    all.any_unknown = all.any_unknown || failures.any_unknown;
    all.tasks += std::exchange(failures.unreported, 0);
  }
  if (all.first.ok()) return all.first;
  absl::Status summary(all.first.code(), absl::StrCat(CountOfTasks(all.tasks), " failed: ", all.first.message()));
  all.first.ForEachPayload(
      [&summary](absl::string_view name, const absl::Cord& value) { summary.SetPayload(name, value); });
  return WithOutcome(std::move(summary), all.any_unknown);
}

void Outstanding::Linger() {
  Lock lock(mutex_);
  Await(lock, options_.linger);
  dropping_ = true;
}

}  // namespace fila::client
