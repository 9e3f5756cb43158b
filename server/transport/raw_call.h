// Anyone who can connect can call the services for nodes, and gRPC would parse a request before its caller is checked.
// So these services take bytes, and parse them within the limits for any client.
#ifndef FILA_SERVER_TRANSPORT_RAW_CALL_H_
#define FILA_SERVER_TRANSPORT_RAW_CALL_H_

#include <grpcpp/grpcpp.h>

#include <tuple>

#include "grpcpp/impl/codegen/proto_utils.h"
#include "server/frontend/shared/connections/request_parser.h"

namespace fila::transport {

// Copying a ByteBuffer copies no bytes.
inline grpc::Status ParseUnchecked(grpc::ByteBuffer bytes, google::protobuf::Message* request) {
  if (!connections::ParseRequest(&bytes, request)) return grpc::Status::OK;
  return {grpc::StatusCode::INVALID_ARGUMENT, "no node sends such a request"};
}

inline grpc::ByteBuffer BytesOf(const google::protobuf::Message& message) {
  grpc::ByteBuffer bytes;
  bool owned = false;
  std::ignore = grpc::SerializationTraits<google::protobuf::Message>::Serialize(message, &bytes, &owned);
  return bytes;
}

// Finishes a unary call with what `answer(request, &response)` returns.
template <typename Request, typename Response, typename Answer>
grpc::ServerUnaryReactor* AnswerRawCall(grpc::CallbackServerContext* context, const grpc::ByteBuffer& in,
                                        grpc::ByteBuffer* out, const Answer& answer) {
  Request request;
  Response response;
  grpc::Status status = ParseUnchecked(in, &request);
  if (status.ok()) status = answer(request, &response);
  *out = BytesOf(response);
  grpc::ServerUnaryReactor* const call = context->DefaultReactor();
  call->Finish(status);
  return call;
}

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_RAW_CALL_H_
