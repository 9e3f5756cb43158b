#include "server/transport/outbox.h"

#include <string_view>
#include <utility>

#include "common/invariant.h"
#include "common/queue_of_enqueue.h"
#include "server/transport/mesh.h"

namespace fila::transport {
namespace {

using peer::v1::Envelope;

// For the tag and length of the field that wraps an envelope.
constexpr size_t kWrapperBytesMax = 16;

const Envelope& Unrouted(const Envelope& envelope) {
  return envelope.has_route() ? envelope.route().inner() : envelope;
}

// Empty unless it forwards an enqueue.
std::string_view QueueOf(const Envelope& envelope) { return QueueOfEnqueue(Unrouted(envelope).forward().enqueue()); }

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
  if (bulk_bytes_ + bytes > kPeerQueueBytesMax) return Queued::kBulkFull;
  bulk_bytes_ += bytes;
  const std::string_view queue = QueueOf(envelope);
  const bool large = bytes > kPeerLargeCallBytes && (!queue.empty() || Unrouted(envelope).has_forward_reply());
  const bool passed = large || large_queues_.contains(queue);
  if (passed && !queue.empty()) ++large_queues_[std::string(queue)];
  (passed ? large_ : bulk_).push_back({.envelope = std::move(envelope), .bytes = bytes, .number = ++pushed_});
  return Queued::kYes;
}

Envelope Outbox::Pop() {
  FILA_INVARIANT(!Empty(), "nothing waits");
  if (!control_.empty()) {
    Envelope next = std::move(control_.front());
    control_.pop_front();
    return next;
  }
  if (large_.empty() || (!bulk_.empty() && bulk_.front().number < large_.front().number)) return Take(&bulk_);
  if (!bulk_.empty() && passed_bytes_ < large_.front().bytes) {
    passed_bytes_ += bulk_.front().bytes;
    return Take(&bulk_);
  }
  passed_bytes_ = 0;
  const auto queue = large_queues_.find(QueueOf(large_.front().envelope));
  if (queue != large_queues_.end() && --queue->second == 0) large_queues_.erase(queue);
  return Take(&large_);
}

Envelope Outbox::Take(std::deque<Bulk>* from) {
  Envelope next = std::move(from->front().envelope);
  bulk_bytes_ -= from->front().bytes;
  from->pop_front();
  return next;
}

void Outbox::Clear() { *this = {}; }

}  // namespace fila::transport
