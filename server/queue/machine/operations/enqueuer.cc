#include "server/queue/machine/operations/enqueuer.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "common/time/first_delay.h"
#include "server/queue/machine/state/task_events.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/hash.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/row_options.h"
#include "server/queue/rules/warnings.h"

namespace fila::queue {
namespace {

using storage::v1::EnqueueException;
using storage::v1::EnqueueExceptionKind;
using storage::v1::EnqueueOutcome;
using storage::v1::SetState;

constexpr EnqueueExceptionKind kOutsideSet = storage::v1::ENQUEUE_EXCEPTION_KIND_OUTSIDE_SET;
constexpr EnqueueExceptionKind kQueueIsFull = storage::v1::ENQUEUE_EXCEPTION_KIND_FULL;
constexpr EnqueueExceptionKind kGroupIsFull = storage::v1::ENQUEUE_EXCEPTION_KIND_GROUP_FULL;
// A refusal under this id is about a whole command. No task has an id with a control character.
constexpr std::string_view kWholeCommand = "\1";
// Otherwise one dead letter would keep a temporary queue for ever.
constexpr int64_t kTemporaryDeadRetentionUs = 86'400'000'000;

std::span<const HeaderView> HeadersOf(const EnqueueView& command, const TaskToAddView& task) {
  return std::span<const HeaderView>(command.headers).subspan(task.headers_from, task.headers_size);
}

// Leaves out the trace context, because a repeat can come from another span.
uint64_t ContentHash(const EnqueueView& command, const TaskToAddView& task) {
  uint64_t hash = task.headers_size;
  for (const HeaderView& header : HeadersOf(command, task)) hash = Hash64(header.value, Hash64(header.name, hash));
  return Hash64(task.payload, hash);
}

void AddException(EnqueueOutcome* outcome, uint32_t position, EnqueueExceptionKind kind, const TaskRow* first) {
  storage::v1::EnqueueException* exception = outcome->add_exceptions();
  exception->set_position(position);
  exception->set_kind(kind);
  if (first == nullptr) return;
  exception->set_round(first->epoch.round);
  exception->set_node(ToInt(first->epoch.node));
  exception->set_index(first->index);
  if (kind == storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE) exception->set_first_state(StateOf(*first));
}

void AddWarning(EnqueueOutcome* outcome, uint32_t position, storage::v1::WarningKind kind) {
  if (kind == kNoWarning) return;
  storage::v1::EnqueueWarning* warning = outcome->add_warnings();
  warning->set_position(position);
  warning->set_kind(kind);
}

// An older build adds the task whatever its set is, so its version's rules must too. Nodes refuse such a task unless
// they have not heard from the older member.
bool WantsSet(const TaskToAddView& task, uint32_t apply_version) {
  return !task.set.empty() && apply_version >= kApplyVersionOfSets;
}

}  // namespace

void Enqueuer::Enqueue(const EnqueueView& command, EnqueueOutcome* outcome) {
  Add(command, Groups::kUnchecked, outcome);
}

void Enqueuer::Add(const EnqueueView& command, Groups groups, EnqueueOutcome* outcome) {
  outcome->set_round(entry_.epoch.round);
  outcome->set_node(ToInt(entry_.epoch.node));
  outcome->set_index(entry_.index);
  CachedQueue* queue = FindQueueOf(command);
  Load load;
  if (command.atomic && RefuseAll(queue, command, groups, &load, outcome)) return;
  if (command.atomic) groups = Groups::kChecked;
  if (queue == nullptr || queue->deleted()) queue = CreateQueueFor(command);
  for (uint32_t i = 0; i < command.tasks.size(); ++i) AddTask(queue, command, i, groups, outcome);
}

void Enqueuer::Enqueue(const storage::v1::EnqueueCommand& command, EnqueueOutcome* outcome) {
  ViewEnqueue(command, &enqueue_);
  Enqueue(enqueue_, outcome);
}

void Enqueuer::AddChecked(const storage::v1::EnqueueCommand& part, EnqueueOutcome* outcome) {
  ViewEnqueue(part, &enqueue_);
  Add(enqueue_, Groups::kChecked, outcome);
}

Enqueuer::Load Enqueuer::LoadOfFinishing(const CachedQueue& queue, const TaskRow& row) {
  Load load{.tasks = row.state == TaskState::kDead ? 0 : -1, .bytes = -static_cast<int64_t>(row.content_bytes)};
  group_room_.Finish(queue, row, &load.groups);
  return load;
}

CachedQueue* Enqueuer::CreateQueueFor(const EnqueueView& command) {
  storage::v1::QueueSettings settings;
  settings.set_dedup_window_us(command.dedup_window_us);
  settings.set_max_attempts(command.max_attempts);
  // An older build creates an ordinary queue, so its version's rules must too, as in WantsSet.
  if (command.temporary && entry_.version >= kApplyVersionOfTemporaryQueues) {
    settings.set_temporary(true);
    settings.set_drop_expired(true);
    settings.set_dead_retention_us(kTemporaryDeadRetentionUs);
  }
  return queue_book_.Create(command.queue, settings);
}

bool Enqueuer::RefuseAll(CachedQueue* queue, const EnqueueView& command, Groups groups, Load* load,
                         EnqueueOutcome* outcome) {
  if (entry_.version < kApplyVersionOfRepeatsAcrossParts) load->added.clear();
  std::map<uint32_t, EnqueueExceptionKind> refused;
  std::vector<std::string_view> welcome;  // new tasks that the queue would take
  bool full = false;
  bool group_full = false;
  storage::v1::SetState set;
  for (uint32_t i = 0; i < command.tasks.size(); ++i) {
    const TaskToAddView& task = command.tasks[i];
    const uint64_t hash = ContentHash(command, task);
    TaskRow row;
    const IdUse use = ids_.Judge(queue, command, i, hash, &row);
    uint64_t first = hash;
    if (use.kind == IdUse::Kind::kRefused) {
      refused[i] = use.refusal;
    } else if (use.kind == IdUse::Kind::kRepeat || use.kind == IdUse::Kind::kDuplicate) {
      if (use.kind == IdUse::Kind::kDuplicate && RefuseOutsider(queue, command, task, row)) refused[i] = kOutsideSet;
    } else if (const auto [earlier, is_new] = load->added.insert({task.task_id, {hash, task.set}}); !is_new) {
      first = earlier->second.content_hash;
      if (task.set != earlier->second.set && sets_.RequiredSet(task.set) != 0) refused[i] = kOutsideSet;
    } else if (WantsSet(task, entry_.version) && !FindSetToJoin(task.set, command.call, &set)) {
      refused[i] = storage::v1::ENQUEUE_EXCEPTION_KIND_SET_NOT_OPEN;
    } else if (queue != nullptr) {
      const uint64_t bytes = BytesOf(command, task);
      const int64_t bytes_before = load->bytes;
      AddLoad(*queue, task, use, bytes, load);
      load->fits_group = groups == Groups::kChecked || AddToGroup(*queue, task, use, row, &load->groups);
      if (const auto why = WhyRefused(queue, command, task, *load)) {
        refused[i] = *why;
        full = full || *why == kQueueIsFull;
        group_full = group_full || *why == kGroupIsFull;
        // Otherwise all later tasks would count as refused too, and an almost empty queue would be reported as full.
        if (IsOversized(*queue, bytes)) load->bytes = bytes_before;
      } else {
        welcome.push_back(task.task_id);
      }
    }
    if (first != hash) refused[i] = storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT;
  }
  if (refused.empty()) return false;
  if ((full || group_full) && entry_.version >= kApplyVersionOfRefusals) {
    // Once there is room, a late copy of the command must not add these either.
    const EnqueueExceptionKind why = full ? kQueueIsFull : kGroupIsFull;
    for (const std::string_view task_id : welcome) repeats_.KeepRefusal(queue, task_id, command.call, why);
  }
  for (uint32_t i = 0; i < command.tasks.size(); ++i) {
    const auto why = refused.find(i);
    AddRefusal(queue, command, i, why == refused.end() ? storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED : why->second,
               outcome);
  }
  return true;
}

void Enqueuer::AddRefusal(const CachedQueue* queue, const EnqueueView& command, uint32_t position,
                          EnqueueExceptionKind why, EnqueueOutcome* outcome) const {
  AddException(outcome, position, why, nullptr);
  if (why != kQueueIsFull) return;
  const TaskToAddView& task = command.tasks[position];
  if (IsOversized(*queue, BytesOf(command, task))) {
    outcome->mutable_exceptions()->rbegin()->set_exceeded_max_bytes(queue->settings.max_bytes());
  }
}

uint64_t Enqueuer::BytesOf(const EnqueueView& command, const TaskToAddView& task) const {
  return ContentBytes(TraceOf(task, entry_.version), HeadersOf(command, task), task.payload);
}

bool Enqueuer::IsOversized(const CachedQueue& queue, uint64_t bytes) const {
  const uint64_t limit = queue.settings.max_bytes();
  return entry_.version >= kApplyVersionOfOversizedTasks && limit != 0 && bytes > limit;
}

// The caller learns that its task was refused, so a late copy of the command must not add it when the queue takes tasks
// again.
std::optional<EnqueueExceptionKind> Enqueuer::WhyRefused(CachedQueue* queue, const EnqueueView& command,
                                                         const TaskToAddView& task, const Load& load) {
  if (queue->settings.enqueues_paused() || IsTooMuch(*queue, load)) {
    const EnqueueExceptionKind why = queue->settings.enqueues_paused() ? storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED
                                                                       : storage::v1::ENQUEUE_EXCEPTION_KIND_FULL;
    repeats_.KeepRefusal(queue, task.task_id, command.call, why);
    ++hints_.counts.refused;
    NoteEvent(*queue, queue->settings.enqueues_paused() ? TaskEvent::kRefusedPaused : TaskEvent::kRefusedFull, hints_);
    return why;
  }
  // No event: a group's limit protects the queue, whose health is not in doubt.
  if (!load.fits_group) {
    repeats_.KeepRefusal(queue, task.task_id, command.call, kGroupIsFull);
    ++hints_.counts.refused;
    return kGroupIsFull;
  }
  return repeats_.KeptRefusal(*queue, task.task_id, command.call);
}

// The refusal is kept, or a late copy of an atomic command would add its other tasks once the first task has ended,
// or once the cluster has a version that refuses no outsider.
bool Enqueuer::RefuseOutsider(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task,
                              const TaskRow& first) {
  if (task.set.empty() || entry_.version < kApplyVersionOfOutsiders) return false;
  if (repeats_.KeptRefusal(*queue, task.task_id, command.call) == kOutsideSet) return true;
  if (first.state == TaskState::kEnded || first.state == TaskState::kDead) return false;
  const uint64_t set = sets_.RequiredSet(task.set);
  if (set == 0 || set == first.member_of) return false;
  repeats_.KeepRefusal(queue, task.task_id, command.call, kOutsideSet);
  return true;
}

void Enqueuer::AddTask(CachedQueue* queue, const EnqueueView& command, uint32_t position, Groups groups,
                       EnqueueOutcome* outcome) {
  const TaskToAddView& task = command.tasks[position];
  TaskRow first;
  const uint64_t hash = ContentHash(command, task);
  const IdUse use = ids_.Judge(queue, command, position, hash, &first);
  if (!use.adds_task() && use.kind != IdUse::Kind::kRedrive) {
    return AddKnownTask(queue, command, position, use, first, outcome);
  }
  std::optional<storage::v1::SetState> set;
  if (WantsSet(task, entry_.version) && !FindSetToJoin(task.set, command.call, &set.emplace())) {
    return AddException(outcome, position, storage::v1::ENQUEUE_EXCEPTION_KIND_SET_NOT_OPEN, nullptr);
  }
  const uint64_t bytes = BytesOf(command, task);
  Load load;
  AddLoad(*queue, task, use, bytes, &load);
  load.fits_group = groups == Groups::kChecked || AddToGroup(*queue, task, use, first, &load.groups);
  if (const auto why = WhyRefused(queue, command, task, load))
    return AddRefusal(queue, command, position, *why, outcome);
  if (use.kind != IdUse::Kind::kNew) ids_.HandOver(queue, task.task_id, first);
  // Removing a purged member has changed its set.
  if (use.kind == IdUse::Kind::kReuse && set.has_value()) sets_.Find(task.set, &*set);
  if (use.kind == IdUse::Kind::kRedrive) {
    Redrive(queue, command, task, set.has_value() ? &*set : nullptr, &first);
    AddException(outcome, position, storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED, &first);
    AddWarning(outcome, position, WarningOfRedriven(ledger_.uncounted(), task, first));
    Share(queue, command, task);
    return;
  }
  TaskRow row;
  row.brought_back = use.kind == IdUse::Kind::kReuse && debouncer_.Handles(task);
  row.content_bytes = bytes;
  row.content_hash = hash;
  if (set.has_value()) states_.memberships().Join(&*set, {*queue, task.task_id, &row});
  if (task.redriven != nullptr) {
    states_.memberships().TakeOver(*task.redriven, {*queue, task.task_id, &row});
    row.replace_key = task.redriven->replace_key;
    row.checkpoint = task.redriven->checkpoint;
  }
  AdmitTask(queue, command, task, &row);
  AddWarning(outcome, position, WarningOfAdded(row));
}

void Enqueuer::AddKnownTask(CachedQueue* queue, const EnqueueView& command, uint32_t position, const IdUse& use,
                            const TaskRow& first, EnqueueOutcome* outcome) {
  const TaskToAddView& task = command.tasks[position];
  if (use.kind == IdUse::Kind::kRefused) return AddException(outcome, position, use.refusal, nullptr);
  if (use.kind == IdUse::Kind::kRepeat && !entry_.Planted(PlantedBug::kRepeatIsDuplicate)) {
    AddException(outcome, position, storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED, &first);
    return AddWarning(outcome, position, WarningOfAdded(first));
  }
  if (RefuseOutsider(queue, command, task, first)) return AddException(outcome, position, kOutsideSet, nullptr);
  AddException(outcome, position, storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE, &first);
  const bool is_over = first.state == TaskState::kDead || StateOf(first) == storage::v1::TASK_STATE_CANCELLED;
  outcome->mutable_exceptions()->rbegin()->set_needs_no_run(is_over && entry_.version >= kApplyVersionOfReusedIds);
  TaskToAddView unmet = task;  // what the call asks for, and may not get
  if (StateOf(first) != storage::v1::TASK_STATE_CANCELLED && Share(queue, command, task)) unmet.set = {};
  AddWarning(outcome, position, WarningOfDuplicate(ledger_.uncounted(), unmet, first, entry_.now_us, entry_.version));
  ids_.NoteDuplicate(queue, task, use, first);
}

bool Enqueuer::Share(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task) {
  if (entry_.version < kApplyVersionOfSetMembers || (task.set.empty() && !queue->row.had_members)) return false;
  SetState set;
  if (!task.set.empty() && (!FindSetToJoin(task.set, command.call, &set) || !set.lists_members())) return false;
  TaskRow row;
  if (!FindTask(ledger_.table(), queue->row, task.task_id, &key_, &row_bytes_, &row)) return false;
  if (StateOf(row) == storage::v1::TASK_STATE_CANCELLED) return false;
  const bool changed = task.set.empty() ? row.listed_in != 0 && !std::exchange(row.wanted_alone, true)
                                        : states_.memberships().Share(&set, {*queue, task.task_id, &row});
  if (!changed) return true;
  queues_.Touch(queue);
  queue->row.had_members = true;
  states_.Rewrite(*queue, task.task_id, row);
  return true;
}

// It keeps its receipt, place and lane, and what is known of its attempts.
void Enqueuer::Redrive(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, SetState* set,
                       TaskRow* row) {
  row->call = command.call;
  row->request = task.request;
  row->time_limit_us = std::max<int64_t>(task.time_limit_us, 0);
  if (set != nullptr && !set->lists_members()) {
    const bool was_member = set->number() == row->died_in || set->number() == row->failed_in;
    row->member_of = was_member ? sets_.Rejoin(set->number()) : sets_.Join(set);
  }
  if (debouncer_.Handles(task) && task.replace_key == row->replace_key) {
    debouncer_.MakeNewest(queue, task.task_id, *row);
  } else {
    // This call has not agreed that a task with the old key replaces it, and no member of a set can be replaced.
    keys_.Forget(*queue, task.task_id, row);
    row->replace_key.clear();
  }
  const int64_t delay_us = FirstDelayUs(task.delay_us, task.max_delay_us);
  states_.Revive(queue, task.task_id, row, Later(entry_.now_us, delay_us), &task);
}

void Enqueuer::AdmitTask(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, TaskRow* row) {
  row->call = command.call;
  if (entry_.version >= kApplyVersionOfReusedIds) row->request = task.request;
  CopyOptionsToRow(task, entry_.version, row);
  row->epoch = entry_.epoch;
  row->index = entry_.index;
  row->enqueued_us = entry_.now_us;
  states_.CountNew(queue, row);
  const auto add = [&](int64_t due_us) {
    const bool revoked = revoker_.Admit({queue->row.number, task.task_id}, HeadersOf(command, task), row);
    states_.Add(queue, task, HeadersOf(command, task), row, revoked ? entry_.now_us : due_us);
  };
  if (!debouncer_.Handles(task)) return add(Later(entry_.now_us, task.delay_us));
  debouncer_.Add(queue, task, row, add);
}

void Enqueuer::EnqueueSeveral(const storage::v1::EnqueueSeveralCommand& command, EnqueueOutcome* outcome) {
  const std::optional<EnqueueException> refusal = command.atomic() ? FirstRefusal(command) : std::nullopt;
  uint32_t first = 0;  // the position of the part's first task
  for (const storage::v1::EnqueueCommand& part : command.parts()) {
    const uint32_t end = first + static_cast<uint32_t>(part.tasks_size());
    if (refusal.has_value()) {
      for (uint32_t position = first; position < end; ++position) {
        if (position == refusal->position()) {
          *outcome->add_exceptions() = *refusal;
        } else {
          AddException(outcome, position, storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED, nullptr);
        }
      }
    } else {
      EnqueueOutcome added;
      command.atomic() ? AddChecked(part, &added) : Enqueue(part, &added);
      for (auto& exception : *added.mutable_exceptions()) exception.set_position(first + exception.position());
      for (auto& warning : *added.mutable_warnings()) warning.set_position(first + warning.position());
      outcome->MergeFrom(added);
    }
    first = end;
  }
}

bool Enqueuer::Refuses(const storage::v1::EnqueueCommand& part, Loads* loads, EnqueueOutcome* outcome) {
  ViewEnqueue(part, &enqueue_);
  return RefuseAll(FindQueueOf(enqueue_), enqueue_, Groups::kUnchecked, &(*loads)[part.queue()], outcome);
}

void Enqueuer::AddFollowUp(SetState* set) {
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
  auto suffix = static_cast<uint64_t>(entry_.now_us);
  while (ledger_.Get(TaskKey(queue->row.number, set->task_id(), &key_), &value_)) {
    set->set_task_id(absl::StrCat(planned_id, ":", absl::Hex(Hash64(planned_id, suffix++))));
  }

  const std::string done = absl::StrCat(set->done());
  const std::string failed = absl::StrCat(set->failed());
  enqueue_.headers = {{kSetHeaders[0], set->name()}, {kSetHeaders[1], done}, {kSetHeaders[2], failed}};
  TaskToAddView& task = enqueue_.tasks.front();
  task.task_id = set->task_id();
  task.deferred = true;
  task.headers_size = enqueue_.headers.size();
  TaskRow row;
  row.follow_up_of = set->number();
  states_.memberships().FollowUp(*set, {*queue, task.task_id, &row});
  row.content_hash = set->definition_hash();
  row.content_bytes = kept.content_bytes + ContentBytes(TraceOf(task, entry_.version), enqueue_.headers, {});
  AdmitTask(queue, enqueue_, task, &row);
}

// The ids of removed tasks are free when the dedup window ends, even if their rows are still there.
CachedQueue* Enqueuer::FindQueueOf(const EnqueueView& command) {
  CachedQueue* queue = queues_.FindEvenDormant(command.queue);
  if (queue == nullptr) return nullptr;
  const QueueRow& row = queue->row;
  if (row.oldest >= row.removed_below || entry_.now_us < queue->ids_taken_until_us(row.removed_us)) return queue;
  for (const TaskToAddView& task : command.tasks) {
    TaskRow old;
    const bool known = FindRows(ledger_.table(), row.number, task.task_id, &key_, &row_bytes_, &old);
    if (known && IsRemoved(row, old)) states_.DeleteRemoved(queue, task.task_id);
  }
  return queue;
}

// The caller learns of a refusal, so a late copy of its command must not join a set that was opened since.
bool Enqueuer::FindSetToJoin(std::string_view name, uint32_t call, SetState* set) {
  const bool takes_members = sets_.FindUnfinished(name, set);
  if (repeats_.SetHasRefused(name, call)) return false;
  if (!takes_members) repeats_.KeepRefusalOfSet(name, call);
  return takes_members;
}

void Enqueuer::AddLoad(const CachedQueue& queue, const TaskToAddView& task, const IdUse& use, uint64_t bytes,
                       Load* load) {
  if (queue.settings.max_tasks() == 0 && queue.settings.max_bytes() == 0) return;
  if (use.kind == IdUse::Kind::kRedrive) {  // the bytes of a dead letter count already
    load->needs_place = true;
    load->needs_room = false;
    ++load->tasks;
    return;
  }
  std::optional<uint64_t> freed;
  if (debouncer_.Handles(task)) {
    const auto [earlier, is_first] = load->keyed.try_emplace(task.replace_key);
    freed = is_first ? keys_.BytesOfWaiting(queue, task.replace_key) : earlier->second;
    earlier->second = bytes;
  }
  load->needs_place = !freed.has_value();
  load->needs_room = !freed.has_value() || bytes > *freed;
  load->tasks += load->needs_place ? 1 : 0;
  load->bytes += static_cast<int64_t>(bytes - freed.value_or(0));
}

bool Enqueuer::AddToGroup(const CachedQueue& queue, const TaskToAddView& task, const IdUse& use, const TaskRow& first,
                          GroupLoad* load) {
  if (use.kind == IdUse::Kind::kRedrive) return group_room_.Revive(queue, task, first, load);
  return debouncer_.Handles(task) ? group_room_.Replace(queue, task, load) : group_room_.Add(queue, task, load);
}

bool Enqueuer::IsTooMuch(const CachedQueue& queue, const Load& load) const {
  const storage::v1::QueueSettings& limits = queue.settings;
  const uint64_t uncounted = entry_.version >= kApplyVersionOfUncountedDead ? queue.row.dead : 0;
  const uint64_t tasks = queue.row.tasks() - uncounted + static_cast<uint64_t>(load.tasks);
  const uint64_t bytes = queue.row.bytes + static_cast<uint64_t>(load.bytes);
  const uint64_t one_more = entry_.Planted(PlantedBug::kQueueOverflows) ? 1 : 0;
  return (load.needs_place && limits.max_tasks() != 0 && tasks > limits.max_tasks() + one_more) ||
         (load.needs_room && limits.max_bytes() != 0 && bytes > limits.max_bytes());
}

std::optional<EnqueueException> Enqueuer::FirstRefusal(const storage::v1::EnqueueSeveralCommand& command) {
  Loads loads;
  uint32_t first = 0;
  for (const storage::v1::EnqueueCommand& part : command.parts()) {
    if (std::optional<EnqueueException> refusal = RefusalOfPart(part, &loads)) {
      refusal->set_position(first + refusal->position());
      return refusal;
    }
    first += static_cast<uint32_t>(part.tasks_size());
  }
  return std::nullopt;
}

// The caller may add a refused task again with another call. A late copy of this command would take it for a duplicate,
// and add the tasks of the other queues. So the queue also remembers that it has refused the command.
std::optional<EnqueueException> Enqueuer::RefusalOfPart(const storage::v1::EnqueueCommand& part, Loads* loads) {
  CachedQueue* queue = queues_.FindEvenDormant(part.queue());
  EnqueueOutcome refused;
  if (Refuses(part, loads, &refused)) {
    const EnqueueException& cause = *std::ranges::find_if(refused.exceptions(), [](const EnqueueException& one) {
      return one.kind() != storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED;
    });
    const bool passes = cause.kind() == kQueueIsFull || cause.kind() == kGroupIsFull ||
                        cause.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED;
    if (passes) repeats_.KeepRefusal(queue, kWholeCommand, part.call(), cause.kind());
    return cause;
  }
  const auto kept = queue == nullptr ? std::nullopt : repeats_.KeptRefusal(*queue, kWholeCommand, part.call());
  if (!kept.has_value()) return std::nullopt;
  EnqueueException cause;
  cause.set_kind(*kept);
  return cause;
}

}  // namespace fila::queue
