#include "fila/snapshot.h"

#include <grpcpp/client_context.h>
#include <grpcpp/support/sync_stream.h>

#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/base/loop.h"
#include "client/cpp/base/process.h"
#include "client/cpp/cluster/node.h"
#include "client/cpp/cluster/settings.h"
#include "fila/v1/cluster.grpc.pb.h"

namespace fila::client {

absl::Status ReadSnapshot(const std::string& server, const std::shared_ptr<const Security>& security,
                          absl::Duration silence_max,
                          const std::function<absl::Status(const v1::CreateSnapshotResponse&)>& take,
                          const v1::CreateSnapshotRequest& request) {
  if (absl::Status usable = CheckProcess(); !usable.ok()) return usable;
  if (absl::Status safe = CheckTokenFor({server}, security); !safe.ok()) return safe;
  const auto stub = v1::ClusterService::NewStub(Connect(server, security));
  grpc::ClientContext context;
  if (security != nullptr) security->AddToken(&context);
  std::atomic<bool> silent{false};
  Loop loop;
  // Cancels the call if `wait` does not end in time.
  const auto in_time = [&](auto&& wait) {
    const Loop::TimerId timer = loop.After(silence_max, [&] {
      silent = true;
      context.TryCancel();
    });
    auto result = wait();
    loop.Cancel(timer);
    return result;
  };
  const auto reader = in_time([&] { return stub->CreateSnapshot(&context, request); });
  v1::CreateSnapshotResponse part;
  absl::Status taken;
  while (taken.ok() && in_time([&] { return reader->Read(&part); })) taken = take(part);
  if (!taken.ok()) context.TryCancel();
  const grpc::Status status = reader->Finish();
  if (!taken.ok()) return taken;
  if (silent && !status.ok()) {
    return absl::UnavailableError(absl::StrCat(server, " has not answered for ", absl::FormatDuration(silence_max)));
  }
  Failure failure = Classify(status);
  return failure.connection ? absl::UnavailableError(WhyUnreached(server, status.error_message()))
                            : std::move(failure.status);
}

}  // namespace fila::client
