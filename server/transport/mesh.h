// A node's peer streams: one bidirectional Exchange stream for each pair of nodes. Broken streams are reopened with
// backoff and jitter.
#ifndef FILA_SERVER_TRANSPORT_MESH_H_
#define FILA_SERVER_TRANSPORT_MESH_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/security/credentials.h"
#include "server/transport/peer_directory.h"
#include "server/transport/peer_events.h"

namespace grpc {
class Service;
}

namespace fila::transport {

struct MeshOptions {
  NodeId self = kNoNode;
  Incarnation incarnation{0};
  std::string advertised_address;  // of this node, for clients
  std::string page_url = {};       // of this node; empty: it has no web page
  PeerDirectory peers = {};        // all other nodes; the lower id of a pair opens the stream
  // Checks which peer is at the other end. Null: no check. Outlives everything made from these options.
  const security::PeerSecurity* security = nullptr;
  // A stream that has delivered a message this recently is not given up for another process with the peer's id.
  std::chrono::nanoseconds stream_silence = std::chrono::seconds(1);
};

// Bytes of entries that can wait for one peer, and of calls. Beyond this, they are dropped; the protocol asks again.
inline constexpr uint64_t kPeerQueueBytesMax = uint64_t{32} << 20;
// Largest message between nodes. It is a constant, so no setting can allow an entry that can't be replicated.
inline constexpr int kPeerMessageBytesMax = 16 << 20;

// Counts of the messages given to Send, since the start.
struct MeshStats {
  uint64_t queued = 0;               // lost if the stream breaks before they are written
  uint64_t dropped_unconnected = 0;  // no open stream, or no such peer
  uint64_t dropped_bulk = 0;         // kPeerQueueBytesMax already waited
  uint64_t dropped_control = 0;      // kPeerControlMessagesMax already waited
  uint64_t dropped_too_large = 0;    // over kPeerMessageBytesMax
};

// Set up the server of service() with ConfigurePeerServer (server_settings.h). At the end, first call Stop, then shut
// the server down, then destroy the mesh.
//
// When a peer's process has ended, both sides report OnPeerRefusedConnection. The dialer does so on each refused
// attempt to reopen the stream. The acceptor does not dial, so it probes the peer once after a stream broke.
class Mesh {
 public:
  // `events` outlives the mesh.
  static std::unique_ptr<Mesh> Make(const MeshOptions& options, PeerEvents* events);

  virtual ~Mesh() = default;

  // Register this with the node's server.
  virtual grpc::Service* service() = 0;
  // Starts opening streams.
  virtual void Start() = 0;
  // Sends to envelope.target(); drops the message if no stream is open. Control messages go ahead of bulk ones (entries
  // and forwarded calls, see LaneOf). Sets source and incarnation. Thread-safe; never blocks.
  virtual void Send(peer::v1::Envelope envelope) = 0;
  // Ends the streams of peers whose certificates are no longer valid. Thread-safe; any time between Start and Stop.
  virtual void Recheck() {}
  // Rule 14: reopens all streams with this incarnation. Thread-safe; any time.
  virtual void ChangeIncarnation(Incarnation /*incarnation*/) {}
  // Rule 22: changes MeshOptions::peers. The open stream of a peer that is no longer listed goes on until it breaks.
  // Thread-safe; any time.
  virtual void SetPeers(const PeerAddresses& /*peers*/) {}
  // Checks that `node` runs at its address and may become a peer, and calls `done` with its disk, on any thread.
  // UNAVAILABLE: no answer. ALREADY_EXISTS: another process votes with that id. FAILED_PRECONDITION: it does not fit.
  virtual void CheckNewcomer(const PeerAddress& /*node*/,
                             const std::function<void(absl::StatusOr<Incarnation>)>& done) {
    done(absl::UnavailableError("there are no peers"));
  }
  // Ends all streams and waits until they are gone. No event follows. Don't call it from an event.
  virtual void Stop() = 0;
  // The sum over all peers. Thread-safe.
  virtual MeshStats Stats() const { return {}; }
  // Where the web pages of the peers are, as far as they have ever connected. Thread-safe.
  virtual std::map<NodeId, std::string> PageUrls() const { return {}; }
  // That of this node.
  virtual std::string page_url() const { return ""; }
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_MESH_H_
