// One HTTP request for a method that needs no gRPC; see shared/requests/direct_methods.h.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_DIRECT_CALL_H_
#define FILA_SERVER_FRONTEND_HTTP_API_DIRECT_CALL_H_

#include <memory>

#include "server/frontend/http/api/call.h"

namespace fila::rest {

// The call is completed even if its client leaves. Deletes itself.
class DirectCall {
 public:
  DirectCall(CallEnv* env, MessagePtr request, MessagePtr response, PayloadForm form,
             std::shared_ptr<http::Reply> reply)
      : env_(*env),
        request_(std::move(request)),
        response_(std::move(response)),
        form_(form),
        reply_(std::move(reply)) {}

  void Start(const api::DirectMethod& method, const api::HttpCaller& from);

 private:
  void OnDone(const grpc::Status& status, const api::LeaderHint& leader);
  void End(http::Response response);

  CallEnv& env_;
  const MessagePtr request_;
  const MessagePtr response_;
  const PayloadForm form_;
  const std::shared_ptr<http::Reply> reply_;
  Stamp stamp_;
  connections::Share share_;  // of the response
};

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_DIRECT_CALL_H_
