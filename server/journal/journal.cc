#include "server/journal/journal.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "server/journal/entry_reader.h"
#include "server/journal/frame_contents.h"
#include "server/journal/frame_writer.h"
#include "server/journal/metadata_file.h"
#include "server/journal/recovery.h"
#include "server/journal/startup.h"

namespace fila::journal {
namespace {

namespace fs = std::filesystem;

class JournalImpl final : public Journal {
 public:
  // `writer` is null if the journal is opened for inspection.
  JournalImpl(const JournalOptions& options, MetadataFile metadata, Recovery recovery,
              std::unique_ptr<FrameWriter> writer)
      : options_(options),
        incarnation_(metadata.metadata().JournalIncarnation()),
        disk_(options.disk != nullptr ? *options.disk : Disk::Real()),
        metadata_(std::move(metadata)),
        writer_(std::move(writer)),
        starts_(std::move(recovery.starts)),
        map_(std::move(recovery.map)),
        end_(writer_ != nullptr ? writer_->end()
                                : FramePlace{.segment = recovery.tail_segment, .offset = recovery.tail_offset}) {
    if (starts_.empty()) starts_[1] = {};  // a new journal
  }
  ~JournalImpl() override { Stop(); }

  void Start(JournalEvents events) override;
  void Append(std::vector<PositionedRecord> records) override;
  void Release(LogIndex from, LogIndex wanted_from) override;
  void SetRetention(Retention retention) override {
    const std::lock_guard lock(mutex_);
    release_.retention = retention;
    woken_.notify_one();
  }
  LogIndex first_index() override {
    const std::lock_guard lock(mutex_);
    return map_.first_index();
  }
  absl::StatusOr<std::vector<Entry>> Read(LogIndex from, LogIndex to, uint64_t bytes_max) override;
  void Stop() override;

 private:
  // These run on the journal's thread.
  void Run();
  absl::Status WriteAll(Records records);
  absl::Status WriteGroup(Records group);
  absl::Status Sync(size_t records);
  void UpdateMap(const std::vector<Slot>& slots, FramePlace place);
  struct Released {
    LogIndex from = 0;         // entries below this index can be removed...
    LogIndex wanted_from = 0;  // ...but peers may want those from here on
    Retention retention = Retention::kFull;
    friend bool operator==(const Released&, const Released&) = default;
  };
  // Removes the segments that are no longer needed.
  absl::Status RemoveReleased(const Released& released);
  // Returns the first segment to keep. Entries from released.from on stay, and those that peers may want as far as
  // retain_bytes allows.
  uint32_t FirstToKeep(const Released& released);
  void Fail(const absl::Status& failure);

  struct Step {
    EntryChain::Place place;
    FramePlace end;
  };
  // Returns where to read entry `index`; empty if it is absent or damaged. After a failure, returns that status.
  absl::StatusOr<std::optional<Step>> Find(LogIndex index);

  const JournalOptions options_;
  const Incarnation incarnation_;
  Disk& disk_;
  JournalEvents events_;
  MetadataFile metadata_;  // used on the thread, like the next three
  const std::unique_ptr<FrameWriter> writer_;
  std::vector<PositionedRecord> batch_;
  std::map<uint32_t, SegmentStart> starts_;  // of all segments up to the active one
  std::thread thread_;

  std::mutex mutex_;
  std::condition_variable woken_;
  std::vector<PositionedRecord> pending_;
  Released release_;
  Released released_;  // the last release that the thread handled
  bool stopping_ = false;
  absl::Status failure_;
  LogMap map_;      // includes records that are not written yet
  FramePlace end_;  // the end of what is written
};

void JournalImpl::Start(JournalEvents events) {
  FILA_INVARIANT(writer_ != nullptr, "a journal opened for inspection is read-only");
  FILA_INVARIANT(!thread_.joinable(), "a journal is started once");
  events_ = std::move(events);
  writer_->Start();
  thread_ = std::thread(&JournalImpl::Run, this);
}

void JournalImpl::Append(std::vector<PositionedRecord> records) {
  FILA_INVARIANT(writer_ != nullptr, "a journal opened for inspection is read-only");
  if (records.empty()) return;
  std::unique_lock lock(mutex_);
  if (!failure_.ok()) return;  // `failed` was called, and nothing is written after that
  FILA_INVARIANT(!stopping_, "nothing is appended after Stop");
  const bool idle = pending_.empty();
  if (idle) {
    pending_.swap(records);
    lock.unlock();  // or the thread would wake up only to wait for the lock
    woken_.notify_one();
    return;
  }
  pending_.insert(pending_.end(), std::make_move_iterator(records.begin()), std::make_move_iterator(records.end()));
}

void JournalImpl::Release(LogIndex from, LogIndex wanted_from) {
  const std::lock_guard lock(mutex_);
  release_.from = std::max(from, release_.from);
  release_.wanted_from = wanted_from;
  if (release_ == released_) return;
  woken_.notify_one();
}

void JournalImpl::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    woken_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
  if (writer_ == nullptr) return;
  writer_->Stop();
  const std::lock_guard lock(mutex_);
  if (failure_.ok()) MarkStopped(options_.directory);
}

void JournalImpl::Run() {
  while (true) {
    std::optional<Released> release;
    {
      std::unique_lock lock(mutex_);
      woken_.wait(lock, [this] { return stopping_ || !pending_.empty() || release_ != released_; });
      if (pending_.empty() && stopping_) return;
      batch_.clear();
      batch_.swap(pending_);
      if (release_ != released_) release = released_ = release_;
    }
    absl::Status done = WriteAll(batch_);
    if (done.ok() && release) done = RemoveReleased(*release);
    if (!done.ok()) return Fail(done);
  }
}

absl::Status JournalImpl::WriteAll(Records records) {
  while (!records.empty()) {
    size_t count = 0;
    absl::Status done;
    if (std::holds_alternative<WriteMetadata>(records.front().record)) {
      // All earlier records are synced. If several follow each other, only the last one matters.
      while (count < records.size() && std::holds_alternative<WriteMetadata>(records[count].record)) ++count;
      const PositionedRecord& newest = records[count - 1];
      done = metadata_.Store(std::get<WriteMetadata>(newest.record).metadata, [&] { events_.synced(newest.position); });
    } else {
      count = CountForFrame(records);
      done = WriteGroup(records.first(count));
      if (done.ok()) events_.synced(records[count - 1].position);
    }
    if (!done.ok()) return done;
    records = records.subspan(count);
  }
  return absl::OkStatus();
}

absl::Status JournalImpl::WriteGroup(Records group) {
  FrameContents contents = ContentsOf(group);
  const absl::StatusOr<FramePlace> place = writer_->MakeRoom(FrameBytes(group.size(), contents.body_bytes));
  if (!place.ok()) return place.status();
  UpdateMap(contents.slots, *place);
  absl::Status done = writer_->Write(std::move(contents.slots), contents.bodies);
  if (!done.ok()) return done;
  {
    const std::lock_guard lock(mutex_);
    end_ = writer_->end();
  }
  return Sync(group.size());
}

absl::Status JournalImpl::Sync(size_t records) {
  const auto start = std::chrono::steady_clock::now();
  absl::Status synced = writer_->Sync();
  if (events_.measured) {
    const auto taken = std::chrono::steady_clock::now() - start;
    events_.measured({.records = records, .duration = absl::FromChrono(taken)});
  }
  return synced;
}

uint32_t JournalImpl::FirstToKeep(const Released& released) {
  const uint32_t active = writer_->end().segment;
  std::optional<Location> needed_at, wanted_at;
  {
    const std::lock_guard lock(mutex_);
    needed_at = map_.LowestLocation(released.from);
    wanted_at = map_.LowestLocation(std::min(released.wanted_from, released.from));
  }
  const uint32_t needed = needed_at ? UnpackPlace(*needed_at).segment : active;
  const uint32_t wanted = wanted_at ? UnpackPlace(*wanted_at).segment : active;
  const uint64_t retained = released.retention == Retention::kShort
                                ? std::min(options_.retain_bytes, 2 * options_.segment_bytes)
                                : options_.retain_bytes;
  uint64_t bytes = 0;  // size of the segments from `first` on
  uint32_t first = active + 1;
  while (first > starts_.begin()->first && (first > needed || (first > wanted && bytes < retained))) {
    --first;
    std::error_code error;
    const uint64_t size = fs::file_size(SegmentPath(options_.directory, first), error);
    if (!error) bytes += size;
  }
  return first;
}

// Updates the metadata before removing segments. After a crash in between, the next start removes the rest.
absl::Status JournalImpl::RemoveReleased(const Released& released) {
  const uint32_t first = FirstToKeep(released);
  if (first <= starts_.begin()->first) return absl::OkStatus();
  const SegmentStart& start = starts_.at(first);
  absl::Status done = metadata_.StoreBase({.first_segment = first, .sequence = start.sequence, .log = start.log});
  if (!done.ok()) return done;
  {
    const std::lock_guard lock(mutex_);
    map_.DropBelow(PackPlace({.segment = first, .offset = 0, .slot = 0}));
  }
  for (uint32_t id = starts_.begin()->first; done.ok() && id < first; ++id) {
    done = disk_.Remove(SegmentPath(options_.directory, id));
  }
  starts_.erase(starts_.begin(), starts_.lower_bound(first));
  return done;
}

// Call this before writing the records. It fails on records that a restart couldn't interpret, so they never reach the
// disk. Readers stop at end_ in the meantime.
void JournalImpl::UpdateMap(const std::vector<Slot>& slots, FramePlace place) {
  const std::lock_guard lock(mutex_);
  if (!starts_.contains(place.segment)) {
    starts_[place.segment] = {.sequence = writer_->next_sequence(), .log = map_.Base()};
    map_.BeginSegment();
  }
  for (uint32_t i = 0; i < slots.size(); ++i) {
    const absl::Status fed = AddSlot(slots[i], PackPlace({.segment = place.segment, .offset = place.offset, .slot = i}),
                                     Bytes::kIntact, map_);
    FILA_INVARIANT(fed.ok(), absl::StrCat("records are consistent: ", fed.message()));
  }
}

void JournalImpl::Fail(const absl::Status& failure) {
  {
    const std::lock_guard lock(mutex_);
    failure_ = failure;
    pending_.clear();
  }
  events_.failed(failure);
}

absl::StatusOr<std::optional<JournalImpl::Step>> JournalImpl::Find(LogIndex index) {
  const std::lock_guard lock(mutex_);
  if (!failure_.ok()) return failure_;
  const std::optional<EntryChain::Place> place = map_.Find(index);
  if (!place) return std::nullopt;
  return Step{.place = *place, .end = end_};
}

absl::StatusOr<std::vector<Entry>> JournalImpl::Read(LogIndex from, LogIndex to, uint64_t bytes_max) {
  std::vector<Entry> entries;
  std::optional<EntryReader> reader;
  uint64_t bytes = 0;
  for (LogIndex next = from; next <= to;) {
    const absl::StatusOr<std::optional<Step>> step = Find(next);
    if (!step.ok()) return step.status();
    if (!step->has_value()) return entries;
    if (!reader) reader.emplace(disk_, options_.directory, incarnation_, (*step)->end);
    absl::Status at = reader->Seek(UnpackPlace((*step)->place.location), (*step)->place.skip);
    for (const LogIndex last = std::min((*step)->place.through, to); at.ok() && next <= last;) {
      // The log may have changed since this call started. Return only entries of one history.
      const EntryHeader& header = reader->header();
      const bool follows = entries.empty() || header.previous_hash == entries.back().header.Hash();
      if (header.index != next || !follows) return entries;
      if (!entries.empty() && bytes + header.size > bytes_max) return entries;
      absl::StatusOr<Entry> entry = reader->Read();
      at = entry.status();
      if (!entry.ok()) break;
      bytes += entry->header.size;
      entries.push_back(*std::move(entry));
      if (++next <= last) at = reader->Next();
    }
    if (absl::IsOutOfRange(at)) return entries;            // not written yet
    if (!at.ok() && next < first_index()) return entries;  // removed in the meantime
    if (!at.ok()) return entries.empty() ? absl::StatusOr<std::vector<Entry>>(at) : std::move(entries);
  }
  return entries;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Journal>> Journal::Open(const JournalOptions& options, RecoveredLog* recovered) {
  if (options.segment_bytes < kSegmentBytesMin || options.segment_bytes > kSegmentBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("segment_bytes must be between ", kSegmentBytesMin, " and ", kSegmentBytesMax));
  }
  Disk& disk = options.disk != nullptr ? *options.disk : Disk::Real();
  absl::StatusOr<MetadataFile> metadata = MetadataFile::Open(
      disk, options.directory, options.read_only ? MetadataFile::Access::kReadOnly : MetadataFile::Access::kReadWrite);
  if (!metadata.ok()) return metadata.status();
  absl::StatusOr<Recovery> recovery = ReadLog(disk, options, *metadata);
  if (!recovery.ok()) return recovery.status();
  recovery->map.Describe(recovered);
  recovered->metadata = metadata->metadata();
  // ADOPT also promises its epoch (rule 8), but does not update the metadata.
  recovered->metadata.promised = std::max(recovered->metadata.promised, recovered->accepted);
  if (options.accept) {
    const absl::Status accepted = options.accept(*recovered);
    if (!accepted.ok()) return accepted;
  }
  recovery->map.ForgetIdentities();
  std::unique_ptr<FrameWriter> writer;
  if (!options.read_only) {
    const absl::Status durable = MakeDurable(disk, options.directory, *recovery, *metadata);
    if (!durable.ok()) return durable;
    recovered->metadata.cuts = metadata->metadata().cuts;
    absl::StatusOr<std::unique_ptr<FrameWriter>> opened =
        OpenWriter(disk, options, metadata->metadata().JournalIncarnation(), *recovery);
    if (!opened.ok()) return opened.status();
    writer = *std::move(opened);
  }
  return std::make_unique<JournalImpl>(options, *std::move(metadata), *std::move(recovery), std::move(writer));
}

}  // namespace fila::journal
