#include "client/cpp/work/handler_desk.h"

#include <future>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/work/settler.h"
#include "common/proto/proto_time.h"

namespace fila::client {

void HandlerDesk::Report(const v1::LeasedTask& task, v1::Progress progress) {
  constexpr size_t kNoteBytesMax = 256;  // queue.proto
  progress.set_note(Sendable(progress.note(), kNoteBytesMax));
  const std::lock_guard lock(mutex_);
  if (leases_ != nullptr) leases_->Report(task, std::move(progress));
}

absl::Status HandlerDesk::SaveCheckpoint(const v1::LeasedTask& task, std::string checkpoint) {
  if (checkpoint.size() > kCheckpointBytesMax) {
    const std::string why = absl::StrCat("a checkpoint can have at most ", kCheckpointBytesMax, " bytes");
    return WithReason(absl::InvalidArgumentError(why), "CHECKPOINT_TOO_LARGE");
  }
  v1::LeaseRef lease = LeaseOf(task);
  lease.set_checkpoint(std::move(checkpoint));
  lease.set_checkpoint_number(++checkpoints_);
  absl::StatusOr<v1::ExtendLeaseResponse> response = Extend(lease);
  while (IsTemporary(response.status()) && MayRepeat(task)) response = Extend(lease);
  if (!response.ok()) return MayRepeat(task) ? response.status() : NoteLoss(task, response.status());
  if (response->results_size() != 1 || response->results(0).status() != v1::ACK_STATUS_OK) {
    const absl::Status lost = absl::AbortedError("the checkpoint was not saved, because the lease has ended");
    return NoteLoss(task, WithReason(lost, "LEASE_LOST"));
  }
  return absl::OkStatus();
}

absl::Status HandlerDesk::NoteLoss(const v1::LeasedTask& task, absl::Status status) {
  const std::lock_guard lock(mutex_);
  losses_.emplace(task.task_id(), task.lease_token());
  return status;
}

// Every task passes here, so it takes the mutex only if the worker has ever saved.
bool HandlerDesk::TakeLoss(const v1::LeasedTask& task) {
  if (checkpoints_ == 0) return false;
  const std::lock_guard lock(mutex_);
  return losses_.erase({task.task_id(), task.lease_token()}) > 0;
}

absl::StatusOr<v1::ExtendLeaseResponse> HandlerDesk::Extend(v1::LeaseRef lease) {
  std::unique_lock lock(mutex_);
  if (leases_ == nullptr) return absl::CancelledError("the worker has ended");
  v1::ExtendLeaseRequest request;
  request.set_queue(queue_);
  *request.add_leases() = std::move(lease);
  *request.mutable_lease_duration() = ToProto(leases_->duration());
  std::promise<absl::StatusOr<v1::ExtendLeaseResponse>> promise;
  auto answer = promise.get_future();
  auto done = saves_->Add<v1::ExtendLeaseResponse>(
      [promise = std::move(promise)](auto given) mutable { promise.set_value(std::move(given)); });
  client_.ExtendLeaseAsync(std::move(request), std::move(done));
  lock.unlock();
  return answer.get();
}

bool HandlerDesk::MayRepeat(const v1::LeasedTask& task) {
  const std::lock_guard lock(mutex_);
  return leases_ != nullptr && !saves_->given_up() && leases_->IsLive(task);
}

void HandlerDesk::Hurry() { saves_->GiveUp(absl::CancelledError("the worker was stopped")); }

void HandlerDesk::Close() {
  {
    const std::lock_guard lock(mutex_);
    leases_ = nullptr;
  }
  Hurry();
}

}  // namespace fila::client
