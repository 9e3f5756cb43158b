// Failure detection by heartbeats (Chandra & Toueg, JACM 1996: an eventually perfect detector under partial synchrony).
// Echoes prove that a link works both ways. A broken stream reveals a dead process sooner than silence does.
//
// Heartbeats come directly, through relays (rule 19), or both. A *link* is up no matter which path its messages take.
// The direct stream is *proven* only by echoes of heartbeats that were sent on it.
#ifndef FILA_SERVER_ALGORITHMS_HEARTBEAT_MONITOR_H_
#define FILA_SERVER_ALGORITHMS_HEARTBEAT_MONITOR_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/algorithms/congestion.h"
#include "server/common/consensus/peer_traffic.h"

namespace fila {

// How a message came from its source.
enum class Came : uint8_t { kDirectly, kByRelay };

// Not thread-safe. Peers are all nodes except this one. A suspicion may be wrong; that can delay the cluster, but not
// harm its data.
class HeartbeatMonitor {
 public:
  struct Options {
    absl::Duration interval;         // between heartbeats
    absl::Duration timeout;          // a peer is suspected, and a link is down, after this time without proof
    absl::Duration reconnect_grace;  // how long a broken stream may take to come back
    uint64_t life = 0;               // of this process: a random number
  };

  // The numbers in a heartbeat. Sequence numbers start again in each life of their sender.
  struct Beat {
    uint64_t life = 0;
    uint64_t sequence = 0;
    uint64_t echo_life = 0;    // the life of the receiver that the echoed numbers belong to
    uint64_t echo = 0;         // the highest sequence number heard
    uint64_t direct_echo = 0;  // the highest one heard directly
  };

  HeartbeatMonitor(Options options, const std::vector<NodeId>& peers) : options_(options) {
    for (NodeId peer : peers) peers_[peer];
  }

  // After Start, the new peer is suspected until it is heard.
  void AddPeer(NodeId peer) { peers_[peer]; }
  bool Knows(NodeId peer) const { return peers_.contains(peer); }

  // Starts the clock. Nobody is suspected until a timeout has passed.
  void Start(absl::Time now);

  // Makes the next heartbeat to `peer`, to be sent on any number of paths.
  Beat Next(NodeId peer, absl::Time now);
  // The sequence number of the next heartbeat to `peer`.
  uint64_t UpcomingSequence(NodeId peer) const { return peers_.at(peer).sequence + 1; }
  // Any message shows that its sender lives. If the peer's stream is broken, a relayed message ends the suspicion.
  void Heard(NodeId peer, absl::Time now, Came came);
  // Only an echo proves that the link works both ways. Returns false if a heartbeat from the same life that is as new
  // came before.
  bool HeardHeartbeat(NodeId peer, const Beat& beat, absl::Time now, Came came);
  // Rule 24: traffic proves the direct stream as an echo does, because heartbeats may wait behind it.
  void OnTraffic(const PeerTraffic& traffic, absl::Time now);
  // Whether the link to any peer was full a moment ago.
  bool AnyLinkFull(absl::Time now) const { return now < full_until_; }
  // False if the peer's last heartbeat came from another life.
  bool IsLife(NodeId peer, uint64_t life) const { return peers_.at(peer).their_life.value_or(life) == life; }
  // The heartbeat that `beat` echoes; 0 if it was sent by an earlier life of this node.
  uint64_t Echoed(const Beat& beat) const { return beat.echo_life == options_.life ? beat.echo : 0; }
  uint64_t DirectlyEchoed(const Beat& beat) const { return beat.echo_life == options_.life ? beat.direct_echo : 0; }

  void Connected(NodeId peer, absl::Time now);
  // The stream broke, or the relay that replaced it no longer works.
  void Disconnected(NodeId peer, absl::Time now);
  // Nothing listens at the peer's address, so don't wait for its broken stream to come back.
  void Refused(NodeId peer);

  // The peer was silent for too long, or its stream broke and did not come back.
  bool Suspected(NodeId peer, absl::Time now) const { return now >= SuspectedFrom(peer); }
  // When the peer will be suspected if nothing more is heard from it.
  absl::Time SuspectedFrom(NodeId peer) const;
  // When the peer fell silent or its stream broke, as far as this node can tell; `now` if it seems to work.
  absl::Time FailedSince(NodeId peer, absl::Time now) const;
  bool StreamBroken(NodeId peer) const { return peers_.at(peer).broken_at.has_value(); }
  // The peer's stream broke while the link worked, as when its process ends, or the link has never worked. A peer that
  // fell silent instead may run behind a cut link.
  bool SeemsDown(NodeId peer) const;
  bool LinkUp(NodeId peer, absl::Time now) const { return now < LinkUpUntil(peer); }
  // When the link will count as down if no more echoes come.
  absl::Time LinkUpUntil(NodeId peer) const;
  // Whether messages on the direct stream arrive, as far as this node knows: one was echoed lately, or the stream is
  // new. Allows about half a timeout, so that a relay takes over before the silence leads to a suspicion. Ignores
  // whether the stream is open.
  bool DirectProven(NodeId peer, absl::Time now) const;

 private:
  // Remembers when the newest echo came. Its heartbeat may have been under way for long, if the nodes are far apart.
  class Echoes {
   public:
    void Sent(uint64_t sequence, absl::Time now, absl::Duration timeout);
    // Returns the age of the heartbeat, if the echo is new and that is at most `age_max`.
    std::optional<absl::Duration> Heard(uint64_t echo, absl::Time now, absl::Duration age_max);
    void Proven(absl::Time now) { newest_ = now; }
    absl::Time newest() const { return newest_; }

   private:
    std::deque<std::pair<uint64_t, absl::Time>> sent_;  // not echoed yet, oldest first; not every heartbeat is noted
    absl::Time newest_ = absl::InfinitePast();
  };

  struct Peer {
    absl::Time heard_at = absl::InfinitePast();
    uint64_t sequence = 0;
    Echoes link;
    Echoes direct;
    Congestion congestion;
    absl::Time connected_at = absl::InfinitePast();
    std::optional<uint64_t> their_life;
    uint64_t their_sequence = 0;
    uint64_t their_direct_sequence = 0;
    std::optional<absl::Time> broken_at;
    bool refused = false;
  };

  // What the timeouts for this peer are multiplied by.
  static int Patience(const Peer& peer);
  static absl::Duration DirectTimeout(const Options& options);

  Options options_;
  absl::Duration direct_timeout_ = DirectTimeout(options_);
  std::map<NodeId, Peer> peers_;
  absl::Time full_until_ = absl::InfinitePast();
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_HEARTBEAT_MONITOR_H_
