// The keys of the rows (rows.h).
#include "server/queue/rows/rows.h"

namespace fila::queue {
namespace {

std::string_view StartKey(RowKind kind, std::string* key) {
  key->assign(1, static_cast<char>(kind));
  return *key;
}

void StartSuspectKey(uint32_t queue, uint64_t era, std::string* key) {
  SequenceKey(RowKind::kSuspect, queue, era, key);
}

}  // namespace

std::string_view KindKey(RowKind kind, std::string* key) { return StartKey(kind, key); }

std::string_view QueueKey(std::string_view name, std::string* key) {
  StartKey(RowKind::kQueue, key);
  return key->append(name);
}

std::string_view ScheduleKey(std::string_view name, std::string* key) {
  StartKey(RowKind::kSchedule, key);
  return key->append(name);
}

std::string_view SetKey(std::string_view name, std::string* key) {
  StartKey(RowKind::kSet, key);
  return key->append(name);
}

std::string_view SetNumberKey(RowKind kind, uint64_t set, std::string* key) {
  StartKey(kind, key);
  RowWriter(key).BigEndian64(set);
  return *key;
}

std::string_view PairKey(RowKind kind, uint64_t first, uint64_t second, std::string* key) {
  SetNumberKey(kind, first, key);
  RowWriter(key).BigEndian64(second);
  return *key;
}

std::string DeletedQueueName(uint32_t queue) {
  std::string name(1, '\0');
  RowWriter(&name).BigEndian32(queue);
  return name;
}

std::string DormantQueueName(std::string_view name) { return DeletedQueueName(kLanesFrom).append(name); }

std::string_view NumberKey(RowKind kind, uint32_t queue, std::string* key) {
  StartKey(kind, key);
  RowWriter(key).BigEndian32(queue);
  return *key;
}

std::string_view NameKey(RowKind kind, uint32_t queue, std::string_view name, std::string* key) {
  StartKey(kind, key);
  RowWriter(key).BigEndian32(queue);
  return key->append(name);
}

std::string_view TaskKey(uint32_t queue, std::string_view task_id, std::string* key) {
  return NameKey(RowKind::kTask, queue, task_id, key);
}

std::string_view SequenceKey(RowKind kind, uint32_t queue, uint64_t sequence, std::string* key) {
  StartKey(kind, key);
  RowWriter writer(key);
  writer.BigEndian32(queue);
  writer.BigEndian64(sequence);
  return *key;
}

std::string_view LaneNameKey(uint32_t lanes, uint32_t priority, std::string_view group, std::string* key) {
  StartKey(RowKind::kLaneName, key);
  RowWriter writer(key);
  writer.BigEndian32(lanes);
  writer.Byte(static_cast<uint8_t>(priority));
  return key->append(group);
}

// A replace key has no control characters, so the zero ends it.
std::string_view HeldKey(uint32_t queue, std::string_view replace_key, uint64_t sequence, std::string* key) {
  NameKey(RowKind::kHeld, queue, replace_key, key);
  RowWriter writer(key);
  writer.Byte(0);
  writer.BigEndian64(sequence);
  return *key;
}

// Higher priorities come first.
std::string_view TurnKey(uint32_t lanes, uint32_t priority, uint64_t turn, std::string* key) {
  StartKey(RowKind::kTurn, key);
  RowWriter writer(key);
  writer.BigEndian32(lanes);
  writer.Byte(static_cast<uint8_t>(~priority));
  writer.BigEndian64(turn);
  return *key;
}

std::string_view SuspectKey(uint32_t queue, uint32_t priority, const TaskRow& row, std::string* key) {
  StartSuspectKey(queue, row.era, key);
  RowWriter writer(key);
  writer.Byte(static_cast<uint8_t>(~priority));
  writer.BigEndian32(row.attempt - row.attempts_forgiven);
  writer.BigEndian64(row.sequence);
  writer.BigEndian32(row.lane);
  return *key;
}

uint32_t LaneOfSuspect(std::string_view suspect_key) {
  return RowReader(suspect_key.substr(suspect_key.size() - sizeof(uint32_t))).BigEndian32();
}

uint64_t SequenceOfSuspect(std::string_view suspect_key) {
  return RowReader(suspect_key.substr(suspect_key.size() - sizeof(uint32_t) - sizeof(uint64_t))).BigEndian64();
}

void SuspectRange(const QueueRow& queue, std::string* from, std::string* to) {
  StartSuspectKey(queue.number, queue.removed_below, from);
  StartSuspectKey(queue.number, queue.removed_below + 1, to);
}

std::string_view DueKey(RowKind kind, int64_t due_us, uint64_t unique, std::string* key) {
  StartKey(kind, key);
  RowWriter writer(key);
  writer.BigEndian64(static_cast<uint64_t>(due_us));
  writer.BigEndian64(unique);
  return *key;
}

std::string_view RequestKey(RowKind kind, uint32_t queue, std::string_view worker_id, std::string_view request_id,
                            std::string* key) {
  StartKey(kind, key);
  RowWriter writer(key);
  writer.BigEndian32(queue);
  writer.String(worker_id);
  return key->append(request_id);
}

uint64_t SequenceOf(std::string_view sequence_key) {
  RowReader reader(sequence_key);
  reader.Byte();
  reader.BigEndian32();
  return reader.BigEndian64();
}

int64_t DueTimeOf(std::string_view due_key) {
  RowReader reader(due_key);
  reader.Byte();
  return static_cast<int64_t>(reader.BigEndian64());
}

}  // namespace fila::queue
