#include "server/frontend/http/api/call.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fila/v1/cluster.pb.h"
#include "fila/v1/queue.pb.h"
#include "fila/v1/set.pb.h"
#include "google/protobuf/descriptor.h"
#include "grpcpp/impl/codegen/proto_utils.h"
#include "server/frontend/shared/access/authorization.h"
#include "server/frontend/shared/access/methods.h"
#include "server/frontend/shared/connections/answer_budget.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/workers/worker_registry.h"

namespace fila::rest {
namespace {

std::string ToEvent(const google::protobuf::Message& message) {
  return absl::StrCat("data: ", ToJson(message), "\n\n");
}

// Clients and proxies give up on an answer that does not begin, so it can't wait for the first event. A watch of recent
// events responds at once. Returns whether this has turned the request into one.
bool AskForFirstResponse(google::protobuf::Message* request) {
  auto* const watch = dynamic_cast<v1::WatchEventsRequest*>(request);
  if (watch == nullptr || watch->recent() > 0 || watch->recent_only()) return false;
  watch->set_recent(1);
  return true;
}

// Null if the request does not ask to wait.
google::protobuf::Duration* WaitOf(google::protobuf::Message* request) {
  const auto of = [](auto* typed) {
    return typed != nullptr && (typed->wait().seconds() > 0 || typed->wait().nanos() > 0) ? typed->mutable_wait()
                                                                                          : nullptr;
  };
  if (auto* const dequeue = dynamic_cast<v1::DequeueRequest*>(request)) return of(dequeue);
  if (auto* const set = dynamic_cast<v1::GetSetRequest*>(request)) return of(set);
  return of(dynamic_cast<v1::WaitTaskRequest*>(request));
}

bool HasNothing(const google::protobuf::Message& response) {
  if (const auto* const dequeue = dynamic_cast<const v1::DequeueResponse*>(&response)) return dequeue->tasks().empty();
  if (const auto* const got = dynamic_cast<const v1::GetSetResponse*>(&response)) {
    return got->set().state() != v1::SET_STATE_FINISHED && got->set().state() != v1::SET_STATE_FAILED;
  }
  return dynamic_cast<const v1::WaitTaskResponse&>(response).end() == v1::TASK_END_UNSPECIFIED;
}

}  // namespace

google::rpc::Status ToRpcStatus(const grpc::Status& status) {
  google::rpc::Status error;
  if (!status.error_details().empty() && error.ParseFromString(status.error_details())) return error;
  error.set_code(status.error_code());
  error.set_message(status.error_message());
  return error;
}

connections::Quota* CallEnv::CountAnswer(size_t bytes, connections::Share* share) {
  if (bytes <= connections::kUncountedAnswerBytes) return nullptr;
  *share = connections::AnswerBudget().Take(bytes);
  return bytes > connections::kAnswerLimits.small_bytes ? &large_answers : &medium_answers;
}

void Call::Start(MessagePtr request, PayloadForm form) {
  request_ = std::move(request);
  too_many_ = !AllowWait();
  if (too_many_ && method_.server_streaming()) return RefuseWait();
  env_.begun();
  self_ = shared_from_this();
  form_ = form;
  drops_first_ = AskForFirstResponse(request_.get());
  // A client that leaves gives up what it waits for. What it wants to change is completed.
  const std::function<void()> give_up = [call = weak_from_this()] {
    if (const std::shared_ptr<Call> open = call.lock()) open->GiveUp();
  };
  const bool leases = dynamic_cast<const v1::DequeueRequest*>(request_.get()) != nullptr;
  if (reply_ != nullptr) reply_->WaitFor(waits_ || leases ? give_up : nullptr);
  if (!from_.authorization.empty()) context_.AddMetadata("authorization", from_.authorization);
  if (!from_.certificate.empty()) context_.AddMetadata(api::kForwardedCertificate, from_.certificate);
  context_.AddMetadata(api::kForwardedAddress, from_.address);
  context_.AddMetadata(api::kForwardedAgent, from_.user_agent);
  if (!from_.cluster.empty()) context_.AddMetadata("fila-cluster", from_.cluster);
  bool own = false;
  grpc::GenericSerialize<grpc::ProtoBufferWriter, google::protobuf::Message>(*request_, &bytes_, &own);
  if (!leases) request_.reset();
  stream_ = env_.stub.PrepareCall(&context_, absl::StrCat("/", method_.service()->full_name(), "/", method_.name()),
                                  &env_.queue);
  stream_->StartCall(this);
}

bool Call::AllowWait() {
  google::protobuf::Duration* const wait = WaitOf(request_.get());
  if (wait == nullptr && !method_.server_streaming()) return true;
  waits_ = ++env_.waiting <= env_.waiting_max;
  if (waits_) return true;
  --env_.waiting;
  if (wait != nullptr) wait->Clear();
  return false;
}

void Call::RefuseWait() {
  reply_->Send(ErrorResponse(api::ToRpcStatus(api::TooManyWaiting(env_.waiting_max, "waiting HTTP requests"))));
}

void Call::Proceed(bool ok) {
  switch (step_) {
    case Step::kStart:
      if (!ok) return Finish();
      step_ = Step::kWrite;
      return stream_->Write(bytes_, grpc::WriteOptions().set_last_message(), this);
    case Step::kWrite:
      bytes_.Clear();
      return ok ? Read() : Finish();
    case Step::kRead:
      return ok ? OnResponse() : Finish();
    case Step::kFinish:
      if (converter_ == nullptr || !converter_->Post([this] { End(); })) End();
  }
}

void Call::End() {
  CallEnv& env = env_;
  if (waits_) --env.waiting;
  OnFinished();
  self_.reset();
  env.ended();
}

// A closed connection does not say that it has sent a response. So this reads on, and finds the call cancelled.
void Call::GiveUp() {
  given_up_ = true;
  context_.TryCancel();
  ReadOn();
}

void Call::ReadOn() {
  if (passing_on_.exchange(false)) Read();
}

void Call::Read() {
  step_ = Step::kRead;
  stream_->Read(&bytes_, this);
}

void Call::Finish() {
  step_ = Step::kFinish;
  stream_->Finish(&status_, this);
}

void Call::OnResponse() {
  if (!method_.server_streaming()) converter_ = env_.CountAnswer(bytes_.Length(), &share_);
  response_ = NewMessage(method_.output_type());
  const grpc::Status parsed =
      grpc::GenericDeserialize<grpc::ProtoBufferReader, google::protobuf::Message>(&bytes_, response_.get());
  if (!parsed.ok()) context_.TryCancel();
  if (!parsed.ok() || !method_.server_streaming()) return Finish();
  const std::shared_ptr<Call> self = shared_from_this();
  std::string event = std::exchange(drops_first_, false) ? "" : ToEvent(*response_);
  const auto sent = [self] { self->ReadOn(); };
  passing_on_ = true;
  if (std::exchange(begun_, true)) {
    reply_->Write(std::move(event), sent);
  } else {
    reply_->Begin(Stamped(ReadStamp(), {.content_type = "text/event-stream",
                                        .body = std::move(event),
                                        .headers = {{"Cache-Control", "no-store"}}}),
                  sent);
  }
  if (given_up_) ReadOn();
}

void Call::OnFinished() {
  if (reply_ == nullptr) return;
  if (begun_) {
    if (status_.ok()) return;
    return reply_->Write(absl::StrCat("event: error\n", ToEvent(ToRpcStatus(status_))), [reply = reply_] {});
  }
  // A dequeue can be cancelled after it has got tasks.
  if (!status_.ok()) {
    GiveBack()();
    return reply_->Send(Stamped(ReadStamp(), ErrorResponse(ToRpcStatus(status_))));
  }
  if (response_ == nullptr) {  // a stream without messages
    return reply_->Send({.content_type = "text/event-stream", .body = "", .headers = {{"Cache-Control", "no-store"}}});
  }
  if (too_many_ && HasNothing(*response_)) return RefuseWait();
  if (request_ != nullptr) reply_->WaitFor(GiveBack());
  reply_->Send(Stamped(ReadStamp(), JsonResponse(*response_, form_, std::move(share_))));
}

Stamp Call::ReadStamp() const {
  const auto text_of = [&metadata = context_.GetServerInitialMetadata()](const char* name) {
    const auto found = metadata.find(name);
    return found == metadata.end() ? std::string() : std::string(found->second.data(), found->second.size());
  };
  return {.cluster = text_of("fila-cluster"), .epoch = text_of("fila-leader").empty() ? "" : text_of("fila-epoch")};
}

std::function<void()> Call::GiveBack() const {
  const auto* const dequeue = dynamic_cast<const v1::DequeueRequest*>(request_.get());
  const auto* const leased = dynamic_cast<const v1::DequeueResponse*>(response_.get());
  if (dequeue == nullptr || leased == nullptr || leased->tasks().empty()) return [] {};
  auto nack = std::make_shared<v1::NackRequest>();
  nack->set_queue(dequeue->queue());
  nack->set_not_begun(true);
  for (const v1::LeasedTask& task : leased->tasks()) {
    v1::LeaseRef* const lease = nack->add_leases();
    lease->set_task_id(task.task_id());
    lease->set_lease_token(task.lease_token());
  }
  return [nack, env = &env_, from = from_] {
    const auto* const method =
        v1::NackRequest::descriptor()->file()->FindServiceByName("QueueService")->FindMethodByName("Nack");
    std::make_shared<Call>(env, *method, from, nullptr)->Start(std::make_unique<v1::NackRequest>(*nack));
  };
}

}  // namespace fila::rest
