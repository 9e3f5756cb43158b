// One Exchange stream, opened by either side: the handshake, reading, writing, and its end.
//
//   dialer    writes Hello | reads Hello, checks, writes Hello again | open
//   acceptor  reads Hello, checks, writes Hello | reads anything     | open
//
// The dialer's second Hello tells the acceptor that its own was accepted. So both sides report a connection only after
// both have agreed to it.
#ifndef FILA_SERVER_TRANSPORT_PEER_STREAM_H_
#define FILA_SERVER_TRANSPORT_PEER_STREAM_H_

#include <grpcpp/support/status.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/security/credentials.h"
#include "server/transport/handshake.h"
#include "server/transport/pacer.h"

namespace fila::transport {

class PeerLink;
class PeerStream;

// Whether gRPC must flush now. If more messages follow, it can gather them into one packet.
enum class Flush : uint8_t { kNow, kMoreFollows };

// The certificate of the other end; empty without TLS.
struct Certificate {
  Certificate() = default;
  explicit Certificate(const security::CertificateText& text)
      : leaf(std::string(text.leaf)), chain(std::string(text.chain)) {}

  std::string leaf;
  std::string chain;
};

// The gRPC half of a stream: a reactor that owns itself and deletes itself in its OnDone. Until then it calls the
// stream's OnRead, OnReadEnded and OnWritten, in any order that gRPC chooses, and finally Detach and OnDone.
class Wire {
 public:
  virtual ~Wire() = default;

  // One at a time. Answered by OnRead or OnReadEnded.
  virtual void Read() = 0;
  // One at a time. Answered by OnWritten.
  virtual void Write(peer::v1::Envelope envelope, Flush flush) = 0;
  // Call this only after the first message was read.
  virtual Certificate PeerCertificate() = 0;
  // Makes outstanding operations fail soon. Can be repeated.
  virtual void Cancel() = 0;
  // Lets the call end; an acceptor ends it with `status`. Call this once, when nothing is outstanding or follows.
  virtual void End(const grpc::Status& status) = 0;
};

// How a stream ended.
struct StreamEnd {
  NodeId dialed = kNoNode;                           // for a dialer: the node it wanted to reach
  NodeId peer = kNoNode;                             // the node at the other end, if the stream was open
  std::optional<std::chrono::nanoseconds> open_for;  // if the stream was open
  std::chrono::nanoseconds life{0};                  // since its start
  std::optional<std::string> refusal;                // why this side refused it
  grpc::Status status;                               // for a dialer: gRPC's result
};

// The part of the mesh that a stream needs. Thread-safe; outlives the streams.
class StreamHost {
 public:
  virtual ~StreamHost() = default;

  virtual NodeId self() const = 0;
  virtual LocalIdentity identity() const = 0;
  virtual LocalCluster cluster() const = 0;
  // The link to a peer that is listed, or once was; null for any other id.
  virtual std::shared_ptr<PeerLink> LinkTo(NodeId peer) = 0;
  // Returns nothing if the certificate is valid now and belongs to `peer`, otherwise a sentence that says why not.
  virtual std::optional<std::string> CheckCertificate(NodeId peer, const Certificate& certificate,
                                                      StreamSide side) const = 0;
  // The Hello of the process that keeps the stream if the sender of `hello` opens one. Nothing if there is none.
  virtual std::optional<peer::v1::Hello> TwinOf(const peer::v1::Hello& hello) = 0;
  // As in Inquiries.
  virtual grpc::Status CheckDialer(const peer::v1::Hello& hello) = 0;
  // Asks who runs at the peer's listed address, without the usual pause, and also if a stream is open.
  virtual void InquireSoon(NodeId peer) = 0;
  virtual void ReportRejection(NodeId peer, const std::string& reason) = 0;
  // The handshake is done, so earlier refusals no longer matter.
  virtual void ReportAccepted(NodeId peer) = 0;
  // The stream's last call. Its wire is gone.
  virtual void OnStreamDone(PeerStream* stream, const StreamEnd& end) = 0;
};

// Thread-safe. gRPC reports one read and one write result at a time; Send and Cut can come from any thread.
// Invariants: at most one write is outstanding, and the thread that set writing_ starts it. End is called once, after
// reading has ended and while no write is outstanding, so a write never uses a wire that is gone.
class PeerStream : public std::enable_shared_from_this<PeerStream> {
 public:
  struct Options {
    StreamHost* host = nullptr;
    StreamSide side = StreamSide::kDialer;
    NodeId dialed = kNoNode;  // for a dialer: the node it wants to reach
    uint64_t number = 0;      // streams are numbered in the order in which they are made
  };

  explicit PeerStream(const Options& options);

  uint64_t number() const { return options_.number; }

  // Starts reading. A dialer also sends its Hello.
  void Start(Wire* wire);
  void OnRead(peer::v1::Envelope envelope);
  void OnReadEnded();
  // `status` is not OK if the write failed. Then reading ends soon, too.
  void OnWritten(const grpc::Status& status);
  // The wire is about to be deleted.
  void Detach();
  void OnDone(const grpc::Status& status);

  // Returns nothing if the stream is not open. Any result other than kYes means that the message was dropped.
  std::optional<Queued> Send(peer::v1::Envelope envelope);
  // Ends the stream if the other end's certificate is no longer valid.
  void Recheck();
  // Ends the stream. Any thread.
  void Cut();
  // Ends the stream if it is not open yet.
  void CutUnlessOpen();

 private:
  enum class Phase : uint8_t { kGreeting, kConfirming, kOpen, kEnded };

  Phase phase();
  void Greet(const peer::v1::Envelope& first);
  // Checks that the certificate of the other end belongs to `peer`, and keeps it for Recheck.
  std::optional<std::string> CheckCertificate(NodeId peer);
  void Confirm(peer::v1::Envelope envelope);
  void Receive(peer::v1::Envelope envelope);
  // Enters `phase` and sends a Hello.
  void Advance(Phase phase);
  // Returns false if the link has a newer stream or is muted.
  bool ReportOpen();
  void Refuse(NodeId peer, const std::string& why);
  bool Fits(const peer::v1::Envelope& envelope) const;
  // Stops reading. Ends the stream as soon as no write is outstanding.
  void StopReading(const grpc::Status& status);
  // Starts the next write unless one is outstanding. `lock` is held on entry and released.
  void WriteNext(std::unique_lock<std::mutex> lock);

  const Options options_;
  const std::chrono::steady_clock::time_point started_;

  // Set by the handshake, then constant. Only the reading side uses them.
  NodeId peer_ = kNoNode;
  Incarnation peer_incarnation_{0};
  peer::v1::Hello peer_hello_;
  std::shared_ptr<PeerLink> link_;

  std::mutex mutex_;
  Certificate certificate_;  // set when the other end has sent its Hello
  Wire* wire_ = nullptr;
  Phase phase_ = Phase::kGreeting;
  bool writing_ = false;
  bool write_failed_ = false;
  Pacer pacer_;
  grpc::Status final_status_;
  std::optional<std::string> refusal_;
  std::optional<std::chrono::steady_clock::time_point> opened_;
  std::optional<std::chrono::nanoseconds> open_for_;
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_PEER_STREAM_H_
