#include "server/queue/machine/state/key_index.h"

#include <algorithm>

#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

// A lease can outlast its deadline for a moment, as after an election.
constexpr int64_t kHeldMinUs = 1'000'000;

}  // namespace

bool KeyIndex::FindWaiting(const CachedQueue& queue, std::string_view key, std::string* task_id, TaskRow* row) {
  return ledger_.Get(NameKey(RowKind::kReplaceable, queue.row.number, key, &key_), task_id) &&
         FindUnended(queue, *task_id, row);
}

std::optional<uint64_t> KeyIndex::BytesOfWaiting(const CachedQueue& queue, std::string_view key) {
  std::string task_id;
  TaskRow row;
  // Not a dead one: an earlier task of the same command could bring it back without its key.
  const bool frees = FindWaiting(queue, key, &task_id, &row) && row.state != TaskState::kDead;
  return frees ? std::optional(row.content_bytes) : std::nullopt;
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
  return FindUnended(queue, task_id, row) && row->state != TaskState::kDead;
}

bool KeyIndex::FindUnended(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  return FindTask(ledger_.table(), queue.row, task_id, &key_, &row_bytes_, row) && row->state != TaskState::kEnded;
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

// The end of the lease wakes the task. This time is for when nothing does, as when an older held task was woken instead
// and then cancelled.
int64_t KeyIndex::HeldUntilUs(const CachedQueue& queue, const TaskRow& row) const {
  if (!TakesTurns(row) || entry_.Planted(PlantedBug::kKeyOverlaps)) return 0;
  const std::optional<TaskRow> running = FindRunning(ledger_.table(), queue.row, row.replace_key);
  // A task that is returning to the queue is still stored as leased.
  if (!running.has_value() || running->sequence == row.sequence) return 0;
  return std::max(running->due_us, Later(entry_.now_us, kHeldMinUs));
}

void KeyIndex::AddHeld(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  row->held = true;
  ledger_.Put(HeldKey(queue.row.number, row->replace_key, row->sequence, &key_), task_id);
}

void KeyIndex::DropHeld(const CachedQueue& queue, TaskRow* row) {
  if (std::exchange(row->held, false))
    ledger_.Delete(HeldKey(queue.row.number, row->replace_key, row->sequence, &key_));
}

std::string KeyIndex::FirstHeld(const CachedQueue& queue, std::string_view key) {
  std::string task_id;
  HeldKey(queue.row.number, key, queue.row.removed_below, &key_);
  ledger_.Scan(key_, HeldKey(queue.row.number, key, kNoSequence, &value_), [&task_id](auto, auto value) {
    task_id = value;
    return false;
  });
  return task_id;
}

void KeyIndex::BeginLease(const CachedQueue& queue, std::string_view task_id, const TaskRow& row) {
  if (!TakesTurns(row)) return;
  value_.clear();
  RowWriter(&value_).Varint(row.token);
  ledger_.Put(NameKey(RowKind::kRunning, queue.row.number, row.replace_key, &key_), value_.append(task_id));
}

// After a purge, the row can already name a newer lease.
void KeyIndex::EndLease(CachedQueue* queue, const TaskRow& row) {
  if (!TakesTurns(row)) return;
  NameKey(RowKind::kRunning, queue->row.number, row.replace_key, &key_);
  if (ledger_.Get(key_, &value_) && RowReader(value_).Varint() == row.token) ledger_.Delete(key_);
  if (!IsRemoved(queue->row, row)) freed_.emplace_back(queue, row.replace_key);
}

void KeyIndex::Withdraw(const CachedQueue& queue, std::string_view task_id, const TaskRow& row) {
  if (!row.replace_key.empty() && IsWaiting(queue, row.replace_key, task_id)) DeleteWaiting(queue, row.replace_key);
}

void KeyIndex::NoteDeath(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  if (entry_.version < kApplyVersionOfOutrunDead) Forget(queue, task_id, row);
}

void KeyIndex::Forget(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  Withdraw(queue, task_id, *row);
  row->outrun_by.clear();
  if (row->replace_key.empty() || entry_.version < kApplyVersionOfOutrunKeys) return;
  const std::optional<Delivered> newest = FindDelivered(queue, row->replace_key);
  if (newest.has_value() && newest->task_id == task_id) ledger_.Delete(key_);
}

}  // namespace fila::queue
