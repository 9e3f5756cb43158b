#include "server/queue/machine/operations/task_picker.h"

#include <algorithm>

#include "common/base/invariant.h"
#include "common/text/names.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/token_bucket.h"
#include "server/queue/rules/rotation.h"

namespace fila::queue {
namespace {

// The limit for one dequeue, no matter how many its command names.
constexpr int kNamedTasksMax = 1000;

bool IsText(const Table& table, uint32_t queue, const TaskRow& row) {
  std::string key;
  std::string bytes;
  return IsUtf8(ReadContent(FindContent(table, queue, row, &key, &bytes), [](auto, auto) {}));
}

}  // namespace

std::vector<Candidate> TaskPicker::Pick(CachedQueue* queue, const storage::v1::LeaseCommand& command, size_t tasks_max,
                                        storage::v1::LeaseOutcome* outcome) {
  const uint64_t turn_before = queue->row.next_turn;
  const uint64_t blocked_before = queue->row.suspect_search.blocked;
  const bool text_only = command.text_only() && entry_.version >= kApplyVersionOfTextLeases;
  std::vector<Candidate> ready =
      text_only ? FindText(queue, command, outcome) : FindForWorker(queue, command.worker_id(), tasks_max);
  // If it stopped at the limit for parking and waking lanes, or for passing suspects, the leader must try again.
  if (queue->row.next_turn - turn_before >= kParkingsMax || queue->row.suspect_search.blocked != blocked_before) {
    outcome->set_queue(command.queue());
  }
  return ready;
}

std::vector<Candidate> TaskPicker::FindReady(CachedQueue* queue, size_t tasks_max) {
  std::vector<Candidate> found;
  if (queue->row.laned == 0 && queue->row.resuming == 0) {
    found = FindPlain(*queue, tasks_max);
  } else {
    found = entry_.version >= kApplyVersionOfShares ? FindByShare(queue, tasks_max) : FindByTurn(queue, tasks_max);
  }
  for (Candidate& task : found) {
    if (!task.task_bytes.empty()) continue;
    const bool known = ledger_.Get(TaskKey(queue->row.number, task.task_id, &key_), &task.task_bytes);
    FILA_INVARIANT(known, "a returned row outlived its task");
  }
  return found;
}

std::vector<Candidate> TaskPicker::FindPlain(const CachedQueue& queue, size_t tasks_max,
                                             std::span<const uint64_t> resumed) {
  RotationRow rotation = queue.row.rotation;
  if (rotation.tasks == 0) return FindInOrder(queue, tasks_max, resumed);
  const uint64_t in_order = queue.row.plain_ready() - rotation.tasks - resumed.size();
  const uint64_t share =
      std::max((tasks_max + (rotation.rests ? 0 : 1)) / 2, tasks_max - std::min(tasks_max, in_order));
  std::vector<RotatingTask> rotating = ReadRotation(ledger_.table(), queue.row.number, rotation, share);
  std::vector<Candidate> others = FindInOrder(queue, tasks_max - rotating.size(), resumed);
  rotation.tasks = rotating.size();
  std::vector<Candidate> found;
  for (auto other = others.begin(); found.size() < tasks_max;) {
    rotation.rests = IsTurnOf(rotation, tasks_max - found.size());
    if (rotation.rests) {
      RotatingTask& task = rotating[rotating.size() - rotation.tasks--];
      found.push_back({.sequence = task.sequence, .task_id = std::move(task.task_id)});
    } else {
      found.push_back(std::move(*other++));
    }
  }
  return found;
}

std::vector<Candidate> TaskPicker::FindInOrder(const CachedQueue& queue, size_t tasks_max,
                                               std::span<const uint64_t> resumed) {
  std::vector<Candidate> found;
  FindReturned(queue, tasks_max + resumed.size(), &found);
  std::erase_if(found, [&](const Candidate& task) { return std::ranges::binary_search(resumed, task.sequence); });
  // Returned tasks before the head of the line come first. Only the rest can come from the line.
  const auto before = static_cast<size_t>(
      std::count_if(found.begin(), found.end(), [&](const Candidate& task) { return task.sequence < queue.row.head; }));
  if (before < tasks_max) FindInLine(queue, tasks_max - before, &found);
  std::sort(found.begin(), found.end(), [](const auto& a, const auto& b) { return a.sequence < b.sequence; });
  FILA_INVARIANT(found.size() >= tasks_max, "a queue has fewer ready tasks than it counts");
  found.resize(tasks_max);
  return found;
}

void TaskPicker::FindReturned(const CachedQueue& queue, size_t tasks_max, std::vector<Candidate>* found) {
  const size_t returned_max = std::min(tasks_max, static_cast<size_t>(queue.row.returned));
  if (returned_max == 0) return;
  SequenceKey(RowKind::kReturned, queue.row.number, queue.row.returned_from, &key_);
  SequenceKey(RowKind::kReturned, queue.row.number, kNoSequence, &end_key_);
  ledger_.Scan(key_, end_key_, [&](auto key, auto value) {
    found->push_back({SequenceOf(key), false, std::string(value), {}, {}});
    return found->size() < returned_max;
  });
}

void TaskPicker::FindInLine(const CachedQueue& queue, size_t tasks_max, std::vector<Candidate>* found) {
  size_t left = std::min(tasks_max, static_cast<size_t>(queue.row.in_line()));
  if (left == 0) return;
  SequenceKey(RowKind::kLine, queue.row.number, queue.row.head, &key_);
  SequenceKey(RowKind::kLine, queue.row.number, kNoSequence, &end_key_);
  ledger_.Scan(key_, end_key_, [&](auto key, auto value) {
    RowReader reader(value);
    Candidate& task = found->emplace_back();
    task.sequence = SequenceOf(key);
    task.from_line = true;
    task.task_id = reader.String();
    task.task_bytes = reader.String();
    if (entry_.results == Results::kWanted) task.content = reader.rest();
    return --left > 0;
  });
}

bool TaskPicker::AllowsStart(const CachedQueue& queue) const { return TokenBucket(queue).Allows(entry_.now_us) > 0; }

LaneInTurn TaskPicker::TasksOf(const CachedQueue& queue, uint32_t number, const LaneRow& lane) const {
  LaneInTurn tasks{.left = lane.ready,
                   .cursor = {.lane = number, .ready = lane.in_order(), .ready_from = lane.ready_from},
                   .rotation = lane.rotation};
  tasks.rotation.rests = !rules_.IsRotationNext(queue, lane);
  return tasks;
}

LaneInTurn TaskPicker::PlainTasks(const CachedQueue& queue, uint64_t tasks_max, std::span<const uint64_t> resumed) {
  LaneInTurn tasks{.left = std::min(tasks_max, queue.row.plain_ready() - resumed.size()), .cursor = {}};
  if (tasks.left > 0) tasks.plain = FindPlain(queue, tasks.left, resumed);
  std::ranges::reverse(tasks.plain);
  return tasks;
}

std::optional<Candidate> TaskPicker::TakeOne(LaneInTurn* lane, size_t expected) {
  if (lane->left == 0) return std::nullopt;
  --lane->left;
  if (lane->cursor.lane == 0) {
    Candidate task = std::move(lane->plain.back());
    lane->plain.pop_back();
    return task;
  }
  RotationRow& rotation = lane->rotation;
  const bool rotates = IsTurnOf(rotation, lane->left + 1);
  rotation.rests = rotates;
  if (rotates) {
    RotatingTask task = std::move(ReadRotation(ledger_.table(), lane->cursor.lane, rotation, 1).front());
    rotation.from = task.position + 1;
    --rotation.tasks;
    return Candidate{.sequence = task.sequence, .task_id = std::move(task.task_id)};
  }
  const std::optional<LaneHeads::Row> row = lane_heads_.Next(&lane->cursor, expected);
  if (!row.has_value()) return std::nullopt;
  const ReadyRow ready = DecodeReady(row->value);
  return Candidate{
      .sequence = row->sequence, .task_id = std::string(ready.task_id), .task_bytes = std::string(ready.task_row)};
}

std::vector<Candidate> TaskPicker::FindText(CachedQueue* queue, const storage::v1::LeaseCommand& command,
                                            storage::v1::LeaseOutcome* outcome) {
  const bool named = !command.task_ids().empty();
  std::vector<Candidate> found = named ? FindNamed(*queue, command) : FindForWorker(queue, command.worker_id(), 1);
  if (found.empty() ? !named : IsText(ledger_.table(), queue->row.number, DecodeTask(found.front().task_bytes))) {
    return found;
  }
  outcome->set_passed_over(true);
  ready_hints_.Note(*queue);  // or the leader would take the queue for empty
  return {};
}

std::vector<Candidate> TaskPicker::FindNamed(const CachedQueue& queue, const storage::v1::LeaseCommand& command) {
  if (rules_.AllowedFor(queue, command.worker_id()) == Allowed::kNothing) return {};
  for (int i = 0; i < std::min(command.task_ids_size(), kNamedTasksMax); ++i) {
    TaskRow row;
    if (!states_.Find(queue, command.task_ids(i), &row) || row.state != TaskState::kReady) continue;
    if (!row.resumes && !AllowsStart(queue)) continue;
    const bool suspect = row.suspicion != Suspicion::kNone;
    if (suspect ? WaitsAsSuspect(queue, row, command.worker_id()) : WaitsForItsGroup(queue, row)) continue;
    Candidate task{.sequence = row.sequence,
                   .from_line = row.in_line && row.token == 0,
                   .task_id = command.task_ids(i),
                   .out_of_turn = true};
    Encode(row, &task.task_bytes);
    return {task};
  }
  return {};
}

bool TaskPicker::WaitsAsSuspect(const CachedQueue& queue, const TaskRow& row, std::string_view worker_id) {
  return rules_.AllowedFor(queue, worker_id) != Allowed::kAll || !rules_.HasRoomForSuspect(queue, row.lane) ||
         (NeedsWholeWorker(queue, row) && lease_index_.HoldsAny(queue.row.number, worker_id));
}

// In an ordered group, no task passes another.
bool TaskPicker::WaitsForItsGroup(const CachedQueue& queue, const TaskRow& row) {
  if (row.lane == 0) return false;
  std::string bytes;
  const LaneRow lane = rules_.ReadLane(row.lane, &bytes);
  if (row.resumes && rules_.StopsResuming(queue, lane.group)) return true;
  const std::optional<uint64_t> room =
      row.resumes ? rules_.PlacesInGroup(queue, row.lane, lane) : rules_.RoomInGroup(queue, row.lane, lane);
  if (room == uint64_t{0}) return true;
  if (!rules_.IsOrdered(queue, lane)) return false;
  if (rules_.LaneAhead(lane) != 0) return true;
  if (lane.rotation.tasks > 0) {
    return ReadRotation(ledger_.table(), row.lane, lane.rotation, 1).front().sequence != row.sequence;
  }
  lane_heads_.Trim();
  LaneHeads::Cursor cursor{.lane = row.lane, .ready = lane.ready, .ready_from = lane.ready_from};
  const std::optional<LaneHeads::Row> first = lane_heads_.Next(&cursor, 1);
  return !first.has_value() || first->sequence != row.sequence;
}

}  // namespace fila::queue
