#include "tests/fuzz/journal_script.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>
#include <functional>

#include "common/base/invariant.h"
#include "server/common/consensus/crc32c.h"
#include "server/journal/frame_contents.h"
#include "server/journal/frame_writer.h"
#include "server/journal/metadata_file.h"
#include "tests/fuzz/target.h"

namespace fila::fuzz {
namespace {

using namespace journal;

constexpr size_t kStepBytes = 3;
constexpr size_t kStepsMax = 64;
constexpr size_t kBodyBytesMax = 1500;
constexpr Incarnation kIncarnation{7};
constexpr NodeId kNode{1};

// A number near `value`, or at the edge of a type.
uint64_t Changed(uint64_t value, size_t choice) {
  const std::array<uint64_t, 8> values = {value + 1, value - 1, value + 2, value - 2, 0, 1, UINT64_MAX - 1, UINT64_MAX};
  return values[choice % values.size()];
}

class Script {
 public:
  Script(Disk& disk, const std::string& directory)
      : disk_(disk),
        directory_(directory),
        writer_(disk, {.directory = directory, .segment_bytes = kSegmentBytesMin, .offset = kSegmentHeaderBytes},
                MakeSegment(disk, directory, {.id = 1, .incarnation = kIncarnation}, kSegmentBytesMin).value()) {}

  void Step(char letter, size_t number) {
    switch (letter) {
      case 'a':
        log_.push_back(NextEntry(End(), number));
        return Add(AppendEntry{.entry = log_.back(), .commit = base_.index});
      case 'r':
        if (!log_.empty()) Add(RepairEntry{log_[number % log_.size()]});
        return;
      case 's':
        return Stage(number);
      case 'o':
        return Adopt();
      case 'c':
        return AdoptState(number);
      case 'f':
        return ForgeField(number);
      case 'm':
        return ForgeBase(number);
      case 'x':
      case 'z':
      case 't':
        return Damage(letter, number);
      default:
        return EndFrame();
    }
  }

  WrittenJournal Finish() {
    EndFrame();
    for (const auto& [segment, change] : changes_) {
      std::string bytes = ReadFile(SegmentPath(directory_, segment));
      change(bytes);
      WriteFile(SegmentPath(directory_, segment), bytes);
    }
    written_.entries = log_.size();
    return written_;
  }

 private:
  LogEnd EndOf(const std::vector<Entry>& entries) const {
    return entries.empty() ? base_ : LogEnd{entries.back().header.index, entries.back().header.Hash()};
  }
  LogEnd End() const { return EndOf(log_); }
  void Add(Record record) { records_.push_back({.record = std::move(record)}); }

  Entry NextEntry(LogEnd after, size_t number) const {
    const char filling = number % 4 == 0 ? '\0' : 'w';  // zeros look like sectors that were never written
    return MakeEntry({.index = after.index + 1, .epoch = epoch_, .previous_hash = after.hash},
                     std::string(number % kBodyBytesMax, filling));
  }

  void Stage(size_t number) {
    if (next_log_.empty()) {
      ++epoch_.round;
      kept_ = number % (log_.size() + 1);
      next_log_.assign(log_.begin(), log_.begin() + static_cast<ptrdiff_t>(kept_));
    }
    next_log_.push_back(NextEntry(EndOf(next_log_), number));
    Add(StageEntry{.stage = epoch_, .entry = next_log_.back()});
  }

  void Adopt() {
    if (next_log_.empty()) return;
    const EntryHeader first = next_log_[kept_].header;
    log_ = std::exchange(next_log_, {});
    Add(AdoptLog{.epoch = epoch_,
                 .base = first.index - 1,
                 .base_hash = first.previous_hash,
                 .last_index = End().index,
                 .last_hash = End().hash});
  }

  void AdoptState(size_t number) {
    ++epoch_.round;
    base_ = {.index = End().index + number, .hash = number + 1};
    log_.clear();
    next_log_.clear();
    Add(AdoptLog{epoch_, base_.index, base_.hash, base_.index, base_.hash, base_.index, AdoptLog::Base::kState});
  }

  void EndFrame() {
    if (records_.empty()) return;
    FrameContents contents = ContentsOf(records_);
    table_bytes_ = TableBytes(records_.size());
    frame_ = writer_.MakeRoom(FrameBytes(records_.size(), contents.body_bytes)).value();
    FILA_INVARIANT(writer_.Write(std::move(contents.slots), contents.bodies).ok(), "the frame is written");
    records_.clear();
    written_.ends.push_back(End());
  }

  // Changes 4 or 8 bytes of the head table. The checksum is as docs/internals/journal.md describes it.
  void ForgeField(size_t number) {
    EndFrame();
    written_.forged = true;
    changes_.emplace_back(frame_.segment, [frame = frame_, size = table_bytes_, number](std::string& bytes) {
      if (frame.offset + size > bytes.size()) return;
      char* const table = &bytes[frame.offset];
      const size_t width = (number & 8) == 0 ? 8 : 4;
      char* const field = table + (number >> 4) % (size / width) * width;
      uint64_t value = 0;
      std::memcpy(&value, field, width);
      value = Changed(value, number);
      std::memcpy(field, &value, width);
      const std::array<uint64_t, 3> place = {ToInt(kIncarnation), frame.segment, frame.offset};
      const uint32_t crc =
          Crc32c({table + 8, size - 8}, Crc32c({reinterpret_cast<const char*>(place.data()), sizeof place}));
      std::memcpy(table + 4, &crc, sizeof crc);
    });
  }

  // The journal begins with the segment of the last frame, and with the log as it is now, or with a changed index.
  void ForgeBase(size_t number) {
    written_.forged = true;
    const JournalBase base{
        .first_segment = frame_.segment + static_cast<uint32_t>(number >> 4 & 1),
        .sequence = writer_.next_sequence() - (number >> 5 & 3),
        .log = {.last_index = (number & 8) == 0 ? End().index : Changed(End().index, number), .last_hash = End().hash}};
    auto metadata = MetadataFile::Open(disk_, directory_, MetadataFile::Access::kReadWrite);
    FILA_INVARIANT(metadata.ok() && metadata->StoreBase(base).ok(), "the metadata is written");
  }

  void Damage(char letter, size_t number) {
    EndFrame();
    if (letter == 'x') ++written_.flipped_bits;
    if (letter != 'x') written_.lost_bytes = true;
    changes_.emplace_back(frame_.segment, [letter, number](std::string& bytes) {
      if (bytes.empty()) return;
      const size_t at = number % bytes.size();
      const size_t sector = at - at % kSectorBytes;
      if (letter == 'x') bytes[at] = static_cast<char>(bytes[at] ^ 1 << (number >> 13));
      if (letter == 'z') std::fill_n(&bytes[sector], std::min<size_t>(kSectorBytes, bytes.size() - sector), '\0');
      if (letter == 't') bytes.resize(at);
    });
  }

  Disk& disk_;
  const std::string directory_;
  FrameWriter writer_;
  Epoch epoch_{.round = 1, .node = kNode};
  LogEnd base_;  // before log_
  std::vector<Entry> log_;
  std::vector<Entry> next_log_;  // the first kept_ entries of log_, and the staged ones
  size_t kept_ = 0;
  std::vector<PositionedRecord> records_;                                        // of the next frame
  FramePlace frame_ = writer_.end();                                             // the last one
  size_t table_bytes_ = TableBytes(1);                                           // of that frame
  std::vector<std::pair<uint32_t, std::function<void(std::string&)>>> changes_;  // of segments, in the end
  WrittenJournal written_{.ends = {LogEnd()}};
};

}  // namespace

WrittenJournal RunJournalScript(std::string_view script, Disk& disk, const std::string& directory) {
  std::filesystem::remove_all(directory);
  std::filesystem::create_directories(JournalFolder(directory));
  const Metadata metadata{.id = kNode, .incarnation = kIncarnation, .cluster_id = "fuzz"};
  FILA_INVARIANT(MetadataFile::Create(disk, directory, metadata).ok(), "the metadata is created");
  Script steps(disk, directory);
  for (script = script.substr(0, kStepsMax * kStepBytes); script.size() >= kStepBytes;
       script.remove_prefix(kStepBytes)) {
    steps.Step(script[0], size_t{static_cast<uint8_t>(script[1])} << 8 | static_cast<uint8_t>(script[2]));
  }
  return steps.Finish();
}

}  // namespace fila::fuzz
