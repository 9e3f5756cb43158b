#include "fila/event_reader.h"

#include <grpcpp/client_context.h>
#include <grpcpp/support/sync_stream.h>

#include <tuple>

#include "client/cpp/base/failure.h"
#include "client/cpp/base/process.h"
#include "client/cpp/cluster/node.h"
#include "client/cpp/cluster/settings.h"
#include "fila/v1/cluster.grpc.pb.h"

namespace fila::client {

struct EventReader::Call {
  std::string server;
  absl::Status refusal;  // why the call was not started; then `reader` is null
  std::unique_ptr<v1::ClusterService::Stub> stub;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientReader<v1::WatchEventsResponse>> reader;
  bool finished = false;
};

EventReader::EventReader(const std::string& server, const std::shared_ptr<const Security>& security,
                         const v1::WatchEventsRequest& request, absl::Duration limit) {
  if (!CheckProcess().ok()) return;
  call_ = std::make_unique<Call>();
  call_->server = server;
  call_->refusal = CheckTokenFor({server}, security);
  if (!call_->refusal.ok()) return;
  call_->stub = v1::ClusterService::NewStub(Connect(server, security));
  if (limit != absl::InfiniteDuration()) {
    call_->context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(limit));
  }
  if (security != nullptr) security->AddToken(&call_->context);
  call_->reader = call_->stub->WatchEvents(&call_->context, request);
}

EventReader::~EventReader() {
  if (!CheckProcess().ok()) std::ignore = call_.release();
  if (call_ == nullptr || call_->finished) return;
  Cancel();
  v1::WatchEventsResponse unread;
  while (Read(&unread)) {
  }
  Finish().IgnoreError();
}

bool EventReader::Read(v1::WatchEventsResponse* response) {
  return CheckProcess().ok() && call_->refusal.ok() && call_->reader->Read(response);
}

absl::Status EventReader::Finish() {
  if (absl::Status usable = CheckProcess(); !usable.ok()) return usable;
  call_->finished = true;
  if (!call_->refusal.ok()) return call_->refusal;
  const grpc::Status status = call_->reader->Finish();
  Failure failure = Classify(status);
  if (!failure.connection) return std::move(failure.status);
  return absl::UnavailableError(WhyUnreached(call_->server, status.error_message()));
}

void EventReader::Cancel() {
  if (CheckProcess().ok()) call_->context.TryCancel();
}

}  // namespace fila::client
