#include "server/journal/segment_supply.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "server/journal/segment.h"

namespace fila::journal {
namespace {

// Preparing a segment can be stopped after each piece of this size, so the node can stop quickly.
constexpr uint64_t kPieceBytes = uint64_t{8} << 20;

// A frame's sync can wait behind one piece of a spare segment's zeros.
constexpr uint64_t kFillBytes = uint64_t{256} << 10;
// After each piece of work, the disk is left to the frames for this many times as long.
constexpr int kRestFactor = 3;
constexpr std::chrono::nanoseconds kRestMax = std::chrono::milliseconds(20);

// Returns how many bytes it has written.
absl::StatusOr<uint64_t> Allocate(Disk& disk, const File& file, SegmentKey key, uint64_t bytes,
                                  const std::atomic<bool>* abandoned) {
  const bool reserved = fallocate(file.fd(), 0, 0, static_cast<off_t>(bytes)) == 0;
  if (!reserved && errno != EOPNOTSUPP && errno != ENOSYS) return ErrnoStatus("allocate", file.path());
  absl::Status done = disk.Write(file, 0, EncodeSegmentHeader({.key = key, .bytes = static_cast<uint32_t>(bytes)}));
  const uint64_t filled = reserved ? kSegmentHeaderBytes : bytes;
  for (uint64_t at = kSegmentHeaderBytes; done.ok() && at < filled; at += kPieceBytes) {
    if (abandoned != nullptr && *abandoned) return absl::CancelledError("no longer needed");
    done = WriteZeros(disk, file, at, std::min(at + kPieceBytes, filled));
  }
  if (done.ok()) done = disk.Sync(file);
  if (!done.ok()) return done;
  return filled;
}

}  // namespace

absl::StatusOr<OpenSegment> MakeSegment(Disk& disk, const std::string& directory, SegmentKey key, uint64_t bytes,
                                        const std::atomic<bool>* abandoned) {
  const std::string path = SegmentPath(directory, key.id);
  const std::string unfinished = absl::StrCat(path, kUnfinishedSuffix);
  absl::StatusOr<File> file = File::Open(unfinished, O_RDWR | O_CREAT | O_TRUNC);
  if (!file.ok()) return file.status();
  const absl::StatusOr<uint64_t> filled = Allocate(disk, *file, key, bytes, abandoned);
  absl::Status done = filled.status();
  if (done.ok()) done = disk.Rename(unfinished, path);
  if (!done.ok()) {
    unlink(unfinished.c_str());
    return done;
  }
  done = disk.SyncDirectory(JournalFolder(directory));
  if (!done.ok()) return done;
  file->Renamed(path);
  return OpenSegment{.key = key, .file = *std::move(file), .bytes = bytes, .filled_bytes = *filled};
}

SegmentSupply::SegmentSupply(Disk& disk, std::string directory, Incarnation incarnation, uint64_t segment_bytes)
    : disk_(disk), directory_(std::move(directory)), incarnation_(incarnation), segment_bytes_(segment_bytes) {}

SegmentSupply::~SegmentSupply() { Stop(); }

void SegmentSupply::Offer(OpenSegment spare) {
  ready_ = std::move(spare);
  ready_->filled_bytes = kSegmentHeaderBytes;  // nothing says how far the last process got
  state_ = State::kReady;
}

void SegmentSupply::Start() { thread_ = std::thread(&SegmentSupply::Run, this); }

void SegmentSupply::Prepare(uint32_t id) {
  const std::lock_guard lock(mutex_);
  if (state_ != State::kIdle) return;
  wanted_ = id;
  state_ = State::kWanted;
  changed_.notify_all();
}

absl::StatusOr<OpenSegment> SegmentSupply::Take(uint32_t id, uint64_t frame_bytes) {
  std::unique_lock lock(mutex_);
  taking_ = true;
  changed_.wait(lock, [this] { return state_ != State::kMaking && state_ != State::kFilling; });
  taking_ = false;
  std::optional<OpenSegment> taken = std::exchange(ready_, std::nullopt);
  state_ = State::kIdle;
  lock.unlock();
  const uint64_t needed = kSegmentHeaderBytes + frame_bytes;
  if (!taken) {
    return MakeSegment(disk_, directory_, {.id = id, .incarnation = incarnation_}, std::max(segment_bytes_, needed));
  }
  FILA_INVARIANT(taken->key.id == id, "segments are taken in order");
  if (taken->bytes < needed) {
    const absl::Status grown = WriteZeros(disk_, taken->file, taken->bytes, needed);
    if (!grown.ok()) return grown;
    taken->bytes = needed;
  }
  return *std::move(taken);
}

void SegmentSupply::SetFilling(bool filling) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(filling_, filling) != filling) changed_.notify_all();
}

bool SegmentSupply::HasFilledSpare() {
  const std::lock_guard lock(mutex_);
  return state_ == State::kReady && ready_->filled_bytes == ready_->bytes;
}

void SegmentSupply::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
}

bool SegmentSupply::ShouldFill() const {
  return filling_ && !taking_ && state_ == State::kReady && ready_->filled_bytes < ready_->bytes;
}

void SegmentSupply::Run() {
  std::unique_lock lock(mutex_);
  const auto urgent = [this] { return stopping_ || state_ == State::kWanted; };
  while (true) {
    changed_.wait(lock, [&] { return urgent() || ShouldFill(); });
    if (stopping_) return;
    const auto began = std::chrono::steady_clock::now();
    if (state_ == State::kWanted) {
      Make(lock);
    } else {
      FillPiece(lock);
    }
    changed_.notify_all();
    changed_.wait_for(lock, std::min(kRestFactor * (std::chrono::steady_clock::now() - began), kRestMax), urgent);
  }
}

void SegmentSupply::Make(std::unique_lock<std::mutex>& lock) {
  state_ = State::kMaking;
  const SegmentKey key{.id = wanted_, .incarnation = incarnation_};
  lock.unlock();
  absl::StatusOr<OpenSegment> made = MakeSegment(disk_, directory_, key, segment_bytes_, &stopping_);
  lock.lock();
  if (made.ok()) ready_ = *std::move(made);
  state_ = ready_ ? State::kReady : State::kIdle;
}

void SegmentSupply::FillPiece(std::unique_lock<std::mutex>& lock) {
  state_ = State::kFilling;
  const uint64_t end = std::min((ready_->filled_bytes / kFillBytes + 1) * kFillBytes, ready_->bytes);
  lock.unlock();
  const absl::Status filled = WriteZeros(disk_, ready_->file, ready_->filled_bytes, end);
  lock.lock();
  ready_->filled_bytes = end;
  if (!filled.ok()) ready_.reset();  // no frame goes into a file whose sync has failed
  state_ = ready_ ? State::kReady : State::kIdle;
}

}  // namespace fila::journal
