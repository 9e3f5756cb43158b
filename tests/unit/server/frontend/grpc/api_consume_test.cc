#include <memory>
#include <string>
#include <vector>

#include "fila/v1/queue.grpc.pb.h"
#include "tests/unit/server/frontend/grpc/api_fixture.h"

namespace fila::api {
namespace {

// The tasks t1, t2, … with tokens equal to their numbers.
CallOutcome Leased(uint64_t from, uint64_t to) {
  CallOutcome outcome;
  for (uint64_t i = from; i <= to; ++i) {
    *outcome.result.mutable_lease()->add_tasks() = LeasedOne("t" + std::to_string(i), i).result.lease().tasks(0);
  }
  return outcome;
}

CallOutcome Updated(int leases) {
  CallOutcome outcome;
  for (int i = 0; i < leases; ++i) {
    outcome.result.mutable_update()->add_updates()->set_status(storage::v1::LEASE_STATUS_OK);
  }
  return outcome;
}

v1::ConsumeRequest StartWith(uint32_t credit) {
  v1::ConsumeRequest request;
  request.mutable_start()->set_queue("q");
  request.set_credit(credit);
  return request;
}

v1::ConsumeRequest StartWithSlots(uint32_t concurrency) {
  v1::ConsumeRequest request = StartWith(0);
  request.mutable_start()->set_concurrency(concurrency);
  return request;
}

v1::ConsumeRequest AckOf(const v1::LeasedTask& task) {
  v1::ConsumeRequest request;
  v1::LeaseRef* lease = request.mutable_ack()->add_leases();
  lease->set_task_id(task.task_id());
  lease->set_lease_token(task.lease_token());
  return request;
}

class ApiConsume : public ApiTest {
 protected:
  void Open(const v1::ConsumeRequest& first) {
    stub_ = v1::QueueService::NewStub(channel_);
    stream_ = stub_->Consume(&context_);
    ASSERT_TRUE(stream_->Write(first));
  }
  v1::ConsumeResponse Read() {
    v1::ConsumeResponse response;
    EXPECT_TRUE(stream_->Read(&response));
    return response;
  }
  // Expects that the stream ends now.
  grpc::Status End() {
    v1::ConsumeResponse response;
    EXPECT_FALSE(stream_->Read(&response)) << response.ShortDebugString();
    return stream_->Finish();
  }
  // The ids that the n-th command, from 0, returns to the queue.
  std::vector<std::string> ReturnedBy(size_t n) {
    EXPECT_TRUE(backend_.WaitForAsked(n + 1));
    const storage::v1::ReleaseCommand release = backend_.asked(n).command.release();
    EXPECT_TRUE(release.by_holder());
    EXPECT_EQ(release.queue(), "q");
    std::vector<std::string> ids;
    for (const storage::v1::Lease& lease : release.leases()) ids.push_back(lease.task_id());
    return ids;
  }

  grpc::ClientContext context_;
  std::unique_ptr<v1::QueueService::Stub> stub_;
  std::unique_ptr<grpc::ClientReaderWriter<v1::ConsumeRequest, v1::ConsumeResponse>> stream_;
};

using Ids = std::vector<std::string>;

TEST_F(ApiConsume, TasksComeWhileThereIsCredit) {
  Open(StartWith(3));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  EXPECT_EQ(backend_.asked(0).command.lease().max_tasks(), 3U);
  EXPECT_EQ(backend_.asked(0).command.lease().queue(), "q");
  backend_.Answer(0, Leased(1, 2));
  EXPECT_EQ(Read().tasks_size(), 2);
  ASSERT_TRUE(backend_.WaitForAsked(2));
  EXPECT_EQ(backend_.asked(1).command.lease().max_tasks(), 1U);
  backend_.Answer(1, Leased(3, 3));
  const v1::ConsumeResponse last = Read();
  ASSERT_EQ(last.tasks_size(), 1);
  EXPECT_EQ(last.tasks(0).task_id(), "t3");
  EXPECT_EQ(last.tasks(0).queue(), "q");
  // No credit is left. Closing our side ends the stream, and the tasks stay leased.
  stream_->WritesDone();
  EXPECT_TRUE(End().ok());
  EXPECT_EQ(backend_.submitted(), 2U);
}

TEST_F(ApiConsume, UpdatesAreAnsweredInOrder) {
  Open(StartWith(2));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  backend_.Answer(0, Leased(1, 2));
  const v1::ConsumeResponse tasks = Read();
  v1::ConsumeRequest nack;
  nack.mutable_nack()->set_reason("busy");
  *nack.mutable_nack()->add_leases() = AckOf(tasks.tasks(1)).ack().leases(0);
  ASSERT_TRUE(stream_->Write(AckOf(tasks.tasks(0))));
  ASSERT_TRUE(stream_->Write(nack));
  ASSERT_TRUE(backend_.WaitForAsked(3));
  EXPECT_EQ(backend_.asked(1).command.ack().queue(), "q");
  EXPECT_EQ(backend_.asked(2).command.nack().reason(), "busy");
  backend_.Answer(2, Ended(CallEnd::kNoLeader));
  backend_.Answer(1, Updated(1));
  const v1::ConsumeResponse acked = Read();
  ASSERT_EQ(acked.ack().results_size(), 1);
  EXPECT_EQ(acked.ack().results(0).task_id(), "t1");
  EXPECT_EQ(acked.ack().results(0).status(), v1::ACK_STATUS_OK);
  EXPECT_EQ(InfoOf(Read().error()).reason(), "NO_LEADER");
  stream_->WritesDone();
  EXPECT_TRUE(End().ok());
}

TEST_F(ApiConsume, BytesAreLimitedToo) {
  v1::ConsumeRequest first = StartWith(10);
  first.set_credit_bytes(30);  // t1 has 35 bytes
  Open(first);
  ASSERT_TRUE(backend_.WaitForAsked(1));
  EXPECT_EQ(backend_.asked(0).command.lease().max_bytes(), 30U);
  backend_.Answer(0, Leased(1, 1));
  Read();
  v1::ConsumeRequest more;
  more.set_credit_bytes(100);
  ASSERT_TRUE(stream_->Write(more));
  ASSERT_TRUE(backend_.WaitForAsked(2));
  EXPECT_EQ(backend_.asked(1).command.lease().max_bytes(), 95U);
  context_.TryCancel();
}

TEST_F(ApiConsume, ACancelledStreamReturnsWhatWasNotSent) {
  backend_.keep_cancelled = true;
  Open(StartWith(5));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  context_.TryCancel();
  ASSERT_TRUE(backend_.WaitForCancels(1));
  backend_.Answer(0, Leased(1, 2));  // too late
  EXPECT_EQ(ReturnedBy(1), (Ids{"t1", "t2"}));
}

TEST_F(ApiConsume, TasksThatWereNotBegunReturnWhenTheWorkerIsGone) {
  v1::ConsumeRequest first = StartWith(3);
  first.mutable_start()->set_return_unbegun(true);
  Open(first);
  ASSERT_TRUE(backend_.WaitForAsked(1));
  backend_.Answer(0, Leased(1, 3));
  EXPECT_EQ(Read().tasks_size(), 3);
  v1::ConsumeRequest begun;
  begun.set_begun(1);
  ASSERT_TRUE(stream_->Write(begun));
  EXPECT_EQ(Read().begun(), 1U);
  context_.TryCancel();
  EXPECT_EQ(ReturnedBy(1), (Ids{"t2", "t3"}));
}

TEST_F(ApiConsume, ANodeThatStopsEndsTheStream) {
  Open(StartWith(1));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  server_->Shutdown(absl::Now() + absl::Seconds(5));
  const grpc::Status status = End();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(ReasonOf(status), "NODE_STOPPING");
}

TEST_F(ApiConsume, AFailedDequeueEndsTheStream) {
  Open(StartWith(1));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  backend_.Answer(0, Ended(CallEnd::kOverloaded));
  const grpc::Status status = End();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_TRUE(HasRetryInfo(RpcStatusOf(status)));
}

TEST_F(ApiConsume, AStreamWithSlotsOutlastsAnOverloadedNode) {
  Open(StartWithSlots(3));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  backend_.Answer(0, Ended(CallEnd::kOverloaded));
  ASSERT_TRUE(backend_.WaitForAsked(2));
  EXPECT_EQ(backend_.asked(1).command.lease().max_tasks(), 3U);
  backend_.Answer(1, Ended(CallEnd::kNoLeader));
  EXPECT_EQ(ReasonOf(End()), "NO_LEADER");
}

TEST_F(ApiConsume, TasksThatAreLeasedAfterNoMoreTasksGoBack) {
  backend_.keep_cancelled = true;
  Open(StartWithSlots(5));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  v1::ConsumeRequest stop;
  stop.set_no_more_tasks(true);
  ASSERT_TRUE(stream_->Write(stop));
  EXPECT_TRUE(End().ok());
  backend_.Answer(0, Leased(1, 2));
  EXPECT_EQ(ReturnedBy(1), (Ids{"t1", "t2"}));
}

TEST_F(ApiConsume, InvalidMessagesAreRefused) {
  struct Case {
    std::vector<v1::ConsumeRequest> messages;
    std::string reason;
  };
  const auto with = [](v1::ConsumeRequest request, const auto& change) {
    change(request);
    return request;
  };
  const v1::ConsumeRequest none;
  const std::vector<Case> cases = {
      {{none}, "START_MISSING"},
      {{StartWith(0), StartWith(0)}, "START_REPEATED"},
      {{StartWith(10'001)}, "CREDIT_OUT_OF_RANGE"},
      {{StartWith(10'000), with(none, [](auto& r) { r.set_credit(1); })}, "CREDIT_OUT_OF_RANGE"},
      {{with(StartWith(1), [](auto& r) { r.mutable_start()->set_queue("Q!"); })}, "QUEUE_INVALID"},
      {{with(StartWith(1), [](auto& r) { r.mutable_start()->mutable_lease_duration()->set_nanos(1); })},
       "LEASE_DURATION_OUT_OF_RANGE"},
      {{StartWith(0), with(none, [](auto& r) { r.set_begun(1); })}, "BEGUN_WITHOUT_RETURN_UNBEGUN"},
      {{with(StartWith(0),
             [](auto& r) {
               r.mutable_start()->set_return_unbegun(true);
               r.set_begun(1);
             })},
       "BEGUN_OUT_OF_RANGE"},
      {{StartWithSlots(10'001)}, "CONCURRENCY_OUT_OF_RANGE"},
      {{with(StartWithSlots(1), [](auto& r) { r.set_credit_bytes(1); })}, "CONCURRENCY_WITH_CREDIT"},
      {{StartWithSlots(1), with(none, [](auto& r) { r.set_credit(1); })}, "CONCURRENCY_WITH_CREDIT"},
      {{with(StartWithSlots(1), [](auto& r) { r.mutable_start()->set_return_unbegun(true); })},
       "CONCURRENCY_WITH_CREDIT"},
      {{StartWith(0), with(none, [](auto& r) { r.mutable_start()->set_concurrency(1); })}, "START_REPEATED"},
      {{with(StartWith(1), [](auto& r) { r.set_no_more_tasks(true); })}, "CONCURRENCY_MISSING"},
      {{with(StartWith(1), [](auto& r) { r.mutable_start()->add_held()->set_task_id("a"); })}, "CONCURRENCY_MISSING"},
      {{with(StartWithSlots(1), [](auto& r) { r.mutable_start()->add_held(); })}, "TASK_ID_INVALID"},
  };
  const auto stub = v1::QueueService::NewStub(channel_);
  for (const Case& one : cases) {
    grpc::ClientContext context;
    const auto stream = stub->Consume(&context);
    for (const v1::ConsumeRequest& message : one.messages) stream->Write(message);
    v1::ConsumeResponse response;
    EXPECT_FALSE(stream->Read(&response));
    const grpc::Status status = stream->Finish();
    EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
    EXPECT_EQ(ReasonOf(status), one.reason);
  }
}

}  // namespace
}  // namespace fila::api
