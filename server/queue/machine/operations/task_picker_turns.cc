// How batches before kApplyVersionOfShares choose among lanes: by priority, and in turns, whatever each group holds.
#include <algorithm>
#include <span>

#include "absl/container/node_hash_map.h"
#include "server/queue/machine/operations/task_picker.h"

namespace fila::queue {

// One dequeue.
class TaskPicker::Rounds {
 public:
  Rounds(TaskPicker* picker, CachedQueue* queue, size_t tasks_max)
      : picker_(*picker), queue_(*queue), tasks_max_(tasks_max) {
    found_.reserve(tasks_max);
  }

  size_t missing() const { return full_.size() >= kParkingsMax ? 0 : tasks_max_ - found_.size(); }

  void Run(uint32_t priority) {
    // Usually there are enough lanes for one task each. Only those of busy groups deliver none.
    std::vector<Lane> lanes;
    uint64_t turn = 0;
    for (bool more = true; more && missing() > 0;) {
      const size_t before = lanes.size();
      more = AddLanes(priority, &turn, &lanes);
      GiveTurns(std::span(lanes).subspan(before));
    }
    while (missing() > 0 && GiveTurns(lanes)) {
    }
  }

  std::vector<Candidate> Finish() {
    for (const uint32_t lane : full_) picker_.lanes_.Park(&queue_, lane);
    return std::move(found_);
  }

 private:
  struct Lane {
    uint64_t turn = 0;
    LaneInTurn tasks;
    uint64_t* room = nullptr;  // how many more its group may get, if there is a limit
  };

  // Adds the lanes whose turn is next, from *turn on. Returns false if there are no more.
  bool AddLanes(uint32_t priority, uint64_t* turn, std::vector<Lane>* lanes) {
    DeliveryRules& rules = picker_.rules_;
    const size_t lanes_max = missing();
    const bool first = *turn == 0;
    const std::vector<Turn> turns = picker_.lane_index_.Next(queue_.row.lanes, priority, *turn, lanes_max);
    lanes->reserve(turns.size() + 1);
    std::string bytes;
    for (const Turn& next : turns) {
      *turn = next.turn + 1;
      const LaneRow lane = rules.ReadLane(next.lane, &bytes);
      Lane& one = lanes->emplace_back(Lane{.turn = next.turn, .tasks = picker_.TasksOf(queue_, next.lane, lane)});
      if (const std::optional<uint64_t> room = rules.RoomInGroup(queue_, next.lane, lane)) {
        const bool can_park = !rules.IsOrdered(queue_, lane) || picker_.entry_.version >= kApplyVersionOfParkedOrder;
        if (*room == 0 && can_park) full_.push_back(next.lane);
        one.room = &room_.try_emplace(std::string(lane.group), *room).first->second;
      }
    }
    if (first && priority == 0 && queue_.row.plain_ready() > 0) {
      const auto later = std::ranges::find_if(*lanes, [&](const Lane& lane) { return lane.turn > queue_.row.turn; });
      lanes->insert(later, Lane{.turn = queue_.row.turn, .tasks = picker_.PlainTasks(queue_, lanes_max)});
    }
    return turns.size() == lanes_max;
  }

  // Returns whether any lane had a task.
  bool GiveTurns(std::span<Lane> lanes) {
    const size_t taken = found_.size();
    for (Lane& lane : lanes) {
      if (missing() == 0 || lane.tasks.left == 0 || (lane.room != nullptr && *lane.room == 0)) continue;
      size_t expected = missing() / lanes.size();
      if (lane.room != nullptr) expected = std::min<size_t>(expected, (*lane.room)--);
      if (std::optional<Candidate> task = picker_.TakeOne(&lane.tasks, expected)) found_.push_back(*std::move(task));
    }
    return found_.size() > taken;
  }

  TaskPicker& picker_;
  CachedQueue& queue_;
  const size_t tasks_max_;
  std::vector<Candidate> found_;
  absl::node_hash_map<std::string, uint64_t> room_;  // by group
  std::vector<uint32_t> full_;                       // lanes whose group was at its limit from the start
};

std::vector<Candidate> TaskPicker::FindByTurn(CachedQueue* queue, size_t tasks_max) {
  if (!lanes_.Wake(queue)) return {};
  lane_heads_.Trim();
  Rounds rounds(this, queue, tasks_max);
  for (uint32_t below = kPriorityMax + 1; below-- > 0 && rounds.missing() > 0;) {
    rounds.Run(entry_.Planted(PlantedBug::kPriorityIgnored) ? kPriorityMax - below : below);
  }
  return rounds.Finish();
}

}  // namespace fila::queue
