// Rule 17: owns the row that says how far cluster time was from the wall clock, and what catch-ups have skipped.
//
// A catch-up takes two entries. Its command stores the time to reach. Every leader that has applied it moves its clock
// there, and the first entry with such a time finishes it. So a catch-up happens exactly once, whoever leads.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_CLOCK_BOOK_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_CLOCK_BOOK_H_

#include <cstdint>

#include "fila/storage/v1/clock.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/ledger.h"

namespace fila::queue {

// Older spans are forgotten. This is enough for a machine that sleeps every night for more than a year.
inline constexpr int kClockSpansMax = 1000;

// Not thread-safe.
class ClockBook {
 public:
  ClockBook(const AppliedEntry& entry, Ledger& ledger, Hints& hints) : entry_(entry), ledger_(ledger), hints_(hints) {}

  // Call this at the start, and after a restore.
  void Load();
  // Returns whether the command was done.
  bool Change(const storage::v1::ClockCommand& command);
  // Call this before anything else in each entry.
  void FinishCatchUp();

  // The cluster time that an unfinished catch-up must reach; 0 if there is none.
  int64_t catch_up_us() const { return clock_.pending().from_us(); }
  // How much of the cluster time since `time_us` was skipped by catch-ups.
  int64_t SkippedSince(int64_t time_us) const;

 private:
  void Write();

  const AppliedEntry& entry_;
  Ledger& ledger_;
  Hints& hints_;
  storage::v1::StoredClock clock_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_CLOCK_BOOK_H_
