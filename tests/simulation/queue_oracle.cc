#include "tests/simulation/queue_oracle.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "google/protobuf/unknown_field_set.h"
#include "server/queue/apply_version.h"
#include "server/queue/rows.h"
#include "server/queue/views.h"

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
constexpr char kFull[] = "a queue takes tasks exactly until it is full";
constexpr char kPaused[] = "a paused queue neither takes nor delivers tasks";
constexpr char kInvented[] = "checker 2 only enqueued tasks are delivered";
constexpr char kAfterAck[] = "checker 4 no delivery after a committed ack";
constexpr char kAnswer[] = "checker 10 an answer is the result of a committed command";
constexpr char kRestored[] = "each part of a snapshot counts once, and nothing else until it is complete";
constexpr char kResults[] = "applying gives the right results";

// The bytes of a result, without the field that the leader adds for the client.
std::string Comparable(CommandResult result) {
  if (result.has_enqueue()) result.mutable_enqueue()->clear_replicas_synced();
  if (result.has_complete()) {
    for (auto& added : *result.mutable_complete()->mutable_added()) added.clear_replicas_synced();
  }
  return result.SerializeAsString();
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
  if (now_.kind == EntryKind::kConfig) return;  // for ProtocolChecks
  if (now_.kind == EntryKind::kBarrier) {
    storage::v1::Barrier barrier;
    Require(barrier.ParseFromString(*entry.body), kResults, "an unreadable barrier");
    lease_floor_us_ = std::max(lease_floor_us_, barrier.lease_floor_us());
    return;
  }
  if (!IsRestoring()) HandleDue(now_.cluster_time_us);
  storage::v1::Batch batch;
  Require(batch.ParseFromString(*entry.body), kResults, "an unreadable batch");
  apply_version_ = batch.apply_version();
  Require(static_cast<size_t>(batch.commands_size()) == results.size(), kResults, results.size(), " results for ",
          batch.commands_size(), " commands");
  for (int i = 0; i < batch.commands_size(); ++i) {
    Command command;
    Require(command.ParseFromString(batch.commands(i)), kResults, "an unreadable command");
    const CommandResult& result = results[static_cast<size_t>(i)];
    const bool refused = IsRestoring() && !command.has_restore();
    Require(result.being_restored() == refused, kRestored, "a command meets a snapshot");
    if (refused) continue;
    if (const Ticket marker = MarkerOf(command); marker != 0) {
      outcomes_[marker].push_back({now_.index, Comparable(result)});
    }
    switch (command.kind_case()) {
      case Command::kEnqueue:
        OnEnqueue(command.enqueue(), result.enqueue());
        break;
      case Command::kLease:
        OnLease(command.lease(), result.lease());
        break;
      case Command::kAck:
        OnAck(command.ack(), result.update());
        break;
      case Command::kNack:
        OnNack(command.nack(), result.update());
        break;
      case Command::kExtend:
        OnExtend(command.extend(), result.update());
        break;
      case Command::kComplete:
        OnComplete(command.complete(), result.complete());
        break;
      case Command::kRelease:
        OnRelease(command.release(), result.update());
        break;
      case Command::kRedrive:
        OnRedrive(command.redrive(), result.redrive());
        break;
      case Command::kCancel:
        OnCancel(command.cancel(), result.tasks());
        break;
      case Command::kRun:
        OnRun(command.run(), result.tasks());
        break;
      case Command::kConfigureQueue:
        OnConfigure(command.configure_queue(), result.queue());
        break;
      case Command::kPurgeQueue:
        OnPurge(command.purge_queue(), result.queue());
        break;
      case Command::kDeleteQueue:
        OnDelete(command.delete_queue(), result.queue());
        break;
      case Command::kChangeSchedule:
        OnChangeSchedule(command.change_schedule(), result.schedule());
        break;
      case Command::kTick:
        OnTick(command.tick(), result.tick());
        break;
      case Command::kRestore:
        OnRestore(command.restore(), result.restore());
        break;
      case Command::kVerify:
      case Command::KIND_NOT_SET:
        Require(false, kResults, "a command that nobody has made");
    }
  }
}

void QueueOracle::HandleDue(int64_t now_us) {
  const auto is_over = [&](const auto& kept) { return kept.second.until_us <= now_us; };
  std::erase_if(schedule_outcomes_, is_over);
  for (auto& [name, queue] : queues_) std::erase_if(queue.outcomes, is_over);
  std::erase_if(tasks_, [&](const auto& known) {
    const bool over = known.second.state == Task::State::kEnded && known.second.known_until_us <= now_us;
    if (over && known.second.purged) fading_.insert(known.first);
    return over;
  });
  for (auto& [id, task] : tasks_) {
    ExpireIfLate(&task);
    if (task.state == Task::State::kLeased && std::max(task.deadline_us, lease_floor_us_) <= now_us)
      EndAttempt(&task, 0);
  }
}

void QueueOracle::ExpireIfLate(Task* task) {
  if (task->state != Task::State::kReady || task->expires_us == 0 || task->expires_us > now_.cluster_time_us) return;
  SetState(task, Task::State::kDead);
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
  if (task->state == Task::State::kDead) queue.dead.erase(task->place);
  task->state = state;
  count(1);
  if (task->state == Task::State::kDead) queue.dead[task->place] = task;
}

void QueueOracle::EndAttempt(Task* task, int64_t ready_from_us, bool rejected) {
  const uint32_t limit = queues_.at(task->queue).max_attempts;
  const bool dies = rejected || (limit != 0 && task->attempt - task->attempts_forgiven >= limit);
  SetState(task, dies ? Task::State::kDead : Task::State::kReady);
  task->ready_from_us = ready_from_us;
  if (dies) ++deaths_;
  ExpireIfLate(task);
}

void QueueOracle::Revive(Task* task, int64_t ready_from_us) {
  SetState(task, Task::State::kReady);
  task->ready_from_us = ready_from_us;
  task->slowly_redriven = apply_version_ >= queue::kApplyVersionOfSlowRedrives;
  task->expires_us = 0;
  task->attempts_forgiven = task->attempt;
}

uint64_t QueueOracle::dead_tasks() const {
  uint64_t dead = 0;
  for (const auto& [name, queue] : queues_) dead += queue.dead.size();
  return dead;
}

void QueueOracle::ExpectRestore(uint64_t parts) {
  parts_to_restore_ = parts;
  last_index_ = 0;
}

void QueueOracle::OnRestore(const storage::v1::RestoreCommand& command, const storage::v1::RestoreOutcome& outcome) {
  if (command.part() == parts_restored_) ++parts_restored_;
  Require(outcome.next_part() == parts_restored_ && outcome.complete() != IsRestoring() && !outcome.refused(),
          kRestored, "part ", command.part(), " gets another answer");
}

void QueueOracle::CheckCounts(const queue::Table& table) const {
  if (IsRestoring()) return;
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
    return true;
  });
  Require(queues == queues_.size(), kResults, "a queue is missing");
}

void QueueOracle::CreateQueue(const storage::v1::EnqueueCommand& command, const storage::v1::EnqueueOutcome& outcome) {
  const bool refused =
      command.atomic() &&
      std::any_of(outcome.exceptions().begin(), outcome.exceptions().end(), [](const EnqueueException& exception) {
        return exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT ||
               exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED ||
               exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_FULL;
      });
  if (refused) return;
  const auto [queue, created] = queues_.try_emplace(command.queue());
  if (!created) return;
  queue->second.number = ++numbers_given_;
  queue->second.max_attempts = command.max_attempts();
  queue->second.dedup_window_us = command.dedup_window_us();
}

void QueueOracle::OnEnqueue(const storage::v1::EnqueueCommand& command, const storage::v1::EnqueueOutcome& outcome) {
  Require(
      outcome.round() == now_.epoch.round && outcome.node() == ToInt(now_.epoch.node) && outcome.index() == now_.index,
      kOneTask, "a receipt of another entry");
  CreateQueue(command, outcome);
  const Ticket call = MarkerIn(command);
  std::map<int, const EnqueueException*> exceptions;
  for (const EnqueueException& exception : outcome.exceptions()) {
    exceptions[static_cast<int>(exception.position())] = &exception;
  }
  for (int i = 0; i < command.tasks_size(); ++i) {
    const storage::v1::TaskToAdd& added = command.tasks(i);
    const std::string name = NameOf(command.queue(), added.task_id());
    const auto known = tasks_.find(name);
    const EnqueueException* exception = exceptions.contains(i) ? exceptions[i] : nullptr;
    if (exception != nullptr && known == tasks_.end() && fading_.contains(name)) continue;
    if (exception == nullptr) {
      fading_.erase(name);
      Require(known == tasks_.end(), kOneTask, "task ", added.task_id(), " is added again");
      const auto refusal = refused_.find({added.task_id(), call});
      const bool was_refused =
          call != 0 && refusal != refused_.end() && refusal->second.remembered && RemembersRefusals();
      Require(!queues_.at(command.queue()).enqueues_paused && !was_refused, kPaused, "task ", added.task_id(),
              " is added");
      Require(!IsFull(command.queue(), added.payload().size()), kFull, "task ", added.task_id(), " is added");
      Task& task = tasks_[name];
      task.queue = command.queue();
      task.payload = added.payload();
      task.call = call;
      task.position = i;
      task.index = now_.index;
      task.epoch = now_.epoch;
      task.ready_from_us = now_.cluster_time_us + added.delay_us();
      task.priority = added.priority();
      task.group = added.group();
      task.expires_us = added.ttl_us() == 0 ? 0 : now_.cluster_time_us + added.ttl_us();
      task.place = ++tasks_enqueued_;
      Queue& queue = queues_.at(task.queue);
      ++queue.waiting;
      if ((task.priority > 0 || !task.group.empty()) && !std::exchange(queue.has_lanes, true)) {
        numbers_given_ += apply_version_ >= queue::kApplyVersionOfReusedLanes ? 1 : 0;
      }
      ++open_tasks_;
    } else if (exception->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE ||
               exception->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED) {
      Require(known != tasks_.end() && known->second.payload == added.payload() &&
                  known->second.index == exception->index() && known->second.epoch.round == exception->round() &&
                  ToInt(known->second.epoch.node) == exception->node(),
              kOneTask, "task ", added.task_id(), " is reported as a duplicate with another receipt");
      const bool repeated = call != 0 && known->second.call == call && known->second.position == i;
      Require(repeated == (exception->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED), kFirst, "task ",
              added.task_id(), " was added by call #", known->second.call, ", but call #", call,
              repeated ? " hears that another call did it" : " hears that it did so itself");
    } else if (exception->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED) {
      const bool again = NoteRefusal(added.task_id(), call, command.queue()) && call != 0;
      Require(known == tasks_.end() && (again || queues_.at(command.queue()).enqueues_paused), kPaused, "task ",
              added.task_id(), " is refused");
    } else if (exception->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_FULL) {
      const bool again = NoteRefusal(added.task_id(), call, command.queue()) && call != 0;
      // An atomic command may have more tasks than there is room for.
      Require(known == tasks_.end() && (again || command.atomic() || IsFull(command.queue(), added.payload().size())),
              kFull, "task ", added.task_id(), " is refused");
    } else if (exception->kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT) {
      Require(known == tasks_.end() || known->second.payload != added.payload(), kOneTask, "task ", added.task_id(),
              " is reported as a conflict, but is none");
    } else {
      Require(command.atomic(), kOneTask, "task ", added.task_id(), " is aborted for no reason");
    }
  }
}

bool QueueOracle::NoteRefusal(const std::string& task, Ticket call, const std::string& queue) {
  return !refused_.emplace(std::pair(task, call), Refusal{queue, RemembersRefusals()}).second;
}

void QueueOracle::OnLease(const storage::v1::LeaseCommand& command, const storage::v1::LeaseOutcome& outcome) {
  Require(static_cast<uint32_t>(outcome.tasks_size()) <= command.max_tasks(), kDisjoint, "a dequeue of at most ",
          command.max_tasks(), " tasks gets ", outcome.tasks_size());
  std::vector<const Task*> fresh;
  for (const storage::v1::LeasedTaskOutcome& leased : outcome.tasks()) {
    OnLeased(command, leased, outcome.delivery());
    if (outcome.delivery() == 0) fresh.push_back(&tasks_.at(NameOf(command.queue(), leased.task_id())));
  }
  CheckOrder(command.queue(), fresh);
}

// Whether another task of its group is leased or waits for its retry.
bool QueueOracle::IsGroupBusy(const Task& task) const {
  return std::any_of(tasks_.begin(), tasks_.end(), [&](const auto& known) {
    const Task& other = known.second;
    const bool retried_later = other.state == Task::State::kReady && other.token != 0 && !other.slowly_redriven &&
                               other.ready_from_us > now_.cluster_time_us;
    return &other != &task && other.queue == task.queue && other.group == task.group &&
           (other.state == Task::State::kLeased || retried_later);
  });
}

void QueueOracle::CheckOrder(const std::string& queue, const std::vector<const Task*>& leased) const {
  if (leased.empty()) return;
  const bool ordered = queues_.at(queue).ordered_groups;
  const bool was_ordered = queues_.at(queue).was_ordered;
  uint32_t lowest = UINT32_MAX;
  for (const Task* task : leased) lowest = std::min(lowest, task->priority);
  for (const Task* task : leased) {
    Require(!ordered || task->group.empty() || !IsGroupBusy(*task), "an ordered group does one task at a time",
            "a second task of group ", task->group, " is delivered");
  }
  for (const auto& [id, task] : tasks_) {
    const bool ready =
        task.queue == queue && task.state == Task::State::kReady && task.ready_from_us <= now_.cluster_time_us;
    if (!ready || task.priority <= lowest || (was_ordered && !task.group.empty() && IsGroupBusy(task))) continue;
    Require(false, "higher priorities are delivered first", "task ", id, " with priority ", task.priority,
            " is passed over for ", leased.size(), " tasks, the lowest with priority ", lowest);
  }
}

void QueueOracle::OnLeased(const storage::v1::LeaseCommand& command, const storage::v1::LeasedTaskOutcome& leased,
                           uint64_t delivery) {
  const std::string name = absl::StrCat("task ", leased.task_id());
  const auto found = tasks_.find(NameOf(command.queue(), leased.task_id()));
  Require(found != tasks_.end(), kInvented, name, " was never enqueued");
  Task& task = found->second;
  Require(leased.payload() == task.payload, kInvented, name, " has another payload");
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
  task.delivery = task.undelivered = 0;
  Require(task.ready_from_us <= now_.cluster_time_us, kDisjoint, name, " is leased before its delay ends");
  Require(leased.token() > task.token, kTokens, name, " gets token ", leased.token(), " after ", task.token);
  Require(leased.attempt() == task.attempt + 1, kAttempts, name, " gets attempt ", leased.attempt(), " after ",
          task.attempt);
  Require(leased.deadline_us() == now_.cluster_time_us + command.lease_duration_us(), kDisjoint, name,
          " is leased until ", leased.deadline_us());
  SetState(&task, Task::State::kLeased);
  CheckDelivery(&queues_.at(task.queue));
  task.token = leased.token();
  task.slowly_redriven = false;
  task.attempt = leased.attempt();
  task.deadline_us = leased.deadline_us();
  task.worker_id = command.worker_id();
  task.request_id = command.request_id();
  task.extended.clear();
  ++leases_;
}

QueueOracle::Task* QueueOracle::FindLeased(const std::string& queue, const storage::v1::Lease& lease) {
  const auto found = tasks_.find(NameOf(queue, lease.task_id()));
  if (found == tasks_.end() || found->second.state != Task::State::kLeased) return nullptr;
  Task& task = found->second;
  const bool named = lease.worker_id().empty() ? task.token == lease.token() : task.worker_id == lease.worker_id();
  return named ? &task : nullptr;
}

bool QueueOracle::CheckUpdate(Update update, const std::string& queue, const storage::v1::Lease& lease,
                              const storage::v1::LeaseUpdateOutcome& outcome, int position) {
  Require(position < outcome.updates_size(), kResults, "an update without a status");
  const LeaseStatus status = outcome.updates(position).status();
  const bool current = FindLeased(queue, lease) != nullptr;
  const std::string what = absl::StrCat("task ", lease.task_id(), " with token ", lease.token(), " or worker '",
                                        lease.worker_id(), "' gets status ", status);
  Require((status == storage::v1::LEASE_STATUS_OK) == current, kStale, what);
  if (current) return true;
  const std::string name = NameOf(queue, lease.task_id());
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
    Task& task = tasks_[NameOf(command.queue(), lease.task_id())];
    SetState(&task, Task::State::kEnded);
    task.known_until_us = now_.cluster_time_us + queues_.at(task.queue).dedup_window_us;
    task.acked_token = task.token;
    task.acked_by = lease.worker_id();
    --open_tasks_;
    ++acks_;
  }
}

void QueueOracle::OnComplete(const storage::v1::CompleteCommand& command, const storage::v1::CompleteOutcome& outcome) {
  constexpr char kAllOrNothing[] = "a task ends with its follow-up tasks, or not at all";
  const storage::v1::Lease& lease = command.ack().leases(0);
  const bool current = FindLeased(command.ack().queue(), lease) != nullptr;
  if (outcome.refused()) {
    Require(current, kAllOrNothing, "the lease of task ", lease.task_id(), " is over");
    const storage::v1::EnqueueCommand& next = command.follow_ups(outcome.added_size() - 1);
    NoteRefusal(next.tasks(0).task_id(), MarkerIn(next), next.queue());
    return;
  }
  Require(outcome.added_size() == (current ? command.follow_ups_size() : 0), kAllOrNothing, "task ", lease.task_id(),
          " adds ", outcome.added_size(), " tasks");
  storage::v1::LeaseUpdateOutcome acked;
  acked.add_updates()->set_status(outcome.status());
  OnAck(command.ack(), acked);
  for (int i = 0; i < outcome.added_size(); ++i) OnEnqueue(command.follow_ups(i), outcome.added(i));
}

void QueueOracle::OnNack(const storage::v1::NackCommand& command, const storage::v1::LeaseUpdateOutcome& outcome) {
  for (int i = 0; i < command.leases_size(); ++i) {
    if (!CheckUpdate(Update::kNack, command.queue(), command.leases(i), outcome, i)) continue;
    Task& task = tasks_[NameOf(command.queue(), command.leases(i).task_id())];
    EndAttempt(&task, now_.cluster_time_us + command.delay_us(), command.reject());
    task.nacked.insert(task.token);
  }
}

void QueueOracle::OnExtend(const storage::v1::ExtendCommand& command, const storage::v1::LeaseUpdateOutcome& outcome) {
  const Ticket marker = MarkerIn(command);
  for (int i = 0; i < command.leases_size(); ++i) {
    if (!CheckUpdate(Update::kExtend, command.queue(), command.leases(i), outcome, i)) continue;
    Task& task = tasks_[NameOf(command.queue(), command.leases(i).task_id())];
    if (std::find(task.extended.begin(), task.extended.end(), marker) == task.extended.end()) {
      task.deadline_us = now_.cluster_time_us + command.lease_duration_us();
      queue::KeepNewest(marker, queue::kExtensionsKeptMax, &task.extended);
    }
    Require(outcome.updates(i).deadline_us() == task.deadline_us, kDisjoint, "an extension reports the wrong deadline");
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
    const auto known = tasks_.find(NameOf(command.queue(), lease.task_id()));
    const bool repeat = known != tasks_.end() && known->second.released.contains(lease.token());
    Require(!repeat || status == storage::v1::LEASE_STATUS_ALREADY_DONE, kTruth, "the repeated release of task ",
            lease.task_id(), " gets status ", status);
    if (!current) continue;
    if (command.by_holder() && apply_version_ >= queue::kApplyVersionOfKeptReleases) task->released.insert(task->token);
    SetState(task, Task::State::kReady);
    task->ready_from_us = 0;
    --task->attempt;
    ExpireIfLate(task);
  }
}

void QueueOracle::OnRedrive(const storage::v1::RedriveCommand& command, const storage::v1::RedriveOutcome& outcome) {
  const auto found = queues_.find(command.queue());
  Require(outcome.queue_unknown() == (found == queues_.end()), kDead,
          "a redrive is wrong about whether its queue exists");
  if (found == queues_.end()) return;
  Queue& queue = found->second;
  if (IsRepeat(&queue.outcomes, command.request_id(), outcome.SerializeAsString())) return;
  uint64_t redriven = 0, not_dead = 0, not_found = 0;
  uint64_t fading = 0;  // the nodes may still remember these
  if (command.task_ids().empty()) {
    for (; redriven < command.max_tasks() && !queue.dead.empty(); ++redriven) Revive(queue.dead.begin()->second);
  }
  for (const std::string& id : command.task_ids()) {
    const auto task = tasks_.find(id);
    if (task == tasks_.end() || task->second.queue != command.queue()) {
      ++not_found;
      if (fading_.contains(id)) ++fading;
    } else if (task->second.state != Task::State::kDead) {
      ++not_dead;
    } else {
      const int64_t delay_us = static_cast<int64_t>(redriven++) * command.interval_us();
      Revive(&task->second, delay_us == 0 ? 0 : now_.cluster_time_us + delay_us);
    }
  }
  const uint64_t remembered = outcome.not_dead() - not_dead;
  Require(outcome.redriven() == redriven && remembered <= fading && outcome.not_found() + remembered == not_found &&
              outcome.dead() == queue.dead.size(),
          kDead, "a redrive says '", outcome.ShortDebugString(), "' instead of ", redriven, ", ", not_dead, ", ",
          not_found, ", ", queue.dead.size());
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

void QueueOracle::CheckNothingDone(const Call& call) const {
  if (outcomes_.contains(call.marker)) {
    throw Violation("checker 9 a call that certainly failed had no effect",
                    absl::StrCat(Describe(call), " certainly failed, but entry ",
                                 outcomes_.at(call.marker).front().index, " has its command"));
  }
}

}  // namespace fila::sim
