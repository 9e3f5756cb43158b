#include "server/transport/send_window.h"

#include <algorithm>

namespace fila::transport {
namespace {

constexpr uint64_t kLimitMax = 32 << 20;
// Added to each estimate, so that the streams on one link get similar shares.
constexpr double kShareBytes = 4 << 10;
// Even if a fast link suddenly falls to 10 Mbit/s, such a frame arrives within a heartbeat_timeout.
constexpr uint64_t kFrameBytesMax = 128 << 10;
constexpr uint64_t kReceiptsPerWindow = 4;
// Small frames show the shortest round trip.
constexpr absl::Duration kAskEvery = absl::Milliseconds(500);

// Longer than the usual pauses of a busy machine, and shorter than an election_timeout.
constexpr absl::Duration kTargetMin = absl::Milliseconds(150);
constexpr absl::Duration kRaisedTargetMax = absl::Milliseconds(400);
constexpr absl::Duration kRaiseTargetAfter = absl::Seconds(2);
constexpr absl::Duration kFullFor = absl::Milliseconds(500);
constexpr absl::Duration kLongBacklog = absl::Milliseconds(50);
constexpr int kOpeningRoundTrips = 8;
constexpr absl::Duration kIdleAfter = absl::Milliseconds(100);
constexpr absl::Duration kShortRoundTrip = absl::Milliseconds(5);

}  // namespace

size_t SendWindow::frame_bytes() const { return std::min(limit_ / kReceiptsPerWindow, kFrameBytesMax); }

// The link may be slower by now. On a short one, finding that out again costs next to nothing.
void SendWindow::RestartIfIdle(absl::Time now) {
  const bool idle = sent_bytes_ - received_bytes_ < kLimitMin && now > measured_at_ + kIdleAfter;
  if (idle && shortest_ <= kShortRoundTrip) limit_ = std::min(limit_, kLimitFirst);
}

bool SendWindow::OnSent(size_t bytes, Backlog backlog, absl::Time now) {
  sent_bytes_ += bytes;
  unconfirmed_.push_back({.end = sent_bytes_, .in_flight = sent_bytes_ - received_bytes_, .sent_at = now});
  const bool begins_burst = backlog == Backlog::kSome && backlog_since_ > now && now > measured_at_ + kIdleAfter;
  backlog_since_ = backlog == Backlog::kNone ? absl::InfiniteFuture() : std::min(backlog_since_, now);
  const uint64_t unasked = sent_bytes_ - asked_bytes_;
  // Without a receipt, the end of a burst would count as on its way during the pause that follows.
  const bool ends_burst = backlog == Backlog::kNone && unasked >= kLimitMin;
  if (unasked < limit_ / kReceiptsPerWindow && !begins_burst && !ends_burst && now < asked_at_ + kAskEvery)
    return false;
  asked_at_ = now;
  asked_bytes_ = sent_bytes_;
  return true;
}

void SendWindow::OnReceipt(uint64_t frames, absl::Time now) {
  if (frames <= received_frames_ || frames - received_frames_ > unconfirmed_.size()) return;
  const Frame frame = unconfirmed_[frames - received_frames_ - 1];
  for (; received_frames_ < frames; ++received_frames_) unconfirmed_.pop_front();
  received_bytes_ = frame.end;

  const absl::Duration round_trip = std::max(now - frame.sent_at, absl::Microseconds(1));
  shortest_ = std::min(shortest_, round_trip);
  AdjustTarget(round_trip, now);
  // A small buffer drops packets before any receipt is late. But a new window needs some round trips to open.
  if (now - backlog_since_ > kLongBacklog + kOpeningRoundTrips * shortest_) full_until_ = now + kFullFor;
  if (frame.in_flight < kLimitMin) return;  // too little to say anything about the bandwidth
  measured_at_ = now;
  // It at most doubles, because a throttled link lets a first burst through at full speed.
  // If receipts stay late, it halves, to find out whether that is its own doing.
  const bool stays_late = now - in_time_at_ > kRaiseTargetAfter / 2 && round_trip >= target_;
  const double factor = std::min(stays_late ? 0.5 : 2.0, absl::FDivDuration(target_, round_trip));
  const auto fits = static_cast<uint64_t>(static_cast<double>(frame.in_flight) * factor + kShareBytes);
  limit_ = std::clamp(fits, round_trip < target_ ? limit_ : kLimitMin, kLimitMax);
  if (round_trip > target_ * 2 / 3) full_until_ = now + kFullFor;
}

// A long link needs twice its shortest round trip. If even the smallest window takes too long, the delay is not this
// stream's own: the route has changed, or other traffic fills the link.
void SendWindow::AdjustTarget(absl::Duration round_trip, absl::Time now) {
  if (round_trip < target_) in_time_at_ = now;
  if (now - in_time_at_ > kRaiseTargetAfter && limit_ == kLimitMin) target_ = std::max(target_, kRaisedTargetMax);
  target_ = std::clamp(2 * round_trip, kTargetMin, target_);
}

}  // namespace fila::transport
