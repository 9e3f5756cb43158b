#include "client/cpp/work/dequeue_call.h"

#include <algorithm>
#include <utility>

#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/core.h"
#include "client/cpp/cluster/unary_call.h"
#include "common/base/uuid.h"
#include "common/proto/proto_time.h"

namespace fila::client {
namespace {

// Time limit for each of the two calls that return unwanted leases. Short, because the program may be waiting for them
// to end.
absl::Duration GiveBackTimeout(const Core& core) { return absl::Seconds(2) + 2 * core.cluster.round_trip(); }

// One attempt of a dequeue. A node sends the headers together with the tasks, so they show that a delivery has begun.
// Deletes itself.
class DeliveryWatch final : public grpc::ClientUnaryReactor {
 public:
  DeliveryWatch(Stubs& connection, std::function<void(grpc::Status)> done)
      : connection_(connection), done_(std::move(done)) {}

 private:
  // gRPC calls both exactly once and in this order, even if the call fails.
  void OnReadInitialMetadataDone(bool /*ok*/) override { ++connection_.arriving(); }
  void OnDone(const grpc::Status& status) override {
    --connection_.arriving();
    done_(status);
    delete this;
  }

  Stubs& connection_;
  const std::function<void(grpc::Status)> done_;
};

void StartWatched(Stubs& connection, grpc::ClientContext* context, const v1::DequeueRequest* request,
                  v1::DequeueResponse* response, std::function<void(grpc::Status)> done) {
  auto* const watch = new DeliveryWatch(connection, std::move(done));
  connection.queue().async()->Dequeue(context, request, response, watch);
  watch->StartCall();
}

}  // namespace

// Owned by its callbacks until the last one has run.
class DequeueCall : public std::enable_shared_from_this<DequeueCall> {
 public:
  DequeueCall(Core& core, Dequeues& all, v1::DequeueRequest request, Callback<v1::DequeueResponse> done,
              std::function<bool()> held)
      : core_(core), all_(all), request_(std::move(request)), done_(std::move(done)), held_(std::move(held)) {}

  void Begin() {
    const absl::Duration wait = FromProto(request_.wait());
    const auto plan = CallPlan{.timeout = wait + core_.options.timeout,
                               .load = wait > absl::ZeroDuration() ? Load::kPoll : Load::kCall,
                               .held = held_};
    auto first = Dequeue::Run(
        core_, plan, StartWatched, request_,
        [self = shared_from_this()](absl::StatusOr<v1::DequeueResponse> response, CallNotes) {
          self->OnAnswer(std::move(response));
        },
        ShortenWait(wait));
    std::lock_guard lock(mutex_);
    if (cancelled_) first->Cancel();
    first_ = std::move(first);
  }

  // Has no effect after the answer has arrived.
  void Cancel() {
    std::lock_guard lock(mutex_);
    cancelled_ = true;
    if (first_ != nullptr) first_->Cancel();
  }

 private:
  using Dequeue = UnaryCall<v1::DequeueRequest, v1::DequeueResponse>;
  using Nack = UnaryCall<v1::NackRequest, v1::NackResponse>;

  void OnAnswer(absl::StatusOr<v1::DequeueResponse> response) {
    bool cancelled = false;
    {
      std::lock_guard lock(mutex_);
      cancelled = cancelled_;
    }
    if (response.ok() && cancelled) return GiveBack(*response, absl::CancelledError("cancelled"));
    if (response.ok() || !OutcomeUnknown(response.status())) return Finish(std::move(response));
    AskAgain(response.status());
  }

  // The call may have leased tasks. Repeat it to find out. If it leased none, the repeated call may lease one.
  void AskAgain(const absl::Status& failure) {
    request_.clear_wait();
    request_.clear_prefetch();
    request_.set_max_tasks(1);
    Dequeue::Run(core_, {.timeout = GiveBackTimeout(core_), .held = held_}, StartWatched, request_,
                 [self = shared_from_this(), failure](absl::StatusOr<v1::DequeueResponse> response, CallNotes) {
                   if (!response.ok()) return self->Finish(failure);
                   self->GiveBack(*response, failure);
                 });
  }

  // Returns the leases and ends the call with `failure`. That is a definite failure if no task stays leased.
  void GiveBack(const v1::DequeueResponse& response, const absl::Status& failure) {
    if (response.tasks().empty()) return Finish(WithOutcome(failure, /*maybe_done=*/false));
    v1::NackRequest request;
    request.set_queue(request_.queue());
    request.set_not_begun(true);
    for (const v1::LeasedTask& task : response.tasks()) {
      v1::LeaseRef* lease = request.add_leases();
      lease->set_task_id(task.task_id());
      lease->set_lease_token(task.lease_token());
    }
    Nack::Run(core_, {.timeout = GiveBackTimeout(core_)}, StartNack, std::move(request),
              [self = shared_from_this(), failure](const absl::StatusOr<v1::NackResponse>& given_back, CallNotes) {
                self->Finish(WithOutcome(failure, /*maybe_done=*/!given_back.ok()));
              });
  }

  void Finish(absl::StatusOr<v1::DequeueResponse> result) {
    std::move(done_)(std::move(result));
    done_ = nullptr;
    all_.Remove(shared_from_this());
  }

  Core& core_;
  Dequeues& all_;
  v1::DequeueRequest request_;
  Callback<v1::DequeueResponse> done_;
  const std::function<bool()> held_;
  std::mutex mutex_;
  bool cancelled_ = false;
  std::shared_ptr<Dequeue> first_;
};

CancelCall Dequeues::Run(v1::DequeueRequest request, Callback<v1::DequeueResponse> done, std::function<bool()> held) {
  if (request.request_id().empty()) request.set_request_id(MakeUuid());
  auto call = std::make_shared<DequeueCall>(core_, *this, std::move(request), std::move(done), std::move(held));
  bool stopping = false;
  {
    std::lock_guard lock(mutex_);
    calls_.insert(call);
    stopping = stopping_;
  }
  if (stopping) call->Cancel();
  call->Begin();
  return [call = std::move(call)] { call->Cancel(); };
}

void Dequeues::Stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  const std::set<std::shared_ptr<DequeueCall>> calls = calls_;
  lock.unlock();
  for (const auto& call : calls) call->Cancel();
  lock.lock();
  empty_.wait(lock, [this] { return calls_.empty(); });
}

void Dequeues::Remove(const std::shared_ptr<DequeueCall>& call) {
  std::lock_guard lock(mutex_);
  calls_.erase(call);
  if (calls_.empty()) empty_.notify_all();
}

}  // namespace fila::client
