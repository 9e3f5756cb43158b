// Says whether a cluster can rely on a node for its majority. `fila cluster can-stop`, `fila cluster remove-member` and
// the web page all use this judgement. Pure. It needs only what nodes of every release report.
#ifndef FILA_COMMON_CLUSTER_FITNESS_H_
#define FILA_COMMON_CLUSTER_FITNESS_H_

#include <cstdint>
#include <string>

#include "fila/v1/cluster.pb.h"

namespace fila {

// Whether it is up and votes. It may still be unfit.
bool CountsInQuorums(const v1::Member& member);

// Why the cluster can't rely on `member`, such as "is down"; empty if it can. The member must have the log up to
// `index`.
//
// `leaving` is a node that is about to be stopped or removed. If the loss of that node takes nothing away, it is enough
// that `member` votes. Otherwise nobody could remove a dead voter beside a weak one, or enlarge full disks one by one.
std::string WhyUnfit(const v1::Member& member, uint64_t index, const v1::Member* leaving = nullptr);

// The `index` for judging all members from one node's status, in which a busy follower is always some entries behind.
uint64_t IndexToHave(const v1::GetClusterStatusResponse& status);

// Sets `unfit` for all nodes.
void NoteUnfit(v1::GetClusterStatusResponse* status);

}  // namespace fila

#endif  // FILA_COMMON_CLUSTER_FITNESS_H_
