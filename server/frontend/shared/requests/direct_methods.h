// How the HTTP API calls the methods that are one command, without gRPC in between. That would cost more than the rest
// of a small call. These calls pass the same entry, and get the same answers.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_DIRECT_METHODS_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_DIRECT_METHODS_H_

#include <cstddef>
#include <functional>
#include <map>
#include <string>

#include "google/protobuf/message.h"
#include "server/frontend/shared/requests/backend.h"

namespace grpc {
class Status;
}

namespace fila::api {

// Larger requests go through gRPC, which counts their values and lets them in by turns.
inline constexpr size_t kDirectRequestBytesMax = size_t{16} << 10;

// The caller of an HTTP request.
struct HttpCaller {
  std::string authorization;
  std::string certificate;
  std::string address;
  std::string user_agent = {};
  std::string cluster = {};  // the one that it means, in visible ASCII; empty: any
};

// Called once, on any thread, also before the method returns. Must not block.
using DirectDone = std::function<void(const grpc::Status&, const LeaderHint&)>;

// Thread-safe, and never blocks. The messages have the method's types, and live until `done` is called.
using DirectMethod = std::function<void(const HttpCaller&, const google::protobuf::Message& request,
                                        google::protobuf::Message* response, DirectDone done)>;

// By full name, such as "fila.v1.QueueService.Ack".
using DirectMethods = std::map<std::string, DirectMethod, std::less<>>;

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_DIRECT_METHODS_H_
