// What the transport knows about a busy stream between whole messages (rule 24).
#ifndef FILA_SERVER_COMMON_CONSENSUS_PEER_TRAFFIC_H_
#define FILA_SERVER_COMMON_CONSENSUS_PEER_TRAFFIC_H_

#include "common/cluster/ids.h"

namespace fila {

// Bulk messages move on the stream with `peer`. They only do so while it works both ways.
struct PeerTraffic {
  NodeId peer = kNoNode;
  bool arriving = false;  // a message of the peer has partly arrived
  bool entries = false;   // that message has log entries
  bool full = false;      // one of the two has more to send than the link carries
  bool brisk = false;     // megabytes move each second
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_CONSENSUS_PEER_TRAFFIC_H_
