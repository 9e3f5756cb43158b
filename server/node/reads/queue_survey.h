// Counts what happens in each queue, and goes through all queues for the metrics and the judgement of health.
#ifndef FILA_SERVER_NODE_READS_QUEUE_SURVEY_H_
#define FILA_SERVER_NODE_READS_QUEUE_SURVEY_H_

#include <functional>
#include <memory>
#include <mutex>

#include "absl/time/time.h"
#include "server/health/activity_book.h"
#include "server/health/findings.h"
#include "server/health/uptake.h"
#include "server/metrics/reading.h"
#include "server/metrics/task_times.h"
#include "server/node/reads/store_reads.h"
#include "server/queue/outcome.h"

namespace fila::node {

// Thread-safe. Read and Judge block on the disk.
class QueueSurvey {
 public:
  // `reads` outlives this. `ready` says whether the task state is current.
  QueueSurvey(StoreReads* reads, std::function<absl::Time()> cluster_time, std::function<bool()> ready);

  // `time` is that of the entries, so those that a node catches up on are not news.
  void Count(const queue::Hints& hints, absl::Time time);
  void OnStateReplaced();

  // Has problems only with `workers_of`, and if the node is ready.
  metrics::QueuesReading Read(const metrics::WorkersOf& workers_of);
  // Null unless the node is ready. If there is much to read, callers share a result for a short time.
  std::shared_ptr<const health::Findings> Judge(const metrics::WorkersOf& workers_of);

 private:
  // `findings` can be null.
  metrics::QueuesReading Walk(const metrics::WorkersOf& workers_of, health::Findings* findings);

  StoreReads& reads_;
  const std::function<absl::Time()> cluster_time_;
  const std::function<bool()> ready_;
  const absl::Time started_at_;  // monotonic
  metrics::TaskTimes times_;
  health::ActivityBook activities_;
  health::UptakeBook uptakes_;

  std::mutex judging_;  // guards the rest
  std::shared_ptr<const health::Findings> findings_;
  absl::Time shared_until_ = absl::InfinitePast();  // monotonic
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_READS_QUEUE_SURVEY_H_
