#include "server/frontend/grpc/health_service.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>

#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/limits.h"
#include "server/security/credentials.h"

namespace fila::api {
namespace {

constexpr std::string_view kLeaderService = "fila.leader";
constexpr std::string_view kNodeServices[] = {"",
                                              "fila.v1.QueueService",
                                              "fila.v1.AdminService",
                                              "fila.v1.ScheduleService",
                                              "fila.v1.SetService",
                                              "fila.v1.WorkerService",
                                              "fila.v1.BroadcastService",
                                              "fila.v1.ClusterService"};

}  // namespace

// One Watch call. Writes the current status whenever it differs from the last one sent.
class HealthService::Watcher final : public grpc::ServerWriteReactor<Response> {
 public:
  Watcher(HealthService* service, Subject subject, const security::CertificateText& certificate)
      : service_(service), subject_(subject), leaf_(certificate.leaf), chain_(certificate.chain) {}

  Subject subject() const { return subject_; }
  // The certificate of the connection.
  security::CertificateText certificate() const { return {.leaf = leaf_, .chain = chain_}; }

  // Call these on any thread, while the watcher is in the service's set.
  void SetStatus(ServingStatus status) {
    std::lock_guard lock(mutex_);
    wanted_ = status;
    Advance();
  }
  void End(const grpc::Status& status) {
    std::lock_guard lock(mutex_);
    if (!end_) end_ = status;
    Advance();
  }

 private:
  void Advance() {
    if (writing_ || finished_) return;
    if (wanted_ != sent_ && !broken_) {
      sent_ = wanted_;
      response_.set_status(*sent_);
      writing_ = true;
      StartWrite(&response_);
    } else if (end_) {
      finished_ = true;
      Finish(*end_);
    }
  }

  void OnWriteDone(bool ok) override {
    std::lock_guard lock(mutex_);
    writing_ = false;
    if (!ok) Break();
    Advance();
  }
  void OnCancel() override {
    std::lock_guard lock(mutex_);
    Break();
    Advance();
  }
  void Break() {
    broken_ = true;
    if (!end_) end_ = grpc::Status::CANCELLED;
  }
  void OnDone() override {
    {
      std::lock_guard lock(service_->mutex_);
      service_->watchers_.erase(this);
    }
    delete this;
  }

  HealthService* const service_;
  const Subject subject_;
  const std::string leaf_;
  const std::string chain_;
  Response response_;

  std::mutex mutex_;  // locked after the service's mutex
  std::optional<ServingStatus> wanted_;
  std::optional<ServingStatus> sent_;
  std::optional<grpc::Status> end_;
  bool writing_ = false;
  bool broken_ = false;
  bool finished_ = false;
};

HealthService::HealthService(ApiEnv* env) : MethodTable(grpc::health::v1::Health::service_full_name()), env_(env) {
  AddUnary<Request, Response>("Check", std::bind_front(&HealthService::Check, this));
  AddServerStream<Request, Response>("Watch", std::bind_front(&HealthService::Watch, this));
  serving_ = env->backend->ready();
  leading_ = env->backend->leader().is_self;
}

HealthService::Subject HealthService::SubjectOf(std::string_view service) {
  if (service == kLeaderService) return Subject::kLeader;
  const bool known = std::find(std::begin(kNodeServices), std::end(kNodeServices), service) != std::end(kNodeServices);
  return known ? Subject::kNode : Subject::kUnknown;
}

HealthService::ServingStatus HealthService::StatusOf(Subject subject) const {
  if (subject == Subject::kUnknown) return Response::SERVICE_UNKNOWN;
  const bool serves = subject == Subject::kLeader ? env_->backend->leader().is_self : env_->backend->ready();
  return serves && !leaving_ ? Response::SERVING : Response::NOT_SERVING;
}

grpc::ServerUnaryReactor* HealthService::Check(Context* context, const Received<Request>* request, Response* response) {
  const Subject subject = SubjectOf(request->message.service());
  grpc::Status status;
  if (const Refusal refusal = CheckConnection(security::CertificateOf(*context->auth_context()))) {
    status = ToGrpcStatus(*refusal);
  } else if (request->problem) {
    status = ToGrpcStatus(BadRequest(*request->problem));
  } else if (subject == Subject::kUnknown) {
    status = ToGrpcStatus({.code = grpc::StatusCode::NOT_FOUND,
                           .reason = "SERVICE_UNKNOWN",
                           .message = "Ask about \"\", \"fila.leader\" or a public service such as "
                                      "\"fila.v1.QueueService\"."});
  } else {
    response->set_status(StatusOf(subject));
  }
  return FinishAtOnce(context, env_->backend, 0, status);
}

grpc::ServerWriteReactor<HealthService::Response>* HealthService::Watch(Context* context,
                                                                        const Received<Request>* request) {
  StampMetadata(context, env_->backend, 0, 0);
  auto* watcher =
      new Watcher(this, SubjectOf(request->message.service()), security::CertificateOf(*context->auth_context()));
  std::lock_guard lock(mutex_);
  if (const Refusal refusal = CheckWatch(*watcher, *request)) {
    watcher->End(ToGrpcStatus(*refusal));
    return watcher;
  }
  watchers_.insert(watcher);
  watcher->SetStatus(StatusOf(watcher->subject()));
  if (stopping_) watcher->End(ToGrpcStatus(FromCallEnd(CallEnd::kStopping)));
  return watcher;
}

Refusal HealthService::CheckWatch(const Watcher& watcher, const Received<Request>& request) const {
  if (Refusal refusal = CheckConnection(watcher.certificate())) return refusal;
  if (request.problem) return BadRequest(*request.problem);
  if (request.message.ByteSizeLong() > kStrangersRequestBytesMax) {
    return BadField("service", "SERVICE_TOO_LONG", "is too long");
  }
  if (watchers_.size() >= kHealthWatchersMax) {
    return Overloaded("Too many clients watch this node's health. Close some, or call Check.");
  }
  return std::nullopt;
}

void HealthService::Refresh() {
  const bool serving = env_->backend->ready();
  const bool leading = env_->backend->leader().is_self;
  const bool serving_changed = serving_.exchange(serving) != serving;
  const bool leading_changed = leading_.exchange(leading) != leading;
  if (serving_changed || leading_changed) env_->replier.Post([this] { NotifyWatchers(); });
}

void HealthService::NotifyWatchers() {
  std::lock_guard lock(mutex_);
  for (Watcher* watcher : watchers_) watcher->SetStatus(StatusOf(watcher->subject()));
}

Refusal HealthService::CheckConnection(const security::CertificateText& certificate) const {
  if (env_->access == nullptr) return std::nullopt;
  const absl::Status status = env_->access->CheckConnection(certificate);
  if (status.ok()) return std::nullopt;
  return Unauthenticated(status);
}

void HealthService::Recheck() {
  std::lock_guard lock(mutex_);
  for (Watcher* watcher : watchers_) {
    if (const Refusal refusal = CheckConnection(watcher->certificate())) watcher->End(ToGrpcStatus(*refusal));
  }
}

void HealthService::Leave() {
  leaving_ = true;
  NotifyWatchers();
}

void HealthService::Shutdown() {
  leaving_ = true;
  stopping_ = true;
  std::lock_guard lock(mutex_);
  for (Watcher* watcher : watchers_) {
    watcher->SetStatus(StatusOf(watcher->subject()));
    watcher->End(ToGrpcStatus(FromCallEnd(CallEnd::kStopping)));
  }
}

}  // namespace fila::api
