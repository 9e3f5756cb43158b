// Converts a segment of format 1 to format 2. Every frame stays at its offset, and only two fields differ: the header
// gets the segment's size, and a table counts its frame's zero sectors where it had the frame's length.
//
// Whatever is not a frame is copied as it is. So the start finds the same torn end or damage as in the old segment.
#include <fcntl.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/common/consensus/crc32c.h"
#include "server/journal/format.h"
#include "server/journal/frame.h"
#include "server/journal/segment.h"
#include "server/migration/steps.h"

namespace fila::migration {
namespace {

static_assert(journal::kFormatVersion == 2, "this step uses today's code for frames; give it a copy of that code");

constexpr uint64_t kPieceBytes = uint64_t{1} << 20;

std::string ConvertFrame(const SegmentJob& job, const journal::SegmentKey& key, journal::Frame frame,
                         std::string_view old) {
  const bool intact = std::ranges::all_of(frame.slots, [old](const journal::Slot& slot) {
    return !slot.IsEntry() || Crc32c(old.substr(slot.body_offset, slot.header.size)) == slot.header.crc;
  });
  // With intact bodies, format 1 accepted a frame even without its tail, so the node may have confirmed its entries.
  // With a broken body, nothing tells lost sectors from zeros in a payload. Then only a single node cut the frame off,
  // as it has no peer to ask.
  frame.zero_sectors = job.metadata.members.size() == 1 ? 0 : journal::CountZeroSectors(old, frame.offset);
  const bool torn = !intact && journal::HasUnwrittenPart(frame, old);
  std::string bytes(old);
  journal::EncodeTables(key, frame, bytes.data());
  frame.zero_sectors = journal::CountZeroSectors(bytes, frame.offset);
  journal::EncodeTables(key, frame, bytes.data());
  if (torn) std::fill(bytes.end() - journal::kAlignment, bytes.end(), '\0');  // no complete frame ends like this
  return bytes;
}

// Converts the frame at `offset`. If there is none, clears *in_frames and returns the next bytes as they are.
absl::StatusOr<std::string> NextPiece(const SegmentJob& job, journal::SegmentReader& segment, uint64_t offset,
                                      bool* in_frames) {
  absl::StatusOr<std::optional<journal::Frame>> found = std::nullopt;
  if (*in_frames) found = journal::FindFrame(segment, offset);
  if (!found.ok()) return found.status();
  std::optional<journal::Frame> frame = *std::move(found);
  *in_frames = frame.has_value();
  const absl::StatusOr<std::string_view> old =
      segment.View(offset, frame ? frame->length : std::min(kPieceBytes, segment.file_bytes() - offset));
  if (!old.ok()) return old.status();
  if (segment.IsUnreadableFrom(0)) {
    return absl::DataLossError(absl::StrCat(segment.path(), ": the disk can't read all of it"));
  }
  return frame ? ConvertFrame(job, segment.key(), *std::move(frame), *old) : std::string(*old);
}

absl::StatusOr<std::string> ConvertHeader(journal::SegmentReader& segment) {
  const absl::StatusOr<std::string_view> old = segment.View(0, journal::kSegmentHeaderBytes);
  if (!old.ok()) return old.status();
  std::optional<journal::SegmentHeader> header = journal::DecodeSegmentHeader(*old);
  if (!header || header->format_version != 1) return std::string(*old);
  header->format_version = 2;
  header->bytes = static_cast<uint32_t>(segment.file_bytes());
  return journal::EncodeSegmentHeader(*header);
}

}  // namespace

absl::Status ConvertSegment1(journal::Disk& disk, const SegmentJob& job) {
  absl::StatusOr<journal::SegmentReader> segment =
      journal::SegmentReader::Open(disk, journal::SegmentPath(job.from, job.id),
                                   {.id = job.id, .incarnation = job.metadata.incarnation}, kPieceBytes);
  if (!segment.ok()) return segment.status();
  const absl::StatusOr<journal::File> file =
      journal::File::Open(journal::SegmentPath(job.to, job.id), O_WRONLY | O_CREAT | O_EXCL);
  if (!file.ok()) return file.status();
  absl::StatusOr<std::string> unwritten = ConvertHeader(*segment);
  if (!unwritten.ok()) return unwritten.status();
  bool in_frames = true;
  for (uint64_t written = 0; written < segment->file_bytes();) {
    while (unwritten->size() < kPieceBytes && written + unwritten->size() < segment->file_bytes()) {
      const absl::StatusOr<std::string> piece = NextPiece(job, *segment, written + unwritten->size(), &in_frames);
      if (!piece.ok()) return piece.status();
      unwritten->append(*piece);
    }
    if (absl::Status wrote = disk.Write(*file, written, *unwritten); !wrote.ok()) return wrote;
    written += unwritten->size();
    unwritten->clear();
  }
  return disk.Sync(*file);
}

}  // namespace fila::migration
