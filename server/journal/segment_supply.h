// Prepares the next segment in advance, on its own thread. Writing its zeros would cause a noticeable delay, and a full
// disk is noticed before the space is needed. Thread-safe.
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
};

// Creates a segment of `bytes`: writes and syncs header and zeros under a temporary name, then renames it. CANCELLED:
// `abandoned` became true in the meantime.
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

  void Stop();

 private:
  enum class State : uint8_t { kIdle, kWanted, kMaking, kReady };

  void Run();

  Disk& disk_;
  const std::string directory_;
  const Incarnation incarnation_;
  const uint64_t segment_bytes_;
  std::mutex mutex_;
  std::condition_variable changed_;
  State state_ = State::kIdle;
  uint32_t wanted_ = 0;
  std::optional<OpenSegment> ready_;
  std::atomic<bool> stopping_ = false;  // changed under the mutex
  std::thread thread_;
};

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_SEGMENT_SUPPLY_H_
