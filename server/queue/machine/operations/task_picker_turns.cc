// Chooses the next tasks of a queue that has lanes: by priority, and in turns (docs/internals/task-rules.md, Order).
#include <algorithm>
#include <span>

#include "absl/container/node_hash_map.h"
#include "server/queue/machine/operations/task_picker.h"
#include "server/queue/rules/rotation.h"

namespace fila::queue {

// A lane, or the tasks without one, while tasks are chosen.
struct TaskPicker::LaneInTurn {
  uint64_t turn = 0;
  uint64_t left = 0;             // how many may still be taken
  uint64_t* room = nullptr;      // the same for all lanes of its group, if there is a limit
  LaneHeads::Cursor cursor;      // of lane 0: the tasks without a lane
  std::vector<Candidate> plain;  // the first of those, in reverse order
  RotationRow rotation = {};     // without the tasks that were chosen
};

// What one dequeue has chosen so far.
struct TaskPicker::Choice {
  size_t missing() const { return full.size() >= kParkingsMax ? 0 : tasks_max - found.size(); }

  size_t tasks_max = 0;
  std::vector<Candidate> found;
  absl::node_hash_map<std::string, uint64_t> room;  // by group
  std::vector<uint32_t> full;                       // lanes whose group was at its limit from the start
};

// Adds the lanes whose turn is next, from *turn on. Returns false if there are no more.
bool TaskPicker::AddLanes(const CachedQueue& queue, uint32_t priority, uint64_t* turn, Choice* choice,
                          std::vector<LaneInTurn>* lanes) {
  const size_t lanes_max = choice->missing();
  const bool first = *turn == 0;
  const std::vector<Turn> turns = lane_index_.Next(queue.row.lanes, priority, *turn, lanes_max);
  lanes->reserve(turns.size() + 1);
  std::string bytes;
  for (const Turn& next : turns) {
    *turn = next.turn + 1;
    const LaneRow lane = rules_.ReadLane(next.lane, &bytes);
    LaneInTurn one{.turn = next.turn,
                   .left = lane.ready,
                   .cursor = {.lane = next.lane, .ready = lane.in_order(), .ready_from = lane.ready_from},
                   .rotation = lane.rotation};
    one.rotation.rests = !rules_.IsRotationNext(queue, lane);
    if (const std::optional<uint64_t> room = rules_.RoomInGroup(queue, next.lane, lane)) {
      const bool can_park = !rules_.IsOrdered(queue, lane) || entry_.version >= kApplyVersionOfParkedOrder;
      if (*room == 0 && can_park) choice->full.push_back(next.lane);
      one.room = &choice->room.try_emplace(std::string(lane.group), *room).first->second;
    }
    lanes->push_back(std::move(one));
  }
  if (first && priority == 0 && queue.row.plain_ready() > 0) {
    LaneInTurn plain{.turn = queue.row.turn, .left = std::min<uint64_t>(lanes_max, queue.row.plain_ready())};
    plain.plain = FindPlain(queue, plain.left);
    std::ranges::reverse(plain.plain);
    const auto later = std::find_if(lanes->begin(), lanes->end(), [&](const auto& a) { return a.turn > plain.turn; });
    lanes->insert(later, std::move(plain));
  }
  return turns.size() == lanes_max;
}

// Takes the lane's next task, if it has one. `expected`: how many it is likely to deliver.
void TaskPicker::TakeOne(LaneInTurn* lane, size_t expected, Choice* choice) {
  if (lane->left == 0 || (lane->room != nullptr && *lane->room == 0)) return;
  --lane->left;
  if (lane->cursor.lane == 0) {
    choice->found.push_back(std::move(lane->plain.back()));
    return lane->plain.pop_back();
  }
  if (lane->room != nullptr) expected = std::min<size_t>(expected, (*lane->room)--);
  RotationRow& rotation = lane->rotation;
  const bool rotates = IsTurnOf(rotation, lane->left + 1);
  rotation.rests = rotates;
  if (rotates) {
    RotatingTask task = std::move(ReadRotation(ledger_.table(), lane->cursor.lane, rotation, 1).front());
    rotation.from = task.position + 1;
    --rotation.tasks;
    return choice->found.push_back({.sequence = task.sequence, .task_id = std::move(task.task_id)});
  }
  const std::optional<LaneHeads::Row> row = lane_heads_.Next(&lane->cursor, expected);
  if (!row.has_value()) return;
  const ReadyRow ready = DecodeReady(row->value);
  choice->found.push_back(
      {.sequence = row->sequence, .task_id = std::string(ready.task_id), .task_bytes = std::string(ready.task_row)});
}

std::vector<Candidate> TaskPicker::FindByTurn(CachedQueue* queue, size_t tasks_max) {
  if (!lanes_.Wake(queue)) return {};
  lane_heads_.Trim();
  Choice choice{.tasks_max = tasks_max};
  choice.found.reserve(tasks_max);
  const auto give_turns = [&](std::span<LaneInTurn> lanes) {
    const size_t taken = choice.found.size();
    for (LaneInTurn& lane : lanes) {
      if (choice.missing() > 0) TakeOne(&lane, choice.missing() / lanes.size(), &choice);
    }
    return choice.found.size() > taken;
  };
  for (uint32_t below = kPriorityMax + 1; below-- > 0 && choice.missing() > 0;) {
    const uint32_t priority = entry_.Planted(PlantedBug::kPriorityIgnored) ? kPriorityMax - below : below;
    // Usually there are enough lanes for one task each. Only those of busy groups deliver none.
    std::vector<LaneInTurn> lanes;
    uint64_t turn = 0;
    for (bool more = true; more && choice.missing() > 0;) {
      const size_t before = lanes.size();
      more = AddLanes(*queue, priority, &turn, &choice, &lanes);
      give_turns(std::span(lanes).subspan(before));
    }
    while (choice.missing() > 0 && give_turns(lanes)) {
    }
  }
  for (const uint32_t lane : choice.full) lanes_.Park(queue, lane);
  return std::move(choice.found);
}

}  // namespace fila::queue
