// Checks that the rows of histories, long content and attempts fit each other and their queues' counters.
#ifndef FILA_TESTS_UNIT_HISTORY_ROWS_H_
#define FILA_TESTS_UNIT_HISTORY_ROWS_H_

#include <map>
#include <set>
#include <string>
#include <utility>

#include "server/queue/rows/kept_row.h"
#include "server/queue/rows/map_table.h"
#include "server/queue/rows/rows.h"

namespace fila::queue::testing {

// Says what is wrong; empty if nothing is.
inline std::string HistoryRowsProblem(const MapTable::Rows& rows) {
  std::map<uint32_t, HistoryRow> counted;
  std::set<std::string> index;
  std::set<std::pair<uint32_t, uint64_t>> places;  // of the tasks that wait or are kept
  std::string key;
  const auto queue_of = [](std::string_view of) { return RowReader(of.substr(1)).BigEndian32(); };
  for (const auto& [at, value] : rows) {
    const auto kind = static_cast<RowKind>(at.front());
    if (kind == RowKind::kLine || kind == RowKind::kLater) places.emplace(queue_of(at), SequenceOf(at));
    if (kind != RowKind::kKept) continue;
    const KeptRow kept = DecodeKept(value);
    const TaskRow task = DecodeTask(kept.task);
    const uint32_t queue = queue_of(at);
    ++counted[queue].tasks;
    counted[queue].bytes += kept.bytes;
    counted[queue].oldest = KeptNumberOf(at);
    index.emplace(KeptIndexKey(queue, KeptBy::kId, kept.task_id, KeptNumberOf(at), &key));
    if (!kept.group.empty()) index.emplace(KeptIndexKey(queue, KeptBy::kGroup, kept.group, KeptNumberOf(at), &key));
    places.emplace(queue, task.sequence);
    const auto has = [&](RowKind other) {
      return rows.contains(std::string(SequenceKey(other, queue, task.sequence, &key)));
    };
    if ((task.apart && !has(RowKind::kContent)) || (kept.has_attempts && !has(RowKind::kAttempts))) {
      return "the kept task " + std::string(kept.task_id) + " has lost a row";
    }
  }
  for (const auto& [at, value] : rows) {
    const auto kind = static_cast<RowKind>(at.front());
    if (kind == RowKind::kKeptIndex && index.erase(at) == 0) return "an index leads to no kept task";
    const bool of_task = kind == RowKind::kContent || kind == RowKind::kAttempts || kind == RowKind::kStackTrace;
    if (of_task && !places.contains({queue_of(at), SequenceOf(at)}))
      return "a row of kind " + at.substr(0, 1) + " has no task";
    if (kind != RowKind::kQueue) continue;
    const QueueRow queue = DecodeQueue(value);
    const HistoryRow found = counted[queue.number];
    counted.erase(queue.number);
    if (found.tasks != queue.history.tasks || found.bytes != queue.history.bytes) return "a history is miscounted";
    if (found.tasks != 0 && found.oldest < queue.history.oldest) return "a kept task is older than the oldest";
  }
  if (!counted.empty()) return "a history has outlived its queue";
  return index.empty() ? "" : "a kept task is not in an index";
}

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_UNIT_HISTORY_ROWS_H_
