// Rule 18: leases are acked, nacked, released or extended. Only the token must be right or, for callers without tokens,
// the worker's name.
#include <algorithm>
#include <map>
#include <type_traits>
#include <utility>

#include "common/cut_text.h"
#include "common/invariant.h"
#include "server/queue/apply_version.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rules/first_release.h"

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

// Removes a lease from the row of its request.
void Unlist(std::string_view request_key, uint64_t token, Ledger* ledger) {
  std::string before;
  ledger->Get(request_key, &before);
  std::vector<RequestLease> leases = DecodeRequest(before);
  std::erase_if(leases, [token](const RequestLease& lease) { return lease.token == token; });
  std::string after;
  Encode(leases, &after);
  ledger->Delete(request_key);  // such rows are never overwritten (IsPutOnce)
  ledger->Put(request_key, after);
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
            if (snoozer_.Handles(command.nack())) return snoozer_.Snooze(queue, lease.task_id(), row, command.nack());
            NoteProgress(lease, row);
            EndAttempt(queue, lease.task_id(), row,
                       {.end = AttemptEnd::kNacked,
                        .reason = command.nack().reason(),
                        .delay_us = command.nack().delay_us(),
                        .reject = command.nack().reject(),
                        .stack_trace = command.nack().stack_trace(),
                        .backoff = command.nack().backoff()});
          },
          outcome);
    case Command::kRelease:
      return UpdateEach(
          command.release(), LeaseEnd::kReleased,
          [&](CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row) {
            if (command.release().by_holder() && apply_version_ >= kApplyVersionOfKeptReleases) {
              KeepNewest(row->token, kNacksKeptMax, &row->released);
            }
            if (!command.release().begun()) Refund(queue, *row);
            DropLease(queue, row);
            row->last_end = LeaseEnd::kReleased;
            --row->attempt;
            ++counts_.released;
            ReturnToQueue(queue, lease.task_id(), row, now_us_);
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
      [this](CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row) {
        NoteTime(*queue, TaskPhase::kRan, row->leased_us);
        DropLease(queue, row);
        if (!IsOfFirstRelease(apply_version_)) row->worker_id = lease.worker_id();
        row->result = lease.result();
        if (apply_version_ >= kApplyVersionOfResultProblems) row->result_problem = lease.result_problem();
        --meta_.task_count;
        ++counts_.acked;
        EndTask(queue, lease.task_id(), row, LeaseEnd::kAcked);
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
  outcome->set_status(storage::v1::LEASE_STATUS_NOT_FOUND);
  if (queue == nullptr || !FindTask(*queue, lease.task_id(), &row)) return;
  outcome->set_status(Judge(row, lease, LeaseEnd::kAcked));
  if (outcome->status() != storage::v1::LEASE_STATUS_OK && !Planted(PlantedBug::kCompletedTwice)) return;
  std::map<std::string_view, Load> loads;
  loads[command.ack().queue()] = {.tasks = -1, .bytes = -static_cast<int64_t>(row.content_bytes)};
  for (const storage::v1::EnqueueCommand& next : command.follow_ups()) {
    ViewEnqueue(next, &enqueue_);
    CachedQueue* to = queues_.FindEvenDormant(enqueue_.queue);
    if (to != nullptr) FreeRemovedIds(to, enqueue_);
    if (!RefuseAll(to, enqueue_, &loads[next.queue()], outcome->add_added())) continue;
    outcome->set_refused(true);
    return;
  }
  outcome->clear_added();
  storage::v1::LeaseUpdateOutcome acked;
  Ack(command.ack(), &acked);
  for (const storage::v1::EnqueueCommand& next : command.follow_ups()) {
    ViewEnqueue(next, &enqueue_);
    Enqueue(enqueue_, outcome->add_added());
  }
}

template <typename List, typename Act>
void TaskMachine::UpdateEach(const List& command, LeaseEnd end, const Act& act,
                             storage::v1::LeaseUpdateOutcome* outcome) {
  CachedQueue* queue = queues_.FindEvenDormant(command.queue());
  for (const storage::v1::Lease& lease : command.leases()) {
    storage::v1::LeaseUpdate* update = outcome->add_updates();
    TaskRow row;
    if (queue == nullptr || !FindTask(*queue, lease.task_id(), &row)) {
      update->set_status(storage::v1::LEASE_STATUS_NOT_FOUND);
      continue;
    }
    update->set_status(Judge(row, lease, end));
    if constexpr (std::is_same_v<List, storage::v1::ReleaseCommand>) {
      const bool ok = update->status() == storage::v1::LEASE_STATUS_OK;
      const bool held = ok && !command.by_holder() && !ReachedNobody(*queue, row, command.delivery());
      if (held) update->set_status(storage::v1::LEASE_STATUS_STALE);
    }
    if (update->status() == storage::v1::LEASE_STATUS_OK) {
      queues_.Touch(queue);
      act(queue, lease, &row);
      if (row.state == TaskState::kLeased) update->set_deadline_us(row.due_us);
    }
    if (row.state == TaskState::kDead) update->set_dead(true);
  }
}

LeaseStatus TaskMachine::Judge(const TaskRow& row, const storage::v1::Lease& lease, LeaseEnd end) const {
  const bool leased = row.state == TaskState::kLeased;
  if (leased && Matches(lease, row)) return storage::v1::LEASE_STATUS_OK;
  if (leased && end == LeaseEnd::kAcked && Planted(PlantedBug::kStaleLeaseTokenAccepted))
    return storage::v1::LEASE_STATUS_OK;
  return EndedBefore(lease, row, end) ? storage::v1::LEASE_STATUS_ALREADY_DONE : storage::v1::LEASE_STATUS_STALE;
}

// A repeat changes nothing, because a later call may have extended the lease further.
void TaskMachine::ExtendLease(CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row,
                              const storage::v1::ExtendCommand& command) {
  const auto& calls = row->extended;
  const bool repeated = std::find(calls.begin(), calls.end(), command.call()) != calls.end();
  if (repeated && !Planted(PlantedBug::kExtensionDoneAgain)) return;
  if (command.call() != 0) KeepNewest(command.call(), kExtensionsKeptMax, &row->extended);
  if (apply_version_ >= kApplyVersionOfProgress) NoteProgress(lease, row);
  const int64_t before_us = row->due_us;
  SetDeadline(*queue, LeaseDuration(*queue, command), row);
  PutTask(*queue, lease.task_id(), *row);
  if (row->due_us == before_us) return;
  ledger_.Delete(DueKey(RowKind::kLeaseDue, before_us, row->token, &key_));
  deadlines_.Remove(before_us);
  PutDue(RowKind::kLeaseDue, row->due_us, row->token, *queue, lease.task_id());
  deadlines_.Add(row->due_us);
}

void TaskMachine::DropLease(CachedQueue* queue, TaskRow* row) {
  queues_.Touch(queue);
  --queue->row.leased;
  queue->row.suspect_search.blocked = 0;
  ChangeLane(queue, row->lane, [](LaneRow* lane) { --lane->busy; });
  ledger_.Delete(DueKey(RowKind::kLeaseDue, row->due_us, row->token, &key_));
  deadlines_.Remove(row->due_us);
  holdings_.Remove(queue->row.number, *row);
  if (!row->request_id.empty()) DropFromRequest(*queue, *row);
  row->due_us = 0;
  row->last_leased_us = std::exchange(row->leased_us, 0);
  row->extended.clear();
  row->progress.reset();
  row->at_time_limit = false;
  row->alone = false;
  row->last_worker_id = std::exchange(row->worker_id, {});
  row->request_id = {};
}

// Notes that `delivery` of the lease's request reached nobody, and returns whether that is true of all its deliveries.
// A repeated request gets the same leases again, so until then somebody may have them.
bool TaskMachine::ReachedNobody(const CachedQueue& queue, const TaskRow& row, uint64_t delivery) {
  if (row.request_id.empty()) return true;
  RequestStateRow request = RequestOf(queue, row);
  const uint64_t bit = delivery <= request.deliveries && delivery < 64 ? uint64_t{1} << delivery : 0;
  if ((request.undelivered & bit) != bit) {
    request.undelivered |= bit;
    PutRequestState(queue, row.worker_id, row.request_id, request);
  }
  return request.ReachedNobody();
}

void TaskMachine::DropFromRequest(const CachedQueue& queue, const TaskRow& row) {
  RequestStateRow request = RequestOf(queue, row);
  if (--request.live > 0 && IsOfFirstRelease(apply_version_)) {
    Unlist(RequestKey(RowKind::kRequest, queue.row.number, row.worker_id, row.request_id, &key_), row.token, &ledger_);
  }
  if (request.live > 0) return PutRequestState(queue, row.worker_id, row.request_id, request);
  for (const RowKind kind : {RowKind::kRequest, RowKind::kRequestState}) {
    ledger_.Delete(RequestKey(kind, queue.row.number, row.worker_id, row.request_id, &key_));
  }
}

RequestStateRow TaskMachine::RequestOf(const CachedQueue& queue, const TaskRow& row) {
  const std::optional<RequestStateRow> request = FindRequestState(queue, row.worker_id, row.request_id);
  FILA_INVARIANT(request.has_value(), "a lease outlived its request");
  return *request;
}

std::optional<RequestStateRow> TaskMachine::FindRequestState(const CachedQueue& queue, std::string_view worker_id,
                                                             std::string_view request_id) {
  RequestKey(RowKind::kRequestState, queue.row.number, worker_id, request_id, &key_);
  if (!ledger_.Get(key_, &value_)) return std::nullopt;
  return DecodeRequestState(value_);
}

void TaskMachine::PutRequestState(const CachedQueue& queue, std::string_view worker_id, std::string_view request_id,
                                  const RequestStateRow& row) {
  value_.clear();
  Encode(row, &value_);
  ledger_.Put(RequestKey(RowKind::kRequestState, queue.row.number, worker_id, request_id, &key_), value_);
}

void TaskMachine::ReturnToQueue(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us) {
  if (!row->outrun_by.empty()) return debouncer_.EndAsReplaced(queue, task_id, row, std::string(row->outrun_by));
  if (IsTooLate(*row)) return EndTooLate(queue, task_id, row);
  if (due_us > now_us_) return MakeDelayed(queue, task_id, row, due_us);
  MakeReady(queue, task_id, row);
}

void TaskMachine::MakeReady(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  debouncer_.NoteWaiting(queue, *row);
  row->state = TaskState::kReady;
  const int64_t since_us = row->due_us == 0 ? now_us_ : std::min(row->due_us, now_us_);
  row->ready_us = since_us > row->enqueued_us && apply_version_ >= kApplyVersionOfReadyTimes ? since_us : 0;
  row->due_us = 0;
  ++queue->row.ready;
  row->position = PositionInRotation(*queue, *row);
  if (row->suspicion != Suspicion::kNone) return AddSuspect(queue, task_id, row);
  PutTask(*queue, task_id, *row);
  if (row->lane != 0) return EnterLane(queue, task_id, *row);
  if (row->position != 0) return JoinRotation(queue->row.number, task_id, *row, &queue->row.rotation, &ledger_);
  const uint64_t sequence = row->sequence;
  ledger_.Put(SequenceKey(RowKind::kReturned, queue->row.number, sequence, &key_), task_id);
  queue->row.returned_from = std::min(queue->row.returned_from, sequence);
  ++queue->row.returned;
}

uint64_t TaskMachine::PositionInRotation(const CachedQueue& queue, const TaskRow& row) {
  if (apply_version_ < kApplyVersionOfRotations || Planted(PlantedBug::kRotationIgnored)) return 0;
  if (!KeepsComingBack(row) || row.suspicion != Suspicion::kNone) return 0;
  std::string bytes;
  if (row.lane != 0 && queue.settings.ordered_groups() && rules_.IsOrdered(queue, ReadLane(row.lane, &bytes))) return 0;
  return row.last_end == LeaseEnd::kReleased && !IsReleasedOften(row) ? row.position : meta_.next_token++;
}

void TaskMachine::MakeDelayed(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us) {
  debouncer_.NoteWaiting(queue, *row);
  row->state = TaskState::kDelayed;
  row->due_us = due_us;
  PutTask(*queue, task_id, *row);
  PutDue(RowKind::kDelayDue, due_us, row->sequence, *queue, task_id);
  meta_.delay_due_us = std::min(meta_.delay_due_us, due_us);
  ++queue->row.delayed;
  if (IsRetry(*row)) ChangeLane(queue, row->lane, [](LaneRow* lane) { ++lane->busy; });
}

}  // namespace fila::queue
