// What a node's status says about the data of one of its members.
#ifndef FILA_CLIENT_CLI_CLUSTER_DATA_VERDICT_H_
#define FILA_CLIENT_CLI_CLUSTER_DATA_VERDICT_H_

#include "fila/v1/cluster.pb.h"

namespace fila::cli {

inline bool IsWiped(const v1::Member& node) {
  return node.data_verdict() == v1::DATA_VERDICT_WIPED || node.data_verdict() == v1::DATA_VERDICT_OLDER_COPY;
}

// Whether an operator must choose between its data and the others'.
inline bool NeedsChoice(const v1::Member& node) {
  return node.data_verdict() == v1::DATA_VERDICT_SET_ASIDE || node.data_verdict() == v1::DATA_VERDICT_OTHER_HISTORY;
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_DATA_VERDICT_H_
