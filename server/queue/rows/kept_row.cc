#include "server/queue/rows/kept_row.h"

#include "server/queue/rows/hash.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

void Encode(const KeptRow& row, std::string* out) {
  RowWriter writer(out);
  writer.Varint(static_cast<uint64_t>(row.ended_us));
  writer.Varint(static_cast<uint64_t>(row.leased_us));
  writer.Varint(row.bytes);
  writer.Byte(static_cast<uint8_t>(row.end));
  writer.Byte(static_cast<uint8_t>((row.has_attempts ? 1U : 0U) | (row.content_lost ? 2U : 0U)));
  writer.Varint(row.priority);
  writer.String(row.task_id);
  writer.String(row.group);
  writer.String(row.task);
  out->append(row.content);
}

KeptRow DecodeKept(std::string_view bytes) {
  RowReader reader(bytes);
  KeptRow row;
  row.ended_us = static_cast<int64_t>(reader.Varint());
  row.leased_us = static_cast<int64_t>(reader.Varint());
  row.bytes = reader.Varint();
  row.end = static_cast<storage::v1::KeptEnd>(reader.Byte());
  const unsigned flags = reader.Byte();
  row.has_attempts = (flags & 1U) != 0;
  row.content_lost = (flags & 2U) != 0;
  row.priority = static_cast<uint32_t>(reader.Varint());
  row.task_id = reader.String();
  row.group = reader.String();
  row.task = reader.String();
  row.content = reader.rest();
  return row;
}

std::string_view KeptKey(uint32_t queue, uint64_t number, std::string* key) {
  return SequenceKey(RowKind::kKept, queue, ~number, key);
}

std::string_view KeptIndexKey(uint32_t queue, KeptBy by, std::string_view name, uint64_t number, std::string* key) {
  SequenceKey(RowKind::kKeptIndex, queue, Hash64(name, static_cast<uint64_t>(by)), key);
  RowWriter(key).BigEndian64(~number);
  return *key;
}

uint64_t KeptNumberOf(std::string_view key) {
  return ~RowReader(key.substr(key.size() - sizeof(uint64_t))).BigEndian64();
}

}  // namespace fila::queue
