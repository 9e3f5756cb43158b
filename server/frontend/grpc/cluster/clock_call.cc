#include "server/frontend/grpc/cluster/clock_call.h"

#include <string>
#include <thread>
#include <utility>

#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {
namespace {

class ClockCall final : public grpc::ServerUnaryReactor {
  void OnDone() override { delete this; }
};

Error ClocksDisagree() {
  return {.code = grpc::StatusCode::FAILED_PRECONDITION,
          .reason = "CLOCKS_DISAGREE",
          .message =
              "No majority of the voters agrees on the time; nothing was done. Compare their clocks in `fila status`, "
              "correct the wrong ones, and start nodes that are down."};
}

Error ClockStepTooLarge() {
  return {.code = grpc::StatusCode::FAILED_PRECONDITION,
          .reason = "CLOCK_STEP_TOO_LARGE",
          .message =
              "Cluster time is further behind than the call allows; nothing was done. Check the nodes' clocks, and ask "
              "again what a catch-up would do."};
}

grpc::Status StatusOfCatchUp(const Arrival& arrival, const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return grpc::Status::OK;
    case absl::StatusCode::kAborted:
      return ToGrpcStatus(ClocksDisagree());
    case absl::StatusCode::kOutOfRange:
      return ToGrpcStatus(ClockStepTooLarge());
    case absl::StatusCode::kFailedPrecondition:
      return ToGrpcStatus(FromCallEnd(CallEnd::kRestoring));
    case absl::StatusCode::kResourceExhausted:
      return ToGrpcStatus(Overloaded("This node is busy with another catch-up; nothing was done. Retry later."));
    case absl::StatusCode::kDeadlineExceeded:
      return Fail(*arrival.env, *arrival.context, CallEnd::kUnknown);
    default:
      return Fail(*arrival.env, *arrival.context, WhyNoLeader(*arrival.env->backend));
  }
}

}  // namespace

grpc::ServerUnaryReactor* CatchUpClock(const Arrival& arrival, const v1::CatchUpClockRequest& request, NoPlan&&,
                                       v1::CatchUpClockResponse* response) {
  if (const auto step = ToDuration(request.max_step()); !step || *step < absl::ZeroDuration()) {
    return Refuse(arrival, BadField("max_step", "MAX_STEP_OUT_OF_RANGE", "must not be negative"));
  }
  StampMetadata(arrival.context, arrival.env->backend, arrival.lamport, 0);
  auto* call = new ClockCall;
  std::thread([call, arrival, request, response] {
    absl::StatusOr<v1::CatchUpClockResponse> done = arrival.env->backend->CatchUpClock(request, arrival.remaining);
    const grpc::Status status = StatusOfCatchUp(arrival, done.status());
    if (done.ok()) *response = *std::move(done);
    call->Finish(status);
  }).detach();
  return call;
}

}  // namespace fila::api
