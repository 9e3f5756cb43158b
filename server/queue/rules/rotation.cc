#include "server/queue/rules/rotation.h"

#include <algorithm>

#include "common/base/invariant.h"

namespace fila::queue {

void JoinRotation(uint32_t number, std::string_view task_id, const TaskRow& row, RotationRow* rotation,
                  Ledger* ledger) {
  std::string key;
  std::string value;
  RowWriter(&value).Varint(row.sequence);
  ledger->Put(SequenceKey(RowKind::kRotation, number, row.position, &key), value.append(task_id));
  ++rotation->tasks;
  rotation->from = std::min(rotation->from, row.position);
}

void LeaveRotation(uint32_t number, const TaskRow& row, RotationRow* rotation, Ledger* ledger) {
  std::string key;
  ledger->Delete(SequenceKey(RowKind::kRotation, number, row.position, &key));
  if (--rotation->tasks == 0) rotation->from = kNoSequence;
}

std::vector<RotatingTask> ReadRotation(const Table& table, uint32_t number, const RotationRow& rotation,
                                       uint64_t tasks_max) {
  std::vector<RotatingTask> tasks;
  const uint64_t wanted = std::min(tasks_max, rotation.tasks);
  if (wanted == 0) return tasks;
  std::string from;
  std::string to;
  SequenceKey(RowKind::kRotation, number, rotation.from, &from);
  table.Scan(from, SequenceKey(RowKind::kRotation, number, kNoSequence, &to), [&](auto key, auto value) {
    RowReader reader(value);
    tasks.push_back({.position = SequenceOf(key), .sequence = reader.Varint(), .task_id = std::string(reader.rest())});
    return tasks.size() < wanted;
  });
  FILA_INVARIANT(tasks.size() == wanted, "a rotation has fewer tasks than it counts");
  return tasks;
}

}  // namespace fila::queue
