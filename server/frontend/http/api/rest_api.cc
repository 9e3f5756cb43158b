#include "server/frontend/http/api/rest_api.h"

#include <pthread.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "common/text/cut_text.h"
#include "common/text/quoted.h"
#include "grpc/grpc.h"
#include "grpcpp/channel.h"
#include "server/frontend/http/api/call.h"
#include "server/frontend/http/api/direct_call.h"
#include "server/frontend/http/api/openapi.h"
#include "server/frontend/http/api/translation.h"
#include "server/frontend/shared/access/authorization.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/workers/worker_registry.h"
#include "server/security/refusal_log.h"

namespace fila::rest {
namespace {

// They convert between JSON and messages, so a large response does not hold up all others.
constexpr int kThreads = 2;
// Reading a body of this size takes about as long as waking another thread.
constexpr size_t kQuickBodyBytesMax = size_t{4} << 10;

// The calls stay in this process, so they need no socket. The threads of a default queue would poll all of gRPC's
// sockets, and wake for the traffic of its other callers.
grpc::CompletionQueue NonPollingQueue() {
  grpc_completion_queue_attributes attributes{};
  attributes.version = GRPC_CQ_CURRENT_VERSION;
  attributes.cq_completion_type = GRPC_CQ_NEXT;
  attributes.cq_polling_type = GRPC_CQ_NON_POLLING;
  const grpc_completion_queue_factory* const factory = grpc_completion_queue_factory_lookup(&attributes);
  return grpc::CompletionQueue(grpc_completion_queue_create(factory, &attributes, nullptr));
}

class GrpcRestApi final : public RestApi {
 public:
  GrpcRestApi(const std::shared_ptr<grpc::Channel>& channel, api::DirectMethods direct, const security::Access* access,
              size_t waiting_max)
      : direct_(std::move(direct)),
        access_(access),
        env_{.stub = grpc::GenericStub(channel),
             .queue = NonPollingQueue(),
             .waiting_max = waiting_max,
             .begun = [this] { OnBegun(); },
             .ended = [this] { OnEnded(); }} {
    for (int i = 0; i < kThreads; ++i) {
      threads_.emplace_back([this] {
        pthread_setname_np(pthread_self(), "http_api");
        void* call = nullptr;
        for (bool ok = false; env_.queue.Next(&call, &ok);) static_cast<Call*>(call)->Proceed(ok);
      });
    }
  }

  ~GrpcRestApi() override {
    std::unique_lock lock(mutex_);
    all_ended_.wait(lock, [this] { return calls_ == 0; });
    lock.unlock();
    env_.queue.Shutdown();
    for (std::thread& thread : threads_) thread.join();
  }

  http::Handlers handlers() override {
    return {{"/v1/", [this](http::Request request,
                            std::shared_ptr<http::Reply> reply) { Handle(std::move(request), std::move(reply)); }},
            {"/v1/openapi.json", http::Page([](const http::Request&) {
               return http::Response{.content_type = "application/json", .body = OpenApi()};
             })}};
  }

  // Checking a certificate is slow.
  bool IsQuick(const http::Request& request) const override {
    if (request.method != "POST" || request.body.size() > kQuickBodyBytesMax || !request.certificate.empty())
      return false;
    const Route* const route = FindRoute(request.method, request.path).route;
    return route != nullptr && direct_.contains(route->method);
  }

 private:
  void Handle(http::Request from, std::shared_ptr<http::Reply> reply) {
    // Before anything is parsed: a stranger should not make the node work.
    if (const auto refusal = Identify(from)) return reply->Send(ErrorResponse(api::ToRpcStatus(*refusal)));
    const Match match = FindRoute(from.method, from.path);
    if (match.route == nullptr) return reply->Send(NoRoute(match, from));
    PayloadForm form = PayloadForm::kBase64;
    absl::StatusOr<MessagePtr> request = ReadRequest(match, from.query, from.body, &form);
    if (!request.ok())
      return reply->Send(Invalid(grpc::StatusCode::INVALID_ARGUMENT, std::string(request.status().message())));
    if (!std::ranges::all_of(from.cluster, absl::ascii_isgraph)) {  // as for the token
      return reply->Send(Invalid(grpc::StatusCode::INVALID_ARGUMENT, "The header Fila-Cluster is not a cluster's id."));
    }
    api::HttpCaller caller;
    if (access_ != nullptr) caller = {std::move(from.authorization), std::move(from.certificate)};
    caller.address = std::move(from.address);
    caller.user_agent = CutText(from.user_agent, api::kWorkerTextBytesMax);
    caller.cluster = std::move(from.cluster);
    StartCall(*match.route, std::move(caller), *std::move(request), form, std::move(reply));
  }

  void StartCall(const Route& route, api::HttpCaller from, MessagePtr request, PayloadForm form,
                 std::shared_ptr<http::Reply> reply) {
    const google::protobuf::MethodDescriptor& method = MethodOf(route);
    const auto direct = direct_.find(route.method);
    if (direct == direct_.end() || request->ByteSizeLong() > api::kDirectRequestBytesMax) {
      return std::make_shared<Call>(&env_, method, std::move(from), std::move(reply))->Start(std::move(request), form);
    }
    auto* const call =
        new DirectCall(&env_, std::move(request), NewMessage(method.output_type()), form, std::move(reply));
    call->Start(direct->second, from);
  }

  api::Refusal Identify(const http::Request& from) const {
    if (access_ == nullptr) return std::nullopt;
    const auto caller = access_->Authenticate(http::ProofOf(from));
    if (!caller.ok()) {
      security::LogRefusedLogin("http", from.address, caller.status().message());
      return api::Unauthenticated(caller.status());
    }
    // gRPC ends the process if a header has anything else.
    const bool is_text = std::all_of(from.authorization.begin(), from.authorization.end(), absl::ascii_isprint);
    return is_text ? api::Refusal()
                   : api::Unauthenticated(absl::UnauthenticatedError("the token has unusual characters"));
  }

  static http::Response Invalid(grpc::StatusCode code, std::string message) {
    return ErrorResponse(api::ToRpcStatus({.code = code, .reason = "INVALID_REQUEST", .message = std::move(message)}));
  }

  static http::Response NoRoute(const Match& match, const http::Request& from) {
    if (match.verbs.empty())
      return Invalid(grpc::StatusCode::NOT_FOUND,
                     absl::StrCat("There is nothing at ", Quoted(from.path), "; /v1/openapi.json has all paths."));
    const std::string verbs = absl::StrReplaceAll(absl::StrJoin(match.verbs, ", "), {{"GET", "GET, HEAD"}});
    http::Response response =
        Invalid(grpc::StatusCode::UNIMPLEMENTED, absl::StrCat(Quoted(from.path), " takes ", verbs, "."));
    response.status = 405;
    response.headers.emplace_back("Allow", verbs);
    return response;
  }

  void OnBegun() {
    const std::lock_guard lock(mutex_);
    ++calls_;
  }

  void OnEnded() {
    const std::lock_guard lock(mutex_);
    if (--calls_ == 0) all_ended_.notify_all();
  }

  const api::DirectMethods direct_;
  const security::Access* const access_;
  CallEnv env_;
  std::vector<std::thread> threads_;
  std::mutex mutex_;
  std::condition_variable all_ended_;
  size_t calls_ = 0;  // guarded by mutex_
};

}  // namespace

std::unique_ptr<RestApi> RestApi::Make(std::shared_ptr<grpc::Channel> channel, api::DirectMethods direct,
                                       const security::Access* access, size_t waiting_max) {
  return std::make_unique<GrpcRestApi>(channel, std::move(direct), access, waiting_max);
}

}  // namespace fila::rest
