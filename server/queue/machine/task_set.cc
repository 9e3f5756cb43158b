// Sets count their members, and add a follow-up task when the last one has ended (docs/TASK-RULES.md, Sets).
//
// A member can end in the middle of any command. So that only changes the set's counts, and FinishSets adds the
// follow-up tasks when the command is over.
//
// One small command can finish a thousand sets. So the content of a follow-up task is written when its set is opened,
// and the task refers to that row.
#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/invariant.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/hash.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rules/warnings.h"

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

}  // namespace

void TaskMachine::ChangeSet(const storage::v1::ChangeSetCommand& command, CommandResult* result) {
  if (apply_version_ < kApplyVersionOfSets) return result->mutable_set()->set_status(storage::v1::SET_STATUS_TOO_EARLY);
  storage::v1::SetOutcome* outcome = result->mutable_set();
  outcome->set_index(index_);
  outcome->set_status(storage::v1::SET_STATUS_OK);
  if (command.has_open()) {
    if (!FindOutcome(kNoQueue, command.request_id(), CommandResult::kSet, result)) {
      OpenSet(command, outcome);
      KeepOutcome(kNoQueue, command.request_id(), *result, &outcomes_);
    }
    return result->set_warning(WarningOfPlanned(command.open().follow_up(), &queues_));
  }
  SetState set;
  const bool known = sets_.Find(command.name(), &set) && set.number() == command.number();
  if (command.remove()) {
    if (known) sets_.Forget(&set);  // otherwise an earlier copy of the command did it
    return;
  }
  if (!known) return outcome->set_status(storage::v1::SET_STATUS_NOT_FOUND);
  if (command.close() && !set.closed()) {
    set.set_closed(true);
    set.set_forget_us(0);
    sets_.PlanLook(&set);
    sets_.HoldParent(&set);
    if (set.pending() == 0) FinishSet(&set);
    sets_.Put(set);
  }
  *outcome->mutable_set() = std::move(set);
}

void TaskMachine::OpenSet(const storage::v1::ChangeSetCommand& command, storage::v1::SetOutcome* outcome) {
  const storage::v1::SetDefinition& definition = command.open();
  if (definition.follow_up().tasks_size() != 1) return outcome->clear_status();
  const uint64_t hash = DefinitionHash(definition, apply_version_);
  SetState* set = outcome->mutable_set();
  if (sets_.Find(command.name(), set)) {
    if (set->definition_hash() != hash) return outcome->set_status(storage::v1::SET_STATUS_DIFFERENT);
    if (set->parent_number() == 0 || apply_version_ < kApplyVersionOfHeldParents) return;
    // Success would tell the caller that the set with that name waits for this one.
    SetState parent;
    if (!sets_.Find(set->parent(), &parent)) return outcome->set_status(storage::v1::SET_STATUS_PARENT_NOT_OPEN);
    if (parent.number() != set->parent_number()) outcome->set_status(storage::v1::SET_STATUS_OTHER_PARENT);
    return;
  }
  if (apply_version_ >= kApplyVersionOfComposedSets) {
    if (const std::string& name = definition.follow_up().tasks(0).set(); !name.empty()) {
      SetState parent;
      if (!FindSetToJoin(name, 0, &parent)) return outcome->set_status(storage::v1::SET_STATUS_PARENT_NOT_OPEN);
      set->set_parent(name);
      set->set_parent_number(sets_.Join(&parent));
    }
    set->set_count_redriven(definition.count_redriven());
  }
  set->set_name(command.name());
  set->set_number(meta_.next_token++);
  set->set_queue(definition.follow_up().queue());
  set->set_task_id(absl::StrCat("set:", set->name(), ":", set->number()));
  set->set_abandon_after_us(definition.abandon_after_us());
  set->set_definition_hash(hash);
  sets_.Open(set);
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
  const bool takes_members = sets_.Find(name, set) && !set->finished();
  if (call == 0) return takes_members;
  std::string refusal(name);
  RowWriter(&refusal).BigEndian32(call);
  if (ledger_.Get(NameKey(RowKind::kRefusal, kNoQueue, refusal, &key_), &value_)) return false;
  if (takes_members) return true;
  ledger_.Put(key_, "");
  set_refusals_.push_back(std::move(refusal));
  return false;
}

void TaskMachine::FinishSets() {
  for (const std::string& name : sets_.TakeEmptied()) {
    SetState set;
    // The same command may have added new members.
    if (!sets_.Find(name, &set) || set.pending() > 0 || set.finished()) continue;
    FinishSet(&set);
    sets_.Put(set);
  }
}

void TaskMachine::FinishSet(SetState* set) {
  AddFollowUp(set);
  sets_.ReleaseParent(set);
  set->set_finished(true);
  set->set_forget_us(Later(now_us_, kFinishedSetKeptUs));
  sets_.PlanLook(set);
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
  row.member_of = set->parent_number();
  row.content_hash = set->definition_hash();
  row.content_bytes = kept.content_bytes + ContentBytes(TraceOf(task, apply_version_), enqueue_.headers, {});
  AdmitTask(queue, enqueue_, task, &row);
}

}  // namespace fila::queue
