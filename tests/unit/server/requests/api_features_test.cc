// Calls that need a newer version than some member has.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/requests/enqueue_plan.h"
#include "server/requests/queue_changes.h"
#include "server/requests/schedule_plan.h"
#include "server/requests/set_plan.h"
#include "server/requests/validation.h"
#include "tests/unit/server/requests/plan_text.h"

namespace fila::api {
namespace {

// The plan for a plain task, one with a priority, and one with a group.
EnqueuePlan PlanWith(OldestMember oldest) {
  v1::EnqueueBatchRequest request;
  request.add_tasks();
  request.add_tasks()->set_priority(1);
  request.add_tasks()->set_group("a");
  EnqueuePlan plan;
  EXPECT_FALSE(PlanEnqueueBatch(request, {.oldest_member = [oldest] { return oldest; }}, absl::UnixEpoch(), &plan));
  return plan;
}

TEST(ApiFeatures, AnOldMemberIsNamedInTheRefusalOfPrioritiesAndGroups) {
  const EnqueuePlan plan = PlanWith({.node = NodeId{7}, .level = 0});
  EXPECT_EQ(plan.task_ids.size(), 1U);
  ASSERT_EQ(plan.refused.size(), 2U);
  for (const RefusedTask& task : plan.refused) {
    EXPECT_NE(task.position, 0U);
    EXPECT_EQ(task.error.code, grpc::StatusCode::FAILED_PRECONDITION);
    EXPECT_EQ(task.error.reason, "UPGRADE_NEEDED");
    EXPECT_THAT(task.error.message, ::testing::HasSubstr("need version 0.2.0 on all nodes, but node 7 has an older"));
  }
}

TEST(ApiFeatures, NothingIsRefusedOnceAllMembersHaveTheLevel) {
  EXPECT_EQ(PlanWith({.node = NodeId{7}, .level = kPrioritiesAndGroups.level}).task_ids.size(), 3U);
}

ApiSettings BesideRelease010() {
  return {.oldest_member = [] { return OldestMember{.node = NodeId{7}, .level = 0}; }};
}

bool NeedsUpgrade(const Refusal& refusal) { return refusal && refusal->reason == "UPGRADE_NEEDED"; }

TEST(ApiFeatures, AnOldMemberGetsNoSetsAndNoSkippingSchedules) {
  storage::v1::Command command;
  v1::OpenSetRequest open;
  open.set_name("album");
  EXPECT_TRUE(NeedsUpgrade(PlanOpenSet(open, BesideRelease010(), &command)));
  v1::EnqueueRequest member;
  member.mutable_task()->set_set("album");
  EXPECT_TRUE(NeedsUpgrade(FillEnqueue(member, BesideRelease010(), absl::UnixEpoch(), command.mutable_enqueue())));
  v1::CreateScheduleRequest create;
  create.mutable_schedule()->set_name("report");
  create.mutable_schedule()->set_cron("@daily");
  EXPECT_FALSE(PlanSchedule(create, BesideRelease010(), absl::UnixEpoch(), command.mutable_change_schedule()));
  create.mutable_schedule()->set_overlap(v1::OVERLAP_SKIP);
  command.Clear();
  EXPECT_TRUE(
      NeedsUpgrade(PlanSchedule(create, BesideRelease010(), absl::UnixEpoch(), command.mutable_change_schedule())));
}

TEST(ApiFeatures, TemporaryQueuesAreRefusedBesideRelease020) {
  v1::EnqueueRequest request;
  request.mutable_task();
  request.set_temporary_queue(true);
  const ApiSettings beside = {.oldest_member = [] { return OldestMember{.node = NodeId{7}, .level = 2}; }};
  storage::v1::EnqueueCommand command;
  EXPECT_TRUE(NeedsUpgrade(FillEnqueue(request, beside, absl::UnixEpoch(), &command)));
  EXPECT_FALSE(FillEnqueue(request, {.oldest_member = [] { return OldestMember(); }}, absl::UnixEpoch(), &command));
  EXPECT_TRUE(command.temporary());
}

TEST(ApiFeatures, AnOldMemberGetsNoLimitPerGroupNotEvenZero) {
  v1::UpdateQueueRequest update;
  update.mutable_settings()->set_max_leased_per_group(1);
  std::string bytes;
  EXPECT_TRUE(NeedsUpgrade(PlanQueueChange(update, BesideRelease010(), &bytes)));
  update.mutable_settings()->set_max_leased_per_group(0);
  ASSERT_FALSE(PlanQueueChange(update, BesideRelease010(), &bytes));
  storage::v1::Command command;
  ASSERT_TRUE(command.ParseFromString(bytes));
  EXPECT_FALSE(command.configure_queue().settings().has_max_leased_per_group());
}

TEST(ApiFeatures, ProgressCostsNoWorkerItsLeaseBesideAnOldMember) {
  v1::ExtendLeaseRequest extend;
  extend.add_leases()->set_task_id("a");
  extend.mutable_leases(0)->mutable_progress()->set_done(1);
  std::string bytes;
  EXPECT_FALSE(PlanExtend(extend, BesideRelease010(), &bytes));
}

ApiSettings DuringUpgrade(Upgrade upgrade) {
  return {.agreed_version = [upgrade] { return upgrade == Upgrade::kComplete ? 6U : 5U; },
          .ready = [upgrade] { return upgrade != Upgrade::kUnknown; }};
}

TEST(ApiFeatures, WhatAnOldMemberWouldIgnoreWaitsUntilAllAreKnownToHaveIt) {
  const auto reasons = [](const ApiSettings& s) {
    return std::vector{
        PlanText<v1::EnqueueRequest>("task { replace_key: 'k' }", s).reason,
        PlanText<v1::CreateScheduleRequest>("schedule { name: 'a' cron: '@daily' task { replace_key: 'k' } }", s)
            .reason,
        PlanText<v1::NackRequest>("leases { task_id: 'a' } snooze: true", s).reason,
        PlanText<v1::ConsumeRequest>("nack { leases { task_id: 'a' } snooze: true }", s).reason,
        PlanText<v1::CreateQueueRequest>("queue: 'a' settings { rate_per_group { per_second: 1 } }", s).reason,
        PlanText<v1::UpdateQueueRequest>("settings { rate_per_group { per_second: 1 } }", s).reason,
        PlanText<v1::UpdateGroupRequest>("group: 'a' settings { paused: true }", s).reason,
        PlanText<v1::OpenSetRequest>("name: 'a' task { set: 'b' }", s).reason,
        PlanText<v1::OpenSetRequest>("name: 'a' count_redriven: true", s).reason};
  };
  EXPECT_THAT(reasons(BesideRelease010()), ::testing::Each("UPGRADE_NEEDED"));
  EXPECT_THAT(reasons(DuringUpgrade(Upgrade::kIncomplete)), ::testing::Each("UPGRADE_NEEDED"));
  EXPECT_THAT(reasons(DuringUpgrade(Upgrade::kUnknown)), ::testing::Each("NO_LEADER"));
  EXPECT_THAT(reasons(DuringUpgrade(Upgrade::kComplete)), ::testing::Each(""));
}

TEST(ApiFeatures, OnlyAnUpdateAfterTheUpgradeHasARatePerGroupOfZero) {
  for (const Upgrade upgrade : {Upgrade::kComplete, Upgrade::kIncomplete, Upgrade::kUnknown}) {
    const std::string request = "queue: 'a' settings { rate_per_group {} }";
    const TextPlan create = PlanText<v1::CreateQueueRequest>(request, DuringUpgrade(upgrade));
    EXPECT_EQ(create.reason, "");
    EXPECT_FALSE(create.command.configure_queue().settings().has_group_deliveries_per_1000s());
    EXPECT_FALSE(create.command.configure_queue().settings().has_group_burst());
    const TextPlan update = PlanText<v1::UpdateQueueRequest>(request, DuringUpgrade(upgrade));
    EXPECT_EQ(update.reason, upgrade == Upgrade::kUnknown ? "NO_LEADER" : "");
    const storage::v1::QueueSettings& settings = update.command.configure_queue().settings();
    EXPECT_EQ(settings.has_group_deliveries_per_1000s(), upgrade == Upgrade::kComplete);
    EXPECT_EQ(settings.has_group_burst(), upgrade == Upgrade::kComplete);
  }
}

TEST(ApiFeatures, ANodeThatDoesNotKnowYetLetsTheWholeBatchBeRetried) {
  v1::EnqueueBatchRequest request;
  request.add_tasks();
  request.add_tasks()->set_replace_key("k");
  EnqueuePlan plan;
  const Refusal refusal = PlanEnqueueBatch(request, DuringUpgrade(Upgrade::kUnknown), absl::UnixEpoch(), &plan);
  ASSERT_TRUE(refusal);
  EXPECT_EQ(refusal->code, grpc::StatusCode::UNAVAILABLE);
}

}  // namespace
}  // namespace fila::api
