// Searches the task state for work that stands still although nothing fails: handlers that hang, tasks that are
// postponed again and again, sets that nobody closes or mends, and paused schedules. Only the user knows how long is
// too long, so this reports figures, and the alert rules have the limits.
#ifndef FILA_SERVER_NODE_READS_STALL_SURVEY_H_
#define FILA_SERVER_NODE_READS_STALL_SURVEY_H_

#include <cstdint>

#include "server/metrics/stalls.h"
#include "server/node/base/dates.h"
#include "server/store/store.h"

namespace fila::node {

// Blocks on the disk. It reads in pages, between which entries are applied. `now_us` is the cluster time, and `dates`
// can be null. Any thread.
metrics::Stalls SurveyStalls(store::Store* store, int64_t now_us, const Dates* dates);

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_READS_STALL_SURVEY_H_
