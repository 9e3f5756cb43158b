// How many bytes of bulk messages may be on their way to a peer (rule 24). Pure.
//
// Once written, bytes wait in the buffers of gRPC, the kernel and the routers, where no heartbeat can pass them. So the
// window holds what the link carries in a short *target* time, and the rest waits in the Outbox. The peer's receipts
// show how much that is.
#ifndef FILA_SERVER_TRANSPORT_SEND_WINDOW_H_
#define FILA_SERVER_TRANSPORT_SEND_WINDOW_H_

#include <cstddef>
#include <cstdint>
#include <deque>

#include "absl/time/time.h"

namespace fila::transport {

// Not thread-safe. Invariant: while the window is closed, a receipt is due.
class SendWindow {
 public:
  enum class Backlog : uint8_t { kNone, kSome };  // behind a frame

  bool IsOpen() const { return sent_bytes_ - received_bytes_ < limit_ || asked_bytes_ <= received_bytes_; }
  // A larger message goes in pieces of this size.
  size_t frame_bytes() const;
  // Whether a backlog has lately slowed the link down.
  bool LinkIsFull(absl::Time now) const { return now < full_until_; }
  uint64_t received_bytes() const { return received_bytes_; }

  // Call this before a frame is made.
  void RestartIfIdle(absl::Time now);
  // Counts a frame. Returns whether it must ask for a receipt.
  bool OnSent(size_t bytes, Backlog backlog, absl::Time now);
  // The peer has so many frames. Ignores a number that is not new, or was never sent.
  void OnReceipt(uint64_t frames, absl::Time now);

 private:
  static constexpr uint64_t kLimitMin = 32 << 10;
  static constexpr uint64_t kLimitFirst = 64 << 10;

  struct Frame {
    uint64_t end = 0;        // sent_bytes_ after it
    uint64_t in_flight = 0;  // bytes, including its own
    absl::Time sent_at;
  };

  void AdjustTarget(absl::Duration round_trip, absl::Time now);

  uint64_t limit_ = kLimitFirst;
  absl::Duration shortest_ = absl::InfiniteDuration();  // round trip
  absl::Time measured_at_ = absl::InfinitePast();
  absl::Duration target_ = absl::InfiniteDuration();
  absl::Time in_time_at_ = absl::InfiniteFuture();  // the last receipt within the target
  absl::Time backlog_since_ = absl::InfiniteFuture();
  absl::Time full_until_ = absl::InfinitePast();
  std::deque<Frame> unconfirmed_;
  uint64_t received_frames_ = 0;
  uint64_t sent_bytes_ = 0;
  uint64_t asked_bytes_ = 0;
  absl::Time asked_at_ = absl::InfinitePast();
  uint64_t received_bytes_ = 0;
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_SEND_WINDOW_H_
