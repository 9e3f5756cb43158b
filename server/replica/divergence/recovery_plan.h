// Rule 23: the log that a cluster can go on with, when too few voters have their disks. Pure.
#ifndef FILA_SERVER_REPLICA_DIVERGENCE_RECOVERY_PLAN_H_
#define FILA_SERVER_REPLICA_DIVERGENCE_RECOVERY_PLAN_H_

#include <map>
#include <vector>

#include "common/cluster/ids.h"
#include "common/cluster/lineage.h"
#include "fila/storage/v1/command.pb.h"

namespace fila::replica {

struct RecoveryEvidence {
  std::vector<NodeId> voters;
  LogIndex voters_index = 0;       // of their CONFIG
  std::map<NodeId, Lineage> logs;  // of all nodes that are heard, whether they vote or not
  std::vector<NodeId> at_odds;     // nodes that are set aside, have another history, or are too old to tell
};

struct RecoveryPlan {
  storage::v1::ConfigurationOutcome refusal;  // why there is no source
  NodeId source = kNoNode;                    // a voter whose log covers all others
};

RecoveryPlan PlanRecovery(const RecoveryEvidence& evidence);

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_DIVERGENCE_RECOVERY_PLAN_H_
