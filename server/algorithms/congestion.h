// Notices that heartbeats wait in a link's buffer (rule 24). A buffer that is so full also drops packets, and TCP needs
// several of the long round trips to repair that. So a silence on such a link says less than usual.
#ifndef FILA_SERVER_ALGORITHMS_CONGESTION_H_
#define FILA_SERVER_ALGORITHMS_CONGESTION_H_

#include <algorithm>

#include "absl/time/time.h"
#include "server/common/consensus/peer_traffic.h"

namespace fila {

// For one link. A plain value without a clock.
class Congestion {
 public:
  // An echo has come `age` after its heartbeat. On an empty link, the ages differ by at most `spread`.
  void OnEcho(absl::Duration age, absl::Duration spread, absl::Time now) {
    shortest_ = now - late_since_ > kNewRouteAfter ? age : std::min(shortest_, age);
    const bool late = age > shortest_ + spread && now > brisk_at_ + kLasting;
    late_since_ = late ? std::min(late_since_, now) : absl::InfiniteFuture();
    if (now - late_since_ >= kLasting) expected_until_ = now + kReturnsWithin;
    congested_ = late || now < expected_until_;
  }

  // The nodes' own bulk messages delay heartbeats too. But while they move briskly, TCP soon repairs a loss.
  void OnTraffic(const PeerTraffic& traffic, absl::Time now) {
    if (traffic.brisk) brisk_at_ = now;
    // The first burst can overflow a buffer before anything is late.
    within_message_ = traffic.arriving && now > brisk_at_ + kLasting;
    if (!traffic.full || now <= brisk_at_ + kLasting) return;
    expected_until_ = std::max(expected_until_, now + kLasting);
    congested_ = true;
  }

  // As of the last news.
  bool congested() const { return congested_ || within_message_; }

 private:
  // The late echoes after a pause of either process come all at once.
  static constexpr absl::Duration kLasting = absl::Milliseconds(400);
  // TCP empties a buffer from time to time, and then fills it again.
  static constexpr absl::Duration kReturnsWithin = absl::Seconds(5);
  // If no echo is in time for so long, the link has probably become longer.
  static constexpr absl::Duration kNewRouteAfter = absl::Minutes(10);

  absl::Duration shortest_ = absl::InfiniteDuration();
  absl::Time late_since_ = absl::InfiniteFuture();
  absl::Time expected_until_ = absl::InfinitePast();
  absl::Time brisk_at_ = absl::InfinitePast();
  bool congested_ = false;
  bool within_message_ = false;
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_CONGESTION_H_
