// Reads the whole journal at start. Interprets its records, and finds out if its end is torn or damaged. Changes
// nothing on disk, but lists what to cut off.
#ifndef FILA_SERVER_JOURNAL_RECOVERY_H_
#define FILA_SERVER_JOURNAL_RECOVERY_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/cluster/ids.h"
#include "server/journal/format.h"
#include "server/journal/log_map.h"
#include "server/journal/metadata_file.h"

namespace fila::journal {

struct RecoveryOptions {
  std::string directory;
  Incarnation incarnation{0};
  JournalBase base;  // segments before its first one are ignored
  LogIndex identities_from = 1;
};

// Bytes of a torn frame, to be zeroed before the segment is used again.
struct Cut {
  uint32_t segment = 0;
  uint64_t begin = 0;
  uint64_t end = 0;
};

// What a reader needs to start with this segment.
struct SegmentStart {
  uint64_t sequence = 1;  // of its first frame
  LogBase log;
};

struct Recovery {
  LogMap map;
  std::map<uint32_t, SegmentStart> starts;  // for the segments up to tail_segment
  std::vector<uint32_t> leftovers;          // segments before the base; their removal was interrupted
  std::vector<uint32_t> segments;           // ascending without a gap; those above tail_segment have no frames
  uint32_t tail_segment = 0;                // 0: there is no segment
  uint64_t tail_offset = 0;                 // where the next frame goes
  uint64_t next_sequence = 1;
  std::vector<Cut> cuts;
};

// Adds a record to `map`.
absl::Status AddSlot(const Slot& slot, Location location, Bytes bytes, LogMap& map);

// DATA_LOSS: the identity of a synced record is unreadable, or the records contradict each other. The message names
// file and offset. FAILED_PRECONDITION: the segments have another format or belong to another node.
absl::StatusOr<Recovery> Recover(Disk& disk, const RecoveryOptions& options);

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_RECOVERY_H_
