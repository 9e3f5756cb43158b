// A call with one request and one response, including its retries.
#ifndef FILA_CLIENT_CPP_CLUSTER_UNARY_CALL_H_
#define FILA_CLIENT_CPP_CLUSTER_UNARY_CALL_H_

#include <grpcpp/client_context.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "client/cpp/base/backoff.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/cluster/core.h"
#include "common/proto/proto_time.h"

namespace fila::client {

// Whether a call changes anything. A failed read never has an unknown outcome.
enum class Effect { kRead, kWrite };

// How to make a call.
struct CallPlan {
  absl::Duration timeout;  // retries included
  Effect effect = Effect::kWrite;
  Load load = Load::kCall;
  std::function<bool()> held = nullptr;  // asked before each attempt, which waits while it returns true
  // Asked whenever a full group has refused the call. If it returns false, the call ends with that error.
  std::function<bool()> waits_for_group = nullptr;
  std::function<void()> on_no_room = nullptr;  // called before each pause for RESOURCE_EXHAUSTED
  // For a request that was tried as a part of another call: the wait before the first attempt, and whether that try may
  // have taken effect.
  absl::Duration pause = absl::ZeroDuration();
  bool maybe_done = false;
};

// Don't start an attempt with less time than this: a node refuses calls that it could not answer in time.
inline constexpr absl::Duration kAttemptTimeMin = absl::Milliseconds(50);

inline constexpr absl::Duration kHeldCallPause = absl::Milliseconds(20);

// What is known about a finished call, besides its response or error.
struct CallNotes {
  uint64_t lamport = 0;             // when the last answer arrived; 0: there was none
  bool earlier_maybe_done = false;  // for an answered call: an earlier attempt may have taken effect too
  bool refused_for_good = false;    // it has failed with an error that no retry would mend
};

// Adjusts a request so that a retry waits only for the rest of `wait`. Leaves an invalid wait for the node to reject.
inline auto ShortenWait(absl::Duration wait) {
  return [until = absl::Now() + wait](auto& request) {
    const absl::Duration left = std::max(until - absl::Now(), absl::ZeroDuration());
    if (left < FromProto(request.wait())) *request.mutable_wait() = ToProto(left);
  };
}

// Owns itself from Run until `done` has returned.
template <typename Request, typename Response>
class UnaryCall : public std::enable_shared_from_this<UnaryCall<Request, Response>> {
 public:
  using Start = void (*)(Stubs&, grpc::ClientContext*, const Request*, Response*, std::function<void(grpc::Status)>);
  using Done = absl::AnyInvocable<void(absl::StatusOr<Response>, CallNotes) &&>;
  using Adjust = absl::AnyInvocable<void(Request&)>;  // called before every attempt

  // Calls `done` exactly once, on a thread of gRPC or on the client's loop. Cancel on the returned call ends it early
  // with CANCELLED, unless the answer is already on its way.
  static std::shared_ptr<UnaryCall> Run(Core& core, const CallPlan& plan, Start start, Request request, Done done,
                                        Adjust adjust = nullptr) {
    auto call = std::make_shared<UnaryCall>(core, plan, start, std::move(request), std::move(done), std::move(adjust));
    core.gate.Enter();
    core.cluster.Begin(plan.load);
    if (plan.pause > absl::ZeroDuration()) {
      core.loop.After(plan.pause, [call] { call->Next(); });
    } else {
      call->Next();
    }
    return call;
  }

  void Cancel() {
    std::lock_guard lock(mutex_);
    cancelled_ = true;
    if (context_.has_value()) context_->TryCancel();
    // Under the lock: the call can't end without it, and the client may be destroyed when the call has ended.
    if (waiting_) core_.loop.Post([self = this->shared_from_this()] { self->StopWaiting(); });
  }

  UnaryCall(Core& core, const CallPlan& plan, Start start, Request request, Done done, Adjust adjust)
      : core_(core),
        plan_(plan),
        start_(start),
        request_(std::move(request)),
        done_(std::move(done)),
        adjust_(std::move(adjust)),
        deadline_(Later(std::chrono::steady_clock::now(), plan.timeout)) {}

 private:
  void Next() {
    if (Node::Ptr node = core_.cluster.target(); node != nullptr && !core_.stopping) return Attempt(std::move(node));
    if (!BeginWaiting()) return Finish(absl::CancelledError("cancelled"), 0);
    core_.cluster.WhenTarget(deadline_, [self = this->shared_from_this()](Node::Ptr node) {
      if (!self->EndWaiting()) return;
      if (node != nullptr) return self->Attempt(std::move(node));
      if (self->core_.stopping) return self->Finish(ClientClosed(), 0);
      const std::string problem = self->core_.cluster.problem();
      const absl::Status late = NotTaken(self->plan_.timeout, problem);
      self->Finish(self->Unknown() ? EarlierTryUnanswered(late, problem) : late, 0);
    });
  }

  // Returns false if the call was cancelled.
  bool BeginWaiting() {
    std::lock_guard lock(mutex_);
    waiting_ = !cancelled_;
    return waiting_;
  }

  // Returns false if the wait has already ended.
  bool EndWaiting() {
    std::lock_guard lock(mutex_);
    return std::exchange(waiting_, false);
  }

  void StopWaiting() {
    if (EndWaiting()) Finish(absl::CancelledError("cancelled"), 0);
  }

  void Hold() {
    if (cancelled()) return Finish(absl::CancelledError("cancelled"), 0);
    if (Later(std::chrono::steady_clock::now(), kHeldCallPause + kAttemptTimeMin) >= deadline_) {
      return Finish(NotTaken(plan_.timeout, "an earlier call that must go first has no answer"), 0);
    }
    core_.loop.After(kHeldCallPause, [self = this->shared_from_this()] { self->Next(); });
  }

  void Attempt(Node::Ptr node) {
    if (plan_.held != nullptr && plan_.held()) {
      node = nullptr;  // see Finish
      return Hold();
    }
    node_ = std::move(node);
    if (adjust_ != nullptr) adjust_(request_);
    response_.Clear();
    NewContext();
    const auto left = deadline_ - std::chrono::steady_clock::now();
    context_->set_deadline(std::chrono::system_clock::now() +
                           std::chrono::duration_cast<std::chrono::system_clock::duration>(left));
    token_version_ = core_.Stamp(&*context_);
    node_->NameCluster(&*context_);
    start_(node_->Add(&*context_, plan_.load, request_.ByteSizeLong(), Tie::kAnyNode), &*context_, &request_,
           &response_, [self = this->shared_from_this()](grpc::Status status) { self->OnAnswer(status); });
  }

  void NewContext() {
    std::lock_guard lock(mutex_);
    context_.emplace();
    if (cancelled_) context_->TryCancel();
  }

  bool cancelled() {
    std::lock_guard lock(mutex_);
    return cancelled_;
  }

  void OnAnswer(const grpc::Status& status) {
    node_->Remove(&*context_);
    const uint64_t lamport = core_.ReadMetadata(node_, *context_);
    if (status.ok()) {
      node_->NoteAnswer();
      core_.warnings.Read(request_, response_);
      return Finish(std::move(response_), lamport);
    }
    Failure failure = node_->Reconsider(Classify(status), token_version_);
    if (absl::IsResourceExhausted(failure.status)) node_->NoteAnswer();  // so nobody says that it is silent
    if (absl::IsUnavailable(failure.status) && !failure.connection) {
      node_->NoteRefusal(std::string(failure.status.message()));
    }
    maybe_done_ = !failure.verdict && (maybe_done_ || failure.maybe_done);
    if (failure.connection) {
      failure.status = absl::UnavailableError(WhyUnreached(node_->address(), status.error_message()));
    }
    if (failure.connection || failure.wrong_cluster || node_->outdated()) core_.cluster.ReportBroken(node_);
    if (failure.group_full && plan_.waits_for_group != nullptr && !plan_.waits_for_group()) failure.retry = false;
    const absl::Duration pause = std::max(failure.retry_after, backoff_.Next());
    const bool time_left = Later(std::chrono::steady_clock::now(), pause + kAttemptTimeMin) < deadline_;
    if (!failure.retry || !time_left || core_.stopping || cancelled()) {
      if (Unknown() && !failure.maybe_done) {
        failure.status = EarlierTryUnanswered(failure.status, core_.cluster.problem());
      }
      refused_for_good_ = !failure.retry;
      return Finish(std::move(failure.status), lamport);
    }
    if (plan_.on_no_room != nullptr && absl::IsResourceExhausted(failure.status)) plan_.on_no_room();
    core_.loop.After(pause, [self = this->shared_from_this()] { self->Next(); });
  }

  bool Unknown() const { return maybe_done_ && plan_.effect == Effect::kWrite; }

  void Finish(absl::StatusOr<Response> result, uint64_t lamport) {
    if (!result.ok()) result = WithOutcome(result.status(), Unknown());
    core_.cluster.End(plan_.load);
    std::move(done_)(std::move(result),
                     {.lamport = lamport, .earlier_maybe_done = maybe_done_, .refused_for_good = refused_for_good_});
    done_ = nullptr;
    adjust_ = nullptr;
    {
      // Both own the connection. It must not be destroyed on a thread of gRPC, which would wait for itself. After the
      // gate is left, the client may be destroyed, so release them now.
      std::lock_guard lock(mutex_);
      context_.reset();
      node_ = nullptr;
    }
    core_.gate.Leave();
  }

  Core& core_;
  const CallPlan plan_;
  const Start start_;
  Request request_;
  Response response_;
  Done done_;
  Adjust adjust_;
  const SteadyTime deadline_;
  Node::Ptr node_;
  uint64_t token_version_ = 0;  // of this attempt
  std::mutex mutex_;            // guards creating and destroying the context, for Cancel
  std::optional<grpc::ClientContext> context_;
  bool cancelled_ = false;
  bool waiting_ = false;  // for a node to call
  bool maybe_done_ = plan_.maybe_done;
  bool refused_for_good_ = false;
  Backoff backoff_{absl::Milliseconds(10), absl::Milliseconds(500)};
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_UNARY_CALL_H_
