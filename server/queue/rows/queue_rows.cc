// The values of the rows of queues and lanes (rows.h).
#include <algorithm>

#include "server/queue/rows/rows.h"

namespace fila::queue {
namespace {

// A lane's row ends with its group, so its suspects share a number with its priority.
constexpr int kPriorityBits = 4;
// Added to the `lanes` of a lane that has fields of format 8.
constexpr uint64_t kWithRotation = uint64_t{1} << 32;
// Added to the number of a queue that has retries. Their counts follow it.
constexpr uint64_t kWithRetries = uint64_t{1} << 32;
// The same for tasks that resume.
constexpr uint64_t kWithResuming = uint64_t{1} << 33;
constexpr uint64_t kHadQuotas = uint64_t{1} << 34;
constexpr uint64_t kHadMembers = uint64_t{1} << 35;
constexpr int kPassesShift = 36;
// Added to the `lanes` of a lane that has a streak or failed tasks.
constexpr uint64_t kWithCounts = uint64_t{1} << 33;

void WriteRotation(const RotationRow& rotation, RowWriter* writer) {
  writer->Varint(rotation.tasks << 1 | (rotation.rests ? 1U : 0U));
  if (rotation.tasks != 0) writer->Varint(rotation.from);
}

RotationRow ReadRotationRow(RowReader* reader) {
  const uint64_t shared = reader->Varint();
  return {.tasks = shared >> 1, .from = shared > 1 ? reader->Varint() : kNoSequence, .rests = (shared & 1U) != 0};
}

// Those of format 8 follow all others.
bool HasFormat8Fields(const QueueRow& row) {
  return !row.rotation.empty() || row.free_from.has_value() || row.expiry_review.has_value();
}

void WriteFormat8Fields(const QueueRow& row, RowWriter* writer) {
  WriteRotation(row.rotation, writer);
  writer->String(row.free_from.value_or(""));
  if (!row.expiry_review.has_value()) return;
  writer->Varint(row.expiry_review->from);
  writer->Varint(row.expiry_review->to);
  for (const std::optional<int64_t>& span_us : {row.expiry_review->ttl_us, row.expiry_review->retention_us}) {
    writer->Varint(span_us.has_value() ? static_cast<uint64_t>(*span_us) + 1 : 0);
  }
}

void ReadFormat8Fields(RowReader* reader, QueueRow* row) {
  row->rotation = ReadRotationRow(reader);
  if (const std::string_view key = reader->String(); !key.empty()) row->free_from = std::string(key);
  if (reader->empty()) return;
  ExpiryReviewRow review;
  review.from = reader->Varint();
  review.to = reader->Varint();
  for (std::optional<int64_t>* span_us : {&review.ttl_us, &review.retention_us}) {
    if (const uint64_t stored = reader->Varint(); stored != 0) *span_us = static_cast<int64_t>(stored - 1);
  }
  row->expiry_review = review;
}

bool HasGrowth(const QueueRow& row) { return row.growth != 0 || row.held_us != 0; }

// The fields of format 6 and later come last, and only if one is set.
bool HasNewerFields(const QueueRow& row) {
  return row.added != 0 || row.suspects != 0 || row.silence_us != 0 || row.others_next || row.wake_before != 0 ||
         row.wake_up_us != 0 || row.groups != 0 || row.had_keys || HasFormat8Fields(row) || row.history.used() ||
         HasGrowth(row);
}

void WriteHistory(const HistoryRow& history, RowWriter* writer) {
  for (const uint64_t number :
       {history.newest, history.oldest, history.tasks, history.bytes, history.apart_bytes, history.places_from,
        static_cast<uint64_t>(history.oldest_us), static_cast<uint64_t>(history.wake_up_us)}) {
    writer->Varint(number);
  }
}

HistoryRow ReadHistoryRow(RowReader* reader) {
  return {.newest = reader->Varint(),
          .oldest = reader->Varint(),
          .tasks = reader->Varint(),
          .bytes = reader->Varint(),
          .apart_bytes = reader->Varint(),
          .places_from = reader->Varint(),
          .oldest_us = static_cast<int64_t>(reader->Varint()),
          .wake_up_us = static_cast<int64_t>(reader->Varint())};
}

}  // namespace

void Encode(const QueueRow& row, std::string* out) {
  RowWriter writer(out);
  writer.Varint(row.number | (row.retries.tasks != 0 ? kWithRetries : 0) | (row.resuming != 0 ? kWithResuming : 0) |
                (row.had_quotas ? kHadQuotas : 0) | (row.had_members ? kHadMembers : 0) |
                uint64_t{row.passes} << kPassesShift);
  if (row.resuming != 0) writer.Varint(row.resuming);
  if (row.retries.tasks != 0) {
    writer.Varint(row.retries.tasks);
    writer.Varint(row.retries.delayed);
    writer.Varint(row.retries.successes);
  }
  writer.Varint(row.ready);
  writer.Varint(row.leased);
  writer.Varint(row.delayed);
  writer.Varint(row.head);
  writer.Varint(row.returned);
  writer.Varint(row.returned == 0 ? 0 : row.returned_from);
  writer.Varint(row.dead);
  writer.Varint(row.dead == 0 ? 0 : row.dead_from);
  writer.Varint(row.oldest);
  writer.Varint(row.removed_below);
  writer.Varint(row.bytes);
  const bool newer = HasNewerFields(row);
  if (row.removed_us == 0 && row.refusals_until_us == 0 && row.lanes == 0 && row.credit_us == 0 && !newer) return;
  writer.Varint(static_cast<uint64_t>(row.removed_us));
  writer.Varint(static_cast<uint64_t>(row.refusals_until_us));
  writer.Varint(row.lanes);
  writer.Varint(row.laned);
  writer.Varint(row.turn);
  writer.Varint(row.next_turn);
  writer.Varint(row.credit);
  writer.Varint(static_cast<uint64_t>(row.credit_us));
  if (!newer) return;
  writer.Varint(row.suspects);
  writer.Varint(static_cast<uint64_t>(row.silence_us));
  writer.Byte(static_cast<uint8_t>((row.others_next ? 1U : 0U) | (row.freed_worker.has_value() ? 2U : 0U) |
                                   (row.wake_up_us != 0 ? 4U : 0U) | (row.groups != 0 ? 8U : 0U) |
                                   (row.review_from.has_value() ? 0x10U : 0U) | (row.had_keys ? 0x20U : 0U) |
                                   (row.history.used() ? 0x40U : 0U) | (HasGrowth(row) ? 0x80U : 0U)));
  if (row.freed_worker.has_value()) writer.String(*row.freed_worker);
  if (row.wake_up_us != 0) writer.Varint(static_cast<uint64_t>(row.wake_up_us));
  if (row.groups != 0) writer.Varint(row.groups);
  if (row.review_from.has_value()) writer.String(*row.review_from);
  if (row.history.used()) WriteHistory(row.history, &writer);
  if (HasGrowth(row)) {
    writer.Varint(row.growth);
    writer.Varint(static_cast<uint64_t>(row.held_us));
  }
  const bool searched = !row.suspect_search.from.empty() || HasFormat8Fields(row);
  if (row.added != 0 || row.wake_before != 0 || searched) writer.Varint(row.added);
  if (row.wake_before != 0 || searched) writer.Varint(row.wake_before);
  if (!searched) return;
  writer.String(row.suspect_search.from);
  writer.Varint(row.suspect_search.blocked);
  if (HasFormat8Fields(row)) WriteFormat8Fields(row, &writer);
}

QueueRow DecodeQueue(std::string_view bytes) {
  RowReader reader(bytes);
  QueueRow row;
  const uint64_t number = reader.Varint();
  row.number = static_cast<uint32_t>(number);
  row.passes = static_cast<uint32_t>(number >> kPassesShift);
  row.had_quotas = (number & kHadQuotas) != 0;
  row.had_members = (number & kHadMembers) != 0;
  if ((number & kWithResuming) != 0) row.resuming = reader.Varint();
  if ((number & kWithRetries) != 0) {
    row.retries = {.tasks = reader.Varint(), .delayed = reader.Varint(), .successes = reader.Varint()};
  }
  row.ready = reader.Varint();
  row.leased = reader.Varint();
  row.delayed = reader.Varint();
  row.head = reader.Varint();
  row.returned = reader.Varint();
  row.returned_from = reader.Varint();
  if (row.returned == 0) row.returned_from = kNoSequence;
  row.dead = reader.Varint();
  row.dead_from = reader.Varint();
  if (row.dead == 0) row.dead_from = kNoSequence;
  row.oldest = reader.Varint();
  row.removed_below = reader.Varint();
  row.bytes = reader.Varint();
  if (reader.empty()) return row;
  row.removed_us = static_cast<int64_t>(reader.Varint());
  row.refusals_until_us = static_cast<int64_t>(reader.Varint());
  row.lanes = static_cast<uint32_t>(reader.Varint());
  row.laned = reader.Varint();
  row.turn = reader.Varint();
  row.next_turn = reader.Varint();
  row.credit = reader.Varint();
  row.credit_us = static_cast<int64_t>(reader.Varint());
  if (reader.empty()) return row;
  row.suspects = reader.Varint();
  row.silence_us = static_cast<int64_t>(reader.Varint());
  const unsigned flags = reader.Byte();
  row.others_next = (flags & 1U) != 0;
  row.had_keys = (flags & 0x20U) != 0;
  if ((flags & 2U) != 0) row.freed_worker = std::string(reader.String());
  if ((flags & 4U) != 0) row.wake_up_us = static_cast<int64_t>(reader.Varint());
  if ((flags & 8U) != 0) row.groups = reader.Varint();
  if ((flags & 0x10U) != 0) row.review_from = std::string(reader.String());
  if ((flags & 0x40U) != 0) row.history = ReadHistoryRow(&reader);
  if ((flags & 0x80U) != 0) {
    row.growth = reader.Varint();
    row.held_us = static_cast<int64_t>(reader.Varint());
  }
  if (!reader.empty()) row.added = reader.Varint();
  if (!reader.empty()) row.wake_before = reader.Varint();
  if (!reader.empty()) row.suspect_search = {.from = std::string(reader.String()), .blocked = reader.Varint()};
  if (!reader.empty()) ReadFormat8Fields(&reader, &row);
  return row;
}

void Encode(const LaneRow& row, std::string* out) {
  RowWriter writer(out);
  const bool rotates = !row.rotation.empty() || row.others_next;
  const bool counts = row.streak != 0 || row.retrying != 0 || row.dead != 0;
  writer.Varint(row.lanes | (rotates ? kWithRotation : 0) | (counts ? kWithCounts : 0));
  writer.Varint(row.suspects << kPriorityBits | row.priority);
  writer.Varint(row.tasks);
  writer.Varint(row.ready);
  writer.Varint(row.ready == 0 ? 0 : row.ready_from);
  writer.Varint(row.busy);
  writer.Varint(row.turn.stored());
  if (rotates) {
    WriteRotation(row.rotation, &writer);
    writer.Byte(row.others_next ? 1 : 0);
  }
  if (counts) {
    writer.Varint(row.streak);
    writer.Varint(row.retrying);
    writer.Varint(row.dead);
  }
  out->append(row.group);
}

LaneRow DecodeLane(std::string_view bytes) {
  RowReader reader(bytes);
  LaneRow row;
  const uint64_t lanes = reader.Varint();
  row.lanes = static_cast<uint32_t>(lanes);
  const uint64_t shared = reader.Varint();
  row.priority = std::min<uint32_t>(shared % (1U << kPriorityBits), kPriorityMax);
  row.suspects = shared >> kPriorityBits;
  row.tasks = reader.Varint();
  row.ready = reader.Varint();
  row.ready_from = reader.Varint();
  if (row.ready == 0) row.ready_from = kNoSequence;
  row.busy = reader.Varint();
  row.turn = LaneTurn(reader.Varint());
  if ((lanes & kWithRotation) != 0) {
    row.rotation = ReadRotationRow(&reader);
    row.others_next = reader.Byte() != 0;
  }
  if ((lanes & kWithCounts) != 0) {
    row.streak = static_cast<uint32_t>(reader.Varint());
    row.retrying = reader.Varint();
    row.dead = reader.Varint();
  }
  row.group = reader.rest();
  return row;
}

}  // namespace fila::queue
