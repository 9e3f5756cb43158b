#include "server/transport/outbox.h"

#include <algorithm>
#include <utility>

#include "common/base/invariant.h"
#include "server/common/tasks/queue_of_enqueue.h"
#include "server/transport/mesh.h"

namespace fila::transport {
namespace {

using peer::v1::Envelope;

// For the tag and length of the field that wraps an envelope.
constexpr size_t kWrapperBytesMax = 16;
// Fits into TCP's smallest window, so the peer soon knows that a message has begun.
constexpr size_t kFirstPieceBytes = 1024;

const Envelope& Unrouted(const Envelope& envelope) {
  return envelope.has_route() ? envelope.route().inner() : envelope;
}

bool HasEntries(const Envelope& message) {
  return message.has_prepare() || message.has_sync() || message.has_fetch_reply();
}

// No queue has a space in its name.
std::string FlowOf(const Envelope& message, size_t bytes) {
  if (HasEntries(message)) return " entries";
  if (message.has_forward_reply() && bytes > kPeerRoundBytes) return " answers";
  return std::string(QueueOfEnqueue(message.forward().enqueue()));
}

}  // namespace

Lane LaneOf(const Envelope& envelope) {
  switch (envelope.body_case()) {
    case Envelope::kPrepare:
    case Envelope::kSync:
    case Envelope::kFetchReply:
    case Envelope::kForward:
    case Envelope::kForwardReply:
    case Envelope::kForwardCancel:  // in order with its Forward
      return Lane::kBulk;
    case Envelope::kRoute:
      return envelope.route().inner().has_route() ? Lane::kBulk : LaneOf(envelope.route().inner());
    default:
      return Lane::kControl;
  }
}

Queued Outbox::Push(Envelope envelope) {
  // The receiver refuses larger messages: this one would break the stream, and again after each reopening.
  const size_t bytes = envelope.ByteSizeLong();
  if (bytes + kWrapperBytesMax > size_t{kPeerMessageBytesMax}) return Queued::kTooLarge;
  if (LaneOf(envelope) == Lane::kControl) {
    if (control_.size() >= kPeerControlMessagesMax) return Queued::kControlFull;
    control_.push_back(std::move(envelope));
    return Queued::kYes;
  }
  const bool entries = HasEntries(Unrouted(envelope));
  uint64_t& waiting = entries ? entry_bytes_ : call_bytes_;
  if (waiting + bytes > kPeerQueueBytesMax) return Queued::kBulkFull;
  waiting += bytes;
  uint64_t& end = flow_ends_[FlowOf(Unrouted(envelope), bytes)];
  const uint64_t start = std::max(end, round_ * kPeerRoundBytes);
  end = start + bytes;
  bulk_.emplace(std::pair(start / kPeerRoundBytes, ++pushed_),
                Bulk{.envelope = std::move(envelope), .entries = entries, .bytes = bytes, .start = start});
  return Queued::kYes;
}

Envelope Outbox::Pop(size_t bytes_max) {
  FILA_INVARIANT(!Empty(), "nothing waits");
  if (!control_.empty()) {
    Envelope next = std::move(control_.front());
    control_.pop_front();
    return next;
  }
  auto first = bulk_.extract(bulk_.begin());
  auto& [round, number] = first.key();
  if (std::exchange(round_, round) != round) {
    std::erase_if(flow_ends_, [this](const auto& flow) { return flow.second <= round_ * kPeerRoundBytes; });
  }
  Bulk& bulk = first.mapped();
  const bool whole = bulk.sent == 0 && bulk.bytes <= bytes_max;
  Envelope next = whole ? std::move(bulk.envelope) : CutPiece(&bulk, number, bytes_max);
  if (whole || bulk.sent == bulk.bytes) {
    (bulk.entries ? entry_bytes_ : call_bytes_) -= bulk.bytes;
    if (bulk_.empty()) flow_ends_.clear();
  } else {
    round = (bulk.start + bulk.sent) / kPeerRoundBytes;
    bulk_.insert(std::move(first));
  }
  return next;
}

Envelope Outbox::CutPiece(Bulk* bulk, uint64_t number, size_t bytes_max) {
  if (bulk->sent == 0) {
    bulk->serialized = bulk->envelope.SerializeAsString();
    bulk->envelope.clear_body();
    bytes_max = std::min(bytes_max, kFirstPieceBytes);
  }
  Envelope frame = bulk->envelope;
  peer::v1::Piece& piece = *frame.mutable_pacing()->mutable_piece();
  piece.set_message(number);
  piece.set_entries(bulk->entries);
  piece.set_data(bulk->serialized.substr(bulk->sent, bytes_max));
  bulk->sent += piece.data().size();
  piece.set_bytes_left(static_cast<uint32_t>(bulk->bytes - bulk->sent));
  return frame;
}

}  // namespace fila::transport
