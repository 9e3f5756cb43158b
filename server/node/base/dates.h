// Rule 17: the task state counts in cluster time, but users give and see wall-clock times. This is the only place that
// converts between the two. Results and pages pass through it before the services get them, and so do queries.
//
// It uses only the replicated row of kind kClock, so all nodes give the same date. Times are microseconds since 1970.
#ifndef FILA_SERVER_NODE_BASE_DATES_H_
#define FILA_SERVER_NODE_BASE_DATES_H_

#include <cstdint>

#include "fila/storage/v1/clock.pb.h"
#include "fila/storage/v1/command.pb.h"
#include "fila/storage/v1/revocation.pb.h"
#include "fila/storage/v1/task.pb.h"
#include "server/common/tasks/lease_pages.h"

namespace fila::node {

// Clocks that differ by no more than this count as equal.
inline constexpr int64_t kClockToleranceUs = 2'000'000;

// Immutable.
class Dates {
 public:
  explicit Dates(storage::v1::StoredClock stored);

  uint64_t revision() const { return stored_.revision(); }
  bool catching_up() const { return stored_.has_pending(); }
  const storage::v1::ClockSpan& newest() const { return *stored_.spans().rbegin(); }
  // How far cluster time is behind now; 0 within the tolerance.
  int64_t lag_us() const;
  // If it is behind: the cluster time since which it has been. 0 if it already was when the record began, which is
  // stored as a first span of no length.
  int64_t BehindSinceUs() const;

  // The date of a past time, or when a future one will come without a catch-up. Keeps 0, which means no time.
  int64_t ToWall(int64_t cluster_us) const;
  // The first cluster time with this date or a later one. At least 1.
  int64_t ToCluster(int64_t wall_us) const { return FirstAt(wall_us, stored_.spans_size()); }
  // The time between two cluster times. Like delays and ttls, it includes a step of the clocks only after a catch-up.
  int64_t AgeUs(int64_t since_us, int64_t now_us) const;

  // These replace all cluster times by wall-clock times.
  void Show(storage::v1::CommandResult* result) const;
  void Show(storage::v1::TaskDetails* task) const;
  void Show(storage::v1::TaskPage* page) const;
  void Show(storage::v1::RevocationPage* page) const;
  void Show(LeasePage* page) const;
  // The opposite, for the times and ages in a query.
  void Take(int64_t cluster_now_us, storage::v1::TaskQuery* query) const;

 private:
  // The latest date that the clocks had shown by then, even if they were set back before.
  int64_t LatestDateBy(int64_t cluster_us) const;
  // ToWall and ToCluster, as if there were only so many spans.
  int64_t DateOf(int64_t cluster_us, int spans) const;
  int64_t FirstAt(int64_t wall_us, int spans) const;

  storage::v1::StoredClock stored_;    // has at least one span
  storage::v1::StoredClock recorded_;  // the same, but not corrected for clocks that were set back later
  int caught_up_spans_ = 1;            // how many there were after the last catch-up
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_BASE_DATES_H_
