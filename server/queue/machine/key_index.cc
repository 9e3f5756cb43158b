#include "server/queue/machine/key_index.h"

#include "server/queue/rows/lookup.h"

namespace fila::queue {

bool KeyIndex::FindWaiting(const CachedQueue& queue, std::string_view key, std::string* task_id, TaskRow* row) {
  return ledger_.Get(NameKey(RowKind::kReplaceable, queue.row.number, key, &key_), task_id) &&
         FindTask(ledger_.table(), queue.row, *task_id, &key_, &row_bytes_, row) && row->state != TaskState::kEnded;
}

std::optional<uint64_t> KeyIndex::BytesOfWaiting(const CachedQueue& queue, std::string_view key) {
  std::string task_id;
  TaskRow row;
  return FindWaiting(queue, key, &task_id, &row) ? std::optional(row.content_bytes) : std::nullopt;
}

bool KeyIndex::IsWaiting(const CachedQueue& queue, std::string_view key, std::string_view task_id) {
  return ledger_.Get(NameKey(RowKind::kReplaceable, queue.row.number, key, &key_), &value_) && value_ == task_id;
}

void KeyIndex::PutWaiting(const CachedQueue& queue, std::string_view key, std::string_view task_id) {
  ledger_.Put(NameKey(RowKind::kReplaceable, queue.row.number, key, &key_), task_id);
}

void KeyIndex::DeleteWaiting(const CachedQueue& queue, std::string_view key) {
  ledger_.Delete(NameKey(RowKind::kReplaceable, queue.row.number, key, &key_));
}

std::optional<KeyIndex::Delivered> KeyIndex::FindDelivered(const CachedQueue& queue, std::string_view key) {
  if (!ledger_.Get(NameKey(RowKind::kDelivered, queue.row.number, key, &key_), &value_)) return std::nullopt;
  RowReader reader(value_);
  return Delivered{.first_place = reader.Varint(), .task_id = std::string(reader.rest())};
}

void KeyIndex::PutDelivered(const CachedQueue& queue, std::string_view key, uint64_t first_place,
                            std::string_view task_id) {
  value_.clear();
  RowWriter(&value_).Varint(first_place);
  ledger_.Put(NameKey(RowKind::kDelivered, queue.row.number, key, &key_), value_.append(task_id));
}

bool KeyIndex::FindLive(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  return FindTask(ledger_.table(), queue.row, task_id, &key_, &row_bytes_, row) && row->state != TaskState::kEnded &&
         row->state != TaskState::kDead;
}

bool KeyIndex::IsUnderWay(const CachedQueue& queue, std::string_view key, uint64_t place) {
  TaskRow row;
  const std::string heir = FindTaskId(ledger_.table(), queue.row.number, place);
  if (!heir.empty() && FindLive(queue, heir, &row)) return true;
  const std::optional<Delivered> newest = FindDelivered(queue, key);
  return newest.has_value() && newest->first_place <= place && FindLive(queue, newest->task_id, &row) &&
         place <= row.sequence;
}

void KeyIndex::NoteWaiting(CachedQueue* queue, const TaskRow& row) {
  if (row.replace_key.empty() || !queue->settings.ordered_groups()) return;
  if (entry_.version >= kApplyVersionOfOutrunKeys) noted_.emplace_back(queue, row.replace_key);
}

void KeyIndex::Withdraw(const CachedQueue& queue, std::string_view task_id, const TaskRow& row) {
  if (!row.replace_key.empty() && IsWaiting(queue, row.replace_key, task_id)) DeleteWaiting(queue, row.replace_key);
}

void KeyIndex::Forget(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  Withdraw(queue, task_id, *row);
  row->outrun_by.clear();
  if (row->replace_key.empty() || entry_.version < kApplyVersionOfOutrunKeys) return;
  const std::optional<Delivered> newest = FindDelivered(queue, row->replace_key);
  if (newest.has_value() && newest->task_id == task_id) ledger_.Delete(key_);
}

}  // namespace fila::queue
