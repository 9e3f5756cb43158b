#include "server/queue/machine/state/ready_index.h"

#include <algorithm>

#include "server/queue/rules/resuming.h"
#include "server/queue/rules/rotation.h"

namespace fila::queue {

uint64_t ReadyIndex::PositionInRotation(const CachedQueue& queue, const TaskRow& row) {
  if (entry_.version < kApplyVersionOfRotations || entry_.Planted(PlantedBug::kRotationIgnored)) return 0;
  if (!KeepsComingBack(row) || row.suspicion != Suspicion::kNone) return 0;
  std::string bytes;
  if (row.lane != 0 && queue.settings.ordered_groups() && rules_.IsOrdered(queue, rules_.ReadLane(row.lane, &bytes)))
    return 0;
  return row.last_end == LeaseEnd::kReleased && !IsReleasedOften(row) ? row.position : meta_.next_token++;
}

void ReadyIndex::Add(CachedQueue* queue, std::string_view task_id, const TaskRow& row) {
  if (row.suspicion != Suspicion::kNone) return AddSuspect(queue, task_id, row);
  if (row.resumes) AddResuming(task_id, row, &queue->row, &ledger_);
  if (row.lane != 0) return EnterLane(queue, task_id, row);
  if (row.position != 0) return JoinRotation(queue->row.number, task_id, row, &queue->row.rotation, &ledger_);
  const uint64_t sequence = row.sequence;
  ledger_.Put(SequenceKey(RowKind::kReturned, queue->row.number, sequence, &key_), task_id);
  queue->row.returned_from = std::min(queue->row.returned_from, sequence);
  ++queue->row.returned;
}

void ReadyIndex::Remove(CachedQueue* queue, TaskRow* row) {
  QueueRow& counts = queue->row;
  if (row->suspicion != Suspicion::kNone) {
    RemoveSuspect(queue, row, 0);
    return lanes_.Change(queue, row->lane, [](LaneRow* lane) { --lane->busy; });
  }
  if (row->resumes) RemoveResuming(*row, &counts, &ledger_);
  if (row->in_line && row->token == 0) return;  // still in the line
  if (row->position != 0) {
    if (row->lane == 0) return LeaveRotation(counts.number, *row, &counts.rotation, &ledger_);
    --counts.laned;
    return lanes_.Change(queue, row->lane, [&](LaneRow* lane) {
      --lane->ready;
      LeaveRotation(row->lane, *row, &lane->rotation, &ledger_);
    });
  }
  if (row->lane != 0) {
    --counts.laned;
    lanes_.Change(queue, row->lane, [](LaneRow* lane) { --lane->ready; });
    return lane_heads_.Remove(row->lane, row->sequence);
  }
  if (--counts.returned == 0) counts.returned_from = kNoSequence;
  ledger_.Delete(SequenceKey(RowKind::kReturned, counts.number, row->sequence, &key_));
}

void ReadyIndex::Deliver(CachedQueue* queue, const Candidate& candidate, TaskRow* row) {
  queue->row.others_next = false;
  queue->row.passes = candidate.passes.value_or(queue->row.passes);
  Take(queue, candidate, row);
  // A suspect is delivered apart, so it must not use up the turn of the other tasks.
  const bool has_turn = row->suspicion == Suspicion::kNone || entry_.version < kApplyVersionOfRotations;
  if (row->lane == 0 && queue->row.lanes != 0 && has_turn) queue->row.turn = queue->row.next_turn++;
}

// Whatever stands in the line after its head is ready. So a task that dies there, or is leased out of turn, must go.
void ReadyIndex::LeaveLine(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  std::string bytes;
  ledger_.Get(SequenceKey(RowKind::kLine, queue.row.number, row->sequence, &key_), &bytes);
  ledger_.Delete(key_);
  value_.clear();
  EncodeFirstRow(task_id, {}, &value_);
  value_ += ContentIn(bytes);
  ledger_.Put(SequenceKey(RowKind::kLater, queue.row.number, row->sequence, &key_), value_);
  row->in_line = false;
}

void ReadyIndex::DropCopy(std::string_view task_id, const TaskRow& row) {
  std::string bytes;
  const uint64_t others = rules_.ReadLane(row.lane, &bytes).in_order() - 1;
  lane_heads_.Remove(row.lane, row.sequence);
  lane_heads_.Add(row.lane, {.sequence = row.sequence, .value = task_id}, others);
}

// A task's row is found by its id, anywhere on the disk. The copy saves that read at its first lease.
void ReadyIndex::EnterLane(CachedQueue* queue, std::string_view task_id, const TaskRow& row) {
  task_value_.clear();
  if (row.token == 0 && entry_.version >= kApplyVersionOfCopiedStates) Encode(row, &task_value_);
  ++queue->row.laned;
  lanes_.Change(queue, row.lane, [&](LaneRow* lane) {
    const uint64_t others = lane->in_order();
    ++lane->ready;
    if (row.position != 0) return JoinRotation(row.lane, task_id, row, &lane->rotation, &ledger_);
    value_.clear();
    Encode(ReadyRow{.task_id = task_id, .task_row = task_value_}, &value_);
    lane_heads_.Add(row.lane, {.sequence = row.sequence, .value = value_}, others);
    lane->ready_from = std::min(lane->ready_from, row.sequence);
  });
}

void ReadyIndex::Take(CachedQueue* queue, const Candidate& candidate, TaskRow* row) {
  if (row->suspicion != Suspicion::kNone) return BeginTrial(queue, row);
  if (row->resumes) RemoveResuming(*row, &queue->row, &ledger_);
  // A task that resumes is leased even if a rate has stopped those before it.
  const bool in_turn = !candidate.out_of_turn && !row->resumes;
  const bool rotates = row->position != 0;
  const auto note_side = [&](uint32_t number, RotationRow* rotation) {
    if (row->resumes && candidate.out_of_turn) return;  // it has passed both sides, so it takes the turn of neither
    rotation->rests = rotates && !entry_.Planted(PlantedBug::kRotationFirst);
    if (rotates && in_turn) rotation->from = row->position + 1;
    if (rotates) LeaveRotation(number, *row, rotation, &ledger_);
  };
  if (row->lane != 0) {
    --queue->row.laned;
    if (!rotates) lane_heads_.Remove(row->lane, candidate.sequence);
    return lanes_.ChangeLeases(queue, row->lane, 1, [&](LaneRow* lane) {
      --lane->ready;
      ++lane->busy;
      note_side(row->lane, &lane->rotation);
      if (!rotates && in_turn) lane->ready_from = candidate.sequence + 1;
      lane->others_next = false;
      if (++lane->streak < rules_.WeightOf(*queue, lane->group)) return;
      lane->streak = 0;
      lane->turn = LaneTurn::Last();  // its turn is over
    });
  }
  note_side(queue->row.number, &queue->row.rotation);
  if (rotates) return;
  if (!candidate.from_line) {
    if (in_turn) queue->row.returned_from = candidate.sequence + 1;
    if (--queue->row.returned == 0) queue->row.returned_from = kNoSequence;
    ledger_.Delete(SequenceKey(RowKind::kReturned, queue->row.number, candidate.sequence, &key_));
  } else if (candidate.out_of_turn) {
    LeaveLine(*queue, candidate.task_id, row);
  } else {
    queue->row.head = candidate.sequence + 1;
  }
}

// Like a task that waits for its retry, a suspect holds up its ordered group.
void ReadyIndex::AddSuspect(CachedQueue* queue, std::string_view task_id, const TaskRow& row) {
  const uint32_t priority = rules_.PriorityOf(row);
  ledger_.Put(SuspectKey(queue->row.number, priority, row, &key_), task_id);
  if (key_ < queue->suspects_from) queue->suspects_from = key_;
  queue->passed_over.clear();
  queue->row.suspect_search.blocked = 0;
  ++queue->row.suspects;
  lanes_.Change(queue, row.lane, [](LaneRow* lane) {
    ++lane->busy;
    ++lane->suspects;
  });
}

void ReadyIndex::RemoveSuspect(CachedQueue* queue, TaskRow* row, int leases) {
  const uint32_t priority = rules_.PriorityOf(*row);
  ledger_.Delete(SuspectKey(queue->row.number, priority, *row, &key_));
  lanes_.ChangeLeases(queue, row->lane, leases, [](LaneRow* lane) { --lane->suspects; });
  row->era = 0;
  queue->passed_over.clear();
  queue->row.suspect_search.blocked = 0;
  if (--queue->row.suspects > 0) return;
  queue->row.freed_worker.reset();
  queue->row.suspect_search = {};
}

void ReadyIndex::BeginTrial(CachedQueue* queue, TaskRow* row) {
  RemoveSuspect(queue, row, 1);
  row->alone = NeedsWholeWorker(*queue, *row);
  if (rules_.TakesTurns(*row)) {
    queue->row.others_next = true;
    // Deliveries of other groups end that, long before the rate of its own allows the next one.
    lanes_.Change(queue, row->lane, [&](LaneRow* lane) { lane->others_next = rules_.HasRate(*queue, lane->group); });
  }
  if (!row->alone) return;
  queue->row.freed_worker.reset();
  queue->row.others_next = true;
}

}  // namespace fila::queue
