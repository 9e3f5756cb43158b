// Decides which records share a frame, and what it contains. No I/O.
#ifndef FILA_SERVER_JOURNAL_FRAME_CONTENTS_H_
#define FILA_SERVER_JOURNAL_FRAME_CONTENTS_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/common/consensus/record.h"
#include "server/journal/format.h"

namespace fila::journal {

using Records = std::span<const PositionedRecord>;

// Returns how many of `records` go into the next frame: at least one, and as many as the limits of a frame allow, but
// none from the first WriteMetadata on. `records` must not start with a WriteMetadata.
size_t CountForFrame(Records records);

struct FrameContents {
  std::vector<Slot> slots;               // FrameWriter fills in body_offset
  std::vector<std::string_view> bodies;  // one per slot; valid as long as the records
  uint64_t body_bytes = 0;
};

// `records` must not contain a WriteMetadata.
FrameContents ContentsOf(Records records);

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_FRAME_CONTENTS_H_
