// Rule 20: whether a leader may add or remove a voter now. None of this is needed for safety: it keeps an operator from
// stopping the cluster by mistake. Pure.
#ifndef FILA_SERVER_REPLICA_CORE_MEMBER_CHANGE_H_
#define FILA_SERVER_REPLICA_CORE_MEMBER_CHANGE_H_

#include <vector>

#include "common/cluster/ids.h"
#include "fila/storage/v1/command.pb.h"

namespace fila::replica {

// What the leader knows about a node.
struct NodeFacts {
  NodeId id = kNoNode;
  bool listed = false;     // by the leader
  bool linked = false;     // messages go both ways
  bool counts = false;     // its disk is a voter
  bool keeps_up = false;   // it prepares new entries soon, and is not stopping
  bool ready = false;      // it is within handover_lag, and its disk and store are sound
  bool acquainted = true;  // it has a direct link to the node to add
  bool set_aside = false;  // its data has another history
};

// Each returns CONFIGURATION_STATUS_POSSIBLE, or why nothing is to be done. `voters` include the leader.
storage::v1::ConfigurationOutcome JudgeAddition(const std::vector<NodeFacts>& voters, const NodeFacts& node);
storage::v1::ConfigurationOutcome JudgeRemoval(const std::vector<NodeFacts>& voters, const NodeFacts& node);

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CORE_MEMBER_CHANGE_H_
