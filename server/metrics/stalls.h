// Work that stands still although nothing fails, as server/node/reads/stall_survey.h finds it. Plain values.
#ifndef FILA_SERVER_METRICS_STALLS_H_
#define FILA_SERVER_METRICS_STALLS_H_

#include <cstddef>
#include <map>
#include <string>

namespace fila::metrics {

// Each figure has series for this many queues: those with the highest values.
inline constexpr size_t kStalledQueuesShownMax = 100;

struct Stalls {
  using Figures = std::map<std::string, double>;

  // By queue.
  Figures leased_seconds;
  Figures snoozed_seconds;
  Figures debounced_seconds;
  Figures set_idle_ratio;
  Figures failed_sets;
  Figures paused_schedules;
  // By what was searched: 1 if only a part of it was seen, else 0.
  Figures partial;
};

}  // namespace fila::metrics

#endif  // FILA_SERVER_METRICS_STALLS_H_
