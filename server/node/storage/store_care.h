// Slow work on the store's files, on a thread of its own: gives back the space of deleted rows, and looks for damage
// while other nodes still have good copies. It has no timer: the housekeeper calls Tick about once a second.
#ifndef FILA_SERVER_NODE_STORAGE_STORE_CARE_H_
#define FILA_SERVER_NODE_STORAGE_STORE_CARE_H_

#include <atomic>

#include "absl/time/time.h"
#include "server/node/base/job_thread.h"
#include "server/store/store.h"

namespace fila::node {

class StoreCare {
 public:
  // `store` outlives this.
  explicit StoreCare(store::Store* store);

  // Does what is due, unless the previous tick's work is still running. One thread; never blocks.
  void Tick(store::Effort effort);
  // Cuts the current work short, and ends the thread.
  void Stop();

 private:
  void FreeSpace(store::Effort effort);
  void CheckFiles();

  store::Store* const store_;
  // The thread's:
  absl::Time free_at_ = absl::InfinitePast();
  absl::Time check_at_;
  absl::Duration round_ = absl::ZeroDuration();  // how long the files of this round take at their pace
  // Shared:
  std::atomic<bool> posted_{false};
  JobThread thread_{"fila:care"};  // last: its thread uses the members above
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_STORAGE_STORE_CARE_H_
