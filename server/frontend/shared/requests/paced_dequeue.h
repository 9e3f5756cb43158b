// A dequeue whose answer gets a share of the budget for answers. If there is no room for its tasks, it returns them to
// their queue, waits for its turn, and leases again. So tasks never wait in memory while their leases run.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_PACED_DEQUEUE_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_PACED_DEQUEUE_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>

#include "server/frontend/shared/connections/answer_budget.h"
#include "server/frontend/shared/requests/backend.h"

namespace fila::api {

struct WaitTimes {
  absl::Duration wait;
  absl::Duration remaining;  // until the node must have answered
};

// Thread-safe. Lives as long as it is in progress, so keep only a weak pointer.
class PacedDequeue : public std::enable_shared_from_this<PacedDequeue> {
 public:
  // As Backend's, but on any thread. The share is null for an answer that is too small to count.
  using Done = std::function<void(CallOutcome&&, connections::Share)>;

  // `release_limit` is the time for returning tasks.
  static std::weak_ptr<PacedDequeue> Start(Backend* backend, absl::Duration release_limit,
                                           storage::v1::LeaseCommand lease, const WaitTimes& times, uint64_t lamport,
                                           Done done);
  // As Backend::Cancel. Does nothing if the dequeue has ended.
  static void Cancel(const std::weak_ptr<PacedDequeue>& dequeue);

  PacedDequeue(Backend* backend, absl::Duration release_limit, storage::v1::LeaseCommand lease, const WaitTimes& times,
               uint64_t lamport, Done done);

 private:
  absl::Duration Elapsed() const { return absl::FromChrono(std::chrono::steady_clock::now() - began_); }
  // With a `turn`, it does not wait for tasks: that would keep room from others.
  void Submit(const WaitTimes& times, const connections::Share& turn);
  void SubmitAgain(const connections::Share& turn);
  void AwaitTurn();
  void OnOutcome(CallOutcome&& outcome, const connections::Share& turn);

  Backend* const backend_;
  const absl::Duration release_limit_;
  const storage::v1::LeaseCommand lease_;
  const WaitTimes times_;
  const uint64_t lamport_;
  const Done done_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();

  std::recursive_mutex mutex_;  // guards the rest; the node can answer before Submit returns
  Ticket ticket_ = 0;
  bool cancelled_ = false;  // `backend_` may be gone
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_PACED_DEQUEUE_H_
