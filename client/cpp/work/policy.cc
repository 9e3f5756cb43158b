#include "client/cpp/work/policy.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/work/short_reserve.h"

namespace fila::client {

absl::Duration PatienceOf(const v1::LeasedTask& task) {
  const absl::Duration least = absl::FromChrono(ShortReserve::kWaitMax);
  if (task.no_reserve() || task.last_attempt()) return least;
  if (!task.has_time_limit()) return absl::InfiniteDuration();
  return std::max(absl::Seconds(task.time_limit().seconds()) / 100, least);
}

absl::Duration WaitMax(const v1::LeasedTask& task) { return std::min(PatienceOf(task), absl::Seconds(10)); }

Wanted TasksWanted(uint64_t slots, uint64_t in_hand, uint64_t reserve) {
  constexpr uint64_t kTasksMax = 1000;  // queue.proto
  if (in_hand >= slots + reserve) return {};
  const uint64_t room = std::min(slots + reserve - in_hand, kTasksMax);
  const uint64_t free = slots - std::min(slots, in_hand);
  // While all slots are busy, a dequeue for only a few tasks is not worth it.
  if (free == 0 && room < std::min(reserve / 2, kTasksMax)) return {};
  return {.max_tasks = room, .prefetch = room - std::min(room, free)};
}

AfterRefusal DecideRefusal(const absl::Status& failure, bool stopping) {
  // A refusal hides its reason if it follows an attempt without an answer. A new call gets the reason.
  if (OutcomeUnknown(failure)) return AfterRefusal::kRepeat;
  const bool full = absl::IsResourceExhausted(failure);
  if (absl::IsInvalidArgument(failure) || absl::IsAlreadyExists(failure) || absl::IsPermissionDenied(failure) ||
      IsSetNotOpen(failure) || (full && absl::StrContains(failure.message(), "message larger than max"))) {
    return AfterRefusal::kReject;
  }
  if (!IsTemporary(failure)) return AfterRefusal::kRetry;
  return full && stopping ? AfterRefusal::kReturn : AfterRefusal::kRepeat;
}

absl::Duration StopPatience(absl::Duration grace_left) {
  return grace_left == absl::InfiniteDuration() ? absl::Minutes(1) : std::max(grace_left, absl::Seconds(3));
}

}  // namespace fila::client
