// What has happened to a lease. The task state reports this on every node, so the node that keeps a stream's leases
// also hears of acks that went to other nodes. A plain value.
#ifndef FILA_SERVER_COMMON_TASKS_LEASE_NEWS_H_
#define FILA_SERVER_COMMON_TASKS_LEASE_NEWS_H_

#include <cstdint>
#include <string_view>

#include "absl/hash/hash.h"

namespace fila {

struct LeaseNews {
  enum Kind : uint8_t {
    kSettled,      // its worker has acked, nacked or returned the task
    kSettledLate,  // a call has tried that, but the token was not the task's lease
    kExtended,
    kCancelled,
    kTimedOut,
    kLost,  // it has expired, or was taken from its worker
    kGap,   // about no lease: the node has skipped entries, and with them any news
  };

  Kind kind = kSettled;
  uint64_t token = 0;
  uint64_t task = 0;        // for kSettledLate: HashOfTask, because any caller can name any token
  int64_t duration_us = 0;  // for kExtended: from its entry's time, unless a time limit ends it sooner
};

// Differs between processes.
inline uint64_t HashOfTask(std::string_view queue, std::string_view task_id) { return absl::HashOf(queue, task_id); }

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_LEASE_NEWS_H_
