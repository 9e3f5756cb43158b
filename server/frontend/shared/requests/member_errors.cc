#include "server/frontend/shared/requests/member_errors.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "common/cluster/peer_list.h"
#include "common/cluster/save_first.h"

namespace fila::api {
namespace {

struct ChangeAdvice {
  storage::v1::ConfigurationStatus status;
  std::string_view reason;
  const char* text;  // {id} is the node to add or remove, and {nodes} are those that caused the refusal
  grpc::StatusCode code = grpc::StatusCode::FAILED_PRECONDITION;
};

constexpr ChangeAdvice kChangeAdvice[] = {
    {storage::v1::CONFIGURATION_STATUS_NO_SUCH_NODE, "NO_SUCH_NODE",
     "Node {id} is not in the leader's `peers`, and was not introduced; nothing was done. Start it, and name its "
     "address: `fila cluster add-member HOST:PORT:{id}`.",
     grpc::StatusCode::NOT_FOUND},
    {storage::v1::CONFIGURATION_STATUS_NOT_REACHABLE, "NODE_NOT_REACHABLE",
     "The leader can't reach node {id}; nothing was done. Start it, and check the "
     "ids and addresses in `peers`, and the TLS settings. If it runs, look for peer_rejected in the nodes' logs. Retry "
     "when `fila status` shows it as joining."},
    {storage::v1::CONFIGURATION_STATUS_NOT_READY, "NODE_NOT_READY",
     "Node {id} is catching up, is stopping, or has a problem with its disk; nothing was done. Retry when `fila "
     "status` shows that it has caught up."},
    {storage::v1::CONFIGURATION_STATUS_NOT_LISTED, "NODE_NOT_LISTED",
     "Node {id} has no direct link to {nodes}; nothing was done. Check that they have each other in `peers`, with the "
     "right addresses. Restart those that you correct, one at a time, then retry."},
    {storage::v1::CONFIGURATION_STATUS_WIPED, "NODE_WIPED",
     "Node {id} is already a voter, but has a new disk; nothing was done. Run `fila cluster replace-member --node "
     "{id}` instead."},
    {storage::v1::CONFIGURATION_STATUS_NO_MAJORITY, "MAJORITY_AT_RISK",
     "{Changing} node {id} would leave no working majority, because {nodes} {are} down, wiped or far behind; nothing "
     "was done. First bring {nodes} back, or remove {them} with `fila cluster remove-member`."},
    {storage::v1::CONFIGURATION_STATUS_LAST_VOTER, "LAST_VOTER",
     "Node {id} is the only voter; nothing was done. First add another with `fila cluster add-member`."},
    {storage::v1::CONFIGURATION_STATUS_NO_SUCCESSOR, "NODE_NOT_READY",
     "Node {id} leads, and no other voter is ready to take over; nothing was done. Retry when `fila status` shows that "
     "one has caught up."},
    {storage::v1::CONFIGURATION_STATUS_UPGRADE_NEEDED, "UPGRADE_NEEDED",
     "The leader has version 0.6.0, and has not heard from every voter; nothing was done. Start them all, or upgrade "
     "the leader, then retry."},
    {storage::v1::CONFIGURATION_STATUS_LATE_COPY, "MEMBERS_CHANGED",
     "Node {id} was added, removed or replaced since this call was first made; nothing was done. Look at `fila "
     "status`, "
     "and call again if you still want the change."},
    {storage::v1::CONFIGURATION_STATUS_SET_ASIDE, "NODE_SET_ASIDE",
     "The data of node {id} has another history than the cluster's; nothing was done. {Compare}."},
    {storage::v1::CONFIGURATION_STATUS_IN_USE, "NODE_ID_IN_USE",
     "Another machine votes as node {id}, and works; nothing was done. Give the new node another id, or first stop the "
     "old one."},
    {storage::v1::CONFIGURATION_STATUS_TOO_MANY, "TOO_MANY_NODES",
     "The leader already lists {most} nodes; nothing was done. First remove one with `fila cluster remove-member`, and "
     "take it out of `peers`."},
    {storage::v1::CONFIGURATION_STATUS_VOTERS_MISSING, "CANNOT_RECOVER",
     "A recovery needs all voters, but {nodes} {are} missing; nothing was done. Start {them} without --restore. If a "
     "disk is lost, use an empty data directory."},
    {storage::v1::CONFIGURATION_STATUS_HISTORIES_DIFFER, "CANNOT_RECOVER",
     "A recovery could lose what only {nodes} may have; nothing was done. See `fila status` for what to do."},
    {storage::v1::CONFIGURATION_STATUS_NO_LOG, "CANNOT_RECOVER",
     "No voter has a log to go on with; nothing was done. Restore your last backup."},
};

Error Explain(const ChangeAdvice& advice, const storage::v1::ChangeMember& change,
              const storage::v1::ConfigurationOutcome& outcome) {
  const bool one = outcome.nodes_size() == 1;
  const std::string id = absl::StrCat(change.node_id());
  const std::string nodes = absl::StrCat(one ? "node " : "nodes ", absl::StrJoin(outcome.nodes(), ", "));
  Error error{.code = advice.code,
              .reason = advice.reason,
              .message = absl::StrReplaceAll(advice.text, {{"{id}", id},
                                                           {"{nodes}", nodes},
                                                           {"{are}", one ? "is" : "are"},
                                                           {"{them}", one ? "it" : "them"},
                                                           {"{Changing}", change.remove() ? "Removing" : "Adding"},
                                                           {"{most}", absl::StrCat(kMembersMax)},
                                                           {"{Compare}", kCompareSides}}),
              .metadata = {{"node_id", id}}};
  if (!outcome.nodes().empty()) error.metadata.emplace_back("nodes", absl::StrJoin(outcome.nodes(), ","));
  return error;
}

}  // namespace

Refusal RefusalOfChange(const storage::v1::ChangeMember& change, const storage::v1::ConfigurationOutcome& outcome) {
  switch (outcome.status()) {
    case storage::v1::CONFIGURATION_STATUS_ADMITTED:
    case storage::v1::CONFIGURATION_STATUS_ALREADY_MEMBER:
    case storage::v1::CONFIGURATION_STATUS_NOT_MEMBER:
    case storage::v1::CONFIGURATION_STATUS_POSSIBLE:
    case storage::v1::CONFIGURATION_STATUS_INTRODUCED:
    case storage::v1::CONFIGURATION_STATUS_ALREADY_KNOWN:
      return std::nullopt;
    default:
      break;
  }
  for (const ChangeAdvice& advice : kChangeAdvice) {
    if (advice.status == outcome.status()) return Explain(advice, change, outcome);
  }
  return Unreadable();
}

Error NoVoterToReplace(uint32_t node_id) {
  Error error = NoSuchNode(node_id);
  error.message =
      absl::StrCat("Node ", node_id, " is not a voter; nothing was done. To make it one, run `fila cluster add-member ",
                   node_id, "`.");
  return error;
}

Error NewcomerRefused(const storage::v1::ChangeMember& change, const absl::Status& why) {
  if (absl::IsAlreadyExists(why)) {
    storage::v1::ConfigurationOutcome outcome;
    outcome.set_status(storage::v1::CONFIGURATION_STATUS_IN_USE);
    return RefusalOfChange(change, outcome).value_or(Unreadable());
  }
  const std::string id = absl::StrCat(change.node_id());
  Error error{.code = grpc::StatusCode::FAILED_PRECONDITION,
              .reason = "NODE_REFUSED",
              .message = absl::StrCat("Node ", id, " at ", change.address(),
                                      " can't join; nothing was done. The reason: ", why.message(), "."),
              .metadata = {{"node_id", id}}};
  if (!absl::IsUnavailable(why)) return error;
  error.reason = "NODE_NOT_REACHABLE";
  error.message =
      absl::StrCat("Node ", id, " does not answer at ", change.address(),
                   "; nothing was done. Start it, and check the address and the TLS settings (", why.message(), ").");
  return error;
}

Error NoLogToSave() {
  return {.code = grpc::StatusCode::FAILED_PRECONDITION,
          .reason = "NO_LOG",
          .message =
              "This node has no log, so it has no tasks to save. Ask a node that still has its data, or restore "
              "your last backup."};
}

}  // namespace fila::api
