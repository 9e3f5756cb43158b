#include "server/queue/views/blockers.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "server/queue/rows/lookup.h"
#include "server/queue/rules/rotation.h"
#include "server/queue/views/views.h"

namespace fila::queue {
namespace {

using storage::v1::Hold;

// The oldest delayed task usually stands behind few others.
constexpr size_t kPlacesAtOnce = 50;

}  // namespace

void Blockers::AddLeasesOfQueue(Hold* hold) {
  hold->set_holder_count(hold->holder_count() + view_->queue().row.leased);
  NameLeases(0, std::numeric_limits<uint32_t>::max(), hold);
}

void Blockers::AddGroup(uint32_t number, const LaneRow& lane, Blocking blocking, Hold* hold) {
  std::vector<uint32_t> lanes = view_->lanes().Siblings(lane);
  lanes.push_back(number);
  std::string bytes;
  for (const uint32_t one : lanes) {
    const LaneRow row = view_->rules().ReadLane(one, &bytes);
    const uint64_t leased = view_->lease_index().LeasedIn(one);
    const uint64_t suspects = blocking >= Blocking::kSuspects ? row.suspects : 0;
    const uint64_t retries = blocking >= Blocking::kRetries ? row.busy - row.suspects - leased : 0;
    hold->set_holder_count(hold->holder_count() + leased + suspects + retries);
    if (leased > 0) NameLeases(one, one, hold);
    if (suspects > 0) Name(Suspects()[one], hold);
    if (retries > 0) NameRetries(one, row, retries, hold);
  }
}

void Blockers::AddTask(uint64_t sequence, Hold* hold) {
  hold->set_holder_count(hold->holder_count() + 1);
  Name({sequence}, hold);
}

uint64_t Blockers::FirstReady(uint32_t number, const LaneRow& lane) const {
  uint64_t first = kNoSequence;
  if (lane.ready == 0) return first;
  if (view_->rules().IsRotationNext(view_->queue(), lane)) {
    return ReadRotation(view_->table(), number, lane.rotation, 1).front().sequence;
  }
  std::string from;
  std::string to;
  SequenceKey(RowKind::kReturned, number, lane.ready_from, &from);
  view_->table().Scan(from, SequenceKey(RowKind::kReturned, number, kNoSequence, &to), [&](auto key, auto) {
    first = SequenceOf(key);
    return false;
  });
  return first;
}

uint64_t Blockers::OldestDelayed() {
  const QueueRow& queue = view_->queue().row;
  PlaceRange range{.from = std::max(queue.oldest, queue.removed_below), .line_to = queue.head};
  std::string key;
  std::string bytes;
  for (size_t seen = 0; seen < kWaitersSeenMax && range.from != kNoSequence; seen += kPlacesAtOnce) {
    const PlacedTasks placed = FindPlaced(view_->table(), queue.number, range, kPlacesAtOnce);
    for (const PlacedTask& task : placed.tasks) {
      TaskRow row;
      const bool found = FindTask(view_->table(), queue, task.task_id, &key, &bytes, &row);
      if (found && row.state == TaskState::kDelayed) return task.sequence;
    }
    range.from = placed.next;
  }
  return DueFirst().oldest;
}

std::optional<Hold::Holder> Blockers::Describe(uint64_t sequence) const {
  const QueueRow& queue = view_->queue().row;
  Hold::Holder holder;
  holder.set_task_id(FindTaskId(view_->table(), queue.number, sequence));
  std::string key;
  std::string bytes;
  TaskRow row;
  const bool found = !holder.task_id().empty() && FindTask(view_->table(), queue, holder.task_id(), &key, &bytes, &row);
  if (!found || row.state == TaskState::kEnded) return std::nullopt;
  holder.set_worker_id(row.worker_id.data(), row.worker_id.size());
  holder.set_state(StateOf(row));
  holder.set_suspect(row.suspicion != Suspicion::kNone);
  holder.set_held(row.held);
  return holder;
}

void Blockers::Name(const std::vector<uint64_t>& places, Hold* hold) const {
  for (const uint64_t sequence : places) {
    if (IsFull(*hold)) return;
    if (std::optional<Hold::Holder> holder = Describe(sequence)) *hold->add_holders() = *std::move(holder);
  }
}

void Blockers::NameLeases(uint32_t first_lane, uint32_t last_lane, Hold* hold) const {
  const QueueRow& queue = view_->queue().row;
  const LeaseIndex::Places& leases = view_->lease_index().Leases(queue.number);
  auto lease = leases.lower_bound({first_lane, queue.removed_below});
  for (size_t seen = 0; seen < kWaitersSeenMax && lease != leases.end(); ++seen, ++lease) {
    if (lease->first > last_lane || IsFull(*hold)) return;
    if (lease->second >= queue.removed_below) Name({lease->second}, hold);
  }
}

// A lease moves `ready_from` just past its task. So the retry of an ordered group is there, unless an older task has
// joined the lane since.
void Blockers::NameRetries(uint32_t number, const LaneRow& lane, uint64_t retries, Hold* hold) {
  if (IsFull(*hold)) return;
  const QueueRow& queue = view_->queue().row;
  const std::string task_id = FindTaskId(view_->table(), queue.number, lane.ready_from - 1);
  std::string key;
  std::string bytes;
  TaskRow row;
  const bool is_there = retries == 1 && !task_id.empty() &&
                        FindTask(view_->table(), queue, task_id, &key, &bytes, &row) && row.lane == number &&
                        row.state == TaskState::kDelayed && HoldsUpGroup(row);
  Name(is_there ? std::vector<uint64_t>{row.sequence} : DueFirst().retries[number], hold);
}

Blockers::Places& Blockers::Suspects() {
  if (suspects_.has_value()) return *suspects_;
  Places& places = suspects_.emplace();
  std::string from;
  std::string to;
  SuspectRange(view_->queue().row, &from, &to);
  size_t seen = 0;
  view_->table().Scan(from, to, [&](auto key, auto) {
    places[LaneOfSuspect(key)].push_back(SequenceOfSuspect(key));
    return ++seen < kWaitersSeenMax;
  });
  return places;
}

// Among the delayed tasks of all queues.
Blockers::Delayed& Blockers::DueFirst() {
  if (due_first_.has_value()) return *due_first_;
  Delayed& delayed = due_first_.emplace(Delayed{});
  const QueueRow& queue = view_->queue().row;
  std::string from;
  std::string to;
  std::string key;
  std::string bytes;
  size_t seen = 0;
  DueKey(RowKind::kDelayDue, view_->meta().delay_due_us, 0, &from);
  view_->table().Scan(from, DueKey(RowKind::kDelayDue, kNever, kNoSequence, &to), [&](auto, auto value) {
    const TaskName name = DecodeTaskName(value);
    TaskRow row;
    if (name.queue == queue.number && FindTask(view_->table(), queue, name.task_id, &key, &bytes, &row) &&
        row.state == TaskState::kDelayed) {
      delayed.oldest = std::min(delayed.oldest, row.sequence);
      if (HoldsUpGroup(row)) delayed.retries[row.lane].push_back(row.sequence);
    }
    return ++seen < kWaitersSeenMax;
  });
  return delayed;
}

}  // namespace fila::queue
