#include "server/queue/rows/revocation_rows.h"

namespace fila::queue {

void Encode(const RevokedRow& row, std::string* out) {
  if (row.revoked_us == 0 && row.number == 0) return;
  RowWriter writer(out);
  writer.Varint(static_cast<uint64_t>(row.revoked_us));
  if (row.number == 0) return;
  writer.Varint(row.number);
  writer.Varint(static_cast<uint64_t>(row.leased_us));
}

RevokedRow DecodeRevoked(std::string_view bytes) {
  RowReader reader(bytes);
  RevokedRow row;
  if (!reader.empty()) row.revoked_us = static_cast<int64_t>(reader.Varint());
  if (reader.empty()) return row;
  row.number = reader.Varint();
  row.leased_us = static_cast<int64_t>(reader.Varint());
  return row;
}

std::string RevokeName(std::string_view scope, std::string_view key) {
  return std::string(scope).append("/").append(key);
}

std::string RevocablePrefix(std::string_view name, Reached reached) {
  std::string key(1, static_cast<char>(RowKind::kRevocable));
  RowWriter writer(&key);
  writer.String(name);
  writer.Byte(static_cast<uint8_t>(reached));
  return key;
}

std::string RevocableKey(std::string_view name, Reached reached, const TaskName& task) {
  std::string key = RevocablePrefix(name, reached);
  RowWriter(&key).BigEndian32(task.queue);
  return key.append(task.task_id);
}

TaskName RevocableTaskIn(std::string_view rest) {
  RowReader reader(rest);
  return {.queue = reader.BigEndian32(), .task_id = reader.rest()};
}

std::string RevokedKey(std::string_view name) {
  return std::string(1, static_cast<char>(RowKind::kRevoked)).append(name);
}

std::string RevokedRingKey(std::string_view scope, uint32_t slot) {
  std::string key = static_cast<char>(RowKind::kRevokedRing) + RevokeName(scope, "");
  RowWriter(&key).BigEndian32(slot);
  return key;
}

std::optional<RevokedRow> FindRevoked(const Table& table, std::string_view key) {
  std::string bytes;
  if (!table.Get(key, &bytes)) return std::nullopt;
  return DecodeRevoked(bytes);
}

void ForgetRevocable(const TaskName& task, TaskRow* row, Ledger* ledger) {
  if (row->revoke_key.empty()) return;
  const std::string key = RevocableKey(row->revoke_key, Reached::kNo, task);
  const bool unreached = FindRevoked(ledger->table(), key).has_value();
  ledger->Delete(unreached ? key : RevocableKey(row->revoke_key, Reached::kYes, task));
  row->revoke_key.clear();
}

}  // namespace fila::queue
