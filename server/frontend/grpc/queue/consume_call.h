// A Consume call: leases tasks for its caller while it has credit or free slots, and passes its updates to the node.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_CONSUME_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_CONSUME_CALL_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "fila/v1/queue.pb.h"
#include "server/frontend/grpc/core/stream_gate.h"
#include "server/frontend/grpc/queue/worker_slots.h"
#include "server/frontend/shared/requests/paced_dequeue.h"
#include "server/frontend/shared/workers/worker_registry.h"

namespace fila::api {

// It leases one group of tasks while it writes the previous one, and no more. So a caller that doesn't read holds few
// tasks.
//
// Threads: gRPC calls OnReadDone, OnWriteDone, OnCancel and OnDone. The replier's thread brings outcomes, and the
// lease keeper's free slots. Any thread can call Drain and Recheck. Each changes the state under the mutex, then calls
// Advance for the next steps. The object lives until gRPC has finished with it and the node has dropped all callbacks.
class ConsumeCall final : public grpc::ServerBidiReactor<grpc::ByteBuffer, v1::ConsumeResponse>,
                          public Drainable,
                          public std::enable_shared_from_this<ConsumeCall> {
 public:
  static ConsumeCall* Start(StreamGate gate);

  explicit ConsumeCall(StreamGate gate) : gate_(std::move(gate)) {}

 private:
  struct Update {
    v1::ConsumeRequest request;  // only what the answer needs
    v1::ConsumeResponse answer;
    std::vector<std::pair<int, std::string>> result_problems = {};  // with the positions of their leases
    bool answered = false;
  };

  void Begin();
  // These handle one message.
  Refusal Take();
  Refusal TakeStart();
  Refusal OpenSlots();
  Refusal TakeBegun();
  Refusal TakeCredit();
  Refusal TakeStop();
  void TakeUpdate();
  Refusal PlanUpdate(std::string* command);
  void OnUpdated(uint64_t number, const CallOutcome& outcome);

  // How many more tasks the caller takes.
  uint64_t Wanted() const;
  bool WantsTasks() const;
  void Lease();
  void OnLeased(CallOutcome&& outcome, connections::Share share);
  void PauseLeasing();
  void OnPauseOver();
  void OnRenewed();
  void AddTasks(storage::v1::LeaseOutcome&& outcome);

  // Ends the call with `status` once the caller has the answers to its updates. The caller holds the mutex.
  void End(const grpc::Status& status);
  // Takes all steps that are possible now: reads the next message, leases tasks, writes, finishes the call.
  void Advance();
  // Fills `out_`. Returns false if there is nothing to write.
  bool TakeResponse();
  bool HasRoom() const;
  bool IsOver();
  // Returns the tasks that the caller has not begun to the queue. The caller holds the mutex.
  void ReturnUnbegun();

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;
  void Drain(CallEnd why) override;
  void Recheck() override;

  StreamGate gate_;  // Admit and Renew need mutex_
  grpc::CallbackServerContext* const context_ = gate_.context();
  const uint64_t observed_ = gate_.lamport();  // the caller's Lamport time
  std::shared_ptr<ConsumeCall> until_done_;    // gRPC's reference

  grpc::ByteBuffer bytes_;
  v1::ConsumeRequest in_;    // used by one read at a time, until the next StartRead
  v1::ConsumeResponse out_;  // used by one write at a time, until the next StartWrite

  std::mutex mutex_;                 // guards everything below
  Backend* node_ = nullptr;          // from the first message on
  storage::v1::LeaseCommand lease_;  // without its limits; has no queue before the first message
  WorkerRegistry::Visit visit_;
  bool return_unbegun_ = false;
  uint64_t credit_ = 0;
  bool bytes_limited_ = false;
  int64_t bytes_left_ = 0;
  std::optional<WorkerSlots> slots_;  // with a concurrency, instead of credit
  bool no_more_tasks_ = false;

  bool leasing_ = false;
  bool paused_ = false;
  std::weak_ptr<PacedDequeue> dequeue_;     // while leasing_
  v1::ConsumeResponse tasks_;               // tasks to send next
  connections::Share tasks_share_;          // of those
  connections::Share out_share_;            // of the tasks in out_
  std::deque<storage::v1::Lease> unbegun_;  // leases to return when the call ends, in the order of delivery
  uint64_t begun_ = 0;                      // tasks delivered before those; only counted with return_unbegun
  uint64_t sent_ = 0;                       // all tasks sent
  uint64_t begun_told_ = 0;                 // in the last response

  std::deque<Update> updates_;  // in the order in which they arrived
  uint64_t first_update_ = 0;   // the number of updates_.front()
  size_t updated_leases_ = 0;   // leases in them

  bool reading_ = false;
  bool writing_ = false;
  bool read_ended_ = false;  // the client closed its side
  bool ending_ = false;      // take no more messages and tasks
  bool broken_ = false;      // no more answers: the call was cancelled, or the connection is lost
  bool finished_ = false;
  grpc::Status end_;  // sent when the call ends
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_CONSUME_CALL_H_
