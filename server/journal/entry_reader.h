// Reads log entries from the segments, in journal order. Each call of Journal::Read uses its own reader.
#ifndef FILA_SERVER_JOURNAL_ENTRY_READER_H_
#define FILA_SERVER_JOURNAL_ENTRY_READER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/cluster/ids.h"
#include "server/common/consensus/log_entry.h"
#include "server/journal/format.h"
#include "server/journal/segment.h"

namespace fila::journal {

class EntryReader {
 public:
  // Does not read from `end` on, because the journal is still writing there.
  EntryReader(Disk& disk, std::string directory, Incarnation incarnation, FramePlace end)
      : disk_(disk), directory_(std::move(directory)), incarnation_(incarnation), end_(end) {}

  // Moves to an entry record: `skip` entry records after the one at `place`. OUT_OF_RANGE: that is past the end.
  absl::Status Seek(const RecordPlace& place, uint64_t skip);

  // The header of the current entry record.
  const EntryHeader& header() const { return frame_.slots[slot_].header; }

  // Returns the current entry with its body. DATA_LOSS: the body is damaged.
  absl::StatusOr<Entry> Read();

  // Moves to the next entry record in journal order. DATA_LOSS: it can't be read. OUT_OF_RANGE: it is past the end.
  absl::Status Next();

 private:
  absl::Status LoadFrame(uint32_t segment, uint64_t offset);
  absl::Status SkipToEntry();
  absl::Status NextFrame();

  Disk& disk_;
  const std::string directory_;
  const Incarnation incarnation_;
  const FramePlace end_;
  std::optional<SegmentReader> segment_;
  Frame frame_;
  uint32_t slot_ = 0;
};

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_ENTRY_READER_H_
