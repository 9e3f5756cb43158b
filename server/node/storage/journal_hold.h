// While a peer copies the task state, keeps the journal entries that it will need next. Otherwise a journal that moves
// faster than the copy would leave the peer behind again and again.
#ifndef FILA_SERVER_NODE_STORAGE_JOURNAL_HOLD_H_
#define FILA_SERVER_NODE_STORAGE_JOURNAL_HOLD_H_

#include <list>
#include <memory>
#include <mutex>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila::node {

// Covers at least the time from the end of a copy to the peer's first request, while the peer makes a store from the
// copy.
inline constexpr absl::Duration kHoldAfterCopyMin = absl::Minutes(2);

// Thread-safe. Outlives the results of Hold.
class JournalHold {
 public:
  // Keeps the entries after `index` until the last copy of the result is destroyed, and then for as long again: so long
  // the peer may need for what was logged during the copy.
  std::shared_ptr<void> Hold(LogIndex index);

  // The entries after this index must stay. It is the lowest index held at `now` (a reading of MonotonicNow), or the
  // highest possible one if none is held.
  LogIndex Bound(absl::Time now);

 private:
  struct Held {
    LogIndex index = 0;
    absl::Time until = absl::InfiniteFuture();
  };

  std::mutex mutex_;
  std::list<Held> held_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_STORAGE_JOURNAL_HOLD_H_
