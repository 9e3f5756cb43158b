// The API for programs without gRPC: JSON over HTTP. It calls the node's own gRPC services, so permissions, limits and
// errors are the same.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_REST_API_H_
#define FILA_SERVER_FRONTEND_HTTP_API_REST_API_H_

#include <cstddef>
#include <memory>

#include "server/frontend/http/server/message.h"
#include "server/frontend/shared/requests/direct_methods.h"
#include "server/security/access.h"

namespace grpc {
class Channel;
}

namespace fila::rest {

// Thread-safe.
class RestApi {
 public:
  // `channel` leads to the gRPC services in this process, and `direct` to some of their methods without gRPC. `access`
  // null: everybody has all permissions.
  //
  // `waiting_max` calls can wait for tasks, sets or events at the same time, so that they leave connections for others.
  // Further ones get what is ready, or else an error.
  static std::unique_ptr<RestApi> Make(std::shared_ptr<grpc::Channel> channel, api::DirectMethods direct,
                                       const security::Access* access, size_t waiting_max);

  // Cancels all calls and waits for them. No handler can be running.
  virtual ~RestApi() = default;

  // Everything below "/v1/". The API outlives the HTTP server's Shutdown.
  virtual http::Handlers handlers() = 0;
  // See http::IsQuick.
  virtual bool IsQuick(const http::Request& request) const = 0;
};

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_REST_API_H_
