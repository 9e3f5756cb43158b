// What a listed peer without a stream has said about itself (rule 21). The transport asks, and the replica judges.
#ifndef FILA_SERVER_COMMON_CONSENSUS_PEER_ANSWER_H_
#define FILA_SERVER_COMMON_CONSENSUS_PEER_ANSWER_H_

#include <string>
#include <vector>

#include "common/cluster/ids.h"

namespace fila {

struct PeerAnswer {
  NodeId peer = kNoNode;
  bool silent = false;              // it no longer answers; the other fields are empty
  std::string refusal = {};         // why it does not talk to this node, and what to do; the other fields are empty
  bool runs_alone = false;          // the refusal is that it has no `peers`
  std::string cluster_id = {};      // empty: it is blank
  std::vector<NodeId> voters = {};  // of that cluster
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_CONSENSUS_PEER_ANSWER_H_
