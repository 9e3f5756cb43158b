// What a program gets that has only generated stubs with gRPC's defaults. It asks a follower.
#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "fila/v1/schedule.grpc.pb.h"
#include "tests/integration/cluster.h"

namespace fila::testing {
namespace {

using absl::StrCat;
using ::testing::HasSubstr;
using Admin = v1::AdminService::Stub;
using Queues = v1::QueueService::Stub;
using Schedules = v1::ScheduleService::Stub;

template <typename Message>
Message FromText(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text.substr(0, 200);
  return message;
}

std::string LeaseOf(const v1::LeasedTask& task) {
  return StrCat("task_id: '", task.task_id(), "' lease_token: ", task.lease_token(), " ");
}

class PlainStubs : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.set_flags(Flags());
    cluster_.StartAll();
    const int leader = cluster_.WaitForLeader();
    ASSERT_NE(leader, 0);
    channel_ = grpc::CreateChannel(cluster_.address(cluster_.Other(leader)), grpc::InsecureChannelCredentials());
    patient_.set_deadline(absl::ToChronoTime(absl::Now() + 4 * kPatience));
  }
  virtual std::vector<std::string> Flags() const { return {}; }

  // The call must succeed.
  template <typename Stub, typename Request, typename Response>
  Response Send(grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&, Response*), const Request& request) {
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + 2 * kPatience));
    Response response;
    Stub stub(channel_);
    const grpc::Status status = (stub.*method)(&context, request, &response);
    EXPECT_TRUE(status.ok()) << request.GetTypeName() << ": " << status.error_message();
    return response;
  }
  template <typename Stub, typename Request, typename Response>
  Response Call(grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&, Response*),
                const std::string& text) {
    return Send(method, FromText<Request>(text));
  }
  v1::LeasedTask Take(const std::string& more = "") {
    const v1::DequeueResponse taken = Call(&Queues::Dequeue, "wait { seconds: 30 } " + more);
    EXPECT_EQ(taken.tasks_size(), 1);
    return taken.tasks().empty() ? v1::LeasedTask() : taken.tasks(0);
  }
  v1::FirstTaskState FirstStateOf(const std::string& id) {
    return Call(&Queues::Enqueue, StrCat("task { task_id: '", id, "' }")).receipt().first_state();
  }
  std::string RefusalOf(const std::string& id) {
    return Call(&Queues::EnqueueBatch, StrCat("tasks { task_id: '", id, "' }")).results(0).error().message();
  }

  Cluster cluster_{3};
  std::shared_ptr<grpc::Channel> channel_;
  grpc::ClientContext patient_;  // for one stream
};

TEST_F(PlainStubs, ATimeLimitEndsAnAttemptAlsoAfterARestartWithoutOneNode) {
  Call(&Admin::CreateQueue, "queue: 'default' settings { max_attempts: 1 time_limit { seconds: 3600 } }");
  Call(&Schedules::CreateSchedule, "schedule { name: 's' cron: '@yearly' task { time_limit { seconds: 1 } } }");
  Call(&Schedules::RunSchedule, "name: 's' task_id: 'hangs'");
  EXPECT_EQ(Call(&Schedules::RunSchedule, "name: 's' task_id: 'hangs'").receipt().first_state(),
            v1::FIRST_TASK_STATE_READY);
  cluster_.KillAll();
  cluster_.Start(1);
  cluster_.Start(2);
  ASSERT_NE(cluster_.WaitForLeader(), 0);
  channel_ = cluster_.api(cluster_.WaitForLeader()).channel();
  const v1::LeasedTask task = Take("lease_duration { seconds: 3600 }");
  EXPECT_EQ(task.time_limit().seconds(), 1);
  Call(&Queues::ExtendLease, StrCat("leases { ", LeaseOf(task), "} lease_duration { seconds: 3600 }"));
  EXPECT_EQ(Call(&Queues::WaitTask, "task_id: 'hangs' wait { seconds: 30 }").reason(), "timed out");
  EXPECT_EQ(Call(&Admin::GetTask, "task_id: 'hangs'").task().last_attempt().end(), v1::ATTEMPT_END_TIMED_OUT);
  EXPECT_THAT(RefusalOf("hangs"), HasSubstr("is a dead letter"));
}

TEST_F(PlainStubs, AWorkerThatHoldsASuspectHoldsUpNoOtherWorker) {
  Call(&Queues::EnqueueBatch, "tasks { task_id: 'a' } tasks { task_id: 'b' } tasks { task_id: 'c' }");
  Call(&Queues::Dequeue, "max_tasks: 3 lease_duration { seconds: 1 }");
  Queues stub(channel_);
  const auto stream = stub.Consume(&patient_);
  stream->Write(
      FromText<v1::ConsumeRequest>("start { worker_id: 'first' lease_duration { seconds: 3600 } } credit: 9"));
  v1::ConsumeResponse response;
  ASSERT_TRUE(stream->Read(&response));
  ASSERT_EQ(response.tasks_size(), 1);
  EXPECT_EQ(Take("worker_id: 'second' max_tasks: 9").task_id(), "b");
  Call(&Queues::Ack, StrCat("leases { ", LeaseOf(response.tasks(0)), "}"));
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(response.tasks(0).task_id(), "c");
  patient_.TryCancel();
}

TEST_F(PlainStubs, NoBadItemEndsAStream) {
  Queues stub(channel_);
  grpc::ClientContext context;
  context.set_deadline(patient_.deadline());
  const auto adding = stub.EnqueueStream(&context);
  auto huge = FromText<v1::EnqueueStreamRequest>("tasks {} tasks { task_id: 'a' ttl {} time_limit {} deliver_at {} }");
  huge.mutable_tasks(0)->mutable_payload()->resize(5 << 20);
  adding->Write(FromText<v1::EnqueueStreamRequest>("per_task: true queue: 'No Name' tasks {}"));
  adding->Write(v1::EnqueueStreamRequest());
  adding->Write(huge);
  adding->Write(FromText<v1::EnqueueStreamRequest>("tasks { task_id: 'a' } tasks { task_id: 'b' }"));
  adding->WritesDone();
  std::string results;
  for (v1::EnqueueStreamResponse part; adding->Read(&part);) {
    for (const v1::EnqueueStreamResult& one : part.results()) {
      absl::StrAppend(&results, one.sequence(), ":", one.result().error().code(), ":",
                      one.result().receipt().first_state(), " ");
    }
  }
  EXPECT_TRUE(adding->Finish().ok());
  EXPECT_EQ(results, "0:3:0 2:3:0 2:0:0 3:0:1 3:0:0 ");

  const auto stream = stub.Consume(&patient_);
  const auto answer = [&](const std::string& message) {
    v1::ConsumeResponse response;
    EXPECT_TRUE(stream->Write(FromText<v1::ConsumeRequest>(message)) && stream->Read(&response));
    return response;
  };
  const v1::ConsumeResponse taken = answer("start { lease_duration { seconds: 3600 } } credit: 2");
  ASSERT_EQ(taken.tasks_size(), 2);
  const std::string a = LeaseOf(taken.tasks(0));
  EXPECT_TRUE(answer("start {} ack {}").has_ack());
  EXPECT_EQ(answer(StrCat("nack { leases { ", a, "} delay { seconds: -1 } }")).error().code(), 3);
  std::string trace = "x";
  while (trace.size() < 100'000) trace += "é";
  const v1::NackResponse nacked = answer(StrCat("nack { leases {} leases { ", a, "} reason: '", trace, "' }")).nack();
  ASSERT_EQ(nacked.results_size(), 2);
  EXPECT_EQ(nacked.results(0).status(), v1::ACK_STATUS_NOT_FOUND);
  EXPECT_EQ(Call(&Admin::GetTask, "task_id: 'a'").task().last_attempt().reason(), trace.substr(0, 255));
  const v1::AckResponse acked =
      answer(StrCat("ack { leases { ", LeaseOf(taken.tasks(1)), "result: '", trace, "' } }")).ack();
  ASSERT_EQ(acked.results_size(), 1);
  EXPECT_THAT(acked.results(0).result_problem(), HasSubstr("100001 bytes"));
  stream->WritesDone();
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(PlainStubs, FinishedWorkStaysFinishedAndDuplicatesSaySo) {
  Call(&Queues::EnqueueBatch,
       "tasks { task_id: 'large' } tasks { task_id: 'odd' } tasks { task_id: 'later' delay { seconds: 3600 } }");
  EXPECT_EQ(FirstStateOf("later"), v1::FIRST_TASK_STATE_DELAYED);
  auto ack = FromText<v1::AckRequest>(StrCat("leases { ", LeaseOf(Take()), "}"));
  EXPECT_EQ(FirstStateOf("large"), v1::FIRST_TASK_STATE_LEASED);
  ack.mutable_leases(0)->mutable_result()->resize(5 << 20);
  const std::string problem = Send(&Queues::Ack, ack).results(0).result_problem();
  EXPECT_THAT(problem, HasSubstr("too large"));
  const v1::WaitTaskResponse waited = Call(&Queues::WaitTask, "task_id: 'large'");
  EXPECT_EQ(waited.end(), v1::TASK_END_DONE);
  EXPECT_EQ(waited.result() + waited.result_problem(), problem);

  auto complete = FromText<v1::CompleteAndEnqueueRequest>(StrCat(
      "lease { ", LeaseOf(Take()), "result: 'half' result_problem: 'cut' } follow_ups { task { task_id: 'large' } }"));
  while (complete.follow_ups_size() < 1000) complete.add_follow_ups()->mutable_task();
  EXPECT_EQ(Send(&Queues::CompleteAndEnqueue, complete).receipts(0).first_state(), v1::FIRST_TASK_STATE_DONE);
  const v1::GetTaskResponse odd = Call(&Admin::GetTask, "task_id: 'odd'");
  EXPECT_EQ(odd.result() + " " + odd.result_problem(), "half cut");
  EXPECT_EQ(Call(&Admin::PurgeQueue, "queue: 'default'").cancelled(), 1000U);
  EXPECT_THAT(RefusalOf("later"), HasSubstr("was cancelled"));
}

TEST_F(PlainStubs, EveryAnswerFitsTheDefaultLimit) {
  const std::string queue = StrCat("queue: '", std::string(80, 'q'), "' ");
  // 1,000 of these have less than 4 MiB of payloads.
  auto batch = FromText<v1::EnqueueBatchRequest>(queue);
  for (int i = 0; i < 1000; ++i) {
    v1::NewTask* task = batch.add_tasks();
    task->set_task_id(StrCat(std::string(124, 'i'), i));
    task->mutable_payload()->resize(4100);
    if (batch.tasks_size() < 500) continue;
    Send(&Queues::EnqueueBatch, batch);
    batch.clear_tasks();
  }
  const int dequeued = Call(&Queues::Dequeue, queue + "max_tasks: 1000").tasks_size();
  EXPECT_GT(dequeued, 700);
  Call(&Admin::ReleaseTasks, queue + "selection { filter {} }");
  Queues stub(channel_);
  const auto stream = stub.Consume(&patient_);
  stream->Write(FromText<v1::ConsumeRequest>(StrCat("start { ", queue, "} credit: 1000")));
  int consumed = 0;
  for (v1::ConsumeResponse part; consumed < 1000 && stream->Read(&part);) consumed += part.tasks_size();
  EXPECT_EQ(consumed, 1000);
  patient_.TryCancel();

  constexpr int kSchedules = 66;
  for (int i = 0; i < kSchedules; ++i) {
    auto create = FromText<v1::CreateScheduleRequest>(StrCat("schedule { name: 's", i, "' cron: '@yearly' }"));
    create.mutable_schedule()->mutable_task()->mutable_payload()->resize(64 << 10);
    Send(&Schedules::CreateSchedule, create);
  }
  v1::ListSchedulesResponse page;
  int listed = 0;
  do {
    page = Call(&Schedules::ListSchedules, StrCat("page_token: '", page.next_page_token(), "'"));
    listed += page.schedules_size();
  } while (!page.next_page_token().empty());
  EXPECT_EQ(listed, kSchedules);
}

TEST_F(PlainStubs, ACallForAnotherClusterDoesNothing) {
  const std::string own = Call(&v1::ClusterService::Stub::GetClusterStatus, "").cluster_id();
  for (const std::string& meant : {std::string("another"), own}) {
    grpc::ClientContext context;
    context.AddMetadata("fila-cluster", meant);
    v1::EnqueueResponse response;
    const CallStatus status = ToCallStatus(
        Queues(channel_).Enqueue(&context, FromText<v1::EnqueueRequest>("task { task_id: 'a' }"), &response));
    EXPECT_EQ(status.code, meant == own ? grpc::StatusCode::OK : grpc::StatusCode::UNAVAILABLE);
    EXPECT_EQ(status.reason, meant == own ? "" : "WRONG_CLUSTER");
    EXPECT_FALSE(response.receipt().duplicate());
    const auto said = context.GetServerInitialMetadata().find("fila-cluster");
    ASSERT_NE(said, context.GetServerInitialMetadata().end());
    EXPECT_EQ(said->second, own);
  }
  patient_.AddMetadata("fila-cluster", "another");
  EXPECT_EQ(ToCallStatus(Queues(channel_).Consume(&patient_)->Finish()).reason, "WRONG_CLUSTER");
}

class PlainStubsInAHurry : public PlainStubs {
  std::vector<std::string> Flags() const override {
    return {"--request_timeout", "1s", "--max_payload_bytes", "3000000"};
  }
};

TEST_F(PlainStubsInAHurry, AWaitWithoutADeadlineLastsAsLongAsItAsks) {
  Call(&Queues::Enqueue, "queue: 'other' task { task_id: 'a' }");
  const auto time_of = [&](auto method, const auto& request, auto response) {
    const absl::Time began = absl::Now();
    grpc::ClientContext context;
    Queues stub(channel_);
    EXPECT_TRUE((stub.*method)(&context, request, &response).ok());
    return absl::Now() - began;
  };
  auto waited = std::async(std::launch::async, [&] {
    return time_of(&Queues::WaitTask, FromText<v1::WaitTaskRequest>("queue: 'other' task_id: 'a' wait { seconds: 2 }"),
                   v1::WaitTaskResponse());
  });
  EXPECT_GT(time_of(&Queues::Dequeue, FromText<v1::DequeueRequest>("wait { seconds: 2 }"), v1::DequeueResponse()),
            absl::Milliseconds(1500));
  EXPECT_GT(waited.get(), absl::Milliseconds(1500));
}

TEST_F(PlainStubsInAHurry, APageOfLargeTasksEndsBeforeTheDefaultLimit) {
  for (const size_t bytes : {2'000'000, 3'000'000}) {
    v1::EnqueueRequest request;
    request.mutable_task()->mutable_payload()->resize(bytes);
    Send(&Queues::Enqueue, request);
  }
  const v1::ListTasksResponse first = Call(&Admin::ListTasks, "with_payload: true");
  ASSERT_EQ(first.tasks_size(), 1);
  const v1::ListTasksResponse second =
      Call(&Admin::ListTasks, StrCat("with_payload: true page_token: '", first.next_page_token(), "'"));
  ASSERT_EQ(second.tasks_size(), 1);
  EXPECT_EQ(second.tasks(0).payload().size(), 3'000'000U);
}

}  // namespace
}  // namespace fila::testing
