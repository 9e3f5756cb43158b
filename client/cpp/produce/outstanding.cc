#include "client/cpp/produce/outstanding.h"

#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/base/process.h"
#include "common/text/plural.h"

namespace fila::client {
namespace {

constexpr absl::Duration kTimeToCollectFailures = absl::Milliseconds(500);  // an outage fails thousands at once
constexpr size_t kThreadsWithFailuresMax = 10'000;  // those that end without a Flush leave theirs behind

// Of all clients: tasks that are on their way, or whose failure is not logged yet.
std::atomic<uint64_t> tasks_of_process{0};

std::string MayBeLost(uint64_t tasks) {
  return absl::StrCat(" with ", NumberOf(tasks, "task"), " unconfirmed, which may be lost; call Flush first");
}

// For a client that is never destroyed, as after exit() in main. With this priority, it runs after the destructors of
// globals, also in a shared library. So the line can't go to Options::log.
[[gnu::destructor(101)]] void WarnOfTasksAtExit() {
  if (tasks_of_process > 0 && CheckProcess().ok()) WriteLog(nullptr, "the program exits" + MayBeLost(tasks_of_process));
}

absl::Status ClosedMeanwhile() { return WithOutcome(ClientClosed(), /*maybe_done=*/true); }

// Unlike a thread's id, this is never reused.
uint64_t NumberOfThread() {
  static std::atomic<uint64_t> last{0};
  thread_local const uint64_t number = ++last;
  return number;
}

}  // namespace

// Counts the tasks of one call for as long as it exists.
class Outstanding::Ticket {
 public:
  Ticket(Outstanding* owner, size_t tasks, bool with_callback)
      : has_callback(with_callback), owner_(owner), tasks_(tasks) {
    tasks_of_process += tasks;
    const Lock lock(owner->mutex_);
    round_ = owner->round_;
    owner->tasks_by_round_[round_] += tasks;
    if (!has_callback) owner->without_callback_ += tasks;
  }
  Ticket(Ticket&& other) noexcept
      : has_callback(other.has_callback),
        thread(other.thread),
        owner_(std::exchange(other.owner_, nullptr)),
        tasks_(other.tasks_),
        round_(other.round_) {}
  ~Ticket() {
    if (owner_ == nullptr) return;
    Answered();
    const Lock lock(owner_->mutex_);
    if (!has_callback && (owner_->without_callback_ -= tasks_) == 0) owner_->ended_.notify_all();
    if ((owner_->tasks_by_round_[round_] -= tasks_) > 0) return;
    owner_->tasks_by_round_.erase(round_);
    owner_->ended_.notify_all();
  }

  // Before the callback, which may call exit().
  void Answered() {
    if (!std::exchange(answered_, true)) tasks_of_process -= tasks_;
  }

  void Note(size_t tasks, const absl::Status& status) const {
    if (!status.ok()) owner_->NoteFailure(*this, tasks, status);
  }

  const bool has_callback;
  const uint64_t thread = NumberOfThread();

 private:
  Outstanding* owner_;
  const size_t tasks_;
  uint64_t round_ = 0;
  bool answered_ = false;
};

Outstanding::~Outstanding() {
  LogFailures();
  if (dropped_ > 0) WriteLog(runtime_.options.log, "the client was destroyed" + MayBeLost(dropped_));
}

EnqueueCallback Outstanding::Watch(EnqueueCallback done) {
  Ticket made(this, 1, done != nullptr);
  return [this, held = std::move(made), done = std::move(done)](absl::StatusOr<Enqueued> result) mutable {
    Ticket ticket = std::move(held);
    ticket.Answered();
    ticket.Note(1, result.status());
    if (closing_ && result.ok()) result = ClosedMeanwhile();
    CallBack(std::move(done), std::move(result));
  };
}

BatchCallback Outstanding::Watch(size_t tasks, BatchCallback done) {
  Ticket made(this, tasks, done != nullptr);
  return [this, held = std::move(made), tasks,
          done = std::move(done)](absl::StatusOr<std::vector<absl::StatusOr<Enqueued>>> results) mutable {
    Ticket ticket = std::move(held);
    ticket.Answered();
    ticket.Note(tasks, results.status());
    if (results.ok()) {
      for (const absl::StatusOr<Enqueued>& result : *results) ticket.Note(1, result.status());
    }
    if (closing_ && results.ok()) results = ClosedMeanwhile();
    CallBack(std::move(done), std::move(results));
  };
}

void Outstanding::NoteFailure(const Ticket& ticket, size_t tasks, const absl::Status& failure) {
  const auto add_to = [&](Failures& failures) {
    failures.first.Update(failure);
    failures.any_unknown = failures.any_unknown || OutcomeUnknown(failure);
    failures.tasks += tasks;
  };
  const Lock lock(mutex_);
  if (closed_) {
    dropped_ += tasks;
    return;
  }
  add_to(unreported_);
  add_to(by_thread_[ticket.thread]);
  if (by_thread_.size() > kThreadsWithFailuresMax) by_thread_.erase(by_thread_.begin());
  if (ticket.has_callback) return;
  if (unlogged_.first.ok()) runtime_.loop.After(kTimeToCollectFailures, [this] { LogFailures(); });
  add_to(unlogged_);
  tasks_of_process += tasks;
}

void Outstanding::LogFailures() {
  Lock lock(mutex_);
  const Failures failures = std::exchange(unlogged_, {});
  tasks_of_process -= failures.tasks;
  lock.unlock();
  if (failures.first.ok()) return;
  WriteLog(runtime_.options.log, absl::StrCat(failures.any_unknown ? "got no confirmation of " : "could not add ",
                                              NumberOf(failures.tasks, "task"), ": ", failures.first.message()));
}

absl::Status Outstanding::Flush(absl::Duration timeout) {
  if (InCallback()) return absl::FailedPreconditionError("a callback can't call Flush, which would wait for it");
  Lock lock(mutex_);
  const auto left = [this, last = round_++] {
    uint64_t tasks = 0;
    for (const auto& [round, count] : tasks_by_round_) tasks += round <= last ? count : 0;
    return tasks;
  };
  if (!ended_.wait_until(lock, Later(std::chrono::steady_clock::now(), timeout), [&left] { return left() == 0; })) {
    return WithOutcome(absl::DeadlineExceededError(absl::StrCat(NumberOf(left(), "task"), " still unconfirmed after ",
                                                                absl::FormatDuration(timeout))),
                       /*maybe_done=*/true);
  }
  absl::Status failed = TakeFailures();
  lock.unlock();
  LogFailures();
  return failed;
}

absl::Status Outstanding::TakeFailures() {
  Failures all = std::exchange(unreported_, {});
  if (const auto own = by_thread_.extract(NumberOfThread()); !own.empty()) {
    const bool any_unknown = all.any_unknown || own.mapped().any_unknown;
    if (own.mapped().tasks >= all.tasks) all = own.mapped();
    all.any_unknown = any_unknown;
  }
  if (all.first.ok()) return all.first;
  absl::Status summary(all.first.code(), absl::StrCat(NumberOf(all.tasks, "task"), " failed: ", all.first.message()));
  all.first.ForEachPayload(
      [&summary](absl::string_view name, const absl::Cord& value) { summary.SetPayload(name, value); });
  return WithOutcome(std::move(summary), all.any_unknown);
}

void Outstanding::Close() {
  Lock lock(mutex_);
  closing_ = without_callback_ > 0;
  ended_.wait_until(lock, Later(std::chrono::steady_clock::now(), runtime_.options.timeout),
                    [this] { return without_callback_ == 0; });
  closed_ = true;
}

}  // namespace fila::client
