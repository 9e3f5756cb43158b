#include "server/frontend/shared/requests/set_plan.h"

#include <optional>

#include "absl/time/clock.h"
#include "common/base/uuid.h"
#include "common/proto/proto_time.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/enqueue_plan.h"

namespace fila::api {
namespace {

constexpr absl::Duration kAbandonAfterDefault = absl::Hours(7 * 24);
constexpr absl::Duration kAbandonAfterMax = absl::Hours(366 * 24);

}  // namespace

Refusal PlanOpenSet(const v1::OpenSetRequest& request, const ApiSettings& settings, storage::v1::Command* command) {
  if (Refusal refusal = CheckSetName(request.name(), "name")) return refusal;
  const std::optional<absl::Duration> abandon_after =
      IsZero(request.abandon_after()) ? kAbandonAfterDefault : ToDuration(request.abandon_after());
  if (!abandon_after || *abandon_after < absl::Seconds(1) || *abandon_after > kAbandonAfterMax) {
    return BadField("abandon_after", "ABANDON_AFTER_OUT_OF_RANGE",
                    "must be from 1s to 366 days (31622400s); 0 means 7 days");
  }
  for (const char* name : {"fila-set", "fila-set-done", "fila-set-failed"}) {
    if (!request.task().headers().contains(name)) continue;
    return BadField("task.headers", "HEADER_RESERVED",
                    "must not have fila-set, fila-set-done or fila-set-failed: the set adds them");
  }
  storage::v1::ChangeSetCommand* change = command->mutable_change_set();
  storage::v1::EnqueueCommand* follow_up = change->mutable_open()->mutable_follow_up();
  if (Refusal r = FillLaterEnqueue(request.queue(), request.task(), settings, absl::Now(), follow_up)) return r;
  change->mutable_open()->set_abandon_after_us(ToMicrosUp(*abandon_after));
  change->mutable_open()->set_count_redriven(request.count_redriven());
  change->set_name(request.name());
  change->set_request_id(MakeUuid());
  return std::nullopt;
}

void FillSet(const storage::v1::SetState& from, v1::TaskSet* to) {
  to->set_name(from.name());
  to->set_state(from.closed() ? v1::SET_STATE_CLOSED : v1::SET_STATE_OPEN);
  if (from.finished()) to->set_state(v1::SET_STATE_FINISHED);
  to->set_pending(from.pending());
  to->set_done(from.done());
  to->set_failed(from.failed());
  to->set_queue(from.queue());
  to->set_task_id(from.task_id());
  *to->mutable_abandon_after() = ToProto(absl::Microseconds(from.abandon_after_us()));
  to->set_parent(from.parent());
  to->set_count_redriven(from.count_redriven());
}

}  // namespace fila::api
