#include "client/cpp/produce/batch_pipeline.h"

#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/core.h"
#include "client/cpp/cluster/unary_call.h"

namespace fila::client {
namespace {

using std::chrono::steady_clock;

// A batch with less time left would end without an answer, and its outcome would be unknown. So it is not sent.
constexpr std::chrono::milliseconds kTimeToAnswer{10};

std::vector<absl::StatusOr<Enqueued>> ReadBatch(v1::EnqueueBatchResponse response, CallNotes notes) {
  std::vector<absl::StatusOr<Enqueued>> results;
  results.reserve(static_cast<size_t>(response.results_size()));
  for (v1::EnqueueResult& result : *response.mutable_results()) {
    if (result.has_receipt()) {
      results.push_back(Enqueued{.receipt = std::move(*result.mutable_receipt()), .lamport = notes.lamport});
    } else {
      results.push_back(FinalStatus(Classify(result.error()), notes.earlier_maybe_done));
    }
  }
  return results;
}

}  // namespace

void BatchPipeline::Send(v1::EnqueueBatchRequest request, BatchCallback done) {
  Lock lock(mutex_);
  if (stopping_) {
    lock.unlock();
    return std::move(done)(ClientClosed());
  }
  waiting_.push_back({.request = std::move(request),
                      .done = std::move(done),
                      .deadline = Later(steady_clock::now(), core_.options.timeout)});
  Pump(lock);
}

void BatchPipeline::Pump(Lock& lock) {
  while (!stopping_ && !waiting_.empty() && in_flight_ < limit_.limit()) {
    if (waiting_.front().deadline < steady_clock::now() + kTimeToAnswer) break;  // EndOverdue ends it
    ++in_flight_;
    Batch batch = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    Start(std::move(batch));
    lock.lock();
  }
  if (waiting_.empty() || stopping_ || std::exchange(watching_, true)) return;
  core_.loop.At(waiting_.front().deadline, [this] { EndOverdue(); });
}

void BatchPipeline::Start(Batch batch) {
  const int tasks = batch.request.tasks_size();
  // A batch that waits for a full group gives up its place. It says nothing about the cluster's load, and other
  // groups need that place.
  const auto has_place = std::make_shared<bool>(true);
  const auto leave_place = [this, has_place] {
    if (std::exchange(*has_place, false)) OnAnswer(/*ok=*/false);
    return true;
  };
  UnaryCall<v1::EnqueueBatchRequest, v1::EnqueueBatchResponse>::Run(
      core_, {.timeout = absl::FromChrono(batch.deadline - steady_clock::now()), .waits_for_group = leave_place},
      StartEnqueueBatch, std::move(batch.request),
      [this, tasks, has_place, done = std::move(batch.done)](absl::StatusOr<v1::EnqueueBatchResponse> response,
                                                             CallNotes notes) mutable {
        if (*has_place) OnAnswer(response.ok());
        if (!response.ok()) return std::move(done)(response.status());
        if (response->results_size() != tasks) {
          return std::move(done)(WithOutcome(absl::InternalError("the node did not send a result for each task"),
                                             /*maybe_done=*/true));
        }
        std::move(done)(ReadBatch(*std::move(response), notes));
      },
      [this, has_place, again = false](v1::EnqueueBatchRequest&) mutable {
        if (std::exchange(again, true) && *has_place) OnRetry();
      });
}

void BatchPipeline::OnRetry() {
  Lock lock(mutex_);
  limit_.OnOverload(absl::Now());
}

void BatchPipeline::OnAnswer(bool ok) {
  Lock lock(mutex_);
  if (ok) limit_.OnFinished(1, in_flight_);
  --in_flight_;
  Pump(lock);
}

void BatchPipeline::EndOverdue() {
  Lock lock(mutex_);
  watching_ = false;
  std::vector<Batch> overdue;
  for (const SteadyTime now = steady_clock::now(); !waiting_.empty() && waiting_.front().deadline <= now;) {
    overdue.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  Pump(lock);
  lock.unlock();
  const absl::Status late = NotTaken(core_.options.timeout, core_.cluster.problem());
  for (Batch& batch : overdue) std::move(batch.done)(late);
}

void BatchPipeline::Stop() {
  Lock lock(mutex_);
  stopping_ = true;
  std::deque<Batch> waiting = std::exchange(waiting_, {});
  lock.unlock();
  for (Batch& batch : waiting) std::move(batch.done)(ClientClosed());
}

}  // namespace fila::client
