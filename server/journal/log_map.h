// Interprets the journal's records: which entries are in the node's log, and where each of them is.
//
// Pure. It gets the records' identities in journal order, each with an opaque location, and does no I/O. The journal
// and the simulator's model of it share this code, so that both interpret records in the same way. Not thread-safe.
//
// It stays small even with millions of entries. It keeps identities only from `identities_from` on, plus a few before
// that to check the chain, and only the location of every `located_every`-th entry. Between two located entries, the
// log has the same order as the entry records in the journal, so a reader can walk from one to the next.
#ifndef FILA_SERVER_JOURNAL_LOG_MAP_H_
#define FILA_SERVER_JOURNAL_LOG_MAP_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "server/common/consensus/log_entry.h"
#include "server/common/consensus/record.h"

namespace fila::journal {

// The place of a record. Its meaning is up to the caller: the journal packs segment, frame and slot into it, the
// simulator counts.
using Location = uint64_t;

// Whether the body of a record is readable. Its identity always is.
enum class Bytes : uint8_t { kIntact, kFaulty };

struct LogMapOptions {
  LogIndex identities_from = 1;  // keep the headers of entries from this index on
  uint64_t located_every = 64;   // 1: keep the location of every entry
};

// The result of all records up to some place. Reading can start there after everything before it was removed.
struct LogBase {
  Epoch accepted;
  LogIndex commit = 0;
  LogIndex last_index = 0;
  uint64_t last_hash = 0;  // 0: unknown, because the log was empty

  friend bool operator==(const LogBase&, const LogBase&) = default;
};

// A chain of entries with contiguous indexes: the log, or a stretch of entries staged for an epoch.
class EntryChain {
 public:
  // Where an entry is: `skip` entry records (AppendEntry, StageEntry, RepairEntry) after the one at `location`. The
  // entries up to `through` are in the entry records that follow it.
  struct Place {
    Location location = 0;
    uint64_t skip = 0;
    LogIndex through = 0;
  };

  // Creates an empty chain. Its first entry will have the index `first` and the previous hash `previous_hash` (0:
  // unknown).
  EntryChain(const LogMapOptions& options, LogIndex first, uint64_t previous_hash);

  // Adds the next entry. `ordinal` is the number of its entry record in the journal. DATA_LOSS: there is a gap, or the
  // hashes don't match.
  absl::Status Push(const EntryHeader& header, Location location, Bytes bytes, uint64_t ordinal);

  // Sets another place for the body of an entry. DATA_LOSS: the chain does not have this entry, or it has another
  // identity.
  absl::Status Replace(const EntryHeader& header, Location location, Bytes bytes);

  // Drops the entries after `last`. `hash` is the hash of `last`.
  void CutAfter(LogIndex last, uint64_t hash);

  // If `older` has an intact copy of an entry that is damaged here, uses that copy.
  void KeepIntactCopies(const EntryChain& older);

  // Adds the entries of `other` from last_index() + 1 on. `other` must have them, and their hashes must be checked
  // already.
  void Join(const EntryChain& other);

  // Returns the lowest location needed to read the entries from `from` on. Empty if there are no such entries.
  std::optional<Location> LowestLocation(LogIndex from) const;
  // Call this when everything below `bound` was removed. Drops all entries up to the last one that was stored there.
  void DropBelow(Location bound);

  // From now on, keeps only the identities of the last few entries.
  void ForgetIdentities();

  std::optional<Place> Find(LogIndex index) const;  // empty if absent or damaged
  const EntryHeader* Header(LogIndex index) const;  // null if it was not kept
  bool IsFaulty(LogIndex index) const { return faulty_.contains(index); }
  bool Contains(LogIndex index) const { return index >= first_ && index <= last_; }
  const std::map<LogIndex, EntryHeader>& faulty() const { return faulty_; }

  LogIndex first_index() const { return first_; }
  LogIndex last_index() const { return last_; }
  uint64_t last_hash() const { return last_hash_; }
  // The hash of the entry before the first.
  uint64_t previous_hash() const { return previous_hash_; }

 private:
  // Entry `index` is `skip` entry records after the one at `location`.
  struct Anchor {
    LogIndex index = 0;
    Location location = 0;
    uint64_t skip = 0;
  };

  std::vector<Anchor>::const_iterator AnchorAfter(LogIndex index) const;
  void DropOldIdentities();

  LogMapOptions options_;
  LogIndex first_;
  LogIndex last_;
  uint64_t previous_hash_;
  uint64_t last_hash_;
  uint64_t last_ordinal_ = 0;  // 0: the next entry record does not directly follow the last one
  std::vector<Anchor> anchors_;
  std::map<LogIndex, EntryHeader> faulty_;
  std::map<LogIndex, Place> replaced_;  // entries that have another place than their anchor says
  std::deque<EntryHeader> kept_;        // identities of the last kept_.size() entries
};

class LogMap {
 public:
  using Place = EntryChain::Place;

  // With `base`, reading starts there and not at the first record of the journal, even if the log was empty until then.
  // Entries that were staged before `base` and adopted after it are left out; see first_index().
  explicit LogMap(const LogMapOptions& options = {}, const std::optional<LogBase>& base = std::nullopt);

  // Add the records in journal order. DATA_LOSS: the message says what is inconsistent, such as a gap, a wrong hash, or
  // an ADOPT of entries that were never staged. Then the map has not changed.
  absl::Status Append(const EntryHeader& header, LogIndex commit, Location location, Bytes bytes);
  absl::Status Stage(Epoch stage, const EntryHeader& header, Location location, Bytes bytes);
  absl::Status Adopt(const AdoptLog& adopt);
  absl::Status Repair(const EntryHeader& header, Location location, Bytes bytes);

  // Call this at the start of a segment. Entries after it get their own location, not one relative to earlier records.
  // So the earlier segments can be removed.
  void BeginSegment() { ++ordinal_; }

  // Returns the place of entry `index` in the current log. Empty if it is absent or damaged.
  std::optional<Place> Find(LogIndex index) const { return log_.Find(index); }

  // Fills in everything except the metadata. Call this only before ForgetIdentities.
  void Describe(RecoveredLog* recovered) const;

  // Returns the base for a reader that starts after all records so far.
  LogBase Base() const;
  // Returns the lowest location that is still needed: by log entries from `from` on, and by staged entries that can
  // still be adopted. Empty if nothing is needed.
  std::optional<Location> LowestLocation(LogIndex from) const;
  // Call this when everything below `bound` was removed. Nothing there can be needed any more.
  void DropBelow(Location bound);

  // For a running journal, which no longer needs the identities.
  void ForgetIdentities();

  Epoch accepted() const { return accepted_; }
  LogIndex commit() const;  // the highest commit index in any record, at most last_index()
  LogIndex first_index() const { return log_.first_index(); }
  LogIndex last_index() const { return log_.last_index(); }
  uint64_t last_hash() const { return log_.last_hash(); }  // 0 if unknown

 private:
  // Stretches staged for one epoch, by first index. Usually there is one. There can be more if parts were sent again
  // after a restart.
  using Stretches = std::map<LogIndex, EntryChain>;

  // Collects the staged entries of `adopt` into one chain.
  absl::Status CollectStaged(const AdoptLog& adopt, EntryChain* collected) const;

  LogMapOptions options_;
  EntryChain log_;
  std::map<Epoch, Stretches> staged_;
  Epoch accepted_;
  LogIndex commit_ = 0;
  bool begun_late_ = false;  // reading did not start with the journal's first record
  uint64_t ordinal_ = 0;
  // Readable copies of entries from before the place where reading began: a copy that is adopted later may be damaged.
  std::map<LogIndex, std::pair<EntryHeader, Location>> repairs_;
};

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_LOG_MAP_H_
