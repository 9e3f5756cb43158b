// fila.v1.SetService.
#include <algorithm>
#include <string>

#include "common/proto/proto_time.h"
#include "common/text/follow_up_id.h"
#include "server/common/tasks/set_states.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/set_plan.h"
#include "server/frontend/shared/requests/warnings.h"

namespace fila::api {
namespace {

template <typename Response>
grpc::Status AnswerSetChange(const std::string& name, const storage::v1::SetOutcome& outcome, Response* response) {
  switch (outcome.status()) {
    case storage::v1::SET_STATUS_OK:
      if constexpr (requires { response->mutable_set(); }) FillSet(outcome.set(), response->mutable_set());
      response->set_index(outcome.index());
      return grpc::Status::OK;
    case storage::v1::SET_STATUS_NOT_FOUND:
      return ToGrpcStatus(SetNotFound(name));
    case storage::v1::SET_STATUS_DIFFERENT:
      return ToGrpcStatus(SetDiffers(name));
    case storage::v1::SET_STATUS_PARENT_NOT_OPEN:
      return ToGrpcStatus(ParentNotOpen());
    case storage::v1::SET_STATUS_OTHER_PARENT:
      return ToGrpcStatus(OtherParent(name));
    case storage::v1::SET_STATUS_GONE:
      return ToGrpcStatus(SetGone(name));
    default:
      return ToGrpcStatus(Unreadable());
  }
}

grpc::ServerUnaryReactor* OpenSet(const Arrival& arrival, const v1::OpenSetRequest& request,
                                  storage::v1::Command&& command, v1::OpenSetResponse* response) {
  return StartCommand(arrival, CommandClass::kNewWork, command.SerializeAsString(),
                      [&request, response](const auto& result) {
                        FillWarning(result.warning(), response);
                        if (result.set().set().finished()) *response->mutable_warning() = SetHadFinished();
                        return AnswerSetChange(request.name(), result.set(), response);
                      });
}

// The command has the set's number, so that a late copy of it spares a new set of that name.
storage::v1::ChangeSetCommand* BeginSetChange(const storage::v1::SetPage& found, storage::v1::Command* command) {
  storage::v1::ChangeSetCommand* change = command->mutable_change_set();
  change->set_name(found.sets(0).name());
  change->set_number(found.sets(0).number());
  return change;
}

Error SetHasInnerSets() {
  return {.code = grpc::StatusCode::FAILED_PRECONDITION,
          .reason = "SET_HAS_INNER_SETS",
          .message =
              "Sets inside this one have not finished. Wait for them. If `fila set list` shows one as failed, accept "
              "its failures first."};
}

grpc::Status CloseSet(const storage::v1::SetPage& found, const v1::CloseSetRequest& request,
                      storage::v1::Command* command) {
  const storage::v1::SetState& set = found.sets(0);
  if (set.from_outbox() && !set.closed() && !request.force()) return ToGrpcStatus(SetFromOutbox(set.name()));
  const bool accepts = request.accept_failures() && set.require_success();
  // They would keep what they have inherited, and this set would finish without their work.
  if (accepts && set.inner_sets() > 0 && !set.finished()) return ToGrpcStatus(SetHasInnerSets());
  storage::v1::ChangeSetCommand* change = BeginSetChange(found, command);
  change->set_close(true);
  change->set_accept_failures(accepts);
  return grpc::Status::OK;
}

grpc::Status AnswerClose(const v1::CloseSetRequest& request, const v1::CloseSetRequest&,
                         const storage::v1::CommandResult& result, v1::CloseSetResponse* response) {
  const storage::v1::SetState& set = result.set().set();
  if (set.finished() && set.done() + set.failed() == 0) *response->mutable_warning() = SetWasEmpty();
  return AnswerSetChange(request.name(), result.set(), response);
}

grpc::Status DeleteSet(const storage::v1::SetPage& found, const Tombstone& tombstone, storage::v1::Command* command) {
  storage::v1::ChangeSetCommand* change = BeginSetChange(found, command);
  change->set_remove(true);
  change->set_force(tombstone == Tombstone::kFound);
  return grpc::Status::OK;
}

grpc::Status AnswerDelete(const v1::DeleteSetRequest& request, const Tombstone&,
                          const storage::v1::CommandResult& result, v1::DeleteSetResponse* response) {
  return AnswerSetChange(request.name(), result.set(), response);
}

Refusal PlanGetSet(const v1::GetSetRequest& request, const ApiSettings& /*settings*/, StoredWait* plan) {
  if (Refusal refusal = CheckSetOrFollowUp(request.name())) return refusal;
  if (Refusal refusal = CheckConsistency(request.consistency())) return refusal;
  const uint64_t number = SetNumberIn(request.name());
  plan->key = number == 0 ? EndOfSet(request.name()) : EndOfSet(number);
  return ReadWait(request.wait(), &plan->wait);
}

Sight GetSet(const storage::v1::SetPage& found, v1::GetSetResponse* response) {
  const storage::v1::SetState& set = found.sets(0);
  response->Clear();
  FillSet(set, response->mutable_set());
  response->set_index(found.index());
  const auto since = [&found](int64_t time_us) {
    return ToProto(absl::Microseconds(std::max<int64_t>(found.now_us() - time_us, 0)));
  };
  if (set.from_outbox()) *response->mutable_since_open() = since(set.opened_us());
  if (set.from_outbox() && set.closed()) *response->mutable_since_close() = since(set.closed_us());
  return {.has_ended = EndsWaits(set), .queue = set.queue()};
}

void ListSets(const storage::v1::SetPage& page, v1::ListSetsResponse* response) {
  for (const storage::v1::SetState& set : page.sets()) FillSet(set, response->add_sets());
  response->set_next_page_token(page.next());
  response->set_index(page.index());
}

}  // namespace

void AddSetMethods(EntryService* service) {
  const auto check_close = [](const v1::CloseSetRequest& request, const ApiSettings&, v1::CloseSetRequest* plan) {
    Refusal refusal = CheckSetOrFollowUp(request.name());
    if (!refusal) *plan = request;
    return refusal;
  };
  const auto check_delete = [](const v1::DeleteSetRequest& request, const ApiSettings&, Tombstone* tombstone) {
    *tombstone = request.force() ? Tombstone::kFound : Tombstone::kHidden;
    return CheckSetOrFollowUp(request.name());
  };
  const auto check_list = [](const v1::ListSetsRequest& request, const ApiSettings&, uint32_t* page_size) {
    const std::string name = SetNumberIn(request.page_token()) == 0 ? request.page_token() : "";
    return CheckPageOfNames(request.page_size(), name, request.consistency(), page_size);
  };
  service->Unary("OpenSet", &PlanOpenSet, &OpenSet);
  service->ChangeStored("CloseSet", check_close, &CloseSet, &AnswerClose);
  service->GetStored<v1::GetSetRequest>("GetSet", &PlanGetSet, &GetSet);
  service->ListStored<v1::ListSetsRequest, uint32_t>("ListSets", check_list, &ListSets);
  service->ChangeStored("DeleteSet", check_delete, &DeleteSet, &AnswerDelete);
  AddSetMemberMethods(service);
}

}  // namespace fila::api
