// Periodic work: flushes the store, watches free disk space, and releases old journal entries. It has its own thread,
// so a slow disk never delays the loop. It has no timer: the loop calls Tick about once a second.
#ifndef FILA_SERVER_NODE_STORAGE_HOUSEKEEPER_H_
#define FILA_SERVER_NODE_STORAGE_HOUSEKEEPER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/journal/journal.h"
#include "server/node/base/job_thread.h"
#include "server/node/storage/journal_hold.h"
#include "server/node/storage/store_care.h"
#include "server/replica/event.h"
#include "server/store/store.h"

namespace fila::node {

inline constexpr absl::Duration kTickInterval = absl::Seconds(1);
// Flushing after this many bytes limits how much of the journal a restart replays.
inline constexpr uint64_t kFlushBytes = uint64_t{256} << 20;
inline constexpr absl::Duration kFlushInterval = absl::Seconds(60);
// A flush lets the journal delete segments. So it comes sooner if the disk is low, or after a burst.
inline constexpr absl::Duration kEarlyFlushInterval = absl::Seconds(10);

// Decides when the disk is low: below the bound, until 10% more than the bound is free, so that it doesn't flap. Not
// thread-safe.
class DiskGauge {
 public:
  explicit DiskGauge(uint64_t min_free_bytes) : min_free_bytes_(min_free_bytes) {}
  // Returns whether `low` changed.
  bool Update(uint64_t free_bytes);
  bool low() const { return low_; }

 private:
  const uint64_t min_free_bytes_;
  bool low_ = false;
};

// Bytes that this process can still use on the disk of `directory`.
absl::StatusOr<uint64_t> FreeDiskBytes(const std::string& directory);

struct HousekeeperOptions {
  std::string data_dir;
  uint64_t min_free_disk = 0;
  JournalHold* hold = nullptr;  // outlives the housekeeper; ignored while the disk is low
};

class Housekeeper {
 public:
  // Calls `on_space` on the housekeeper's thread when the state of the disk changes.
  // `store` and `journal` outlive this.
  Housekeeper(HousekeeperOptions options, store::Store* store, journal::Journal* journal,
              std::function<void(replica::DiskSpace)> on_space);

  uint64_t min_free_disk() const { return options_.min_free_disk; }

  // Call once, when the journal has started: everything in the store is on disk then.
  void ReleaseFlushed() { Release(store_->applied().index); }

  // Counts the bytes applied since the last flush, and flushes at kFlushBytes. Checks the disk during a burst.
  // Thread-safe; never blocks.
  void OnApplied(uint64_t bytes);
  // Checks the disk, flushes what has waited long enough, and ticks StoreCare. Does nothing while the previous
  // tick's work is still running. No peer is known to need an entry below `wanted_from`. One thread; never blocks.
  void Tick(LogIndex wanted_from);
  // Finishes the current work, flushes, and ends the thread. Call it after applying has ended.
  absl::Status StopAndFlush();

 private:
  void CheckDisk();
  bool FlushIsDue(store::Effort effort) const;
  void Flush();
  // Lets the journal delete entries below `index`; the state on disk has them. The one at `index` stays, because a
  // start checks the state against it.
  void Release(LogIndex index);

  const HousekeeperOptions options_;
  store::Store* const store_;
  journal::Journal* const journal_;
  const std::function<void(replica::DiskSpace)> on_space_;
  // The housekeeper thread's:
  DiskGauge gauge_;
  DiskGauge critical_gauge_;
  replica::DiskSpace reported_;
  absl::Time flushed_at_;
  bool disk_unreadable_ = false;  // already logged
  LogIndex flushed_ = 0;          // entries below it can leave the journal
  StoreCare care_{store_};
  // Shared:
  std::atomic<uint64_t> tick_bytes_{0};  // applied since the last tick
  std::atomic<LogIndex> wanted_from_{1};
  std::atomic<uint64_t> unflushed_bytes_{0};
  std::atomic<bool> dirty_{false};  // not derived from bytes: a barrier has almost none, but needs a flush
  std::atomic<bool> flush_posted_{false};
  std::atomic<bool> check_posted_{false};
  std::atomic<bool> tick_posted_{false};
  JobThread thread_{"fila:keep"};  // last: its thread uses the members above
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_STORAGE_HOUSEKEEPER_H_
