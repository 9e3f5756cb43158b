// Tells whether workers take the tasks that pauses, rates and limits let out. All times are cluster times.
//
// One look at a queue can't tell. A limit that is reached has room for a moment whenever a task ends, and a rate that
// is never reached is used up for a moment after each delivery. So this measures for how much of the time tasks could
// be delivered and nobody took them.
#ifndef FILA_SERVER_HEALTH_UPTAKE_H_
#define FILA_SERVER_HEALTH_UPTAKE_H_

#include <cstdint>
#include <mutex>
#include <string>
#include <unordered_map>

#include "absl/time/time.h"
#include "server/frontend/shared/requests/local_reads.h"

namespace fila::health {

// What a queue has for its workers after a change. It can be too much, but never too little.
struct Offer {
  uint64_t tasks = 0;                        // that it can deliver now
  uint64_t backlog = 0;                      // all ready tasks
  absl::Time next = absl::InfiniteFuture();  // without tasks: when a rate allows one
};

// For one backlog. Pure.
class Uptake {
 public:
  explicit Uptake(absl::Time now);

  void Add(const Offer& offer, absl::Time now);
  // A look has found nothing to deliver, whatever the last offer said.
  void CatchUp(absl::Time now);
  // For how long the workers have been leaving tasks that they could take. Zero if they keep up.
  absl::Duration BehindFor(absl::Time now) const;

 private:
  void Advance(absl::Time now);

  Offer offer_;
  absl::Time at_;
  absl::Time taken_at_;  // when workers last took all that was offered
  absl::Time offered_since_ = absl::InfiniteFuture();
  absl::Duration patience_;  // the offer counts as untaken once it has lasted this long
  double untaken_share_;     // of the recent time
  absl::Time behind_since_;
};

// The Uptake of the queues that have ready tasks, by name. Like an ActivityBook, it is bounded and only in memory.
// Thread-safe.
class UptakeBook {
 public:
  void Add(const std::string& queue, const Offer& offer, absl::Time now);
  // For a node that has skipped a part of the log.
  void Forget();
  // As Uptake::BehindFor; `stats` has the demand. Infinite if the node has seen no change, and tasks are deliverable.
  absl::Duration Look(const api::QueueStats& stats, absl::Time now);

 private:
  std::mutex mutex_;  // guards `queues_`
  std::unordered_map<std::string, Uptake> queues_;
};

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_UPTAKE_H_
