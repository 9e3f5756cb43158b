#include "server/frontend/grpc/cluster/snapshot_call.h"

#include <atomic>
#include <chrono>
#include <thread>
#include <utility>

#include "server/common/logged_view.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/member_errors.h"

namespace fila::api {
namespace {

constexpr std::chrono::seconds kWriteTimeMax{60};

std::atomic<int> running{0};

grpc::Status SnapshotFailed(const absl::Status& failure) {
  LogFailedView("snapshot", "", failure);
  if (!absl::IsResourceExhausted(failure)) return ReadError(failure, "");
  return ToGrpcStatus(Error{.code = grpc::StatusCode::RESOURCE_EXHAUSTED,
                            .reason = "DISK_LOW",
                            .message = "This node's disk is full, so it can't prepare a snapshot. Ask another node, "
                                       "free disk space, or ask for a local snapshot."});
}

}  // namespace

SnapshotCall* SnapshotCall::Start(const Arrival& arrival, const v1::CreateSnapshotRequest& request) {
  const std::shared_ptr<SnapshotCall> call(new SnapshotCall(arrival.env, arrival.context));
  call->self_ = call;
  call->request_ = request;
  call->Begin(arrival);
  return call.get();
}

void SnapshotCall::Begin(const Arrival& arrival) {
  permit_ = arrival.permit;
  env_->streams.Add(this);  // from here on, Drain and Recheck may come at any time
  if (running.fetch_add(1) >= kSnapshotsMax) {
    return Finish(ToGrpcStatus(
        Overloaded("This node is already sending two snapshots; nothing was done. Ask another node, or retry later.")));
  }
  if (request_.local()) return StartThread();
  env_->backend->SubmitRead(arrival.remaining, arrival.lamport,
                            [this](CallOutcome&& outcome) { env_->replier.Push(this, 0, std::move(outcome)); });
}

OutcomeSink::After SnapshotCall::OnOutcome(uint64_t, CallOutcome&& outcome) {
  if (outcome.end != CallEnd::kDone) {
    Finish(Fail(*env_, *context_, outcome.end));
  } else {
    StartThread();
  }
  return After::kNothing;
}

void SnapshotCall::StartThread() {
  // Finish can end the call before it returns, so the thread keeps the object.
  std::thread([call = self_] { call->Finish(ReadOrFail([&] { return call->Send(); })); }).detach();
}

grpc::Status SnapshotCall::Send() {
  const absl::StatusOr<std::unique_ptr<SnapshotSource>> source = env_->backend->ReadSnapshot(request_);
  if (absl::IsFailedPrecondition(source.status())) return ToGrpcStatus(FromCallEnd(CallEnd::kRestoring));
  if (absl::IsNotFound(source.status()) && request_.local()) return ToGrpcStatus(NoLogToSave());
  if (!source.ok()) return SnapshotFailed(source.status());
  v1::CreateSnapshotResponse response = (*source)->summary();
  for (;;) {
    absl::StatusOr<std::string> data = (*source)->Next();
    if (!data.ok()) return SnapshotFailed(data.status());
    if (data->empty()) return grpc::Status::OK;
    response.set_data(*std::move(data));
    if (!Write(response)) return grpc::Status::CANCELLED;
    response.Clear();
  }
}

bool SnapshotCall::Write(const v1::CreateSnapshotResponse& response) {
  std::unique_lock lock(mutex_);
  if (broken_) return false;
  writing_ = true;
  StartWrite(&response);
  if (!written_.wait_for(lock, kWriteTimeMax, [this] { return !writing_; })) {
    context_->TryCancel();
    written_.wait(lock, [this] { return !writing_; });
  }
  return !broken_;
}

void SnapshotCall::OnWriteDone(bool ok) {
  const std::lock_guard lock(mutex_);
  writing_ = false;
  broken_ = broken_ || !ok;
  written_.notify_all();
}

void SnapshotCall::OnCancel() {
  const std::lock_guard lock(mutex_);
  broken_ = true;
}

void SnapshotCall::Drain(CallEnd /*why*/) {
  const std::lock_guard lock(mutex_);
  broken_ = true;
  context_->TryCancel();
}

void SnapshotCall::Recheck() {
  const std::lock_guard lock(mutex_);
  if (permit_.Renew(env_->access, std::nullopt)) context_->TryCancel();
}

void SnapshotCall::OnDone() {
  env_->streams.Remove(this);
  running.fetch_sub(1);
  const std::shared_ptr<SnapshotCall> last = std::move(self_);
}

}  // namespace fila::api
