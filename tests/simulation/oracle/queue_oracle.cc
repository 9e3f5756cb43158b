#include "tests/simulation/oracle/queue_oracle.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "google/protobuf/unknown_field_set.h"
#include "server/queue/apply_version.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rules/rotation.h"
#include "server/queue/views/views.h"
#include "tests/support/short_text.h"

namespace fila::sim {
namespace {

using storage::v1::Command;
using storage::v1::CommandResult;
using storage::v1::EnqueueException;
using storage::v1::LeaseStatus;

constexpr char kDisjoint[] = "10 at most one live lease per task";
constexpr char kTokens[] = "10 tokens strictly rise";
constexpr char kStale[] = "checker 3 no stale token is accepted";
constexpr char kTruth[] = "checker 9 an answer says what really happened";
constexpr char kAttempts[] = "checker 5 attempts rise by one per lease";
constexpr char kDead[] = "checker 5 at the limit, exactly one dead letter";
constexpr char kOneTask[] = "checker 6 one task id, one task, one receipt";
constexpr char kFirst[] = "checker 6 a duplicate was added by another call";
constexpr char kRetried[] = "a retry brings nothing back";
constexpr char kFull[] = "a queue takes tasks exactly until it is full";
constexpr char kGroupFull[] = "a group takes tasks exactly until it is full";
constexpr char kPaused[] = "a paused queue neither takes nor delivers tasks";
constexpr char kInvented[] = "checker 2 only enqueued tasks are delivered";
constexpr char kAfterAck[] = "checker 4 no delivery after a committed ack";
constexpr char kAnswer[] = "checker 10 an answer is the result of a committed command";
constexpr char kRestored[] = "each part of a snapshot counts once, and nothing else until it is complete";
constexpr char kPutOff[] = "a command is put off only behind other work, and proposed again";
constexpr char kResults[] = "applying gives the right results";

// The bytes of a result, without the field that the leader adds for the client.
std::string Comparable(CommandResult result) {
  if (result.has_enqueue()) result.mutable_enqueue()->clear_replicas_synced();
  if (result.has_complete()) {
    for (auto& added : *result.mutable_complete()->mutable_added()) added.clear_replicas_synced();
  }
  return result.SerializeAsString();
}

bool IsAnyRefused(const storage::v1::EnqueueOutcome& outcome) {
  return std::ranges::any_of(outcome.exceptions(), [](const EnqueueException& exception) {
    return exception.kind() != storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE &&
           exception.kind() != storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED;
  });
}

std::string TextOf(const google::protobuf::RepeatedPtrField<storage::v1::Header>& headers) {
  std::string text;
  for (const storage::v1::Header& header : headers) absl::StrAppend(&text, header.name(), "=", header.value(), " ");
  return text;
}

Ticket MarkerIn(const google::protobuf::Message& message) {
  const google::protobuf::UnknownFieldSet& unknown = message.GetReflection()->GetUnknownFields(message);
  for (int i = 0; i < unknown.field_count(); ++i) {
    if (unknown.field(i).number() == kMarkerField) return unknown.field(i).varint();
  }
  return 0;
}

}  // namespace

void Mark(Ticket marker, google::protobuf::Message* message) {
  message->GetReflection()->MutableUnknownFields(message)->AddVarint(kMarkerField, marker);
}

google::protobuf::Message* BodyOf(Command* command) {
  const google::protobuf::Reflection* reflection = command->GetReflection();
  const auto* body = reflection->GetOneofFieldDescriptor(*command, command->GetDescriptor()->oneof_decl(0));
  return body == nullptr ? nullptr : reflection->MutableMessage(command, body);
}

Ticket MarkerOf(const Command& command) {
  Command copy = command;
  const google::protobuf::Message* body = BodyOf(&copy);
  return body == nullptr ? 0 : MarkerIn(*body);
}

void QueueOracle::Committed(const Entry& entry, const std::vector<CommandResult>& results) {
  now_ = entry.header;
  last_index_ = now_.index;
  commands_done_ = 0;
  leased_bytes_ = 0;
  reports_to_check_.clear();
  tasks_to_check_.clear();
  due_handled_ = now_.kind == EntryKind::kBatch && !IsRestoring();
  replay_.Add(entry);
  FinishCatchUp();
  if (now_.kind == EntryKind::kConfig) return;  // for ProtocolChecks
  if (now_.kind == EntryKind::kBarrier) {
    storage::v1::Barrier barrier;
    Require(barrier.ParseFromString(*entry.body), kResults, "an unreadable barrier");
    lease_floor_us_ = std::max(lease_floor_us_, barrier.lease_floor_us());
    return;
  }
  storage::v1::Batch batch;
  Require(batch.ParseFromString(*entry.body), kResults, "an unreadable batch");
  const bool kept = apply_version_ >= queue::kApplyVersionKept;
  apply_version_ = std::max(batch.apply_version(), kept ? apply_version_ : 0);
  if (due_handled_) {
    const bool spares = batch.expire_before_us() != 0 && apply_version_ >= queue::kApplyVersionOfSparedLeases;
    HandleDue(now_.cluster_time_us, spares ? batch.expire_before_us() : INT64_MAX);
  }
  Require(static_cast<size_t>(batch.commands_size()) == results.size(), kResults, results.size(), " results for ",
          batch.commands_size(), " commands");
  for (int i = 0; i < batch.commands_size(); ++i) {
    Command command;
    Require(command.ParseFromString(batch.commands(i)), kResults, "an unreadable command");
    const CommandResult& result = results[static_cast<size_t>(i)];
    const bool refused = IsRestoring() && !command.has_restore();
    Require(result.being_restored() == refused, kRestored, "a command meets a snapshot");
    if (refused) continue;
    if (result.put_off()) {  // it has no outcome, so no answer can come from it
      Require(MayBeOverBudget() && !command.has_enqueue() && !command.has_enqueue_several(), kPutOff, "command ", i,
              " is put off");
      continue;
    }
    if (const Ticket marker = MarkerOf(command); marker != 0) {
      outcomes_[marker].push_back({now_.index, Comparable(result)});
    }
    commands_done_ = i + 1;
    if (due_handled_ && (command.has_lease() || command.has_configure_queue())) PlaceReturned();
    OnCommand(command, result);
    SettleSetsAndKeys();
  }
  if (due_handled_) PlaceReturned();
}

bool QueueOracle::MayBeOverBudget() const {
  return commands_done_ > 0 && apply_version_ >= queue::kApplyVersionOfBudgets;
}

void QueueOracle::OnCommand(const Command& command, const CommandResult& result) {
  switch (command.kind_case()) {
    case Command::kEnqueue:
      if (command.enqueue().atomic() && !IsAnyRefused(result.enqueue()) && fading_.empty()) {
        Require(!LacksRoomInGroup(command.enqueue(), 0, command.enqueue().tasks_size()), kGroupFull,
                "an atomic enqueue adds its tasks");
      }
      OnEnqueue(command.enqueue(), result.enqueue());
      return OnRunOfSchedule(command.enqueue());
    case Command::kEnqueueSeveral:
      return OnEnqueueSeveral(command.enqueue_several(), result.enqueue());
    case Command::kLease:
      return OnLease(command.lease(), result.lease());
    case Command::kAck:
      return OnAck(command.ack(), result.update());
    case Command::kNack:
      return OnNack(command.nack(), result.update());
    case Command::kExtend:
      return OnExtend(command.extend(), result.update());
    case Command::kComplete:
      return OnComplete(command.complete(), result.complete());
    case Command::kRelease:
      return OnRelease(command.release(), result.update());
    case Command::kRedrive:
      return OnRedrive(command.redrive(), result.redrive());
    case Command::kCancel:
      return OnCancel(command.cancel(), result.tasks());
    case Command::kRun:
      return OnRun(command.run(), result.tasks());
    case Command::kConfigureQueue:
      return OnConfigure(command.configure_queue(), result.queue());
    case Command::kConfigureGroup:
      return OnConfigureGroup(command.configure_group(), result);
    case Command::kPurgeQueue:
      return OnPurge(command.purge_queue(), result.queue());
    case Command::kDeleteQueue:
      return OnDelete(command.delete_queue(), result.queue());
    case Command::kChangeSchedule:
      return OnChangeSchedule(command.change_schedule(), result.schedule());
    case Command::kTick:
      return OnTick(command.tick(), result.tick());
    case Command::kChangeSet:
      return OnChangeSet(command.change_set(), result.set());
    case Command::kRestore:
      return OnRestore(command.restore(), result.restore());
    case Command::kClock:
      return OnCatchUp(command.clock(), result);
    case Command::kErase:
    case Command::kRevoke:
    case Command::kVerify:
    case Command::KIND_NOT_SET:
      Require(false, kResults, "a command that nobody has made");
  }
}

// Only scenarios ask for one, and all their commands name revision 0.
void QueueOracle::OnCatchUp(const storage::v1::ClockCommand& command, const CommandResult& result) {
  Require(result.clock() == (catch_up_.to_us == 0), kResults, "a catch-up is not done exactly once");
  if (result.clock()) catch_up_ = {.to_us = now_.cluster_time_us + command.lag_us(), .by_us = command.lag_us()};
}

void QueueOracle::FinishCatchUp() {
  if (SkippedUntil(now_.cluster_time_us) == 0 || std::exchange(catch_up_.finished, true)) return;
  for (auto& [id, task] : tasks_) {
    if (task.state == Task::State::kLeased) task.deadline_us += catch_up_.by_us;
  }
}

void QueueOracle::HandleDue(int64_t now_us, int64_t expire_before_us) {
  const auto is_over = [&](const auto& kept) { return kept.second.until_us <= now_us; };
  std::erase_if(own_outcomes_, is_over);
  std::erase_if(set_refusals_, [&](const auto& refusal) { return refusal.second <= now_us; });
  std::erase_if(met_, [&](const auto& met) { return met.second.known_until_us <= now_us; });
  const std::vector<std::string> overdue = OverdueSets();
  for (auto& [name, queue] : queues_) std::erase_if(queue.outcomes, is_over);
  std::erase_if(tasks_, [&](const auto& known) {
    const bool over = known.second.state == Task::State::kEnded && known.second.known_until_us <= now_us;
    if (over && known.second.purged) fading_.insert(known.first);
    return over;
  });
  for (auto& [id, task] : tasks_) {
    if (task.replace_key.empty()) ExpireIfLate(&task);
    const bool is_due = std::max(task.deadline_us, lease_floor_us_) <= now_us && task.deadline_us < expire_before_us;
    if (task.state == Task::State::kLeased && is_due) EndInSilence(&task);
  }
  FollowHolds();  // first, because a task that is held gets more time
  for (auto& [id, task] : tasks_) ExpireIfLate(&task);
  LetQueuesGo();
  ForgetSets(overdue);
  SettleSetsAndKeys();
}

void QueueOracle::ExpireIfLate(Task* task) {
  if (task->state == Task::State::kReady && !task->outrun_by.empty()) {
    task->replaced_by = task->outrun_by;
    tasks_to_check_.emplace_back(KeyOf(task->queue, task->id), kNewestLast);
    return Remove(task);
  }
  if (task->state != Task::State::kReady || task->expires_us == 0 || task->expires_us > now_.cluster_time_us) return;
  if (queues_.at(task->queue).drop_expired) return Remove(task);
  SetState(task, Task::State::kDead);
  if (task->snoozed) task->takes_late_ack = false;
  task->expires_us = 0;
  ++deaths_;
}

void QueueOracle::SetState(Task* task, Task::State state) {
  Queue& queue = queues_.at(task->queue);
  const auto count = [&](int64_t by) {
    if (task->state == Task::State::kReady) queue.waiting += static_cast<uint64_t>(by);
    if (task->state == Task::State::kLeased) queue.leased += static_cast<uint64_t>(by);
  };
  count(-1);
  queue.changed_us = now_.cluster_time_us;
  const bool may_wait = state == Task::State::kDead || state == Task::State::kReady;
  task->replaceable &= may_wait && apply_version_ >= queue::kApplyVersionOfOutrunDead;
  if (state == Task::State::kDead) task->died_in = task->member;
  if (state == Task::State::kDead) task->died_in_noted = apply_version_ >= queue::kApplyVersionOfLateAcks;
  task->held = task->advanced = task->snoozing = false;
  if (task->state == Task::State::kLeased && !task->replace_key.empty())
    freed_keys_.emplace(task->queue, task->replace_key);
  if (state == Task::State::kLeased || state == Task::State::kEnded) task->takes_late_ack = false;
  if (state != Task::State::kDead) task->no_retry = false;
  if (state == Task::State::kDead || state == Task::State::kEnded) {
    Leave(&task->member, &Set::failed);
    Announce(*task, state == Task::State::kDead ? storage::v1::MEMBER_STATE_DEAD : storage::v1::MEMBER_STATE_CANCELLED);
    if (state == Task::State::kEnded || apply_version_ < queue::kApplyVersionOfOutrunDead) task->outran_from = 0;
    task->outrun_by.clear();
    task->resumes = false;
    task->quick_returns = 0;
  }
  task->was_released = false;
  if (state == Task::State::kReady) returning_.insert(KeyOf(task->queue, task->id));
  if (state == Task::State::kReady && !task->replace_key.empty()) waiting_keyed_[KeyOf(task->queue, task->id)] = false;
  if (task->state == Task::State::kDead) queue.dead.erase(task->place);
  task->state = state;
  count(1);
  if (task->state == Task::State::kDead) queue.dead[task->place] = task;
}

uint64_t QueueOracle::dead_tasks() const {
  uint64_t dead = 0;
  for (const auto& [name, queue] : queues_) dead += queue.dead.size();
  return dead;
}

void QueueOracle::ExpectRestore(uint64_t parts) {
  parts_to_restore_ = parts;
  last_index_ = 0;
  apply_version_ = 0;
  replay_ = {};
}

void QueueOracle::OnRestore(const storage::v1::RestoreCommand& command, const storage::v1::RestoreOutcome& outcome) {
  if (command.part() == parts_restored_) ++parts_restored_;
  Require(outcome.next_part() == parts_restored_ && outcome.complete() != IsRestoring() && !outcome.refused(),
          kRestored, "part ", command.part(), " gets another answer");
}

void QueueOracle::CheckCounts(const queue::Table& table) const {
  if (IsRestoring()) return;
  CheckSets(table);
  CheckSkippedTicks(table);
  CheckReports(table);
  CheckTasks(table);
  size_t queues = 0;
  queue::VisitQueues(table, "", [&](std::string_view name, const queue::QueueCounts& counts) {
    const auto known = queues_.find(std::string(name));
    Require(known != queues_.end(), kInvented, "queue ", std::string(name), " was never created");
    const Queue& queue = known->second;
    ++queues;
    Require(counts.dead == queue.dead.size(), kDead, "queue ", known->first, " has ", counts.dead,
            " dead tasks instead of ", queue.dead.size());
    Require(counts.leased == queue.leased && counts.ready + counts.delayed == queue.waiting, kResults, "queue ",
            known->first, " counts ", counts.leased, " leased and ", counts.ready, "+", counts.delayed,
            " waiting instead of ", queue.leased, " and ", queue.waiting);
    Require(counts.added == queue.added, kResults, "queue ", known->first, " counts ", counts.added,
            " added tasks instead of ", queue.added);
    return true;
  });
  Require(queues == queues_.size(), kResults, "a queue is missing");
}

void QueueOracle::CreateQueue(const storage::v1::EnqueueCommand& command) {
  const auto [queue, created] = queues_.try_emplace(command.queue());
  if (!created) return;
  if (auto dormant = dormant_.extract(command.queue())) {
    queue->second = std::move(dormant.mapped());
    queue->second.added = 0;
  } else {
    queue->second.number = ++numbers_given_;
  }
  queue->second.temporary = command.temporary() && apply_version_ >= queue::kApplyVersionOfTemporaryQueues;
  queue->second.drop_expired = queue->second.temporary;
  queue->second.changed_us = now_.cluster_time_us;
  queue->second.max_attempts = command.max_attempts();
  queue->second.dedup_window_us = command.dedup_window_us();
}

QueueOracle::Task& QueueOracle::Admit(const std::string& queue_name, const storage::v1::TaskToAdd& added) {
  fading_.erase(KeyOf(queue_name, added.task_id()));
  Task& task = tasks_[KeyOf(queue_name, added.task_id())];
  task.id = added.task_id();
  task.queue = queue_name;
  task.payload = added.payload();
  task.headers = added.headers();
  task.bytes = task.payload.size();
  for (const storage::v1::Header& header : task.headers) task.bytes += header.name().size() + header.value().size();
  task.index = now_.index;
  task.epoch = now_.epoch;
  task.ready_from_us = now_.cluster_time_us + added.delay_us();
  task.priority = added.priority();
  task.group = added.group();
  task.time_limit_us = apply_version_ >= queue::kApplyVersionOfTimeLimits ? added.time_limit_us() : 0;
  ++tasks_enqueued_;
  TakePlace(added, &task);
  StartTtl(added, &task);
  Queue& queue = queues_.at(task.queue);
  ++queue.waiting;
  if (apply_version_ >= queue::kApplyVersionOfAddedCounts) ++queue.added;
  if ((task.priority > 0 || !task.group.empty()) && !std::exchange(queue.has_lanes, true)) {
    numbers_given_ += apply_version_ >= queue::kApplyVersionOfReusedLanes ? 1 : 0;
  }
  ++open_tasks_;
  return task;
}

void QueueOracle::OnEnqueue(const storage::v1::EnqueueCommand& command, const storage::v1::EnqueueOutcome& outcome) {
  Require(
      outcome.round() == now_.epoch.round && outcome.node() == ToInt(now_.epoch.node) && outcome.index() == now_.index,
      kOneTask, "a receipt of another entry");
  if (!command.atomic() || !IsAnyRefused(outcome)) CreateQueue(command);
  const Ticket call = MarkerIn(command);
  Require(!command.atomic() || !IsAnyRefused(outcome) || outcome.exceptions_size() == command.tasks_size(), kFull,
          "an atomic enqueue adds only some of its tasks");
  std::map<int, const EnqueueException*> exceptions;
  for (const EnqueueException& exception : outcome.exceptions()) {
    exceptions[static_cast<int>(exception.position())] = &exception;
  }
  for (int i = 0; i < command.tasks_size(); ++i) {
    const storage::v1::TaskToAdd& added = command.tasks(i);
    const std::string name = KeyOf(command.queue(), added.task_id());
    const IdUse use = UseOf(command.queue(), added, call);
    const EnqueueException* exception = exceptions.contains(i) ? exceptions[i] : nullptr;
    const auto is = [exception](storage::v1::EnqueueExceptionKind kind) {
      return exception != nullptr && exception->kind() == kind;
    };
    if (is(storage::v1::ENQUEUE_EXCEPTION_KIND_SET_NOT_OPEN)) {
      Require(use.runs_task(), kOneTask, "the duplicate of task ", added.task_id(), " tries to join a set");
      OnSetNotOpen(added.set(), call);
    } else if (exception != nullptr && use.kind == IdUse::Kind::kNew && fading_.contains(name)) {
      continue;
    } else if (exception == nullptr ||
               (use.kind == IdUse::Kind::kRedrive && is(storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED))) {
      Require(use.runs_task() && (exception == nullptr) == (use.kind != IdUse::Kind::kRedrive),
              use.is_retry ? kRetried : kOneTask, "task ", added.task_id(), " is added again");
      OnAdded(command, i, call, use);
    } else if (is(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE) || is(storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED)) {
      OnDuplicate(added, i, call, use, *exception);
    } else {
      OnRefused(command, i, call, use, exception->kind());
    }
  }
}

void QueueOracle::OnAdded(const storage::v1::EnqueueCommand& command, int position, Ticket call, const IdUse& use) {
  const storage::v1::TaskToAdd& added = command.tasks(position);
  const std::string name = KeyOf(command.queue(), added.task_id());
  const auto refusal = refused_.find({added.task_id(), call});
  const bool was_refused = call != 0 && refusal != refused_.end() && refusal->second.remembered && RemembersRefusals();
  Require(!queues_.at(command.queue()).enqueues_paused && !was_refused, kPaused, "task ", added.task_id(), " is added");
  Require(!LacksRoom(command, position, position + 1), kFull, "task ", added.task_id(), " is added");
  // An atomic command is checked as a whole, because it may also make room.
  Require(command.atomic() || !LacksRoomInGroup(command, position, position + 1), kGroupFull, "task ", added.task_id(),
          " is added");
  const bool redrives = use.kind == IdUse::Kind::kRedrive;
  const Task* waiting = FindReplaceable(command.queue(), ReplaceKeyOf(added));
  const bool was_brought_back = waiting != nullptr && waiting->brought_back;
  if (use.kind == IdUse::Kind::kReuse) FreeId(name);
  Task& task = redrives ? tasks_.at(name) : Admit(command.queue(), added);
  if (redrives) RedriveByEnqueue(added, &task);
  if (use.kind != IdUse::Kind::kNew && waiting != nullptr && waiting->state == Task::State::kEnded) {
    Task& replaced = tasks_.at(KeyOf(waiting->queue, waiting->id));
    replaced.displaced = !was_brought_back;
    replaced.brought_back = was_brought_back;
  }
  task.call = call;
  task.position = position;
  task.brought_back |= use.kind == IdUse::Kind::kReuse && !task.replace_key.empty();
  if (apply_version_ >= queue::kApplyVersionOfReusedIds) task.request = added.request();
  redrives ? Share(added.set(), call, &task) : Join(added.set(), &task);
}

void QueueOracle::OnDuplicate(const storage::v1::TaskToAdd& added, int position, Ticket call, const IdUse& use,
                              const EnqueueException& exception) {
  const Task* first = use.first;
  Require(first != nullptr && first->payload == added.payload() && first->index == exception.index() &&
              first->epoch.round == exception.round() && ToInt(first->epoch.node) == exception.node(),
          use.is_retry ? kRetried : kOneTask, "task ", added.task_id(),
          " is reported as a duplicate with another receipt");
  Require(use.kind == IdUse::Kind::kTaken, "a confirmed task will run, or has been done", "task ", added.task_id());
  const bool repeated = call != 0 && use.added->call == call && use.added->position == position;
  Require(repeated == (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED), kFirst, "task ",
          added.task_id(), " was added by call #", use.added->call, ", but call #", call,
          repeated ? " hears that another call did it" : " hears that it did so itself");
  if (repeated) return;
  // FollowHolds has not seen a task that this command has added.
  const bool is_held = exception.first_state() == storage::v1::TASK_STATE_DELAYED && first->index == now_.index &&
                       HasRunningTwin(*first);
  Require(exception.first_state() == StateOf(*first) || is_held, kTruth, "the duplicate of task ", added.task_id(),
          " reports the state ", exception.first_state());
  Require(!IsOutside(added.set(), *first), kTruth, "its set does not wait for task ", added.task_id());
  if (StateOf(*first) != storage::v1::TASK_STATE_CANCELLED) {
    Share(added.set(), call, &tasks_.at(KeyOf(first->queue, first->id)));
  }
  if (!use.is_retry) RememberCall(added.request(), *first, 0);
}

void QueueOracle::OnRefused(const storage::v1::EnqueueCommand& command, int position, Ticket call, const IdUse& use,
                            storage::v1::EnqueueExceptionKind why) {
  const storage::v1::TaskToAdd& added = command.tasks(position);
  const std::string& id = added.task_id();
  const auto refused_before = [&] { return NoteRefusal(id, call, command.queue()) && call != 0; };
  const auto id_refused_before = [&] { return !refused_ids_.emplace(call, id).second && call != 0; };
  switch (why) {
    case storage::v1::ENQUEUE_EXCEPTION_KIND_OUTSIDE_SET:
      return Require(refused_before() || (use.first != nullptr && IsOutside(added.set(), *use.first)), kTruth,
                     "its set refuses task ", id);
    case storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED:
      return Require((refused_before() || queues_.at(command.queue()).enqueues_paused) && use.runs_task(), kPaused,
                     "task ", id, " is refused");
    case storage::v1::ENQUEUE_EXCEPTION_KIND_FULL:
    case storage::v1::ENQUEUE_EXCEPTION_KIND_GROUP_FULL: {
      const bool again = refused_before();
      // A late copy of an atomic command is also refused the tasks that the first one had room for.
      const bool unsure = command.atomic() && (!fading_.empty() || (call != 0 && outcomes_.at(call).size() > 1));
      const bool by_queue = why == storage::v1::ENQUEUE_EXCEPTION_KIND_FULL;
      const int from = command.atomic() ? 0 : position;
      const bool lacks =
          by_queue ? LacksRoom(command, from, position + 1) : LacksRoomInGroup(command, from, position + 1);
      return Require(use.runs_task() && (again || unsure || lacks), by_queue ? kFull : kGroupFull, "task ", id,
                     " is refused");
    }
    case storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT:
      return Require(id_refused_before() || use.first == nullptr || use.first->payload != added.payload() ||
                         (command.atomic() && use.runs_task()),
                     kOneTask, "task ", id, " is reported as a conflict, but is none");
    case storage::v1::ENQUEUE_EXCEPTION_KIND_ID_CANCELLED:
    case storage::v1::ENQUEUE_EXCEPTION_KIND_ID_DEAD:
      return Require(id_refused_before() ||
                         (use.kind == IdUse::Kind::kEnded && (use.first->state == Task::State::kDead) ==
                                                                 (why == storage::v1::ENQUEUE_EXCEPTION_KIND_ID_DEAD)),
                     use.is_retry ? kRetried : kTruth, "the id of task ", id, " is refused");
    default:
      return Require(command.atomic(), kOneTask, "task ", id, " is aborted for no reason");
  }
}

void QueueOracle::OnEnqueueSeveral(const storage::v1::EnqueueSeveralCommand& command,
                                   const storage::v1::EnqueueOutcome& outcome) {
  constexpr char kAllOrNothing[] = "an atomic batch adds to all its queues, or to none";
  if (!command.atomic() || !IsAnyRefused(outcome)) {
    for (int i = 0; i < command.parts_size(); ++i) {
      storage::v1::EnqueueOutcome own = outcome;
      own.clear_exceptions();
      for (EnqueueException exception : outcome.exceptions()) {
        const bool is_own = static_cast<int>(exception.position()) == i;
        exception.clear_position();
        if (is_own) *own.add_exceptions() = exception;
      }
      OnEnqueue(command.parts(i), own);
    }
    return;
  }
  Require(outcome.exceptions_size() == command.parts_size(), kAllOrNothing, "only some tasks are refused");
  const auto cause = std::ranges::find_if(outcome.exceptions(), [](const EnqueueException& exception) {
    return exception.kind() != storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED;
  });
  Require(cause != outcome.exceptions().end(), kAllOrNothing, "the tasks are aborted for no reason");
  const storage::v1::EnqueueCommand& part = command.parts(static_cast<int>(cause->position()));
  storage::v1::EnqueueCommand so_far = part;  // all that the command gives to that queue, up to the refused task
  for (int i = 0; i < static_cast<int>(cause->position()); ++i) {
    if (command.parts(i).queue() == part.queue()) so_far.mutable_tasks()->MergeFrom(command.parts(i).tasks());
  }
  const Ticket call = MarkerIn(part);
  if (cause->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_ID_CANCELLED ||
      cause->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_ID_DEAD) {
    return OnRefused(part, 0, call, UseOf(part.queue(), part.tasks(0), call), cause->kind());
  }
  NoteRefusal(part.tasks(0).task_id(), call, part.queue());
  if (outcomes_.at(call).size() > 1 || !fading_.empty()) return;  // a late copy can be refused for an earlier reason
  if (cause->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_GROUP_FULL) {
    return Require(LacksRoomInGroup(so_far, 0, so_far.tasks_size()), kGroupFull, "task ", part.tasks(0).task_id(),
                   " is refused");
  }
  const bool paused = cause->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED;
  Require(paused ? queues_.at(part.queue()).enqueues_paused : LacksRoom(so_far, 0, so_far.tasks_size()),
          paused ? kPaused : kFull, "task ", part.tasks(0).task_id(), " is refused");
}

bool QueueOracle::NoteRefusal(const std::string& task, Ticket call, const std::string& queue) {
  return !refused_.emplace(std::pair(task, call), Refusal{queue, RemembersRefusals()}).second;
}

void QueueOracle::OnLease(const storage::v1::LeaseCommand& command, const storage::v1::LeaseOutcome& outcome) {
  Require(static_cast<uint32_t>(outcome.tasks_size()) <= command.max_tasks(), kDisjoint, "a dequeue of at most ",
          command.max_tasks(), " tasks gets ", outcome.tasks_size());
  if (outcome.put_off()) {
    const bool behind_work = leased_bytes_ > 0 || (commands_done_ > 1 && MayBeOverBudget());
    Require(behind_work && outcome.tasks().empty(), kPutOff, "a dequeue is put off after ", leased_bytes_, " bytes");
    put_off_[MarkerIn(command)] = now_.epoch;
    return;
  }
  put_off_.erase(MarkerIn(command));
  const size_t slots =
      command.max_tasks() - (apply_version_ >= queue::kApplyVersionOfPrefetches ? command.prefetch() : 0);
  bool outran = false;  // a task that the dequeue may have chosen too
  for (const storage::v1::LeasedTaskOutcome& leased : outcome.tasks()) {
    const auto known = tasks_.find(KeyOf(command.queue(), leased.task_id()));
    if (known != tasks_.end()) outran |= Outrun(&known->second);
  }
  outran |= FollowHolds(&outcome);
  std::vector<const Task*> fresh;
  for (const storage::v1::LeasedTaskOutcome& leased : outcome.tasks()) {
    if (outran) std::ranges::for_each(tasks_, [](auto& known) { known.second.passed = false; });
    OnLeased(command, leased, outcome.delivery());
    leased_bytes_ += leased.payload().size();
    if (outcome.delivery() != 0) continue;
    fresh.push_back(&tasks_.at(KeyOf(command.queue(), leased.task_id())));
    if (!outran) CheckShare(fresh);
  }
  for (size_t i = slots; i < fresh.size(); ++i) {
    Require(!IsLast(*fresh[i], fresh[i]->attempt), "no last attempt is prefetched", "one is task ", i, " of a dequeue");
  }
  if (std::ranges::any_of(fresh, &Task::suspect)) outran |= OutrunUndelivered(command.queue());
  CheckOrder(command.queue(), fresh, outran);
  if (outcome.delivery() == 0 && fresh.size() < slots && !outran) CheckNothingHeldUp(command);
}

void QueueOracle::OnLeased(const storage::v1::LeaseCommand& command, const storage::v1::LeasedTaskOutcome& leased,
                           uint64_t delivery) {
  const std::string name = absl::StrCat("task ", leased.task_id());
  const auto found = tasks_.find(KeyOf(command.queue(), leased.task_id()));
  Require(found != tasks_.end(), kInvented, name, " was never enqueued");
  Task& task = found->second;
  Require(leased.payload() == task.payload, kInvented, name, " has another payload");
  Require(TextOf(leased.headers()) == TextOf(task.headers), kInvented, name, " has the headers ",
          TextOf(leased.headers()), "instead of ", TextOf(task.headers));
  Require(leased.set() == SetOf(task.member), kTruth, name, " is delivered as a member of '", leased.set(), "'");
  Require(task.replaced_by.empty(), kNewestLast, name, " is delivered after ", task.replaced_by);
  Require(leased.priority() == task.priority, kTruth, name, " is delivered with priority ", leased.priority());
  Require(task.state != Task::State::kEnded, kAfterAck, name, " is leased after its ack");
  Require(task.state != Task::State::kDead, kDead, name, " is leased, but it is a dead letter");
  if (task.state == Task::State::kLeased) {
    Require(!command.request_id().empty() && command.request_id() == task.request_id &&
                command.worker_id() == task.worker_id && leased.token() == task.token &&
                leased.attempt() == task.attempt,
            kDisjoint, name, " is leased with token ", task.token, " until ", task.deadline_us,
            " and again with token ", leased.token(), " at ", now_.cluster_time_us);
    Require(delivery == ++task.delivery, kDisjoint, name, " is delivered again as delivery ", delivery);
    return;
  }
  Require(delivery == 0, kDisjoint, name, " is delivered first as delivery ", delivery);
  Require(task.expires_us == 0 || task.expires_us > now_.cluster_time_us, "no task is delivered after its ttl", name);
  Require(!queues_.at(task.queue).deliveries_paused, kPaused, name, " is delivered");
  Require(!MustWaitForTwin(task), "one task of a key runs at a time", name, " is delivered");
  task.delivery = task.undelivered = 0;
  Require(task.ready_from_us <= now_.cluster_time_us, kDisjoint, name, " is leased before its delay ends");
  Require(leased.token() > task.token, kTokens, name, " gets token ", leased.token(), " after ", task.token);
  Require(leased.attempt() == task.attempt + 1, kAttempts, name, " gets attempt ", leased.attempt(), " after ",
          task.attempt);
  Require(leased.attempts_since_redrive() == leased.attempt() - task.attempts_forgiven, kTruth, name, " has had ",
          leased.attempts_since_redrive(), " attempts since its redrive");
  Require(leased.snoozes() == task.snoozes, kTruth, name, " is delivered with ", leased.snoozes(), " snoozes");
  Require(leased.checkpoint() == task.checkpoint, kTruth, name, " is delivered with checkpoint ", leased.checkpoint());
  task.leased_us = now_.cluster_time_us;
  SetDeadline(&task, command.lease_duration_us(), leased.deadline_us());
  Require(leased.deadline_us() == task.deadline_us, kDisjoint, name, " is leased until ", leased.deadline_us());
  const Queue& queue = queues_.at(task.queue);
  const bool has_rate = queue.limits.deliveries_per_1000s() != 0 || queue.groups.RateOf(task.group).per_1000s != 0;
  Require(leased.no_reserve() ==
              (apply_version_ >= queue::kApplyVersionOfRefunds && (has_rate || !task.replace_key.empty())),
          kTruth, "it is wrong whether ", name, " may wait in a reserve");
  CheckTurn(task);
  SetState(&task, Task::State::kLeased);
  CheckDelivery(task, &queues_.at(task.queue));
  CheckGroupLimit(task);
  TakeFromGroup(task);
  if (!std::exchange(task.progress, "").empty()) reports_to_check_.push_back(found->first);
  task.token = leased.token();
  task.slowly_redriven = false;
  task.blocks_key = apply_version_ >= queue::kApplyVersionOfHeldKeys;
  task.attempt = leased.attempt();
  task.worker_id = command.worker_id();
  task.request_id = command.request_id();
  task.extended.clear();
  CheckApart(&task);
  ++leases_;
  TellWatcher(LeaseEvent::kGranted, task);
}

QueueOracle::Task* QueueOracle::FindLeased(const std::string& queue, const storage::v1::Lease& lease) {
  const auto found = tasks_.find(KeyOf(queue, lease.task_id()));
  if (found == tasks_.end() || found->second.state != Task::State::kLeased) return nullptr;
  Task& task = found->second;
  const bool named = lease.worker_id().empty() ? task.token == lease.token() : task.worker_id == lease.worker_id();
  return named ? &task : nullptr;
}

QueueOracle::Task* QueueOracle::FindAcked(const std::string& queue, const storage::v1::Lease& lease) {
  const auto found = tasks_.find(KeyOf(queue, lease.task_id()));
  if (found == tasks_.end() || found->second.state == Task::State::kEnded) return nullptr;
  Task& task = found->second;
  const int64_t now_us = now_.cluster_time_us;
  const int64_t limit_us = task.time_limit_us != 0 ? task.time_limit_us : queues_.at(queue).time_limit_us;
  const bool past_limit = limit_us != 0 && !task.no_retry && task.leased_us + limit_us <= now_us;
  if (!task.takes_late_ack) {
    const bool spared =
        std::max(task.deadline_us, lease_floor_us_) <= now_us && apply_version_ >= queue::kApplyVersionOfSparedLeases;
    return spared && past_limit ? nullptr : FindLeased(queue, lease);
  }
  if (past_limit || (limit_us != 0 && task.snoozed)) return nullptr;
  if (lease.worker_id().empty()) return task.token == lease.token() ? &task : nullptr;
  return !task.snoozed && task.worker_id == lease.worker_id() ? &task : nullptr;
}

bool QueueOracle::CheckUpdate(Update update, const std::string& queue, const storage::v1::Lease& lease,
                              const storage::v1::LeaseUpdateOutcome& outcome, int position) {
  Require(position < outcome.updates_size(), kResults, "an update without a status");
  const LeaseStatus status = outcome.updates(position).status();
  const bool current = (update == Update::kAck ? FindAcked(queue, lease) : FindLeased(queue, lease)) != nullptr;
  const std::string what = absl::StrCat("task ", lease.task_id(), " with token ", lease.token(), " or worker '",
                                        lease.worker_id(), "' gets status ", status);
  Require((status == storage::v1::LEASE_STATUS_OK) == current, kStale, what);
  if (current) return true;
  const std::string name = KeyOf(queue, lease.task_id());
  if (fading_.contains(name)) return false;
  LeaseStatus expected = storage::v1::LEASE_STATUS_NOT_FOUND;
  if (const auto found = tasks_.find(name); found != tasks_.end()) {
    const Task& task = found->second;
    const bool acked = lease.worker_id().empty() ? lease.token() != 0 && task.acked_token == lease.token()
                                                 : task.acked_by == lease.worker_id();
    const bool done = update == Update::kAck ? acked : update == Update::kNack && task.nacked.contains(lease.token());
    expected = done ? storage::v1::LEASE_STATUS_ALREADY_DONE : storage::v1::LEASE_STATUS_STALE;
  }
  Require(status == expected, kTruth, what, " instead of ", expected);
  return false;
}

void QueueOracle::OnAck(const storage::v1::AckCommand& command, const storage::v1::LeaseUpdateOutcome& outcome) {
  for (int i = 0; i < command.leases_size(); ++i) {
    const storage::v1::Lease& lease = command.leases(i);
    if (!CheckUpdate(Update::kAck, command.queue(), lease, outcome, i)) continue;
    Task& task = tasks_[KeyOf(command.queue(), lease.task_id())];
    TellWatcher(LeaseEvent::kSettled, task);
    if (task.state == Task::State::kDead) task.member = TakeBack(task.died_in);
    if (task.takes_late_ack && task.snoozed) ++task.attempt;
    Leave(&task.member, &Set::done);
    Announce(task, storage::v1::MEMBER_STATE_DONE);
    SetState(&task, Task::State::kEnded);
    task.known_until_us = KnownUntilUs(task);
    task.acked_token = task.token;
    task.acked_by = lease.worker_id();
    --open_tasks_;
    ++acks_;
  }
}

void QueueOracle::OnComplete(const storage::v1::CompleteCommand& command, const storage::v1::CompleteOutcome& outcome) {
  constexpr char kAllOrNothing[] = "a task ends with its follow-up tasks, or not at all";
  const storage::v1::Lease& lease = command.ack().leases(0);
  const Task* finished = FindAcked(command.ack().queue(), lease);
  const bool current = finished != nullptr;
  if (outcome.refused()) {
    Require(current, kAllOrNothing, "the lease of task ", lease.task_id(), " is over");
    const storage::v1::EnqueueCommand& next = command.follow_ups(outcome.added_size() - 1);
    const storage::v1::EnqueueExceptionKind why = outcome.added().rbegin()->exceptions(0).kind();
    if (why == storage::v1::ENQUEUE_EXCEPTION_KIND_SET_NOT_OPEN) {
      return OnSetNotOpen(next.tasks(0).set(), MarkerIn(next));
    }
    const bool again = NoteRefusal(next.tasks(0).task_id(), MarkerIn(next), next.queue());
    return Require(
        why != storage::v1::ENQUEUE_EXCEPTION_KIND_GROUP_FULL || again || LacksRoomInGroup(command, *finished),
        kGroupFull, "task ", next.tasks(0).task_id(), " is refused");
  }
  Require(!current || !fading_.empty() || !LacksRoomInGroup(command, *finished), kGroupFull, "task ", lease.task_id(),
          " adds its tasks");
  Require(outcome.added_size() == (current ? command.follow_ups_size() : 0), kAllOrNothing, "task ", lease.task_id(),
          " adds ", outcome.added_size(), " tasks");
  Require(std::ranges::none_of(outcome.added(), IsAnyRefused), kAllOrNothing, "a follow-up task is refused too late");
  storage::v1::LeaseUpdateOutcome acked;
  acked.add_updates()->set_status(outcome.status());
  OnAck(command.ack(), acked);
  for (int i = 0; i < outcome.added_size(); ++i) {
    storage::v1::EnqueueCommand next = command.follow_ups(i);
    next.set_atomic(true);
    OnEnqueue(next, outcome.added(i));
  }
}

void QueueOracle::OnNack(const storage::v1::NackCommand& command, const storage::v1::LeaseUpdateOutcome& outcome) {
  for (int i = 0; i < command.leases_size(); ++i) {
    if (!CheckUpdate(Update::kNack, command.queue(), command.leases(i), outcome, i)) continue;
    Task& task = tasks_[KeyOf(command.queue(), command.leases(i).task_id())];
    TellWatcher(LeaseEvent::kSettled, task);
    task.nacked.insert(task.token);
    task.takes_late_ack = apply_version_ >= queue::kApplyVersionOfLateAcks;
    task.snoozed = command.snooze();
    task.expired = false;
    task.no_retry &= command.reject();
    KeepCheckpoint(command.leases(i), &task);
    if (command.snooze() && apply_version_ >= queue::kApplyVersionOfSnoozes) {
      Snooze(command, &task);
      continue;
    }
    task.suspect = task.resumes = false;
    const bool backs_off = command.backoff() && apply_version_ >= queue::kApplyVersionOfBackoffs;
    EndAttempt(&task, now_.cluster_time_us + (backs_off ? BackoffOf(task) : command.delay_us()),
               command.reject() || IsLast(task, task.attempt));
  }
}

void QueueOracle::OnExtend(const storage::v1::ExtendCommand& command, const storage::v1::LeaseUpdateOutcome& outcome) {
  const Ticket marker = MarkerIn(command);
  const bool no_retry = command.no_retry() && apply_version_ >= queue::kApplyVersionOfNoRetry;
  for (int i = 0; i < command.leases_size(); ++i) {
    if (no_retry) StopRetry(command.queue(), command.leases(i));
    if (!CheckUpdate(Update::kExtend, command.queue(), command.leases(i), outcome, i)) continue;
    Task& task = tasks_[KeyOf(command.queue(), command.leases(i).task_id())];
    if (std::find(task.extended.begin(), task.extended.end(), marker) == task.extended.end()) {
      SetDeadline(&task, command.lease_duration_us(), outcome.updates(i).deadline_us());
      TellWatcher(LeaseEvent::kExtended, task);
      // A node's own renewals name no call, so every copy counts.
      if (command.call() != 0) queue::KeepNewest(marker, queue::kExtensionsKeptMax, &task.extended);
      task.no_retry |= no_retry;
      KeepCheckpoint(command.leases(i), &task);
      AcquitIfAdvanced(&task);
      if (command.leases(i).has_progress() && apply_version_ >= queue::kApplyVersionOfProgress) {
        task.progress = ShortText(command.leases(i).progress());
      }
    }
    reports_to_check_.push_back(KeyOf(task.queue, task.id));
    Require(outcome.updates(i).deadline_us() == task.deadline_us, kDisjoint, "an extension reports the wrong deadline");
  }
}

void QueueOracle::CheckReports(const queue::Table& table) const {
  for (const std::string& key : reports_to_check_) {
    const auto known = tasks_.find(key);
    if (known == tasks_.end() || known->second.state != Task::State::kLeased) continue;
    const auto page = queue::ReadTask(table, known->second.queue, known->second.id);
    const std::string shown = page && !page->tasks().empty() ? ShortText(page->tasks(0).progress()) : "no task";
    Require(shown == known->second.progress, "a lease shows its newest progress", "task ", key, " shows '", shown,
            "' instead of '", known->second.progress, "'");
  }
}

void QueueOracle::CheckTasks(const queue::Table& table) const {
  for (const auto& [key, check] : tasks_to_check_) {
    const auto known = tasks_.find(key);
    if (known == tasks_.end() || known->second.purged) continue;
    const Task& task = known->second;
    const auto page = queue::ReadTask(table, task.queue, task.id);
    Require(page && !page->tasks().empty(), check, "task ", key, " is unknown");
    const storage::v1::TaskDetails& shown = page->tasks(0);
    const auto same = [&, rule = check](const char* what, const auto& is, const auto& must) {
      Require(is == must, rule, "task ", task.id, " has the ", what, " '", is, "' instead of '", must, "'");
    };
    same("successor", shown.replaced_by(), task.replaced_by);
    same("place", shown.place(), task.place);
    same("enqueue time", shown.enqueued_us(), task.enqueued_us);
    same("key", shown.replace_key(), task.replace_key);
    same("attempt", shown.attempt(), task.attempt);
    same("snoozes", shown.snoozes(), task.snoozes);
    if (due_handled_) same("state", shown.state(), StateOf(task));
    if (shown.state() == storage::v1::TASK_STATE_DELAYED) same("due time", shown.due_us(), task.ready_from_us);
  }
}

void QueueOracle::OnRelease(const storage::v1::ReleaseCommand& command,
                            const storage::v1::LeaseUpdateOutcome& outcome) {
  Require(outcome.updates_size() == command.leases_size(), kResults, "a release without a status");
  for (int i = 0; i < command.leases_size(); ++i) {
    const storage::v1::Lease& lease = command.leases(i);
    Task* task = FindLeased(command.queue(), lease);
    if (task != nullptr) task->undelivered |= uint64_t{1} << command.delivery();
    // The lease only ends once none of its deliveries has reached a client.
    const bool current =
        task != nullptr && (command.by_holder() || task->undelivered == (uint64_t{1} << (task->delivery + 1)) - 1);
    const LeaseStatus status = outcome.updates(i).status();
    Require((status == storage::v1::LEASE_STATUS_OK) == current, kStale, "task ", lease.task_id(),
            " is released with token ", lease.token());
    const auto known = tasks_.find(KeyOf(command.queue(), lease.task_id()));
    const bool repeat = known != tasks_.end() && known->second.released.contains(lease.token());
    Require(!repeat || status == storage::v1::LEASE_STATUS_ALREADY_DONE, kTruth, "the repeated release of task ",
            lease.task_id(), " gets status ", status);
    if (!current) continue;
    TellWatcher(LeaseEvent::kReleased, *task);
    KeepCheckpoint(lease, task);
    if (command.by_holder() && apply_version_ >= queue::kApplyVersionOfKeptReleases) task->released.insert(task->token);
    const bool took_token = !task->resumes;
    AcquitIfAdvanced(task);
    if (command.begun() || task->advanced) HandBack(task);
    task->resumes &= task->released.size() <= queue::kReleasesInPlaceMax;
    SetState(task, Task::State::kReady);
    task->ready_from_us = 0;
    task->was_released = task->released.size() <= queue::kReleasesInPlaceMax;
    --task->attempt;
    if (!command.begun() && took_token && apply_version_ >= queue::kApplyVersionOfRefunds) Refund(*task);
    ExpireIfLate(task);
  }
}

LogIndex QueueOracle::CheckAnswer(const Call& call) const {
  if (call.kind == CallKind::kDequeue && call.result.lease().tasks().empty()) return 0;
  const std::string answer = Comparable(call.result);
  const auto found = outcomes_.find(call.marker);
  if (found != outcomes_.end()) {
    for (const Outcome& outcome : found->second) {
      if (outcome.result == answer) return outcome.index;
    }
  }
  throw Violation(kAnswer, absl::StrCat(Describe(call), " was answered '", call.result.ShortDebugString(), "', ",
                                        found == outcomes_.end() ? "but none of its commands is committed"
                                                                 : "but its committed command had another result"));
}

std::set<uint64_t> QueueOracle::LeasesOf(const Call& call) const {
  std::set<uint64_t> tokens;
  if (call.request_id.empty()) return tokens;
  for (const auto& [key, task] : tasks_) {
    if (task.state != Task::State::kLeased || task.queue != call.queue) continue;
    if (task.worker_id == call.worker_id && task.request_id == call.request_id) tokens.insert(task.token);
  }
  return tokens;
}

void QueueOracle::CheckNotPutOff(const Call& call) const {
  const auto found = put_off_.find(call.marker);
  // A new leader may know without a proposal that the queue is empty.
  if (found == put_off_.end() || found->second != now_.epoch) return;
  throw Violation(kPutOff, absl::StrCat(Describe(call), " was put off, and answered all the same"));
}

void QueueOracle::CheckNothingDone(const Call& call) const {
  if (outcomes_.contains(call.marker)) {
    throw Violation("checker 9 a call that certainly failed had no effect",
                    absl::StrCat(Describe(call), " certainly failed, but entry ",
                                 outcomes_.at(call.marker).front().index, " has its command"));
  }
}

}  // namespace fila::sim
