// Sends messages to the other nodes and receives theirs: directly, through relays, or through mailboxes (rule 19).
// Pure.
//
// A relay only carries messages. The receiver handles them as if they had come directly.
//
//   links.cc      connections; sending and receiving
//   routing.cc    the path to each peer, and relaying for others
//   mailboxes.cc  messages for nodes that can't be reached
#ifndef FILA_SERVER_REPLICA_LINKS_LINKS_H_
#define FILA_SERVER_REPLICA_LINKS_LINKS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/algorithms/duplicate_window.h"
#include "server/algorithms/heartbeat_monitor.h"
#include "server/algorithms/mailbox.h"
#include "server/algorithms/route_table.h"
#include "server/replica/step_context.h"

namespace fila::replica {

// How Links reports to the protocol.
class LinkObserver {
 public:
  virtual ~LinkObserver() = default;

  virtual void Receive(NodeId from, peer::v1::Envelope& envelope, Came came) = 0;
  // The peer has another disk than before, which may know nothing of what the old one said.
  virtual void OnNewDisk(NodeId peer) = 0;
  // There is no path to the peer left.
  virtual void OnLost(NodeId peer) = 0;
  // Messages to the peer now take another path. Those in flight on the old one may be lost.
  virtual void OnNewPath(NodeId peer) = 0;
};

// Not thread-safe.
class Links {
 public:
  // `step` and `observer` must outlive this object. `disk` is this node's.
  Links(StepContext* step, LinkObserver* observer, Incarnation disk);

  HeartbeatMonitor& monitor() { return monitor_; }
  const HeartbeatMonitor& monitor() const { return monitor_; }

  void set_own_disk(Incarnation disk) { disk_ = disk; }
  // Rule 22. The peer must be new.
  void AddPeer(NodeId peer);

  void On(PeerMessage& event);
  void On(const PeerRefusedConnection& event) { monitor_.Refused(event.peer); }
  void OnConnected(const PeerConnected& event);
  void OnDisconnected(NodeId peer);
  void OnMailboxPush(NodeId from, peer::v1::MailboxPush& push);
  void OnMailboxDeliver(peer::v1::MailboxDeliver& deliver);

  // Sends by the path that works. Without one, leaves the message in a mailbox if it is worth keeping, or drops it.
  void Send(NodeId to, peer::v1::Envelope envelope);
  // Heartbeats take both the direct stream and the relay. Their echoes prove a relayed link just like a direct one, and
  // show when the direct one works again. Other messages take the relay only once an echo has come back through it, or
  // the peer was heard through a relay.
  void SendHeartbeat(NodeId to, uint64_t sequence, peer::v1::Envelope heartbeat);
  // Learns from a peer's heartbeat which nodes it reaches, and whether this node's relay to it works.
  void Learn(NodeId from, const peer::v1::Heartbeat& heartbeat, const HeartbeatMonitor::Beat& beat);
  // Chooses the path to each peer again. Returns true if one changed. The others should then know at once, so that they
  // don't wait for a node that is gone, or miss a path.
  bool ChooseRoutes();
  void DeliverMail();

  bool Reachable(NodeId peer) const { return PathTo(peer) != Path::kNone; }
  bool HasAnyPath(NodeId peer) const { return connected(peer) || links_.at(peer).relay != kNoNode; }
  // The next hop if messages to the peer go through a relay, else kNoNode.
  NodeId RelayTo(NodeId peer) const { return PathTo(peer) == Path::kRelay ? links_.at(peer).relay : kNoNode; }
  // Whether the stream is open. Messages may get lost on it all the same.
  bool connected(NodeId peer) const { return links_.at(peer).connected; }
  // Whether the stream is open, and messages on it arrive.
  bool IsNeighbour(NodeId peer) const { return connected(peer) && monitor_.DirectProven(peer, now_.monotonic); }
  // The disk that its last message came from; 0 if it was never heard.
  Incarnation disk(NodeId peer) const { return links_.at(peer).disk; }
  const std::string& advertised_address(NodeId peer) const { return links_.at(peer).advertised_address; }
  RouteTable::Distances DistancesFor(NodeId peer) const { return routes_.For(peer); }
  size_t mail_kept() const { return mailbox_.size(); }

 private:
  enum class Path { kNone, kDirect, kRelay };

  struct Link {
    bool IsRefused() const { return too_old && !connected; }

    std::string advertised_address;
    bool connected = false;
    Incarnation disk{0};
    std::set<NodeId> reaches;   // according to its newest heartbeat
    NodeId relay = kNoNode;     // the next hop, if the direct stream does not work
    uint64_t relayed_from = 0;  // the first heartbeat sent through this relay; 0: none yet
    bool relay_proven = false;  // that heartbeat or a later one was echoed, or the peer was heard through a relay
    bool mail_noted = false;    // since the peer was last heard, it was traced that mail waits for it
    bool too_old = false;       // according to its last relayed heartbeat
  };

  // links.cc
  void NoteDisk(NodeId peer, Incarnation disk);
  void Stamp(NodeId to, peer::v1::Envelope* envelope);
  void Post(NodeId to, peer::v1::Envelope envelope);  // on the direct stream
  void Lose(NodeId peer);

  // routing.cc
  Path PathTo(NodeId peer) const;
  void TraceRoute(uint32_t ttl, NodeId target, NodeId via);
  void UseRelay(NodeId peer);
  void SendByRelay(NodeId to, peer::v1::Envelope inner);
  void OnRoute(NodeId from, peer::v1::Envelope& envelope);
  void ReceiveRelayed(peer::v1::Envelope& inner);

  // mailboxes.cc
  void LeaveMail(peer::v1::Envelope message);

  void Trace(std::string text) { step_.Trace(std::move(text)); }

  StepContext& step_;
  const Options& options_;
  const Now& now_;
  LinkObserver& observer_;
  Incarnation disk_;
  HeartbeatMonitor monitor_;
  std::map<NodeId, Link> links_;
  RouteTable routes_;
  DuplicateWindow relayed_;
  uint64_t route_sequence_ = 0;
  Mailbox mailbox_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_LINKS_LINKS_H_
