// One quota for all answers that wait in this process until their callers have read them, on any port.
//
// The size of an answer is only known once it exists. So a call makes its answer and tries to take a share. If there is
// no room, it drops the answer, waits for its turn, and makes it again.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_ANSWER_BUDGET_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_ANSWER_BUDGET_H_

#include <cstddef>

#include "server/frontend/shared/connections/quota.h"

namespace fila::connections {

// gRPC keeps an answer twice, as a message and as bytes, so the memory is twice these sizes. Small answers don't wait
// behind large ones, so other queues keep working.
inline constexpr QuotaLimits kAnswerLimits{.bytes = size_t{24} << 20,
                                           .small_bytes = size_t{512} << 10,
                                           .extra_bytes = size_t{16} << 20,
                                           .slow_after = absl::Seconds(5)};

// Answers up to this size are not counted: an open call costs as much by itself.
inline constexpr size_t kUncountedAnswerBytes = size_t{16} << 10;

// Those who wait in its line must not block its thread. Never destroyed, because gRPC's threads can use it until the
// process ends.
inline Quota& AnswerBudget() {
  static auto* const budget = new Quota("answers", kAnswerLimits);
  return *budget;
}

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_ANSWER_BUDGET_H_
