// A small model of the queues, computed from the committed log and independent of server/queue. It checks the result of
// every applied command, and every answer that a client gets.
#ifndef FILA_TESTS_SIMULATION_ORACLE_QUEUE_ORACLE_H_
#define FILA_TESTS_SIMULATION_ORACLE_QUEUE_ORACLE_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fila/storage/v1/command.pb.h"
#include "fila/storage/v1/task.pb.h"
#include "server/common/consensus/log_entry.h"
#include "server/queue/apply_version.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/table.h"
#include "server/queue/rules/lease_index.h"
#include "tests/simulation/base/violation.h"
#include "tests/simulation/checks/history.h"
#include "tests/simulation/oracle/group_model.h"
#include "tests/simulation/oracle/lease_event.h"
#include "tests/simulation/oracle/replay.h"

namespace fila::sim {

// An unknown field, which protobuf preserves: the call that a command came from.
inline constexpr int kMarkerField = 1000;
void Mark(Ticket marker, google::protobuf::Message* message);
// The part of a command that says what to do.
google::protobuf::Message* BodyOf(storage::v1::Command* command);
// 0 if it has none.
Ticket MarkerOf(const storage::v1::Command& command);

// Gets each committed entry once, in order. Throws Violation.
class QueueOracle {
 public:
  // `results` are those of the first node that applied the entry.
  void Committed(const Entry& entry, const std::vector<storage::v1::CommandResult>& results);
  void set_lease_watcher(LeaseWatcher watcher) { lease_watcher_ = std::move(watcher); }
  // How much of the cluster time until then a catch-up has skipped.
  int64_t SkippedUntil(int64_t time_us) const { return time_us >= catch_up_.to_us ? catch_up_.by_us : 0; }

  // Checks how many waiting, leased and dead tasks each queue has, and what sets, schedules and leases show. `table` is
  // the task state after the newest entry.
  void CheckCounts(const queue::Table& table) const;
  // The same for the failed tasks of groups, and for the groups and the demand of each queue that has restricted one.
  void CheckGroups(const queue::Table& table, const queue::LeaseIndex& lease_index) const;
  // Checks that a leader with these hints, from after the newest entry, serves a waiting dequeue when a group opens.
  void CheckHints(const queue::Hints& hints) const;
  // From which cluster time any worker can get one of the queue's ready tasks. GroupModel::kEndless if that needs a
  // command, or if the queue has suspects or limits of its own.
  int64_t DeliverableFromUs(const std::string& queue) const;
  // Null if there is no such queue.
  const GroupModel* GroupsOf(const std::string& queue) const;

  // Checks that the answer to `call` is the result of its committed command. Returns the command's index, or 0 for a
  // dequeue that got no task.
  LogIndex CheckAnswer(const Call& call) const;
  // The tokens of the live leases that the dequeue's request has got.
  std::set<uint64_t> LeasesOf(const Call& call) const;
  // Only holds where no call is sent twice.
  void CheckNotPutOff(const Call& call) const;
  // 9: a call that certainly failed is not in the log.
  void CheckNothingDone(const Call& call) const;

  // What was committed so far belongs to an old cluster. The new one gets it in so many parts.
  void ExpectRestore(uint64_t parts);
  uint64_t parts_restored() const { return parts_restored_; }

  LogIndex last_index() const { return last_index_; }
  uint32_t apply_version() const { return apply_version_; }
  // Tasks that were enqueued but not acknowledged, including dead letters.
  uint64_t open_tasks() const { return open_tasks_; }
  // No task is open, and no schedule or set will add one.
  bool IsDrained() const {
    return open_tasks_ == 0 && schedules_.empty() &&
           std::ranges::all_of(sets_, [](const auto& known) { return known.second.finished; });
  }
  std::vector<std::string> DeadLetters(const std::string& queue) const;
  uint64_t sets_finished() const { return sets_finished_; }
  uint64_t queues_gone() const { return queues_gone_; }
  uint64_t dead_tasks() const;
  uint64_t deaths() const { return deaths_; }
  uint64_t tasks_enqueued() const { return tasks_enqueued_; }
  uint64_t leases() const { return leases_; }
  uint64_t acks() const { return acks_; }
  // What an operator sees. The place and time of a task are 0 if there is none.
  storage::v1::SeenTask See(const std::string& queue, const std::string& task_id) const;
  // A task that is not due for several seconds; empty if there is none.
  std::string LongDelayed(const std::string& queue) const;
  uint32_t NumberOf(const std::string& queue) const;
  struct Schedule {
    uint64_t number = 0;
    storage::v1::Schedule definition;
    bool paused = false;
    int64_t next_us = 0;
    int64_t last_us = 0;  // the newest tick that added a task
    uint64_t ticks = 0;   // that added a task
    uint64_t skipped = 0;
    std::string last_task_id = {};       // with skip_overlap
    std::vector<std::string> runs = {};  // the same: tasks from RunSchedule
    uint64_t keyed_place = 0;            // the same: of the newest one that had a key
    std::string key = {};
  };
  const std::map<std::string, Schedule>& schedules() const { return schedules_; }
  struct Membership {
    std::string set;  // empty: none
    uint64_t number = 0;
  };
  // A member, in a set that lists them.
  struct Listed {
    storage::v1::MemberState state = storage::v1::MEMBER_STATE_PENDING;
    std::string queue;
    uint32_t queue_number = 0;  // 0: the follow-up task of an unfinished set
    std::string id;
    bool withdrawn = false;
    bool purged = false;    // it counts as cancelled a little later
    bool outlived = false;  // a new member has not replaced it, but a newer one with its id
    std::string inner_set = {};
    mutable uint64_t number = 0;  // as the nodes have shown it; 0 until then
  };
  struct Set {
    uint64_t number = 0;
    storage::v1::SetDefinition definition;
    bool closed = false;
    bool finished = false;
    uint64_t members = 0;  // that have not ended
    uint64_t purged = 0;   // these count as failed a little later
    uint64_t done = 0;
    uint64_t failed = 0;
    int64_t forget_us = 0;   // 0: never
    Membership parent = {};  // until its follow-up task takes that over
    Membership opened_in = {};
    bool holds_parent = false;
    bool lists_members = false;
    std::map<uint64_t, Listed> listed = {};  // by Task::identity
    uint64_t identity = 0;                   // of its follow-up task
    bool require_success = false;
    bool lingers = false;      // its follow-up task was purged, so it may be forgotten a little later
    int64_t name_free_us = 0;  // 0: never
  };
  const std::map<std::string, Set>& sets() const { return sets_; }
  // Whether settings of the queue stand in the way of its tasks.
  bool IsHeldUp(const std::string& queue) const;

 private:
  struct Task {
    enum class State : uint8_t { kReady, kLeased, kEnded, kDead } state = State::kReady;
    std::string id;
    std::string queue;
    uint64_t place = 0;  // in the order of all enqueues
    std::string payload;
    google::protobuf::RepeatedPtrField<storage::v1::Header> headers;
    uint64_t bytes = 0;  // of both
    Membership member;   // until it ends or dies
    Membership died_in;
    bool died_in_noted = false;  // by the nodes, even if the set does not count redriven members
    uint64_t identity = 0;       // rises in the order in which tasks first join a set that lists them; 0: it never has
    Membership listed_in;        // the one of those sets that added it
    bool wanted_alone = false;
    std::string replace_key;
    bool replaceable = false;
    std::string replaced_by;
    uint64_t outran_from = 0;  // the first place of the older tasks; 0 unless it is its key's newest delivered task
    std::string outrun_by;     // leased
    int64_t max_delay_us = 0;  // of its series
    int64_t enqueued_us = 0;
    int64_t ttl_from_us = 0;  // for its queue's ttl
    bool has_own_ttl = false;
    uint32_t snoozes = 0;
    uint32_t snoozes_forgiven = 0;
    bool was_released = false;    // that ended its newest lease, and it returns to where it was
    uint64_t rotating_since = 0;  // 0: it keeps its place
    bool passed = false;          // the last delivery of its lane came from the other side
    std::string progress;         // of the newest lease, as text
    std::string checkpoint;
    bool advanced = false;        // its live lease has saved a new checkpoint
    bool resumes = false;         // it waits to go on from there, or was leased to do so
    int quick_returns = 0;        // in a row
    bool blocks_key = false;      // its newest lease began under a version that keeps a key's tasks apart
    bool snoozing = false;        // it has waited since a snooze
    bool brought_back = false;    // has a key, and took the id of a cancelled task; replaced: so did its successor
    bool displaced = false;       // replaced by a task that was brought back
    bool held = false;            // until `ready_from_us`, or until the lease of another task with its key ends
    bool takes_late_ack = false;  // its newest lease has expired or was nacked
    bool expired = false;         // it has expired
    bool no_retry = false;        // the task dies if that lease expires, and its ack counts beyond the time limit
    bool snoozed = false;         // the nack was a snooze
    uint32_t request = 0;         // of `call`
    Ticket call = 0;              // that added it
    int position = 0;             // in that call
    LogIndex index = 0;           // its receipt
    Epoch epoch;
    int64_t ready_from_us = 0;
    bool slowly_redriven = false;  // so it holds up no ordered group until then
    uint32_t priority = 0;
    std::string group;
    int64_t expires_us = 0;    // then it is too late to deliver it; 0: never
    uint64_t token = 0;        // of the newest lease
    uint64_t delivery = 0;     // how often repeats of its request got the newest lease again
    uint64_t undelivered = 0;  // bit n: delivery n reached no client
    uint32_t attempt = 0;
    uint32_t attempts_forgiven = 0;  // attempts before the last redrive, which don't count towards the limit
    int64_t deadline_us = 0;
    int64_t leased_us = 0;
    int64_t time_limit_us = 0;   // its own
    bool at_time_limit = false;  // the deadline is the end of the time limit
    bool timed_out = false;      // the newest attempt that ended in silence did
    bool suspect = false;        // it may have killed its worker
    bool alone = false;          // its worker must have no other task
    std::string worker_id;
    std::string request_id;
    std::vector<Ticket> extended;  // the newest calls that extended the newest lease
    std::set<uint64_t> nacked;     // tokens of the leases that ended with a nack
    std::set<uint64_t> released;   // tokens of the leases that their workers released
    int64_t known_until_us = 0;    // ended: when the dedup window ends
    bool purged = false;
    uint64_t acked_token = 0;
    std::string acked_by;  // the worker, if the ack named no token
  };
  enum class Update : uint8_t { kAck, kNack, kExtend };
  struct KeptOutcome {
    std::string outcome;  // serialised
    int64_t until_us = 0;
  };
  using KeptOutcomes = std::map<std::string, KeptOutcome>;  // by request id
  struct Queue {
    uint32_t number = 0;
    bool has_lanes = false;  // these take a queue's number, too
    uint32_t max_attempts = 0;
    int64_t dedup_window_us = 0;
    int64_t time_limit_us = 0;
    int64_t ttl_us = 0;
    int64_t silence_us = 0;  // when a lease last ended without a word from its worker
    bool deliveries_paused = false;
    bool enqueues_paused = false;
    bool ordered_groups = false;
    bool drop_expired = false;
    bool temporary = false;
    bool may_linger = false;             // a temporary queue, after a purge or redrive
    int64_t changed_us = 0;              // when it began, a task changed its state, or it became dormant
    bool was_ordered = false;            // so a busy group may still hold up its other tasks
    storage::v1::QueueSettings limits;   // only the limits on tasks, bytes and leases, and the rate
    std::vector<int64_t> deliveries_us;  // since its rate was changed
    std::vector<uint32_t> calls;         // the newest that changed its settings
    KeptOutcomes outcomes;               // of redrives and purges
    uint64_t waiting = 0;                // ready or delayed tasks
    uint64_t leased = 0;
    uint64_t added = 0;
    std::map<uint64_t, Task*> dead;  // by place
    GroupModel groups;
    bool had_keys = false;
    bool was_purged = false;        // and may not be swept yet
    int64_t groups_changed_us = 0;  // by an operator
    int64_t groups_gone_us = 0;     // the newest batch in which the nodes may have forgotten one of them

    uint64_t tasks() const { return waiting + leased + dead.size(); }
  };
  static constexpr char kNewestLast[] = "the newest payload of a key runs last";
  static constexpr int64_t kKeyedKeptUs = 600 * kSecond;  // the ids of ended tasks with a key, at least
  struct Growth {
    uint64_t tasks = 0;  // 0: max_tasks does not apply
    int64_t bytes = 0;
    bool is_redrive = false;  // max_bytes does not apply
  };
  struct Outcome {
    LogIndex index = 0;
    std::string result;  // serialised, without replicas_synced
  };

  static std::string KeyOf(const std::string& queue, const std::string& id) { return absl::StrCat(id, " in ", queue); }
  bool MayBeOverBudget() const;
  void OnCommand(const storage::v1::Command& command, const storage::v1::CommandResult& result);
  // Ends the leases and dedup windows that are due at `now_us`. That happens before the entry's commands (rule 18).
  void HandleDue(int64_t now_us, int64_t expire_before_us);
  void OnCatchUp(const storage::v1::ClockCommand& command, const storage::v1::CommandResult& result);
  void FinishCatchUp();
  // Creates the command's queue if necessary.
  void CreateQueue(const storage::v1::EnqueueCommand& command);
  // Adds a task, whatever the queue's limits say.
  Task& Admit(const std::string& queue_name, const storage::v1::TaskToAdd& added);
  void OnEnqueue(const storage::v1::EnqueueCommand& command, const storage::v1::EnqueueOutcome& outcome);
  void OnLease(const storage::v1::LeaseCommand& command, const storage::v1::LeaseOutcome& outcome);
  void OnLeased(const storage::v1::LeaseCommand& command, const storage::v1::LeasedTaskOutcome& leased,
                uint64_t delivery);
  void OnAck(const storage::v1::AckCommand& command, const storage::v1::LeaseUpdateOutcome& outcome);
  void OnNack(const storage::v1::NackCommand& command, const storage::v1::LeaseUpdateOutcome& outcome);
  void OnExtend(const storage::v1::ExtendCommand& command, const storage::v1::LeaseUpdateOutcome& outcome);
  // Each part has one task.
  void OnEnqueueSeveral(const storage::v1::EnqueueSeveralCommand& command, const storage::v1::EnqueueOutcome& outcome);
  void OnComplete(const storage::v1::CompleteCommand& command, const storage::v1::CompleteOutcome& outcome);
  void OnRelease(const storage::v1::ReleaseCommand& command, const storage::v1::LeaseUpdateOutcome& outcome);
  void OnRestore(const storage::v1::RestoreCommand& command, const storage::v1::RestoreOutcome& outcome);
  bool IsRestoring() const { return parts_restored_ < parts_to_restore_; }
  void CheckReports(const queue::Table& table) const;
  void CheckTasks(const queue::Table& table) const;
  // Ends the waiting of a task that was not delivered in time, or was outrun.
  void ExpireIfLate(Task* task);
  // queue_oracle_group.cc
  void OnConfigureGroup(const storage::v1::ConfigureGroupCommand& command, const storage::v1::CommandResult& result);
  void Snooze(const storage::v1::NackCommand& command, Task* task);
  // For a task that was just leased.
  void TakeFromGroup(const Task& task);
  // For one that was not begun.
  void Refund(const Task& task);
  void CheckGroupPage(const GroupModel& groups, const storage::v1::GroupPage& page) const;
  void CheckFailureCounts(const std::string& name, const storage::v1::GroupPage& page) const;
  void CheckDemand(const std::string& name, uint64_t demand) const;
  // queue_oracle_id.cc

  // What a call must do with a task's id.
  struct IdUse {
    enum class Kind : uint8_t { kNew, kReuse, kRedrive, kTaken, kEnded } kind = Kind::kNew;
    bool runs_task() const { return kind < Kind::kTaken; }

    const Task* first = nullptr;  // that the call is about
    const Task* added = nullptr;  // has the call that added that one
    bool is_retry = false;
  };
  // These three are in queue_oracle.cc, for one task of OnEnqueue.
  void OnAdded(const storage::v1::EnqueueCommand& command, int position, Ticket call, const IdUse& use);
  void OnDuplicate(const storage::v1::TaskToAdd& added, int position, Ticket call, const IdUse& use,
                   const storage::v1::EnqueueException& exception);
  void OnRefused(const storage::v1::EnqueueCommand& command, int position, Ticket call, const IdUse& use,
                 storage::v1::EnqueueExceptionKind why);
  IdUse UseOf(const std::string& queue, const storage::v1::TaskToAdd& added, Ticket call) const;
  // For at least 10 minutes.
  void RememberCall(uint32_t call, const Task& met, int64_t for_us);
  // Forgets the cancelled task with this name.
  void FreeId(const std::string& name);
  void RedriveByEnqueue(const storage::v1::TaskToAdd& added, Task* task);
  // Starts the ttl of a task whose first due time is known.
  void StartTtl(const storage::v1::TaskToAdd& added, Task* task) const;
  // queue_oracle_replace.cc

  // Learns from the nodes which tasks they hold for their keys, and checks that. Runs where FinishSets does, and
  // before the tasks of a dequeue are `leased`. Returns whether it has found a new one.
  bool FollowHolds(const storage::v1::LeaseOutcome* leased = nullptr);
  bool HasRunningTwin(const Task& task) const;
  bool MustWaitForTwin(const Task& task) const;
  // Ends or marks the task that was its key's newest delivery. Returns whether that ends one that was ready.
  bool TakeOver(Task* task);
  std::string ReplaceKeyOf(const storage::v1::TaskToAdd& added) const;  // empty if it has none that counts
  const Task* FindReplaceable(const std::string& queue, const std::string& key) const;
  // Gives a new task the last place, or that of the task which it replaces.
  void TakePlace(const storage::v1::TaskToAdd& added, Task* task);
  // For a task that is being delivered. Returns whether that ends an older one that was ready.
  bool Outrun(Task* task);
  // In an ordered group, a task that is ready outruns the older one that waits. Runs where FinishSets does.
  void OutrunInGroups();
  // For a dequeue that got a suspect, which may have taken the last delivery that another task's group allowed.
  bool OutrunUndelivered(const std::string& queue);
  // Whether a dequeue, up to the current one, has chosen this task last among those with its key.
  bool WasChosenForKey(const Task& task);
  // For a task that ends now.
  int64_t KnownUntilUs(const Task& task) const;
  // Whether the queue is too full for one of the tasks at the positions [from, to), if they are added in order.
  bool LacksRoom(const storage::v1::EnqueueCommand& command, int from, int to) const;
  // queue_oracle_redrive.cc
  void OnRedrive(const storage::v1::RedriveCommand& command, const storage::v1::RedriveOutcome& outcome);
  void Revive(Task* task, int64_t ready_from_us = 0);
  // Returns whether the other queue takes the task.
  bool Move(Task* task, const storage::v1::EnqueueCommand& to, int64_t delay_us);
  // queue_oracle_resume.cc
  void KeepCheckpoint(const storage::v1::Lease& lease, Task* task) const;
  // Whether it may resume after a crash, once its attempts up to number `used` are over.
  bool CanSpareAttempts(const Task& task, uint32_t used) const;
  // For a leased task.
  void AcquitIfAdvanced(Task* task) const;
  // Decides whether a leased task resumes after its snooze of 0 or its release.
  void HandBack(Task* task) const;
  // Whether a ready task resumes, and no task of its ordered group is ahead of it.
  bool PassesRates(const Task& task) const;
  // From when its group's pause, snooze and rate let the task go.
  int64_t GroupOpensUs(const Task& task) const;
  // Whether the queue's rate may have held back `waiting`, but not `leased`.
  bool MayPassForRate(const Task& leased, const Task& waiting) const;
  // queue_oracle_room.cc

  // What a command would do to groups, by queue and name.
  struct GroupGains {
    std::map<std::pair<std::string, std::string>, int64_t> tasks;
    std::map<std::pair<std::string, std::string>, std::string> group_of_key;  // of the task that can be replaced
  };
  bool IsGroupOverfull(const std::string& queue, const std::string& group, int64_t gain) const;
  // As LacksRoom, for the groups of these tasks.
  bool LacksRoomInGroup(const storage::v1::EnqueueCommand& command, int from, int to) const;
  bool LacksRoomInGroup(const storage::v1::EnqueueCommand& command, int from, int to, GroupGains* gains) const;
  bool LacksRoomInGroup(const storage::v1::CompleteCommand& command, const Task& finished) const;
  // queue_oracle_share.cc

  // For the last of the tasks that a dequeue has leased so far.
  void CheckShare(const std::vector<const Task*>& so_far);
  // At least as many as the lane of this task has waited for the current dequeue.
  uint64_t TurnsWaited(const Task& leased);
  // Whether the current command has found rows of purged tasks.
  bool IsSweeping(const std::string& queue);
  // queue_oracle_set.cc
  void OnChangeSet(const storage::v1::ChangeSetCommand& command, const storage::v1::SetOutcome& outcome);
  void KeepAlive(Set* set);
  void RestartTimer(Set* set) const;
  storage::v1::SetStatus StatusOfReopening(const Set& set, const storage::v1::SetDefinition& definition) const;
  bool TakesMembers(const std::string& name, Ticket call) const;
  void OnSetNotOpen(const std::string& name, Ticket call);
  // Whether the set could finish while the task still waits.
  bool IsOutside(const std::string& name, const Task& task) const;
  void Join(const std::string& name, Task* task);
  Membership AddMember(const std::string& name);
  // For a dead letter that is redriven. Returns its new membership, if any.
  Membership Rejoin(const Membership& died_in);
  // The same, whatever the set's definition says.
  Membership TakeBack(const Membership& died_in);
  // Empty if the task is no member, or its set is gone.
  std::string SetOf(const Membership& member) const;
  // Adds a member to one of the counts of its set.
  void Leave(Membership* member, uint64_t Set::*count);
  std::vector<std::string> OverdueSets() const;
  void ForgetSet(const std::string& name);
  void ForgetSets(const std::vector<std::string>& overdue);
  void CountPurgedMembers();
  void FinishSets();
  static bool CanFinish(const Set& set);
  void AddFollowUp(const std::string& name, Set* set);
  void CheckSet(const Set& set, const storage::v1::SetState& state) const;
  void CheckSets(const queue::Table& table) const;
  // queue_oracle_members.cc
  void OnChangeMembers(const storage::v1::ChangeSetCommand& command, const storage::v1::SetOutcome& outcome);
  bool IsWantedElsewhere(const Set& set, const Task& task) const;
  void Enlist(Set* set, const Task& task);
  void Enlist(Set* set, uint64_t identity, const Listed& member);
  // Inner sets that have failed count as dead.
  void TellParents();
  // Runs after the due rows of an entry, and after each command.
  void SettleSetsAndKeys();
  // For a task that a call has added again.
  void Share(const std::string& name, Ticket call, Task* task);
  // Tells all its sets.
  void Announce(const Task& task, storage::v1::MemberState state);
  void AnnouncePurge(const Task& task);
  void Recount(Set* set, storage::v1::MemberState before, storage::v1::MemberState after);
  // For a task that was dead.
  void Relist(Task* task, const Membership& died_in);
  void FollowPurges(Set* set, const queue::Table& table);
  void CheckMembers(const Set& set, const queue::Table& table) const;
  // queue_oracle_temporary.cc
  void LetQueuesGo();
  // Whether the nodes have given up this name of an empty queue. They must wait for `wait_us`, and not much longer.
  bool HasGone(const std::string& name, const Queue& queue, int64_t wait_us);
  // queue_oracle_order.cc
  bool IsGroupBusy(const Task& task) const;
  // 0: none.
  uint32_t GroupLimit(const std::string& queue, const std::string& group) const;
  bool IsDue(const Task& task) const;
  bool IsGroupFull(const Task& task) const;
  bool MustWaitForGroup(const Task& task) const;
  // For a task that was just leased.
  void CheckGroupLimit(const Task& task) const;
  // For a dequeue that got fewer tasks than it asked for.
  void CheckNothingHeldUp(const storage::v1::LeaseCommand& command) const;
  // Checks that no task was passed over by a dequeue that got these. `outran`: it may have freed a group meanwhile.
  void CheckOrder(const std::string& queue, const std::vector<const Task*>& leased, bool outran) const;
  // queue_oracle_turn.cc

  // Notes where the tasks stand that have come back and are ready.
  void PlaceReturned();
  // For a task that is about to be leased.
  void CheckTurn(const Task& leased);
  // queue_oracle_operate.cc
  void ChangeTtl(const storage::v1::ConfigureQueueCommand& command, Queue* queue);
  void OnCancel(const storage::v1::CancelCommand& command, const storage::v1::TasksOutcome& outcome);
  void OnRun(const storage::v1::RunCommand& command, const storage::v1::TasksOutcome& outcome);
  void OnConfigure(const storage::v1::ConfigureQueueCommand& command, const storage::v1::QueueOutcome& outcome);
  void OnPurge(const storage::v1::PurgeQueueCommand& command, const storage::v1::QueueOutcome& outcome);
  void OnDelete(const storage::v1::DeleteQueueCommand& command, const storage::v1::QueueOutcome& outcome);
  // queue_oracle_schedule.cc
  void OnChangeSchedule(const storage::v1::ChangeScheduleCommand& command, const storage::v1::ScheduleOutcome& outcome);
  void OnTick(const storage::v1::TickCommand& command, const storage::v1::TickOutcome& outcome);
  bool IsUnderWay(const Schedule& schedule, const std::string& task_id) const;
  bool WouldOverlap(Schedule* schedule) const;
  void NoteKeyedTask(const std::string& task_id, Schedule* schedule) const;
  void OnRunOfSchedule(const storage::v1::EnqueueCommand& command);
  void CheckSkippedTicks(const queue::Table& table) const;
  // Checks that a schedule may go from its next tick to this one.
  void CheckNext(const Schedule& schedule, int64_t to_us, int64_t clock_us) const;
  void Remove(Task* task);
  // Whether this would be too much for the queue.
  bool IsFull(const std::string& queue, Growth growth) const;
  // Checks the limits of a queue that has just delivered this task.
  void CheckDelivery(const Task& task, Queue* queue) const;
  bool RemembersRefusals() const { return apply_version_ >= queue::kApplyVersionOfRefusals; }
  // Returns whether this call was refused the task before.
  bool NoteRefusal(const std::string& task, Ticket call, const std::string& queue);
  // Whether a repeated request got the outcome of the first one. Otherwise keeps the outcome.
  bool IsRepeat(KeptOutcomes* kept, const std::string& request_id, const std::string& outcome) const;
  void SetState(Task* task, Task::State state);
  // queue_oracle_attempt.cc
  static int64_t BackoffOf(const Task& task);
  bool IsLast(const Task& task, uint32_t attempt) const;
  // Does nothing unless the task is leased.
  void TellWatcher(LeaseEvent::Kind kind, const Task& task) const;
  // Ends an attempt without an ack.
  void EndAttempt(Task* task, int64_t ready_from_us, bool dies);
  // The same at the lease's deadline.
  void EndInSilence(Task* task);
  // For an extension with no_retry that comes after the lease has ended.
  void StopRetry(const std::string& queue, const storage::v1::Lease& lease);
  // `reported_us` is the deadline in the command's result.
  void SetDeadline(Task* task, int64_t duration_us, int64_t reported_us);
  // Checks the other tasks of a worker that has just got this one.
  void CheckApart(Task* task) const;
  storage::v1::TaskState StateOf(const Task& task) const;
  // Checks the status of one update. Returns whether the update took effect.
  bool CheckUpdate(Update update, const std::string& queue, const storage::v1::Lease& lease,
                   const storage::v1::LeaseUpdateOutcome& outcome, int position);
  // The task that `lease` names, if that lease is live; otherwise null.
  Task* FindLeased(const std::string& queue, const storage::v1::Lease& lease);
  // The same for an ack, which can come late.
  Task* FindAcked(const std::string& queue, const storage::v1::Lease& lease);
  template <typename... Words>
  void Require(bool holds, const char* check, const Words&... what) const {
    if (!holds) throw Violation(check, absl::StrCat("entry ", now_.index, ": ", what...));
  }

  std::map<std::string, Task> tasks_;  // by KeyOf
  // Calls whose task a queue has refused. In a batch of an older version, the queue remembers only the newest call.
  struct Refusal {
    std::string queue;
    bool remembered = false;
  };
  std::map<std::pair<std::string, Ticket>, Refusal> refused_;  // by task and call
  // Tasks as calls have met them, by queue number, id and call. Their `known_until_us` says for how long.
  std::map<std::tuple<uint32_t, std::string, uint32_t>, Task> met_;
  std::set<std::pair<Ticket, std::string>> refused_ids_;      // by call and task
  std::set<std::pair<std::string, std::string>> freed_keys_;  // by queue: a lease has ended since FollowHolds
  uint32_t apply_version_ = 0;                                // of the batch that is being checked
  // Purged tasks after the dedup window. The nodes may remember them a little longer.
  std::set<std::string> fading_;
  std::map<std::string, Queue> queues_;
  std::map<std::string, Queue> dormant_;  // temporary queues that have gone, but whose tasks may be remembered
  uint64_t queues_gone_ = 0;
  std::map<std::string, Schedule> schedules_;
  uint64_t parts_to_restore_ = 0;
  uint64_t parts_restored_ = 0;
  uint64_t last_schedule_ = 0;  // number of the newest one
  KeptOutcomes own_outcomes_;   // of schedules, sets and groups, which outlive every queue
  std::map<std::string, Set> sets_;
  std::map<std::pair<std::string, Ticket>, int64_t> set_refusals_;  // until when, by set and call
  uint64_t last_set_ = 0;                                           // number of the newest one
  uint64_t sets_finished_ = 0;
  uint64_t identities_ = 0;
  std::map<Ticket, Epoch> put_off_;  // dequeues whose newest command was put off
  uint64_t leased_bytes_ = 0;        // by the entry that is being checked
  Replay replay_;
  LeaseWatcher lease_watcher_;
  int commands_done_ = 0;                      // of the entry that is being checked, including the current one
  std::vector<std::string> reports_to_check_;  // tasks whose progress that entry may have changed
  // Tasks that it has snoozed, or whose key it has used, each with the rule that a wrong view would break.
  std::vector<std::pair<std::string, const char*>> tasks_to_check_;
  bool due_handled_ = false;  // by that entry: it is a batch, and did not begin during a restore
  uint32_t numbers_given_ = 0;
  std::set<std::string> returning_;            // tasks for PlaceReturned
  std::map<std::string, bool> waiting_keyed_;  // tasks for OutrunInGroups, and whether it has seen them
  uint64_t placings_ = 0;
  std::unordered_map<Ticket, std::vector<Outcome>> outcomes_;
  EntryHeader now_;  // of the entry that is being checked
  LogIndex last_index_ = 0;
  int64_t lease_floor_us_ = 0;
  struct {
    int64_t to_us = 0;
    int64_t by_us = 0;
    bool finished = false;
  } catch_up_;
  uint64_t open_tasks_ = 0;
  uint64_t tasks_enqueued_ = 0;
  uint64_t leases_ = 0;
  uint64_t deaths_ = 0;
  uint64_t acks_ = 0;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ORACLE_QUEUE_ORACLE_H_
