#include "server/queue/rules/resuming.h"

#include <algorithm>
#include <map>
#include <utility>

namespace fila::queue {
namespace {

// What the tasks of one lane have in common.
struct ResumingLane {
  uint32_t priority = 0;
  std::string group;
  bool open = true;
  uint64_t places = UINT64_MAX;
  uint64_t only = kNoSequence;  // in an ordered group: the task that is next
};

uint64_t FirstInOrder(const Table& table, uint32_t number, const LaneRow& lane) {
  uint64_t first = 0;
  std::string from;
  std::string to;
  SequenceKey(RowKind::kReturned, number, lane.ready_from, &from);
  table.Scan(from, SequenceKey(RowKind::kReturned, number, kNoSequence, &to), [&](auto key, auto) {
    first = SequenceOf(key);
    return false;
  });
  return first;
}

ResumingLane ReadResumingLane(DeliveryRules& rules, const CachedQueue& queue, uint32_t number) {
  if (number == 0) return {};
  std::string bytes;
  const LaneRow lane = rules.ReadLane(number, &bytes);
  ResumingLane facts{.priority = lane.priority, .group = std::string(lane.group)};
  facts.places = rules.PlacesInGroup(queue, number, lane).value_or(UINT64_MAX);
  facts.open = facts.places > 0 && !rules.StopsResuming(queue, lane.group);
  if (!facts.open || !rules.IsOrdered(queue, lane)) return facts;
  facts.open = lane.rotation.tasks == 0 && rules.LaneAhead(lane) == 0;
  facts.only = FirstInOrder(rules.table(), number, lane);
  return facts;
}

}  // namespace

bool HasAttemptsToSpare(const CachedQueue& queue, uint32_t failures) {
  const uint32_t limit = queue.settings.max_attempts() == 0 ? kAttemptsAssumed : queue.settings.max_attempts();
  return failures <= limit / 2 && failures + 1 < limit;
}

void NoteHandBack(int64_t now_us, TaskRow* row) {
  row->resumes = false;
  if (!row->advanced || row->suspicion != Suspicion::kNone) return;
  const bool quick = now_us - row->leased_us < kQuickReturnUs;
  if (quick && row->quick_returns == kQuickReturnsMax) return;
  row->quick_returns = quick ? static_cast<uint8_t>(row->quick_returns + 1) : 0;
  row->resumes = true;
}

void AddResuming(std::string_view task_id, const TaskRow& row, QueueRow* queue, Ledger* ledger) {
  std::string key;
  std::string value;
  RowWriter(&value).Varint(row.lane);
  ledger->Put(SequenceKey(RowKind::kResuming, queue->number, row.sequence, &key), value.append(task_id));
  ++queue->resuming;
}

void RemoveResuming(const TaskRow& row, QueueRow* queue, Ledger* ledger) {
  std::string key;
  ledger->Delete(SequenceKey(RowKind::kResuming, queue->number, row.sequence, &key));
  --queue->resuming;
}

std::vector<ResumingTask> FindResuming(DeliveryRules& rules, const CachedQueue& queue, size_t wanted) {
  std::vector<ResumingTask> tasks;
  const uint64_t seen_max = std::min<uint64_t>(queue.row.resuming, wanted + kResumingPassedMax);
  if (seen_max == 0) return tasks;
  std::string from;
  std::string to;
  SequenceKey(RowKind::kResuming, queue.row.number, std::max(queue.row.oldest, queue.row.removed_below), &from);
  SequenceKey(RowKind::kResuming, queue.row.number, kNoSequence, &to);
  rules.table().Scan(from, to, [&](auto key, auto value) {
    RowReader reader(value);
    ResumingTask& task = tasks.emplace_back();
    task.sequence = SequenceOf(key);
    task.lane = static_cast<uint32_t>(reader.Varint());
    task.task_id = reader.rest();
    return tasks.size() < seen_max;
  });
  std::map<uint32_t, ResumingLane> lanes;
  std::vector<ResumingTask> free;
  for (ResumingTask& task : tasks) {
    const auto [known, is_new] = lanes.try_emplace(task.lane);
    if (is_new) known->second = ReadResumingLane(rules, queue, task.lane);
    const ResumingLane& lane = known->second;
    if (!lane.open || (lane.only != kNoSequence && lane.only != task.sequence)) continue;
    task.priority = lane.priority;
    task.group = lane.group;
    task.places = lane.places;
    free.push_back(std::move(task));
  }
  return free;
}

}  // namespace fila::queue
