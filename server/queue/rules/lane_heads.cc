#include "server/queue/rules/lane_heads.h"

#include <algorithm>

namespace fila::queue {
namespace {

// How many rows of a lane are kept before anybody asks for them.
constexpr uint64_t kHeadRows = 8;
// Beyond this, no more rows are kept than a dequeue needs. Forgetting older ones would not help: lanes take turns, so
// those are needed first.
constexpr size_t kHeadsBytesMax = size_t{16} << 20;
// But their lanes may be held up for good. So all is forgotten after this many reads that found no room.
constexpr uint64_t kCrampedReadsMax = 1'000'000;
constexpr size_t kHeadOverheadBytes = 128;

}  // namespace

void LaneHeads::Add(uint32_t lane, Row row, uint64_t others) {
  ledger_->Put(SequenceKey(RowKind::kReturned, lane, row.sequence, &key_), row.value);
  Trim();
  if (others == 0 && !is_full()) return Append(row, &HeadOf(lane));
  const auto head = heads_.find(lane);
  if (head == heads_.end()) return;
  if (row.sequence < head->second.last) return Forget(head);
  if (head->second.count == others && others < kHeadRows && !is_full()) Append(row, &head->second);
}

void LaneHeads::Remove(uint32_t lane, uint64_t sequence) {
  ledger_->Delete(SequenceKey(RowKind::kReturned, lane, sequence, &key_));
  const auto found = heads_.find(lane);
  if (found == heads_.end() || sequence > found->second.last) return;
  Head& head = found->second;
  RowReader reader(std::string_view(head.rows).substr(head.begin));
  if (head.count == 1 || reader.Varint() != sequence) return Forget(found);
  reader.String();
  head.begin = head.rows.size() - reader.rest().size();
  --head.count;
}

std::optional<LaneHeads::Row> LaneHeads::Next(Cursor* cursor, size_t expected) {
  Head& head = HeadOf(cursor->lane);
  const auto unread = [&] { return std::string_view(head.rows).substr(head.begin + cursor->offset); };
  if (unread().empty() && head.count < cursor->ready) {
    // A scan that asks for more than there is would go on over deleted rows.
    uint64_t left = std::min(std::max<uint64_t>(expected, is_full() ? 1 : kHeadRows), cursor->ready - head.count);
    if (is_full()) ++cramped_reads_;
    SequenceKey(RowKind::kReturned, cursor->lane, head.count == 0 ? cursor->ready_from : head.last + 1, &key_);
    SequenceKey(RowKind::kReturned, cursor->lane, kNoSequence, &end_key_);
    ledger_->uncounted().Scan(key_, end_key_, [&](std::string_view key, std::string_view value) {
      Append({.sequence = SequenceOf(key), .value = value}, &head);
      return --left > 0;
    });
  }
  RowReader reader(unread());
  if (reader.empty()) return std::nullopt;
  const Row row{.sequence = reader.Varint(), .value = reader.String()};
  cursor->offset = head.rows.size() - reader.rest().size() - head.begin;
  return row;
}

void LaneHeads::Trim() {
  if (bytes_ <= kHeadsBytesMax + kHeadsBytesMax / 4 && cramped_reads_ < kCrampedReadsMax) return;
  heads_.clear();
  bytes_ = 0;
  cramped_reads_ = 0;
}

bool LaneHeads::is_full() const { return bytes_ >= kHeadsBytesMax; }

LaneHeads::Head& LaneHeads::HeadOf(uint32_t lane) {
  const auto [head, is_new] = heads_.try_emplace(lane);
  if (is_new) bytes_ += kHeadOverheadBytes + head->second.rows.capacity();
  return head->second;
}

void LaneHeads::Append(Row row, Head* head) {
  bytes_ -= head->rows.capacity();
  head->rows.erase(0, head->begin);
  head->begin = 0;
  RowWriter writer(&head->rows);
  writer.Varint(row.sequence);
  writer.String(row.value);
  ++head->count;
  head->last = row.sequence;
  bytes_ += head->rows.capacity();
}

void LaneHeads::Forget(Heads::iterator head) {
  bytes_ -= kHeadOverheadBytes + head->second.rows.capacity();
  heads_.erase(head);
}

}  // namespace fila::queue
