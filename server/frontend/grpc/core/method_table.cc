#include "server/frontend/grpc/core/method_table.h"

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "grpc/byte_buffer.h"
#include "grpc/grpc.h"
#include "grpcpp/completion_queue.h"
#include "server/frontend/grpc/core/call.h"

namespace fila::api {
namespace {

using grpc::internal::MethodHandler;

// Null if this version of gRPC does not tell.
template <typename Call>
grpc_completion_queue* QueueOf(const Call& call) {
  if constexpr (requires { call.cq()->cq(); }) return call.cq() == nullptr ? nullptr : call.cq()->cq();
  return nullptr;
}

// Reads the one request of a call, and deletes itself.
class RequestRead final : public grpc_completion_queue_functor {
 public:
  // It takes over the bytes, which are null if there was no request.
  using Done = std::function<void(grpc_byte_buffer*)>;

  static void Start(const grpc::internal::Call& call, Done done) {
    auto* const read = new RequestRead(std::move(done));
    grpc_op receive{};
    receive.op = GRPC_OP_RECV_MESSAGE;
    receive.data.recv_message.recv_message = &read->bytes_;
    // A small request is usually here already. Then its completion stays on this thread, and wakes no other.
    // Only one level deep, because the end of a read can start the next.
    thread_local bool completing = false;
    grpc_completion_queue* const queue = completing ? nullptr : QueueOf(call);
    if (queue != nullptr) grpc_completion_queue_thread_local_cache_init(queue);
    const grpc_call_error error =
        grpc_call_start_batch(call.call(), &receive, 1, static_cast<grpc_completion_queue_functor*>(read), nullptr);
    FILA_INVARIANT(error == GRPC_CALL_OK, "nothing else reads from the call");
    void* tag = nullptr;
    int ok = 0;
    if (queue == nullptr || grpc_completion_queue_thread_local_cache_flush(queue, &tag, &ok) == 0) return;
    auto* const completed = static_cast<grpc_completion_queue_functor*>(tag);  // it can be another call's
    completing = true;
    completed->functor_run(completed, ok);
    completing = false;
  }

 private:
  explicit RequestRead(Done done) : grpc_completion_queue_functor{}, done_(std::move(done)) {
    functor_run = [](grpc_completion_queue_functor* self, int /*ok*/) {
      const std::unique_ptr<RequestRead> read(static_cast<RequestRead*>(self));
      read->done_(read->bytes_);
    };
  }

  const Done done_;
  grpc_byte_buffer* bytes_ = nullptr;
};

// Reads the request when LargeEnqueues allows it, and then does what gRPC does for a unary method.
class HandlerInTurns final : public MethodHandler {
 public:
  HandlerInTurns(LargeEnqueues* turns, std::unique_ptr<MethodHandler> handler, std::unique_ptr<MethodHandler> refusal)
      : turns_(turns), handler_(std::move(handler)), refusal_(std::move(refusal)) {}

  void RunHandler(const HandlerParameter& call) override {
    turns_->Admit(PeerOf(*call.server_context), LargeEnqueues::Kind::kUnary, UntilDeadline(*call.server_context),
                  [this, call](LargeEnqueues::Upload upload) {
                    RequestRead::Start(*call.call,
                                       [this, call, upload = std::move(upload)](grpc_byte_buffer* bytes) mutable {
                                         OnRead(call, std::move(upload), bytes);
                                       });
                  });
  }

 private:
  // A request without room to wait is dropped at once, but refused only when it is its turn: a caller that is refused
  // sooner only uploads the same again.
  void OnRead(const HandlerParameter& call, LargeEnqueues::Upload upload, grpc_byte_buffer* bytes) {
    const size_t size = bytes == nullptr ? 0 : grpc_byte_buffer_length(bytes);
    const connections::Share room = turns_->Arrived(std::move(upload), size);
    if (size <= kLargeEnqueueBytes) return handler_->RunHandler(Prepare(handler_.get(), call, bytes));
    const absl::Duration remaining = UntilDeadline(*call.server_context) - kWaitMargin;
    if (room == nullptr) {
      return turns_->AwaitTurn(0, remaining, [this, dropped = Prepare(refusal_.get(), call, bytes)](const auto&) {
        refusal_->RunHandler(dropped);
      });
    }
    turns_->AwaitTurn(size, remaining, [this, call, bytes, room](connections::Share turn) {
      if (turn == nullptr) return refusal_->RunHandler(Prepare(refusal_.get(), call, bytes));
      handler_->RunHandler(Prepare(handler_.get(), call, bytes, std::move(turn)));
    });
  }

  // Takes over `bytes`, and keeps `turn` until the call is over. Pass the result to the same handler's RunHandler.
  static HandlerParameter Prepare(MethodHandler* handler, const HandlerParameter& call, grpc_byte_buffer* bytes,
                                  connections::Share turn = nullptr) {
    grpc::Status status;
    void* data = nullptr;
    void* request = handler->Deserialize(call.call->call(), bytes, &status, &data);
    std::function<void()> end = call.call_requester;
    if (turn != nullptr) end = [turn = std::move(turn), end = std::move(end)] { end(); };
    return {call.call, call.server_context, request, status, data, std::move(end)};
  }

  LargeEnqueues* const turns_;
  const std::unique_ptr<MethodHandler> handler_;
  const std::unique_ptr<MethodHandler> refusal_;
};

}  // namespace

MethodTable::Handler MethodTable::InTurns(LargeEnqueues* turns, Handler handler, Handler refusal) {
  return std::make_unique<HandlerInTurns>(turns, std::move(handler), std::move(refusal));
}

void MethodTable::Add(const char* method, Kind kind, Handler handler) {
  const std::string& path = paths_.emplace_back(absl::StrCat("/", name_, "/", method));
  AddMethod(new grpc::internal::RpcServiceMethod(path.c_str(), kind, nullptr));
  MarkMethodCallback(static_cast<int>(paths_.size()) - 1, handler.release());
}

}  // namespace fila::api
