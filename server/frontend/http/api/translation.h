// Translates between HTTP with JSON and the messages of the gRPC methods, by protobuf's JSON rules. Pure.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_TRANSLATION_H_
#define FILA_SERVER_FRONTEND_HTTP_API_TRANSLATION_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "google/protobuf/message.h"
#include "google/rpc/status.pb.h"
#include "server/frontend/http/api/json_answer.h"
#include "server/frontend/http/api/routes.h"
#include "server/frontend/http/server/message.h"

namespace fila::rest {

using MessagePtr = std::unique_ptr<google::protobuf::Message>;

const google::protobuf::MethodDescriptor& MethodOf(const Route& route);

// An empty message of this type.
MessagePtr NewMessage(const google::protobuf::Descriptor* type);

// Reads the fields from the body, the query and the path. INVALID_ARGUMENT: the message names the field, but not its
// value, which can be a secret. Sets `form` if the query asks for one.
absl::StatusOr<MessagePtr> ReadRequest(const Match& match, std::string_view query, const std::string& body,
                                       PayloadForm* form = nullptr);

// A successful answer. `share` is its room in the budget for answers, or null.
http::Response JsonResponse(const google::protobuf::Message& message, PayloadForm form, connections::Share share);

// What a node tells each caller.
struct Stamp {
  std::string cluster;  // empty: it belongs to none
  std::string epoch;    // empty: it knows no leader
};

// Adds the headers that name the cluster and its leader.
http::Response Stamped(const Stamp& stamp, http::Response response);

// The HTTP status for a gRPC status code.
int HttpStatus(int code);

// The error as JSON, with Retry-After if it says when a retry helps.
http::Response ErrorResponse(const google::rpc::Status& error);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_TRANSLATION_H_
