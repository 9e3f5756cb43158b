// Prepares the next segment in advance, on its own thread, so that a full disk is noticed before the space is needed.
//
// A new segment's space is only reserved. It reads as zeros, but each sync there must also update the file's metadata.
// Filling it with real zeros first spares that, at the price of writing every byte twice. That pays only for small
// frames, so the supply fills the spare segment only on request, in small pieces, and stops when it is taken.
//
// Thread-safe.
#ifndef FILA_SERVER_JOURNAL_SEGMENT_SUPPLY_H_
#define FILA_SERVER_JOURNAL_SEGMENT_SUPPLY_H_

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/journal/disk.h"
#include "server/journal/format.h"

namespace fila::journal {

// An open segment for writing frames.
struct OpenSegment {
  SegmentKey key;
  File file;
  uint64_t bytes = 0;
  uint64_t filled_bytes = 0;  // the rest may be only reserved
};

// Creates a segment of `bytes`: reserves and syncs it under a temporary name, then renames it. It is filled only
// where the file system can't reserve space. CANCELLED: `abandoned` became true in the meantime.
absl::StatusOr<OpenSegment> MakeSegment(Disk& disk, const std::string& directory, SegmentKey key, uint64_t bytes,
                                        const std::atomic<bool>* abandoned = nullptr);

class SegmentSupply {
 public:
  SegmentSupply(Disk& disk, std::string directory, Incarnation incarnation, uint64_t segment_bytes);
  ~SegmentSupply();

  // Adds an empty segment that the start found. Call this before Start.
  void Offer(OpenSegment spare);

  void Start();

  // Prepares segment `id` in the background, unless it is ready or in progress. Failures are ignored: the next call, or
  // Take, tries again with a new file.
  void Prepare(uint32_t id);

  // Returns segment `id` with room for a frame of `frame_bytes`. Waits if the segment is in preparation, and creates it
  // if there is none.
  absl::StatusOr<OpenSegment> Take(uint32_t id, uint64_t frame_bytes);

  // Whether to fill spare segments with zeros. At first, it does.
  void SetFilling(bool filling);
  bool HasFilledSpare();

  void Stop();

 private:
  enum class State : uint8_t { kIdle, kWanted, kMaking, kReady, kFilling };

  void Run();
  bool ShouldFill() const;
  // These release the lock while they use the disk.
  void Make(std::unique_lock<std::mutex>& lock);
  void FillPiece(std::unique_lock<std::mutex>& lock);

  Disk& disk_;
  const std::string directory_;
  const Incarnation incarnation_;
  const uint64_t segment_bytes_;
  std::mutex mutex_;
  std::condition_variable changed_;
  State state_ = State::kIdle;
  uint32_t wanted_ = 0;
  std::optional<OpenSegment> ready_;
  bool filling_ = true;
  bool taking_ = false;
  std::atomic<bool> stopping_ = false;  // changed under the mutex
  std::thread thread_;
};

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_SEGMENT_SUPPLY_H_
