#include "server/api/method_table.h"

#include "absl/strings/str_cat.h"
#include "grpc/byte_buffer.h"
#include "server/api/call.h"

namespace fila::api {
namespace {

using grpc::internal::MethodHandler;

// gRPC calls Deserialize, then RunHandler. A large request goes from one to the other as bytes, without handler data.
class HandlerInTurns final : public MethodHandler {
 public:
  HandlerInTurns(connections::Quota* turns, std::unique_ptr<MethodHandler> handler,
                 std::unique_ptr<MethodHandler> refusal)
      : turns_(turns), handler_(std::move(handler)), refusal_(std::move(refusal)) {}

  void* Deserialize(grpc_call* call, grpc_byte_buffer* bytes, grpc::Status* status, void** handler_data) override {
    *handler_data = nullptr;
    if (bytes != nullptr && grpc_byte_buffer_length(bytes) > kLargeEnqueueBytes) return bytes;
    return handler_->Deserialize(call, bytes, status, handler_data);
  }

  // A request without room to wait is dropped at once, but refused only when it is its turn: a caller that is refused
  // sooner only uploads the same again.
  void RunHandler(const HandlerParameter& call) override {
    if (call.internal_data != nullptr) return handler_->RunHandler(call);
    auto* bytes = static_cast<grpc_byte_buffer*>(call.request);
    if (turns_->waiting_bytes() >= kWaitingEnqueueBytesMax) grpc_byte_buffer_destroy(std::exchange(bytes, nullptr));
    const size_t size = bytes == nullptr ? 0 : grpc_byte_buffer_length(bytes);
    const absl::Duration remaining = UntilDeadline(*call.server_context) - kWaitMargin;
    const auto go = [this, call, bytes](connections::Share turn) {
      if (bytes == nullptr || turn == nullptr) return Start(refusal_.get(), call, bytes, call.call_requester);
      Start(handler_.get(), call, bytes, [turn = std::move(turn), end = call.call_requester]() mutable {
        turn = nullptr;  // first, because the server may be gone afterwards
        end();
      });
    };
    turns_->Await(size, go, std::min(remaining, kTurnPatience));
  }

 private:
  // Takes over `bytes`. `end` runs when the call is over.
  static void Start(MethodHandler* handler, const HandlerParameter& call, grpc_byte_buffer* bytes,
                    std::function<void()> end) {
    grpc::Status status;
    void* data = nullptr;
    void* request = handler->Deserialize(call.call->call(), bytes, &status, &data);
    handler->RunHandler({call.call, call.server_context, request, status, data, std::move(end)});
  }

  connections::Quota* const turns_;
  const std::unique_ptr<MethodHandler> handler_;
  const std::unique_ptr<MethodHandler> refusal_;
};

}  // namespace

MethodTable::Handler MethodTable::InTurns(connections::Quota* turns, Handler handler, Handler refusal) {
  return std::make_unique<HandlerInTurns>(turns, std::move(handler), std::move(refusal));
}

void MethodTable::Add(const char* method, Kind kind, Handler handler) {
  const std::string& path = paths_.emplace_back(absl::StrCat("/", name_, "/", method));
  AddMethod(new grpc::internal::RpcServiceMethod(path.c_str(), kind, nullptr));
  MarkMethodCallback(static_cast<int>(paths_.size()) - 1, handler.release());
}

}  // namespace fila::api
