// Decides which node to believe when the given addresses disagree. Pure.
// The rules are in docs/internals/client-failover.md.
#ifndef FILA_CLIENT_CPP_CLUSTER_NODE_RANKING_H_
#define FILA_CLIENT_CPP_CLUSTER_NODE_RANKING_H_

#include "absl/time/time.h"
#include "fila/v1/cluster.pb.h"

namespace fila::client {

// After an answer that is not conclusive, the other given addresses get this long for theirs.
inline constexpr absl::Duration kComparisonWait = absl::Milliseconds(500);

// Whether the node knows a leader of several voters. No other cluster takes a running client away from it.
bool IsConclusive(const v1::GetClusterStatusResponse& answer);

// How long a new client waits for the other given addresses after this answer.
absl::Duration ComparisonWaitAfter(const v1::GetClusterStatusResponse& answer);

// Whether the node leads as the only voter. A reinstalled node does, and so can one from an old image.
bool LeadsAlone(const v1::GetClusterStatusResponse& answer);

// Whether `one` is more credible than `other`. Never true in both directions.
bool Outranks(const v1::GetClusterStatusResponse& one, const v1::GetClusterStatusResponse& other);

// Whether `one` shows that the node of `other` must not be used. It is not enough that it lags behind.
bool Overrules(const v1::GetClusterStatusResponse& one, const v1::GetClusterStatusResponse& other);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_NODE_RANKING_H_
