// What a worker's handlers can ask of it, also those that outlive the worker.
#ifndef FILA_CLIENT_CPP_WORK_HANDLER_DESK_H_
#define FILA_CLIENT_CPP_WORK_HANDLER_DESK_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

#include "client/cpp/work/lease_keeper.h"
#include "client/cpp/work/pending_calls.h"
#include "fila/client.h"

namespace fila::client {

// Thread-safe. fila/worker_types.h documents the functions, under Attempt.
class HandlerDesk {
 public:
  // `client` and `leases` must work until Close.
  HandlerDesk(Client& client, std::string queue, LeaseKeeper* leases)
      : client_(client), queue_(std::move(queue)), leases_(leases) {}

  void Report(const v1::LeasedTask& task, v1::Progress progress);
  absl::Status SaveCheckpoint(const v1::LeasedTask& task, std::string checkpoint);
  // Whether a save has failed because the lease had ended, so that the handler may have given up. Call it once, when
  // the handler has returned.
  bool TakeLoss(const v1::LeasedTask& task);

  std::stop_token stopping_token() const { return stopping_.get_token(); }
  // Runs the callbacks of these tokens, so hold no mutex.
  void AnnounceStop() { stopping_.request_stop(); }

  // Ends the wait of SaveCheckpoint. Later calls are not repeated.
  void Hurry();
  // Later reports are dropped, and checkpoints fail.
  void Close();

 private:
  absl::StatusOr<v1::ExtendLeaseResponse> Extend(v1::LeaseRef lease);
  bool MayRepeat(const v1::LeasedTask& task);
  absl::Status NoteLoss(const v1::LeasedTask& task, absl::Status status);

  std::mutex mutex_;
  Client& client_;
  const std::string queue_;
  LeaseKeeper* leases_;  // null after Close
  std::stop_source stopping_;
  std::atomic<uint64_t> checkpoints_{0};               // numbers them, for all tasks
  std::set<std::pair<std::string, uint64_t>> losses_;  // task ids and tokens
  const std::shared_ptr<PendingCalls> saves_ = std::make_shared<PendingCalls>();
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_HANDLER_DESK_H_
