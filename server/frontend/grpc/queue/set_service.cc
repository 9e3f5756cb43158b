// fila.v1.SetService.
#include <string>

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
    default:
      return ToGrpcStatus(Unreadable());
  }
}

grpc::ServerUnaryReactor* OpenSet(const Arrival& arrival, const v1::OpenSetRequest& request,
                                  storage::v1::Command&& command, v1::OpenSetResponse* response) {
  return StartCommand(arrival, CommandClass::kNewWork, command.SerializeAsString(),
                      [&request, response](const auto& result) {
                        FillWarning(result.warning(), response);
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

grpc::Status CloseSet(const storage::v1::SetPage& found, const NoPlan&, storage::v1::Command* command) {
  BeginSetChange(found, command)->set_close(true);
  return grpc::Status::OK;
}

grpc::Status DeleteSet(const storage::v1::SetPage& found, const NoPlan&, storage::v1::Command* command) {
  BeginSetChange(found, command)->set_remove(true);
  return grpc::Status::OK;
}

template <typename Request, typename Response>
grpc::Status AnswerSetEnd(const Request& request, const NoPlan&, const storage::v1::CommandResult& result,
                          Response* response) {
  return AnswerSetChange(request.name(), result.set(), response);
}

void GetSet(const storage::v1::SetPage& found, v1::GetSetResponse* response) {
  FillSet(found.sets(0), response->mutable_set());
  response->set_index(found.index());
}

void ListSets(const storage::v1::SetPage& page, v1::ListSetsResponse* response) {
  for (const storage::v1::SetState& set : page.sets()) FillSet(set, response->add_sets());
  response->set_next_page_token(page.next());
  response->set_index(page.index());
}

}  // namespace

void AddSetMethods(EntryService* service) {
  const auto check_name = [](const auto& request, const ApiSettings&, NoPlan*) {
    return CheckSetName(request.name(), "name");
  };
  const auto check_get = [](const v1::GetSetRequest& request, const ApiSettings&, NoPlan*) {
    const Refusal refusal = CheckSetName(request.name(), "name");
    return refusal ? refusal : CheckConsistency(request.consistency());
  };
  const auto check_list = [](const v1::ListSetsRequest& request, const ApiSettings&, uint32_t* page_size) {
    return CheckPageOfNames(request.page_size(), request.page_token(), request.consistency(), page_size);
  };
  service->Unary("OpenSet", &PlanOpenSet, &OpenSet);
  service->ChangeStored("CloseSet", check_name, &CloseSet, &AnswerSetEnd<v1::CloseSetRequest, v1::CloseSetResponse>);
  service->GetStored<v1::GetSetRequest>("GetSet", check_get, &GetSet);
  service->ListStored<v1::ListSetsRequest, uint32_t>("ListSets", check_list, &ListSets);
  service->ChangeStored("DeleteSet", check_name, &DeleteSet,
                        &AnswerSetEnd<v1::DeleteSetRequest, v1::DeleteSetResponse>);
}

}  // namespace fila::api
