// Decides how long the client waits for a node. Silence can mean a dead node, a dead connection, a long way or a slow
// link. The first two call for another node at once. With the others, giving up would only restart the transfer.
#ifndef FILA_CLIENT_CPP_CLUSTER_PATIENCE_H_
#define FILA_CLIENT_CPP_CLUSTER_PATIENCE_H_

#include <algorithm>
#include <cstddef>

#include "absl/time/time.h"
#include "client/cpp/base/loop.h"

namespace fila::client {

// Time for a new connection and its first answer: six round trips of 2 s, with TLS.
inline constexpr absl::Duration kFirstAnswerMax = absl::Seconds(12);

// The longest that it takes to send `bytes` on a link that the client supports.
inline absl::Duration UploadTime(size_t bytes) {
  constexpr double kSlowestBytesPerSecond = 4096;
  return absl::Seconds(static_cast<double>(bytes) / kSlowestBytesPerSecond);
}

// A plain value without a clock.
class Patience {
 public:
  // Only the last measurement counts, so that one late answer is soon forgotten.
  void NoteRoundTrip(absl::Duration took) { round_trip_ = std::min(took, kRoundTripMax); }
  absl::Duration round_trip() const { return round_trip_; }

  // After this long without an answer, ask the other nodes who leads. That disturbs no call.
  absl::Duration Silence() const { return kSilence + std::min(2 * round_trip_, kSilenceMoreMax); }
  // After this long, the node counts as not responding, and a new connection is tried beside the old one.
  absl::Duration Lateness() const { return kLateness + 2 * round_trip_; }
  // Time for that connection to get an answer.
  absl::Duration ForNewConnection() const { return kNewConnection + 6 * round_trip_; }

  // Records that calls were moved away from a silent connection, although nothing proved it dead. If the link is only
  // slow, that would go on for ever, so each such guess makes the next one wait longer.
  void NoteGuess(SteadyTime now) {
    doubt_ = std::clamp(4 * Doubt(now), kDoubtFirst, kDoubtMax);
    doubt_until_ = Later(now, kDoubtLasts);
  }
  absl::Duration Doubt(SteadyTime now) const { return now < doubt_until_ ? doubt_ : absl::ZeroDuration(); }

 private:
  static constexpr absl::Duration kRoundTripMax = absl::Seconds(5);
  static constexpr absl::Duration kSilence = absl::Milliseconds(150);
  static constexpr absl::Duration kSilenceMoreMax = absl::Milliseconds(500);
  static constexpr absl::Duration kLateness = absl::Milliseconds(500);
  static constexpr absl::Duration kNewConnection = absl::Milliseconds(1500);
  static constexpr absl::Duration kDoubtFirst = absl::Seconds(4);
  static constexpr absl::Duration kDoubtMax = absl::Seconds(16);
  static constexpr absl::Duration kDoubtLasts = absl::Minutes(1);

  absl::Duration round_trip_;
  absl::Duration doubt_;
  SteadyTime doubt_until_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_PATIENCE_H_
