// A node's store. A copy of another node's state can replace it while calls continue.
#ifndef FILA_SERVER_STORE_LIVE_STORE_H_
#define FILA_SERVER_STORE_LIVE_STORE_H_

#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "server/store/store.h"

namespace fila::store {

// The directory for a copy, next to the store in `directory`.
std::string CopyDirectory(const std::string& directory);

// After this, a finished copy survives a power loss.
absl::Status SyncCopy(const std::string& directory);
// Replaces the store in `directory` with the copy, durably. Both must be closed. After a crash, call UndoPromotion.
absl::Status PromoteCopy(const std::string& directory);
// Call this at start, before looking at the store. If a crash interrupted PromoteCopy, restores the old store or
// removes what is left of it.
absl::Status UndoPromotion(const std::string& directory);
// Finds the store without repairing anything, even if PromoteCopy was interrupted.
std::string FindStore(const std::string& directory);
// Whether a log that begins at `first_index` continues from the copy, whose state is at index `copy`, and not from the
// node's own state at index `own`.
inline bool FollowsCopy(LogIndex first_index, LogIndex own, LogIndex copy) {
  return first_index > own + 1 && copy > own;
}
// Removes the copy, complete or not, if there is one.
absl::Status RemoveCopy(const std::string& directory);

// Thread-safe like Store. Calls wait while the store is being replaced.
class LiveStore final : public Store {
 public:
  static absl::StatusOr<std::unique_ptr<LiveStore>> Open(const StoreOptions& options);

  LiveStore(StoreOptions options, std::unique_ptr<Store> store)
      : options_(std::move(options)), store_(std::move(store)) {}

  // Replaces the store with the complete copy in CopyDirectory. Waits for running calls, but not for readers of a copy
  // of this store: they get ABORTED. Only on the apply thread. If it fails, the process must end.
  absl::Status TakeCopy();

  queue::AppliedState applied() const override { return Use(this)->applied(); }
  Configuration configuration() const override { return Use(this)->configuration(); }
  absl::Status Apply(const std::vector<ToApply>& entries, std::vector<queue::EntryResult>* results,
                     queue::Hints* hints) override {
    return Use(this)->Apply(entries, results, hints);
  }
  absl::Status Flush() override { return Use(this)->Flush(); }
  absl::Status WithLock(const std::function<absl::Status(LockedStore*)>& read) override {
    return Use(this)->WithLock(read);
  }
  absl::StatusOr<storage::v1::StateDigest> Digest(const std::atomic<bool>& stopping) override {
    return Use(this)->Digest(stopping);
  }
  uint64_t task_count() const override { return Use(this)->task_count(); }
  uint32_t kept_version() const override { return Use(this)->kept_version(); }
  queue::RestoreState restore_state() const override { return Use(this)->restore_state(); }
  absl::Status VisitTasks(const queue::TaskVisitor& visit) override { return Use(this)->VisitTasks(visit); }
  absl::StatusOr<std::unique_ptr<StateReader>> CopyState() override;
  absl::StatusOr<std::unique_ptr<StateReader>> CopyStateAhead(const LogTail& tail) override;
  std::string restored_id() override { return Use(this)->restored_id(); }
  Damage damage() const override { return Use(this)->damage(); }
  // Only for the current store: call it again after TakeCopy.
  void WatchDamage(DamageWatcher watcher) override { Use(this)->WatchDamage(std::move(watcher)); }
  void WatchLag(std::function<void(bool)> watcher) override { Use(this)->WatchLag(std::move(watcher)); }
  StoreSpace space() const override { return Use(this)->space(); }
  CheckedFile CheckNextFile() override { return Use(this)->CheckNextFile(); }
  absl::Status FreeSpace(Effort effort) override { return Use(this)->FreeSpace(effort); }
  void StopFreeingSpace() override { Use(this)->StopFreeingSpace(); }

 private:
  class Reader;

  // Keeps the store from being replaced.
  class Use {
   public:
    explicit Use(const LiveStore* live);
    ~Use();
    Use(const Use&) = delete;
    Use& operator=(const Use&) = delete;
    Store* operator->() const { return live_->store_.get(); }

   private:
    const LiveStore* const live_;
  };

  const StoreOptions options_;
  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  mutable size_t uses_ = 0;  // running calls and readers
  std::set<Reader*> readers_;
  bool exchanging_ = false;
  std::unique_ptr<Store> store_;  // replaced only while uses_ is 0
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_LIVE_STORE_H_
