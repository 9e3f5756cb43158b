// Rule 17: tasks are enqueued, and repeats are recognised.
#include <algorithm>
#include <map>
#include <span>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/hash.h"
#include "server/queue/rules/warnings.h"
#include "server/queue/views/views.h"

namespace fila::queue {
namespace {

using storage::v1::EnqueueExceptionKind;
using storage::v1::EnqueueOutcome;

constexpr EnqueueExceptionKind kOutsideSet = storage::v1::ENQUEUE_EXCEPTION_KIND_OUTSIDE_SET;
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

// Whether the same command is in the log twice, and its first copy added the task. If the command names the task twice,
// only the first counts as a repeat.
bool IsRepeat(const EnqueueView& command, uint32_t position, const TaskRow& row) {
  if (command.call == 0 || row.call != command.call) return false;
  const auto task = command.tasks.begin() + position;
  return std::none_of(command.tasks.begin(), task, [&](const auto& before) { return before.task_id == task->task_id; });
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

void TaskMachine::Enqueue(const EnqueueView& command, EnqueueOutcome* outcome) {
  outcome->set_round(epoch_.round);
  outcome->set_node(ToInt(epoch_.node));
  outcome->set_index(index_);
  CachedQueue* queue = queues_.FindEvenDormant(command.queue);
  if (queue != nullptr) FreeRemovedIds(queue, command);
  Load load;
  if (command.atomic && RefuseAll(queue, command, &load, outcome)) return;
  if (queue == nullptr || queue->deleted()) queue = CreateQueueFor(command);
  for (uint32_t i = 0; i < command.tasks.size(); ++i) AddTask(queue, command, i, outcome);
}

CachedQueue* TaskMachine::CreateQueueFor(const EnqueueView& command) {
  storage::v1::QueueSettings settings;
  settings.set_dedup_window_us(command.dedup_window_us);
  settings.set_max_attempts(command.max_attempts);
  // An older build creates an ordinary queue, so its version's rules must too, as in WantsSet.
  if (command.temporary && apply_version_ >= kApplyVersionOfTemporaryQueues) {
    settings.set_temporary(true);
    settings.set_drop_expired(true);
    settings.set_dead_retention_us(kTemporaryDeadRetentionUs);
  }
  return CreateQueue(command.queue, settings);
}

bool TaskMachine::RefuseAll(CachedQueue* queue, const EnqueueView& command, Load* load, EnqueueOutcome* outcome) {
  if (apply_version_ < kApplyVersionOfRepeatsAcrossParts) load->added.clear();
  std::map<uint32_t, EnqueueExceptionKind> refused;
  std::vector<std::string_view> welcome;  // new tasks that the queue would take
  bool full = false;
  storage::v1::SetState set;
  for (uint32_t i = 0; i < command.tasks.size(); ++i) {
    const TaskToAddView& task = command.tasks[i];
    const uint64_t hash = ContentHash(command, task);
    TaskRow row;
    uint64_t first = hash;
    if (queue != nullptr && FindTask(*queue, task.task_id, &row)) {
      first = row.content_hash;
      if (first == hash && !IsRepeat(command, i, row) && RefuseOutsider(queue, command, task, row))
        refused[i] = kOutsideSet;
    } else if (const auto [earlier, is_new] = load->added.insert({task.task_id, {hash, task.set}}); !is_new) {
      first = earlier->second.content_hash;
      if (task.set != earlier->second.set && sets_.RequiredSet(task.set) != 0) refused[i] = kOutsideSet;
    } else if (WantsSet(task, apply_version_) && !FindSetToJoin(task.set, command.call, &set)) {
      refused[i] = storage::v1::ENQUEUE_EXCEPTION_KIND_SET_NOT_OPEN;
    } else if (queue != nullptr) {
      AddLoad(*queue, task, ContentBytes(TraceOf(task, apply_version_), HeadersOf(command, task), task.payload), load);
      if (const auto why = WhyRefused(queue, command, task, *load)) {
        refused[i] = *why;
        full = full || *why == storage::v1::ENQUEUE_EXCEPTION_KIND_FULL;
      } else {
        welcome.push_back(task.task_id);
      }
    }
    if (first != hash) refused[i] = storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT;
  }
  if (refused.empty()) return false;
  if (full && apply_version_ >= kApplyVersionOfRefusals) {
    // Once there is room, a late copy of the command must not add these either.
    for (const std::string_view task_id : welcome) {
      KeepRefusal(queue, task_id, command.call, storage::v1::ENQUEUE_EXCEPTION_KIND_FULL);
    }
  }
  for (uint32_t i = 0; i < command.tasks.size(); ++i) {
    const auto why = refused.find(i);
    AddException(outcome, i, why == refused.end() ? storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED : why->second, nullptr);
  }
  return true;
}

// Older rules remember only the newest refusal of a task, under its id. Newer ones remember each under id and call, and
// the first also where the older ones look: a leader that has just started names the oldest rules, until it has heard
// from every member.
std::vector<std::string> TaskMachine::RefusalNames(std::string_view task_id, uint32_t call) const {
  std::vector<std::string> names(apply_version_ >= kApplyVersionOfRefusals ? 2 : 1, std::string(task_id));
  if (names.size() == 2) RowWriter(&names.back()).BigEndian32(call);
  return names;
}

// The caller learns that its task was refused, so a late copy of the command must not add it when the queue takes tasks
// again.
std::optional<EnqueueExceptionKind> TaskMachine::WhyRefused(CachedQueue* queue, const EnqueueView& command,
                                                            const TaskToAddView& task, const Load& load) {
  if (queue->settings.enqueues_paused() || IsTooMuch(*queue, load)) {
    const EnqueueExceptionKind why = queue->settings.enqueues_paused() ? storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED
                                                                       : storage::v1::ENQUEUE_EXCEPTION_KIND_FULL;
    KeepRefusal(queue, task.task_id, command.call, why);
    ++counts_.refused;
    return why;
  }
  return KeptRefusal(*queue, task.task_id, command.call);
}

std::optional<EnqueueExceptionKind> TaskMachine::KeptRefusal(const CachedQueue& queue, std::string_view task_id,
                                                             uint32_t call) {
  if (now_us_ >= queue.row.refusals_until_us || call == 0) return std::nullopt;
  for (const std::string& name : RefusalNames(task_id, call)) {
    if (!ledger_.Get(NameKey(RowKind::kRefusal, queue.row.number, name, &key_), &value_)) continue;
    RowReader refusal(value_);
    if (refusal.BigEndian32() != call || Planted(PlantedBug::kRefusedLater)) continue;
    return static_cast<EnqueueExceptionKind>(refusal.Byte());
  }
  return std::nullopt;
}

void TaskMachine::KeepRefusal(CachedQueue* queue, std::string_view task_id, uint32_t call, EnqueueExceptionKind why) {
  std::vector<std::string> names = RefusalNames(task_id, call);
  const auto key_of = [&](const std::string& name) {
    return NameKey(RowKind::kRefusal, queue->row.number, name, &key_);
  };
  if (names.size() == 2 && ledger_.Get(key_of(names.front()), &value_)) names.erase(names.begin());
  value_.clear();
  RowWriter writer(&value_);
  writer.BigEndian32(call);
  writer.Byte(static_cast<uint8_t>(why));
  queues_.Touch(queue);
  queue->row.refusals_until_us = Later(now_us_, kRefusalKeptUs);
  for (std::string& name : names) {
    ledger_.Put(key_of(name), value_);
    queue->refused.push_back(std::move(name));
  }
}

// The refusal is kept, or a late copy of an atomic command would add its other tasks once the first task has ended.
bool TaskMachine::RefuseOutsider(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task,
                                 const TaskRow& first) {
  if (task.set.empty() || apply_version_ < kApplyVersionOfOutsiders) return false;
  if (KeptRefusal(*queue, task.task_id, command.call) == kOutsideSet) return true;
  if (first.state == TaskState::kEnded || first.state == TaskState::kDead) return false;
  const uint64_t set = sets_.RequiredSet(task.set);
  if (set == 0 || set == first.member_of) return false;
  KeepRefusal(queue, task.task_id, command.call, kOutsideSet);
  return true;
}

void TaskMachine::AddTask(CachedQueue* queue, const EnqueueView& command, uint32_t position, EnqueueOutcome* outcome) {
  const TaskToAddView& task = command.tasks[position];
  TaskRow row;
  const uint64_t hash = ContentHash(command, task);
  if (FindTask(*queue, task.task_id, &row)) {
    if (row.content_hash != hash) {
      AddException(outcome, position, storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT, nullptr);
    } else if (IsRepeat(command, position, row) && !Planted(PlantedBug::kRepeatIsDuplicate)) {
      AddException(outcome, position, storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED, &row);
      AddWarning(outcome, position, WarningOfAdded(row));
    } else if (RefuseOutsider(queue, command, task, row)) {
      AddException(outcome, position, kOutsideSet, nullptr);
    } else {
      AddException(outcome, position, storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE, &row);
      AddWarning(outcome, position, WarningOfDuplicate(ledger_.uncounted(), task, row, now_us_));
    }
    return;
  }
  std::optional<storage::v1::SetState> set;
  if (WantsSet(task, apply_version_) && !FindSetToJoin(task.set, command.call, &set.emplace())) {
    return AddException(outcome, position, storage::v1::ENQUEUE_EXCEPTION_KIND_SET_NOT_OPEN, nullptr);
  }
  row.content_bytes = ContentBytes(TraceOf(task, apply_version_), HeadersOf(command, task), task.payload);
  Load load;
  AddLoad(*queue, task, row.content_bytes, &load);
  if (const auto why = WhyRefused(queue, command, task, load)) return AddException(outcome, position, *why, nullptr);
  row.content_hash = hash;
  if (set.has_value()) row.member_of = sets_.Join(&*set);
  if (task.redriven != nullptr) {
    row.member_of = sets_.Rejoin(task.redriven->failed_in);
    row.replace_key = task.redriven->replace_key;
  }
  AdmitTask(queue, command, task, &row);
  AddWarning(outcome, position, WarningOfAdded(row));
}

void TaskMachine::AdmitTask(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, TaskRow* row) {
  row->call = command.call;
  row->epoch = epoch_;
  row->index = index_;
  row->enqueued_us = now_us_;
  if (apply_version_ >= kApplyVersionOfTimeLimits) row->time_limit_us = std::max<int64_t>(task.time_limit_us, 0);
  row->sequence = meta_.next_sequence++;
  ++meta_.task_count;
  ++counts_.enqueued;
  queues_.Touch(queue);
  queue->row.bytes += row->content_bytes;
  if (apply_version_ >= kApplyVersionOfAddedCounts) ++queue->row.added;
  if (!debouncer_.Handles(task)) return WriteTask(queue, command, task, row, Later(now_us_, task.delay_us));
  debouncer_.Add(queue, task, row, [&](int64_t due_us) { WriteTask(queue, command, task, row, due_us); });
}

void TaskMachine::WriteTask(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, TaskRow* row,
                            int64_t due_us) {
  const TraceView trace = TraceOf(task, apply_version_);
  if (revoker_.Admit({queue->row.number, task.task_id}, HeadersOf(command, task), row)) due_us = now_us_;
  row->lane = LaneFor(queue, task.priority, task.group);
  row->in_line = due_us <= now_us_ && row->lane == 0 && row->replace_key.empty();  // its place may be behind the head
  row->apart = row->content_bytes > kLineContentBytesMax || row->follow_up_of != 0;
  if (row->apart) {
    value_.clear();
    AppendContent(trace, HeadersOf(command, task), task.payload, &value_);
    ledger_.Put(SequenceKey(RowKind::kContent, queue->row.number, row->sequence, &key_), value_);
  }
  const int64_t ttl_us = task.ttl_us > 0 ? task.ttl_us : queue->settings.default_ttl_us();
  // A slow redrive only spreads the arrivals, so it must not use up their ttl.
  const int64_t added_us =
      task.redriven != nullptr && apply_version_ >= kApplyVersionOfFreshRedrives ? due_us : now_us_;
  if (ttl_us > 0 && !Planted(PlantedBug::kTtlIgnored)) SetExpiry(*queue, task.task_id, Later(added_us, ttl_us), row);
  row->ttl_of_queue = ttl_us > 0 && task.ttl_us <= 0 && apply_version_ >= kApplyVersionOfExpiryReviews;
  task_value_.clear();
  if (row->in_line) {
    ++queue->row.ready;
    value_.clear();
    EncodePlace(row->sequence, &value_);
    ledger_.Put(TaskKey(queue->row.number, task.task_id, &key_), value_);
    Encode(*row, &task_value_);
  }
  value_.clear();
  EncodeFirstRow(task.task_id, task_value_, &value_);
  if (!row->apart) AppendContent(trace, HeadersOf(command, task), task.payload, &value_);
  const RowKind kind = row->in_line ? RowKind::kLine : RowKind::kLater;
  ledger_.Put(SequenceKey(kind, queue->row.number, row->sequence, &key_), value_);
  ChangeLane(queue, row->lane, [](LaneRow* lane) { ++lane->tasks; });
  if (!row->in_line) ReturnToQueue(queue, task.task_id, row, due_us);
}

}  // namespace fila::queue
