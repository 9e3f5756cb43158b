// Collects what the parts of a store find out about damage to its files.
#ifndef FILA_SERVER_STORE_ROCKS_DAMAGE_H_
#define FILA_SERVER_STORE_ROCKS_DAMAGE_H_

#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"

namespace fila::store {

struct Damage {
  // kSomeRows: the store goes on, and only reads of those rows fail. kUnusable: it applies and answers nothing more.
  enum class Extent : uint8_t { kNone, kSomeRows, kUnusable };

  bool found() const { return extent != Extent::kNone; }
  bool unusable() const { return extent == Extent::kUnusable; }

  Extent extent = Extent::kNone;
  std::string reason;  // names the file
};

// Called on any thread, perhaps under the store's locks: it must not block or use the store.
using DamageWatcher = std::function<void(const Damage&)>;

// Thread-safe. The extent only grows.
class DamageAlarm {
 public:
  // Notes `status` if it is DATA_LOSS, and returns it.
  absl::Status Note(absl::Status status, Damage::Extent extent = Damage::Extent::kSomeRows) {
    if (!absl::IsDataLoss(status)) return status;
    const std::lock_guard lock(mutex_);
    if (extent <= damage_.extent) return status;
    damage_ = {.extent = extent, .reason = std::string(status.message())};
    if (watcher_) watcher_(damage_);
    return status;
  }

  // Replaces the watcher. It hears of damage that is already known, and then each time the extent grows.
  void Watch(DamageWatcher watcher) {
    const std::lock_guard lock(mutex_);
    watcher_ = std::move(watcher);
    if (watcher_ && damage_.found()) watcher_(damage_);
  }

  Damage damage() const {
    const std::lock_guard lock(mutex_);
    return damage_;
  }

 private:
  mutable std::mutex mutex_;
  Damage damage_;
  DamageWatcher watcher_;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_DAMAGE_H_
