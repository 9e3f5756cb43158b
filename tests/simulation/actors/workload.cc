#include "tests/simulation/actors/workload.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/queue/machine/task_machine.h"
#include "server/schedules/ticks.h"
#include "tests/simulation/base/group_changes.h"

namespace fila::sim {
namespace {

const char* const kQueues[] = {"default", "mail"};
constexpr size_t kOldLeasesMax = 16;

std::string WorkerOf(int client) { return absl::StrCat("w", client); }

Wish NextPart(Wish wish, const storage::v1::RedriveOutcome& outcome) {
  storage::v1::RedriveCommand* redrive = wish.command.mutable_redrive();
  redrive->set_part(redrive->part() + 1);
  redrive->set_redriven_before(redrive->redriven_before() + static_cast<uint32_t>(outcome.redriven()));
  wish.tasks.erase(wish.tasks.begin(), wish.tasks.end() - outcome.left());
  return wish;
}

// On a slow disk, a call can wait for several entries, each behind a sync of the metadata.
Micros DrainDeadline(const Profile& profile) { return std::max(400 * kMillisecond, 6 * profile.disk.sync.high); }

// Enough for an attempt while the queues are drained. In classic mode, its ack can wait for every node's sync.
Micros TimeLimitMin(const Profile& profile) {
  return std::max(100 * kMillisecond, static_cast<Micros>(profile.nodes) * profile.disk.sync.high);
}

}  // namespace

Workload::Workload(World* world, Clients* clients)
    : world_(world), clients_(clients), users_(world->profile().clients.clients) {
  clients->set_listener(this);
}

void Workload::Start() {
  for (size_t i = 0; i < users_.size(); ++i) ThinkThenAct(static_cast<int>(i));
}

void Workload::ThinkThenAct(int client) {
  const Micros delay = draining_ ? random().Between(0, 5 * kMillisecond) : profile().think.Draw(&random());
  world_->scheduler().After(delay, [this, client] { Act(client); });
}

void Workload::Act(int client) {
  if (draining_ && world_->oracle().IsDrained()) {
    ThinkThenAct(client);
    return;
  }
  Wish wish = draining_ ? ChooseDrain(client) : Choose(client);
  wish.node = ChooseNode();
  user(client).last = wish;
  const Ticket ticket = clients_->Make(client, wish);
  if (ticket == 0) {
    ThinkThenAct(client);  // the node is down
    return;
  }
  if (!draining_ && random().Chance(profile().cancel)) {
    const Micros patience = random().Between(0, wish.deadline);
    world_->scheduler().After(patience, [this, ticket] { clients_->Cancel(ticket); });
  }
}

std::string Workload::AnyQueue() { return kQueues[random().Below(2)]; }

NodeId Workload::ChooseNode() {
  if (only_node_ != kNoNode) return only_node_;
  if (profile().prefer_leader && random().Chance(0.7)) {
    if (const Node* leader = world_->Leader(); leader != nullptr) return leader->id();
  }
  return world_->AnyNode();
}

Wish Workload::Choose(int client) {
  User& me = user(client);
  if (!me.lost.empty() && random().Chance(0.6)) {
    Wish again = std::move(me.lost.back());
    me.lost.pop_back();
    return again;
  }
  Wish wish;
  if (random().Chance(profile().read)) {
    wish.kind = CallKind::kRead;
  } else if (random().Chance(profile().redrive)) {
    wish = random().Chance(profile().operate * 2) ? ChooseMove(client) : ChooseRedrive(client);
  } else if (random().Chance(profile().sets)) {
    wish = ChooseSetChange(client);
  } else if (random().Chance(profile().group_limits)) {
    wish = ChooseGroupLimit();
  } else if (random().Chance(profile().controls)) {
    wish = ChooseControl(client);
  } else if (random().Chance(profile().operate)) {
    wish = ChooseOperation(client);
  } else if (!me.held.empty() && random().Chance(0.7)) {
    const bool is_long = profile().long_steps > 0 && random().Chance(profile().long_steps);
    wish = is_long ? ChooseLongStep(client) : ChooseUpdate(client);
  } else if (!me.old.empty() && random().Chance(profile().stale)) {
    wish.kind = CallKind::kAck;
    const Held& old = random().Pick(me.old);
    wish.queue = old.queue;
    wish.tasks.push_back({old.task_id, "", old.token});
    if (random().Chance(profile().by_worker)) AckByWorker(client, &wish);
  } else if (random().Chance(profile().enqueue)) {
    const bool has_several = world_->oracle().apply_version() >= queue::kApplyVersionOfSeveralQueues;
    wish = has_several && !profile().temporary && Controls(0.15) ? ChooseSeveral(client) : ChooseEnqueue(client);
  } else {
    wish = ChooseDequeue(client);
  }
  wish.deadline = profile().deadline.Draw(&random());
  return wish;
}

void Workload::AddTask(int client, Wish* wish) {
  if (!known_tasks_.empty() && random().Chance(profile().repeat)) {
    const KnownTask& known = random().Pick(known_tasks_);
    if (known.queue != wish->queue) return;
    wish->tasks.push_back(known.task);
    if (random().Chance(profile().conflict / std::max(profile().repeat, 0.001))) wish->tasks.back().payload += "'";
    return;
  }
  const std::string id = absl::StrCat("t", client, "-", ++user(client).made);
  wish->tasks.push_back({id, absl::StrCat("for ", id), 0});
  MaybeAddKey(&wish->tasks.back());
  if (large_tasks_ < profile().large_tasks && random().Chance(0.2)) {
    ++large_tasks_;
    wish->tasks.back().payload.resize(queue::kLeaseBytesMax);  // stands for as many as one dequeue can get
  }
  known_tasks_.push_back({wish->queue, wish->tasks.back()});
}

Wish Workload::ChooseEnqueue(int client) {
  Wish wish;
  wish.kind = CallKind::kEnqueue;
  wish.temporary = profile().temporary && random().Chance(0.08);
  wish.queue = profile().temporary ? kQueues[wish.temporary ? 1 : 0] : AnyQueue();
  const uint64_t tasks = random().Chance(0.7) ? 1 : random().Below(4) + 2;
  while (wish.tasks.size() < tasks) AddTask(client, &wish);
  // Without a request id, a call is known by its marker, so these keep clear of those.
  const bool has_request = ++enqueues_ % 4 != 0 && world_->oracle().apply_version() >= queue::kApplyVersionOfReusedIds;
  if (has_request) wish.request = uint32_t{1} << 31 | enqueues_;
  wish.set = ChooseSetToJoin();
  wish.atomic = random().Chance(0.2);
  wish.max_attempts = profile().max_attempts;
  if (random().Chance(profile().delayed)) wish.delay = random().Between(kMillisecond, 200 * kMillisecond);
  AddControls(&wish);
  if (!random().Chance(profile().ordered)) return wish;
  if (random().Chance(0.6)) wish.priority = static_cast<uint32_t>(random().Below(3)) * 4;
  if (random().Chance(0.6)) wish.group = std::string(1, random().Chance(0.5) ? 'g' : 'h');
  if (random().Chance(0.2)) wish.ttl = random().Between(20 * kMillisecond, 500 * kMillisecond);
  if (wish.temporary && wish.ttl > 0) wish.removes = Call::Removes::kAll;  // the queue drops expired tasks
  const Micros limit_min = TimeLimitMin(world_->profile());
  if (random().Chance(0.3)) wish.time_limit = random().Between(limit_min, 3 * limit_min);
  return wish;
}

// Adds tasks to both queues with one command.
Wish Workload::ChooseSeveral(int client) {
  Wish wish{.kind = CallKind::kOperate, .queue = kQueues[0]};
  wish.removes = Call::Removes::kNamed;  // then the history knows the tasks that have a payload
  storage::v1::EnqueueSeveralCommand* several = wish.command.mutable_enqueue_several();
  several->set_atomic(random().Chance(0.6));
  for (uint64_t left = random().Below(3) + 2; left > 0; --left) {
    const std::string id = absl::StrCat("v", client, "-", ++user(client).made);
    wish.tasks.push_back({id, absl::StrCat("for ", id), 0});
    storage::v1::EnqueueCommand* part = several->add_parts();
    part->set_queue(AnyQueue());
    part->set_dedup_window_us(profile().dedup_window);
    part->set_max_attempts(profile().max_attempts);
    part->add_tasks()->set_task_id(id);
    part->mutable_tasks(0)->set_payload(wish.tasks.back().payload);
    if (Controls(0.5)) part->mutable_tasks(0)->set_group(DrawGroup(&random()));
  }
  return wish;
}

Wish Workload::ChooseDequeue(int client) {
  User& me = user(client);
  // A client that got no answer may repeat its request, usually at another node.
  if (me.unanswered && random().Chance(0.5)) return *me.unanswered;
  Wish wish;
  wish.kind = CallKind::kDequeue;
  wish.queue = AnyQueue();
  wish.max_tasks = static_cast<uint32_t>(random().Below(5) + 1);
  wish.wait = random().Chance(0.3) ? 0 : random().Between(0, 150 * kMillisecond);
  wish.lease = profile().lease.Draw(&random());
  wish.worker_id = WorkerOf(client);
  if (random().Chance(0.6)) wish.request_id = absl::StrCat("r", ++me.made);
  return wish;
}

// As a legacy client does, which knows no tokens.
void Workload::AckByWorker(int client, Wish* wish) {
  wish->tasks.front().token = 0;
  wish->worker_id = WorkerOf(client);
}

Wish Workload::ChooseUpdate(int client) {
  User& me = user(client);
  const size_t at = random().Below(me.held.size());
  const Held lease = me.held[at];
  Wish wish;
  wish.queue = lease.queue;
  wish.tasks.push_back({lease.task_id, "", lease.token});
  const uint64_t what = random().Below(100);
  wish.kind = what < 65 ? CallKind::kAck : what < 85 ? CallKind::kNack : CallKind::kExtend;
  wish.not_begun = wish.kind == CallKind::kNack && what < 70;
  MaybeSnooze(&wish);
  wish.lease = profile().lease.Draw(&random());
  if (wish.kind == CallKind::kAck && random().Chance(profile().by_worker)) AckByWorker(client, &wish);
  if (random().Chance(0.4)) wish.delay = random().Between(0, 100 * kMillisecond);
  if (wish.kind == CallKind::kExtend) return wish;
  me.held.erase(me.held.begin() + static_cast<ptrdiff_t>(at));
  me.old.push_back(lease);
  if (me.old.size() > kOldLeasesMax) me.old.erase(me.old.begin());
  const double completes = lease.set.empty() ? profile().operate : 0.25;
  return wish.kind == CallKind::kAck && random().Chance(completes) ? Complete(client, lease) : wish;
}

// Ends a task and adds the next ones.
Wish Workload::Complete(int client, const Held& lease) {
  Wish wish;
  wish.kind = CallKind::kOperate;
  wish.queue = lease.queue;
  wish.removes = Call::Removes::kNamed;
  wish.tasks.push_back({lease.task_id, "", lease.token});
  storage::v1::CompleteCommand* complete = wish.command.mutable_complete();
  complete->mutable_ack()->set_queue(lease.queue);
  storage::v1::Lease* acked = complete->mutable_ack()->add_leases();
  acked->set_task_id(lease.task_id);
  acked->set_token(lease.token);
  for (uint64_t left = random().Below(3) + 1; left > 0; --left) {
    const std::string id = absl::StrCat("f", client, "-", ++user(client).made);
    wish.tasks.push_back({id, absl::StrCat("after ", lease.task_id), 0});
    storage::v1::EnqueueCommand* next = complete->add_follow_ups();
    next->set_queue(AnyQueue());
    next->set_dedup_window_us(profile().dedup_window);
    next->set_max_attempts(profile().max_attempts);
    next->add_tasks()->set_task_id(id);
    next->mutable_tasks(0)->set_payload(wish.tasks.back().payload);
    next->mutable_tasks(0)->set_set(lease.set.empty() ? ChooseSetToJoin() : lease.set);
    if (Controls(0.5)) next->mutable_tasks(0)->set_group(DrawGroup(&random()));
    MaybeShareKey(next->mutable_tasks(0));
  }
  return wish;
}

// Redrives a few of the oldest dead letters, or random tasks in any state.
Wish Workload::ChooseRedrive(int client) {
  Wish wish;
  wish.kind = CallKind::kRedrive;
  wish.queue = AnyQueue();
  wish.max_tasks = static_cast<uint32_t>(random().Below(4) + 1);
  if (random().Chance(0.6)) wish.request_id = absl::StrCat(WorkerOf(client), "-", ++user(client).made);
  if (known_tasks_.empty() || random().Chance(0.5)) return wish;
  for (uint64_t left = random().Below(4) + 1; left > 0; --left) {
    wish.tasks.push_back({random().Pick(known_tasks_).task.task_id, "", 0});
  }
  if (random().Chance(0.3)) wish.delay = random().Between(kMillisecond, 50 * kMillisecond);
  return wish;
}

// Redrives dead letters, and a few tasks in any state, to the other queue.
Wish Workload::ChooseMove(int client) {
  Wish wish = ChooseRedrive(client);
  for (const std::string& id : world_->oracle().DeadLetters(wish.queue)) {
    if (random().Chance(0.6)) wish.tasks.push_back({id, "", 0});
  }
  if (wish.tasks.empty()) return wish;
  if (!wish.request_id.empty()) wish.command.mutable_redrive()->set_max_bytes(random().Below(20));
  storage::v1::EnqueueCommand* to = wish.command.mutable_redrive()->mutable_to();
  to->set_queue(kQueues[wish.queue == kQueues[0] ? 1 : 0]);
  to->set_dedup_window_us(profile().dedup_window);
  to->set_max_attempts(profile().max_attempts);
  return wish;
}

Wish Workload::ChooseGroupLimit() {
  Wish wish;
  wish.kind = CallKind::kOperate;
  wish.queue = AnyQueue();
  storage::v1::ConfigureQueueCommand* configure = wish.command.mutable_configure_queue();
  configure->set_queue(wish.queue);
  configure->mutable_settings()->set_max_leased_per_group(static_cast<uint32_t>(random().Below(4)));
  return wish;
}

namespace {

Wish Pause(const std::string& queue, bool deliveries, bool enqueues) {
  Wish wish;
  wish.kind = CallKind::kOperate;
  wish.queue = queue;
  storage::v1::ConfigureQueueCommand* configure = wish.command.mutable_configure_queue();
  configure->set_queue(queue);
  configure->mutable_settings()->set_deliveries_paused(deliveries);
  configure->mutable_settings()->set_enqueues_paused(enqueues);
  return wish;
}

// Lets the queue keep its ended tasks: for a moment or not at all, and often only a few. `choice` is any number.
Wish WithHistory(uint64_t choice, Wish change) {
  storage::v1::QueueSettings* settings = change.command.mutable_configure_queue()->mutable_settings();
  settings->set_keep_done_us(static_cast<int64_t>(choice % 5) * 200 * kMillisecond);
  settings->set_keep_done_bytes(choice % 3 * 500);
  return change;
}

Wish LetFlow(const std::string& queue) {
  Wish wish = Pause(queue, false, false);
  storage::v1::QueueSettings* settings = wish.command.mutable_configure_queue()->mutable_settings();
  settings->set_max_tasks(0);
  settings->set_max_bytes(0);
  settings->set_max_leased(0);
  settings->set_deliveries_per_1000s(0);
  settings->set_burst(0);
  return wish;
}

void DrawLimit(Random* random, storage::v1::QueueSettings* settings) {
  switch (random->Below(4)) {
    case 0:
      return settings->set_max_tasks(random->Below(12));
    case 1:
      return settings->set_max_bytes(random->Below(120));
    case 2:
      return settings->set_max_leased(static_cast<uint32_t>(random->Below(4)));
    default:
      settings->set_deliveries_per_1000s(static_cast<uint32_t>(random->Below(4)) * 33'333);
      return settings->set_burst(static_cast<uint32_t>(random->Below(4)) + 1);
  }
}

}  // namespace

Wish Workload::ChooseSchedule(int client) {
  Wish wish;
  wish.kind = CallKind::kOperate;
  storage::v1::ChangeScheduleCommand* change = wish.command.mutable_change_schedule();
  change->set_name(random().Chance(0.5) ? "s1" : "s2");
  change->set_request_id(absl::StrCat("schedule", client, "-", ++user(client).made));
  const absl::Time now = world_->node(world_->AnyNode()).SteadyWall();
  const auto known = world_->oracle().schedules().find(change->name());
  const uint64_t what = random().Below(10);
  if (what < 2) {
    change->set_pause(true);
  } else if (what < 3) {
    change->set_remove(true);
  } else if (what < 5 && known != world_->oracle().schedules().end()) {
    change->set_resume(true);
    change->set_next_us(absl::ToUnixMicros(*schedules::NextTick(known->second.definition, now)));
  } else {
    storage::v1::Schedule* schedule = change->mutable_create();
    schedule->set_every_us(random().Between(2, 12) * 25 * kMillisecond);
    schedule->set_start_us(absl::ToUnixMicros(now));
    schedule->set_missed(static_cast<storage::v1::MissedTicks>(random().Below(3) + 1));
    schedule->set_skip_overlap(random().Chance(0.5));
    schedule->set_late_us(random().Between(20 * kMillisecond, kSecond));
    schedule->mutable_enqueue()->set_queue(AnyQueue());
    schedule->mutable_enqueue()->set_dedup_window_us(profile().dedup_window);
    schedule->mutable_enqueue()->set_call(7);
    schedule->mutable_enqueue()->set_max_attempts(profile().max_attempts);
    schedule->mutable_enqueue()->add_tasks()->set_payload("tick");
    MaybeShareKey(schedule->mutable_enqueue()->mutable_tasks(0));
    change->set_next_us(absl::ToUnixMicros(*schedules::NextTick(*schedule, now)));
    if (random().Chance(0.5)) change->set_replaces(AnyQueue());
  }
  return wish;
}

Wish Workload::ChooseOperation(int client) {
  if (random().Chance(0.2)) return ChooseSchedule(client);
  const std::string queue = AnyQueue();
  const uint64_t what = random().Below(100);
  if (what < 25) return WithHistory(what, Pause(queue, random().Chance(0.3), random().Chance(0.2)));
  Wish wish;
  wish.kind = CallKind::kOperate;
  wish.queue = queue;
  if (what < 28) {
    wish.removes = Call::Removes::kAll;  // any task may be dropped
    wish.command.mutable_configure_queue()->set_queue(queue);
    wish.command.mutable_configure_queue()->mutable_settings()->set_drop_expired(random().Chance(0.7));
  } else if (what < 40) {
    wish.command.mutable_configure_queue()->set_queue(queue);
    DrawLimit(&random(), wish.command.mutable_configure_queue()->mutable_settings());
  } else if (what < 50) {
    wish.command.mutable_configure_queue()->set_queue(queue);
    wish.command.mutable_configure_queue()->mutable_settings()->set_max_attempts(
        static_cast<uint32_t>(random().Below(5)));
    if (random().Chance(0.5)) {
      wish.command.mutable_configure_queue()->mutable_settings()->set_ordered_groups(random().Chance(0.7));
    } else {
      wish.command.mutable_configure_queue()->mutable_settings()->set_time_limit_us(random().Between(0, 2) *
                                                                                    TimeLimitMin(world_->profile()));
    }
  } else if (what < 58) {
    wish.removes = Call::Removes::kAll;
    wish.command.mutable_purge_queue()->set_queue(queue);
    wish.command.mutable_purge_queue()->set_request_id(absl::StrCat("purge", client, "-", ++user(client).made));
    wish.command.mutable_purge_queue()->set_number(world_->oracle().NumberOf(queue));
  } else if (what < 66 && profile().dedup_window < kDedupWindowMax) {
    wish.removes = Call::Removes::kAllAndTheirIds;
    wish.command.mutable_delete_queue()->set_queue(queue);
    wish.command.mutable_delete_queue()->set_number(world_->oracle().NumberOf(queue));
    wish.command.mutable_delete_queue()->set_force(random().Chance(0.5));
  } else if (what < 85) {
    wish.removes = Call::Removes::kNamed;
    wish.command.mutable_cancel()->set_queue(queue);
    if (random().Chance(0.3)) wish.command.mutable_cancel()->add_states(storage::v1::TASK_STATE_LEASED);
  } else {
    wish.command.mutable_run()->set_queue(queue);
  }
  if (!wish.command.has_cancel() && !wish.command.has_run()) return wish;
  for (uint64_t left = random().Below(4) + 1; left > 0 && !known_tasks_.empty(); --left) {
    wish.tasks.push_back({random().Pick(known_tasks_).task.task_id, "", 0});
    const storage::v1::SeenTask seen = world_->oracle().See(queue, wish.tasks.back().task_id);
    *(wish.command.has_run() ? wish.command.mutable_run()->add_tasks() : wish.command.mutable_cancel()->add_tasks()) =
        seen;
  }
  return wish;
}

std::optional<Wish> Workload::EndSchedule(int client) {
  if (world_->oracle().schedules().empty()) return std::nullopt;
  const auto& [name, schedule] = *world_->oracle().schedules().begin();
  const uint64_t before = ticks_before_.emplace(schedule.number, schedule.ticks).first->second;
  if (!schedule.paused && schedule.ticks == before) return std::nullopt;
  Wish wish;
  wish.kind = CallKind::kOperate;
  storage::v1::ChangeScheduleCommand* change = wish.command.mutable_change_schedule();
  change->set_name(name);
  change->set_request_id(absl::StrCat("schedule", client, "-", ++user(client).made));
  change->set_remove(true);
  return wish;
}

Wish Workload::ChooseDrain(int client) {
  User& me = user(client);
  if (random().Chance(0.3)) {
    std::optional<Wish> end = EndSchedule(client);
    if (!end) end = CloseASet();
    if (end) {
      end->deadline = DrainDeadline(world_->profile());
      return *end;
    }
  }
  Wish wish;
  wish.deadline = DrainDeadline(world_->profile());
  if (!me.held.empty()) {
    wish.kind = CallKind::kAck;
    wish.queue = me.held.front().queue;
    std::erase_if(me.held, [&](const Held& lease) {
      if (lease.queue != wish.queue) return false;
      wish.tasks.push_back({lease.task_id, "", lease.token});
      return true;
    });
    return wish;
  }
  wish.queue = AnyQueue();
  if (world_->oracle().IsHeldUp(wish.queue)) {
    wish = LetFlow(wish.queue);
    wish.deadline = DrainDeadline(world_->profile());
    return wish;
  }
  std::optional<Wish> reset = FreeAGroup(client, wish.queue);
  if (!reset) reset = EndALongRetry(wish.queue);
  if (reset) {
    reset->deadline = DrainDeadline(world_->profile());
    return *reset;
  }
  wish.max_tasks = 100;
  if (world_->oracle().dead_tasks() > 0 && random().Chance(0.3)) {
    wish.kind = CallKind::kRedrive;
    return wish;
  }
  wish.kind = CallKind::kDequeue;
  wish.wait = 20 * kMillisecond;
  wish.lease = 2 * DrainDeadline(world_->profile());
  wish.worker_id = WorkerOf(client);
  return wish;
}

void Workload::OnEnded(const Call& call) {
  if (call.client == kOperator) return;
  User& me = user(call.client);
  Learn(&me, call);
  if (call.ending == Ending::kUnknown && !draining_) me.lost.push_back(me.last);
  ThinkThenAct(call.client);
}

void Workload::Learn(User* me, const Call& call) {
  if (call.result.redrive().left() > 0) me->lost.push_back(NextPart(me->last, call.result.redrive()));
  if (call.kind != CallKind::kDequeue) return;
  me->unanswered.reset();
  if (call.ending != Ending::kDone && !call.request_id.empty()) me->unanswered = me->last;
  if (call.ending != Ending::kDone) return;
  for (const storage::v1::LeasedTaskOutcome& task : call.result.lease().tasks()) {
    const Held lease{call.queue, task.task_id(), task.token(), task.set(), task.checkpoint()};
    if (!draining_ && random().Chance(profile().keep)) {
      me->old.push_back(lease);
    } else {
      me->held.push_back(lease);
    }
  }
}

}  // namespace fila::sim
