// Decides what becomes of the errors that RocksDB meets in the background and in its MANIFEST.
#ifndef FILA_SERVER_STORE_ROCKS_ROCKS_ERRORS_H_
#define FILA_SERVER_STORE_ROCKS_ROCKS_ERRORS_H_

#include <atomic>

#include "rocksdb/db.h"
#include "rocksdb/listener.h"
#include "server/store/rocks/damage.h"

namespace fila::store {

// Logs a failed write to the MANIFEST, and ends the process before RocksDB can delete anything.
[[noreturn]] void EndForManifest(const rocksdb::Status& error);

// Thread-safe.
class RocksErrors final : public rocksdb::EventListener {
 public:
  // Ends the process if the MANIFEST may contain a record whose write failed. Damage that a compaction meets goes to
  // alarm(), and the database stays writable. A full quota counts as a full disk.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;

  // Lets `db` write and delete files again after a full disk. Does nothing if it never stopped.
  void Resume(rocksdb::DB* db);

  DamageAlarm& alarm() { return alarm_; }
  // A compaction has met damage. RocksDB retries it every second until we stop it.
  bool compaction_blocked() const { return compaction_blocked_; }

 private:
  DamageAlarm alarm_;
  std::atomic<bool> compaction_blocked_{false};
  std::atomic<bool> deletions_disabled_{false};
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_ROCKS_ERRORS_H_
