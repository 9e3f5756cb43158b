// What callers get when the node can't read its own state.
#include <gtest/gtest.h>

#include <stdexcept>

#include "absl/strings/cord.h"
#include "fila/v1/admin.grpc.pb.h"
#include "server/common/logged_view.h"
#include "tests/unit/server/frontend/grpc/api_fixture.h"

namespace fila::api {
namespace {

class ApiReadFailure : public ApiTest {
 protected:
  using Admin = v1::AdminService::Stub;

  template <typename Request, typename Response>
  grpc::Status Read(grpc::Status (Admin::*method)(grpc::ClientContext*, const Request&, Response*),
                    Response* response = nullptr) {
    Request request;
    request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
    if constexpr (requires { request.task_id(); }) request.set_task_id("t");
    grpc::ClientContext context;
    Response unused;
    return (*v1::AdminService::NewStub(channel_).*method)(&context, request, response ? response : &unused);
  }
};

TEST_F(ApiReadFailure, ANodeWhoseStoreFailsIsUnavailable) {
  for (const absl::Status& failure : {absl::InternalError("Input/output error"), absl::DataLossError("bad checksum"),
                                      absl::ResourceExhaustedError("No space left on device")}) {
    backend_.read_failure = failure;
    for (const grpc::Status& status : {Read(&Admin::GetTask), Read(&Admin::GetQueueStats), Read(&Admin::ListQueues),
                                       Read(&Admin::FindTask), Read(&Admin::ListFailures)}) {
      EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE) << failure;
      EXPECT_EQ(ReasonOf(status), "READ_FAILED") << failure;
      EXPECT_TRUE(HasRetryInfo(RpcStatusOf(status))) << failure;
    }
  }
}

TEST_F(ApiReadFailure, AViewThatBreaksOffIsAnInternalError) {
  const auto view = [] { throw std::logic_error("a bug"); };
  backend_.read_failure = GuardView(view);
  EXPECT_EQ(Read(&Admin::GetTask).error_code(), grpc::StatusCode::INTERNAL);
  backend_.before_get_task = view;
  const grpc::Status status = Read(&Admin::GetTask);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INTERNAL);
  EXPECT_EQ(ReasonOf(status), "READ_FAILED");
}

TEST_F(ApiReadFailure, ASearchLeavesOutASingleDamagedQueue) {
  backend_.read_failure = absl::DataLossError("bad checksum");
  backend_.read_failure.SetPayload(kUnreadableQueue, absl::Cord("bad"));
  v1::FindTaskResponse response;
  EXPECT_TRUE(Read(&Admin::FindTask, &response).ok());
  EXPECT_TRUE(response.incomplete());
}

}  // namespace
}  // namespace fila::api
