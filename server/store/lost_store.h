// Takes the place of a store that can't be opened, until a copy replaces it. It never touches the disk.
#ifndef FILA_SERVER_STORE_LOST_STORE_H_
#define FILA_SERVER_STORE_LOST_STORE_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/store/store.h"

namespace fila::store {

class LostStore final : public Store {
 public:
  // Every call fails with `why`, a DATA_LOSS. `applied` is where the journal begins.
  LostStore(absl::Status why, const queue::AppliedState& applied) : why_(std::move(why)), applied_(applied) {}

  queue::AppliedState applied() const override { return applied_; }
  Configuration configuration() const override { return {}; }
  uint64_t task_count() const override { return 0; }
  Damage damage() const override {
    return {.extent = Damage::Extent::kUnusable, .reason = std::string(why_.message())};
  }
  void WatchDamage(DamageWatcher watcher) override {
    if (watcher) watcher(damage());
  }

  absl::Status Apply(const std::vector<ToApply>&, std::vector<queue::EntryResult>*, queue::Hints*) override {
    return why_;
  }
  absl::Status Flush() override { return why_; }
  absl::Status WithLock(const std::function<absl::Status(LockedStore*)>&) override { return why_; }
  absl::Status VisitTasks(const queue::TaskVisitor&) override { return why_; }
  absl::StatusOr<storage::v1::StateDigest> Digest(const std::atomic<bool>&) override { return why_; }
  absl::StatusOr<std::unique_ptr<StateReader>> CopyState() override { return why_; }
  absl::StatusOr<std::unique_ptr<StateReader>> CopyStateAhead(const LogTail&) override { return why_; }

 private:
  const absl::Status why_;
  const queue::AppliedState applied_;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_LOST_STORE_H_
