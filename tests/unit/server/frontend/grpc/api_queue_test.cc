// Unary calls over a real connection.
#include <deque>
#include <functional>
#include <future>
#include <set>
#include <string>
#include <thread>

#include "fila/v1/admin.grpc.pb.h"
#include "fila/v1/cluster.grpc.pb.h"
#include "fila/v1/queue.grpc.pb.h"
#include "tests/unit/server/frontend/grpc/api_fixture.h"

namespace fila::api {
namespace {

class ApiQueue : public ApiTest {
 protected:
  void SetUp() override {
    ApiTest::SetUp();
    stub_ = v1::QueueService::NewStub(channel_);
  }
  grpc::Status Enqueue(const v1::EnqueueRequest& request) {
    grpc::ClientContext context;
    v1::EnqueueResponse response;
    return stub_->Enqueue(&context, request, &response);
  }
  // Answers the next command that reaches the fake node.
  std::jthread AnswerNext(CallOutcome outcome) {
    return std::jthread([this, outcome, n = backend_.asked_count()]() mutable {
      if (backend_.WaitForAsked(n + 1)) backend_.Answer(n, std::move(outcome));
    });
  }
  std::unique_ptr<v1::QueueService::Stub> stub_;
};

v1::EnqueueRequest OneTask(const std::string& task_id) {
  v1::EnqueueRequest request;
  request.mutable_task()->set_task_id(task_id);
  request.mutable_task()->set_payload("hello");
  return request;
}

TEST_F(ApiQueue, MoreLargeEnqueuesThanFitIntoMemoryAreAllTaken) {
  struct Call {
    grpc::ClientContext context;
    v1::EnqueueResponse response;
    std::promise<grpc::Status> end;
  };
  v1::EnqueueRequest request = OneTask("a");
  request.mutable_task()->set_payload(std::string(1 << 20, 'x'));
  std::deque<Call> calls(100);
  for (Call& call : calls) {
    stub_->async()->Enqueue(&call.context, &request, &call.response,
                            [&call](grpc::Status status) { call.end.set_value(std::move(status)); });
  }
  // The node confirms nothing until later calls have passed, so the enqueues have had every chance to arrive.
  const auto admin = v1::AdminService::NewStub(channel_);
  v1::GetTaskRequest filler;
  filler.set_task_id(request.task().payload());
  for (size_t i = 0; i < 20; ++i) {
    grpc::ClientContext context;
    v1::GetTaskResponse response;
    EXPECT_EQ(admin->GetTask(&context, filler, &response).error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  }
  EXPECT_LE(backend_.asked_count(), 3U);
  for (size_t n = 0; n < calls.size() && backend_.WaitForAsked(n + 1); ++n) backend_.Answer(n, Enqueued(n + 1));
  for (Call& call : calls) EXPECT_EQ(call.end.get_future().get().error_message(), "");
}

TEST_F(ApiQueue, AnEnqueueReturnsAReceipt) {
  const std::jthread node = AnswerNext(Enqueued(17));
  grpc::ClientContext context;
  v1::EnqueueResponse response;
  ASSERT_TRUE(stub_->Enqueue(&context, OneTask("t1"), &response).ok());
  EXPECT_EQ(response.receipt().task_id(), "t1");
  EXPECT_EQ(response.receipt().epoch(), "4.3");
  EXPECT_EQ(response.receipt().index(), 17U);
  EXPECT_EQ(response.receipt().replicas_synced(), 2U);
  EXPECT_FALSE(response.receipt().duplicate());
  EXPECT_EQ(backend_.asked(0).command_class, CommandClass::kNewWork);
}

TEST_F(ApiQueue, ATaskWithoutIdGetsAGeneratedOne) {
  const std::jthread node = AnswerNext(Enqueued(17));
  grpc::ClientContext context;
  v1::EnqueueResponse response;
  ASSERT_TRUE(stub_->Enqueue(&context, OneTask(""), &response).ok());
  EXPECT_EQ(response.receipt().task_id().size(), 36U);
  EXPECT_EQ(response.receipt().task_id(), backend_.asked(0).command.enqueue().tasks(0).task_id());
}

TEST_F(ApiQueue, AFollowUpForAPausedQueueCanBeTriedAgain) {
  CallOutcome outcome = Enqueued(17);
  storage::v1::CompleteOutcome* complete = outcome.result.mutable_complete();
  complete->set_refused(true);
  complete->add_added()->add_exceptions()->set_kind(storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED);
  const std::jthread node = AnswerNext(outcome);
  v1::CompleteAndEnqueueRequest request;
  request.mutable_lease()->set_task_id("t1");
  request.mutable_lease()->set_lease_token(1);
  request.add_follow_ups()->mutable_task()->set_payload("next");
  grpc::ClientContext context;
  v1::CompleteAndEnqueueResponse response;
  const grpc::Status status = stub_->CompleteAndEnqueue(&context, request, &response);
  EXPECT_EQ(ReasonOf(status), "QUEUE_PAUSED");
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED) << "workers then wait with their lease";
  EXPECT_TRUE(HasRetryInfo(RpcStatusOf(status)));
}

// Makes many calls, refuses them all at once for overload, and returns the distinct retry delays in their errors.
template <typename Response, typename Start>
std::set<std::string> PausesAfterOverload(FakeBackend* backend, const Start& start) {
  struct Call {
    grpc::ClientContext context;
    Response response;
    std::promise<grpc::Status> end;
  };
  const size_t first = backend->asked_count();
  std::deque<Call> calls(40);
  for (Call& call : calls) {
    start(&call.context, &call.response, [&call](grpc::Status status) { call.end.set_value(std::move(status)); });
  }
  EXPECT_TRUE(backend->WaitForAsked(first + calls.size()));
  CallOutcome overloaded;
  overloaded.end = CallEnd::kOverloaded;
  for (size_t i = 0; i < calls.size(); ++i) backend->Answer(first + i, overloaded);
  std::set<std::string> pauses;
  for (Call& call : calls) {
    const google::rpc::Status status = RpcStatusOf(call.end.get_future().get());
    EXPECT_EQ(InfoOf(status).reason(), "OVERLOADED");
    for (const auto& detail : status.details()) {
      if (detail.Is<google::rpc::RetryInfo>()) pauses.insert(detail.value());
    }
  }
  return pauses;
}

TEST_F(ApiQueue, WorkersThatAreRefusedForLoadComeBackAtDifferentTimes) {
  v1::SettleRequest settle;
  v1::CompleteAndEnqueueRequest& complete = *settle.add_parts()->mutable_complete();
  complete.mutable_lease()->set_task_id("t1");
  complete.mutable_lease()->set_lease_token(1);
  complete.add_follow_ups()->mutable_task()->set_payload("next");
  const auto start_complete = [&](auto* context, auto* response, std::function<void(grpc::Status)> done) {
    stub_->async()->CompleteAndEnqueue(context, &complete, response, std::move(done));
  };
  EXPECT_GT(PausesAfterOverload<v1::CompleteAndEnqueueResponse>(&backend_, start_complete).size(), 1U);
  const auto start_settle = [&](auto* context, auto* response, std::function<void(grpc::Status)> done) {
    stub_->async()->Settle(context, &settle, response, std::move(done));
  };
  EXPECT_GT(PausesAfterOverload<v1::SettleResponse>(&backend_, start_settle).size(), 1U);
}

TEST_F(ApiQueue, ARepeatGetsTheFirstReceipt) {
  for (const auto kind :
       {storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE, storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED}) {
    CallOutcome outcome = Enqueued(17);
    auto* exception = outcome.result.mutable_enqueue()->add_exceptions();
    exception->set_kind(kind);
    exception->set_round(2);
    exception->set_node(1);
    exception->set_index(5);
    const std::jthread node = AnswerNext(outcome);
    grpc::ClientContext context;
    v1::EnqueueResponse response;
    ASSERT_TRUE(stub_->Enqueue(&context, OneTask("t1"), &response).ok());
    EXPECT_EQ(response.receipt().task_id(), "t1");
    EXPECT_EQ(response.receipt().epoch(), "2.1");
    EXPECT_EQ(response.receipt().index(), 5U);
    EXPECT_EQ(response.receipt().duplicate(), kind == storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE);
  }
}

TEST_F(ApiQueue, AnotherTaskUnderTheSameIdIsAConflict) {
  CallOutcome outcome = Enqueued(17);
  outcome.result.mutable_enqueue()->add_exceptions()->set_kind(storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT);
  const std::jthread node = AnswerNext(outcome);
  const grpc::Status status = Enqueue(OneTask("t1"));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::ALREADY_EXISTS);
  EXPECT_EQ(ReasonOf(status), "TASK_ID_CONFLICT");
}

TEST_F(ApiQueue, AnswersAndErrorsHaveMetadata) {
  for (const std::string& task_id : {std::string("good"), std::string(129, 'x')}) {
    const std::jthread node = task_id == "good" ? AnswerNext(Enqueued(17)) : std::jthread();
    grpc::ClientContext context;
    context.AddMetadata("fila-lamport", "5000");
    v1::EnqueueResponse response;
    EXPECT_EQ(stub_->Enqueue(&context, OneTask(task_id), &response).ok(), task_id == "good");
    EXPECT_GT(std::stoull(MetadataOf(context, "fila-lamport").value_or("0")), 5000U);
    EXPECT_EQ(MetadataOf(context, "fila-leader"), "127.0.0.1:50053");
    EXPECT_EQ(MetadataOf(context, "fila-epoch"), "4.3");
  }
  EXPECT_EQ(backend_.asked(0).lamport, 5000U);
}

TEST_F(ApiQueue, ABadLamportTimeIsRefused) {
  grpc::ClientContext context;
  context.AddMetadata("fila-lamport", "soon");
  v1::EnqueueResponse response;
  const grpc::Status status = stub_->Enqueue(&context, OneTask("t"), &response);
  EXPECT_EQ(ReasonOf(status), "LAMPORT_INVALID");
  EXPECT_EQ(backend_.asked_count(), 0U);
}

TEST_F(ApiQueue, InvalidRequestsNeverReachTheNode) {
  struct Case {
    const char* reason;
    const char* field;
    std::function<grpc::Status(grpc::ClientContext*)> call;
  };
  const auto batch = [this](int tasks) {
    return [this, tasks](grpc::ClientContext* context) {
      v1::EnqueueBatchRequest request;
      for (int i = 0; i < tasks; ++i) request.add_tasks();
      v1::EnqueueBatchResponse response;
      return stub_->EnqueueBatch(context, request, &response);
    };
  };
  const auto enqueue = [this](auto change) {
    return [this, change](grpc::ClientContext* context) {
      v1::EnqueueRequest request = OneTask("t");
      change(request);
      v1::EnqueueResponse response;
      return stub_->Enqueue(context, request, &response);
    };
  };
  const auto dequeue = [this](auto change) {
    return [this, change](grpc::ClientContext* context) {
      v1::DequeueRequest request;
      change(request);
      v1::DequeueResponse response;
      return stub_->Dequeue(context, request, &response);
    };
  };
  const Case cases[] = {
      {"TASKS_EMPTY", "tasks", batch(0)},
      {"TASKS_TOO_MANY", "tasks", batch(1001)},
      {"PAYLOAD_TOO_LARGE", "task.payload",
       enqueue([](auto& r) { r.mutable_task()->set_payload(std::string((1 << 20) + 1, 'x')); })},
      {"REQUEST_TOO_LARGE", "request",
       enqueue([](auto& r) { r.mutable_task()->set_payload(std::string(5 << 20, 'x')); })},
      {"TASK_ID_INVALID", "task.task_id",
       enqueue([](auto& r) { r.mutable_task()->set_task_id(std::string(129, 'x')); })},
      {"TASK_ID_INVALID", "task.task_id", enqueue([](auto& r) { r.mutable_task()->set_task_id("a\nb"); })},
      {"QUEUE_INVALID", "queue", enqueue([](auto& r) { r.set_queue("Überqueue"); })},
      {"DELAY_OUT_OF_RANGE", "task.delay",
       enqueue([](auto& r) { r.mutable_task()->mutable_delay()->set_seconds(-1); })},
      {"WAIT_OUT_OF_RANGE", "wait", dequeue([](auto& r) { r.mutable_wait()->set_seconds(-1); })},
      {"LEASE_DURATION_OUT_OF_RANGE", "lease_duration",
       dequeue([](auto& r) { r.mutable_lease_duration()->set_nanos(2'000'000'000); })},
      {"MAX_TASKS_OUT_OF_RANGE", "max_tasks", dequeue([](auto& r) { r.set_max_tasks(1001); })},
      {"LEASES_EMPTY", "leases",
       [this](grpc::ClientContext* context) {
         v1::AckResponse response;
         return stub_->Ack(context, {}, &response);
       }},
  };
  for (const Case& expected : cases) {
    grpc::ClientContext context;
    const grpc::Status status = expected.call(&context);
    EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT) << expected.reason;
    EXPECT_EQ(ReasonOf(status), expected.reason);
    EXPECT_EQ(FieldOf(status), expected.field);
    EXPECT_LT(status.error_details().size(), 4096U);
  }
  EXPECT_EQ(backend_.asked_count(), 0U);
}

TEST_F(ApiQueue, EachOutcomeReachesTheCaller) {
  const std::pair<CallEnd, grpc::StatusCode> ends[] = {
      {CallEnd::kNoLeader, grpc::StatusCode::UNAVAILABLE},
      {CallEnd::kOverloaded, grpc::StatusCode::RESOURCE_EXHAUSTED},
      {CallEnd::kDiskLow, grpc::StatusCode::RESOURCE_EXHAUSTED},
      {CallEnd::kStopping, grpc::StatusCode::UNAVAILABLE},
      {CallEnd::kUnknown, grpc::StatusCode::DEADLINE_EXCEEDED},
  };
  for (const auto& [end, code] : ends) {
    const std::jthread node = AnswerNext(Ended(end));
    EXPECT_EQ(Enqueue(OneTask("t")).error_code(), code);
  }
}

TEST_F(ApiQueue, TheNodesTimeEndsShortlyBeforeTheDeadline) {
  const std::jthread node = AnswerNext(Enqueued(1));
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + absl::Seconds(10)));
  v1::EnqueueResponse response;
  ASSERT_TRUE(stub_->Enqueue(&context, OneTask("t"), &response).ok());
  EXPECT_LE(backend_.asked(0).remaining, absl::Milliseconds(9'980));
  EXPECT_GT(backend_.asked(0).remaining, absl::Seconds(5));
}

TEST_F(ApiQueue, ACallWithoutDeadlineGetsTheRequestTimeout) {
  const std::jthread node = AnswerNext(Enqueued(1));
  EXPECT_TRUE(Enqueue(OneTask("t")).ok());
  EXPECT_EQ(backend_.asked(0).remaining, absl::Seconds(30) - kReplyMargin);
}

TEST_F(ApiQueue, ABatchReturnsOneResultPerTask) {
  CallOutcome outcome = Enqueued(9);
  auto* exception = outcome.result.mutable_enqueue()->add_exceptions();
  exception->set_position(1);  // of the command: the task t2
  exception->set_kind(storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT);
  const std::jthread node = AnswerNext(outcome);
  v1::EnqueueBatchRequest request;
  for (int i = 0; i < 4; ++i) request.add_tasks()->set_task_id("t" + std::to_string(i));
  request.mutable_tasks(1)->set_task_id("bad\n");
  grpc::ClientContext context;
  v1::EnqueueBatchResponse response;
  ASSERT_TRUE(stub_->EnqueueBatch(&context, request, &response).ok());
  ASSERT_EQ(response.results_size(), 4);
  EXPECT_EQ(response.results(0).receipt().task_id(), "t0");
  EXPECT_EQ(InfoOf(response.results(1).error()).reason(), "TASK_ID_INVALID");
  EXPECT_EQ(InfoOf(response.results(2).error()).reason(), "TASK_ID_CONFLICT");
  EXPECT_EQ(response.results(3).receipt().task_id(), "t3");
  EXPECT_EQ(response.results(3).receipt().index(), 9U);
}

TEST_F(ApiQueue, ABatchOfOnlyInvalidTasksNeverReachesTheNode) {
  v1::EnqueueBatchRequest request;
  request.add_tasks()->set_task_id("bad\n");
  grpc::ClientContext context;
  v1::EnqueueBatchResponse response;
  ASSERT_TRUE(stub_->EnqueueBatch(&context, request, &response).ok());
  ASSERT_EQ(response.results_size(), 1);
  EXPECT_EQ(response.results(0).error().code(), static_cast<int>(grpc::StatusCode::INVALID_ARGUMENT));
  EXPECT_EQ(backend_.asked_count(), 0U);
}

TEST_F(ApiQueue, AnAtomicBatchReturnsItsFirstConflict) {
  CallOutcome outcome = Enqueued(9);
  auto* exceptions = outcome.result.mutable_enqueue()->mutable_exceptions();
  exceptions->Add()->set_kind(storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED);
  auto* conflict = exceptions->Add();
  conflict->set_position(1);
  conflict->set_kind(storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT);
  const std::jthread node = AnswerNext(outcome);
  v1::EnqueueBatchRequest request;
  request.set_atomic(true);
  request.add_tasks()->set_task_id("t0");
  request.add_tasks()->set_task_id("t1");
  grpc::ClientContext context;
  v1::EnqueueBatchResponse response;
  const grpc::Status status = stub_->EnqueueBatch(&context, request, &response);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::ALREADY_EXISTS);
  EXPECT_EQ(FieldOf(status), "tasks[1].task_id");
  EXPECT_TRUE(backend_.asked(0).command.enqueue().atomic());
}

TEST_F(ApiQueue, LeaseUpdatesReturnOneResultPerLease) {
  CallOutcome outcome;
  for (const auto status : {storage::v1::LEASE_STATUS_OK, storage::v1::LEASE_STATUS_ALREADY_DONE,
                            storage::v1::LEASE_STATUS_STALE, storage::v1::LEASE_STATUS_NOT_FOUND}) {
    auto* update = outcome.result.mutable_update()->add_updates();
    update->set_status(status);
    update->set_deadline_us(1'700'000'000'250'000);
  }
  v1::ExtendLeaseRequest extend;
  v1::AckRequest ack;
  for (uint64_t i = 0; i < 4; ++i) {
    for (auto* lease : {extend.add_leases(), ack.add_leases()}) {
      lease->set_task_id("t" + std::to_string(i));
      lease->set_lease_token(100 + i);
    }
  }
  {
    const std::jthread node = AnswerNext(outcome);
    grpc::ClientContext context;
    v1::ExtendLeaseResponse response;
    ASSERT_TRUE(stub_->ExtendLease(&context, extend, &response).ok());
    ASSERT_EQ(response.results_size(), 4);
    EXPECT_EQ(response.results(0).lease_deadline().seconds(), 1'700'000'000);
    EXPECT_EQ(response.results(0).lease_deadline().nanos(), 250'000'000);
    EXPECT_FALSE(response.results(2).has_lease_deadline());
  }
  const std::jthread node = AnswerNext(outcome);
  grpc::ClientContext context;
  v1::AckResponse response;
  ASSERT_TRUE(stub_->Ack(&context, ack, &response).ok());
  ASSERT_EQ(response.results_size(), 4);
  EXPECT_EQ(response.results(0).status(), v1::ACK_STATUS_OK);
  EXPECT_EQ(response.results(1).status(), v1::ACK_STATUS_ALREADY_DONE);
  EXPECT_EQ(response.results(2).status(), v1::ACK_STATUS_STALE_LEASE);
  EXPECT_EQ(response.results(3).status(), v1::ACK_STATUS_NOT_FOUND);
  EXPECT_EQ(response.results(3).task_id(), "t3");
  EXPECT_EQ(backend_.asked(1).command_class, CommandClass::kFollowUp);
  EXPECT_EQ(backend_.asked(1).command.ack().leases(2).token(), 102U);
}

TEST_F(ApiQueue, AHalfRestoredStateIsNotShown) {
  backend_.answer_at_once = [](const auto&) { return CallOutcome{.end = CallEnd::kDone}; };
  backend_.AddQueue({.queue = "default", .ready = 3});
  v1::GetQueueStatsRequest request;
  request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
  for (const bool restoring : {true, false}) {
    backend_.restoring = restoring;
    grpc::ClientContext context;
    v1::GetQueueStatsResponse response;
    const grpc::Status status = v1::AdminService::NewStub(channel_)->GetQueueStats(&context, request, &response);
    EXPECT_EQ(ReasonOf(status), restoring ? "RESTORING" : "");
    grpc::ClientContext waiting;
    v1::WaitTaskRequest wait;
    wait.set_task_id("in-a-later-part");
    v1::WaitTaskResponse ended;
    EXPECT_EQ(ReasonOf(stub_->WaitTask(&waiting, wait, &ended)), restoring ? "RESTORING" : "TASK_NOT_FOUND");
  }
}

TEST_F(ApiQueue, StatsAskTheLeaderUnlessTheReadIsLocal) {
  backend_.AddQueue(
      {.queue = "mail", .ready = 3, .leased = 2, .delayed = 1, .dead = 4, .oldest_age = absl::Milliseconds(1500)});
  auto admin = v1::AdminService::NewStub(channel_);
  v1::GetQueueStatsRequest request;
  request.set_queue("mail");
  {
    const std::jthread node = AnswerNext({});
    grpc::ClientContext context;
    v1::GetQueueStatsResponse response;
    ASSERT_TRUE(admin->GetQueueStats(&context, request, &response).ok());
    EXPECT_EQ(response.ready(), 3U);
    EXPECT_EQ(response.leased(), 2U);
    EXPECT_EQ(response.delayed(), 1U);
    EXPECT_EQ(response.dead(), 4U);
    EXPECT_EQ(response.oldest_age().seconds(), 1);
    EXPECT_EQ(response.oldest_age().nanos(), 500'000'000);
    EXPECT_EQ(response.index(), 77U);
  }
  {
    const std::jthread node = AnswerNext(Ended(CallEnd::kNoLeader));
    grpc::ClientContext context;
    v1::GetQueueStatsResponse response;
    EXPECT_EQ(admin->GetQueueStats(&context, request, &response).error_code(), grpc::StatusCode::UNAVAILABLE);
  }
  request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
  request.set_queue("none");
  grpc::ClientContext context;
  v1::GetQueueStatsResponse response;
  const grpc::Status status = admin->GetQueueStats(&context, request, &response);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::NOT_FOUND);
  EXPECT_EQ(ReasonOf(status), "QUEUE_NOT_FOUND");
  EXPECT_TRUE(MetadataOf(context, "fila-lamport").has_value());
  EXPECT_EQ(backend_.asked_count(), 2U);
}

TEST_F(ApiQueue, QueuesAreListedInPages) {
  for (const char* queue : {"a", "b", "c"}) backend_.AddQueue({.queue = queue, .oldest_age = {}});
  auto admin = v1::AdminService::NewStub(channel_);
  v1::ListQueuesRequest request;
  request.set_page_size(2);
  request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
  v1::ListQueuesResponse first;
  v1::ListQueuesResponse second;
  grpc::ClientContext context_a;
  ASSERT_TRUE(admin->ListQueues(&context_a, request, &first).ok());
  ASSERT_EQ(first.queues_size(), 2);
  request.set_page_token(first.next_page_token());
  grpc::ClientContext context_b;
  ASSERT_TRUE(admin->ListQueues(&context_b, request, &second).ok());
  ASSERT_EQ(second.queues_size(), 1);
  EXPECT_EQ(second.queues(0).queue(), "c");
  EXPECT_EQ(second.next_page_token(), "");
}

storage::v1::TaskDetails DeadTask(const std::string& task_id) {
  storage::v1::TaskDetails task;
  task.set_task_id(task_id);
  task.set_state(storage::v1::TASK_STATE_DEAD);
  task.set_attempt(2);
  task.set_enqueued_us(1'700'000'000'000'000);
  for (uint32_t n = 1; n <= 2; ++n) {
    storage::v1::AttemptDetails* attempt = task.add_attempts();
    attempt->set_attempt(n);
    attempt->set_worker_id("w");
    attempt->set_leased_us(1'700'000'010'000'000);
    attempt->set_ended_us(1'700'000'020'500'000);
    attempt->set_end(n == 1 ? storage::v1::ATTEMPT_END_EXPIRED : storage::v1::ATTEMPT_END_NACKED);
    if (n == 2) attempt->set_reason("no such file");
  }
  task.set_payload("payload");
  storage::v1::Header* header = task.add_headers();
  header->set_name("k");
  header->set_value("v");
  return task;
}

TEST_F(ApiQueue, GetTaskReturnsItsAttempts) {
  backend_.AddQueue({.queue = "default", .oldest_age = {}});
  backend_.AddTask(DeadTask("a"));
  auto admin = v1::AdminService::NewStub(channel_);
  v1::GetTaskRequest request;
  request.set_task_id("a");
  request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
  const auto get = [&](v1::GetTaskResponse* response) {
    grpc::ClientContext context;
    return admin->GetTask(&context, request, response);
  };
  v1::GetTaskResponse response;
  ASSERT_TRUE(get(&response).ok());
  EXPECT_EQ(response.task().queue(), "default");
  EXPECT_EQ(response.task().task_id(), "a");
  EXPECT_EQ(response.task().state(), v1::TASK_STATE_DEAD);
  EXPECT_EQ(response.task().attempt(), 2U);
  EXPECT_EQ(response.task().age().seconds(), 100);
  EXPECT_FALSE(response.task().has_due_time());
  EXPECT_EQ(response.task().last_attempt().reason(), "no such file");
  ASSERT_EQ(response.attempts_size(), 2);
  EXPECT_EQ(response.attempts(0).end(), v1::ATTEMPT_END_EXPIRED);
  EXPECT_EQ(response.attempts(1).end(), v1::ATTEMPT_END_NACKED);
  EXPECT_EQ(response.attempts(1).lease_time().seconds(), 1'700'000'010);
  EXPECT_EQ(response.attempts(1).end_time().nanos(), 500'000'000);
  EXPECT_EQ(response.payload(), "payload");
  EXPECT_EQ(response.headers().at("k"), "v");
  EXPECT_EQ(response.index(), 77U);
  request.set_task_id("b");
  EXPECT_EQ(ReasonOf(get(&response)), "TASK_NOT_FOUND");
  request.set_queue("none");
  EXPECT_EQ(ReasonOf(get(&response)), "QUEUE_NOT_FOUND");
  request.set_task_id("");
  EXPECT_EQ(get(&response).error_code(), grpc::StatusCode::INVALID_ARGUMENT);
}

TEST_F(ApiQueue, ATaskThatIsAddedDuringTheWaitHasNotEnded) {
  backend_.AddQueue({.queue = "default", .oldest_age = {}});
  storage::v1::TaskDetails ready;
  ready.set_task_id("a");
  ready.set_state(storage::v1::TASK_STATE_READY);
  backend_.before_get_task = [&] { backend_.AddTask(ready); };
  v1::WaitTaskRequest request;
  request.set_task_id("a");
  const std::jthread node = AnswerNext({});
  v1::WaitTaskResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(v1::QueueService::NewStub(channel_)->WaitTask(&context, request, &response).ok());
  EXPECT_EQ(response.end(), v1::TASK_END_UNSPECIFIED);
}

// A command in the log could be carried out twice, the second time when the queue is empty.
TEST_F(ApiQueue, AQueueWithTasksIsNotDeletedByACommand) {
  backend_.AddQueue({.queue = "mail", .dead = 1, .oldest_age = {}});
  v1::DeleteQueueRequest request;
  request.set_queue("mail");
  const std::jthread node = AnswerNext({});
  v1::DeleteQueueResponse response;
  grpc::ClientContext context;
  const grpc::Status status = v1::AdminService::NewStub(channel_)->DeleteQueue(&context, request, &response);
  EXPECT_EQ(ReasonOf(status), "QUEUE_NOT_EMPTY");
  EXPECT_EQ(backend_.submitted(), 1U) << "it only reads";
}

TEST_F(ApiQueue, DeadTasksAreListedInPages) {
  backend_.AddQueue({.queue = "mail", .oldest_age = {}});
  for (const char* task_id : {"a", "b", "c"}) backend_.AddTask(DeadTask(task_id));
  auto admin = v1::AdminService::NewStub(channel_);
  v1::ListTasksRequest request;
  request.set_queue("mail");
  request.mutable_filter()->add_states(v1::TASK_STATE_DEAD);
  request.set_page_size(2);
  {
    const std::jthread node = AnswerNext({});
    v1::ListTasksResponse response;
    grpc::ClientContext context;
    ASSERT_TRUE(admin->ListTasks(&context, request, &response).ok());
    ASSERT_EQ(response.tasks_size(), 2);
    EXPECT_EQ(response.tasks(0).task().queue(), "mail");
    EXPECT_EQ(response.tasks(0).task().last_attempt().attempt(), 2U);
    EXPECT_EQ(response.index(), 77U);
    request.set_page_token(response.next_page_token());
  }
  request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
  v1::ListTasksResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(admin->ListTasks(&context, request, &response).ok());
  ASSERT_EQ(response.tasks_size(), 1);
  EXPECT_EQ(response.tasks(0).task().task_id(), "c");
  EXPECT_EQ(response.next_page_token(), "");
}

TEST_F(ApiQueue, TasksAreFoundBeforeTheyAreCancelled) {
  backend_.AddQueue({.queue = "mail", .oldest_age = {}});
  for (const char* task_id : {"a", "b"}) backend_.AddTask(DeadTask(task_id));
  auto admin = v1::AdminService::NewStub(channel_);
  v1::CancelTasksRequest request;
  request.set_queue("mail");
  request.mutable_selection()->mutable_filter()->add_states(v1::TASK_STATE_DEAD);
  request.mutable_selection()->set_dry_run(true);
  {
    const std::jthread node = AnswerNext({});
    v1::CancelTasksResponse response;
    grpc::ClientContext context;
    ASSERT_TRUE(admin->CancelTasks(&context, request, &response).ok());
    EXPECT_EQ(response.cancelled(), 2U);
    EXPECT_EQ(backend_.submitted(), 1U) << "a dry run only reads";
  }
  request.mutable_selection()->set_dry_run(false);
  const std::jthread read = AnswerNext({});
  CallOutcome outcome;
  outcome.result.mutable_tasks()->set_changed(1);
  v1::CancelTasksResponse response;
  const std::jthread node([&] {
    ASSERT_TRUE(backend_.WaitForAsked(3));
    backend_.Answer(2, outcome);
  });
  grpc::ClientContext context;
  ASSERT_TRUE(admin->CancelTasks(&context, request, &response).ok());
  EXPECT_EQ(response.cancelled(), 1U) << "the other one has changed meanwhile";
  const storage::v1::CancelCommand cancel = backend_.asked(2).command.cancel();
  EXPECT_EQ(cancel.tasks(1).task_id(), "b");
  EXPECT_EQ(cancel.tasks(1).place(), 2U);
  EXPECT_EQ(cancel.states(0), storage::v1::TASK_STATE_DEAD);
}

TEST_F(ApiQueue, ARedriveIsNeverRefusedForLoad) {
  auto admin = v1::AdminService::NewStub(channel_);
  v1::RedriveTasksRequest request;
  request.set_queue("mail");
  request.add_task_ids("a");
  {
    CallOutcome outcome;
    outcome.result.mutable_redrive()->set_redriven(1);
    outcome.result.mutable_redrive()->set_not_dead(2);
    outcome.result.mutable_redrive()->set_not_found(3);
    outcome.result.mutable_redrive()->set_dead(4);
    const std::jthread node = AnswerNext(outcome);
    v1::RedriveTasksResponse response;
    grpc::ClientContext context;
    ASSERT_TRUE(admin->RedriveTasks(&context, request, &response).ok());
    EXPECT_EQ(response.redriven(), 1U);
    EXPECT_EQ(response.not_dead(), 2U);
    EXPECT_EQ(response.not_found(), 3U);
    EXPECT_EQ(response.dead(), 4U);
  }
  EXPECT_EQ(backend_.asked(0).command_class, CommandClass::kFollowUp);
  EXPECT_EQ(backend_.asked(0).command.redrive().queue(), "mail");
  CallOutcome unknown;
  unknown.result.mutable_redrive()->set_queue_unknown(true);
  const std::jthread node = AnswerNext(unknown);
  v1::RedriveTasksResponse response;
  grpc::ClientContext context;
  const grpc::Status status = admin->RedriveTasks(&context, request, &response);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::NOT_FOUND);
  EXPECT_EQ(ReasonOf(status), "QUEUE_NOT_FOUND");
}

// By then other tasks are the first dead ones. The state machine knows what the first call did, and where it ended.
TEST_F(ApiQueue, ARepeatedRedriveGoesOnWhereTheFirstOneEnded) {
  backend_.AddQueue({.queue = "mail", .oldest_age = {}});
  for (const char* task_id : {"a", "b"}) backend_.AddTask(DeadTask(task_id));
  auto admin = v1::AdminService::NewStub(channel_);
  v1::RedriveTasksRequest request;
  request.set_queue("mail");
  request.set_max_tasks(1);
  request.mutable_filter();
  request.set_request_id("r");
  CallOutcome first;
  first.result.mutable_redrive()->set_redriven(1);
  first.result.mutable_redrive()->set_next(9);
  const std::jthread node([&] {
    ASSERT_TRUE(backend_.WaitForAsked(1));
    backend_.Answer(0, {});
    ASSERT_TRUE(backend_.WaitForAsked(2));
    backend_.Answer(1, first);
  });
  v1::RedriveTasksResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(admin->RedriveTasks(&context, request, &response).ok());
  EXPECT_EQ(backend_.asked(1).command.redrive().next(), 2U) << "where the page found now ends";
  EXPECT_EQ(response.next_page_token(), "9");
}

TEST_F(ApiQueue, TheClusterStatusNeedsNoLeader) {
  backend_.SetState({}, false);
  grpc::ClientContext context;
  v1::GetClusterStatusResponse response;
  ASSERT_TRUE(v1::ClusterService::NewStub(channel_)->GetClusterStatus(&context, {}, &response).ok());
  EXPECT_EQ(response.cluster_id(), "test");
  EXPECT_EQ(MetadataOf(context, "fila-leader"), "");
}

TEST_F(ApiQueue, AnErrorSaysThatThePortIsInUse) {
  const auto port = static_cast<uint16_t>(server_->port());
  const absl::Status status = Listen({.host = "127.0.0.1", .port = port, .flag = "--port"}).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_NE(status.message().find("in use"), std::string::npos);
  EXPECT_TRUE(Listen({.host = "127.0.0.1", .flag = "--port"}).ok());
  EXPECT_EQ(Listen({.host = "203.0.113.7", .flag = "--port"}).status().code(), absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace fila::api
