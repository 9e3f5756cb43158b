#include "server/replica/divergence/recovery_plan.h"

#include <algorithm>

#include "common/base/invariant.h"

namespace fila::replica {
namespace {

RecoveryPlan RefuseRecovery(storage::v1::ConfigurationStatus status, const std::vector<NodeId>& nodes) {
  RecoveryPlan plan;
  plan.refusal.set_status(status);
  for (const NodeId id : nodes) plan.refusal.add_nodes(ToInt(id));
  return plan;
}

// The nodes that would lose something if the cluster went on with this log.
std::vector<NodeId> LosersTo(const Lineage& source, const std::map<NodeId, Lineage>& logs) {
  std::vector<NodeId> losers;
  for (const auto& [id, log] : logs) {
    if (&log != &source && !Covers(source, log)) losers.push_back(id);
  }
  return losers;
}

}  // namespace

RecoveryPlan PlanRecovery(const RecoveryEvidence& evidence) {
  FILA_INVARIANT(!evidence.voters.empty(), "only a cluster that was formed can be recovered");
  const std::map<NodeId, Lineage>& logs = evidence.logs;
  // Only an operator can say which of two histories is the right one.
  if (!evidence.at_odds.empty()) {
    return RefuseRecovery(storage::v1::CONFIGURATION_STATUS_HISTORIES_DIFFER, evidence.at_odds);
  }
  // A voter that is only switched off may have the newest log.
  std::vector<NodeId> missing = evidence.voters;
  std::erase_if(missing, [&logs](NodeId id) { return logs.contains(id); });
  if (!missing.empty()) return RefuseRecovery(storage::v1::CONFIGURATION_STATUS_VOTERS_MISSING, missing);

  // Two nodes confirm a batch and lose power before they note the commit. The third boots with a disk from staging,
  // which has a higher epoch. An election would choose that log, but epochs order only the logs of one history.
  std::vector<NodeId> newest_first = evidence.voters;
  std::ranges::stable_sort(newest_first, [&logs](NodeId a, NodeId b) { return IsOlder(logs.at(b), logs.at(a)); });
  const auto source =
      std::ranges::find_if(newest_first, [&](NodeId id) { return LosersTo(logs.at(id), logs).empty(); });
  if (source == newest_first.end()) {
    return RefuseRecovery(storage::v1::CONFIGURATION_STATUS_HISTORIES_DIFFER, LosersTo(logs.at(newest_first[0]), logs));
  }
  // All disks were emptied, one after the other. The cluster would go on without tasks, as if nothing had happened.
  if (logs.at(*source).last_index < std::max<LogIndex>(1, evidence.voters_index)) {
    return RefuseRecovery(storage::v1::CONFIGURATION_STATUS_NO_LOG, {});
  }
  return {.refusal = {}, .source = *source};
}

}  // namespace fila::replica
