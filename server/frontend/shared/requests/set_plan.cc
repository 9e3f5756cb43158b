#include "server/frontend/shared/requests/set_plan.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "common/base/uuid.h"
#include "common/proto/proto_time.h"
#include "common/text/follow_up_id.h"
#include "server/common/tasks/set_states.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/enqueue_plan.h"

namespace fila::api {
namespace {

constexpr absl::Duration kAbandonAfterDefault = absl::Hours(7 * 24);
constexpr absl::Duration kAbandonAfterMax = absl::Hours(366 * 24);

Refusal PlanPageOfMembers(const std::string& name, const std::string& token, storage::v1::MemberQuery* query) {
  if (Refusal refusal = CheckSetOrFollowUp(name)) return refusal;
  if (token.empty()) return std::nullopt;
  const std::vector<std::string> parts = absl::StrSplit(token, absl::MaxSplits('.', kInnerSetLevelsMax + 1));
  for (const std::string& part : parts) {
    uint64_t number = 0;
    if (!absl::SimpleAtoi(part, &number)) return BadPageToken("page_token");
    query->add_from(number);
  }
  return std::nullopt;
}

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
  change->mutable_open()->set_require_success(request.require_success());
  change->mutable_open()->set_from_outbox(request.from_outbox());
  change->set_name(request.name());
  change->set_request_id(MakeUuid());
  return request.require_success() || request.from_outbox() ? Require(kSetMembers, settings) : std::nullopt;
}

Refusal CheckSetOrFollowUp(const std::string& name) {
  return SetNumberIn(name) != 0 ? std::nullopt : CheckSetName(name, "name");
}

Refusal PlanListSetMembers(const v1::ListSetMembersRequest& request, const ApiSettings& settings,
                           storage::v1::MemberQuery* query) {
  if (Refusal refusal = PlanPageOfMembers(request.name(), request.page_token(), query)) return refusal;
  uint32_t page_size = 0;
  if (Refusal refusal = CheckPageOfNames(request.page_size(), "", request.consistency(), &page_size)) return refusal;
  query->set_max_members(page_size);
  query->set_with_results(request.with_results());
  for (const int state : request.states()) {
    if (state == v1::SET_MEMBER_STATE_UNSPECIFIED || !v1::SetMemberState_IsValid(state)) {
      return BadField("states", "MEMBER_STATE_INVALID", "must be among pending, done, dead and cancelled");
    }
    if (std::ranges::count(query->states(), state) == 0)
      query->add_states(static_cast<storage::v1::MemberState>(state));
  }
  return Require(kSetMembers, settings);
}

Refusal PlanChangeOfMembers(const std::string& name, const std::string& page_token, storage::v1::MemberState state,
                            const ApiSettings& settings, storage::v1::MemberQuery* query) {
  if (Refusal refusal = PlanPageOfMembers(name, page_token, query)) return refusal;
  query->add_states(state);
  query->set_max_members(kChangedMembersMax);
  query->set_with_inner_sets(true);
  return Require(kSetMembers, settings);
}

void FillSet(const storage::v1::SetState& from, v1::TaskSet* to) {
  to->set_name(from.name());
  to->set_state(from.closed() ? v1::SET_STATE_CLOSED : v1::SET_STATE_OPEN);
  if (HasFailed(from)) to->set_state(v1::SET_STATE_FAILED);
  if (from.finished()) to->set_state(v1::SET_STATE_FINISHED);
  to->set_pending(from.pending());
  to->set_done(from.done());
  to->set_failed(from.failed());
  to->set_queue(from.queue());
  to->set_task_id(from.task_id());
  *to->mutable_abandon_after() = ToProto(absl::Microseconds(from.abandon_after_us()));
  to->set_parent(from.parent());
  to->set_count_redriven(from.count_redriven());
  to->set_require_success(from.require_success());
  to->set_from_outbox(from.from_outbox());
}

void FillMember(storage::v1::FoundMember* from, v1::SetMember* to) {
  const storage::v1::MemberTask& task = from->membership().task();
  to->set_queue(task.queue());
  to->set_task_id(task.task_id());
  to->set_state(static_cast<v1::SetMemberState>(task.state()));
  to->set_result(std::move(*from->mutable_result()));
  to->set_result_problem(from->result_problem());
  to->set_inner_set(from->membership().inner_set());
}

std::string TokenOfMembers(const storage::v1::MemberPage& page) { return absl::StrJoin(page.next(), "."); }

}  // namespace fila::api
