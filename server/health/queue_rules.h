// Judges the work in one queue, as docs/operate/monitoring.md describes it. Pure.
#ifndef FILA_SERVER_HEALTH_QUEUE_RULES_H_
#define FILA_SERVER_HEALTH_QUEUE_RULES_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "server/common/tasks/notable_groups.h"
#include "server/frontend/shared/requests/local_reads.h"
#include "server/health/activity.h"

namespace fila::health {

// The worst first.
enum class Trouble : uint8_t {
  kFailing,
  kRefusing,
  kPartlyRefusing,
  kPausedRefusing,
  kExpiring,
  kNoWorker,
  kStalled,
  kSlow,
  kScheduleStuck,
  kGroupFailing,
  kFewFailing,
  kDead,
  kFewDead,
  kRetrying,
  kGroupFull,
  kLimited,
  kHeldBack,
  kPaused,
};

struct QueueFacts {
  const api::QueueStats& stats;
  const Activity& activity;
  std::optional<uint32_t> workers;  // empty: not known
  absl::Time now;                   // cluster time
  absl::Duration watched;           // since the node started
  absl::Duration behind_for;        // as from UptakeBook::Look
  // These take a read, so they are asked only if the rest can't tell. They return 0 or nothing if they don't know.
  std::function<uint32_t()> failures_of_a_retry;
  std::function<std::optional<storage::v1::TaskDetails>()> oldest_task;  // of the ready ones, with its holds
  std::function<FailingGroup()> failing_group;
  std::function<FullGroup()> full_group;
};

struct Finding {
  Trouble trouble;
  uint64_t tasks = 0;      // that it affects
  std::string text;        // the figures, in a sentence
  std::string group = {};  // that has most of these tasks; empty: none
};

// The worst first; usually none.
std::vector<Finding> JudgeQueue(const QueueFacts& queue);

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_QUEUE_RULES_H_
