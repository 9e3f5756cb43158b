#include "server/queue/views/ready_times.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>

#include "server/queue/rules/rotation.h"

namespace fila::queue {
namespace {

constexpr size_t kLanesSeenMax = 100;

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
    if (first == kNoSequence) return;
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
    std::set<uint32_t> lanes;
    const auto add_lanes = [&](std::string_view from, std::string_view to) {
      size_t left = kLanesSeenMax;
      table_.Scan(from, to, [&](auto, auto value) {
        lanes.insert(RowReader(value).BigEndian32());
        return --left > 0;
      });
    };
    add_lanes(TurnKey(queue_.lanes, kPriorityMax, 0, &from_), TurnKey(queue_.lanes, 0, kNoSequence, &to_));
    // The tasks of an ordered group are ready, too, while it has no turn.
    add_lanes(LaneNameKey(queue_.lanes, 0, "", &from_), LaneNameKey(queue_.lanes, kPriorityMax + 1, "", &to_));
    for (const uint32_t lane : lanes) {
      if (!table_.Get(NumberKey(RowKind::kLane, lane, &key_), &bytes_)) continue;
      const LaneRow row = DecodeLane(bytes_);
      if (row.in_order() > 0) LookAtReturned(lane, row.ready_from);
      LookAtRotation(lane, row.rotation);
    }
  }

 private:
  // Returns when it was enqueued.
  std::optional<int64_t> LookAtTask(std::string_view task_id) {
    if (!table_.Get(TaskKey(queue_.number, task_id, &key_), &bytes_)) return std::nullopt;
    const TaskRow task = DecodeTask(bytes_);
    Note(task);
    return task.enqueued_us;
  }

  void Note(const TaskRow& task) {
    times_.oldest = std::min(times_.oldest, task.sequence);
    times_.enqueued_us = std::min(times_.enqueued_us.value_or(kNever), task.enqueued_us);
    times_.ready_us = std::min(times_.ready_us.value_or(kNever), std::max(task.enqueued_us, task.ready_us));
  }

  const Table& table_;
  const QueueRow& queue_;
  ReadyTimes times_;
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
