#include "server/queue/views/ready_times.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/queue/rules/lane_index.h"
#include "server/queue/rules/rotation.h"

namespace fila::queue {
namespace {

constexpr size_t kFewLanes = 100;
constexpr size_t kLanesSeenMax = 1000;
constexpr size_t kFewPlaces = 25;
constexpr size_t kPlacesSeenMax = 1000;
// For each priority, of the lanes that wait for their turn and of the parked ones.
constexpr size_t kTurnsSeenMax = 25;

class ReadySearch {
 public:
  ReadySearch(const Table& table, const QueueRow& queue) : table_(table), queue_(queue) {}

  const ReadyTimes& times() const { return times_; }

  void LookAtLine() {
    SequenceKey(RowKind::kLine, queue_.number, queue_.head, &from_);
    table_.Scan(from_, SequenceKey(RowKind::kLine, queue_.number, kNoSequence, &to_), [&](auto, auto value) {
      Note(TaskIn(value));
      return false;
    });
  }

  // `number`: of the queue, or of one of its lanes.
  void LookAtReturned(uint32_t number, uint64_t first) {
    if (first >= newer_from_) return;
    SequenceKey(RowKind::kReturned, number, first, &from_);
    table_.Scan(from_, SequenceKey(RowKind::kReturned, number, kNoSequence, &to_), [&](auto, auto value) {
      const std::optional<int64_t> enqueued_us = LookAtTask(DecodeReady(value).task_id);
      // The tasks behind it were enqueued no earlier, and none is ready before its enqueue.
      return enqueued_us.has_value() && enqueued_us < times_.ready_us && ++late_seen_ <= kLateTasksSeenMax;
    });
  }

  // The first has waited longest, but any can be the oldest.
  void LookAtRotation(uint32_t number, const RotationRow& rotation) {
    const size_t tasks_max = std::max<size_t>(1, kLateTasksSeenMax - std::min(rotating_seen_, kLateTasksSeenMax));
    for (const RotatingTask& task : ReadRotation(table_, number, rotation, tasks_max)) {
      LookAtTask(task.task_id);
      ++rotating_seen_;
    }
  }

  void LookAtSuspects() {
    SuspectRange(queue_, &from_, &to_);
    table_.Scan(from_, to_, [&](auto, auto task_id) {
      LookAtTask(task_id);
      return false;
    });
  }

  void LookAtLanes() {
    std::vector<std::pair<uint64_t, uint32_t>> fronts;
    for (const uint32_t lane : ChooseLanes()) {
      if (!table_.Get(NumberKey(RowKind::kLane, lane, &key_), &bytes_)) continue;
      const LaneRow row = DecodeLane(bytes_);
      if (row.in_order() > 0) fronts.emplace_back(row.ready_from, lane);
      LookAtRotation(lane, row.rotation);
    }
    // The lane with the oldest front usually rules out all others.
    std::ranges::sort(fronts);
    for (const auto& [front, lane] : fronts) LookAtReturned(lane, front);
  }

 private:
  // None if the oldest tasks settle the search, as they do unless they are delayed or dead. To read on past those costs
  // more than to read lanes, because their rows have the payloads. So it does that only if the lanes are too many.
  std::vector<uint32_t> ChooseLanes() {
    std::vector<uint32_t> lanes;
    const auto add_lanes = [&](std::string_view from, std::string_view to, size_t left) {
      table_.Scan(from, to, [&](auto, auto value) {
        lanes.push_back(RowReader(value).BigEndian32());
        return --left > 0;
      });
    };
    const uint32_t of = queue_.lanes;
    for (const auto& [lanes_max, places_max] :
         {std::pair(kFewLanes, kFewPlaces), std::pair(kLanesSeenMax, kPlacesSeenMax)}) {
      lanes.clear();
      add_lanes(LaneNameKey(of, 0, "", &from_), LaneNameKey(of, kPriorityMax + 1, "", &to_), lanes_max + 1);
      if (lanes.size() <= lanes_max) return lanes;
      if (LookAtPlaces(std::min<size_t>(queue_.leased + places_max, kPlacesSeenMax))) return {};
    }
    lanes.resize(kFewLanes);
    for (uint32_t priority = 0; priority <= kPriorityMax; ++priority) {
      add_lanes(TurnKey(of, priority, 0, &from_), TurnKey(of, priority, kParked, &to_), kTurnsSeenMax);
      add_lanes(TurnKey(of, priority, kParked, &from_), TurnKey(of, priority, kNoSequence, &to_), kTurnsSeenMax);
    }
    std::ranges::sort(lanes);
    lanes.erase(std::unique(lanes.begin(), lanes.end()), lanes.end());
    return lanes;
  }

  // Goes through the tasks of all lanes in the order in which they were added, whatever holds them back. Returns
  // whether no further one can have waited longer.
  bool LookAtPlaces(size_t left) {
    SequenceKey(RowKind::kLater, queue_.number, std::max(queue_.oldest, queue_.removed_below), &from_);
    table_.Scan(from_, SequenceKey(RowKind::kLater, queue_.number, kNoSequence, &to_), [&](auto, auto value) {
      const std::optional<int64_t> enqueued_us = LookAtTask(RowReader(value).String());
      return enqueued_us < times_.ready_us.value_or(kNever) && --left > 0;
    });
    return left > 0;
  }

  // Returns when it was enqueued.
  std::optional<int64_t> LookAtTask(std::string_view task_id) {
    if (!table_.Get(TaskKey(queue_.number, task_id, &key_), &bytes_)) return std::nullopt;
    const TaskRow task = DecodeTask(bytes_);
    if (task.state == TaskState::kReady) Note(task);
    return task.enqueued_us;
  }

  void Note(const TaskRow& task) {
    times_.oldest = std::min(times_.oldest, task.sequence);
    times_.enqueued_us = std::min(times_.enqueued_us.value_or(kNever), task.enqueued_us);
    times_.ready_us = std::min(times_.ready_us.value_or(kNever), std::max(task.enqueued_us, task.ready_us));
    if (task.enqueued_us >= times_.ready_us) newer_from_ = std::min(newer_from_, task.sequence);
  }

  const Table& table_;
  const QueueRow& queue_;
  ReadyTimes times_;
  uint64_t newer_from_ = kNoSequence;  // no task from this place on is older, or has waited longer
  size_t late_seen_ = 0;
  size_t rotating_seen_ = 0;
  std::string from_;
  std::string to_;
  std::string key_;
  std::string bytes_;
};

}  // namespace

ReadyTimes FindReadyTimes(const Table& table, const QueueRow& queue) {
  ReadySearch search(table, queue);
  if (queue.in_line() > 0) search.LookAtLine();
  if (queue.suspects > 0) search.LookAtSuspects();
  if (queue.returned > 0) search.LookAtReturned(queue.number, queue.returned_from);
  search.LookAtRotation(queue.number, queue.rotation);
  if (queue.laned > 0) search.LookAtLanes();
  return search.times();
}

}  // namespace fila::queue
