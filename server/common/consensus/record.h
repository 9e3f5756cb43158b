// The records that the core writes to the journal. After a restart, `journal/log_map` rebuilds the log from them.
#ifndef FILA_SERVER_COMMON_CONSENSUS_RECORD_H_
#define FILA_SERVER_COMMON_CONSENSUS_RECORD_H_

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "common/cluster/ids.h"
#include "server/common/consensus/configuration.h"
#include "server/common/consensus/log_entry.h"

namespace fila {

// What cluster time and a node's wall clock showed at the same moment, in microseconds since 1970 (rule 17).
struct ClockPair {
  int64_t cluster_us = 0;  // 0: unknown
  int64_t wall_us = 0;

  // Cluster time when the wall clock shows `now_us`. If it was set back, no time has passed.
  int64_t ClusterTimeAt(int64_t now_us) const { return cluster_us + (now_us > wall_us ? now_us - wall_us : 0); }

  friend bool operator==(const ClockPair&, const ClockPair&) = default;
};

// The most that another node has said to have on its disk (rule 14).
struct DiskClaim {
  Member member;
  uint64_t life = 0;  // of the process that said so
  uint32_t cuts = 0;  // as in its Metadata
  Epoch promised;
  Epoch accepted;
  LogIndex last_index = 0;

  friend bool operator==(const DiskClaim&, const DiskClaim&) = default;
};

// An address that an operator has introduced (rule 22).
struct KnownAddress {
  NodeId id = kNoNode;
  std::string address;   // empty: forgotten
  uint64_t version = 0;  // the higher one counts
  uint32_t setting = 0;  // CRC32C of what `peers` said about the node when this address was learned

  friend bool operator==(const KnownAddress&, const KnownAddress&) = default;
};

// A node's identity and membership. The node is blank while `cluster_id` is empty.
struct Metadata {
  NodeId id = kNoNode;
  Incarnation incarnation{0};
  std::string cluster_id;
  std::vector<Member> members;  // sorted by id; the first configuration, at log index 0
  Epoch promised;
  LogIndex configuration = 0;  // index of the newest one in this log that is known to be committed (rule 14)
  ClockPair clock = {};
  uint32_t cuts = 0;  // how many torn ends were cut off the journal
  // If the disk turned out to be an older copy, it got a new incarnation, and this is its first one. Otherwise 0.
  Incarnation first_incarnation{0};
  std::vector<DiskClaim> claims = {};
  // Rule 20: the newest configuration known to be committed, which the log may lack. No members: the formation.
  Configuration voters = {};
  bool resized = false;  // the disk may hold a configuration with other ids, which releases before 0.3.0 would misread
  bool removed = false;  // this disk was a voter, and was removed
  // Rule 21. A majority of another history's voters has claimed this node's id.
  bool displaced = false;
  // Rule 21. This disk is an older copy of a sole voter, and no leader's log has matched its own since.
  bool may_have_forked = false;
  std::vector<KnownAddress> addresses = {};  // sorted by id
  std::string lineage = {};                  // of the committed log, encoded (lineage.h)

  bool WasOldCopy() const { return first_incarnation != Incarnation{0}; }
  // The one in the journal's checksums, which never changes.
  Incarnation JournalIncarnation() const { return WasOldCopy() ? first_incarnation : incarnation; }

  friend bool operator==(const Metadata&, const Metadata&) = default;
};

// Appends an entry at the end of the log (index = last + 1).
struct AppendEntry {
  Entry entry;
  LogIndex commit = 0;  // the writer's commit index; a hint after a restart
};

// Keeps an entry aside for epoch `stage`. It joins the log only when an AdoptLog of that epoch includes it. Each
// (stage, index) always means the same entry, so a repeat changes nothing.
struct StageEntry {
  Epoch stage;
  Entry entry;
};

// Rule 8. The only record that replaces the node's log. The new log has the first `base` entries of the old one,
// followed by the entries staged for `epoch` from base + 1 to last_index. It sets accepted = epoch, and promised to at
// least epoch. If base == last_index, it keeps the log as it is, or cuts it off there.
struct AdoptLog {
  Epoch epoch;
  LogIndex base = 0;
  uint64_t base_hash = 0;
  LogIndex last_index = 0;
  uint64_t last_hash = 0;  // of the chain at last_index
  LogIndex commit = 0;
  // Where the first `base` entries are. kLog: in the old log, which can be longer. kState: only in the task state
  // copied from another node, which this node continues from. Then the old log can be shorter.
  enum class Base : uint8_t { kLog, kState } from = Base::kLog;
};

// Writes an entry again whose body was damaged. It has the same header.
struct RepairEntry {
  Entry entry;
};

// Replaces the metadata.
struct WriteMetadata {
  Metadata metadata;
};

using Record = std::variant<AppendEntry, StageEntry, AdoptLog, RepairEntry, WriteMetadata>;

// A record with its position. Positions count from 1 in each process and are not stored. When the journal reports
// "synced through position p", this record and all before it are on disk.
struct PositionedRecord {
  uint64_t position = 0;
  Record record;
};

// An entry found on disk at start.
struct RecoveredEntry {
  EntryHeader header;
  bool faulty = false;  // the header is intact, but the body is damaged
};

// The journal's content at start.
struct RecoveredLog {
  Metadata metadata;
  Epoch accepted;       // of the last AdoptLog; {0, 0} if there is none
  LogIndex commit = 0;  // the highest commit index in any valid record, at most last_index
  LogIndex last_index = 0;
  uint64_t last_hash = 0;    // of the chain at last_index; 0: unknown, or the log is empty since the formation
  LogIndex first_index = 1;  // the journal no longer has earlier entries; the task state includes them
  // Contiguous, up to last_index. Starts at the index that the opener asked for, or at first_index if that is higher.
  // Earlier entries are applied, so they need no memory.
  std::vector<RecoveredEntry> entries;
  // Damaged entries before those.
  std::vector<EntryHeader> faulty_below;
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_CONSENSUS_RECORD_H_
