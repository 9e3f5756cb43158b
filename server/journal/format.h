// Converts segment headers and frames to bytes and back. docs/internals/journal.md describes the format. No I/O.
//
// A frame is the group of records that one sync makes durable. Its *table* has the identities of all its records. Each
// frame has two copies of the table, one before the bodies and one after them, so that damage in one place never hides
// which records there were.
#ifndef FILA_SERVER_JOURNAL_FORMAT_H_
#define FILA_SERVER_JOURNAL_FORMAT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/cluster/ids.h"
#include "server/common/consensus/log_entry.h"
#include "server/common/consensus/record.h"

namespace fila::journal {

// The format of everything in the data directory. A node refuses other formats.
inline constexpr uint32_t kFormatVersion = 2;

inline constexpr uint64_t kSectorBytes = 512;          // a disk writes a sector completely or not at all
inline constexpr uint64_t kAlignment = 64;             // of frames and their tables
inline constexpr uint64_t kSegmentHeaderBytes = 4096;  // the first frame starts here
inline constexpr uint64_t kSegmentBytesMin = 8192;
inline constexpr uint64_t kSegmentBytesMax = uint64_t{1} << 30;
inline constexpr uint32_t kSegmentIdMax = (1U << 28) - 1;
inline constexpr uint32_t kFrameRecordsMax = 4096;
inline constexpr uint64_t kFrameBytesMax = uint64_t{4} << 20;  // a larger record gets its own frame
inline constexpr uint64_t kTableHeadBytes = 32;
inline constexpr uint64_t kSlotBytes = 72;

constexpr uint64_t AlignUp(uint64_t bytes) { return (bytes + kAlignment - 1) / kAlignment * kAlignment; }

// Identifies a segment. It is part of every checksum, so that bytes from another place never look valid.
struct SegmentKey {
  uint32_t id = 0;
  Incarnation incarnation{0};
};

struct SegmentHeader {
  uint32_t format_version = kFormatVersion;
  SegmentKey key;
  uint32_t bytes = 0;  // size of the whole segment when it was created; it can grow
};

// Returns the first kSegmentHeaderBytes of a segment, with two copies of the header in different sectors.
std::string EncodeSegmentHeader(const SegmentHeader& header);

// Reads the first valid copy. Empty if neither is valid.
std::optional<SegmentHeader> DecodeSegmentHeader(std::string_view bytes);

enum class RecordType : uint8_t { kAppend = 1, kStage = 2, kAdopt = 3, kRepair = 4, kAdoptState = 5 };

// Everything about a record except its body.
struct Slot {
  RecordType type = RecordType::kAppend;
  EntryHeader header;        // the entry's; for an AdoptLog, see AdoptOf
  LogIndex commit = 0;       // the commit index that the writer knew
  Epoch stage;               // for a StageEntry
  uint32_t body_offset = 0;  // from the start of the frame

  bool IsEntry() const { return type != RecordType::kAdopt && type != RecordType::kAdoptState; }
};

// The slot holds all of an AdoptLog. It has no body that could be damaged.
Slot SlotOf(const AdoptLog& adopt);
AdoptLog AdoptOf(const Slot& slot);

struct Frame {
  uint64_t sequence = 0;      // starts at 1 and rises by one per frame, across segments
  uint64_t offset = 0;        // in the segment
  uint64_t length = 0;        // not stored; computed from the slots
  uint32_t zero_sectors = 0;  // CountZeroSectors of the complete frame
  std::vector<Slot> slots;
};

enum class TablePlace : uint8_t { kHead, kTail };

constexpr uint64_t TableBytes(uint64_t records) { return kTableHeadBytes + records * kSlotBytes; }
constexpr uint64_t TailTableOffset(uint64_t records, uint64_t body_bytes) {
  return AlignUp(TableBytes(records) + body_bytes);
}
constexpr uint64_t FrameBytes(uint64_t records, uint64_t body_bytes) {
  return AlignUp(TailTableOffset(records, body_bytes) + TableBytes(records));
}

// Writes both tables of `frame` and the padding to `into`, which has frame.length bytes and already contains the
// bodies.
void EncodeTables(const SegmentKey& key, const Frame& frame, char* into);

// Returns the size of the table that starts with these kTableHeadBytes. Empty if no table starts here. Does not check
// the checksum.
std::optional<uint64_t> TableBytesHere(std::string_view bytes, TablePlace place);

// Decodes the table at `offset` of the segment. Empty unless its checksum is valid for this segment and place.
std::optional<Frame> DecodeTable(const SegmentKey& key, std::string_view bytes, uint64_t offset, TablePlace place);

// Counts the sectors in which this frame has only zeros. Only bodies can cause them. The frame's bytes start at
// `offset` of its segment. Cheap, because for most sectors the first byte is enough.
uint32_t CountZeroSectors(std::string_view bytes, uint64_t offset);

// True if part of `frame` never reached the disk, which now has `bytes` in its place. Then zeros of the new segment are
// still there. A flipped bit doesn't look like that.
bool HasUnwrittenPart(const Frame& frame, std::string_view bytes);

bool IsAllZero(std::string_view bytes);

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_FORMAT_H_
