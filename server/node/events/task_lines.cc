#include "server/node/events/task_lines.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"

namespace fila::node {
namespace {

struct LineAllowance {
  int at_once;
  absl::Duration then_every;
};
constexpr LineAllowance kLinesOfQueue{.at_once = 100, .then_every = absl::Milliseconds(200)};
constexpr LineAllowance kLinesOfAll{.at_once = 500, .then_every = absl::Milliseconds(50)};
// A flood is over after a pause of this length.
constexpr absl::Duration kFloodPause = absl::Seconds(1);
// While it lasts, its counts come this often.
constexpr absl::Duration kCountInterval = absl::Seconds(10);
constexpr absl::Duration kCountLookInterval = absl::Milliseconds(250);
// The queues with the highest counts get an event each, and the rest share one.
constexpr size_t kCountsNamedMax = 10;
// Further queues have only the shared allowance.
constexpr size_t kAllowancesMax = 10'000;

// A leaky bucket, kept as the time at which it is empty. Events that don't fit fill it too, a little over its brim.
// Otherwise a long flood would go on writing lines at the allowed rate.
bool SpendLine(const LineAllowance& allowance, absl::Time now, absl::Time* rested_at) {
  const absl::Time brim = now + allowance.at_once * allowance.then_every;
  *rested_at = std::min(std::max(*rested_at, now) + allowance.then_every, brim + kFloodPause - allowance.then_every);
  return *rested_at <= brim;
}

}  // namespace

bool TaskLines::Passes(std::string_view event, absl::Time now) {
  const bool dead = event.starts_with("task_dead queue=");
  if (!dead && !event.starts_with("task_requeued queue=")) return true;
  event.remove_prefix(event.find('=') + 1);
  return (dead ? dead_ : requeued_).Passes(event.substr(0, event.find(' ')), now);
}

std::vector<std::string> TaskLines::TakeCounts(absl::Time now) {
  std::vector<std::string> events;
  if (now < next_look_) return events;
  next_look_ = now + kCountLookInterval;
  for (const std::string& count : requeued_.TakeCounts(now)) events.push_back("tasks_requeued queue=" + count);
  for (const std::string& count : dead_.TakeCounts(now)) events.push_back("tasks_dead queue=" + count);
  return events;
}

bool TaskLines::Kind::Passes(std::string_view queue, absl::Time now) {
  auto found = queues.find(queue);
  if (found == queues.end() && queues.size() < kAllowancesMax) found = queues.emplace(queue, Queue{}).first;
  Queue untracked;
  Queue& own = found != queues.end() ? found->second : untracked;
  if (SpendLine(kLinesOfQueue, now, &own.rested_at) && SpendLine(kLinesOfAll, now, &all.rested_at)) return true;
  ++own.counted;
  if (all.counted++ == 0) first_counted = now;
  last_counted = now;
  return false;
}

// Each begins after `queue=`.
std::vector<std::string> TaskLines::Kind::TakeCounts(absl::Time now) {
  std::erase_if(queues, [now](const auto& one) { return one.second.counted == 0 && one.second.rested_at <= now; });
  if (all.counted == 0 || now < std::min(last_counted + kFloodPause, first_counted + kCountInterval)) return {};
  std::vector<std::pair<uint64_t, const std::string*>> highest;
  for (auto& [name, queue] : queues) {
    if (queue.counted > 0) highest.emplace_back(std::exchange(queue.counted, 0), &name);
  }
  std::stable_sort(highest.begin(), highest.end(), [](const auto& a, const auto& b) { return a.first > b.first; });
  highest.resize(std::min(highest.size(), kCountsNamedMax));
  std::vector<std::string> details;
  for (const auto& [count, name] : highest) {
    details.push_back(absl::StrCat(*name, " count=", count));
    all.counted -= count;
  }
  if (all.counted > 0) details.push_back(absl::StrCat("* count=", std::exchange(all.counted, 0)));
  return details;
}

}  // namespace fila::node
