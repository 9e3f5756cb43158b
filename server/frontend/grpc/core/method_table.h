// A gRPC service whose methods are added one by one, instead of being generated.
//
// This is the only code that uses grpc::internal (ADR 24). It does what gRPC's generated services do, so compare it
// with those when a new version of gRPC breaks it.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_METHOD_TABLE_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_METHOD_TABLE_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "grpcpp/impl/codegen/proto_utils.h"
#include "grpcpp/impl/codegen/server_callback_handlers.h"
#include "grpcpp/impl/service_type.h"
#include "server/frontend/grpc/core/large_enqueues.h"
#include "server/frontend/shared/connections/request_parser.h"

namespace fila::api {

// A request as a handler gets it. Use the message only if there is no problem.
template <typename Message>
struct Received {
  Message message;
  std::optional<connections::Unparsed> problem;
};

// What is left of a request for which the node had no room.
template <typename Message>
struct Dropped {
  size_t bytes = 0;
  std::optional<connections::Unparsed> problem;
};

}  // namespace fila::api

// Never fails, so that the handler can tell its caller what is wrong. gRPC would only say UNIMPLEMENTED.
template <typename Message>
class grpc::SerializationTraits<fila::api::Received<Message>, void> {
 public:
  static Status Deserialize(ByteBuffer* bytes, fila::api::Received<Message>* request) {
    request->problem = fila::connections::ParseRequest(bytes, &request->message);
    return Status::OK;
  }
};

template <typename Message>
class grpc::SerializationTraits<fila::api::Dropped<Message>, void> {
 public:
  static Status Deserialize(ByteBuffer* bytes, fila::api::Dropped<Message>* request) {
    *request = {.bytes = bytes->Length(), .problem = fila::connections::CountRequest(bytes, *Message::descriptor())};
    bytes->Clear();
    return Status::OK;
  }
};

namespace fila::api {

// Add all methods before the server starts.
class MethodTable : public grpc::Service {
 protected:
  using Context = grpc::CallbackServerContext;
  template <typename Request, typename Response>
  using UnaryHandler = std::function<grpc::ServerUnaryReactor*(Context*, const Received<Request>*, Response*)>;
  template <typename Request>
  using DropHandler = std::function<grpc::ServerUnaryReactor*(Context*, const Dropped<Request>*, grpc::ByteBuffer*)>;

  // `name` is the service's full name.
  explicit MethodTable(std::string name) : name_(std::move(name)) {}

  const std::string& name() const { return name_; }

  template <typename Request, typename Response>
  void AddUnary(const char* method, UnaryHandler<Request, Response> handler) {
    Add(method, Kind::NORMAL_RPC, UnaryOf(std::move(handler)));
  }

  // Large requests wait before they are read, and again before they are parsed. `refusal` gets the calls that find no
  // room. gRPC takes the method for a stream, which is the same on the wire, and so leaves the reading to us.
  template <typename Request, typename Response>
  void AddUnaryInTurns(const char* method, UnaryHandler<Request, Response> handler, LargeEnqueues* turns,
                       DropHandler<Request> refusal) {
    Add(method, Kind::BIDI_STREAMING, InTurns(turns, UnaryOf(std::move(handler)), UnaryOf(std::move(refusal))));
  }

  template <typename Request, typename Response>
  void AddServerStream(const char* method,
                       std::function<grpc::ServerWriteReactor<Response>*(Context*, const Received<Request>*)> handler) {
    Add(method, Kind::SERVER_STREAMING,
        std::make_unique<grpc::internal::CallbackServerStreamingHandler<Received<Request>, Response>>(
            std::move(handler)));
  }

  // The stream reads bytes, and passes them to ParseRequest when it is ready for them.
  template <typename Response>
  void AddBidiStream(const char* method,
                     std::function<grpc::ServerBidiReactor<grpc::ByteBuffer, Response>*(Context*)> handler) {
    Add(method, Kind::BIDI_STREAMING,
        std::make_unique<grpc::internal::CallbackBidiHandler<grpc::ByteBuffer, Response>>(std::move(handler)));
  }

 private:
  using Kind = grpc::internal::RpcMethod::RpcType;
  using Handler = std::unique_ptr<grpc::internal::MethodHandler>;

  template <typename Request, typename Response>
  static Handler UnaryOf(std::function<grpc::ServerUnaryReactor*(Context*, const Request*, Response*)> handler) {
    return std::make_unique<grpc::internal::CallbackUnaryHandler<Request, Response>>(std::move(handler));
  }
  static Handler InTurns(LargeEnqueues* turns, Handler handler, Handler refusal);
  void Add(const char* method, Kind kind, Handler handler);

  const std::string name_;
  std::deque<std::string> paths_;  // of the methods; gRPC points to them
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_METHOD_TABLE_H_
