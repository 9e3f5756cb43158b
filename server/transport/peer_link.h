// This node's link to one peer: at most one open stream, and the order of its events.
#ifndef FILA_SERVER_TRANSPORT_PEER_LINK_H_
#define FILA_SERVER_TRANSPORT_PEER_LINK_H_

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/transport/mesh.h"
#include "server/transport/peer_events.h"
#include "server/transport/peer_stream.h"

namespace fila::transport {

// Thread-safe. Events of one peer come one at a time: OnPeerConnected of a stream, its messages, OnPeerDisconnected.
// Then come those of the next stream, and nothing more from an older one. An event handler can call Send.
class PeerLink {
 public:
  // `events` outlives the link.
  PeerLink(NodeId peer, PeerEvents* events);

  NodeId peer() const { return peer_; }

  // Drops the message if no stream is open.
  void Send(peer::v1::Envelope envelope);
  MeshStats Stats() const;
  bool IsOpen() const;
  // From the last stream; empty before the first.
  std::string page_url() const;

  // Makes `stream` the link's stream. If another one was open, cuts it and reports its end first. Returns false and
  // reports nothing if the open one is newer, or after Mute.
  bool Open(const std::shared_ptr<PeerStream>& stream, const peer::v1::Hello& hello);
  // Ends the open stream, if there is one.
  void Cut();
  // The Hello of the open stream, if that is of another process than `hello` and has delivered a message since `since`.
  std::optional<peer::v1::Hello> RivalOf(const peer::v1::Hello& hello,
                                         std::chrono::steady_clock::time_point since) const;
  // Reports what a frame has brought, unless its stream has been replaced.
  void Deliver(const PeerStream& stream, Pacer::Arrival arrival);
  // Reports the stream's end, unless it has been replaced.
  void Close(const PeerStream& stream);
  // Reports that an attempt to connect was refused, unless a stream is open by now.
  void ReportRefusedConnection();
  // Reports that the peer's release is too old.
  void ReportTooOld(const std::string& advice);
  // Stops all reports.
  void Mute();

 private:
  const NodeId peer_;
  PeerEvents* const events_;

  // Held while an event is reported. Lock it before mutex_.
  std::mutex events_mutex_;
  bool muted_ = false;
  std::atomic<std::chrono::steady_clock::time_point> heard_at_{};

  // Changed with both mutexes held, read with either.
  std::shared_ptr<PeerStream> current_;

  mutable std::mutex mutex_;
  MeshStats stats_;
  peer::v1::Hello hello_;  // of the last stream
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_PEER_LINK_H_
