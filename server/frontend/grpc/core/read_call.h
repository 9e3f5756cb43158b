// A call that reads the local state, and may then change what it found.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_READ_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_READ_CALL_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "fila/v1/admin.pb.h"
#include "server/frontend/grpc/core/call.h"
#include "server/frontend/shared/connections/answer_budget.h"

namespace fila::api {

// Reads on the thread for blocking reads. A linearizable read asks the leader first. Deletes itself.
class ReadCall final : public grpc::ServerUnaryReactor, public OutcomeSink {
 public:
  // Fills in the response. Or sets *command, which is then appended to the log; the status does not matter then.
  using Read = std::function<grpc::Status(std::string* command)>;
  // Fills in the response with the command's result.
  using Reply = std::function<grpc::Status(storage::v1::CommandResult&& result)>;

  static grpc::ServerUnaryReactor* Start(const Arrival& arrival, v1::ReadConsistency consistency, Read read,
                                         Reply reply = nullptr);

  // A local read that is also answered by a node without data.
  static grpc::ServerUnaryReactor* StartDiagnosis(const Arrival& arrival, Read read);

  // For a response that can be large. If the budget for answers has no room, `read` runs again later. `more` is as
  // below.
  template <typename Response>
  static grpc::ServerUnaryReactor* StartView(const Arrival& arrival, v1::ReadConsistency consistency,
                                             Response* response, Read read, std::function<bool()> more = nullptr) {
    auto* call = new ReadCall(arrival, std::move(read), nullptr);
    call->more_ = std::move(more);
    call->size_ = [response] { return response->ByteSizeLong(); };
    call->drop_ = [response] { *response = Response(); };
    return call->Begin(arrival, consistency);
  }

  // For a small response that takes many reads. `read` runs again while `more` says so; other calls read in between.
  static grpc::ServerUnaryReactor* StartInPages(const Arrival& arrival, v1::ReadConsistency consistency, Read read,
                                                std::function<bool()> more);

  // For commands that copy up to kAnswerBytesMax of payloads each. They take turns in the budget for answers.
  // After each result, `next` turns the command into the following one, or clears it.
  using Next = std::function<void(const storage::v1::CommandResult& result, std::string* command)>;
  static grpc::ServerUnaryReactor* StartInParts(const Arrival& arrival, Read read, Reply reply, Next next);

 private:
  ReadCall(const Arrival& arrival, Read read, Reply reply)
      : env_(arrival.env),
        context_(arrival.context),
        read_(std::move(read)),
        reply_(std::move(reply)),
        observed_(arrival.lamport) {}

  enum Step : uint64_t { kReading, kChanging };

  ReadCall* Begin(const Arrival& arrival, v1::ReadConsistency consistency);
  After OnOutcome(uint64_t slot, CallOutcome&& outcome) override;
  void PostRead(uint64_t lamport);
  void ReadNow(uint64_t lamport);
  void EndView(uint64_t lamport);
  void OnChanged(CallOutcome&& outcome);
  void SubmitInTurn(uint64_t lamport);
  void Submit(uint64_t lamport);
  void End(const grpc::Status& status, uint64_t lamport);
  void OnDone() override { delete this; }

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  const Read read_;
  const Reply reply_;
  const uint64_t observed_;       // the caller's Lamport time
  std::function<size_t()> size_;  // of a view's response
  std::function<void()> drop_;    // frees it
  std::function<bool()> more_;
  bool needs_data_ = true;
  Next next_;
  std::string command_;
  bool partly_done_ = false;
  connections::Share share_;
};

// The error for a failed read: the queue does not exist, this node's store failed, or the view broke off.
grpc::Status ReadError(const absl::Status& status, const std::string& queue);
// Returns what `read` returns, or that error if it throws or breaks an invariant.
grpc::Status ReadOrFail(const std::function<grpc::Status()>& read);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_READ_CALL_H_
