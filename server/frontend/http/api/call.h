// One HTTP request on its way through gRPC.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_CALL_H_
#define FILA_SERVER_FRONTEND_HTTP_API_CALL_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "grpcpp/client_context.h"
#include "grpcpp/generic/generic_stub.h"
#include "server/frontend/http/api/translation.h"
#include "server/frontend/http/server/message.h"
#include "server/frontend/shared/connections/quota.h"
#include "server/frontend/shared/requests/direct_methods.h"

namespace fila::rest {

// What calls need from their API. Outlives them.
struct CallEnv {
  grpc::GenericStub stub;
  grpc::CompletionQueue queue;
  size_t waiting_max;           // see RestApi::Make
  std::function<void()> begun;  // called first for each call...
  std::function<void()> ended;  // ...and last
  std::atomic<size_t> waiting{0};
  // Responses that count in the budget for answers become JSON here. So no call waits behind a much larger one, and
  // the threads of `queue` are free to count a response as soon as the service lets go of it.
  connections::Quota medium_answers{"http_medium"};
  connections::Quota large_answers{"http_large"};

  // Takes the share for a response of this size. Returns where to convert it; null: it is small, and does not count.
  connections::Quota* CountAnswer(size_t bytes, connections::Share* share);
};

// The error of a call, with its details.
google::rpc::Status ToRpcStatus(const grpc::Status& status);

// A unary call, or one with a stream of responses, which become server-sent events. The steps follow each other, so
// each runs alone: start ──> write the request ──> read a response (──> pass it on ──> read …) ──> finish.
class Call : public std::enable_shared_from_this<Call> {
 public:
  // `reply` null: nobody waits for the answer.
  Call(CallEnv* env, const google::protobuf::MethodDescriptor& method, api::HttpCaller from,
       std::shared_ptr<http::Reply> reply)
      : env_(*env), method_(method), from_(std::move(from)), reply_(std::move(reply)) {}

  // The call lives until its last step.
  void Start(MessagePtr request, PayloadForm form = PayloadForm::kBase64);
  // The completion queue returns `this` after each step. `ok`: as gRPC defines it for that step.
  void Proceed(bool ok);

 private:
  enum class Step { kStart, kWrite, kRead, kFinish };

  // Counts the call if it asks to wait. If too many do, takes the wait out of the request, and returns false.
  bool AllowWait();
  void RefuseWait();
  // The client has left.
  void GiveUp();
  // Reads on, unless that has happened since the last response.
  void ReadOn();
  void Read();
  void Finish();
  void OnResponse();
  void End();
  void OnFinished();
  Stamp ReadStamp() const;
  // Returns a function that returns the leased tasks of a dequeue to their queue, because its answer was lost.
  std::function<void()> GiveBack() const;

  CallEnv& env_;
  const google::protobuf::MethodDescriptor& method_;
  const api::HttpCaller from_;
  const std::shared_ptr<http::Reply> reply_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  std::shared_ptr<Call> self_;
  Step step_ = Step::kStart;
  MessagePtr request_;  // null once it is sent, unless it is a dequeue
  grpc::ByteBuffer bytes_;
  connections::Share share_;                 // of the response
  connections::Quota* converter_ = nullptr;  // null: the response is small
  MessagePtr response_;
  grpc::Status status_;
  PayloadForm form_ = PayloadForm::kBase64;
  bool waits_ = false;        // it counts in CallEnv::waiting
  bool too_many_ = false;     // it may not wait
  bool drops_first_ = false;  // the first response only shows that the stream is open
  bool begun_ = false;        // a part of the answer was sent
  std::atomic<bool> given_up_{false};
  std::atomic<bool> passing_on_{false};  // a response is on its way to the client, and no step is in progress
};

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_CALL_H_
