// What a worker prefetches, and how it settles a task. Pure. The workers in all languages are tested against the same
// tables, in tests/support/policy.
#ifndef FILA_CLIENT_CPP_WORK_POLICY_H_
#define FILA_CLIENT_CPP_WORK_POLICY_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fila/v1/queue.pb.h"

namespace fila::client {

// How long the task can wait in a worker without harm to its rate, its last attempt or its time limit. Can be infinite.
absl::Duration PatienceOf(const v1::LeasedTask& task);

// How long the task waits for a slot. After that, all prefetched tasks go back.
absl::Duration WaitMax(const v1::LeasedTask& task);

// As in DequeueRequest.
struct Wanted {
  uint64_t max_tasks = 0;  // 0: don't ask
  uint64_t prefetch = 0;
};

// For a worker that runs, holds or has asked for `in_hand` tasks, and would like `reserve` more than it has slots.
Wanted TasksWanted(uint64_t slots, uint64_t in_hand, uint64_t reserve);

enum class AfterRefusal {
  kRepeat,  // the call; the task keeps its lease
  kReturn,  // without using an attempt
  kRetry,   // a failed attempt
  kReject,  // another attempt would repeat the work, and end in the same way
};

// What becomes of a task that is done, if the call that adds its follow-up tasks fails.
AfterRefusal DecideRefusal(const absl::Status& failure, bool stopping);

// How long a stopping worker tries to deliver its acks after its last handler. `grace_left` can be infinite.
absl::Duration StopPatience(absl::Duration grace_left);

// How long a stopping worker waits for calls that no verdict depends on. It outlasts an election.
inline constexpr absl::Duration kTidyUpTime = absl::Seconds(5);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_POLICY_H_
