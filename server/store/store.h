// A node's applied task state in RocksDB. RocksDB's write-ahead log is off; after a crash, the journal is replayed from
// the flushed index (docs/internals/architecture.md, Storage).
#ifndef FILA_SERVER_STORE_STORE_H_
#define FILA_SERVER_STORE_STORE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "fila/storage/v1/task.pb.h"
#include "server/common/consensus/configuration.h"
#include "server/common/consensus/log_entry.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/table.h"
#include "server/queue/rules/lease_index.h"
#include "server/queue/views/views.h"
#include "server/store/rocks/damage.h"
#include "server/store/state_copy.h"

namespace fila::store {

struct StoreOptions {
  std::string directory;   // created if it does not exist
  bool read_only = false;  // sees only flushed data; needs no lock, so another process can have it open
  uint32_t node_id = 0;    // makes the nodes of a cluster write their buffers at different times
  // The most disk space to set aside, so that a full disk can still be freed.
  uint64_t reserve_bytes = 0;
};

// An entry to apply, and whether a call waits for its results.
struct ToApply {
  Entry entry;
  queue::Results results = queue::Results::kNone;
};

// A node's log up to `last`, committed or not. `read` is as Journal::Read.
struct LogTail {
  LogIndex last = 0;
  std::function<absl::StatusOr<std::vector<Entry>>(LogIndex from, LogIndex to)> read;
};

// What a view reads. Valid only while the view runs.
struct ViewedState {
  const queue::Table& table;
  const queue::LeaseIndex& lease_index;
  queue::ReadyTimesCache* ready_times = nullptr;
};

// Reads a consistent state, and must not use the store. It can be cut short at any row and run again, so it assigns its
// results and never adds to them.
using View = std::function<void(const ViewedState& state)>;

// Names a view in the log, if it fails.
struct ViewName {
  const char* view;
  std::string_view queue = {};  // the one that it reads, if any; a failure has it as the payload kUnreadableQueue
};

// A store while one thread has its lock, so that no entry is applied.
class LockedStore {
 public:
  virtual ~LockedStore() = default;
  // Runs a view, and logs its failure. Gives way before it runs the view again.
  virtual absl::Status Read(const ViewName& name, const View& view) = 0;
  // Gives up the lock for a moment. Later views can see a newer state.
  virtual void GiveWay() = 0;
};

// How hard to try to free disk space. kLight, for a busy node, leaves small amounts alone.
enum class Effort : uint8_t { kLight, kFull };

struct StoreSpace {
  uint64_t bytes = 0;   // of its files with rows
  uint64_t needed = 0;  // after a full disk has stopped a write or FreeSpace: about how much must be free for them
};

struct CheckedFile {
  uint64_t bytes = 0;
  bool last = true;  // all files have had their turn
};

// A read that meets damage fails with DATA_LOSS, and changes damage(). Its row never counts as missing.
class Store {
 public:
  // FAILED_PRECONDITION: another format, or another process has it open. DATA_LOSS: damage. NOT_FOUND: `read_only`, and
  // there is no store.
  static absl::StatusOr<std::unique_ptr<Store>> Open(const StoreOptions& options);

  virtual ~Store() = default;

  // The last applied entry. At start, this is the last flushed one.
  virtual queue::AppliedState applied() const = 0;

  // The newest applied configuration. It has no members if there was none since the cluster was formed.
  virtual Configuration configuration() const = 0;

  // Applies entries in index order. A crash keeps all of them or none. Appends one result for each entry that wants
  // one, and sets `hints` for all of them. Only on the apply thread. If it fails, the store must be replaced or the
  // process must end.
  virtual absl::Status Apply(const std::vector<ToApply>& entries, std::vector<queue::EntryResult>* results,
                             queue::Hints* hints) = 0;

  // Writes memory to disk, so that a restart replays fewer entries. Any thread.
  virtual absl::Status Flush() = 0;

  // Runs a view, and logs its failure. Any thread.
  absl::Status Read(const ViewName& name, const View& view) {
    return WithLock([&](LockedStore* locked) { return locked->Read(name, view); });
  }
  // For a list of many views. `read` must give way whenever it reaches the budget (queue/rows/meter.h).
  virtual absl::Status WithLock(const std::function<absl::Status(LockedStore*)>& read) = 0;

  virtual uint64_t task_count() const = 0;  // tasks that have not ended
  // All later batches are applied with at least this version.
  virtual uint32_t kept_version() const { return 0; }
  virtual queue::RestoreState restore_state() const { return queue::RestoreState::kNone; }
  // The id of the snapshot that was or is being restored; empty if there is none.
  virtual std::string restored_id() { return ""; }

  // Visits every task of a consistent state until the visitor returns false. This includes remembered tasks that have
  // ended. Any thread.
  virtual absl::Status VisitTasks(const queue::TaskVisitor& visit) = 0;

  // A digest of the state after the newest entry that asked for one. Waits for it, and reads everything from the disk,
  // until `stopping` is set. Any thread.
  virtual absl::StatusOr<storage::v1::StateDigest> Digest(const std::atomic<bool>& /*stopping*/) {
    return absl::UnimplementedError("this state has no digest");
  }

  // Reads the whole current state, to copy it to another node. Any thread. UNIMPLEMENTED: this store has no disk.
  virtual absl::StatusOr<std::unique_ptr<StateReader>> CopyState() {
    return absl::UnimplementedError("this state can't be copied");
  }

  // The same, with those entries of `tail` applied to the copy that the state lacks, up to the first unreadable one.
  // FAILED_PRECONDITION: the result has only a part of a snapshot.
  virtual absl::StatusOr<std::unique_ptr<StateReader>> CopyStateAhead(const LogTail& /*tail*/) {
    return absl::UnimplementedError("this state can't be copied");
  }

  // The rows that are on disk now, for inspection. Read-only; the store outlives it. Null: this store has no disk. A
  // failed read throws ReadFailure.
  virtual std::unique_ptr<queue::Table> RowsOnDisk() { return nullptr; }

  // As DamageAlarm. Any thread.
  virtual Damage damage() const { return {}; }
  virtual void WatchDamage(DamageWatcher /*watcher*/) {}

  // Tells `watcher` whether the store is behind, now and at each change: its buffer is full, and the one before is not
  // on disk yet, for example because it waits for compaction. Apply goes on for as many bytes again, and then blocks.
  // The watcher must not block or use the store. Null ends the watch. Any thread.
  virtual void WatchLag(std::function<void(bool behind)> /*watcher*/) {}

  // Any thread.
  virtual StoreSpace space() const { return {}; }

  // These two block on the disk. One thread.
  // Reads the next file in turn, to find damage.
  virtual CheckedFile CheckNextFile() { return {}; }
  // Gives back some of the disk space of deleted rows. Does nothing while a copy of the state is being read.
  virtual absl::Status FreeSpace(Effort /*effort*/) { return absl::OkStatus(); }
  // Cuts FreeSpace short, now and from now on. Any thread.
  virtual void StopFreeingSpace() {}
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_STORE_H_
