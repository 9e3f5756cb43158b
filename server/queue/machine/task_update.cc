// Rule 18: leases are acked, nacked, released or extended. Only the token must be right or, for callers without tokens,
// the worker's name. An ack can come late: until somebody else has the task, it still saves doing the work again.
#include <algorithm>
#include <type_traits>

#include "common/base/invariant.h"
#include "common/text/cut_text.h"
#include "server/queue/machine/state/task_events.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/attempts.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/token_bucket.h"
#include "server/queue/rules/disk_limit.h"
#include "server/queue/rules/first_release.h"
#include "server/queue/rules/resuming.h"
#include "server/queue/rules/rotation.h"

namespace fila::queue {
namespace {

using storage::v1::LeaseStatus;

// A worker's name matches the lease that the worker has, or the one that it acked by name.
bool Matches(const storage::v1::Lease& lease, const TaskRow& row) {
  return lease.worker_id().empty() ? row.token == lease.token() : row.worker_id == lease.worker_id();
}

// Whether an earlier command ended this lease in the same way. The task may have been leased again since.
bool EndedBefore(const storage::v1::Lease& lease, const TaskRow& row, LeaseEnd end) {
  if (end == LeaseEnd::kNacked) return std::ranges::binary_search(row.nacked, lease.token());
  if (end == LeaseEnd::kReleased && std::ranges::binary_search(row.released, lease.token())) return true;
  return end != LeaseEnd::kNone && row.last_end == end && Matches(lease, row);
}

void NoteProgress(const storage::v1::Lease& lease, TaskRow* row) {
  if (!lease.has_progress()) return;
  row->progress = ProgressRow{.done = lease.progress().done(),
                              .total = lease.progress().total(),
                              .note = CutText(lease.progress().note(), kProgressNoteBytesMax)};
}

// It outlasts the lease, so on a critical disk it counts as what workers add (disk_limit.h).
void KeepCheckpoint(const AppliedEntry& entry, const storage::v1::Lease& lease, QueueRow* queue, TaskRow* row) {
  if (!lease.has_checkpoint() || entry.version < kApplyVersionOfCheckpoints) return;
  if (lease.checkpoint_number() != 0 && lease.checkpoint_number() < row->checkpoint_number) return;
  row->checkpoint_number = std::max(row->checkpoint_number, lease.checkpoint_number());
  const size_t bytes = lease.checkpoint().size();
  if (entry.disk_critical() && bytes > row->checkpoint.size()) queue->growth += bytes - row->checkpoint.size();
  if (entry.version >= kApplyVersionOfResuming && row->checkpoint != lease.checkpoint()) row->advanced = true;
  row->checkpoint = lease.checkpoint();
}

// For a leased task.
bool DeservesAcquittal(const CachedQueue& queue, const TaskRow& row) {
  return row.advanced && row.suspicion != Suspicion::kNone &&
         HasAttemptsToSpare(queue, row.attempt - row.attempts_forgiven - 1);
}

// A lease's own text replaces its nack's.
std::string_view OwnOr(const AppliedEntry& entry, const std::string& own, const std::string& shared) {
  return own.empty() || entry.version < kApplyVersionOfOwnReasons ? shared : own;
}

// Whether a command says that its worker is through with its tasks. A release can also come from an operator, who sets
// `begun`, or from a node that could not deliver them.
template <typename List>
bool ComesWhenWorkEnds(const List& command) {
  if constexpr (std::is_same_v<List, storage::v1::ReleaseCommand>) return command.by_holder() && !command.begun();
  return !std::is_same_v<List, storage::v1::ExtendCommand>;
}

LeaseNews SettledLate(std::string_view queue, const storage::v1::Lease& lease) {
  return {.kind = LeaseNews::kSettledLate, .token = lease.token(), .task = HashOfTask(queue, lease.task_id())};
}

}  // namespace

void TaskMachine::Update(const Command& command, storage::v1::LeaseUpdateOutcome* outcome) {
  switch (command.kind_case()) {
    case Command::kAck:
      return Ack(command.ack(), outcome);
    case Command::kNack:
      return UpdateEach(
          command.nack(), LeaseEnd::kNacked,
          [&](CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row) {
            KeepCheckpoint(entry_, lease, &queue->row, row);
            row->no_retry = row->no_retry && command.nack().reject();
            // An older build counts the attempt, so its version's rules must too.
            const bool snoozes = command.nack().snooze() && entry_.version >= kApplyVersionOfSnoozes;
            row->takes_late_ack = snoozes && entry_.version >= kApplyVersionOfLateAcks;
            const std::string_view reason = OwnOr(entry_, lease.reason(), command.nack().reason());
            if (snoozes) return Snooze(queue, lease.task_id(), row, command.nack(), reason);
            NoteProgress(lease, row);
            EndAttempt(queue, lease.task_id(), row,
                       {.end = AttemptEnd::kNacked,
                        .reason = reason,
                        .delay_us = command.nack().delay_us(),
                        .reject = command.nack().reject(),
                        .stack_trace = OwnOr(entry_, lease.stack_trace(), command.nack().stack_trace()),
                        .backoff = command.nack().backoff()});
          },
          outcome);
    case Command::kRelease:
      return UpdateEach(
          command.release(), LeaseEnd::kReleased,
          [&](CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row) {
            if (command.release().by_holder() && entry_.version >= kApplyVersionOfKeptReleases) {
              KeepNewest(row->token, kNacksKeptMax, &row->released);
            }
            KeepCheckpoint(entry_, lease, &queue->row, row);
            if (DeservesAcquittal(*queue, *row)) leases_.Acquit(*queue, row);
            if (row->lacked_room) queue->row.growth += kWastedRunBytes;
            if (!command.release().begun() && !row->resumes) Refund(queue, *row);
            if (command.release().begun() || row->advanced) NoteHandBack(entry_.now_us, row);
            if (IsReleasedOften(*row)) row->resumes = false;
            if (!ComesWhenWorkEnds(command.release())) NoteEndOfLease(*row, LeaseNews::kLost, hints_);
            states_.Leave(queue, row);
            row->last_end = LeaseEnd::kReleased;
            row->no_retry = false;
            --row->attempt;
            ++hints_.counts.released;
            states_.ReturnToQueue(queue, lease.task_id(), row, entry_.now_us);
          },
          outcome);
    case Command::kExtend:
      return UpdateEach(
          command.extend(), LeaseEnd::kNone,
          [&](CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row) {
            ExtendLease(queue, lease, row, command.extend());
          },
          outcome);
    default:
      FILA_INVARIANT(false, "a command that names no leases");
  }
}

void TaskMachine::Ack(const storage::v1::AckCommand& command, storage::v1::LeaseUpdateOutcome* outcome) {
  UpdateEach(
      command, LeaseEnd::kAcked,
      [this, outcome](CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row) {
        if (!AdmitResult(queue, lease, row))
          return outcome->mutable_updates()->rbegin()->set_status(storage::v1::LEASE_STATUS_STALE);
        NoteTime(*queue, TaskPhase::kRan, row->leased_us);
        states_.Leave(queue, row);
        if (row->last_end == LeaseEnd::kSnoozed) ++row->attempt;  // the snooze has undone it
        if (row->died_in != 0) row->member_of = sets_.Rejoin(row->died_in);
        if (!IsOfFirstRelease(entry_.version)) row->worker_id = lease.worker_id();
        row->result = lease.result();
        if (entry_.version >= kApplyVersionOfResultProblems) row->result_problem = lease.result_problem();
        ++hints_.counts.acked;
        NoteEvent(*queue, row->in_retry_index ? TaskEvent::kAckedRetry : TaskEvent::kAcked, hints_);
        queue->row.retries.SetSuccesses(queue->row.retries.successes + 1);
        states_.End(queue, lease.task_id(), row, LeaseEnd::kAcked);
      },
      outcome);
}

// Each follow-up task is checked before anything changes. Sets finish only after the command, so the follow-up tasks of
// a last member can still join its set.
void TaskMachine::CompleteTask(const storage::v1::CompleteCommand& command, storage::v1::CompleteOutcome* outcome) {
  if (command.ack().leases_size() != 1) return;
  const storage::v1::Lease& lease = command.ack().leases(0);
  CachedQueue* queue = queues_.FindEvenDormant(command.ack().queue());
  TaskRow row;
  const bool known = queue != nullptr && states_.Find(*queue, lease.task_id(), &row);
  outcome->set_status(known ? Judge(*queue, row, lease, LeaseEnd::kAcked) : storage::v1::LEASE_STATUS_NOT_FOUND);
  if (outcome->status() != storage::v1::LEASE_STATUS_OK && !(known && entry_.Planted(PlantedBug::kCompletedTwice))) {
    return hints_.lease_news.push_back(SettledLate(command.ack().queue(), lease));
  }
  Enqueuer::Loads loads;
  loads[command.ack().queue()] = enqueuer_.LoadOfFinishing(*queue, row);
  for (const storage::v1::EnqueueCommand& next : command.follow_ups()) {
    if (!enqueuer_.Refuses(next, &loads, outcome->add_added())) continue;
    outcome->set_refused(true);
    return;
  }
  outcome->clear_added();
  if (!AdmitCompletion(queue, command, &row)) {
    // As above, the last element stands for the task that is in the way.
    for (int i = FirstForLongQueue(command, &queues_); i >= 0; --i) outcome->add_added();
    return outcome->set_disk_low(true);
  }
  storage::v1::LeaseUpdateOutcome acked;
  Ack(command.ack(), &acked);
  for (const storage::v1::EnqueueCommand& next : command.follow_ups()) enqueuer_.AddChecked(next, outcome->add_added());
}

template <typename List, typename Act>
void TaskMachine::UpdateEach(const List& command, LeaseEnd end, const Act& act,
                             storage::v1::LeaseUpdateOutcome* outcome) {
  CachedQueue* queue = queues_.FindEvenDormant(command.queue());
  for (const storage::v1::Lease& lease : command.leases()) {
    storage::v1::LeaseUpdate* update = outcome->add_updates();
    TaskRow row;
    const bool known = queue != nullptr && states_.Find(*queue, lease.task_id(), &row);
    update->set_status(known ? Judge(*queue, row, lease, end) : storage::v1::LEASE_STATUS_NOT_FOUND);
    if (ComesWhenWorkEnds(command)) {
      hints_.lease_news.push_back(update->status() == storage::v1::LEASE_STATUS_OK
                                      ? LeaseNews{.kind = LeaseNews::kSettled, .token = row.token}
                                      : SettledLate(command.queue(), lease));
    }
    if (!known) continue;
    if constexpr (std::is_same_v<List, storage::v1::ReleaseCommand>) {
      const bool ok = update->status() == storage::v1::LEASE_STATUS_OK;
      const bool held = ok && !command.by_holder() && !leases_.ReachedNobody(*queue, row, command.delivery());
      if (held) update->set_status(storage::v1::LEASE_STATUS_STALE);
    }
    if constexpr (std::is_same_v<List, storage::v1::ExtendCommand>) {
      if (command.no_retry() && update->status() == storage::v1::LEASE_STATUS_STALE) StopRetry(queue, lease, &row);
    }
    if (update->status() == storage::v1::LEASE_STATUS_OK) {
      queues_.Touch(queue);
      act(queue, lease, &row);
      if (row.state == TaskState::kLeased) update->set_deadline_us(row.due_us);
    }
    if (row.state == TaskState::kDead) update->set_dead(true);
  }
}

LeaseStatus TaskMachine::Judge(const CachedQueue& queue, const TaskRow& row, const storage::v1::Lease& lease,
                               LeaseEnd end) const {
  const bool leased = row.state == TaskState::kLeased;
  if (leased && Matches(lease, row)) {
    // A stall can spare a lease beyond its time limit, at which the handler may have given up.
    const bool is_overdue = end == LeaseEnd::kAcked && !row.no_retry && entry_.version >= kApplyVersionOfSparedLeases &&
                            std::max(row.due_us, meta_.lease_floor_us) <= entry_.now_us;
    return is_overdue && leases_.IsPastTimeLimit(queue, row, row.leased_us) ? storage::v1::LEASE_STATUS_STALE
                                                                            : storage::v1::LEASE_STATUS_OK;
  }
  if (leased && end == LeaseEnd::kAcked && entry_.Planted(PlantedBug::kStaleLeaseTokenAccepted))
    return storage::v1::LEASE_STATUS_OK;
  if (end == LeaseEnd::kAcked && IsLateAck(queue, row, lease)) return storage::v1::LEASE_STATUS_OK;
  return EndedBefore(lease, row, end) ? storage::v1::LEASE_STATUS_ALREADY_DONE : storage::v1::LEASE_STATUS_STALE;
}

bool TaskMachine::IsLateAck(const CachedQueue& queue, const TaskRow& row, const storage::v1::Lease& lease) const {
  const bool by_name = !lease.worker_id().empty();
  if (!row.takes_late_ack || row.state == TaskState::kEnded || (!by_name && row.token != lease.token())) return false;
  if (!by_name && (row.no_retry || TimeLimit(queue, row) == 0)) return true;
  // A snooze leaves no record of who had the task, or since when.
  if (row.last_end == LeaseEnd::kSnoozed) return false;
  std::string bytes;
  const std::vector<AttemptRow> attempts = FindAttempts(ledger_.table(), {queue.row.number, row.sequence}, &bytes);
  const auto last = std::find_if(attempts.rbegin(), attempts.rend(),
                                 [](const AttemptRow& attempt) { return attempt.end != AttemptEnd::kTooLate; });
  return last != attempts.rend() && (!by_name || last->worker_id == lease.worker_id()) &&
         (row.no_retry || !leases_.IsPastTimeLimit(queue, row, last->leased_us));
}

// A worker was cut off just as it began a task, so the lease has expired and the task waits for its retry. Until
// another worker has it, the news still keeps it from running twice.
void TaskMachine::StopRetry(CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row) {
  if (entry_.version < kApplyVersionOfNoRetry || row->state == TaskState::kDead) return;
  if (row->last_end != LeaseEnd::kExpired || !IsLateAck(*queue, *row, lease)) return;
  states_.Leave(queue, row);
  row->no_retry = true;
  states_.MarkDead(queue, lease.task_id(), row);
}

// A repeat changes nothing, because a later call may have extended the lease further.
void TaskMachine::ExtendLease(CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row,
                              const storage::v1::ExtendCommand& command) {
  const auto& calls = row->extended;
  const bool repeated = std::find(calls.begin(), calls.end(), command.call()) != calls.end();
  if (repeated && !entry_.Planted(PlantedBug::kExtensionDoneAgain)) return;
  if (command.call() != 0) KeepNewest(command.call(), kExtensionsKeptMax, &row->extended);
  if (entry_.version >= kApplyVersionOfProgress) NoteProgress(lease, row);
  if (command.no_retry() && entry_.version >= kApplyVersionOfNoRetry) row->no_retry = true;
  KeepCheckpoint(entry_, lease, &queue->row, row);
  if (DeservesAcquittal(*queue, *row)) leases_.Acquit(*queue, row);
  const int64_t before_us = row->due_us;
  const int64_t duration_us = LeaseDuration(*queue, command);
  hints_.lease_news.push_back({.kind = LeaseNews::kExtended, .token = row->token, .duration_us = duration_us});
  leases_.SetDeadline(*queue, duration_us, row);
  states_.Put(*queue, lease.task_id(), *row);
  leases_.MoveDeadline(*queue, lease.task_id(), *row, before_us);
}

void TaskMachine::Snooze(CachedQueue* queue, std::string_view task_id, TaskRow* row,
                         const storage::v1::NackCommand& nack, std::string_view reason) {
  const int64_t until_us = Later(entry_.now_us, nack.delay_us());
  if (nack.whole_group()) gates_.Snooze(queue, row->lane, until_us);
  const bool clears_suspect =
      entry_.version >= kApplyVersionOfHarmlessSnoozes && !entry_.Planted(PlantedBug::kSnoozeKeepsSuspect);
  if (clears_suspect && row->suspicion != Suspicion::kNone) leases_.Acquit(*queue, row);
  row->resumes = false;
  if (nack.delay_us() == 0) NoteHandBack(entry_.now_us, row);
  states_.Leave(queue, row);
  KeepNewest(row->token, kNacksKeptMax, &row->nacked);
  row->last_end = LeaseEnd::kSnoozed;
  if (!entry_.Planted(PlantedBug::kSnoozeUsesAttempt)) --row->attempt;
  if (row->snoozes < UINT32_MAX) ++row->snoozes;
  row->snooze_reason = CutText(reason, kAttemptReasonBytesMax);
  ++hints_.counts.snoozed;
  states_.ReturnToQueue(queue, task_id, row, until_us);
}

void TaskMachine::Refund(CachedQueue* queue, const TaskRow& row) {
  if (entry_.version < kApplyVersionOfRefunds) return;
  // Before 0.4.0, Celery's transport returned every requeue but the first as unbegun. The rate must slow such a loop.
  if (row.attempt > 1 && IsReleasedOften(row)) return;
  const int64_t age_us = entry_.now_us - row.leased_us;
  gates_.Refund(queue, row.lane, age_us);
  const TokenBucket bucket(*queue);
  if (!bucket.Refunds(age_us)) return;
  queue->row.credit = bucket.CreditAfterRefund(entry_.now_us);
  queue->row.credit_us = entry_.now_us;
}

}  // namespace fila::queue
