// Chooses the path to each peer, and relays messages for others.
#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/replica/links/links.h"

namespace fila::replica {

Links::Path Links::PathTo(NodeId peer) const {
  const Link& link = links_.at(peer);
  if (link.relay_proven) return Path::kRelay;
  return link.connected ? Path::kDirect : Path::kNone;
}

bool Links::ChooseRoutes() {
  std::set<NodeId> neighbours;
  for (const auto& [id, link] : links_) {
    if (IsNeighbour(id)) neighbours.insert(id);
  }
  const std::vector<NodeId> changed = routes_.Choose(neighbours);
  for (const NodeId id : changed) {
    Link& link = links_.at(id);
    const NodeId relay = routes_.NeedsRelay(id) ? routes_.To(id).via : kNoNode;
    if (relay == link.relay) continue;
    const bool was_proven = std::exchange(link.relay_proven, false);
    link.relay = relay;
    link.relayed_from = 0;
    if (relay != kNoNode) continue;
    if (!link.connected) {
      Lose(id);
    } else if (was_proven) {
      TraceRoute(/*ttl=*/1, /*target=*/id, /*via=*/id);
    }
  }
  return !changed.empty();
}

// Traced once for each relay that proved to work, and when the direct stream takes over again.
void Links::TraceRoute(uint32_t ttl, NodeId target, NodeId via) {
  Trace(
      absl::StrCat("route ttl=", ttl, " source=", ToInt(options_.id), " target=", ToInt(target), " via=", ToInt(via)));
}

// Both copies have the same sequence number, so the receiver ignores the later one.
void Links::SendHeartbeat(NodeId to, uint64_t sequence, peer::v1::Envelope heartbeat) {
  Link& link = links_.at(to);
  if (link.relay == kNoNode) return Post(to, std::move(heartbeat));
  if (link.relayed_from == 0) link.relayed_from = sequence;
  heartbeat.mutable_heartbeat()->set_advertised_address(options_.advertised_address);
  if (link.connected) Post(to, heartbeat);
  SendByRelay(to, std::move(heartbeat));
}

void Links::SendByRelay(NodeId to, peer::v1::Envelope inner) {
  Stamp(to, &inner);
  peer::v1::Envelope envelope;
  peer::v1::Route& route = *envelope.mutable_route();
  route.set_life(options_.seed);
  route.set_sequence(++route_sequence_);
  route.set_ttl(routes_.hops_max());
  *route.mutable_inner() = std::move(inner);
  Post(links_.at(to).relay, std::move(envelope));
}

void Links::Learn(NodeId from, const peer::v1::Heartbeat& heartbeat, const HeartbeatMonitor::Beat& beat) {
  Link& link = links_.at(from);
  link.mail_noted = false;
  link.reaches.clear();
  RouteTable::Distances distances;
  for (const peer::v1::Reach& reach : heartbeat.reach()) {
    distances[NodeId{reach.node()}] = reach.hops();
    link.reaches.insert(NodeId{reach.node()});
  }
  routes_.Learn(from, std::move(distances));
  if (!heartbeat.advertised_address().empty()) link.advertised_address = heartbeat.advertised_address();
  if (link.relay == kNoNode || link.relay_proven || link.relayed_from == 0) return;
  const bool arrived = monitor_.Echoed(beat) >= link.relayed_from;
  if (arrived && monitor_.DirectlyEchoed(beat) < link.relayed_from) UseRelay(from);
}

void Links::UseRelay(NodeId peer) {
  Link& link = links_.at(peer);
  link.relay_proven = true;
  TraceRoute(routes_.hops_max(), /*target=*/peer, link.relay);
  observer_.OnNewPath(peer);
}

// Handles a ROUTE. The transport has only checked the last relay, not the source of the inner message. Nodes trust each
// other, so that is enough.
void Links::OnRoute(NodeId from, peer::v1::Envelope& envelope) {
  peer::v1::Route& route = *envelope.mutable_route();
  peer::v1::Envelope& inner = *route.mutable_inner();
  const NodeId source{inner.source()}, target{inner.target()};
  const bool known = links_.count(source) != 0 && (target == options_.id || links_.count(target) != 0);
  if (!known || source == target || inner.has_route() || inner.has_hello()) return;
  if (source == from && inner.incarnation() != envelope.incarnation()) return;
  if (route.ttl() == 0) return;
  route.set_ttl(std::min(route.ttl(), routes_.hops_max()));  // the source may list more nodes
  const DuplicateWindow::Process process{.incarnation = Incarnation{inner.incarnation()}, .life = route.life()};
  const bool first = relayed_.IsNew(source, process, route.sequence());
  if (!first && !step_.Planted(PlantedBug::kRelayForgetsDuplicates)) return;
  if (target == options_.id) return ReceiveRelayed(inner);
  // Pass it on, but never back the way it came.
  const NodeId next = routes_.To(target).via;
  if (route.ttl() == 1 || next == kNoNode || next == from || next == source) return;
  route.set_ttl(route.ttl() - 1);
  Post(next, std::move(envelope));
}

void Links::ReceiveRelayed(peer::v1::Envelope& inner) {
  const NodeId source{inner.source()};
  Link& link = links_.at(source);
  // The handshake refuses such a node, but one of the last release still talks to it, and relays its messages.
  if (inner.has_heartbeat()) link.too_old = inner.heartbeat().apply_version() < options_.oldest_apply_version;
  if (link.IsRefused()) return;
  // The direct stream belongs to another disk, so this message is from before the node was wiped.
  const Incarnation disk{inner.incarnation()};
  if (link.connected && link.disk != Incarnation{0} && link.disk != disk) return;
  step_.lamport.Observe(inner.lamport());
  monitor_.Heard(source, now_.monotonic, Came::kByRelay);
  NoteDisk(source, disk);
  // The message may need an answer, so use the relay at once instead of waiting for an echo through it.
  if (link.relay != kNoNode && !link.relay_proven) UseRelay(source);
  observer_.Receive(source, inner, Came::kByRelay);
}

}  // namespace fila::replica
