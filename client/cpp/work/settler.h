// Sends the verdicts of a worker's handlers to the cluster: acks, follow-up tasks, nacks and snoozes.
#ifndef FILA_CLIENT_CPP_WORK_SETTLER_H_
#define FILA_CLIENT_CPP_WORK_SETTLER_H_

#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>

#include "client/cpp/base/failure.h"
#include "client/cpp/base/loop.h"
#include "client/cpp/work/lease_keeper.h"
#include "client/cpp/work/settle_call.h"
#include "fila/client.h"
#include "fila/worker_types.h"

namespace fila::client {

v1::LeaseRef LeaseOf(const v1::LeasedTask& task);

// Cuts text for people to `bytes_max`, and makes it UTF-8. A node can't read a request with other text.
std::string Sendable(std::string_view text, size_t bytes_max);

// Thread-safe. Must live until `settled` was called for every task.
class Settler {
 public:
  // `settled` is called once per task, usually on a thread of the client.
  Settler(Client& client, SendPart send, const WorkerOptions& options, LeaseKeeper& leases, PendingCalls& pending,
          SettledCallback settled);

  // Returns at once. A nack gets a reason if it has none, and the task's last progress.
  void Settle(v1::LeasedTask task, Verdict verdict);
  // From now on, calls are repeated until `pending` gives up, but none waits for room in a queue.
  void Stop() { stopped_ = true; }
  // Writes a line about a task to the worker's log.
  void Log(const v1::LeasedTask& task, const std::string& text) const;

 private:
  enum class Route { kShared, kAlone };

  void Ack(v1::LeasedTask task, Verdict verdict);
  void Nack(v1::LeasedTask task, Verdict verdict);
  void RejectForFollowUp(v1::LeasedTask task, const std::string& why);
  void SendAck(v1::LeaseRef lease, v1::LeasedTask task, Verdict verdict, SteadyTime until);
  void SendNack(const v1::NackRequest& request, v1::LeasedTask task, Verdict verdict, SteadyTime until);
  void Complete(v1::CompleteAndEnqueueRequest request, v1::LeasedTask task, const Verdict& verdict,
                Route route = Route::kAlone);
  void LogWaitForRoom(const v1::LeasedTask& task, const absl::Status& failure);
  bool GoesOn(const absl::Status& failure, SteadyTime until) const;
  // When a lease that was extended just now ends.
  SteadyTime LeaseEnd() const { return Later(std::chrono::steady_clock::now(), leases_.duration()); }
  SteadyTime AckDeadline() const;

  Client& client_;
  const SendPart send_;
  const WorkerOptions& options_;
  LeaseKeeper& leases_;
  PendingCalls& pending_;
  const SettledCallback settled_;
  std::atomic<bool> stopped_{false};
  std::atomic<bool> warned_of_nack_{false};
  std::atomic<bool> warned_of_return_{false};
  std::atomic<SteadyTime> next_wait_line_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_SETTLER_H_
