#include "server/frontend/grpc/core/wait_call.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/time/clock.h"
#include "grpcpp/alarm.h"
#include "server/frontend/grpc/core/read_call.h"

namespace fila::api {
namespace {

// With less time left, the leader's answer might come too late for the caller.
constexpr absl::Duration kTimeToAsk = absl::Milliseconds(500);
// gRPC's clock counts milliseconds, so a shorter alarm could ring at once, again and again.
constexpr absl::Duration kAlarmMin = absl::Milliseconds(2);

// Exactly one of these is pending at any time: the leader's answer, a look, or the alarm. Deletes itself.
class WaitCall final : public grpc::ServerUnaryReactor, public OutcomeSink, public Drainable, public EndWaiter {
 public:
  WaitCall(const Arrival& arrival, const WaitTimes& times, Awaited awaited)
      : env_(arrival.env),
        context_(arrival.context),
        observed_(arrival.lamport),
        until_(absl::Now() + times.wait),
        deadline_(until_ - times.wait + times.remaining),
        key_(awaited.key),
        look_(std::move(awaited.look)),
        permit_(arrival.permit),
        queue_(std::move(awaited.queue)) {}

  void Start(absl::Duration remaining) {
    listed_ = env_->waiters.Add(key_, this, env_->settings.task_waits_max);
    env_->streams.Add(this);
    AskLeader(remaining);
  }

 private:
  void AskLeader(absl::Duration limit) {
    asked_at_end_ = absl::Now() >= until_;
    env_->backend->SubmitRead(limit, observed_,
                              [this](CallOutcome&& outcome) { env_->replier.Push(this, 0, std::move(outcome)); });
  }

  After OnOutcome(uint64_t /*slot*/, CallOutcome&& outcome) override {
    lamport_ = outcome.lamport;
    if (outcome.end == CallEnd::kDone) {
      PostLook();
    } else if (outcome.end == CallEnd::kStopping && looked_) {
      EndUnasked(outcome.end);
    } else {
      End(Fail(*env_, *context_, outcome.end));
    }
    return After::kNothing;
  }

  void PostLook() {
    env_->looks.Post([this] { Look(); });
  }

  void Look() {
    looked_ = true;
    Permit permit;
    if (const Refusal refusal = BeginLook(&permit)) return End(ToGrpcStatus(*refusal));
    if (context_->IsCancelled()) return End(grpc::Status::CANCELLED);
    if (const std::optional<NoData> why = env_->backend->WhyNoData()) return End(ToGrpcStatus(FromNoData(*why)));
    Sight sight;
    const grpc::Status status = ReadOrFail([&] {
      sight = look_(permit);
      return sight.status;
    });
    if (!status.ok() || sight.has_ended || asked_at_end_) return End(status);
    if (!listed_) {
      return End(ToGrpcStatus(TooManyWaiting(env_->settings.task_waits_max, "calls that wait for a task or set")));
    }
    if (stopping_) return EndUnasked(CallEnd::kStopping);
    if (const std::optional<CallEnd> why = env_->backend->sends_away()) return End(Fail(*env_, *context_, *why));
    const absl::Time now = absl::Now();
    if (now < until_) return Sleep(std::max(until_, now + kAlarmMin), std::move(sight.queue));
    deadline_ - now < kTimeToAsk ? EndUnasked(WhyNoLeader(*env_->backend)) : AskLeader(deadline_ - now);
  }

  // The look sees the cause of every wake-up so far. Later ones make the call look again.
  Refusal BeginLook(Permit* permit) {
    const std::lock_guard lock(mutex_);
    woken_ = false;
    Refusal refusal = permit_.Renew(env_->access, queue_);
    *permit = permit_;
    return refusal;
  }

  void Sleep(absl::Time until, std::string queue) {
    const std::lock_guard lock(mutex_);
    queue_ = std::move(queue);
    if (woken_) return PostLook();
    alarm_ = std::make_unique<grpc::Alarm>();
    alarm_->Set(absl::ToChronoTime(until), [this](bool) { PostLook(); });
  }

  void Wake() override {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(woken_, true) && alarm_ != nullptr) alarm_->Cancel();  // it rings now
  }

  void Drain(CallEnd why) override {
    if (why == CallEnd::kStopping) stopping_ = true;
    Wake();
  }

  void Recheck() override {
    std::unique_lock lock(mutex_);
    const bool is_denied = permit_.Renew(env_->access, queue_).has_value();
    lock.unlock();
    if (is_denied) Wake();
  }

  void OnCancel() override { Wake(); }

  // For when the leader can't be asked: says that nothing has ended, but only if this node still hears one.
  void EndUnasked(CallEnd otherwise) {
    End(env_->backend->leader().id != kNoNode ? grpc::Status::OK : Fail(*env_, *context_, otherwise));
  }

  void End(const grpc::Status& status) {
    // Before the caller has its answer, or its next call could find no room.
    if (listed_) env_->waiters.Remove(key_, this);
    StampMetadata(context_, env_->backend, observed_, lamport_);
    Finish(status);
  }

  void OnDone() override {
    env_->streams.Remove(this);
    delete this;
  }

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  const uint64_t observed_;  // the caller's Lamport time
  const absl::Time until_;
  const absl::Time deadline_;
  const EndKey key_;
  const std::function<Sight(const Permit&)> look_;
  uint64_t lamport_ = 0;
  bool listed_ = false;  // if not, too many others wait, and this call looks only once
  bool looked_ = false;
  bool asked_at_end_ = false;
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;  // for the rest
  Permit permit_;
  std::optional<std::string> queue_;
  bool woken_ = false;
  std::unique_ptr<grpc::Alarm> alarm_;  // a new one for each sleep, because the last one may still be calling
};

}  // namespace

grpc::ServerUnaryReactor* StartWait(const Arrival& arrival, absl::Duration wait, Awaited awaited) {
  auto* call = new WaitCall(arrival, PlanWaitTimes(arrival, wait), std::move(awaited));
  call->Start(arrival.remaining);
  return call;
}

}  // namespace fila::api
