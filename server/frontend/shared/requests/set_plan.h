// Checks the requests of SetService, and turns sets into what the log and the callers see. Thread-safe.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_SET_PLAN_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_SET_PLAN_H_

#include <string>

#include "fila/storage/v1/command.pb.h"
#include "fila/v1/set.pb.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

// Fills in the command that opens the set, with every default.
Refusal PlanOpenSet(const v1::OpenSetRequest& request, const ApiSettings& settings, storage::v1::Command* command);
// Checks the field `name` of a call for a set that exists.
Refusal CheckSetOrFollowUp(const std::string& name);
Refusal PlanListSetMembers(const v1::ListSetMembersRequest& request, const ApiSettings& settings,
                           storage::v1::MemberQuery* query);
// The query for the members that a cancel or redrive changes, which are those in `state`.
Refusal PlanChangeOfMembers(const std::string& name, const std::string& page_token, storage::v1::MemberState state,
                            const ApiSettings& settings, storage::v1::MemberQuery* query);

void FillSet(const storage::v1::SetState& from, v1::TaskSet* to);
// Moves the result.
void FillMember(storage::v1::FoundMember* from, v1::SetMember* to);
std::string TokenOfMembers(const storage::v1::MemberPage& page);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_SET_PLAN_H_
