// Rule 18: a task whose lease ended without a word from its worker may have killed that worker. It is a suspect, and
// must not take other tasks with it (docs/guide/retries.md):
// - A worker holds one suspect of a queue at a time. Other tasks pass the suspects that wait.
// - For its last attempt, a task whose lease expired has a worker to itself. One worker at a time gets no new tasks,
//   so that it becomes free for that.
// - A task that was no suspect yet does not die of such an end if another task may have caused it.
// - A suspect that keeps coming back takes turns with the other tasks, like those in a rotation.
//
// Suspects that are ready have an index of their own, so that no dequeue has to read past them.
#include <algorithm>
#include <set>

#include "common/base/invariant.h"
#include "server/queue/machine/operations/task_picker.h"

namespace fila::queue {
namespace {

// How many suspects a dequeue looks at, to find one whose group has room.
constexpr size_t kSuspectsSeenMax = 1000;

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

bool TaskPicker::AreOthersNext(const CachedQueue& queue, uint32_t number) {
  if (number == 0 || entry_.version < kApplyVersionOfRotations || !rules_.HasGates(queue)) return false;
  std::string bytes;
  const LaneRow lane = rules_.ReadLane(number, &bytes);
  return lane.others_next && lane.turn.is_waiting() && rules_.RoomInGroup(queue, number, lane) != uint64_t{0};
}

std::optional<Candidate> TaskPicker::FindSuspect(CachedQueue* queue) {
  // Usually the first will do.
  for (const size_t seen_max : {size_t{1}, std::min<size_t>(queue->row.suspects, kSuspectsSeenMax)}) {
    const Suspects seen = ReadSuspects(ledger_.table(), queue->row, queue->suspects_from, seen_max);
    FILA_INVARIANT(seen.size() == seen_max, "a queue has fewer suspects than it counts");
    queue->suspects_from = seen.front().first;
    if (std::optional<Candidate> task = FirstWithRoom(*queue, seen)) return task;
  }
  const bool has_more = queue->row.suspects > kSuspectsSeenMax && entry_.version >= kApplyVersionOfSuspectSearch;
  return has_more ? SearchSuspect(queue) : std::nullopt;
}

// Each dequeue goes on where the last one stopped, in a circle, until all suspects are known to be blocked.
std::optional<Candidate> TaskPicker::SearchSuspect(CachedQueue* queue) {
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

std::optional<Candidate> TaskPicker::FirstWithRoom(const CachedQueue& queue, const Suspects& suspects) {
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

std::vector<Candidate> TaskPicker::FindForWorker(CachedQueue* queue, const std::string& worker_id, size_t tasks_max) {
  const Allowed allowed = rules_.AllowedFor(*queue, worker_id);
  if (allowed == Allowed::kNothing) {
    ready_hints_.Note(*queue);  // or the leader would take the queue for empty
    return {};
  }
  if (queue->row.freed_worker == worker_id) {  // it is free now
    queues_.Touch(queue);
    queue->row.freed_worker.reset();
  }
  const size_t others_max = std::min<size_t>(tasks_max, queue->row.ready - queue->row.suspects);
  std::vector<Candidate> found = others_max == 0 ? std::vector<Candidate>() : FindReady(queue, others_max);
  if (queue->row.suspects == 0 || !AllowsStart(*queue)) return found;
  std::optional<Candidate> suspect = FindSuspect(queue);
  if (!suspect.has_value()) return found;
  const bool has_others = !found.empty();
  if (allowed == Allowed::kAll) OfferSuspect(queue, worker_id, *std::move(suspect), &found);
  if (found.size() > tasks_max) found.pop_back();
  if (!found.empty()) return found;
  ready_hints_.Note(*queue);
  if (!has_others) ready_hints_.NoteOthersBlocked(*queue);
  return found;
}

void TaskPicker::OfferSuspect(CachedQueue* queue, const std::string& worker_id, Candidate suspect,
                              std::vector<Candidate>* found) {
  const TaskRow row = DecodeTask(suspect.task_bytes);
  const uint32_t priority = rules_.PriorityOf(row);
  std::string bytes;
  const bool has_rate =
      rules_.TakesTurns(row) && row.lane != 0 && rules_.HasRate(*queue, rules_.ReadLane(row.lane, &bytes).group);
  std::vector<TaskRow> others;
  others.reserve(found->size());
  for (const Candidate& candidate : *found) others.push_back(DecodeTask(candidate.task_bytes));
  // It comes before tasks that keep coming back, however old, but passes no older task of its lane that has a place.
  const auto is_ahead = [&](const TaskRow& other) {
    return other.lane == row.lane && other.position == 0 && other.sequence < row.sequence;
  };
  const auto ahead = std::find_if(others.rbegin(), others.rend(), is_ahead).base() - others.begin();
  const auto behind = std::ranges::find_if(others, [&](const TaskRow& other) {
    const uint32_t of_other = rules_.PriorityOf(other);
    if (of_other != priority) return of_other < priority;
    // In a group with a rate, AreOthersNext has decided already.
    const bool shares_rate = other.lane == row.lane && has_rate;
    if (rules_.TakesTurns(row)) return !queue->row.others_next || &other != others.data() || shares_rate;
    return other.position != 0 ? &other - others.data() >= ahead : other.sequence > row.sequence;
  });
  const auto place = found->begin() + (behind - others.begin());
  if (!NeedsWholeWorker(*queue, row)) {
    found->insert(place, std::move(suspect));
    return;
  }
  // Such suspects take turns with the other tasks, or a single worker would do nothing else.
  if (!found->empty() && (place != found->begin() || queue->row.others_next)) return;
  if (!lease_index_.HoldsAny(queue->row.number, worker_id)) {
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
