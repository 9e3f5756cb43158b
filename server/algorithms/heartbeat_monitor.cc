#include "server/algorithms/heartbeat_monitor.h"

namespace fila {
namespace {

// Limits how many heartbeats without an echo are remembered. Reads send extra ones, so only this many are noted per
// timeout. The oldest noted is then always one whose echo would still prove the link.
constexpr int kNotedPerTimeout = 32;
// In timeouts: how long a heartbeat may wait in the buffers of a full link.
constexpr int kQueuedMax = 8;
constexpr size_t kUnechoedMax = (kQueuedMax + 1) * kNotedPerTimeout;
// On a busy machine, echoes can stop a while before a dead peer's stream breaks. The stream of a cut link breaks later
// than this, when the transport's ping times out.
constexpr absl::Duration kFalteringMax = absl::Milliseconds(1500);
constexpr int kCongestedPatience = 5;
// Bridges the pauses between the batches of one bulk load.
constexpr absl::Duration kCountsAsFullFor = absl::Seconds(1);

}  // namespace

void HeartbeatMonitor::Echoes::Sent(uint64_t sequence, absl::Time now, absl::Duration timeout) {
  if (sent_.empty() || now - sent_.back().second >= timeout / kNotedPerTimeout) sent_.emplace_back(sequence, now);
  if (sent_.size() > kUnechoedMax) sent_.pop_front();
}

std::optional<absl::Duration> HeartbeatMonitor::Echoes::Heard(uint64_t echo, absl::Time now, absl::Duration age_max) {
  absl::Duration age = absl::InfiniteDuration();
  for (; !sent_.empty() && sent_.front().first <= echo; sent_.pop_front()) age = now - sent_.front().second;
  // An older one proves nothing: it may have waited in a buffer while this process was paused.
  if (age > age_max) return std::nullopt;
  newest_ = now;
  return age;
}

int HeartbeatMonitor::Patience(const Peer& peer) { return peer.congestion.congested() ? kCongestedPatience : 1; }

void HeartbeatMonitor::Start(absl::Time now) {
  for (auto& [id, peer] : peers_) peer.heard_at = now;
}

HeartbeatMonitor::Beat HeartbeatMonitor::Next(NodeId id, absl::Time now) {
  Peer& peer = peers_.at(id);
  ++peer.sequence;
  peer.link.Sent(peer.sequence, now, options_.timeout);
  peer.direct.Sent(peer.sequence, now, options_.timeout);
  return {.life = options_.life,
          .sequence = peer.sequence,
          .echo_life = peer.their_life.value_or(0),
          .echo = peer.their_sequence,
          .direct_echo = peer.their_direct_sequence};
}

void HeartbeatMonitor::Heard(NodeId id, absl::Time now, Came came) {
  Peer& peer = peers_.at(id);
  peer.heard_at = now;
  if (came == Came::kDirectly) return;
  peer.broken_at.reset();
  peer.refused = false;
}

bool HeartbeatMonitor::HeardHeartbeat(NodeId id, const Beat& beat, absl::Time now, Came came) {
  Peer& peer = peers_.at(id);
  if (peer.their_life != beat.life) {
    peer.their_life = beat.life;
    peer.their_sequence = peer.their_direct_sequence = 0;
  }
  if (came == Came::kDirectly) peer.their_direct_sequence = std::max(peer.their_direct_sequence, beat.sequence);
  // Rule 24: as long as echoes keep coming, this process was not paused, so late ones only show that the link is busy.
  const absl::Duration timeout = options_.timeout * Patience(peer);
  const absl::Duration age_max = options_.timeout * (now <= peer.link.newest() + timeout ? kQueuedMax : 1);
  // Ignore echoes of heartbeats that were never sent.
  if (const uint64_t echo = Echoed(beat); echo <= peer.sequence) {
    // An echo waits up to an interval for the peer's next heartbeat.
    const absl::Duration spread = options_.interval + options_.timeout / 6;
    if (const auto age = peer.link.Heard(echo, now, age_max)) peer.congestion.OnEcho(*age, spread, now);
  }
  if (const uint64_t echo = DirectlyEchoed(beat); echo <= peer.sequence) peer.direct.Heard(echo, now, timeout);
  if (beat.sequence <= peer.their_sequence) return false;
  peer.their_sequence = beat.sequence;
  return true;
}

void HeartbeatMonitor::OnTraffic(const PeerTraffic& traffic, absl::Time now) {
  Peer& peer = peers_.at(traffic.peer);
  // A receipt alone is no sign of life: the transport of a node that hangs still sends those.
  if (traffic.arriving) peer.heard_at = now;
  peer.link.Proven(now);
  peer.direct.Proven(now);
  peer.congestion.OnTraffic(traffic, now);
  if (traffic.full) full_until_ = now + kCountsAsFullFor;
}

void HeartbeatMonitor::Connected(NodeId id, absl::Time now) {
  Peer& peer = peers_.at(id);
  peer.broken_at.reset();
  peer.refused = false;
  peer.heard_at = peer.connected_at = now;
  peer.congestion = {};
}

void HeartbeatMonitor::Disconnected(NodeId id, absl::Time now) {
  Peer& peer = peers_.at(id);
  if (!peer.broken_at) peer.broken_at = now;
}

void HeartbeatMonitor::Refused(NodeId id) {
  Peer& peer = peers_.at(id);
  if (peer.broken_at) peer.refused = true;
}

absl::Time HeartbeatMonitor::SuspectedFrom(NodeId id) const {
  const Peer& peer = peers_.at(id);
  const absl::Time silent = peer.heard_at + options_.timeout * Patience(peer);
  if (!peer.broken_at) return silent;
  return std::min(silent, peer.refused ? *peer.broken_at : *peer.broken_at + options_.reconnect_grace);
}

absl::Time HeartbeatMonitor::FailedSince(NodeId id, absl::Time now) const {
  const Peer& peer = peers_.at(id);
  // Without recent echoes, what was heard may have waited in a buffer while this process was paused.
  const absl::Time echoed = peer.link.newest();
  const absl::Time last = peer.heard_at > echoed + options_.timeout ? echoed : peer.heard_at;
  const absl::Time until = peer.broken_at.value_or(now);
  return until - last <= options_.interval * 3 / 2 ? until : last;
}

bool HeartbeatMonitor::SeemsDown(NodeId id) const {
  const Peer& peer = peers_.at(id);
  const absl::Time echoed = peer.link.newest();
  if (echoed == absl::InfinitePast()) return true;
  return peer.broken_at && *peer.broken_at < echoed + std::max(options_.timeout, kFalteringMax);
}

absl::Time HeartbeatMonitor::LinkUpUntil(NodeId id) const {
  const Peer& peer = peers_.at(id);
  return std::min(SuspectedFrom(id), peer.link.newest() + options_.timeout * Patience(peer));
}

// When two heartbeats cross, one brings no new echo. So echoes can be over two intervals apart on a healthy link. But a
// relay needs an interval before the timeout to prove itself.
absl::Duration HeartbeatMonitor::DirectTimeout(const Options& options) {
  return std::max(options.timeout / 2, std::min(options.interval * 5 / 2, options.timeout - options.interval));
}

bool HeartbeatMonitor::DirectProven(NodeId id, absl::Time now) const {
  const Peer& peer = peers_.at(id);
  return now - std::max(peer.direct.newest(), peer.connected_at) <= direct_timeout_ * Patience(peer);
}

}  // namespace fila
