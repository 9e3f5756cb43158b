// Takes the reports of a worker's handlers, also of those that outlive the worker.
#ifndef FILA_CLIENT_CPP_WORK_PROGRESS_DESK_H_
#define FILA_CLIENT_CPP_WORK_PROGRESS_DESK_H_

#include <cstddef>
#include <mutex>
#include <utility>

#include "client/cpp/work/lease_keeper.h"
#include "client/cpp/work/settler.h"

namespace fila::client {

// Thread-safe.
class ProgressDesk {
 public:
  explicit ProgressDesk(LeaseKeeper* leases) : leases_(leases) {}

  void Report(const v1::LeasedTask& task, v1::Progress progress) {
    constexpr size_t kNoteBytesMax = 256;  // queue.proto
    progress.set_note(Sendable(progress.note(), kNoteBytesMax));
    const std::lock_guard lock(mutex_);
    if (leases_ != nullptr) leases_->Report(task, std::move(progress));
  }

  // Later reports are dropped.
  void Close() {
    const std::lock_guard lock(mutex_);
    leases_ = nullptr;
  }

 private:
  std::mutex mutex_;
  LeaseKeeper* leases_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_PROGRESS_DESK_H_
