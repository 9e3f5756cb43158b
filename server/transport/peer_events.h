// The transport's events for the node. Implemented by server/node.
#ifndef FILA_SERVER_TRANSPORT_PEER_EVENTS_H_
#define FILA_SERVER_TRANSPORT_PEER_EVENTS_H_

#include <string>
#include <vector>

#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/common/consensus/peer_answer.h"
#include "server/common/consensus/peer_traffic.h"

namespace fila::transport {

// Called on gRPC's threads; must not block. Thread-safe.
class PeerEvents {
 public:
  virtual ~PeerEvents() = default;

  // A message whose source, target and incarnation match its stream.
  virtual void OnPeerMessage(peer::v1::Envelope envelope) = 0;
  // Comes again and again while the stream is busy.
  virtual void OnPeerTraffic(const PeerTraffic& /*traffic*/) {}
  // The stream is open and the peer's Hello was accepted.
  virtual void OnPeerConnected(NodeId peer, const std::string& advertised_address) = 0;
  // The stream broke. Called once for each OnPeerConnected.
  virtual void OnPeerDisconnected(NodeId peer) = 0;
  // An attempt to open the stream failed at once (connection refused).
  virtual void OnPeerRefusedConnection(NodeId peer) = 0;
  // The stream was refused for a reason that a person must fix: another cluster, other members, a newer format.
  virtual void OnPeerRejected(NodeId peer, const std::string& reason) = 0;
  // Comes before the OnPeerRejected of a member that must be upgraded before it can connect.
  virtual void OnPeerTooOld(NodeId /*peer*/, const std::string& /*advice*/) {}
  // Rule 21: what a listed peer without a stream has said about itself.
  virtual void OnPeerAnswered(const PeerAnswer& /*answer*/) {}
  // Two processes run with this id. `advice` says where, and what to do. Comes about once a second while that lasts.
  virtual void OnTwin(NodeId /*id*/, const std::string& /*advice*/) {}
  // Whether the node votes with this disk.
  virtual bool IsVoter(NodeId /*id*/, Incarnation /*disk*/) const { return false; }
  // The id of this node's cluster, for its Hello. Empty while the node is blank.
  virtual std::string ClusterId() const = 0;
  // The ids of the voters, sorted. Empty while the node is blank.
  virtual std::vector<NodeId> Voters() const { return {}; }
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_PEER_EVENTS_H_
