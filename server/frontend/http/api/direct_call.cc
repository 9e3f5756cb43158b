#include "server/frontend/http/api/direct_call.h"

#include <utility>

namespace fila::rest {

void DirectCall::Start(const api::DirectMethod& method, const api::HttpCaller& from) {
  env_.begun();
  reply_->WaitFor(nullptr);
  method(from, *request_, response_.get(),
         [this](const grpc::Status& status, const api::LeaderHint& leader) { OnDone(status, leader); });
}

void DirectCall::OnDone(const grpc::Status& status, const api::LeaderHint& leader) {
  stamp_ = {.cluster = leader.cluster_id, .epoch = leader.address.empty() ? "" : ToString(leader.epoch)};
  if (!status.ok()) return End(ErrorResponse(ToRpcStatus(status)));
  const auto answer = [this] { End(JsonResponse(*response_, form_, std::move(share_))); };
  connections::Quota* const converter = env_.CountAnswer(response_->ByteSizeLong(), &share_);
  if (converter == nullptr) return answer();
  // The call can end before Post returns, and the API must not go meanwhile.
  CallEnv& env = env_;
  env.begun();
  if (!converter->Post(answer)) answer();
  env.ended();
}

void DirectCall::End(http::Response response) {
  CallEnv& env = env_;
  reply_->Send(Stamped(stamp_, std::move(response)));
  delete this;
  env.ended();
}

}  // namespace fila::rest
