// Keeps track of a node's connections: decides whether to accept another one, and which ones to close. The acceptor
// acts on its decisions. A plain value without clock, socket or lock.
//
//     admitted ──> silent ──> client or peer ──> closed        timed out, evicted, refused or cut: closed
//
// A connection is silent until its first bytes show whether it comes from a client or a peer. A silent one costs only a
// descriptor and 100 bytes, so a few more are accepted than the caps allow (kReadingRoom). So a peer gets in even when
// clients have used up all their connections. If necessary, a new connection evicts the oldest silent one. An address
// here stands for one subscriber: an IPv4 address, or the first 64 bits of an IPv6 address.
//
// Invariant: at most connections_max clients, at most per_address_max of them per address, and at most kPeersMax peers.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_CONNECTION_LEDGER_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_CONNECTION_LEDGER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "common/net/ip_address.h"
#include "server/frontend/shared/connections/leaky_bucket.h"

namespace fila::connections {

// Time for the first bytes to arrive.
inline constexpr absl::Duration kSilenceMax = absl::Seconds(10);
inline constexpr size_t kReadingRoom = 64;
inline constexpr size_t kReadingRoomPerAddress = 8;
// Three for each of up to nine nodes, and as many again for broken ones that are not noticed yet.
inline constexpr size_t kPeersMax = 64;

// Open streams that gRPC allows on a client's connection. A well-behaved client waits when it reaches this.
inline constexpr size_t kStreamsPerConnectionMax = 512;
// Streams beyond kStreamsPerConnectionMax were cancelled by the client, but gRPC has not cleaned them up yet. A client
// can cancel all its open streams at once, so this many are allowed. Each costs up to 30 KB until gRPC cleans it up,
// and gRPC does not do so while more requests come in.
inline constexpr uint64_t kUnclearedMax = kStreamsPerConnectionMax;
// The same, for another connection of a barred address.
inline constexpr uint64_t kUnclearedMaxIfBarred = kUnclearedMax / 8;
// Unfinished streams of all connections together.
inline constexpr size_t kStreamsMax = 32'768;
// Limits on streams that clients cancel before they are answered. A node answers each call just before its deadline, so
// ordinary clients cancel only a few: those open when the client ends. An attacker cancels ten thousand a second. So a
// burst of four times the possible open streams is free, and after it a small rate.
inline constexpr double kResetsPerConnection = 4 * kStreamsPerConnectionMax;
inline constexpr double kResetsLeakPerConnection = 400;  // per second
inline constexpr double kResetsPerAddress = 4 * kResetsPerConnection;
inline constexpr double kResetsLeakPerAddress = 4 * kResetsLeakPerConnection;
// An address with this many connections cut within kCutsWindow gets no new ones for kBarTime.
inline constexpr size_t kCutsMax = 3;
inline constexpr absl::Duration kCutsWindow = absl::Seconds(30);
inline constexpr absl::Duration kBarTime = absl::Seconds(10);
// Addresses without connections whose history is kept. The oldest are forgotten first.
inline constexpr size_t kRememberedMax = 10'000;

using ConnectionId = uint64_t;
enum class Route : uint8_t { kClient, kPeer };

// Why a connection was refused or closed.
enum class Refusal : uint8_t {
  kTooMany,           // connections_max, or kPeersMax
  kTooManyOfAddress,  // per_address_max
  kAddressBarred,     // kCutsMax
  kSilent,            // kSilenceMax
  kMadeRoom,          // the oldest silent one, for a new one
  kResets,            // the client cancelled too many streams
  kStreams,           // the client had too many open streams
  kNoDescriptors,     // the system has none left
};
inline constexpr size_t kRefusals = 8;

struct ConnectionCaps {
  size_t connections_max = 8'192;
  size_t per_address_max = 1'024;
  size_t streams_per_address_max = 8'192;  // unfinished ones
};

// A connection's use of streams.
struct StreamUse {
  uint64_t open = 0;      // not finished in gRPC; can include cancelled ones
  uint64_t given_up = 0;  // cancelled since the last report
};

class ConnectionLedger {
 public:
  explicit ConnectionLedger(ConnectionCaps caps) : caps_(caps) {}

  struct Admission {
    std::optional<Refusal> refused;       // if set, the connection was not added
    std::optional<ConnectionId> evicted;  // this silent connection was removed to make room
  };
  // Adds a new connection. `id` must be new.
  Admission Admit(ConnectionId id, const IpAddress& from, absl::Time now);

  // Call this when the first bytes of a silent connection have arrived. A refused one stays in the ledger until Close.
  std::optional<Refusal> Identify(ConnectionId id, Route route, absl::Time now);

  // Removes the connection. Ignores an unknown id.
  void Close(ConnectionId id, absl::Time now);

  // Connections that have been silent for too long. The caller closes them.
  std::vector<ConnectionId> Overdue(absl::Time now) const;
  // When the next silent connection is overdue.
  absl::Time next_overdue() const;

  // Records a connection's use of streams. Ignores an unknown id.
  void NoteStreams(ConnectionId id, const StreamUse& use, absl::Time now);

  // The connections to cut because of this connection's streams, and why: either this one, or the heaviest users of its
  // address or of the whole node. Never peers. Call NoteStreams for all checked connections first, because old numbers
  // of other connections would count here.
  struct Cut {
    Refusal reason = Refusal::kResets;
    std::vector<ConnectionId> connections;
  };
  Cut CutFor(ConnectionId id, absl::Time now);

  size_t silent() const { return silent_.size(); }
  size_t clients() const { return clients_; }
  size_t peers() const { return peers_; }
  // Known addresses, including those without connections.
  size_t addresses() const { return addresses_.size(); }

 private:
  using Silent = std::list<std::pair<ConnectionId, absl::Time>>;  // oldest first
  struct Entry {
    IpAddress from;
    std::optional<Route> route;  // empty: silent
    Silent::iterator in_all;     // valid while silent
    std::list<ConnectionId>::iterator in_address;
    LeakyBucket resets;
    uint64_t open = 0;  // streams
  };
  struct Address {
    std::list<ConnectionId> silent;  // oldest first
    size_t clients = 0;
    size_t peers = 0;
    LeakyBucket resets;
    uint64_t open = 0;            // streams
    std::deque<absl::Time> cuts;  // the last ones, at most kCutsMax
    absl::Time barred_until = absl::InfinitePast();
    absl::Time remembered_until = absl::InfinitePast();  // since its last connection left
  };

  void EndSilence(Entry* entry);
  Cut ChooseCut(ConnectionId id, absl::Time now) const;
  // The clients with the highest `weight`, heaviest first, until their weights add up to `excess`.
  template <typename Weight>
  std::vector<ConnectionId> Heaviest(double excess, const Weight& weight) const;
  void NoteCut(Address* address, absl::Time now);
  // Call this when a connection has left. Without connections, removes the address, or keeps its history for a while.
  void Leave(const IpAddress& from, absl::Time now);
  void Forget(absl::Time now);

  const ConnectionCaps caps_;
  absl::flat_hash_map<ConnectionId, Entry> entries_;
  absl::flat_hash_map<IpAddress, Address> addresses_;
  Silent silent_;
  size_t clients_ = 0;
  size_t peers_ = 0;
  uint64_t open_ = 0;                                        // streams of clients
  std::deque<std::pair<absl::Time, IpAddress>> remembered_;  // with expiry; oldest first; an address can be here twice
};

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_CONNECTION_LEDGER_H_
