// Decides which acks a worker's dequeue must not overtake. Pure.
//
// A node gives a free slot to the group that holds the fewest leases, and a task counts until its ack arrives. So a
// dequeue that overtakes the acks of quick tasks gives their slots to a group of slow ones, which keeps them for long.
// Waiting costs a round trip, so dequeues wait only while there is a slow group: one that had two slow tasks in a row.
// A single outlier changes nothing. The group stays the slow one while any of its tasks runs here, and for kLinger
// after the last. Then it takes two in a row again.
#ifndef FILA_CLIENT_CPP_WORK_SLOW_GROUP_H_
#define FILA_CLIENT_CPP_WORK_SLOW_GROUP_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>

#include "fila/v1/queue.pb.h"

namespace fila::client {

// Not thread-safe. One dequeue at a time can wait.
class SlowGroup {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr Clock::duration kSlowTaskMin = std::chrono::milliseconds(100);
  static constexpr Clock::duration kAckWaitMax = std::chrono::milliseconds(100);
  static constexpr Clock::duration kLinger = std::chrono::seconds(1);

  // A worker with one slot has none to share, so it never waits.
  explicit SlowGroup(int slots) : one_slot_(slots == 1) {}

  // A handler begins. Its task counts as running until Ended.
  void Began(const v1::LeasedTask& task, Clock::time_point now);
  // A handler has run for `took`. `plain_ack`: its task is done, and has no follow-up tasks.
  void Ended(const v1::LeasedTask& task, Clock::duration took, Clock::time_point now, bool plain_ack);
  // A task is settled. Returns whether its ack was the last that the dequeue waits for.
  bool Answered(const v1::LeasedTask& task);

  // How many of `slots` free slots a dequeue may ask for now. 0: it waits, so ask again after its last ack or at the
  // deadline. It then gets only the slots that were free at first, because the others have acks of their own.
  uint32_t Admit(uint32_t slots, Clock::time_point now);
  // The worker no longer wants the dequeue that waits, if any.
  void Withdraw() { wait_.reset(); }

  bool waits() const { return wait_.has_value(); }
  // Of the dequeue that waits; max: there is none.
  Clock::time_point deadline() const { return wait_ ? wait_->deadline : Clock::time_point::max(); }

 private:
  struct Ack {
    std::string group;
    bool awaited = false;  // means nothing without wait_
  };
  struct Wait {
    uint32_t slots;
    size_t acks;  // that are still unanswered
    Clock::time_point deadline;
  };

  void CountRunning(const std::string& group, int change);
  bool Runs(const std::string& group) const;
  void ForgetIfGone(Clock::time_point now);

  const bool one_slot_;
  std::unordered_map<std::string, int> running_;  // tasks by group; no entry is 0
  int running_without_group_ = 0;                 // spares these tasks the map
  std::optional<std::string> last_slow_;          // the group of the last slow task
  std::optional<std::string> group_;              // the slow group, as of the last ForgetIfGone
  Clock::time_point until_;                       // kLinger after the last end of a task of group_
  bool has_groups_ = false;                       // until a task has one, no ack is worth noting
  std::unordered_map<uint64_t, Ack> unanswered_;  // of quick tasks, by a hash of the lease
  std::optional<Wait> wait_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_SLOW_GROUP_H_
