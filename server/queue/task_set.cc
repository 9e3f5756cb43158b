// Sets count their members, and add a follow-up task when the last one has ended (docs/PROTOCOL.md, Tasks).
//
// A member can end in the middle of any command. So that only changes the set's counts, and FinishSets adds the
// follow-up tasks when the command is over.
//
// One small command can finish a thousand sets. So the content of a follow-up task is written when its set is opened,
// and the task refers to that row.
#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/invariant.h"
#include "server/queue/cluster_span.h"
#include "server/queue/content.h"
#include "server/queue/hash.h"
#include "server/queue/lookup.h"
#include "server/queue/task_machine.h"

namespace fila::queue {
namespace {

using storage::v1::SetState;

// What a set tells its follow-up task: its name, and how many members are done and have failed.
constexpr std::array<std::string_view, 3> kSetHeaders = {"fila-set", "fila-set-done", "fila-set-failed"};

// Leaves out what depends on the call, or on the node that took it.
uint64_t DefinitionHash(storage::v1::SetDefinition definition, uint32_t apply_version) {
  if (apply_version >= kApplyVersionOfTraces) {  // an older build hashes them as unknown fields
    definition.mutable_follow_up()->mutable_tasks(0)->clear_traceparent();
    definition.mutable_follow_up()->mutable_tasks(0)->clear_tracestate();
  }
  definition.mutable_follow_up()->clear_call();
  definition.mutable_follow_up()->clear_dedup_window_us();
  definition.mutable_follow_up()->clear_max_attempts();
  return Hash64(definition.SerializeAsString(), 0);
}

// Tasks have due rows of the same kind, under their sequence numbers, which never get this high.
std::string_view LookKey(const SetState& set, std::string* key) {
  return DueKey(RowKind::kExpiryDue, set.look_us(), set.number() | uint64_t{1} << 63, key);
}

// The due row stays where it is, and LookAtSet moves it. That saves each member two writes.
void NoteActivity(int64_t now_us, SetState* set) {
  if (!set->closed()) set->set_forget_us(Later(now_us, std::max<int64_t>(set->abandon_after_us(), 1)));
}

}  // namespace

void TaskMachine::ChangeSet(const storage::v1::ChangeSetCommand& command, CommandResult* result) {
  if (apply_version_ < kApplyVersionOfSets) return result->mutable_set()->set_status(storage::v1::SET_STATUS_TOO_EARLY);
  if (command.has_open() && FindOutcome(kNoQueue, command.request_id(), CommandResult::kSet, result)) return;
  storage::v1::SetOutcome* outcome = result->mutable_set();
  outcome->set_index(index_);
  outcome->set_status(storage::v1::SET_STATUS_OK);
  if (command.has_open()) {
    OpenSet(command, outcome);
    return KeepOutcome(kNoQueue, command.request_id(), *result, &outcomes_);
  }
  SetState set;
  const bool known = FindSet(command.name(), &set) && set.number() == command.number();
  if (command.remove()) {
    if (known) ForgetSet(&set);  // otherwise an earlier copy of the command did it
    return;
  }
  if (!known) return outcome->set_status(storage::v1::SET_STATUS_NOT_FOUND);
  if (command.close() && !set.closed()) {
    set.set_closed(true);
    set.set_forget_us(0);
    PlanLook(&set);
    if (set.pending() == 0) FinishSet(&set);
    PutSet(set);
  }
  *outcome->mutable_set() = std::move(set);
}

void TaskMachine::OpenSet(const storage::v1::ChangeSetCommand& command, storage::v1::SetOutcome* outcome) {
  const storage::v1::SetDefinition& definition = command.open();
  if (definition.follow_up().tasks_size() != 1) return outcome->clear_status();
  const uint64_t hash = DefinitionHash(definition, apply_version_);
  SetState* set = outcome->mutable_set();
  if (FindSet(command.name(), set)) {
    if (set->definition_hash() != hash) outcome->set_status(storage::v1::SET_STATUS_DIFFERENT);
    return;
  }
  set->set_name(command.name());
  set->set_number(meta_.next_token++);
  set->set_queue(definition.follow_up().queue());
  set->set_task_id(absl::StrCat("set:", set->name(), ":", set->number()));
  set->set_abandon_after_us(definition.abandon_after_us());
  set->set_definition_hash(hash);
  NoteActivity(now_us_, set);
  PlanLook(set);
  PutSet(*set);
  PutFollowUp(*set, definition.follow_up());
}

void TaskMachine::PutFollowUp(const SetState& set, storage::v1::EnqueueCommand follow_up) {
  storage::v1::TaskToAdd* task = follow_up.mutable_tasks(0);
  std::vector<HeaderView> headers;
  for (const storage::v1::Header& header : task->headers()) {
    if (std::ranges::count(kSetHeaders, header.name()) == 0) headers.push_back({header.name(), header.value()});
  }
  value_.clear();
  AppendContent({}, headers, task->payload(), &value_);
  ledger_.Put(SetNumberKey(RowKind::kFollowUp, set.number(), &key_), value_);
  const uint64_t content_bytes = ContentBytes({}, headers, task->payload());
  task->clear_headers();
  task->clear_payload();
  follow_up.clear_call();
  value_.clear();
  Encode(SetNumberRow{.name = set.name(), .content_bytes = content_bytes, .follow_up = follow_up.SerializeAsString()},
         &value_);
  ledger_.Put(SetNumberKey(RowKind::kSetNumber, set.number(), &key_), value_);
}

// The caller learns of a refusal, so a late copy of its command must not join a set that was opened since.
bool TaskMachine::FindSetToJoin(std::string_view name, uint32_t call, SetState* set) {
  const bool takes_members = FindSet(name, set) && !set->finished();
  if (call == 0) return takes_members;
  std::string refusal(name);
  RowWriter(&refusal).BigEndian32(call);
  if (ledger_.Get(NameKey(RowKind::kRefusal, kNoQueue, refusal, &key_), &value_)) return false;
  if (takes_members) return true;
  ledger_.Put(key_, "");
  set_refusals_.push_back(std::move(refusal));
  return false;
}

void TaskMachine::JoinSet(SetState* set, TaskRow* row) {
  row->member_of = set->number();
  set->set_pending(set->pending() + 1);
  NoteActivity(now_us_, set);
  PutSet(*set);
}

void TaskMachine::LeaveSet(TaskRow* row, LeaseEnd end) {
  if (row->member_of == 0) return;
  const std::string name = FindSetName(ledger_.table(), std::exchange(row->member_of, 0));
  if (name.empty()) return;
  SetState set;
  const bool known = FindSet(name, &set);
  FILA_INVARIANT(known && set.pending() > 0, "a set has more members than it counts");
  set.set_pending(set.pending() - 1);
  if (end == LeaseEnd::kAcked) {
    set.set_done(set.done() + 1);
  } else {
    set.set_failed(set.failed() + 1);
  }
  NoteActivity(now_us_, &set);
  PutSet(set);
  if (set.pending() == 0 && (set.closed() || Planted(PlantedBug::kFollowUpTooEarly))) emptied_sets_.push_back(name);
}

void TaskMachine::FinishSets() {
  if (emptied_sets_.empty()) return;
  for (const std::string& name : std::exchange(emptied_sets_, {})) {
    SetState set;
    // The same command may have added new members.
    if (!FindSet(name, &set) || set.pending() > 0 || set.finished()) continue;
    FinishSet(&set);
    PutSet(set);
  }
}

void TaskMachine::FinishSet(SetState* set) {
  AddFollowUp(set);
  set->set_finished(true);
  set->set_forget_us(Later(now_us_, kFinishedSetKeptUs));
  PlanLook(set);
}

void TaskMachine::AddFollowUp(SetState* set) {
  std::string bytes;
  const bool known = ledger_.Get(SetNumberKey(RowKind::kSetNumber, set->number(), &key_), &bytes);
  FILA_INVARIANT(known, "a set has no follow-up task");
  const SetNumberRow kept = DecodeSetNumber(bytes);
  storage::v1::EnqueueCommand command;
  const bool parsed = command.ParseFromArray(kept.follow_up.data(), static_cast<int>(kept.follow_up.size()));
  FILA_INVARIANT(parsed && command.tasks_size() == 1, "a set's follow-up task can't be decoded");
  ViewEnqueue(command, &enqueue_);
  CachedQueue* queue = queues_.Find(enqueue_.queue);
  if (queue == nullptr) queue = CreateQueueFor(enqueue_);

  // Callers can choose any id, so one may have taken this. They can't foresee the microsecond of this entry.
  const std::string planned_id = set->task_id();
  auto suffix = static_cast<uint64_t>(now_us_);
  while (ledger_.Get(TaskKey(queue->row.number, set->task_id(), &key_), &value_)) {
    set->set_task_id(absl::StrCat(planned_id, ":", absl::Hex(Hash64(planned_id, suffix++))));
  }

  const std::string done = absl::StrCat(set->done());
  const std::string failed = absl::StrCat(set->failed());
  enqueue_.headers = {{kSetHeaders[0], set->name()}, {kSetHeaders[1], done}, {kSetHeaders[2], failed}};
  TaskToAddView& task = enqueue_.tasks.front();
  task.task_id = set->task_id();
  task.trace.deferred = true;
  task.headers_size = enqueue_.headers.size();
  TaskRow row;
  row.follow_up_of = set->number();
  row.content_hash = set->definition_hash();
  row.content_bytes = kept.content_bytes + ContentBytes(TraceOf(task, apply_version_), enqueue_.headers, {});
  AdmitTask(queue, enqueue_, task, &row);
}

void TaskMachine::LookAtSet(std::string_view name) {
  SetState set;
  const bool known = FindSet(name, &set);
  FILA_INVARIANT(known, "a due row outlived its set");
  if (set.forget_us() <= now_us_) return ForgetSet(&set);
  PlanLook(&set);
  PutSet(set);
}

// Its members keep its number, which no other set gets.
void TaskMachine::ForgetSet(SetState* set) {
  set->set_forget_us(0);
  PlanLook(set);
  ledger_.Delete(SetKey(set->name(), &key_));
  ledger_.Delete(SetNumberKey(RowKind::kSetNumber, set->number(), &key_));
  if (!set->finished()) ledger_.Delete(SetNumberKey(RowKind::kFollowUp, set->number(), &key_));
}

void TaskMachine::PlanLook(SetState* set) {
  if (set->look_us() != 0) ledger_.Delete(LookKey(*set, &key_));
  set->set_look_us(set->forget_us());
  if (set->look_us() == 0) return;
  value_.clear();
  Encode(TaskName{kNoQueue, set->name()}, &value_);
  ledger_.Put(LookKey(*set, &key_), value_);
  meta_.expiry_due_us = std::min(meta_.expiry_due_us, set->look_us());
}

bool TaskMachine::FindSet(std::string_view name, SetState* set) {
  return ledger_.Get(SetKey(name, &key_), &value_) && set->ParseFromString(value_);
}

void TaskMachine::PutSet(const SetState& set) {
  std::ignore = set.SerializeToString(&value_);
  ledger_.Put(SetKey(set.name(), &key_), value_);
}

}  // namespace fila::queue
