// What is wrong with the nodes, and what an operator should do about it. tests/operating/mistakes_test.py follows
// this advice. Pure.
#ifndef FILA_SERVER_REPLICA_STATUS_ADVICE_H_
#define FILA_SERVER_REPLICA_STATUS_ADVICE_H_

#include <string>

#include "common/cluster/ids.h"
#include "fila/v1/cluster.pb.h"
#include "server/replica/status/status_view.h"

namespace fila::replica {

// What is wrong with a node: in words for people, and as a verdict for programs.
struct Condition {
  std::string text = {};
  v1::DataVerdict verdict = v1::DATA_VERDICT_NO_DOUBT;
};

// A condition is empty if nothing is known to be wrong.
Condition OwnCondition(const StatusView& view);
// For a peer that is reachable, and whose heartbeat this node has.
Condition ConditionOf(const StatusView& view, NodeId id);
// For any other peer.
Condition ConditionWithoutLink(const StatusView& view, NodeId id);

// Adds what is wrong with the cluster as a whole.
void AddWarnings(const StatusView& view, v1::GetClusterStatusResponse* status);

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATUS_ADVICE_H_
