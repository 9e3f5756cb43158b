// One end of a stream: turns messages into frames at the link's pace, and frames back into messages (rule 24). Pure, so
// the simulator's links use it too.
#ifndef FILA_SERVER_TRANSPORT_PACER_H_
#define FILA_SERVER_TRANSPORT_PACER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/common/consensus/peer_traffic.h"
#include "server/transport/outbox.h"
#include "server/transport/send_window.h"

namespace fila::transport {

// Not thread-safe. Frames must arrive once, and in order.
class Pacer {
 public:
  // What a frame brings for the node.
  struct Arrival {
    std::optional<peer::v1::Envelope> message;
    std::optional<PeerTraffic> traffic;
  };

  // The peer's Hello says that it paces too. Without this call, all messages go whole and at once. Receipts get
  // the source, target and incarnation of `own_hello`.
  void Enable(peer::v1::Envelope own_hello) { header_.emplace(std::move(own_hello)).clear_body(); }

  Queued Push(peer::v1::Envelope message) { return outbox_.Push(std::move(message)); }
  bool HasFrame() const { return outbox_.HasControl() || receipt_due_ != 0 || (!outbox_.Empty() && window_.IsOpen()); }
  // There must be one.
  peer::v1::Envelope NextFrame(absl::Time now);
  // Can make frames ready. After an error, the stream must end.
  absl::StatusOr<Arrival> OnFrame(peer::v1::Envelope frame, absl::Time now);

 private:
  void CountBulk(const peer::v1::Envelope& frame, absl::Time now);
  // Sets `message` if this was its last piece.
  absl::Status Assemble(const peer::v1::Piece& piece, std::optional<peer::v1::Envelope>* message);
  bool MeasureBrisk(absl::Time now);
  std::optional<PeerTraffic> ReportOf(const peer::v1::Envelope& frame, absl::Time now);

  std::optional<peer::v1::Envelope> header_;
  Outbox outbox_;
  SendWindow window_;

  std::map<uint64_t, std::string> partial_;  // by Piece.message
  uint64_t partial_bytes_ = 0;               // their sizes once complete
  uint64_t received_frames_ = 0;
  uint64_t received_bytes_ = 0;
  uint64_t confirmed_bytes_ = 0;
  uint64_t receipt_due_ = 0;  // for so many frames
  absl::Time confirmed_at_ = absl::InfinitePast();
  absl::Time reported_at_ = absl::InfinitePast();
  PeerTraffic reported_;
  absl::Time measured_at_ = absl::InfinitePast();
  uint64_t measured_bytes_ = 0;  // in both directions
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_PACER_H_
