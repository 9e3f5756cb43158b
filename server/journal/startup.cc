#include "server/journal/startup.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <span>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/journal/segment.h"

namespace fila::journal {
namespace {

namespace fs = std::filesystem;

constexpr char kStoppedName[] = "STOPPED";
// The last one with frames, the next one, and a spare one.
constexpr size_t kUnsyncedSegmentsMax = 3;
// The first segment is small, so that a new node is ready at once.
constexpr uint64_t kFirstSegmentBytes = uint64_t{8} << 20;

std::string StoppedPath(const std::string& directory) { return absl::StrCat(directory, "/", kStoppedName); }

absl::Status ForgetCachedPages(const std::string& directory, MetadataFile& metadata) {
  const absl::StatusOr<std::vector<uint32_t>> ids = ListSegments(directory);
  if (!ids.ok()) return ids.status();
  // A frame is written once the one before is synced. So only the newest segments can have any that are not.
  const size_t first = ids->size() - std::min(ids->size(), kUnsyncedSegmentsMax);
  for (const uint32_t id : std::span(*ids).subspan(first)) {
    const absl::StatusOr<File> file = File::Open(SegmentPath(directory, id), O_RDONLY);
    if (!file.ok()) return file.status();
    file->DropCache();
  }
  return metadata.Reread();
}

absl::Status SyncSegments(Disk& disk, const std::string& directory, const Recovery& recovery) {
  for (const uint32_t id : recovery.segments) {
    const absl::StatusOr<File> file = File::Open(SegmentPath(directory, id), O_RDWR);
    if (!file.ok()) return file.status();
    for (const Cut& cut : recovery.cuts) {
      if (cut.segment != id) continue;
      const absl::Status zeroed = WriteZeros(disk, *file, cut.begin, cut.end);
      if (!zeroed.ok()) return zeroed;
    }
    const absl::Status synced = disk.Sync(*file);
    if (!synced.ok()) return synced;
  }
  return absl::OkStatus();
}

absl::StatusOr<OpenSegment> ReopenSegment(const std::string& directory, SegmentKey key) {
  absl::StatusOr<File> file = File::Open(SegmentPath(directory, key.id), O_RDWR);
  if (!file.ok()) return file.status();
  const absl::StatusOr<uint64_t> bytes = file->Size();
  if (!bytes.ok()) return bytes.status();
  return OpenSegment{.key = key, .file = *std::move(file), .bytes = *bytes, .filled_bytes = *bytes};
}

}  // namespace

void MarkStopped(const std::string& directory) {
  // Needs no sync: if the power fails, the kernel's cache is gone, with or without this file.
  File::Open(StoppedPath(directory), O_WRONLY | O_CREAT).IgnoreError();
}

absl::StatusOr<Recovery> ReadLog(Disk& disk, const JournalOptions& options, MetadataFile& file) {
  if (std::error_code unknown; !fs::exists(StoppedPath(options.directory), unknown)) {
    const absl::Status forgotten = ForgetCachedPages(options.directory, file);
    if (!forgotten.ok()) return forgotten;
  }
  const Metadata& metadata = file.metadata();
  RecoveryOptions how{.directory = options.directory,
                      .incarnation = metadata.JournalIncarnation(),
                      .base = file.base(),
                      .identities_from = std::max<LogIndex>(options.identities_from, 1)};
  absl::StatusOr<Recovery> recovery = Recover(disk, how);
  if (recovery.ok() && recovery->map.last_index() + 1 < how.identities_from) {
    how.identities_from = 1;
    recovery = Recover(disk, how);
  }
  if (!recovery.ok()) return recovery.status();
  // All entries that are not in the task state must be in the journal.
  if (recovery->map.first_index() > options.state_index + 1) {
    return absl::DataLossError(absl::StrCat(SegmentPath(options.directory, how.base.first_segment),
                                            " offset 0: the journal begins with entry ", recovery->map.first_index(),
                                            ", but the state ends at ", options.state_index));
  }
  const bool fresh = metadata.cluster_id.empty() && metadata.promised == Epoch{};
  if (recovery->segments.empty() && !fresh) {
    return absl::DataLossError(
        absl::StrCat(SegmentPath(options.directory, how.base.first_segment), " offset 0: the journal is missing"));
  }
  return recovery;
}

absl::Status MakeDurable(Disk& disk, const std::string& directory, const Recovery& recovery, MetadataFile& metadata) {
  const std::string folder = JournalFolder(directory);
  std::error_code error;
  fs::remove(StoppedPath(directory), error);
  if (error) return absl::ErrnoToStatus(error.value(), absl::StrCat("remove ", StoppedPath(directory)));
  fs::create_directory(folder, error);
  if (error) return absl::ErrnoToStatus(error.value(), absl::StrCat("create ", folder));
  for (const auto& item : fs::directory_iterator(folder, error)) {
    if (absl::EndsWith(item.path().string(), kUnfinishedSuffix)) fs::remove(item.path(), error);
  }
  absl::Status done;
  for (const uint32_t id : recovery.leftovers) {
    if (done.ok()) done = disk.Remove(SegmentPath(directory, id));
  }
  if (done.ok() && !recovery.cuts.empty()) {
    // Rule 14: if what is cut off was synced after all, the node must not take its disk for an older copy.
    Metadata counted = metadata.metadata();
    ++counted.cuts;
    done = metadata.Store(counted);
  }
  if (done.ok()) done = SyncSegments(disk, directory, recovery);
  if (done.ok()) done = metadata.Settle();
  if (done.ok()) done = disk.SyncDirectory(folder);
  if (done.ok()) done = disk.SyncDirectory(directory);
  return done;
}

absl::StatusOr<std::unique_ptr<FrameWriter>> OpenWriter(Disk& disk, const JournalOptions& options,
                                                        Incarnation incarnation, const Recovery& recovery) {
  FrameWriter::Options where{.directory = options.directory,
                             .segment_bytes = options.segment_bytes,
                             .offset = recovery.tail_offset,
                             .next_sequence = recovery.next_sequence};
  const uint32_t tail = recovery.tail_segment;
  if (tail == 0) {
    where.offset = kSegmentHeaderBytes;
    absl::StatusOr<OpenSegment> first = MakeSegment(disk, options.directory, {.id = 1, .incarnation = incarnation},
                                                    std::min(kFirstSegmentBytes, options.segment_bytes));
    if (!first.ok()) return first.status();
    const absl::Status filled = WriteZeros(disk, first->file, first->filled_bytes, first->bytes);
    if (!filled.ok()) return filled;
    first->filled_bytes = first->bytes;
    return std::make_unique<FrameWriter>(disk, where, *std::move(first));
  }
  absl::StatusOr<OpenSegment> active = ReopenSegment(options.directory, {.id = tail, .incarnation = incarnation});
  if (!active.ok()) return active.status();
  auto writer = std::make_unique<FrameWriter>(disk, where, *std::move(active));
  if (recovery.segments.back() > tail) {
    absl::StatusOr<OpenSegment> spare = ReopenSegment(options.directory, {.id = tail + 1, .incarnation = incarnation});
    if (!spare.ok()) return spare.status();
    writer->OfferSpare(*std::move(spare));
  }
  return writer;
}

}  // namespace fila::journal
