#include "tests/simulation/world/network.h"

#include <functional>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/transport/outbox.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {
namespace {

constexpr Span kNotice{20, 2000};  // until an end notices that its stream opened or broke
constexpr Micros kBackoffFirst = kMillisecond;
constexpr Micros kBackoffMax = 40 * kMillisecond;
// A cut holds back this many messages and drops the rest, as the transport does.
constexpr size_t kStuckMax = 256;
// A stream that is silent for so many heartbeat timeouts gives way to a twin's. By default, that is a second.
constexpr double kTwinPatience = 2.5;

}  // namespace

Network::Network(World* world, size_t nodes)
    : world_(world), nodes_(nodes), directions_(nodes * nodes), ends_(nodes * nodes), pairs_(nodes * nodes) {}

NodeId Network::RivalOf(NodeId node) const {
  const Node* twin = world_->twin();
  if (twin == nullptr) return kNoNode;
  if (node == twin->machine()) return twin->id();
  return node == twin->id() ? twin->machine() : kNoNode;
}

void Network::Send(NodeId from, peer::v1::Envelope&& envelope) {
  NodeId to{envelope.target()};
  if (const NodeId twin = RivalOf(to); twin != kNoNode && EndOf(from, twin) != 0) to = twin;
  const uint64_t generation = EndOf(from, to);
  if (generation == 0) return;
  if (world_->profile().network.mbit != 0) {
    narrow_.Send(from, to, std::move(envelope));
  } else if (!At(from, to).cut) {
    Carry(from, to, std::move(envelope), generation);
  } else if (world_->profile().network.mode == LinkMode::kStream && At(from, to).stuck.size() < kStuckMax) {
    At(from, to).stuck.push_back({std::move(envelope), generation});
  }
}

Micros Network::DrawDelay() {
  const NetworkProfile& profile = world_->profile().network;
  Random& random = world_->random();
  if (!calm_ && random.Chance(profile.slow_chance)) return profile.slow.Draw(&random);
  return profile.delay.Draw(&random);
}

void Network::Carry(NodeId from, NodeId to, peer::v1::Envelope&& envelope, uint64_t generation) {
  const NetworkProfile& profile = world_->profile().network;
  Random& random = world_->random();
  const bool datagram = profile.mode == LinkMode::kDatagram && !calm_;
  if (datagram && random.Chance(profile.loss)) return;
  const int copies = datagram && random.Chance(profile.duplicate) ? 2 : 1;
  const auto shared = std::make_shared<peer::v1::Envelope>(std::move(envelope));
  for (int copy = 1; copy <= copies; ++copy) {
    Micros arrives = world_->now() + DrawDelay();
    if (!datagram) {
      const bool bulk = transport::LaneOf(*shared) == transport::Lane::kBulk;
      Micros& last = bulk ? At(from, to).last_bulk : At(from, to).last_control;
      last = arrives = std::max(arrives, last);
    }
    world_->scheduler().At(arrives, [this, shared, from, to, generation, only = copies == 1] {
      if (!Arrive(from, to, generation)) return;
      replica::PeerMessage message;
      if (only) {
        message.envelope = std::move(*shared);
      } else {
        message.envelope = *shared;
      }
      world_->node(to).Deliver(std::move(message));
    });
  }
}

bool Network::Arrive(NodeId from, NodeId to, uint64_t generation) {
  NoticeOpen(to, from, generation);
  if (EndOf(to, from) != generation) return false;
  At(from, to).heard_at = world_->now();
  return true;
}

void Network::ProcessUp(NodeId node) {
  for (const Node* other : world_->machines()) {
    if (other->machine() != node && other->running()) AttemptSoon(node, other->machine());
  }
}

void Network::ProcessDown(NodeId node) {
  for (const Node* machine : world_->machines()) {
    const NodeId other = machine->machine();
    if (other == node) continue;
    EndOf(node, other) = 0;
    PairOf(node, other).generation = 0;
    NoticeBreakLater(other, node);
    AttemptSoon(node, other);
  }
}

void Network::BreakStream(NodeId a, NodeId b) {
  if (PairOf(a, b).generation == 0) return;
  PairOf(a, b).generation = 0;
  NoticeBreakLater(a, b);
  NoticeBreakLater(b, a);
  AttemptSoon(a, b);
}

void Network::NoticeBreakLater(NodeId node, NodeId peer) {
  const uint64_t generation = EndOf(node, peer);
  if (generation == 0) return;
  world_->scheduler().After(kNotice.Draw(&world_->random()), [this, node, peer, generation] {
    if (EndOf(node, peer) != generation) return;
    EndOf(node, peer) = 0;
    world_->node(node).Deliver(replica::PeerDisconnected{world_->node(peer).id()});
  });
}

void Network::AttemptSoon(NodeId a, NodeId b) {
  Pair& pair = PairOf(a, b);
  if (pair.attempt_pending) return;
  pair.attempt_pending = true;
  pair.backoff = std::clamp(2 * pair.backoff, kBackoffFirst, kBackoffMax);
  world_->scheduler().After(world_->random().Between(pair.backoff / 4, pair.backoff), [this, a, b] {
    PairOf(a, b).attempt_pending = false;
    const bool opens = world_->node(a).id() < world_->node(b).id();
    Attempt(opens ? a : b, opens ? b : a);
  });
}

bool Network::OfDifferentClusters(NodeId a, NodeId b) const {
  const std::string& one = world_->node(a).disk().written().metadata().cluster_id;
  const std::string& other = world_->node(b).disk().written().metadata().cluster_id;
  return !one.empty() && !other.empty() && one != other;
}

void Network::Inquire(NodeId asker, NodeId peer) {
  const Node& asked = world_->node(peer);
  if (asked.who().twin) return;
  const bool answers = OfDifferentClusters(asker, peer) && asked.running() && !asked.paused() && Reach(asker, peer);
  if (!std::exchange(At(peer, asker).answered, answers) && !answers) return;
  replica::PeerAnswered answer{.peer = peer, .silent = !answers};
  if (answers) {
    const replica::View view = asked.view();
    answer.cluster_id = view.cluster_id;
    answer.voters = IdsOf(view.voters.members);
  }
  world_->node(asker).Deliver(std::move(answer));
}

bool Network::MakeRoom(NodeId opener, NodeId acceptor) {
  const NodeId rival = RivalOf(opener);
  if (rival == kNoNode) return true;
  if (EndOf(acceptor, rival) == 0) return PairOf(rival, acceptor).generation == 0;
  const NodeId id = world_->node(opener).id();
  const Configuration voters = world_->node(acceptor).view().voters;
  const auto votes = [&](NodeId node) { return voters.Has({id, world_->node(node).who().incarnation}); };
  const Micros patience = absl::ToInt64Microseconds(kTwinPatience * world_->profile().options.heartbeat_timeout);
  const bool lives = world_->now() - At(rival, acceptor).heard_at < patience;
  if (lives && (!votes(opener) || votes(rival))) return false;
  BreakStream(rival, acceptor);
  EndOf(acceptor, rival) = 0;
  world_->node(acceptor).Deliver(replica::PeerDisconnected{id});
  return world_->node(acceptor).running();
}

void Network::Attempt(NodeId opener, NodeId acceptor) {
  if (PairOf(opener, acceptor).generation != 0) return;
  if (world_->node(acceptor).who().twin || opener == RivalOf(acceptor)) return;  // nobody lists a twin's address
  Inquire(opener, acceptor);
  Inquire(acceptor, opener);
  if (!world_->node(opener).running()) return;  // it tries when it starts
  if (!Lists(opener, acceptor)) return;
  if (world_->node(acceptor).running() && !Lists(acceptor, opener)) return;  // until a list changes
  const bool cut = IsCut(opener, acceptor) || IsCut(acceptor, opener);
  const bool old_stream = EndOf(opener, acceptor) != 0 || EndOf(acceptor, opener) != 0;
  const bool accepts = world_->node(acceptor).running() && !OfDifferentClusters(opener, acceptor);
  if (!cut && !old_stream && accepts && MakeRoom(opener, acceptor)) {
    Connect(opener, acceptor);
    return;
  }
  if (!cut && world_->node(acceptor).state() == Node::State::kDown) {
    world_->node(opener).Deliver(replica::PeerRefusedConnection{acceptor});
  }
  AttemptSoon(opener, acceptor);
}

void Network::Connect(NodeId opener, NodeId acceptor) {
  Pair& pair = PairOf(opener, acceptor);
  pair.backoff = 0;
  pair.generation = ++generations_;
  for (const auto& [from, to] : {std::pair(opener, acceptor), std::pair(acceptor, opener)}) {
    Direction& direction = At(from, to);
    direction.last_control = direction.last_bulk = 0;
    direction.stuck.clear();
    direction.heard_at = world_->now();
    if (world_->profile().network.mbit == 0) continue;
    narrow_.Open(from, to, std::bind_front(&Network::Arrive, this, from, to, pair.generation));
  }
  NoticeOpenLater(acceptor, opener, pair.generation);
  NoticeOpenLater(opener, acceptor, pair.generation);
}

void Network::NoticeOpenLater(NodeId node, NodeId peer, uint64_t generation) {
  world_->scheduler().After(kNotice.Draw(&world_->random()),
                            [this, node, peer, generation] { NoticeOpen(node, peer, generation); });
}

void Network::NoticeOpen(NodeId node, NodeId peer, uint64_t generation) {
  if (EndOf(node, peer) != 0 || PairOf(node, peer).generation != generation || !world_->node(node).running()) return;
  EndOf(node, peer) = generation;
  const NodeId id = world_->node(peer).id();
  world_->node(node).Deliver(replica::PeerConnected{id, AddressOf(id)});
}

bool Network::Lists(NodeId node, NodeId peer) const { return world_->node(node).Lists(world_->node(peer).id()); }

bool Network::Reach(NodeId a, NodeId b) const { return !IsCut(a, b) && !IsCut(b, a) && Lists(a, b) && Lists(b, a); }

bool Network::CanTalk(NodeId a, NodeId b) const { return Reach(a, b) && !OfDifferentClusters(a, b); }

void Network::Cut(NodeId from, NodeId to) {
  At(from, to).cut = true;
  world_->Note(from, [&] { return absl::StrCat("can't reach n", ToInt(to)); });
}

void Network::Heal(NodeId from, NodeId to) {
  Direction& direction = At(from, to);
  if (!direction.cut) return;
  direction.cut = false;
  world_->Note(from, [&] { return absl::StrCat("can reach n", ToInt(to), " again"); });
  narrow_.Write(from, to);
  std::vector<Stuck> stuck = std::move(direction.stuck);
  direction.stuck.clear();
  for (Stuck& message : stuck) {
    if (message.generation == EndOf(from, to)) Carry(from, to, std::move(message.envelope), message.generation);
  }
}

void Network::HealAll() {
  for (const auto& from : world_->nodes()) {
    for (const auto& to : world_->nodes()) Heal(from->id(), to->id());
  }
}

}  // namespace fila::sim
