// Tells from the pings on a connection whether its worker lives. docs/internals/decisions.md has the reasons.
#ifndef FILA_SERVER_FRONTEND_SHARED_LEASES_PULSE_H_
#define FILA_SERVER_FRONTEND_SHARED_LEASES_PULSE_H_

#include <cstddef>

#include "absl/time/time.h"

namespace fila::api {

// A node pings a connection after this much silence. Each ping takes about 0.1 ms of a processor, so only a few
// connections get the short time. Those that come while it has so many are its *crowd*.
inline constexpr absl::Duration kPingAfter = absl::Seconds(2);
inline constexpr size_t kFewConnectionsMax = 250;
inline constexpr absl::Duration kPingCrowdAfter = absl::Seconds(14);

// A plain value.
struct Pulse {
  absl::Duration silence;  // since the last byte arrived
  absl::Duration ping_after = kPingAfter;

  // For a worker that reads its stream.
  absl::Duration answer_due_after() const { return ping_after + absl::Milliseconds(1'500); }
  // While no thread of a program is inside gRPC's C core, that looks at its connections only every 5 s.
  absl::Duration healthy_silence_max() const { return answer_due_after() + absl::Seconds(5); }
  // Such a worker reads nothing, and each task would cost an attempt there.
  bool is_overdue() const { return silence > answer_due_after(); }
  // It is no more silent than a worker can be in its handler.
  bool seems_alive() const { return silence <= healthy_silence_max(); }
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_LEASES_PULSE_H_
