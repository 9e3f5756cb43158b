#include "server/queue/machine/task_machine.h"

#include <limits>
#include <utility>

#include "common/base/invariant.h"
#include "server/queue/rows/hash.h"
#include "server/queue/rules/first_release.h"

namespace fila::queue {

TaskMachine::TaskMachine(Table* table, PlantedBug bug) : entry_{.bug = bug}, ledger_(table) {
  if (ledger_.Get(KindKey(RowKind::kMeta, &key_), &value_)) meta_ = DecodeMeta(value_);
  if (ledger_.Get(KindKey(RowKind::kConfiguration, &key_), &value_)) configuration_ = DecodeConfiguration(value_);
  ledger_.set_hash(meta_.applied.state_hash);
  restorer_.Load();
  clock_.Load();
  repeats_.Load();
  if (!IsRestoring()) leases_.Load();
}

EntryResult TaskMachine::Apply(const Entry& entry, Results results) {
  CheckFollows(entry.header);
  entry_.index = entry.header.index;
  entry_.epoch = entry.header.epoch;
  entry_.now_us = entry.header.cluster_time_us;
  entry_.results = results;
  leased_bytes_ = 0;
  has_run_one_ = false;
  ledger_.ResetWork();
  clock_.FinishCatchUp();
  EntryResult result{.index = entry_.index, .results = {}};
  switch (entry.header.kind) {
    case EntryKind::kBarrier:
      ApplyBarrier(*entry.body);
      break;
    case EntryKind::kConfig:
      ApplyConfig(*entry.body, &result);
      break;
    case EntryKind::kBatch:
      ApplyBatch(*entry.body, &result);
      break;
  }
  FinishEntry(entry.header);
  return result;
}

void TaskMachine::CheckFollows(const EntryHeader& header) const {
  const AppliedState& applied = meta_.applied;
  FILA_INVARIANT(header.index == applied.index + 1, "entries are applied in order, each once");
  FILA_INVARIANT(applied.index == 0 || header.previous_hash == applied.hash, "an entry continues another history");
  FILA_INVARIANT(header.cluster_time_us >= applied.cluster_time_us, "cluster time never falls along the log");
}

void TaskMachine::ApplyBarrier(const std::string& body) {
  storage::v1::Barrier barrier;
  if (barrier.ParseFromString(body)) meta_.lease_floor_us = std::max(meta_.lease_floor_us, barrier.lease_floor_us());
  if (entry_.Planted(PlantedBug::kDedupForgottenAtFailover)) ForgetEnded(std::numeric_limits<int>::max(), kNever - 1);
}

// The configuration is stored with the task state. So it survives when the journal drops its entry, and is part of
// every copy of the state.
void TaskMachine::ApplyConfig(const std::string& body, EntryResult* result) {
  configuration_ = {
      .index = entry_.index, .epoch = entry_.epoch, .members = DecodeMembers(body).value_or(std::vector<Member>{})};
  ledger_.Put(KindKey(RowKind::kConfiguration, &key_), Encoded(configuration_, &value_));
  if (entry_.results != Results::kWanted) return;
  storage::v1::ConfigurationOutcome& outcome = *result->results.emplace_back().mutable_configuration();
  outcome.set_status(storage::v1::CONFIGURATION_STATUS_ADMITTED);
  outcome.set_index(entry_.index);
  for (const Member& member : configuration_.members) outcome.add_voters(ToInt(member.id));
}

void TaskMachine::ApplyBatch(const std::string& body, EntryResult* result) {
  storage::v1::Batch batch;
  if (!ReadBatch(body, &entry_.version, &commands_)) {
    if (!batch.ParseFromString(body)) batch.Clear();
    entry_.version = batch.apply_version();
    commands_.assign(batch.commands().begin(), batch.commands().end());
  }
  FILA_INVARIANT(entry_.version <= kApplyVersion, "a batch asks for rules that this build does not have");
  if (entry_.version >= kApplyVersionKept && entry_.version > meta_.kept_version) KeepVersion(entry_.version);
  entry_.version = std::max(entry_.version, meta_.kept_version);
  entry_.disk = entry_.version >= kApplyVersionOfDiskLevels ? batch.disk() : storage::v1::DISK_LEVEL_UNSPECIFIED;
  budget_ = {.rows = batch.rows_max() == 0 ? kBudget.rows : batch.rows_max(), .bytes = kBudget.bytes};
  const bool spares = batch.expire_before_us() != 0 && entry_.version >= kApplyVersionOfSparedLeases;
  if (!IsRestoring()) HandleDue(spares ? std::min(batch.expire_before_us() - 1, entry_.now_us) : entry_.now_us);
  SettleSetsAndKeys();
  Command command;
  CommandResult scratch;
  for (const std::string_view bytes : commands_) {
    CommandResult* outcome = entry_.results == Results::kWanted ? &result->results.emplace_back() : &scratch;
    scratch.Clear();
    if (IsRestoring() &&
        !(command.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) && command.has_restore())) {
      outcome->set_being_restored(true);
    } else if (ReadEnqueue(bytes, &enqueue_)) {
      enqueuer_.Enqueue(enqueue_, outcome->mutable_enqueue());
      schedules_.NoteRun(enqueue_);
    } else if (command.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      if (!IsOverBudget(command, bytes.size())) {
        ApplyCommand(command, outcome);
      } else if (command.has_lease()) {
        outcome->mutable_lease()->set_put_off(true);
      } else {
        outcome->set_put_off(true);
      }
    }
    SettleSetsAndKeys();
  }
  sweeper_.TrimHistories();
}

void TaskMachine::KeepVersion(uint32_t version) {
  RaiseKeptVersion(version, &meta_);
  entry_.version = std::max(entry_.version, version);
  if (!ledger_.uncounted().Get(KindKey(RowKind::kRequestState, &key_), &value_)) return;
  ledger_.PutUnhashed(key_, std::string(1, static_cast<char>(FormatOfKeptVersion(version))));
}

void TaskMachine::ApplyCommand(const Command& command, CommandResult* result) {
  switch (command.kind_case()) {
    case Command::kEnqueue:
      ViewEnqueue(command.enqueue(), &enqueue_);
      enqueuer_.Enqueue(enqueue_, result->mutable_enqueue());
      return schedules_.NoteRun(enqueue_);
    case Command::kEnqueueSeveral:
      if (entry_.version < kApplyVersionOfSeveralQueues) return;
      return enqueuer_.EnqueueSeveral(command.enqueue_several(), result->mutable_enqueue());
    case Command::kLease:
      return Lease(command.lease(), result->mutable_lease());
    case Command::kAck:
    case Command::kNack:
    case Command::kExtend:
    case Command::kRelease:
      return Update(command, result->mutable_update());
    case Command::kComplete:
      return CompleteTask(command.complete(), result->mutable_complete());
    case Command::kRedrive:
      return Redrive(command.redrive(), result);
    case Command::kCancel:
      return Cancel(command.cancel(), result->mutable_tasks());
    case Command::kRun:
      return RunDelayed(command.run(), result->mutable_tasks());
    case Command::kErase:
      if (entry_.version < kApplyVersionOfHistory) return;
      return result->mutable_tasks()->set_changed(history_.Erase(command.erase()));
    case Command::kRevoke:
      if (entry_.version < kApplyVersionOfRevocations) return;
      return revoker_.Revoke(command.revoke(), result->mutable_revoke());
    case Command::kConfigureQueue:
      return queue_book_.Configure(command.configure_queue(), result->mutable_queue());
    case Command::kConfigureGroup:
      return queue_book_.ConfigureGroup(command.configure_group(), result);
    case Command::kPurgeQueue:
      return queue_book_.Purge(command.purge_queue(), result);
    case Command::kDeleteQueue:
      return queue_book_.Delete(command.delete_queue(), result->mutable_queue());
    case Command::kChangeSchedule:
      return schedules_.Change(command.change_schedule(), result);
    case Command::kTick:
      return schedules_.Tick(command.tick(), result->mutable_tick());
    case Command::kChangeSet:
      return ChangeSet(command.change_set(), result);
    case Command::kRestore:
      restorer_.Restore(command.restore(), result->mutable_restore());
      clock_.Load();
      repeats_.Load();
      // The snapshot has its own format and counters.
      if (!result->restore().refused() && meta_.kept_version != 0) KeepVersion(meta_.kept_version);
      return;
    case Command::kVerify:
      hints_.verify.push_back({.index = entry_.index, .command = command.verify()});
      return result->set_verify(entry_.index);
    case Command::kClock:
      if (entry_.version < kApplyVersionOfClockChanges) return;
      return result->set_clock(clock_.Change(command.clock()));
    case Command::KIND_NOT_SET:
      return;
  }
}

void TaskMachine::FinishEntry(const EntryHeader& header) {
  // Only batches name a version. Other entries belong with the batch before them.
  const bool first_release = header.kind == EntryKind::kBatch ? IsOfFirstRelease(entry_.version)
                                                              : header.index > 1 && meta_.applied.state_hash == 0;
  repeats_.ScheduleForgetting();
  for (CachedQueue* queue : queues_.changed()) {
    QueueRow& row = queue->row;
    if (row.tasks() == 0 && row.oldest >= row.removed_below && !first_release) row.oldest = meta_.next_sequence;
    if (!queue->deleted()) ready_hints_.Note(*queue);
    queue_book_.PlanWakeUp(queue);
  }
  queues_.WriteChanged();
  meta_.applied = {.index = header.index,
                   .epoch = header.epoch,
                   .hash = header.Hash(),
                   .cluster_time_us = header.cluster_time_us,
                   .state_hash = ledger_.hash()};
  value_.clear();
  Encode(meta_, &value_);
  meta_.applied.state_hash = first_release ? 0 : Hash64(value_, ledger_.hash());
  ledger_.set_hash(meta_.applied.state_hash);
  ledger_.PutUnhashed(KindKey(RowKind::kMeta, &key_), Encoded(meta_, &value_));
}

void TaskMachine::NoteTime(const CachedQueue& queue, TaskPhase phase, int64_t since_us) {
  if (since_us == 0 || queue.settings.temporary()) return;
  const TaskTime time{.queue = queue.row.number,
                      .phase = phase,
                      .duration_us = static_cast<uint64_t>(std::max<int64_t>(entry_.now_us - since_us, 0))};
  TaskTime* last = hints_.times.empty() ? nullptr : &hints_.times.back();
  if (last != nullptr && last->queue == time.queue && last->phase == phase && last->duration_us == time.duration_us) {
    ++last->tasks;
  } else {
    hints_.times.push_back(time);
  }
}

Hints TaskMachine::TakeHints() {
  Hints hints = std::exchange(hints_, {});
  hints.ready = ready_hints_.Take();
  int64_t due_us = std::min({meta_.delay_due_us, meta_.expiry_due_us, meta_.group_due_us, sweeper_.NextUs()});
  if (leases_.deadlines().earliest_us() != kNever) {
    due_us = std::min(due_us, std::max(leases_.deadlines().earliest_us(), meta_.lease_floor_us));
  }
  hints.urgent_due_us = due_us == kNever ? 0 : due_us;
  due_us = std::min(due_us, meta_.forget_due_us);
  hints.next_due_us = due_us == kNever ? 0 : due_us;
  hints.catch_up_us = clock_.catch_up_us();
  return hints;
}

}  // namespace fila::queue
