// Rule 18: tasks are leased. A lease (Gray & Cheriton, "Leases", SOSP 1989) ends in the log, not by its holder's clock
// (task_due.cc).
#include <optional>

#include "common/base/invariant.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/token_bucket.h"

namespace fila::queue {
namespace {

// The limit for one dequeue, no matter what its command says.
constexpr size_t kLeaseTasksMax = 1000;
// One scan is faster than a lookup for each task if there are this many, and it passes this many places for each.
constexpr size_t kScannedTasksMin = 8;
constexpr uint64_t kScannedPlacesMax = 4;

// Fills in the contents of candidates from outside the line, if they were added close together. They often were.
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
size_t TasksThatFit(const CachedQueue& queue, const storage::v1::LeaseCommand& command, uint32_t apply_version,
                    const std::vector<Candidate>& candidates) {
  const uint64_t bytes_max =
      command.max_bytes() == 0 ? kLeaseBytesMax : std::min<uint64_t>(command.max_bytes(), kLeaseBytesMax);
  const uint32_t prefetch = apply_version >= kApplyVersionOfPrefetches ? command.prefetch() : 0;
  uint64_t bytes = 0;
  for (size_t taken = 0; taken < candidates.size(); ++taken) {
    const TaskRow row = DecodeTask(candidates[taken].task_bytes);
    bytes += row.content_bytes + row.checkpoint.size();
    const bool waits = taken + prefetch >= command.max_tasks();
    if ((taken > 0 && bytes > bytes_max) || (waits && IsLastAttempt(queue, row, row.attempt + 1))) return taken;
  }
  return candidates.size();
}

// A suspect is chosen apart, so it can take a slot that the queue's rate has left only for tasks that resume.
void DropExtraStarts(uint64_t starts_max, std::vector<Candidate>* candidates) {
  uint64_t starts = 0;
  std::erase_if(*candidates,
                [&](const Candidate& task) { return !DecodeTask(task.task_bytes).resumes && ++starts > starts_max; });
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
  const uint64_t starts_max = rules_.Deliverable(*queue, entry_.now_us);
  const uint64_t deliverable = std::min(rules_.Leasable(*queue), starts_max + queue->row.resuming);
  const size_t tasks_max =
      std::min({size_t{command.max_tasks()}, kLeaseTasksMax, AdmitDeliveries(queue), static_cast<size_t>(deliverable)});
  if (tasks_max == 0) return ready_hints_.Note(*queue);

  std::vector<Candidate> ready = picker_.Pick(queue, command, tasks_max, outcome);
  if (ready.empty() && starts_max == 0) return ready_hints_.Note(*queue);  // says when the rate allows the next one
  if (ready.empty()) return;  // the groups that have ready tasks are busy, or this worker is
  if (ready.size() > starts_max) DropExtraStarts(starts_max, &ready);
  ready.resize(TasksThatFit(*queue, command, entry_.version, ready));
  if (ready.empty()) {
    outcome->set_passed_over(true);
    return ready_hints_.Note(*queue);
  }
  debouncer_.DropOutrun(queue, &ready);
  if (entry_.results == Results::kWanted) ReadContents(ledger_.uncounted(), queue->row.number, &ready);

  std::vector<RequestLease> leases;
  leases.reserve(ready.size());
  uint64_t starts = 0;
  for (const Candidate& candidate : ready) {
    TaskRow row = DecodeTask(candidate.task_bytes);
    if (entry_.IsTooLate(row)) {  // there are more than HandleDue could handle
      states_.Leave(queue, &row);
      states_.EndTooLate(queue, candidate.task_id, &row);
      continue;
    }
    if (const int64_t until_us = keys_.HeldUntilUs(*queue, row)) {  // it was ready before that lease began
      states_.Leave(queue, &row);
      states_.Hold(queue, candidate.task_id, &row, until_us);
      continue;
    }
    if (!row.resumes) {
      if (!gates_.Pass(queue, row.lane)) continue;  // a suspect is chosen apart, so there can be one task too many
      ++starts;
    }
    NoteTime(*queue, TaskPhase::kWaited, std::max(row.enqueued_us, row.ready_us));
    states_.Lease(queue, candidate, &row, command);
    leased_bytes_ += row.content_bytes + row.checkpoint.size();
    leases.push_back({candidate.task_id, row.token});
    if (entry_.results == Results::kWanted) Answer(*queue, candidate.task_id, row, candidate.content, command, outcome);
  }
  if (entry_.results == Results::kWanted) outcome->set_queue(command.queue());
  SpendCredit(queue, starts);
  leases_.AddRequest(*queue, command, leases);
}

// Bounds the payloads that the leader reads for one entry. It reads no task itself, so thousands of these are cheap.
bool TaskMachine::MustPutOff(const CachedQueue& queue, const storage::v1::LeaseCommand& command) const {
  if (leased_bytes_ < kLeaseBytesMax || entry_.version < kApplyVersionOfBoundedPayloads) return false;
  return leased_bytes_ >= kEntryLeaseBytesMax || ProbableBytes(queue.row, command.max_tasks()) > kSmallLeaseBytes;
}

bool TaskMachine::RepeatLease(const CachedQueue& queue, const storage::v1::LeaseCommand& command,
                              storage::v1::LeaseOutcome* outcome) {
  std::string bytes;
  const std::optional<RequestStateRow> state = leases_.RepeatRequest(queue, command, &bytes);
  if (!state.has_value()) return false;
  leased_bytes_ += ProbableBytes(queue.row, state->live);  // only the leader reads the tasks
  const std::vector<RequestLease> leases = DecodeRequest(bytes);
  ledger_.CountRows(leases.size() + state->live);
  if (entry_.results == Results::kNone) return true;
  outcome->set_queue(command.queue());
  outcome->set_delivery(state->deliveries);
  for (const RequestLease& lease : leases) {
    TaskRow row;
    const bool live = states_.FindIn(ledger_.uncounted(), queue, lease.task_id, &row) &&
                      row.state == TaskState::kLeased && row.token == lease.token;
    if (live) Answer(queue, lease.task_id, row, {}, command, outcome);
  }
  const bool swept = queue.row.oldest >= queue.row.removed_below;  // otherwise removed leases may still count
  FILA_INVARIANT(!swept || static_cast<uint64_t>(outcome->tasks_size()) == state->live,
                 "a request miscounts its live leases");
  return true;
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
  task->set_attempts_since_redrive(row.attempt - row.attempts_forgiven);
  task->set_last_attempt(IsLastAttempt(queue, row, row.attempt));
  task->set_lease_duration_us(LeaseDuration(queue, command));
  task->set_snoozes(row.snoozes);
  if (!row.checkpoint.empty()) task->set_checkpoint(row.checkpoint);
  if (!row.webhook_id.empty()) task->set_webhook_id(row.webhook_id);
  const bool has_lane = row.lane != 0 && ledger_.uncounted().Get(NumberKey(RowKind::kLane, row.lane, &key_), &value_);
  const LaneRow lane = has_lane ? DecodeLane(value_) : LaneRow();
  if (has_lane) task->set_group(std::string(lane.group));
  task->set_priority(lane.priority);
  // Under older rules, a worker that returned the task would waste its delivery.
  task->set_no_reserve(
      entry_.version >= kApplyVersionOfRefunds &&
      (!row.replace_key.empty() || queue.settings.deliveries_per_1000s() != 0 || rules_.HasRate(queue, lane.group)));
  task->set_token(row.token);
  task->set_deadline_us(row.due_us);
  task->set_enqueued_us(row.enqueued_us);
  if (entry_.version >= kApplyVersionOfTimeLimits) task->set_time_limit_us(TimeLimit(queue, row));
  if (row.member_of != 0) task->set_set(FindSetName(ledger_.uncounted(), row.member_of));
  task->set_deferred(TakeTrace(&content, task).deferred);
  const std::string_view payload = ReadContent(content, [&](std::string_view name, std::string_view value) {
    storage::v1::Header* header = task->add_headers();
    header->set_name(name.data(), name.size());
    header->set_value(value.data(), value.size());
  });
  task->mutable_payload()->assign(payload);  // set_payload would copy it twice
}

void TaskMachine::SpendCredit(CachedQueue* queue, size_t deliveries) {
  if (queue->settings.deliveries_per_1000s() == 0 || deliveries == 0 || entry_.Planted(PlantedBug::kRateIgnored))
    return;
  queues_.Touch(queue);
  queue->row.credit = TokenBucket(*queue).CreditAfter(deliveries, entry_.now_us);
  queue->row.credit_us = entry_.now_us;
}

}  // namespace fila::queue
