// Rule 18: a legacy worker can only take text, so it passes over other tasks (server/gateway/text_dequeue.h).
#include <algorithm>

#include "common/names.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"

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

std::vector<TaskMachine::Candidate> TaskMachine::FindText(CachedQueue* queue, const storage::v1::LeaseCommand& command,
                                                          storage::v1::LeaseOutcome* outcome) {
  const bool named = !command.task_ids().empty();
  std::vector<Candidate> found = named ? FindNamed(*queue, command) : FindForWorker(queue, command.worker_id(), 1);
  if (found.empty() ? !named : IsText(ledger_.table(), queue->row.number, DecodeTask(found.front().task_bytes))) {
    return found;
  }
  outcome->set_passed_over(true);
  NoteReady(*queue);  // or the leader would take the queue for empty
  return {};
}

std::vector<TaskMachine::Candidate> TaskMachine::FindNamed(const CachedQueue& queue,
                                                           const storage::v1::LeaseCommand& command) {
  if (rules_.AllowedFor(queue, command.worker_id()) == Allowed::kNothing) return {};
  for (int i = 0; i < std::min(command.task_ids_size(), kNamedTasksMax); ++i) {
    TaskRow row;
    if (!FindTask(queue, command.task_ids(i), &row) || row.state != TaskState::kReady) continue;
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

bool TaskMachine::WaitsAsSuspect(const CachedQueue& queue, const TaskRow& row, std::string_view worker_id) {
  return rules_.AllowedFor(queue, worker_id) != Allowed::kAll || !rules_.HasRoomForSuspect(queue, row.lane) ||
         (NeedsWholeWorker(queue, row) && holdings_.HoldsAny(queue.row.number, worker_id));
}

// In an ordered group, no task passes another.
bool TaskMachine::WaitsForItsGroup(const CachedQueue& queue, const TaskRow& row) {
  if (row.lane == 0) return false;
  std::string bytes;
  const LaneRow lane = ReadLane(row.lane, &bytes);
  if (rules_.RoomInGroup(queue, row.lane, lane) == uint64_t{0}) return true;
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
