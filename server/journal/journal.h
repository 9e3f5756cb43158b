// The journal stores the replicated log and the node's metadata on disk, with group commit.
//
// It consists of append-only segments with checksummed records; docs/internals/journal.md describes the format. One
// thread writes and syncs. All records that arrive during a sync share the next one. How the journal handles failures
// is part of the protocol (rule 0): it never retries a failed sync, it distinguishes damaged records from missing ones,
// and it syncs data that a killed process left in the page cache before the node relies on it.
#ifndef FILA_SERVER_JOURNAL_JOURNAL_H_
#define FILA_SERVER_JOURNAL_JOURNAL_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/common/consensus/record.h"

namespace fila::journal {

class Disk;

struct JournalOptions {
  std::string directory;                        // must exist; the caller has locked it
  uint64_t segment_bytes = uint64_t{64} << 20;  // size of a segment, which is filled with zeros in advance
  uint64_t retain_bytes = uint64_t{1} << 30;    // the limit for released segments that are kept for peers
  LogIndex identities_from = 1;                 // first index in RecoveredLog::entries
  LogIndex state_index = 0;                     // last entry in the task state on this disk; the log can start after it
  bool read_only = false;                       // for inspection: writes, syncs and cuts off nothing
  // Optional. Called before anything is written. If it returns an error, so does Open.
  std::function<absl::Status(const RecoveredLog& recovered)> accept;
  Disk* disk = nullptr;  // null: the real disk; tests inject failures
};

// How much is kept for peers that are behind. kFull: retain_bytes. kShort: at most two segments, for a low disk. That
// still spares a copy of the task state for a peer that is only restarting.
enum class Retention : uint8_t { kFull, kShort };

// The size and duration of one sync.
struct SyncedGroup {
  size_t records = 0;
  absl::Duration duration;  // of the sync, without the write
};

// Called on the journal's thread; must not block.
struct JournalEvents {
  std::function<void(uint64_t position)> synced;     // everything up to `position` is on disk
  std::function<void(absl::Status failure)> failed;  // a write or sync failed; called once; the process must end
  std::function<void(SyncedGroup group)> measured;   // optional; called before `synced`
};

class Journal {
 public:
  // Reads everything, distinguishes a torn end (cut off) from damage (reported in `recovered`), syncs all segments and
  // the directory, and only then returns. DATA_LOSS: the identity of a record is unreadable. The message names file and
  // offset, and nothing was changed. FAILED_PRECONDITION: the segments have another format or belong to another node.
  static absl::StatusOr<std::unique_ptr<Journal>> Open(const JournalOptions& options, RecoveredLog* recovered);

  virtual ~Journal() = default;

  // Starts the thread. Call this once, before the first Append.
  virtual void Start(JournalEvents events) = 0;

  // Queues records for writing, in order, and returns at once. Thread-safe. Read returns them once they are reported as
  // synced, and perhaps earlier. Right after an AdoptLog is appended, Read can still return entries of the old log.
  virtual void Append(std::vector<PositionedRecord> records) = 0;

  // Tells the journal which entries are no longer needed. The task state on disk includes every entry below `from`, and
  // no peer is known to lack an entry below `wanted_from`. Segments with only older entries are removed. Segments that
  // peers may want are kept while they are among the newest retain_bytes. Returns at once; the journal's thread does
  // the work. `from` never decreases. Thread-safe. A failure to remove a segment is final, like any other.
  virtual void Release(LogIndex from, LogIndex wanted_from) = 0;

  // Applies to the last Release and to later ones. Thread-safe.
  virtual void SetRetention(Retention /*retention*/) {}

  // The first entry that Read can return. Thread-safe.
  virtual LogIndex first_index() = 0;

  // Returns the entries from `from` to `to` of the current log, both included: as many as fit in `bytes_max` of bodies,
  // but at least one. Stops at the first entry that is damaged, missing or removed. Any thread; blocks on the disk.
  // DATA_LOSS: entry `from` was intact at the start, but is damaged now. After a failed write or sync, returns that
  // status.
  virtual absl::StatusOr<std::vector<Entry>> Read(LogIndex from, LogIndex to, uint64_t bytes_max) = 0;

  // Syncs everything that was appended, then ends the thread. Append nothing after this.
  virtual void Stop() = 0;
};

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_JOURNAL_H_
