// Plans requests that are written in protobuf's text format.
#ifndef FILA_TESTS_UNIT_PLAN_TEXT_H_
#define FILA_TESTS_UNIT_PLAN_TEXT_H_

#include <gtest/gtest.h>

#include <string>
#include <type_traits>

#include "google/protobuf/text_format.h"
#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/frontend/shared/requests/queue_changes.h"
#include "server/frontend/shared/requests/revoke_plan.h"
#include "server/frontend/shared/requests/schedule_plan.h"
#include "server/frontend/shared/requests/set_plan.h"
#include "server/frontend/shared/requests/validation.h"

namespace fila::api {

struct TextPlan {
  std::string reason;  // of the refusal; empty if there is none
  storage::v1::Command command;
};

template <typename Request>
TextPlan PlanText(const std::string& text, const ApiSettings& settings = {}) {
  Request request;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
  TextPlan plan;
  std::string bytes;
  Refusal refusal;
  if constexpr (std::is_same_v<Request, v1::EnqueueRequest>) {
    refusal = FillEnqueue(request, settings, absl::UnixEpoch(), plan.command.mutable_enqueue());
  } else if constexpr (std::is_same_v<Request, v1::EnqueueBatchRequest>) {
    EnqueuePlan batch;
    if (request.queue() == kOwnQueues) batch.check_own_queue = [](std::string_view) { return Refusal(); };
    refusal = PlanEnqueueBatch(request, settings, absl::UnixEpoch(), &batch);
    bytes = batch.command;
  } else if constexpr (std::is_same_v<Request, v1::CreateScheduleRequest>) {
    refusal = PlanSchedule(request, settings, absl::UnixEpoch(), plan.command.mutable_change_schedule());
  } else if constexpr (std::is_same_v<Request, v1::OpenSetRequest>) {
    refusal = PlanOpenSet(request, settings, &plan.command);
  } else if constexpr (std::is_same_v<Request, v1::RevokeRequest>) {
    refusal = PlanRevoke(request, settings, &bytes);
  } else if constexpr (std::is_same_v<Request, v1::NackRequest>) {
    refusal = PlanNack(request, settings, &bytes);
  } else if constexpr (std::is_same_v<Request, v1::ExtendLeaseRequest>) {
    refusal = PlanExtend(request, settings, &bytes);
  } else if constexpr (std::is_same_v<Request, v1::ConsumeRequest>) {
    refusal = PlanStreamUpdate(request, settings, &bytes);
  } else {
    refusal = PlanQueueChange(request, settings, &bytes);
  }
  EXPECT_TRUE(plan.command.MergeFromString(bytes));
  if (refusal) plan.reason = refusal->reason;
  return plan;
}

}  // namespace fila::api

#endif  // FILA_TESTS_UNIT_PLAN_TEXT_H_
