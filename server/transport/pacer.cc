#include "server/transport/pacer.h"

#include "server/transport/mesh.h"

namespace fila::transport {
namespace {

using peer::v1::Envelope;

// While bulk frames arrive, the node and the peer hear of it this often. The peer may ask for receipts far less often,
// if the link was faster a moment ago.
constexpr absl::Duration kReportEvery = absl::Milliseconds(25);
constexpr uint64_t kUnaskedReceiptBytes = 16 << 10;
constexpr absl::Duration kMeasureOver = absl::Milliseconds(200);
constexpr double kBriskBytesPerSecond = 2e6;

}  // namespace

Envelope Pacer::NextFrame(absl::Time now) {
  if (!header_ || outbox_.HasControl()) return outbox_.Pop();
  if (receipt_due_ != 0) {
    Envelope receipt = *header_;
    receipt.mutable_pacing()->set_receipt(std::exchange(receipt_due_, 0));
    return receipt;
  }
  window_.RestartIfIdle(now);
  Envelope frame = outbox_.Pop(window_.frame_bytes());
  const auto backlog = outbox_.Empty() ? SendWindow::Backlog::kNone : SendWindow::Backlog::kSome;
  if (window_.OnSent(frame.ByteSizeLong(), backlog, now)) frame.mutable_pacing()->set_wants_receipt(true);
  if (window_.LinkIsFull(now)) frame.mutable_pacing()->set_link_full(true);
  return frame;
}

absl::StatusOr<Pacer::Arrival> Pacer::OnFrame(Envelope frame, absl::Time now) {
  Arrival arrival;
  const peer::v1::Pacing& pacing = frame.pacing();
  window_.OnReceipt(pacing.receipt(), now);
  if (pacing.has_piece() || LaneOf(frame) == Lane::kBulk) CountBulk(frame, now);
  if (pacing.has_piece()) {
    if (absl::Status status = Assemble(pacing.piece(), &arrival.message); !status.ok()) return status;
  }
  if (frame.has_pacing()) arrival.traffic = ReportOf(frame, now);
  if (!pacing.has_piece() && pacing.receipt() == 0) {
    frame.clear_pacing();  // a relay sends the envelope on
    arrival.message = std::move(frame);
  }
  return arrival;
}

void Pacer::CountBulk(const Envelope& frame, absl::Time now) {
  if (!header_) return;
  ++received_frames_;
  received_bytes_ += frame.ByteSizeLong();
  const bool overdue =
      received_bytes_ - confirmed_bytes_ >= kUnaskedReceiptBytes && now >= confirmed_at_ + kReportEvery;
  if (!overdue && !frame.pacing().wants_receipt()) return;
  receipt_due_ = received_frames_;
  confirmed_bytes_ = received_bytes_;
  confirmed_at_ = now;
}

absl::Status Pacer::Assemble(const peer::v1::Piece& piece, std::optional<Envelope>* message) {
  const auto [partial, first] = partial_.try_emplace(piece.message());
  std::string& bytes = partial->second;
  const uint64_t size = bytes.size() + piece.data().size() + piece.bytes_left();
  if (first) partial_bytes_ += size;
  if (size > uint64_t{kPeerMessageBytesMax} || partial_bytes_ > 2 * kPeerQueueBytesMax) {
    return absl::InvalidArgumentError("the pieces have more bytes than a node sends");
  }
  bytes.reserve(size);
  bytes.append(piece.data());
  if (piece.bytes_left() > 0) return absl::OkStatus();
  if (!message->emplace().ParseFromString(bytes)) return absl::InvalidArgumentError("the pieces form no message");
  partial_bytes_ -= size;
  partial_.erase(partial);
  return absl::OkStatus();
}

bool Pacer::MeasureBrisk(absl::Time now) {
  if (now < measured_at_ + kMeasureOver) return false;
  const uint64_t total = received_bytes_ + window_.received_bytes();
  const auto bytes = static_cast<double>(total - std::exchange(measured_bytes_, total));
  return bytes >= kBriskBytesPerSecond * absl::ToDoubleSeconds(now - std::exchange(measured_at_, now));
}

std::optional<PeerTraffic> Pacer::ReportOf(const Envelope& frame, absl::Time now) {
  const PeerTraffic traffic{.peer = NodeId{frame.source()},
                            .arriving = !partial_.empty(),
                            .entries = frame.pacing().piece().entries(),
                            .full = frame.pacing().link_full() || window_.LinkIsFull(now)};
  const bool news = traffic.arriving != reported_.arriving || (traffic.entries && !reported_.entries);
  if (!news && now < reported_at_ + kReportEvery) return std::nullopt;
  reported_at_ = now;
  reported_ = traffic;
  reported_.brisk = MeasureBrisk(now);
  return reported_;
}

}  // namespace fila::transport
