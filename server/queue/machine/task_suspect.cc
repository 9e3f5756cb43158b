// Rule 18: a task whose lease ended without a word from its worker may have killed that worker. It is a suspect, and
// must not take other tasks with it (docs/QUEUES.md):
// - A worker holds one suspect of a queue at a time. Other tasks pass the suspects that wait.
// - For its last attempt, a task whose lease expired has a worker to itself. One worker at a time gets no new tasks,
//   so that it becomes free for that.
// - A task that was no suspect yet does not die of such an end if another task may have caused it.
// - A suspect that keeps coming back takes turns with the other tasks, like those in a rotation.
//
// Suspects that are ready have an index of their own, so that no dequeue has to read past them.
#include <algorithm>
#include <set>
#include <utility>

#include "common/invariant.h"
#include "server/queue/machine/task_machine.h"

namespace fila::queue {
namespace {

// How many suspects a dequeue looks at, to find one whose group has room.
constexpr size_t kSuspectsSeenMax = 1000;

// Keys and task ids.
using Suspects = std::vector<std::pair<std::string, std::string>>;

Suspects ReadSuspects(const Table& table, const QueueRow& queue, const std::string& from, size_t suspects_max) {
  std::string first;
  std::string end;
  SuspectRange(queue, &first, &end);
  Suspects suspects;
  table.Scan(std::max(first, from), end, [&](auto key, auto value) {
    suspects.emplace_back(key, value);
    return suspects.size() < suspects_max;
  });
  return suspects;
}

}  // namespace

bool TaskMachine::Blame(CachedQueue* queue, AttemptEnd end, const TaskRow& row) {
  const bool was_suspect = row.suspicion != Suspicion::kNone;
  const bool last = IsLastAttempt(*queue, row, row.attempt);
  if (end == AttemptEnd::kNacked || apply_version_ < kApplyVersionOfSuspects) return last;
  const bool had_company = queue->row.leased > 1 || queue->row.silence_us > row.leased_us;
  queues_.Touch(queue);
  queue->row.silence_us = now_us_;
  return last && (was_suspect || !had_company || queue->settings.max_attempts() == 1);
}

// A time limit usually ends a handler that hangs, whose worker lives. But it may come before the lease of a dead worker
// would expire, so the last attempt is watched.
Suspicion TaskMachine::SuspicionAfter(const CachedQueue& queue, AttemptEnd end, const TaskRow& row) const {
  if (end == AttemptEnd::kNacked || apply_version_ < kApplyVersionOfSuspects) return Suspicion::kNone;
  if (end == AttemptEnd::kExpired) return Suspicion::kExpired;
  return IsLastAttempt(queue, row, row.attempt + 1) ? Suspicion::kTimedOut : Suspicion::kNone;
}

uint32_t TaskMachine::PriorityOf(const TaskRow& row) {
  std::string bytes;
  return row.lane == 0 ? 0 : ReadLane(row.lane, &bytes).priority;
}

// Like a task that waits for its retry, a suspect holds up its ordered group.
void TaskMachine::AddSuspect(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  row->era = queue->row.removed_below;
  PutTask(*queue, task_id, *row);
  const uint32_t priority = PriorityOf(*row);
  ledger_.Put(SuspectKey(queue->row.number, priority, *row, &key_), task_id);
  if (key_ < queue->suspects_from) queue->suspects_from = key_;
  queue->passed_over.clear();
  queue->row.suspect_search.blocked = 0;
  ++queue->row.suspects;
  ChangeLane(queue, row->lane, [](LaneRow* lane) {
    ++lane->busy;
    ++lane->suspects;
  });
}

void TaskMachine::RemoveSuspect(CachedQueue* queue, TaskRow* row) {
  const uint32_t priority = PriorityOf(*row);
  ledger_.Delete(SuspectKey(queue->row.number, priority, *row, &key_));
  ChangeLane(queue, row->lane, [](LaneRow* lane) { --lane->suspects; });
  row->era = 0;
  queue->passed_over.clear();
  queue->row.suspect_search.blocked = 0;
  if (--queue->row.suspects > 0) return;
  queue->row.freed_worker.reset();
  queue->row.suspect_search = {};
}

void TaskMachine::BeginTrial(CachedQueue* queue, TaskRow* row) {
  RemoveSuspect(queue, row);
  row->alone = NeedsWholeWorker(*queue, *row);
  if (TakesTurns(*row)) {
    queue->row.others_next = true;
    // Deliveries of other groups end that, long before the rate of its own allows the next one.
    ChangeLane(queue, row->lane, [&](LaneRow* lane) { lane->others_next = gates_.HasRate(*queue, lane->group); });
  }
  if (!row->alone) return;
  queue->row.freed_worker.reset();
  queue->row.others_next = true;
}

bool TaskMachine::TakesTurns(const TaskRow& row) const {
  return apply_version_ >= kApplyVersionOfRotations && KeepsComingBack(row);
}

bool TaskMachine::AreOthersNext(const CachedQueue& queue, uint32_t number) {
  if (number == 0 || apply_version_ < kApplyVersionOfRotations || !rules_.HasGates(queue)) return false;
  std::string bytes;
  const LaneRow lane = ReadLane(number, &bytes);
  return lane.others_next && lane.turn != 0 && lane.turn < kParked &&
         rules_.RoomInGroup(queue, number, lane) != uint64_t{0};
}

void TaskMachine::NoteLimitedWorkers(const CachedQueue& queue, ReadyCount* hint) const {
  if (!rules_.HasRoomForTrial(queue)) hint->ready = hint->others;
  if (hint->ready == 0) return;
  for (const std::string& worker_id : queue.passed_over) {
    if (holdings_.HoldsAny(queue.row.number, worker_id)) hint->limited[worker_id] = Allowed::kOthers;
  }
  for (const auto& [worker_id, trial] : holdings_.TrialsOf(queue.row.number)) {
    hint->limited[worker_id] = trial.alone ? Allowed::kNothing : Allowed::kOthers;
  }
  if (rules_.IsFreeingWorker(queue)) hint->limited[*queue.row.freed_worker] = Allowed::kNothing;
}

std::optional<TaskMachine::Candidate> TaskMachine::FindSuspect(CachedQueue* queue) {
  // Usually the first will do.
  for (const size_t seen_max : {size_t{1}, std::min<size_t>(queue->row.suspects, kSuspectsSeenMax)}) {
    const Suspects seen = ReadSuspects(ledger_.table(), queue->row, queue->suspects_from, seen_max);
    FILA_INVARIANT(seen.size() == seen_max, "a queue has fewer suspects than it counts");
    queue->suspects_from = seen.front().first;
    if (std::optional<Candidate> task = FirstWithRoom(*queue, seen)) return task;
  }
  const bool has_more = queue->row.suspects > kSuspectsSeenMax && apply_version_ >= kApplyVersionOfSuspectSearch;
  return has_more ? SearchSuspect(queue) : std::nullopt;
}

// Each dequeue goes on where the last one stopped, in a circle, until all suspects are known to be blocked.
std::optional<TaskMachine::Candidate> TaskMachine::SearchSuspect(CachedQueue* queue) {
  SuspectSearch& search = queue->row.suspect_search;
  if (search.blocked >= queue->row.suspects) return std::nullopt;
  Suspects seen = ReadSuspects(ledger_.table(), queue->row, search.from, kSuspectsSeenMax);
  if (seen.empty()) seen = ReadSuspects(ledger_.table(), queue->row, queue->suspects_from, kSuspectsSeenMax);
  if (std::optional<Candidate> task = FirstWithRoom(*queue, seen)) return task;
  queues_.Touch(queue);
  search.from = seen.back().first + '\0';
  search.blocked += seen.size();
  return std::nullopt;
}

std::optional<TaskMachine::Candidate> TaskMachine::FirstWithRoom(const CachedQueue& queue, const Suspects& suspects) {
  std::set<uint32_t> tried;  // lanes
  for (const auto& [key, task_id] : suspects) {
    const uint32_t lane = LaneOfSuspect(key);
    if (!tried.insert(lane).second || !rules_.HasRoomForSuspect(queue, lane) || AreOthersNext(queue, lane)) continue;
    Candidate task{.task_id = task_id};
    const bool known = ledger_.Get(TaskKey(queue.row.number, task.task_id, &key_), &task.task_bytes);
    FILA_INVARIANT(known, "a suspect's row outlived its task");
    task.sequence = DecodeTask(task.task_bytes).sequence;
    return task;
  }
  return std::nullopt;
}

std::vector<TaskMachine::Candidate> TaskMachine::FindForWorker(CachedQueue* queue, const std::string& worker_id,
                                                               size_t tasks_max) {
  const Allowed allowed = rules_.AllowedFor(*queue, worker_id);
  if (allowed == Allowed::kNothing) {
    NoteReady(*queue);  // or the leader would take the queue for empty
    return {};
  }
  if (queue->row.freed_worker == worker_id) {  // it is free now
    queues_.Touch(queue);
    queue->row.freed_worker.reset();
  }
  const size_t others_max = std::min<size_t>(tasks_max, queue->row.ready - queue->row.suspects);
  std::vector<Candidate> found = others_max == 0 ? std::vector<Candidate>() : FindReady(queue, others_max);
  if (queue->row.suspects == 0) return found;
  std::optional<Candidate> suspect = FindSuspect(queue);
  if (!suspect.has_value()) return found;
  const bool has_others = !found.empty();
  if (allowed == Allowed::kAll) OfferSuspect(queue, worker_id, *std::move(suspect), &found);
  if (found.size() > tasks_max) found.pop_back();
  if (!found.empty()) return found;
  NoteReady(*queue);
  if (has_others) return found;
  // The other tasks that are ready, if any, belong to busy groups.
  ReadyCount& hint = ready_[queue->name];
  hint.others = 0;
  if (!rules_.HasRoomForTrial(*queue)) hint.ready = 0;
  return found;
}

void TaskMachine::OfferSuspect(CachedQueue* queue, const std::string& worker_id, Candidate suspect,
                               std::vector<Candidate>* found) {
  const TaskRow row = DecodeTask(suspect.task_bytes);
  const uint32_t priority = PriorityOf(row);
  std::string bytes;
  const bool has_rate = TakesTurns(row) && row.lane != 0 && gates_.HasRate(*queue, ReadLane(row.lane, &bytes).group);
  // It comes before tasks that keep coming back, however old, but passes no older task of its lane that has a place.
  const auto is_ahead = [&](const Candidate& candidate) {
    const TaskRow other = DecodeTask(candidate.task_bytes);
    return other.lane == row.lane && other.position == 0 && other.sequence < row.sequence;
  };
  const auto ahead = std::find_if(found->rbegin(), found->rend(), is_ahead).base() - found->begin();
  const auto place = std::ranges::find_if(*found, [&](const Candidate& candidate) {
    const TaskRow other = DecodeTask(candidate.task_bytes);
    const uint32_t of_other = PriorityOf(other);
    if (of_other != priority) return of_other < priority;
    // In a group with a rate, AreOthersNext has decided already.
    const bool shares_rate = other.lane == row.lane && has_rate;
    if (TakesTurns(row)) return !queue->row.others_next || &candidate != found->data() || shares_rate;
    return other.position != 0 ? &candidate - found->data() >= ahead : other.sequence > row.sequence;
  });
  if (!NeedsWholeWorker(*queue, row)) {
    found->insert(place, std::move(suspect));
    return;
  }
  // Such suspects take turns with the other tasks, or a single worker would do nothing else.
  if (!found->empty() && (place != found->begin() || queue->row.others_next)) return;
  if (!holdings_.HoldsAny(queue->row.number, worker_id)) {
    found->assign(1, suspect);
  } else if (!rules_.IsFreeingWorker(*queue)) {
    queues_.Touch(queue);
    queue->row.freed_worker = worker_id;
    found->clear();
  } else if (found->empty()) {
    queue->passed_over.insert(worker_id);
  }
}

}  // namespace fila::queue
