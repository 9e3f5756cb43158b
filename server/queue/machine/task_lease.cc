// Rule 18: tasks are leased. A lease (Gray & Cheriton, "Leases", SOSP 1989) ends in the log, not by its holder's clock
// (task_due.cc).
#include <algorithm>
#include <set>
#include <utility>

#include "common/invariant.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rules/first_release.h"

namespace fila::queue {
namespace {

// The limit for one dequeue, no matter what its command says.
constexpr size_t kLeaseTasksMax = 1000;
// One scan is faster than a lookup for each task if there are this many, and it passes this many places for each.
constexpr size_t kScannedTasksMin = 8;
constexpr uint64_t kScannedPlacesMax = 4;

// Fills in the contents of candidates from outside the line, if they were added close together. They often were.
template <typename Candidate>
void ReadContents(const Table& table, uint32_t queue, std::vector<Candidate>* candidates) {
  std::vector<Candidate*> tasks;
  for (Candidate& task : *candidates) {
    if (!task.from_line) tasks.push_back(&task);
  }
  if (tasks.size() < kScannedTasksMin) return;
  std::ranges::sort(tasks, {}, &Candidate::sequence);
  if (tasks.back()->sequence - tasks.front()->sequence > kScannedPlacesMax * tasks.size()) return;
  std::string from;
  std::string to;
  SequenceKey(RowKind::kLater, queue, tasks.front()->sequence, &from);
  SequenceKey(RowKind::kLater, queue, tasks.back()->sequence + 1, &to);
  auto next = tasks.begin();
  table.Scan(from, to, [&](std::string_view key, std::string_view value) {
    const uint64_t sequence = SequenceOf(key);
    while ((*next)->sequence < sequence) ++next;
    if ((*next)->sequence == sequence) (*next)->content = ContentIn(value);
    return true;
  });
}

// How many of the candidates a dequeue gets. It ends where they are too large, or where a last attempt would have to
// wait in the worker.
template <typename Candidate>
size_t TasksThatFit(const CachedQueue& queue, const storage::v1::LeaseCommand& command, uint32_t apply_version,
                    const std::vector<Candidate>& candidates) {
  const uint64_t bytes_max =
      command.max_bytes() == 0 ? kLeaseBytesMax : std::min<uint64_t>(command.max_bytes(), kLeaseBytesMax);
  const uint32_t prefetch = apply_version >= kApplyVersionOfPrefetches ? command.prefetch() : 0;
  uint64_t bytes = 0;
  for (size_t taken = 0; taken < candidates.size(); ++taken) {
    const TaskRow row = DecodeTask(candidates[taken].task_bytes);
    bytes += row.content_bytes;
    const bool waits = taken + prefetch >= command.max_tasks();
    if ((taken > 0 && bytes > bytes_max) || (waits && IsLastAttempt(queue, row, row.attempt + 1))) return taken;
  }
  return candidates.size();
}

uint64_t ProbableBytes(const QueueRow& queue, uint64_t tasks) {
  return queue.tasks() == 0 ? 0 : queue.bytes / queue.tasks() * std::min(tasks, queue.tasks());
}

}  // namespace

void TaskMachine::Lease(const storage::v1::LeaseCommand& command, storage::v1::LeaseOutcome* outcome) {
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr) return;
  if (MustPutOff(*queue, command)) return outcome->set_put_off(true);
  if (RepeatLease(*queue, command, outcome)) return;
  const size_t tasks_max =
      std::min({size_t{command.max_tasks()}, kLeaseTasksMax, static_cast<size_t>(rules_.Deliverable(*queue, now_us_))});
  if (tasks_max == 0) return NoteReady(*queue);

  const uint64_t turn_before = queue->row.next_turn;
  const uint64_t blocked_before = queue->row.suspect_search.blocked;
  const bool text_only = command.text_only() && apply_version_ >= kApplyVersionOfTextLeases;
  std::vector<Candidate> ready =
      text_only ? FindText(queue, command, outcome) : FindForWorker(queue, command.worker_id(), tasks_max);
  // If it stopped at the limit for parking and waking lanes, or for passing suspects, the leader must try again.
  if (queue->row.next_turn - turn_before >= kParkingsMax || queue->row.suspect_search.blocked != blocked_before) {
    outcome->set_queue(command.queue());
  }
  if (ready.empty()) return;  // the groups that have ready tasks are busy, or this worker is
  ready.resize(TasksThatFit(*queue, command, apply_version_, ready));
  if (ready.empty()) {
    outcome->set_passed_over(true);
    return NoteReady(*queue);
  }
  DropOutrun(queue, &ready);
  if (results_ == Results::kWanted) ReadContents(ledger_.uncounted(), queue->row.number, &ready);

  std::vector<RequestLease> leases;
  leases.reserve(ready.size());
  for (const Candidate& candidate : ready) {
    TaskRow row = DecodeTask(candidate.task_bytes);
    if (IsTooLate(row)) {  // there are more than HandleDue could handle
      LeaveState(queue, &row);
      EndTooLate(queue, candidate.task_id, &row);
      continue;
    }
    if (!gates_.Pass(queue, row.lane)) continue;  // a suspect is chosen apart, so there can be one task too many
    LeaseTask(queue, candidate, &row, command);
    leased_bytes_ += row.content_bytes;
    leases.push_back({candidate.task_id, row.token});
    if (results_ == Results::kWanted) Answer(*queue, candidate.task_id, row, candidate.content, command, outcome);
  }
  if (results_ == Results::kWanted) outcome->set_queue(command.queue());
  SpendCredit(queue, leases.size());
  if (command.request_id().empty() || leases.empty()) return;
  value_.clear();
  Encode(leases, &value_);
  const uint32_t number = queue->row.number;
  ledger_.Put(RequestKey(RowKind::kRequest, number, command.worker_id(), command.request_id(), &key_), value_);
  PutRequestState(*queue, command.worker_id(), command.request_id(), {.live = leases.size()});
}

// An older task of a key must not be leased beside the newer one, even if it comes first.
void TaskMachine::DropOutrun(CachedQueue* queue, std::vector<Candidate>* ready) {
  if (!queue->row.had_keys || apply_version_ < kApplyVersionOfOutrunKeys) return;
  std::set<std::string> outrun;
  for (const Candidate& candidate : *ready) {
    const TaskRow row = DecodeTask(candidate.task_bytes);
    if (!IsTooLate(row)) outrun.insert(debouncer_.Outrun(queue, candidate.task_id, row));
  }
  std::erase_if(*ready, [&](const Candidate& candidate) { return outrun.contains(candidate.task_id); });
}

// Bounds the payloads that the leader reads for one entry. It reads no task itself, so thousands of these are cheap.
bool TaskMachine::MustPutOff(const CachedQueue& queue, const storage::v1::LeaseCommand& command) const {
  if (leased_bytes_ < kLeaseBytesMax || apply_version_ < kApplyVersionOfBoundedPayloads) return false;
  return leased_bytes_ >= kEntryLeaseBytesMax || ProbableBytes(queue.row, command.max_tasks()) > kSmallLeaseBytes;
}

bool TaskMachine::RepeatLease(const CachedQueue& queue, const storage::v1::LeaseCommand& command,
                              storage::v1::LeaseOutcome* outcome) {
  if (command.request_id().empty()) return false;
  // The request's rows are deleted with its last live lease, so nothing else needs to be checked.
  std::optional<RequestStateRow> state = FindRequestState(queue, command.worker_id(), command.request_id());
  if (!state.has_value()) return false;
  ++state->deliveries;
  PutRequestState(queue, command.worker_id(), command.request_id(), *state);
  leased_bytes_ += ProbableBytes(queue.row, state->live);  // only the leader reads the tasks
  std::string bytes;
  ledger_.Get(RequestKey(RowKind::kRequest, queue.row.number, command.worker_id(), command.request_id(), &key_),
              &bytes);
  const std::vector<RequestLease> leases = DecodeRequest(bytes);
  ledger_.CountRows(leases.size() + state->live);
  if (results_ == Results::kNone) return true;
  outcome->set_queue(command.queue());
  outcome->set_delivery(state->deliveries);
  for (const RequestLease& lease : leases) {
    TaskRow row;
    const bool live = FindTaskIn(ledger_.uncounted(), queue, lease.task_id, &row) && row.state == TaskState::kLeased &&
                      row.token == lease.token;
    if (live) Answer(queue, lease.task_id, row, {}, command, outcome);
  }
  const bool swept = queue.row.oldest >= queue.row.removed_below;  // otherwise removed leases may still count
  FILA_INVARIANT(!swept || static_cast<uint64_t>(outcome->tasks_size()) == state->live,
                 "a request miscounts its live leases");
  return true;
}

std::vector<TaskMachine::Candidate> TaskMachine::FindReady(CachedQueue* queue, size_t tasks_max) {
  std::vector<Candidate> found = queue->row.laned == 0 ? FindPlain(*queue, tasks_max) : FindByTurn(queue, tasks_max);
  for (Candidate& task : found) {
    if (!task.task_bytes.empty()) continue;
    const bool known = ledger_.Get(TaskKey(queue->row.number, task.task_id, &key_), &task.task_bytes);
    FILA_INVARIANT(known, "a returned row outlived its task");
  }
  return found;
}

std::vector<TaskMachine::Candidate> TaskMachine::FindPlain(const CachedQueue& queue, size_t tasks_max) {
  RotationRow rotation = queue.row.rotation;
  if (rotation.tasks == 0) return FindInOrder(queue, tasks_max);
  const uint64_t in_order = queue.row.plain_ready() - rotation.tasks;
  const uint64_t share =
      std::max((tasks_max + (rotation.rests ? 0 : 1)) / 2, tasks_max - std::min(tasks_max, in_order));
  std::vector<RotatingTask> rotating = ReadRotation(ledger_.table(), queue.row.number, rotation, share);
  std::vector<Candidate> others = FindInOrder(queue, tasks_max - rotating.size());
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

std::vector<TaskMachine::Candidate> TaskMachine::FindInOrder(const CachedQueue& queue, size_t tasks_max) {
  std::vector<Candidate> found;
  FindReturned(queue, tasks_max, &found);
  // Returned tasks before the head of the line come first. Only the rest can come from the line.
  const auto before = static_cast<size_t>(
      std::count_if(found.begin(), found.end(), [&](const Candidate& task) { return task.sequence < queue.row.head; }));
  if (before < tasks_max) FindInLine(queue, tasks_max - before, &found);
  std::sort(found.begin(), found.end(), [](const auto& a, const auto& b) { return a.sequence < b.sequence; });
  FILA_INVARIANT(found.size() >= tasks_max, "a queue has fewer ready tasks than it counts");
  found.resize(tasks_max);
  return found;
}

void TaskMachine::FindReturned(const CachedQueue& queue, size_t tasks_max, std::vector<Candidate>* found) {
  const size_t returned_max = std::min(tasks_max, static_cast<size_t>(queue.row.returned));
  if (returned_max == 0) return;
  SequenceKey(RowKind::kReturned, queue.row.number, queue.row.returned_from, &key_);
  SequenceKey(RowKind::kReturned, queue.row.number, kNoSequence, &end_key_);
  ledger_.Scan(key_, end_key_, [&](auto key, auto value) {
    found->push_back({SequenceOf(key), false, std::string(value), {}, {}});
    return found->size() < returned_max;
  });
}

void TaskMachine::FindInLine(const CachedQueue& queue, size_t tasks_max, std::vector<Candidate>* found) {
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
    if (results_ == Results::kWanted) task.content = reader.rest();
    return --left > 0;
  });
}

void TaskMachine::TakeReady(CachedQueue* queue, const Candidate& candidate, TaskRow* row) {
  if (row->suspicion != Suspicion::kNone) return BeginTrial(queue, row);
  const bool rotates = row->position != 0;
  const auto note_side = [&](uint32_t number, RotationRow* rotation) {
    rotation->rests = rotates && !Planted(PlantedBug::kRotationFirst);
    if (rotates && !candidate.out_of_turn) rotation->from = row->position + 1;
    if (rotates) LeaveRotation(number, *row, rotation, &ledger_);
  };
  if (row->lane != 0) {
    --queue->row.laned;
    if (!rotates) lane_heads_.Remove(row->lane, candidate.sequence);
    return ChangeLane(queue, row->lane, [&](LaneRow* lane) {
      --lane->ready;
      ++lane->busy;
      note_side(row->lane, &lane->rotation);
      if (!rotates && !candidate.out_of_turn) lane->ready_from = candidate.sequence + 1;
      lane->others_next = false;
      lane->turn = 0;  // its turn is over
    });
  }
  note_side(queue->row.number, &queue->row.rotation);
  if (rotates) return;
  if (!candidate.from_line) {
    if (!candidate.out_of_turn) queue->row.returned_from = candidate.sequence + 1;
    if (--queue->row.returned == 0) queue->row.returned_from = kNoSequence;
    ledger_.Delete(SequenceKey(RowKind::kReturned, queue->row.number, candidate.sequence, &key_));
  } else if (candidate.out_of_turn) {
    LeaveLine(*queue, candidate.task_id, row);
  } else {
    queue->row.head = candidate.sequence + 1;
  }
}

void TaskMachine::LeaseTask(CachedQueue* queue, const Candidate& candidate, TaskRow* row,
                            const storage::v1::LeaseCommand& command) {
  queues_.Touch(queue);
  queue->row.others_next = false;
  if (!Planted(PlantedBug::kStartedTaskReplaced)) debouncer_.Withdraw(*queue, candidate.task_id, *row);
  TakeReady(queue, candidate, row);
  // A suspect is delivered apart, so it must not use up the turn of the other tasks.
  const bool has_turn = row->suspicion == Suspicion::kNone || apply_version_ < kApplyVersionOfRotations;
  if (row->lane == 0 && queue->row.lanes != 0 && has_turn) queue->row.turn = queue->row.next_turn++;
  --queue->row.ready;
  ++queue->row.leased;
  ++counts_.leased;
  NoteTime(*queue, TaskPhase::kWaited, std::max(row->enqueued_us, row->ready_us));
  row->state = TaskState::kLeased;
  row->last_end = LeaseEnd::kNone;
  if (IsOfFirstRelease(apply_version_) || Planted(PlantedBug::kNackForgottenByNextLease)) row->nacked.clear();
  ++row->attempt;
  row->token = meta_.next_token++;
  row->leased_us = now_us_;
  SetDeadline(*queue, LeaseDuration(*queue, command), row);
  row->worker_id = command.worker_id();
  row->request_id = command.request_id();
  PutTask(*queue, candidate.task_id, *row);
  PutDue(RowKind::kLeaseDue, row->due_us, row->token, *queue, candidate.task_id);
  deadlines_.Add(row->due_us);
  holdings_.Add(queue->row.number, *row);
}

void TaskMachine::SetDeadline(const CachedQueue& queue, int64_t duration_us, TaskRow* row) const {
  row->due_us = Later(now_us_, duration_us);
  const int64_t limit_us = apply_version_ >= kApplyVersionOfTimeLimits ? TimeLimit(queue, *row) : 0;
  const int64_t end_us = Later(row->leased_us, limit_us);
  row->at_time_limit = limit_us > 0 && row->due_us >= end_us && !Planted(PlantedBug::kTimeLimitIgnored);
  if (row->at_time_limit) row->due_us = end_us;
}

void TaskMachine::Answer(const CachedQueue& queue, std::string_view task_id, const TaskRow& row,
                         std::string_view content, const storage::v1::LeaseCommand& command,
                         storage::v1::LeaseOutcome* outcome) {
  std::string stored;
  if (content.empty()) content = FindContent(ledger_.uncounted(), queue.row.number, row, &key_, &stored);
  FILA_INVARIANT(!content.empty(), "a task has no content");
  storage::v1::LeasedTaskOutcome* task = outcome->add_tasks();
  task->set_task_id(task_id.data(), task_id.size());
  task->set_attempt(row.attempt);
  task->set_last_attempt(IsLastAttempt(queue, row, row.attempt));
  task->set_lease_duration_us(LeaseDuration(queue, command));
  task->set_snoozes(row.snoozes);
  const bool has_lane = row.lane != 0 && ledger_.uncounted().Get(NumberKey(RowKind::kLane, row.lane, &key_), &value_);
  const LaneRow lane = has_lane ? DecodeLane(value_) : LaneRow();
  if (has_lane) task->set_group(std::string(lane.group));
  task->set_priority(lane.priority);
  // Under older rules, a worker that returned the task would waste its delivery.
  task->set_no_reserve(
      apply_version_ >= kApplyVersionOfRefunds &&
      (!row.replace_key.empty() || queue.settings.deliveries_per_1000s() != 0 || gates_.HasRate(queue, lane.group)));
  task->set_token(row.token);
  task->set_deadline_us(row.due_us);
  task->set_enqueued_us(row.enqueued_us);
  if (apply_version_ >= kApplyVersionOfTimeLimits) task->set_time_limit_us(TimeLimit(queue, row));
  if (row.member_of != 0) task->set_set(FindSetName(ledger_.uncounted(), row.member_of));
  task->set_deferred(TakeTrace(&content, task).deferred);
  const std::string_view payload = ReadContent(content, [&](std::string_view name, std::string_view value) {
    storage::v1::Header* header = task->add_headers();
    header->set_name(name.data(), name.size());
    header->set_value(value.data(), value.size());
  });
  task->set_payload(payload.data(), payload.size());
}

}  // namespace fila::queue
