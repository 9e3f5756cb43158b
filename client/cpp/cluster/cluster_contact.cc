// The part of Cluster that keeps in touch with each address: asks it, and replaces connections that lead nowhere.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/runtime.h"
#include "client/cpp/cluster/cluster.h"

namespace fila::client {
namespace {

// Long, because a question can wait behind calls on a slow link. No decision waits for this.
constexpr absl::Duration kQuestionTimeout = absl::Seconds(20);
// Time for a delivery that has begun to arrive. The largest has about 4 MiB, which take 3.4 s at 10 Mbit/s.
constexpr absl::Duration kDeliveryTime = absl::Seconds(10);
// The time between new connections to one address.
constexpr absl::Duration kRenewalPause = absl::Seconds(2);
// Time for the next tick of a search to drop a node whose question has failed.
constexpr absl::Duration kTimeToDrop = absl::Milliseconds(250);

}  // namespace

void Cluster::Ask(const PeerPtr& peer) {
  const bool outdated = peer->node->outdated();
  if ((peer->asked && !outdated) || peer->forgotten || runtime_.stopping) return;
  const SteadyTime now = std::chrono::steady_clock::now();
  const bool was_chosen = peer->node == chosen();
  // A scout that took over has lost its connection, and would give the next handshake too little time.
  const bool hasty = peer->silent && peer->node->connect_timeout() < Node::kConnectTimeout && !peer->node->connected();
  // After each failed look-up of a name, gRPC waits longer for the next, up to two minutes. A new channel starts over.
  if (outdated || hasty || (peer->node->failing() && now > Later(peer->renewed_at, kRenewalPause))) {
    Replace(peer, std::make_shared<Node>(peer->node->address(), runtime_.options.security));
  }
  if (IsChecked(*peer) && !peer->node->connected()) {
    if (!peer->given) peer->cluster_id.clear();  // the next connection may lead to another cluster
    Unchoose(peer->node);
  }
  peer->asked = true;
  peer->asked_at = now;
  const auto on_answer = [this, peer, node = peer->node](const StatusAnswer& answer) {
    if (node != peer->node || peer->forgotten) return;
    peer->asked = false;
    peer->heard = true;
    if (!answer.status.ok()) return node->outdated() ? Ask(peer) : OnFailure(peer, answer.status);
    peer->answered_from = answer.from;
    peer->unreachable = false;
    patience_.NoteRoundTrip(answer.round_trip);
    round_trip_ms_ = absl::ToInt64Milliseconds(patience_.round_trip());
    OnAnswer(peer, answer.response);
  };
  AskStatus(runtime_, peer->node, kQuestionTimeout + TimeToUpload(*peer), on_answer);
  if (was_chosen && chosen() == nullptr) Search();
}

absl::Duration Cluster::TimeToUpload(const Peer& peer) const {
  const size_t bytes = peer.node->unanswered_bytes() + (stream_ == nullptr ? 0 : stream_->BytesFor(peer.node));
  return std::min({UploadTime(bytes), runtime_.options.timeout, absl::Hours(1)});
}

bool Cluster::Unanswered(const Peer& peer, absl::Duration longer_than) {
  return peer.asked && Later(peer.asked_at, longer_than) < std::chrono::steady_clock::now();
}

bool Cluster::MayBeSlow(const Peer& peer) const {
  absl::Duration allowed = 2 * patience_.round_trip();
  if (!peer.unreachable) allowed += TimeToUpload(peer) + patience_.Doubt(std::chrono::steady_clock::now());
  if (!peer.unreachable && peer.node->IsDelivering()) allowed += kDeliveryTime;
  return peer.asked && !Unanswered(peer, allowed);
}

// gRPC 1.51 goes on connecting after a channel is dropped, and if it succeeds, never closes the socket. So this node's
// attempts end soon after the question. Not before the node is dropped, or gRPC would begin another.
Cluster::NodePtr Cluster::NodeForQuestion(const std::string& address, absl::Duration timeout) const {
  return std::make_shared<Node>(address, runtime_.options.security, timeout + kTimeToDrop);
}

void Cluster::SendScout(const PeerPtr& peer) {
  if (!Unanswered(*peer, patience_.Lateness())) return;
  peer->silent = true;
  survey_.Failed(peer->node->address(), absl::StrCat(peer->node->address(), " does not respond"));
  const SteadyTime now = std::chrono::steady_clock::now();
  if (peer->scout != nullptr || now < Later(peer->scouted_at, kRenewalPause)) return;
  peer->scouted_at = now;
  const absl::Duration timeout = patience_.ForNewConnection();
  peer->scout = NodeForQuestion(peer->node->address(), timeout);
  AskStatus(runtime_, peer->scout, timeout, [this, peer](const StatusAnswer& answer) {
    peer->unreachable = !answer.status.ok();
    if (peer->unreachable) return Retire(std::exchange(peer->scout, nullptr));
    // If the node has just woken up, the old connection is about to answer, too.
    runtime_.loop.After(patience_.Silence(), [this, peer, from = answer.from] { OnScoutAnswered(peer, from); });
  });
}

void Cluster::OnScoutAnswered(const PeerPtr& peer, const std::string& from) {
  if (runtime_.stopping) return;
  NodePtr scout = std::exchange(peer->scout, nullptr);
  const bool moved = from != peer->answered_from;
  if (!Unanswered(*peer, patience_.Lateness()) || (!moved && MayBeSlow(*peer))) return Retire(std::move(scout));
  if (!moved && peer->node == chosen()) patience_.NoteGuess(std::chrono::steady_clock::now());
  peer->node->Close();
  Replace(peer, std::move(scout));
  peer->cluster_id.clear();
  Ask(peer);
  if (chosen() == nullptr) Search();
}

void Cluster::Replace(const PeerPtr& peer, NodePtr fresh) {
  Unchoose(peer->node);
  {
    const std::lock_guard lock(mutex_);
    std::replace(given_.begin(), given_.end(), peer->node, fresh);
    std::erase(learned_, peer->node);
  }
  Retire(std::exchange(peer->node, std::move(fresh)));
  peer->renewed_at = std::chrono::steady_clock::now();
  peer->asked = false;
}

// The last owner of a node must not be a call that ends on a thread of gRPC. So keep it until no call has it.
void Cluster::Retire(NodePtr node) {
  retired_.push_back(std::move(node));
  DropRetired();
}

void Cluster::DropRetired() {
  std::erase_if(retired_, [](const NodePtr& node) { return node.use_count() == 1; });
}

void Cluster::Stop() {
  runtime_.loop.Post([this] {
    for (const NodePtr& node : retired_) node->Close();
    for (const PeerPtr& peer : peers_) {
      peer->node->Close();
      if (peer->scout != nullptr) peer->scout->Close();
    }
  });
}

}  // namespace fila::client
