// A Dequeue call: a long poll that the caller can cancel. Releases leases that it can't deliver.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_DEQUEUE_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_DEQUEUE_CALL_H_

#include <atomic>
#include <memory>
#include <string>

#include "fila/v1/queue.pb.h"
#include "server/frontend/grpc/core/call.h"
#include "server/frontend/shared/requests/paced_dequeue.h"
#include "server/frontend/shared/requests/validation.h"
#include "server/frontend/shared/workers/worker_registry.h"

namespace fila::api {

// Lives until gRPC has finished with it and the node has dropped its callback. It finishes once, with the node's
// outcome or because the caller cancels or loses its permission. Then it releases leases that arrive late or whose
// response could not be sent.
class DequeueCall final : public grpc::ServerUnaryReactor,
                          public OutcomeSink,
                          public Drainable,
                          public std::enable_shared_from_this<DequeueCall> {
 public:
  static grpc::ServerUnaryReactor* Start(const Arrival& arrival, const v1::DequeueRequest&, DequeuePlan&& plan,
                                         v1::DequeueResponse* response);

  DequeueCall(ApiEnv* env, grpc::CallbackServerContext* context, v1::DequeueResponse* response)
      : env_(env), context_(context), response_(response) {}

 private:
  void Submit(DequeuePlan plan, const Arrival& arrival);
  After OnOutcome(uint64_t slot, CallOutcome&& outcome) override;
  void OnCancel() override;
  void OnDone() override;
  void Drain(CallEnd) override {}  // the node ends waiting dequeues
  void Recheck() override;
  // Finishes the call with `status`, unless it has already finished.
  void GiveUp(const grpc::Status& status);
  void ReleaseUndelivered();
  void Release(const storage::v1::LeaseOutcome& leases);

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  v1::DequeueResponse* const response_;
  std::string queue_;
  Permit permit_;  // after Start, only Recheck uses it
  uint64_t observed_ = 0;
  uint64_t delivery_ = 0;                       // from the node's outcome
  std::shared_ptr<DequeueCall> until_done_;     // gRPC's reference
  std::shared_ptr<DequeueCall> until_outcome_;  // the replier's reference, from Done to OnOutcome
  connections::Share share_;                    // of the response
  std::weak_ptr<PacedDequeue> dequeue_;         // set before OnCancel, which comes after the handler returns
  std::atomic<bool> finished_{false};
  WorkerRegistry::Visit visit_;  // used by the outcome that finishes the call, then by OnDone
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_DEQUEUE_CALL_H_
