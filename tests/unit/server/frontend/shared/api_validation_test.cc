#include <limits>
#include <regex>
#include <set>
#include <string>

#include "gtest/gtest.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/frontend/shared/requests/queue_changes.h"
#include "server/frontend/shared/requests/validation.h"
#include "tests/unit/server/frontend/shared/plan_text.h"

namespace fila::api {
namespace {

const ApiSettings kSettings;
const absl::Time kNow = absl::FromUnixSeconds(1'700'000'000);

std::string FieldOf(const Error& error) {
  for (const auto& [name, value] : error.metadata) {
    if (name == "field") return value;
  }
  return "";
}

storage::v1::EnqueueCommand EnqueueOf(const EnqueuePlan& plan) {
  storage::v1::Command command;
  EXPECT_TRUE(command.ParseFromString(plan.command));
  return command.enqueue();
}

storage::v1::EnqueueCommand Planned(const v1::EnqueueRequest& request) {
  EnqueuePlan plan;
  const Refusal refusal = PlanEnqueue(request, kSettings, kNow, &plan);
  EXPECT_FALSE(refusal.has_value()) << refusal->message;
  return EnqueueOf(plan);
}

void ExpectRefused(const v1::EnqueueRequest& request, const std::string& reason, const std::string& field) {
  EnqueuePlan plan;
  const Refusal refusal = PlanEnqueue(request, kSettings, kNow, &plan);
  ASSERT_TRUE(refusal.has_value()) << request.ShortDebugString().substr(0, 200);
  EXPECT_EQ(refusal->code, grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(refusal->reason, reason);
  EXPECT_EQ(FieldOf(*refusal), field);
}

v1::EnqueueRequest OneTask() {
  v1::EnqueueRequest request;
  request.mutable_task()->set_payload("hello");
  return request;
}

TEST(ApiValidation, QueueNamesFollowTheRule) {
  const std::regex rule("[a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?");
  for (const std::string& name :
       {std::string("default"), std::string("a"), std::string("a.b_c-9"), std::string(80, 'x'), std::string(81, 'x'),
        std::string(), std::string("A"), std::string("-a"), std::string("a-"), std::string("a b"), std::string("ä"),
        std::string("a\n"), std::string("a/b")}) {
    EXPECT_EQ(IsQueueName(name), std::regex_match(name, rule)) << name;
  }
}

TEST(ApiValidation, AnEnqueueCommandHasEveryDefault) {
  v1::EnqueueRequest request = OneTask();
  (*request.mutable_task()->mutable_headers())["b"] = "2";
  (*request.mutable_task()->mutable_headers())["a"] = "1";
  const storage::v1::EnqueueCommand command = Planned(request);
  EXPECT_EQ(command.queue(), "default");
  EXPECT_EQ(command.dedup_window_us(), 600'000'000);
  EXPECT_EQ(command.max_attempts(), 20U);
  EXPECT_FALSE(command.atomic());
  ASSERT_EQ(command.tasks_size(), 1);
  EXPECT_EQ(command.tasks(0).payload(), "hello");
  EXPECT_EQ(command.tasks(0).headers(0).name(), "a");
  EXPECT_EQ(command.tasks(0).headers(1).name(), "b");
  EXPECT_EQ(command.tasks(0).task_id().size(), 36U) << "a UUID";
}

TEST(ApiValidation, AMissingTaskIsRefused) { ExpectRefused({}, "TASK_MISSING", "task"); }

TEST(ApiValidation, ABadQueueNameIsRefused) {
  v1::EnqueueRequest request = OneTask();
  request.set_queue("Not A Queue");
  ExpectRefused(request, "QUEUE_INVALID", "queue");
}

TEST(ApiValidation, TaskIdsAreLimited) {
  v1::EnqueueRequest request = OneTask();
  request.mutable_task()->set_task_id(std::string(128, 'x'));
  EXPECT_EQ(Planned(request).tasks(0).task_id(), std::string(128, 'x'));
  for (const std::string& bad : {std::string(129, 'x'), std::string("a\nb"), std::string("a\x7f"),
                                 std::string("\xc2\x85"), std::string("a\0b", 3)}) {
    request.mutable_task()->set_task_id(bad);
    ExpectRefused(request, "TASK_ID_INVALID", "task.task_id");
  }
}

TEST(ApiValidation, ThePayloadSizeIsLimited) {
  v1::EnqueueRequest request = OneTask();
  request.mutable_task()->set_payload(std::string(1 << 20, 'x'));
  EXPECT_EQ(Planned(request).tasks(0).payload().size(), size_t{1} << 20);
  request.mutable_task()->set_payload(std::string((1 << 20) + 1, 'x'));
  ExpectRefused(request, "PAYLOAD_TOO_LARGE", "task.payload");
}

TEST(ApiValidation, HeadersAreLimited) {
  v1::EnqueueRequest request = OneTask();
  auto& headers = *request.mutable_task()->mutable_headers();
  for (int i = 0; i < 64; ++i) headers["h" + std::to_string(i)] = "v";
  EXPECT_EQ(Planned(request).tasks(0).headers_size(), 64);
  headers["one more"] = "v";
  ExpectRefused(request, "HEADERS_TOO_MANY", "task.headers");
  headers.clear();
  headers["h"] = std::string((16 << 10) - 1, 'x');
  EXPECT_EQ(Planned(request).tasks(0).headers_size(), 1);
  headers["h"] = std::string(16 << 10, 'x');
  ExpectRefused(request, "HEADERS_TOO_LARGE", "task.headers");
}

TEST(ApiValidation, DelaysAreLimitedAndRoundedUp) {
  v1::EnqueueRequest request = OneTask();
  auto* delay = request.mutable_task()->mutable_delay();
  delay->set_nanos(1);
  EXPECT_EQ(Planned(request).tasks(0).delay_us(), 1);
  delay->set_nanos(0);
  delay->set_seconds(7 * 86'400);
  EXPECT_EQ(Planned(request).tasks(0).delay_us(), 7 * 86'400 * int64_t{1'000'000});
}

TEST(ApiValidation, NegativeAndInvalidDurationsAreRefused) {
  const std::pair<int64_t, int32_t> absurd[] = {
      {-1, 0},
      {0, -1},
      {366 * 86'400, 1},
      {0, 1'000'000'000},
      {1, -1},
      {std::numeric_limits<int64_t>::max(), 999'999'999},
      {std::numeric_limits<int64_t>::min(), 0},
      {0, std::numeric_limits<int32_t>::min()},
      {315'576'000'001, 0},
  };
  for (const auto& [seconds, nanos] : absurd) {
    v1::EnqueueRequest request = OneTask();
    request.mutable_task()->mutable_delay()->set_seconds(seconds);
    request.mutable_task()->mutable_delay()->set_nanos(nanos);
    ExpectRefused(request, "DELAY_OUT_OF_RANGE", "task.delay");

    v1::DequeueRequest dequeue;
    dequeue.mutable_wait()->set_seconds(seconds);
    dequeue.mutable_wait()->set_nanos(nanos);
    DequeuePlan plan;
    Refusal refusal = PlanDequeue(dequeue, kSettings, &plan);
    ASSERT_TRUE(refusal.has_value());
    EXPECT_EQ(refusal->reason, "WAIT_OUT_OF_RANGE");

    dequeue.clear_wait();
    dequeue.mutable_lease_duration()->set_seconds(seconds);
    dequeue.mutable_lease_duration()->set_nanos(nanos);
    refusal = PlanDequeue(dequeue, kSettings, &plan);
    ASSERT_TRUE(refusal.has_value());
    EXPECT_EQ(refusal->reason, "LEASE_DURATION_OUT_OF_RANGE");
  }
}

TEST(ApiValidation, DeliverAtCanBeInThePastButNotFarAhead) {
  v1::EnqueueRequest request = OneTask();
  auto* at = request.mutable_task()->mutable_deliver_at();
  at->set_seconds(1'700'000'060);
  at->set_nanos(5'000);
  EXPECT_EQ(Planned(request).tasks(0).delay_us(), 60'000'005) << "measured by the wall clock, not by cluster time";
  at->set_nanos(0);
  at->set_seconds(-1);
  EXPECT_EQ(Planned(request).tasks(0).delay_us(), 0);
  at->set_seconds(1'700'000'000 + 366 * 86'400 + 1);
  ExpectRefused(request, "DELIVER_AT_OUT_OF_RANGE", "task.deliver_at");
  at->set_seconds(std::numeric_limits<int64_t>::min());
  ExpectRefused(request, "DELIVER_AT_OUT_OF_RANGE", "task.deliver_at");
  at->set_seconds(std::numeric_limits<int64_t>::max());
  at->set_nanos(-1);
  ExpectRefused(request, "DELIVER_AT_OUT_OF_RANGE", "task.deliver_at");
}

TEST(ApiValidation, TheRequestSizeIsLimited) {
  v1::EnqueueBatchRequest request;
  for (int i = 0; i < 5; ++i) request.add_tasks()->set_payload(std::string(900 << 10, 'x'));
  EnqueuePlan plan;
  const Refusal refusal = PlanEnqueueBatch(request, kSettings, kNow, &plan);
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(refusal->reason, "REQUEST_TOO_LARGE");
  EXPECT_EQ(FieldOf(*refusal), "request");
}

TEST(ApiValidation, ABatchHasOneToAThousandTasks) {
  v1::EnqueueBatchRequest request;
  EnqueuePlan plan;
  Refusal refusal = PlanEnqueueBatch(request, kSettings, kNow, &plan);
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(refusal->reason, "TASKS_EMPTY");
  for (int i = 0; i < 1000; ++i) request.add_tasks();
  refusal = PlanEnqueueBatch(request, kSettings, kNow, &plan);
  EXPECT_FALSE(refusal.has_value());
  EXPECT_EQ(EnqueueOf(plan).tasks_size(), 1000);
  EXPECT_EQ(plan.task_ids.size(), 1000U);
  request.add_tasks();
  plan = {};
  refusal = PlanEnqueueBatch(request, kSettings, kNow, &plan);
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(refusal->reason, "TASKS_TOO_MANY");
  EXPECT_EQ(FieldOf(*refusal), "tasks");
}

v1::EnqueueBatchRequest BatchWithABadSecondAndFourth() {
  v1::EnqueueBatchRequest request;
  for (int i = 0; i < 5; ++i) request.add_tasks()->set_task_id("t" + std::to_string(i));
  request.mutable_tasks(1)->set_task_id("bad\n");
  request.mutable_tasks(3)->mutable_delay()->set_seconds(-1);
  return request;
}

TEST(ApiValidation, OnlyTheInvalidTasksOfABatchAreRefused) {
  EnqueuePlan plan;
  ASSERT_FALSE(PlanEnqueueBatch(BatchWithABadSecondAndFourth(), kSettings, kNow, &plan).has_value());
  const storage::v1::EnqueueCommand command = EnqueueOf(plan);
  ASSERT_EQ(command.tasks_size(), 3);
  EXPECT_EQ(command.tasks(0).task_id(), "t0");
  EXPECT_EQ(command.tasks(1).task_id(), "t2");
  EXPECT_EQ(command.tasks(2).task_id(), "t4");
  ASSERT_EQ(plan.refused.size(), 2U);
  EXPECT_EQ(plan.refused[0].position, 1U);
  EXPECT_EQ(FieldOf(plan.refused[0].error), "tasks[1].task_id");
  EXPECT_EQ(FieldOf(plan.refused[1].error), "tasks[3].delay");
}

TEST(ApiValidation, AnInvalidTaskMakesAnAtomicBatchFail) {
  v1::EnqueueBatchRequest request = BatchWithABadSecondAndFourth();
  request.set_atomic(true);
  EnqueuePlan plan;
  const Refusal refusal = PlanEnqueueBatch(request, kSettings, kNow, &plan);
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(FieldOf(*refusal), "tasks[1].task_id");
}

TEST(ApiValidation, EachCallHasItsOwnNumber) {
  v1::EnqueueRequest one;
  one.mutable_task()->set_task_id("t");
  EXPECT_NE(Planned(one).call(), Planned(one).call());
  v1::EnqueueBatchRequest batch;
  batch.add_tasks()->set_task_id("t");
  EnqueuePlan plans[2];
  for (EnqueuePlan& plan : plans) ASSERT_FALSE(PlanEnqueueBatch(batch, kSettings, kNow, &plan).has_value());
  EXPECT_NE(EnqueueOf(plans[0]).call(), EnqueueOf(plans[1]).call());
}

TEST(ApiValidation, AReusedCommandKeepsNothingOfTheLastMessage) {
  v1::EnqueueStreamRequest first;
  v1::NewTask* task = first.add_tasks();
  task->set_task_id("first");
  task->set_payload("payload");
  (*task->mutable_headers())["name"] = "value";
  task->mutable_delay()->set_seconds(5);
  first.add_tasks()->set_task_id("bad\n");
  EnqueuePlan plan;
  ASSERT_FALSE(PlanEnqueueMessage(first, kSettings, kNow, TaskIds::kDrop, &plan).has_value());
  v1::EnqueueStreamRequest second;
  second.add_tasks()->set_task_id("second");
  plan = {};
  ASSERT_FALSE(PlanEnqueueMessage(second, kSettings, kNow, TaskIds::kDrop, &plan).has_value());
  const storage::v1::EnqueueCommand command = EnqueueOf(plan);
  ASSERT_EQ(command.tasks_size(), 1);
  EXPECT_EQ(command.tasks(0).task_id(), "second");
  EXPECT_EQ(command.tasks(0).payload(), "");
  EXPECT_EQ(command.tasks(0).headers_size(), 0);
  EXPECT_EQ(command.tasks(0).delay_us(), 0);
}

TEST(ApiValidation, ADequeueCommandHasEveryDefault) {
  DequeuePlan plan;
  ASSERT_FALSE(PlanDequeue({}, kSettings, &plan).has_value());
  EXPECT_EQ(plan.lease.queue(), "default");
  EXPECT_EQ(plan.lease.max_tasks(), 1U);
  EXPECT_EQ(plan.lease.lease_duration_us(), 30'000'000);
  EXPECT_EQ(plan.wait, absl::ZeroDuration());
}

TEST(ApiValidation, TheFieldsOfADequeueAreLimited) {
  const auto reason = [](auto change) {
    v1::DequeueRequest request;
    change(request);
    DequeuePlan plan;
    const Refusal refusal = PlanDequeue(request, kSettings, &plan);
    return refusal ? std::string(refusal->reason) : "";
  };
  EXPECT_EQ(reason([](auto& r) { r.set_max_tasks(1000); }), "");
  EXPECT_EQ(reason([](auto& r) { r.set_max_tasks(1001); }), "MAX_TASKS_OUT_OF_RANGE");
  EXPECT_EQ(reason([](auto& r) { r.mutable_wait()->set_seconds(60); }), "");
  EXPECT_EQ(reason([](auto& r) { r.mutable_wait()->set_seconds(61); }), "WAIT_OUT_OF_RANGE");
  EXPECT_EQ(reason([](auto& r) { r.mutable_lease_duration()->set_seconds(43'200); }), "");
  EXPECT_EQ(reason([](auto& r) { r.mutable_lease_duration()->set_seconds(43'201); }), "LEASE_DURATION_OUT_OF_RANGE");
  EXPECT_EQ(reason([](auto& r) { r.mutable_lease_duration()->set_nanos(999'999'999); }), "LEASE_DURATION_OUT_OF_RANGE");
  EXPECT_EQ(reason([](auto& r) { r.mutable_lease_duration(); }), "");
  EXPECT_EQ(reason([](auto& r) { r.set_worker_id(std::string(129, 'w')); }), "WORKER_ID_INVALID");
  EXPECT_EQ(reason([](auto& r) { r.set_request_id("a\tb"); }), "REQUEST_ID_INVALID");
  EXPECT_EQ(reason([](auto& r) { r.set_queue("-"); }), "QUEUE_INVALID");
}

TEST(ApiValidation, TheNumberOfLeasesIsLimited) {
  std::string command;
  v1::AckRequest ack;
  EXPECT_EQ(PlanAck(ack, kSettings, &command)->reason, "LEASES_EMPTY");
  for (int i = 0; i < 1000; ++i) ack.add_leases()->set_task_id("t");
  EXPECT_FALSE(PlanAck(ack, kSettings, &command).has_value());
  ack.add_leases()->set_task_id("t");
  EXPECT_EQ(PlanAck(ack, kSettings, &command)->reason, "LEASES_TOO_MANY");
  ack.clear_leases();
  ack.add_leases()->set_lease_token(1);
  EXPECT_EQ(FieldOf(*PlanAck(ack, kSettings, &command)), "leases[0].task_id");
}

TEST(ApiValidation, ClientsCantIdentifyALeaseByItsWorker) {
  std::string command;
  v1::AckRequest ack;
  ack.add_leases()->set_task_id("t");
  ASSERT_FALSE(PlanAck(ack, kSettings, &command).has_value());
  storage::v1::Command made;
  ASSERT_TRUE(made.ParseFromString(command));
  EXPECT_EQ(made.ack().leases(0).worker_id(), "");

  ASSERT_FALSE(PlanAckByWorker("t", "w", &command).has_value());
  ASSERT_TRUE(made.ParseFromString(command));
  EXPECT_EQ(made.ack().queue(), "default");
  EXPECT_EQ(made.ack().leases(0).worker_id(), "w");
  EXPECT_EQ(made.ack().leases(0).token(), 0U);
  EXPECT_EQ(PlanAckByWorker("", "w", &command)->reason, "TASK_ID_INVALID");
}

TEST(ApiValidation, TheOwnTextsOfALeaseAreCutAndTheRestCounts) {
  std::string command;
  v1::NackRequest nack;
  v1::LeaseRef* lease = nack.add_leases();
  lease->set_task_id("t");
  lease->set_reason(std::string(5 << 20, 'r'));
  lease->set_stack_trace(std::string(5 << 20, 's') + "end");
  ASSERT_EQ(PlanNack(nack, kSettings, &command), std::nullopt);
  storage::v1::Command made;
  ASSERT_TRUE(made.ParseFromString(command));
  const storage::v1::Lease& kept = made.nack().leases(0);
  EXPECT_EQ(kept.reason().size(), 256U);
  EXPECT_LE(kept.stack_trace().size(), 4096U);
  EXPECT_TRUE(kept.stack_trace().ends_with("end"));
  nack.set_not_begun(true);
  EXPECT_EQ(PlanNack(nack, kSettings, &command)->reason, "NOT_BEGUN_WITH_DELAY_OR_REASON");
  nack.set_not_begun(false);
  lease->set_reason(kept.reason());
  lease->set_stack_trace(kept.stack_trace());
  while (nack.leases_size() < 1000) *nack.add_leases() = *lease;
  EXPECT_EQ(PlanNack(nack, kSettings, &command)->reason, "REQUEST_TOO_LARGE");
}

TEST(ApiValidation, TheFieldsOfNackAndExtendAreLimited) {
  std::string command;
  v1::NackRequest nack;
  nack.add_leases()->set_task_id("t");
  nack.set_reason(std::string(5 << 20, 'r'));
  EXPECT_FALSE(PlanNack(nack, kSettings, &command).has_value());
  EXPECT_LT(command.size(), 300U) << "the reason is cut";
  nack.clear_reason();
  nack.mutable_delay()->set_seconds(-1);
  EXPECT_EQ(PlanNack(nack, kSettings, &command)->reason, "DELAY_OUT_OF_RANGE");
  nack.set_not_begun(true);
  EXPECT_EQ(PlanNack(nack, kSettings, &command)->reason, "NOT_BEGUN_WITH_DELAY_OR_REASON");
  nack.clear_delay();
  nack.clear_reason();
  nack.set_reject(true);
  EXPECT_EQ(PlanNack(nack, kSettings, &command)->reason, "REJECT_WITH_DELAY_OR_NOT_BEGUN");
  nack.set_not_begun(false);
  EXPECT_EQ(PlanNack(nack, kSettings, &command), std::nullopt);
  nack.mutable_delay()->set_seconds(1);
  EXPECT_EQ(PlanNack(nack, kSettings, &command)->reason, "REJECT_WITH_DELAY_OR_NOT_BEGUN");
  nack.clear_delay();
  EXPECT_FALSE(PlanNack(nack, kSettings, &command).has_value());

  v1::ExtendLeaseRequest extend;
  extend.add_leases()->set_task_id("t");
  ASSERT_FALSE(PlanExtend(extend, kSettings, &command).has_value());
  storage::v1::Command made;
  ASSERT_TRUE(made.ParseFromString(command));
  EXPECT_EQ(made.extend().lease_duration_us(), 30'000'000);
  extend.mutable_lease_duration()->set_nanos(1);
  EXPECT_EQ(PlanExtend(extend, kSettings, &command)->reason, "LEASE_DURATION_OUT_OF_RANGE");
}

TEST(ApiValidation, ThePageSizeIsLimited) {
  uint32_t page_size = 0;
  v1::ListQueuesRequest request;
  ASSERT_FALSE(CheckListQueues(request, &page_size).has_value());
  EXPECT_EQ(page_size, 100U);
  request.set_page_size(1001);
  EXPECT_EQ(CheckListQueues(request, &page_size)->reason, "PAGE_SIZE_OUT_OF_RANGE");
  request.set_page_size(1);
  request.set_page_token("No Token");
  EXPECT_EQ(CheckListQueues(request, &page_size)->reason, "PAGE_TOKEN_INVALID");
  request.clear_page_token();
  request.set_consistency(static_cast<v1::ReadConsistency>(9));
  EXPECT_EQ(CheckListQueues(request, &page_size)->reason, "CONSISTENCY_INVALID");
}

TEST(ApiValidation, AListingWithAnUnknownFieldIsRefusedInsteadOfWidened) {
  storage::v1::TaskQuery query;
  v1::ListTasksRequest request;
  ASSERT_TRUE(request.ParseFromString("\x38\x05"));  // the reserved field 7, with TASK_STATE_DEAD
  const Refusal refusal = PlanListTasks(request, &query);
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(refusal->reason, "REQUEST_INVALID");
}

TEST(ApiValidation, ListedTasksAreFiltered) {
  storage::v1::TaskQuery query;
  v1::ListTasksRequest request;
  ASSERT_FALSE(PlanListTasks(request, &query).has_value());
  EXPECT_EQ(query.queue(), "default");
  EXPECT_EQ(query.from(), 0U);
  EXPECT_EQ(query.max_tasks(), 100U);
  request.set_page_token("42");
  request.set_page_size(7);
  request.mutable_filter()->add_states(v1::TASK_STATE_DEAD);
  (*request.mutable_filter()->mutable_headers())["a"] = "b";
  request.mutable_filter()->mutable_min_age()->set_seconds(1);
  query.Clear();
  ASSERT_FALSE(PlanListTasks(request, &query).has_value());
  EXPECT_EQ(query.from(), 42U);
  EXPECT_EQ(query.max_tasks(), 7U);
  EXPECT_EQ(query.states(0), storage::v1::TASK_STATE_DEAD);
  EXPECT_EQ(query.headers(0).value(), "b");
  EXPECT_EQ(query.min_age_us(), 1'000'000);
  for (const char* bad : {"x", "-1", "4 2", "99999999999999999999"}) {
    request.set_page_token(bad);
    EXPECT_EQ(PlanListTasks(request, &query).value().reason, "PAGE_TOKEN_INVALID") << bad;
  }
  request.set_page_size(1001);
  EXPECT_EQ(PlanListTasks(request, &query)->reason, "PAGE_SIZE_OUT_OF_RANGE");
  request.mutable_filter()->mutable_min_age()->set_seconds(-1);
  EXPECT_EQ(FieldOf(*PlanListTasks(request, &query)), "filter.min_age");
  request.mutable_filter()->add_states(v1::TASK_STATE_ACKED);
  EXPECT_EQ(PlanListTasks(request, &query)->reason, "STATE_NOT_LISTED");
  request.set_queue("Q");
  EXPECT_EQ(PlanListTasks(request, &query)->reason, "QUEUE_INVALID");
}

TEST(ApiValidation, ASelectionMustSayWhichTasks) {
  storage::v1::TaskQuery query;
  v1::TaskSelection selection;
  EXPECT_EQ(PlanSelection("", selection, &query)->reason, "SELECTION_EMPTY");
  selection.mutable_filter();
  EXPECT_FALSE(PlanSelection("", selection, &query).has_value()) << "an empty filter means all";
  selection.add_task_ids("");
  EXPECT_EQ(FieldOf(*PlanSelection("", selection, &query)), "selection.task_ids[0]");
}

// The settings in the command for an UpdateQueue call.
storage::v1::QueueSettings Updated(const v1::UpdateQueueRequest& request) {
  std::string command;
  storage::v1::Command made;
  EXPECT_FALSE(PlanQueueChange(request, {}, &command).has_value());
  EXPECT_TRUE(made.ParseFromString(command));
  return made.configure_queue().settings();
}

TEST(ApiValidation, AnUpdateChangesOnlyWhatItNames) {
  v1::UpdateQueueRequest request;
  std::string command;
  EXPECT_EQ(PlanQueueChange(request, {}, &command)->reason, "SETTINGS_EMPTY");
  request.mutable_settings()->set_max_attempts(0);
  EXPECT_TRUE(Updated(request).has_max_attempts());
  EXPECT_FALSE(Updated(request).has_dedup_window_us());
  request.mutable_update_mask()->add_paths("dedup_window");
  EXPECT_FALSE(Updated(request).has_max_attempts());
  EXPECT_EQ(Updated(request).dedup_window_us(), 600'000'000) << "absent, so it gets the node's default";
  request.mutable_update_mask()->add_paths("priority");
  EXPECT_EQ(PlanQueueChange(request, {}, &command)->reason, "UPDATE_MASK_INVALID");
}

TEST(ApiValidation, QueueSettingsHaveRanges) {
  const auto field_of = [](const auto& change) {
    v1::CreateQueueRequest request;
    request.set_queue("q");
    change(*request.mutable_settings());
    std::string command;
    const Refusal refusal = PlanQueueChange(request, {}, &command);
    return refusal ? FieldOf(*refusal) : std::string();
  };
  EXPECT_EQ(field_of([](v1::QueueSettings&) {}), "");
  EXPECT_EQ(field_of([](v1::QueueSettings& s) { s.mutable_lease_duration()->set_nanos(1); }),
            "settings.lease_duration");
  EXPECT_EQ(field_of([](v1::QueueSettings& s) { s.set_max_attempts(1001); }), "settings.max_attempts");
  EXPECT_EQ(field_of([](v1::QueueSettings& s) { s.mutable_dedup_window(); }), "");
  EXPECT_EQ(field_of([](v1::QueueSettings& s) { s.mutable_dedup_window()->set_nanos(1); }), "settings.dedup_window");
  EXPECT_EQ(field_of([](v1::QueueSettings& s) { s.mutable_time_limit()->set_nanos(1); }), "settings.time_limit");
  EXPECT_EQ(field_of([](v1::QueueSettings& s) { s.mutable_retry_delay()->set_seconds(-1); }), "settings.retry_delay");
  EXPECT_EQ(field_of([](v1::QueueSettings& s) { s.mutable_default_ttl()->set_nanos(5); }), "settings.default_ttl");
}

TEST(ApiValidation, WhatDestroysAQueueMustNameIt) {
  storage::v1::Command command;
  EXPECT_EQ(PlanQueueChange(v1::PurgeQueueRequest(), &command)->reason, "QUEUE_INVALID");
  EXPECT_EQ(PlanQueueChange(v1::DeleteQueueRequest(), &command)->reason, "QUEUE_INVALID");
}

TEST(ApiValidation, GetTaskNeedsATaskId) {
  std::string queue;
  v1::GetTaskRequest request;
  EXPECT_EQ(CheckGetTask(request, &queue)->reason, "TASK_ID_INVALID");
  request.set_task_id("a");
  ASSERT_FALSE(CheckGetTask(request, &queue).has_value());
  EXPECT_EQ(queue, "default");
  request.set_task_id(std::string(129, 'a'));
  EXPECT_EQ(FieldOf(*CheckGetTask(request, &queue)), "task_id");
}

TEST(ApiValidation, ARedriveWithoutARequestIdGetsAGeneratedOne) {
  std::string command;
  storage::v1::TaskQuery query;
  v1::RedriveTasksRequest request;
  request.add_task_ids("a");
  storage::v1::Command made[3];
  for (storage::v1::Command& one : made) {
    ASSERT_FALSE(PlanRedrive(request, {}, &command, &query).has_value());
    ASSERT_TRUE(one.ParseFromString(command));
    if (&one == &made[1]) request.set_request_id("mine");
  }
  EXPECT_NE(made[0].redrive().request_id(), made[1].redrive().request_id());
  EXPECT_EQ(made[2].redrive().request_id(), "mine");
  request.set_request_id("a\n");
  EXPECT_EQ(PlanRedrive(request, {}, &command, &query)->reason, "REQUEST_ID_INVALID");
}

TEST(ApiValidation, ARedriveTakesTaskIdsOrAMaximum) {
  std::string command;
  storage::v1::TaskQuery query;
  storage::v1::Command made;
  v1::RedriveTasksRequest request;
  EXPECT_EQ(PlanRedrive(request, {}, &command, &query).value().reason, "SELECTION_EMPTY");
  request.set_max_tasks(1000);
  ASSERT_FALSE(PlanRedrive(request, {}, &command, &query).has_value());
  ASSERT_TRUE(made.ParseFromString(command));
  EXPECT_EQ(made.redrive().queue(), "default");
  EXPECT_EQ(made.redrive().max_tasks(), 1000U);
  request.set_max_tasks(3);
  ASSERT_FALSE(PlanRedrive(request, {}, &command, &query).has_value());
  ASSERT_TRUE(made.ParseFromString(command));
  EXPECT_EQ(made.redrive().max_tasks(), 3U);
  request.add_task_ids("a");
  EXPECT_EQ(PlanRedrive(request, {}, &command, &query)->reason, "MAX_TASKS_OUT_OF_RANGE");
  request.set_max_tasks(0);
  ASSERT_FALSE(PlanRedrive(request, {}, &command, &query).has_value());
  ASSERT_TRUE(made.ParseFromString(command));
  EXPECT_EQ(made.redrive().task_ids(0), "a");
  EXPECT_EQ(made.redrive().max_tasks(), 0U);
  request.add_task_ids("");
  EXPECT_EQ(FieldOf(*PlanRedrive(request, {}, &command, &query)), "task_ids[1]");
  while (request.task_ids_size() <= 1000) request.add_task_ids("b");
  EXPECT_EQ(PlanRedrive(request, {}, &command, &query)->reason, "TASK_IDS_TOO_MANY");
  request.clear_task_ids();
  request.set_max_tasks(1001);
  EXPECT_EQ(PlanRedrive(request, {}, &command, &query)->reason, "MAX_TASKS_OUT_OF_RANGE");
}

TEST(ApiValidation, LamportTimesFarAheadAreRefused) {
  uint64_t lamport = 0;
  EXPECT_FALSE(ParseLamport("42", 0, &lamport).has_value());
  EXPECT_EQ(lamport, 42U);
  EXPECT_FALSE(ParseLamport("1099511627776", 0, &lamport).has_value());
  for (const char* bad :
       {"", "-1", "x", "1 ", "0x10", "1099511627777", "18446744073709551615", "99999999999999999999"}) {
    const Refusal refusal = ParseLamport(bad, 0, &lamport);
    ASSERT_TRUE(refusal.has_value()) << bad;
    EXPECT_EQ(refusal->reason, "LAMPORT_INVALID");
  }
}

TEST(ApiValidation, AReplaceKeyIsLimitedAndExcludesASet) {
  v1::EnqueueRequest request;
  v1::NewTask& task = *request.mutable_task();
  task.mutable_max_delay();
  EXPECT_EQ(Planned(request).tasks(0).max_delay_us(), 0);
  task.mutable_max_delay()->set_nanos(1);
  ExpectRefused(request, "MAX_DELAY_WITHOUT_REPLACE_KEY", "task.max_delay");
  for (const std::string& bad : {std::string(129, 'k'), std::string("a\0b", 3)}) {
    task.set_replace_key(bad);
    ExpectRefused(request, "REPLACE_KEY_INVALID", "task.replace_key");
  }
  task.set_replace_key(std::string(128, 'k'));
  EXPECT_EQ(Planned(request).tasks(0).replace_key(), task.replace_key());
  EXPECT_EQ(Planned(request).tasks(0).max_delay_us(), 1);
  task.mutable_max_delay()->set_seconds(31'622'400);
  ExpectRefused(request, "DELAY_OUT_OF_RANGE", "task.max_delay");
  EXPECT_EQ(PlanText<v1::EnqueueRequest>("task { replace_key: 'k' set: 's' }").reason, "REPLACE_KEY_WITH_SET");
  EXPECT_EQ(PlanText<v1::OpenSetRequest>("name: 'a' task { replace_key: 'k' set: 's' }").reason,
            "REPLACE_KEY_WITH_SET");
}

TEST(ApiValidation, ASnoozeExcludesTheOtherKindsOfNack) {
  const auto plan = [](const std::string& how) { return PlanText<v1::NackRequest>("leases { task_id: 'a' } " + how); };
  EXPECT_EQ(plan("snooze: true reject: true").reason, "SNOOZE_WITH_REJECT_OR_NOT_BEGUN");
  EXPECT_EQ(plan("snooze: true not_begun: true").reason, "SNOOZE_WITH_REJECT_OR_NOT_BEGUN");
  EXPECT_EQ(plan("snooze: true backoff: true").reason, "BACKOFF_WITHOUT_RETRY");
  EXPECT_EQ(plan("whole_group: true not_begun: true").reason, "WHOLE_GROUP_WITHOUT_SNOOZE");
  EXPECT_EQ(plan("snooze: true delay { seconds: -1 }").reason, "DELAY_OUT_OF_RANGE");
  const storage::v1::NackCommand nack = plan("snooze: true whole_group: true delay { seconds: 2 }").command.nack();
  EXPECT_TRUE(nack.snooze() && nack.whole_group());
  EXPECT_EQ(nack.delay_us(), 2'000'000);
}

TEST(ApiValidation, ANackBacksOffUnlessItSaysWhatToDo) {
  const auto backs_off = [](const std::string& how) {
    return PlanText<v1::NackRequest>("leases { task_id: 'a' } " + how).command.nack().backoff();
  };
  for (const char* how : {"", "reason: 'down'", "backoff: true delay {}"}) EXPECT_TRUE(backs_off(how)) << how;
  for (const char* how : {"delay {}", "delay { seconds: 1 }", "snooze: true", "reject: true"}) {
    EXPECT_FALSE(backs_off(how)) << how;
  }
}

TEST(ApiValidation, BadSettingsOfGroupsAreRefused) {
  const auto reason = [](const std::string& text) { return PlanText<v1::UpdateGroupRequest>(text).reason; };
  EXPECT_EQ(reason("settings { paused: true }"), "GROUP_INVALID");
  EXPECT_EQ(reason("group: 'a\\n' settings { paused: true }"), "GROUP_INVALID");
  EXPECT_EQ(reason("group: 'a' update_mask { paths: '' }"), "SETTINGS_EMPTY");
  EXPECT_EQ(reason("group: 'a' update_mask { paths: ['rate', 'burst'] }"), "UPDATE_MASK_INVALID");
  EXPECT_EQ(reason("group: 'a' settings { rate { per_second: nan } }"), "RATE_OUT_OF_RANGE");
  EXPECT_EQ(reason("group: 'a' settings { rate { per_second: 1 burst: 1000001 } }"), "BURST_OUT_OF_RANGE");
  EXPECT_EQ(reason("group: 'a' settings { rate { burst: 5 } }"), "BURST_WITHOUT_RATE");
  EXPECT_EQ(PlanText<v1::UpdateQueueRequest>("settings { rate { burst: 5 } }").reason, "BURST_WITHOUT_RATE");
  EXPECT_EQ(PlanText<v1::UpdateQueueRequest>("settings { rate_per_group { burst: 5 } }").reason, "BURST_WITHOUT_RATE");
  EXPECT_EQ(PlanText<v1::UpdateQueueRequest>("settings { rate_per_group { per_second: -1 } }").reason,
            "RATE_OUT_OF_RANGE");
}

TEST(ApiValidation, AGroupKeepsAZeroAndOnlyTheMaskResetsASetting) {
  const auto plan = [](const std::string& text) {
    return PlanText<v1::UpdateGroupRequest>("group: 'a' " + text).command.configure_group();
  };
  const auto zeros = plan("settings { rate {} max_leased: 0 }");
  EXPECT_TRUE(zeros.change_rate() && zeros.change_limit() && !zeros.change_pause());
  EXPECT_TRUE(zeros.settings().has_deliveries_per_1000s() && zeros.settings().has_max_leased());
  const auto reset = plan("settings { max_leased: 3 } update_mask { paths: ['rate', 'paused'] }");
  EXPECT_TRUE(reset.change_rate() && !reset.change_limit() && reset.change_pause());
  EXPECT_EQ(reset.settings().ByteSizeLong(), 0U);
  EXPECT_NE(reset.request_id(), zeros.request_id());
  EXPECT_EQ(plan("settings { rate { per_second: 50 } }").settings().burst(), 5U);
}

}  // namespace
}  // namespace fila::api
