// A WaitTask call.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_WAIT_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_WAIT_CALL_H_

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "absl/time/time.h"
#include "fila/v1/queue.pb.h"
#include "grpcpp/alarm.h"
#include "server/frontend/grpc/core/call.h"

namespace fila::api {

// Looks at the task again and again, less often the longer it takes: the answer comes at most an eighth of the waiting
// time late. First it asks the leader, because this node may not know the task yet. It asks again before it
// says that the task has not ended, because this node may have been cut off meanwhile. Deletes itself.
class WaitCall final : public grpc::ServerUnaryReactor, public OutcomeSink, public Drainable {
 public:
  static grpc::ServerUnaryReactor* Start(const Arrival& arrival, const v1::WaitTaskRequest& request,
                                         absl::Duration&& wait, v1::WaitTaskResponse* response);

  WaitCall(ApiEnv* env, grpc::CallbackServerContext* context, const v1::WaitTaskRequest& request,
           v1::WaitTaskResponse* response);

 private:
  // Exactly one of these is pending at any time: the leader's answer, a look, or the alarm for the next look.
  void AskLeader(absl::Duration limit);
  After OnOutcome(uint64_t slot, CallOutcome&& outcome) override;
  void Look();
  void LookNow();
  void LookLater();
  // For when the leader can't be asked: says that the task has not ended, but only if this node still hears one.
  void EndUnasked(CallEnd otherwise);
  void End(const grpc::Status& status);

  // Fills in the response if the task has ended. Otherwise the status is OK, and the response is empty.
  grpc::Status Read();

  void Drain(CallEnd why) override;
  void Recheck() override {}  // each look does it
  void OnDone() override;

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  v1::WaitTaskResponse* const response_;
  const std::string queue_;
  const std::string task_id_;
  Permit permit_;
  uint64_t observed_ = 0;  // the caller's Lamport time
  uint64_t lamport_ = 0;
  absl::Time began_;
  absl::Time until_;
  absl::Time deadline_;
  bool too_many_ = false;  // others wait, so this call looks only once
  bool looked_ = false;
  bool asked_at_end_ = false;
  std::mutex mutex_;                    // for the alarm
  std::unique_ptr<grpc::Alarm> alarm_;  // a new one for each look, because the last one may still be calling
  std::atomic<bool> stopping_{false};
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_WAIT_CALL_H_
