#include "server/replica/links/links.h"

#include <utility>

namespace fila::replica {

Links::Links(StepContext* step, LinkObserver* observer, Incarnation disk)
    : step_(*step),
      options_(step->options),
      now_(step->now),
      observer_(*observer),
      disk_(disk),
      monitor_({.interval = options_.heartbeat_interval,
                .timeout = options_.heartbeat_timeout,
                .reconnect_grace = options_.reconnect_grace,
                .life = options_.seed},
               options_.OtherMembers()),
      routes_(options_.OtherMembers()) {
  for (const NodeId peer : options_.OtherMembers()) links_[peer];
}

void Links::AddPeer(NodeId peer) {
  links_[peer];
  monitor_.AddPeer(peer);
  routes_.AddPeer(peer);
}

void Links::On(PeerMessage& event) {
  const NodeId from{event.envelope.source()};
  if (links_.count(from) == 0) return;
  step_.effects.received_lamport = step_.lamport.Observe(event.envelope.lamport());
  monitor_.Heard(from, now_.monotonic, Came::kDirectly);
  NoteDisk(from, Incarnation{event.envelope.incarnation()});
  if (event.envelope.has_route()) return OnRoute(from, event.envelope);
  observer_.Receive(from, event.envelope, Came::kDirectly);
}

void Links::NoteDisk(NodeId peer, Incarnation disk) {
  Link& link = links_.at(peer);
  if (link.disk == disk) return;
  link.disk = disk;
  link.reaches.clear();
  observer_.OnNewDisk(peer);
}

void Links::OnConnected(const PeerConnected& event) {
  Link& link = links_.at(event.peer);
  link.connected = true;
  link.reaches.clear();
  link.advertised_address = event.advertised_address;
  monitor_.Connected(event.peer, now_.monotonic);
}

void Links::OnDisconnected(NodeId peer) {
  links_.at(peer).connected = false;
  if (!Reachable(peer)) Lose(peer);
}

void Links::Lose(NodeId peer) {
  monitor_.Disconnected(peer, now_.monotonic);
  observer_.OnLost(peer);
}

void Links::Send(NodeId to, peer::v1::Envelope envelope) {
  if (!links_.contains(to)) return;  // the disk can name a node that is no longer listed
  switch (PathTo(to)) {
    case Path::kDirect:
      return Post(to, std::move(envelope));
    case Path::kRelay:
      return SendByRelay(to, std::move(envelope));
    case Path::kNone:
      if (!Mailbox::Takes(envelope)) return;
      Stamp(to, &envelope);
      return LeaveMail(std::move(envelope));
  }
}

void Links::Stamp(NodeId to, peer::v1::Envelope* envelope) {
  envelope->set_source(ToInt(options_.id));
  envelope->set_target(ToInt(to));
  envelope->set_incarnation(ToInt(disk_));
  envelope->set_lamport(step_.lamport.Tick());
}

void Links::Post(NodeId to, peer::v1::Envelope envelope) {
  Stamp(to, &envelope);
  step_.effects.send.push_back(std::move(envelope));
}

}  // namespace fila::replica
