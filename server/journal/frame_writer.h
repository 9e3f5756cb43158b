// Appends frames to the journal, and switches to the next segment when one is full. For one thread.
#ifndef FILA_SERVER_JOURNAL_FRAME_WRITER_H_
#define FILA_SERVER_JOURNAL_FRAME_WRITER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/journal/disk.h"
#include "server/journal/format.h"
#include "server/journal/segment.h"
#include "server/journal/segment_supply.h"

namespace fila::journal {

class FrameWriter {
 public:
  struct Options {
    std::string directory;
    uint64_t segment_bytes = 0;
    uint64_t offset = 0;  // of the next frame, in the active segment
    uint64_t next_sequence = 1;
  };

  FrameWriter(Disk& disk, const Options& options, OpenSegment active);

  // Adds the segment after the active one, if the start found it. Call this before Start.
  void OfferSpare(OpenSegment spare) { supply_.Offer(std::move(spare)); }

  // Starts to prepare the next segment in the background.
  void Start();
  void Stop() { supply_.Stop(); }

  // Returns the place of the next frame. Switches to the next segment if the frame does not fit into this one, or if
  // frames have long been small and only the next one is filled with zeros.
  absl::StatusOr<FramePlace> MakeRoom(uint64_t frame_bytes);

  // Writes a frame with these records at that place, and fills in the slots' body offsets. Not durable until Sync.
  absl::Status Write(std::vector<Slot> slots, const std::vector<std::string_view>& bodies);

  absl::Status Sync() { return disk_.Sync(active_.file); }

  // The sequence number of the next frame.
  uint64_t next_sequence() const { return sequence_; }

  // The end of the last frame that was written.
  FramePlace end() const { return {.segment = active_.key.id, .offset = offset_}; }

 private:
  char* Buffer(uint64_t bytes);

  Disk& disk_;
  OpenSegment active_;
  uint64_t offset_;
  uint64_t sequence_;
  uint64_t usual_frame_bytes_ = 0;  // a moving average
  uint64_t small_frames_ = 0;       // since that average was last large
  SegmentSupply supply_;
  std::unique_ptr<char[]> buffer_;
  uint64_t buffer_bytes_ = 0;
};

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_FRAME_WRITER_H_
