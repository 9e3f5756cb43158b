#include "server/queue/rows/task_tail.h"

#include <cstddef>
#include <cstdint>

#include "common/base/invariant.h"

namespace fila::queue {
namespace {

// These are stored, so none may get another meaning.
enum class TailTag : uint8_t {
  kRequest = 1,
  kFirstDelay = 2,
  kTakesLateAck = 3,
  kDiedIn = 4,
  kHeld = 5,
  kWebhookId = 6,
  kDisplaced = 7,
  kBroughtBack = 8,
  kNoRetry = 9,
  kCounted = 10,
  kAdvanced = 11,
  kResumes = 12,
  kQuickReturns = 13,
  kMember = 14,
  kListedIn = 15,
  kShared = 16,
  kEndsSet = 17,
  kWantedAlone = 18
};

constexpr size_t kTailSizeBytes = 2;

void ReadTailField(RowReader* reader, TaskRow* row) {
  switch (static_cast<TailTag>(reader->Byte())) {
    case TailTag::kRequest:
      row->request = reader->BigEndian32();
      return;
    case TailTag::kFirstDelay:
      row->first_delay_us = static_cast<int64_t>(reader->Varint());
      return;
    case TailTag::kTakesLateAck:
      row->takes_late_ack = true;
      return;
    case TailTag::kDiedIn:
      row->died_in = reader->Varint();
      return;
    case TailTag::kHeld:
      row->held = true;
      return;
    case TailTag::kBroughtBack:
      row->brought_back = true;
      return;
    case TailTag::kNoRetry:
      row->no_retry = true;
      return;
    case TailTag::kDisplaced:
      row->displaced = true;
      return;
    case TailTag::kCounted:
      row->counted = static_cast<Counted>(reader->Byte());
      return;
    case TailTag::kAdvanced:
      row->advanced = true;
      return;
    case TailTag::kResumes:
      row->resumes = true;
      return;
    case TailTag::kQuickReturns:
      row->quick_returns = reader->Byte();
      return;
    case TailTag::kMember:
      row->member = reader->Varint();
      return;
    case TailTag::kListedIn:
      row->listed_in = reader->Varint();
      return;
    case TailTag::kShared:
      row->shared = true;
      return;
    case TailTag::kWantedAlone:
      row->wanted_alone = true;
      return;
    case TailTag::kEndsSet:
      row->ends_set = true;
      return;
    case TailTag::kWebhookId:
      row->webhook_id = reader->String();
      return;
  }
  FILA_INVARIANT(false, "a task's row has an unknown field");
}

}  // namespace

bool HasTail(const TaskRow& row) {
  return row.request != 0 || row.first_delay_us != 0 || row.takes_late_ack || row.died_in != 0 || row.held ||
         row.displaced || row.brought_back || row.no_retry || !row.webhook_id.empty() || row.counted != Counted::kNot ||
         row.advanced || row.resumes || row.quick_returns != 0 || row.member != 0;
}

void AppendTail(const TaskRow& row, std::string* out) {
  const size_t begin = out->size();
  RowWriter writer(out);
  const auto field = [&writer](TailTag tag) -> RowWriter& {
    writer.Byte(static_cast<uint8_t>(tag));
    return writer;
  };
  if (row.request != 0) field(TailTag::kRequest).BigEndian32(row.request);
  if (row.first_delay_us != 0) field(TailTag::kFirstDelay).Varint(static_cast<uint64_t>(row.first_delay_us));
  if (row.takes_late_ack) field(TailTag::kTakesLateAck);
  if (row.died_in != 0) field(TailTag::kDiedIn).Varint(row.died_in);
  if (row.brought_back) field(TailTag::kBroughtBack);
  if (row.displaced) field(TailTag::kDisplaced);
  if (row.no_retry) field(TailTag::kNoRetry);
  if (row.held) field(TailTag::kHeld);
  if (!row.webhook_id.empty()) field(TailTag::kWebhookId).String(row.webhook_id);
  if (row.counted != Counted::kNot) field(TailTag::kCounted).Byte(static_cast<uint8_t>(row.counted));
  if (row.advanced) field(TailTag::kAdvanced);
  if (row.resumes) field(TailTag::kResumes);
  if (row.quick_returns != 0) field(TailTag::kQuickReturns).Byte(row.quick_returns);
  if (row.member != 0) field(TailTag::kMember).Varint(row.member);
  if (row.listed_in != 0) field(TailTag::kListedIn).Varint(row.listed_in);
  if (row.shared) field(TailTag::kShared);
  if (row.wanted_alone) field(TailTag::kWantedAlone);
  if (row.ends_set) field(TailTag::kEndsSet);
  const size_t size = out->size() - begin;
  writer.Byte(static_cast<uint8_t>(size >> 8));
  writer.Byte(static_cast<uint8_t>(size));
}

std::string_view TakeTail(std::string_view bytes, TaskRow* row) {
  if (!bytes.starts_with(kHasTail)) return bytes;
  bytes.remove_prefix(1);
  FILA_INVARIANT(bytes.size() >= kTailSizeBytes, "a task's row lacks the size of its tail");
  RowReader end(bytes.substr(bytes.size() - kTailSizeBytes));
  bytes.remove_suffix(kTailSizeBytes);
  const size_t high = end.Byte();
  const size_t size = high << 8 | end.Byte();
  FILA_INVARIANT(bytes.size() >= size, "a task's row is shorter than its tail");
  for (RowReader reader(bytes.substr(bytes.size() - size)); !reader.empty();) ReadTailField(&reader, row);
  return bytes.substr(0, bytes.size() - size);
}

}  // namespace fila::queue
