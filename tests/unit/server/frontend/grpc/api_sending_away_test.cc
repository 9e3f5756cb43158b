// What gRPC callers get from a node that can't serve, and what a wait for a task may claim.
#include <future>

#include "fila/v1/broadcast.grpc.pb.h"
#include "fila/v1/cluster.grpc.pb.h"
#include "fila/v1/queue.grpc.pb.h"
#include "gmock/gmock.h"
#include "tests/unit/server/frontend/grpc/api_fixture.h"

namespace fila::api {
namespace {

class ApiSendingAway : public ApiTest {
 protected:
  void SetUp() override {
    server_settings_.task_waits_max = 1;
    ApiTest::SetUp();
    stub_ = v1::QueueService::NewStub(channel_);
    context_.set_deadline(Later());
    backend_.AddQueue({.queue = "default", .oldest_age = {}});
    AddTask("open", storage::v1::TASK_STATE_READY);
    AddTask("done", storage::v1::TASK_STATE_ENDED);
  }

  static std::chrono::system_clock::time_point Later() { return absl::ToChronoTime(absl::Now() + absl::Seconds(20)); }

  void AddTask(const std::string& id, storage::v1::TaskState state) {
    storage::v1::TaskDetails task;
    task.set_task_id(id);
    task.set_state(state);
    backend_.AddTask(task);
  }

  void SendAway(CallEnd why) {
    backend_.SetState({}, false);
    backend_.sending_away = why;
    server_->OnLeadershipChanged();
  }

  bool Closes() { return channel_->WaitForStateChange(GRPC_CHANNEL_READY, Later()); }

  // Returns when the leader has confirmed the call's first look.
  std::future<grpc::Status> Wait(const std::string& id, int seconds) {
    const size_t before = backend_.submitted();
    auto status = std::async(std::launch::async, [this, id, seconds] {
      v1::WaitTaskRequest request;
      request.set_task_id(id);
      request.mutable_wait()->set_seconds(seconds);
      v1::WaitTaskResponse response;
      grpc::ClientContext context;
      context.set_deadline(Later());
      return stub_->WaitTask(&context, request, &response);
    });
    EXPECT_TRUE(backend_.WaitForAsked(before + 1));
    backend_.Answer(before, {});
    return status;
  }

  std::unique_ptr<v1::QueueService::Stub> stub_;
  grpc::ClientContext context_;
};

TEST_F(ApiSendingAway, ACallThatMayBeDoneDoesNotClaimThatNothingWas) {
  backend_.answer_at_once = [](const storage::v1::Command&) { return Ended(CallEnd::kLeaderLost); };
  SendAway(CallEnd::kNoLeader);
  v1::EnqueueRequest request;
  request.mutable_task();
  v1::EnqueueResponse response;
  const grpc::Status status = stub_->Enqueue(&context_, request, &response);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_THAT(status.error_message(), ::testing::HasSubstr("may or may not"));
  EXPECT_EQ(ReasonOf(status), "");
  EXPECT_TRUE(Closes());
}

TEST_F(ApiSendingAway, AnIdleStreamEndsButEventsGoOn) {
  grpc::ClientContext watching;
  const auto cluster = v1::ClusterService::NewStub(
      grpc::CreateChannel("127.0.0.1:" + std::to_string(server_->port()), grpc::InsecureChannelCredentials()));
  const auto events = cluster->WatchEvents(&watching, {});
  const auto stream = stub_->EnqueueStream(&context_);
  for (const auto until = Later(); server_->open_streams() < 2;) ASSERT_LT(std::chrono::system_clock::now(), until);
  SendAway(CallEnd::kNoLeader);
  EXPECT_EQ(ReasonOf(stream->Finish()), "NO_LEADER");
  EXPECT_TRUE(Closes());
  backend_.events.Publish({{.text = "election_start"}});
  v1::WatchEventsResponse response;
  EXPECT_TRUE(events->Read(&response));
  watching.TryCancel();
}

TEST_F(ApiSendingAway, ACallThatNeverReachesTheLogGetsTheTrueReason) {
  SendAway(CallEnd::kSetAside);
  v1::PublishRequest request;
  request.set_channel("news");
  request.add_messages();
  v1::PublishResponse response;
  EXPECT_EQ(ReasonOf(v1::BroadcastService::NewStub(channel_)->Publish(&context_, request, &response)), "SET_ASIDE");
  EXPECT_TRUE(Closes());
}

TEST_F(ApiSendingAway, OnlyTheLeaderConfirmsThatATaskHasNotEnded) {
  std::future<grpc::Status> status = Wait("open", 1);
  ASSERT_TRUE(backend_.WaitForAsked(2));
  backend_.Answer(1, Ended(CallEnd::kNoLeader));
  EXPECT_EQ(ReasonOf(status.get()), "NO_LEADER");
}

TEST_F(ApiSendingAway, ANodeThatStopsWithoutALeaderGivesNoVerdict) {
  std::future<grpc::Status> status = Wait("open", 60);
  backend_.SetState({}, false);
  server_->EndStreams();
  EXPECT_EQ(ReasonOf(status.get()), "NODE_STOPPING");
}

TEST_F(ApiSendingAway, BeyondTheLimitAWaitGetsOnlyAResultThatIsThere) {
  std::future<grpc::Status> first = Wait("open", 60);
  EXPECT_EQ(ReasonOf(Wait("open", 60).get()), "OVERLOADED");
  EXPECT_TRUE(Wait("done", 60).get().ok());
  SendAway(CallEnd::kNoLeader);
  EXPECT_EQ(ReasonOf(first.get()), "NO_LEADER");
  EXPECT_TRUE(Closes());
}

}  // namespace
}  // namespace fila::api
