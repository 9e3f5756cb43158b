#include "server/queue/rows/group_row.h"

#include "common/base/invariant.h"

namespace fila::queue {

void Encode(const GroupRow& row, std::string* out) {
  RowWriter writer(out);
  writer.Varint(static_cast<uint64_t>(row.written_us));
  writer.Varint(static_cast<uint64_t>(row.snoozed_until_us));
  writer.Varint(static_cast<uint64_t>(row.wake_up_us));
  row.bucket.Write(&writer);
  out->append(row.settings.SerializeAsString());
}

GroupRow DecodeGroup(std::string_view bytes) {
  RowReader reader(bytes);
  GroupRow row;
  row.exists = true;
  row.written_us = static_cast<int64_t>(reader.Varint());
  row.snoozed_until_us = static_cast<int64_t>(reader.Varint());
  row.wake_up_us = static_cast<int64_t>(reader.Varint());
  row.bucket = TokenBucket(&reader, row.written_us);
  const bool parsed = row.settings.ParseFromArray(reader.rest().data(), static_cast<int>(reader.rest().size()));
  FILA_INVARIANT(parsed, "a group's settings can't be decoded");
  return row;
}

std::string_view GroupDueKey(int64_t wake_up_us, const GroupName& name, std::string* key) {
  DueKey(RowKind::kGroupDue, wake_up_us, name.queue, key);
  return key->append(name.group);
}

GroupName GroupOfDueKey(std::string_view key) {
  RowReader reader(key.substr(1 + sizeof(int64_t)));
  return {.queue = static_cast<uint32_t>(reader.BigEndian64()), .group = reader.rest()};
}

}  // namespace fila::queue
