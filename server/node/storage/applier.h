// The apply thread, the only writer of the store. It takes all waiting entries in index order, writes several of them
// in one atomic batch, and reports each batch as an Applied event.
#ifndef FILA_SERVER_NODE_STORAGE_APPLIER_H_
#define FILA_SERVER_NODE_STORAGE_APPLIER_H_

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "server/replica/effects.h"
#include "server/replica/event.h"
#include "server/store/store.h"

namespace fila::node {

// Limits of one write to the store. The first entry is applied even if it alone is larger.
inline constexpr size_t kApplyEntriesMax = 256;
inline constexpr uint64_t kApplyBytesMax = uint64_t{8} << 20;

class Applier {
 public:
  // Called on the apply thread; must not block. `bytes` is the size of the applied bodies.
  using OnApplied = std::function<void(replica::Applied applied, uint64_t bytes)>;

  // `store` outlives the applier.
  Applier(store::Store* store, OnApplied on_applied);
  ~Applier();
  Applier(const Applier&) = delete;
  Applier& operator=(const Applier&) = delete;

  // Thread-safe; never blocks. The replica limits how many entries are committed but not applied. If the store is
  // damaged beyond use, entries are dropped until a copy replaces it. Any other failure ends the process.
  void Post(std::vector<replica::ApplyEntry> entries);
  // Runs `job` on the apply thread after everything posted so far is applied. Until it is done, the caller posts
  // nothing else. Thread-safe; never blocks.
  void PostJob(std::function<void()> job);
  // Applies what was posted and ends the thread. Can be repeated.
  void Stop();

 private:
  void Run();
  void Apply(std::vector<store::ToApply>* chunk, uint64_t bytes);

  store::Store* const store_;
  const OnApplied on_applied_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopping_ = false;
  std::vector<replica::ApplyEntry> waiting_;
  std::function<void()> job_;  // runs after `waiting_` is applied
  std::thread thread_;         // last: it uses the members above
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_STORAGE_APPLIER_H_
