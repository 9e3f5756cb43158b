#include "server/journal/frame_contents.h"

#include <variant>

#include "common/base/invariant.h"

namespace fila::journal {
namespace {

uint64_t BodyBytes(const Record& record) {
  if (const auto* append = std::get_if<AppendEntry>(&record)) return append->entry.header.size;
  if (const auto* stage = std::get_if<StageEntry>(&record)) return stage->entry.header.size;
  if (const auto* repair = std::get_if<RepairEntry>(&record)) return repair->entry.header.size;
  return 0;
}

}  // namespace

size_t CountForFrame(Records records) {
  size_t count = 0;
  uint64_t body_bytes = 0;
  while (count < records.size() && count < kFrameRecordsMax &&
         !std::holds_alternative<WriteMetadata>(records[count].record)) {
    body_bytes += BodyBytes(records[count].record);
    if (count > 0 && FrameBytes(count + 1, body_bytes) > kFrameBytesMax) break;
    ++count;
  }
  return count;
}

FrameContents ContentsOf(Records records) {
  FrameContents contents;
  contents.slots.reserve(records.size());
  contents.bodies.reserve(records.size());
  const auto add_entry = [&](RecordType type, const Entry& entry, LogIndex commit, Epoch stage) {
    FILA_INVARIANT(entry.body != nullptr, "an entry has a body");
    contents.slots.push_back(
        {.type = type, .header = entry.header, .commit = commit, .stage = stage, .body_offset = 0});
    contents.bodies.push_back(*entry.body);
    contents.body_bytes += entry.body->size();
  };
  for (const PositionedRecord& positioned : records) {
    const Record& record = positioned.record;
    if (const auto* append = std::get_if<AppendEntry>(&record)) {
      add_entry(RecordType::kAppend, append->entry, append->commit, {});
    } else if (const auto* stage = std::get_if<StageEntry>(&record)) {
      add_entry(RecordType::kStage, stage->entry, 0, stage->stage);
    } else if (const auto* repair = std::get_if<RepairEntry>(&record)) {
      add_entry(RecordType::kRepair, repair->entry, 0, {});
    } else {
      contents.slots.push_back(SlotOf(std::get<AdoptLog>(record)));
      contents.bodies.emplace_back();
    }
  }
  return contents;
}

}  // namespace fila::journal
