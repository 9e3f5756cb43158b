#include "server/queue/machine/state/lease_book.h"

#include <set>
#include <utility>

#include "common/base/invariant.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/hash.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rules/first_release.h"

namespace fila::queue {
namespace {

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

void LeaseBook::Load() {
  hints_.leases_loaded = true;
  std::vector<std::string> names;
  const std::string from(DueKey(RowKind::kLeaseDue, 0, 0, &key_));
  ledger_.Scan(from, DueKey(RowKind::kLeaseDue, kNever, kNoSequence, &end_key_), [&](auto key, auto value) {
    deadlines_.Add(DueTimeOf(key));
    names.emplace_back(value);
    return true;
  });
  std::set<std::pair<uint32_t, uint32_t>> lanes;  // with their queues
  for (const std::string& bytes : names) {
    const TaskName name = DecodeTaskName(bytes);
    TaskRow row;
    if (!FindRows(ledger_.table(), name.queue, name.task_id, &key_, &row_bytes_, &row)) continue;
    lease_index_.Add(name.queue, row);
    if (!row.request_id.empty()) Report(row.worker_id, row.request_id, 1);
    if (row.lane == 0) continue;
    ledger_.uncounted().Get(NumberKey(RowKind::kLane, row.lane, &key_), &value_);
    lease_index_.CountIn(row.lane, DecodeLane(value_), 1);
    lanes.emplace(name.queue, row.lane);
  }
  for (const auto& [queue, lane] : lanes) lanes_.Load(queue, lane);
}

void LeaseBook::SetDeadline(const CachedQueue& queue, int64_t duration_us, TaskRow* row) const {
  row->due_us = Later(entry_.now_us, duration_us);
  const int64_t limit_us = entry_.version >= kApplyVersionOfTimeLimits ? TimeLimit(queue, *row) : 0;
  row->skipped_us = clock_.SkippedSince(row->leased_us);
  const int64_t end_us = Later(Later(row->leased_us, row->skipped_us), limit_us);
  row->at_time_limit = limit_us > 0 && row->due_us >= end_us && !entry_.Planted(PlantedBug::kTimeLimitIgnored);
  if (row->at_time_limit) row->due_us = end_us;
}

bool LeaseBook::IsPastTimeLimit(const CachedQueue& queue, const TaskRow& row, int64_t leased_us) const {
  const int64_t limit_us = TimeLimit(queue, row);
  return limit_us > 0 && Later(Later(leased_us, clock_.SkippedSince(leased_us)), limit_us) <= entry_.now_us;
}

void LeaseBook::Add(const CachedQueue& queue, std::string_view task_id, const TaskRow& row) {
  ledger_.Put(DueKey(RowKind::kLeaseDue, row.due_us, row.token, &key_),
              Encoded(TaskName{queue.row.number, task_id}, &value_));
  deadlines_.Add(row.due_us);
  lease_index_.Add(queue.row.number, row);
}

void LeaseBook::MoveDeadline(const CachedQueue& queue, std::string_view task_id, const TaskRow& row,
                             int64_t before_us) {
  if (row.due_us == before_us) return;
  ledger_.Delete(DueKey(RowKind::kLeaseDue, before_us, row.token, &key_));
  deadlines_.Remove(before_us);
  ledger_.Put(DueKey(RowKind::kLeaseDue, row.due_us, row.token, &key_),
              Encoded(TaskName{queue.row.number, task_id}, &value_));
  deadlines_.Add(row.due_us);
}

bool LeaseBook::GiveBackSkippedTime(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  const int64_t owed_us = clock_.SkippedSince(row->leased_us) - row->skipped_us;
  if (owed_us <= 0) return false;
  row->skipped_us += owed_us;
  const int64_t before_us = std::exchange(row->due_us, Later(row->due_us, owed_us));
  MoveDeadline(queue, task_id, *row, before_us);
  return true;
}

void LeaseBook::Acquit(const CachedQueue& queue, TaskRow* row) {
  lease_index_.Remove(queue.row.number, *row);
  row->suspicion = Suspicion::kNone;
  row->alone = false;
  lease_index_.Add(queue.row.number, *row);
}

void LeaseBook::Drop(const CachedQueue& queue, TaskRow* row) {
  ledger_.Delete(DueKey(RowKind::kLeaseDue, row->due_us, row->token, &key_));
  deadlines_.Remove(row->due_us);
  lease_index_.Remove(queue.row.number, *row);
  if (!row->request_id.empty()) DropFromRequest(queue, *row);
  row->due_us = 0;
  row->skipped_us = 0;
  row->last_leased_us = std::exchange(row->leased_us, 0);
  row->extended.clear();
  row->progress.reset();
  row->checkpoint_number = 0;
  row->advanced = false;
  row->at_time_limit = false;
  row->alone = false;
  row->lacked_room = false;
  row->last_worker_id = std::exchange(row->worker_id, {});
  row->request_id = {};
}

void LeaseBook::AddRequest(const CachedQueue& queue, const storage::v1::LeaseCommand& command,
                           const std::vector<RequestLease>& leases) {
  if (command.request_id().empty() || leases.empty()) return;
  RequestKey(RowKind::kRequest, queue.row.number, command.worker_id(), command.request_id(), &key_);
  ledger_.Put(key_, Encoded(leases, &value_));
  PutRequestState(queue, command.worker_id(), command.request_id(), {.live = leases.size()});
  Report(command.worker_id(), command.request_id(), std::ssize(leases));
}

std::optional<RequestStateRow> LeaseBook::RepeatRequest(const CachedQueue& queue,
                                                        const storage::v1::LeaseCommand& command, std::string* leases) {
  if (command.request_id().empty()) return std::nullopt;
  // The request's rows are deleted with its last live lease, so nothing else needs to be checked.
  std::optional<RequestStateRow> state = FindRequestState(queue, command.worker_id(), command.request_id());
  if (!state.has_value()) return std::nullopt;
  ++state->deliveries;
  PutRequestState(queue, command.worker_id(), command.request_id(), *state);
  ledger_.Get(RequestKey(RowKind::kRequest, queue.row.number, command.worker_id(), command.request_id(), &key_),
              leases);
  return state;
}

bool LeaseBook::ReachedNobody(const CachedQueue& queue, const TaskRow& row, uint64_t delivery) {
  if (row.request_id.empty()) return true;
  RequestStateRow request = RequestOf(queue, row);
  const uint64_t bit = delivery <= request.deliveries && delivery < 64 ? uint64_t{1} << delivery : 0;
  if ((request.undelivered & bit) != bit) {
    request.undelivered |= bit;
    PutRequestState(queue, row.worker_id, row.request_id, request);
  }
  return request.ReachedNobody();
}

void LeaseBook::Report(std::string_view worker_id, std::string_view request_id, int64_t leases) {
  const uint64_t request = HashOfRequest(worker_id, request_id);
  if (hints_.leases.empty() || hints_.leases.back().request != request) hints_.leases.push_back({.request = request});
  hints_.leases.back().leases += leases;
}

void LeaseBook::DropFromRequest(const CachedQueue& queue, const TaskRow& row) {
  Report(row.worker_id, row.request_id, -1);
  RequestStateRow request = RequestOf(queue, row);
  if (--request.live > 0 && IsOfFirstRelease(entry_.version)) {
    Unlist(RequestKey(RowKind::kRequest, queue.row.number, row.worker_id, row.request_id, &key_), row.token, &ledger_);
  }
  if (request.live > 0) return PutRequestState(queue, row.worker_id, row.request_id, request);
  for (const RowKind kind : {RowKind::kRequest, RowKind::kRequestState}) {
    ledger_.Delete(RequestKey(kind, queue.row.number, row.worker_id, row.request_id, &key_));
  }
}

RequestStateRow LeaseBook::RequestOf(const CachedQueue& queue, const TaskRow& row) {
  const std::optional<RequestStateRow> request = FindRequestState(queue, row.worker_id, row.request_id);
  FILA_INVARIANT(request.has_value(), "a lease outlived its request");
  return *request;
}

std::optional<RequestStateRow> LeaseBook::FindRequestState(const CachedQueue& queue, std::string_view worker_id,
                                                           std::string_view request_id) {
  RequestKey(RowKind::kRequestState, queue.row.number, worker_id, request_id, &key_);
  if (!ledger_.Get(key_, &value_)) return std::nullopt;
  return DecodeRequestState(value_);
}

void LeaseBook::PutRequestState(const CachedQueue& queue, std::string_view worker_id, std::string_view request_id,
                                const RequestStateRow& row) {
  ledger_.Put(RequestKey(RowKind::kRequestState, queue.row.number, worker_id, request_id, &key_),
              Encoded(row, &value_));
}

}  // namespace fila::queue
