// Why a voter was not added, removed or replaced (rules 14 and 20), and what to do instead.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_MEMBER_ERRORS_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_MEMBER_ERRORS_H_

#include <cstdint>

#include "absl/status/status.h"
#include "fila/storage/v1/command.pb.h"
#include "fila/v1/cluster.pb.h"
#include "server/frontend/shared/requests/errors.h"

namespace fila::api {

// Empty if the leader has made the change, could make it, or found nothing to do. The metadata has `node_id`, and
// `nodes` if others caused the refusal.
Refusal RefusalOfChange(const storage::v1::ChangeMember& change, const storage::v1::ConfigurationOutcome& outcome);

// ReplaceMember named a node that is listed, but does not vote.
Error NoVoterToReplace(uint32_t node_id);

// `why` is as in NewcomerChecked.
Error NewcomerRefused(const storage::v1::ChangeMember& change, const absl::Status& why);

Error NoLogToSave();

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_MEMBER_ERRORS_H_
