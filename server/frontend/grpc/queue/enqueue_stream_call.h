// An EnqueueStream call. It passes messages to the node without waiting for the answers to earlier ones. Where it can,
// it makes one command of several messages (enqueue_bundle.h), and answers several with one response.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_ENQUEUE_STREAM_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_ENQUEUE_STREAM_CALL_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "fila/v1/queue.pb.h"
#include "server/frontend/grpc/core/stream_gate.h"
#include "server/frontend/grpc/queue/enqueue_bundle.h"
#include "server/frontend/shared/requests/enqueue_plan.h"

namespace fila::api {

// At most kStreamMessagesMax messages, or kStreamBytesMax bytes, can wait for their answers to be written. Beyond that,
// it stops reading. So a client that doesn't read its answers is not read from either.
//
// Threads: gRPC calls OnReadDone, OnWriteDone and OnCancel. The replier calls OnOutcome, OnFlush and OnBundleDue. A
// large message is taken on the thread for large enqueues. Any thread can call Drain. Each changes the state under the
// mutex, then calls Advance for the next steps. The object lives until gRPC has finished with it and all outcomes have
// arrived.
class EnqueueStreamCall final : public grpc::ServerBidiReactor<grpc::ByteBuffer, v1::EnqueueStreamResponse>,
                                public OutcomeSink,
                                public Drainable {
 public:
  static EnqueueStreamCall* Start(StreamGate gate);

 private:
  // For answers per task. Most messages don't need it.
  struct Detail {
    EnqueuePlan plan;  // without its command
    std::vector<v1::EnqueueStreamResult> results;
  };
  // A message that was read but is not confirmed yet.
  struct Slot {
    uint64_t sequence = 0;
    uint32_t tasks = 0;
    size_t bytes = 0;
    uint32_t messages = 0;  // in the command that begins with this one
    bool answered = false;
    TaskGroups groups = {};
    std::unique_ptr<Detail> detail = nullptr;
    connections::Share turn = nullptr;  // until it is answered
  };

  explicit EnqueueStreamCall(StreamGate gate) : gate_(std::move(gate)) {}
  ~EnqueueStreamCall() = default;

  void Begin();
  // Reads the first message, or one after a large one, when LargeEnqueues allows it.
  void ReadInTurn();
  Refusal CheckSequence();
  // Checks the caller's permission to enqueue to the queue, and sets `*node` if it has that.
  Refusal Admit(std::string_view queue, Backend** node);
  // Parses the message, checks it, and submits it.
  void Take(absl::Duration remaining, const Refusal& overloaded, connections::Share turn);
  // `node` can be null if the message is denied.
  void Submit(Backend* node, EnqueuePlan plan, const Refusal& denied, absl::Duration remaining,
              connections::Share turn);
  void Bundle(Backend* node, EnqueueBundle::Message message, absl::Duration remaining);
  void OnBundleDue(EnqueueBundle::Time due);
  void SubmitOrWait(std::unique_lock<std::mutex> submitting, EnqueueBundle::Time now);
  // The caller holds submitting_, and not mutex_.
  void SubmitBundle();
  absl::Duration Remaining() const;
  void Refuse(const Error& error);
  // `first`: the position of the message's first task in its command.
  void Answer(Slot* slot, const CallOutcome& outcome, uint32_t first);
  void AddResults(Slot* slot, const storage::v1::EnqueueOutcome& outcome, uint32_t first);
  void AddFailures(const Error& error, Slot* slot) const;
  static void AddResult(Slot* slot, uint32_t position, v1::EnqueueResult result);

  // Takes all steps that are possible now: reads the next message, writes answers, finishes the call.
  void Advance();
  bool HasRoom() const { return slots_.size() < kStreamMessagesMax && slot_bytes_ < kStreamBytesMax; }
  bool TakeAnswered();

  After OnOutcome(uint64_t slot, CallOutcome&& outcome) override;
  void OnFlush() override;
  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;
  void Drain(CallEnd why) override;
  void Recheck() override;
  void Unref();

  StreamGate gate_;  // Admit and Renew need mutex_
  grpc::CallbackServerContext* const context_ = gate_.context();
  const std::string peer_ = PeerOf(*context_);
  const uint64_t observed_ = gate_.lamport();  // the caller's Lamport time
  std::atomic<uint64_t> refs_{1};  // one for gRPC, one per expected outcome, one each for a flush, turn or timer

  // Used by one read at a time, until the next StartRead.
  std::optional<LargeEnqueues::Upload> upload_;  // empty: the read did not ask
  bool was_large_ = false;
  grpc::ByteBuffer bytes_;
  v1::EnqueueStreamRequest in_;
  std::optional<uint64_t> last_sequence_;
  TaskIds task_ids_ = TaskIds::kDrop;  // kKeep if the client set per_task

  // Used only on the replier's thread.
  bool flush_asked_ = false;

  // Used by one write at a time, until the next StartWrite.
  v1::EnqueueStreamResponse out_;

  std::mutex submitting_;  // keeps the commands in order, and guards the next three; taken before mutex_
  Backend* bundle_node_ = nullptr;
  EnqueueBundle::Time bundle_deadline_;
  bool timer_set_ = false;

  std::mutex mutex_;  // guards everything below
  EnqueueBundle bundle_;
  std::set<std::string> warned_;  // reasons
  std::deque<Slot> slots_;        // in the order in which the messages arrived
  uint64_t first_slot_ = 0;       // the number of slots_.front()
  size_t slot_bytes_ = 0;
  bool reading_ = false;
  bool writing_ = false;
  bool read_ended_ = false;  // no more messages: the client closed its side, or a message was refused
  bool draining_ = false;    // also no more messages, but a read can be in progress: the server or the call is ending
  bool broken_ = false;      // no more answers: the call was cancelled, or the connection is lost
  bool finished_ = false;
  grpc::Status end_;  // sent once all messages are answered
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_ENQUEUE_STREAM_CALL_H_
