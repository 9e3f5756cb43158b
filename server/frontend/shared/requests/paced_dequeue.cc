#include "server/frontend/shared/requests/paced_dequeue.h"

#include <algorithm>
#include <utility>

#include "server/common/tasks/lease_outcome.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

using connections::AnswerBudget;
using connections::Quota;
using connections::Share;

// A turn is of no use with less time left than this: the caller would not learn what became of its lease.
constexpr absl::Duration kTimeToLease = absl::Milliseconds(500);

PacedDequeue::PacedDequeue(Backend* backend, absl::Duration release_limit, storage::v1::LeaseCommand lease,
                           const WaitTimes& times, uint64_t lamport, Done done)
    : backend_(backend),
      release_limit_(release_limit),
      lease_(std::move(lease)),
      times_(times),
      lamport_(lamport),
      done_(std::move(done)) {}

std::weak_ptr<PacedDequeue> PacedDequeue::Start(Backend* backend, absl::Duration release_limit,
                                                storage::v1::LeaseCommand lease, const WaitTimes& times,
                                                uint64_t lamport, Done done) {
  const auto dequeue =
      std::make_shared<PacedDequeue>(backend, release_limit, std::move(lease), times, lamport, std::move(done));
  dequeue->Submit(times, nullptr);
  return dequeue;
}

void PacedDequeue::Cancel(const std::weak_ptr<PacedDequeue>& dequeue) {
  const std::shared_ptr<PacedDequeue> open = dequeue.lock();
  if (open == nullptr) return;
  const std::lock_guard lock(open->mutex_);
  open->cancelled_ = true;
  open->backend_->Cancel(open->ticket_);
}

void PacedDequeue::Submit(const WaitTimes& times, const Share& turn) {
  const std::lock_guard lock(mutex_);
  if (cancelled_) return;
  if (ticket_ != 0 && times.remaining <= absl::ZeroDuration()) return done_({.end = CallEnd::kOverloaded}, nullptr);
  const Ticket ticket = backend_->SubmitDequeue(
      lease_, turn != nullptr ? absl::ZeroDuration() : times.wait, times.remaining, lamport_,
      [self = shared_from_this(), turn](CallOutcome&& outcome) { self->OnOutcome(std::move(outcome), turn); });
  ticket_ = std::max(ticket_, ticket);
}

void PacedDequeue::SubmitAgain(const Share& turn) {
  const absl::Duration elapsed = Elapsed();
  Submit({.wait = std::max(times_.wait - elapsed, absl::ZeroDuration()), .remaining = times_.remaining - elapsed},
         turn);
}

void PacedDequeue::OnOutcome(CallOutcome&& outcome, const Share& turn) {
  const storage::v1::LeaseOutcome& leases = outcome.result.lease();
  const bool others_were_faster = turn != nullptr && outcome.end == CallEnd::kDone && leases.tasks().empty();
  if (others_were_faster && Elapsed() < times_.wait) return SubmitAgain(nullptr);
  const size_t bytes = leases.ByteSizeLong();
  if (bytes <= connections::kUncountedAnswerBytes) return done_(std::move(outcome), nullptr);
  Quota& budget = AnswerBudget();
  if (Share share = turn != nullptr ? budget.Take(bytes) : budget.TryTake(bytes)) {
    return done_(std::move(outcome), std::move(share));
  }
  // If this fails, the leases expire by themselves.
  backend_->SubmitCommand(CommandClass::kFollowUp, ReleaseOf(lease_.queue(), leases), release_limit_, 0,
                          [self = shared_from_this()](CallOutcome&&) { self->AwaitTurn(); });
}

void PacedDequeue::AwaitTurn() {
  const auto go = [self = shared_from_this()](const Share& turn) {
    turn != nullptr ? self->SubmitAgain(turn) : self->Submit({.remaining = absl::ZeroDuration()}, nullptr);
  };
  AnswerBudget().Await(kAnswerBytesMax, go,
                       times_.remaining - Elapsed() - std::min(kTimeToLease, times_.remaining / 2));
}

}  // namespace fila::api
