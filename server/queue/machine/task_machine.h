// The replicated task queue as a state machine: Apply(entry) -> results. Pure: the result depends only on the entry and
// the table, so all nodes that apply the same log have the same state and results.
#ifndef FILA_SERVER_QUEUE_MACHINE_TASK_MACHINE_H_
#define FILA_SERVER_QUEUE_MACHINE_TASK_MACHINE_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/log_entry.h"
#include "common/planted_bug.h"
#include "fila/storage/v1/command.pb.h"
#include "server/queue/apply_version.h"
#include "server/queue/machine/debouncer.h"
#include "server/queue/machine/expiry_review.h"
#include "server/queue/machine/group_gates.h"
#include "server/queue/machine/history.h"
#include "server/queue/machine/machine_parts.h"
#include "server/queue/machine/revoker.h"
#include "server/queue/machine/set_book.h"
#include "server/queue/machine/snoozer.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/ledger.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rows/table.h"
#include "server/queue/rules/delivery_rules.h"
#include "server/queue/rules/holdings.h"
#include "server/queue/rules/lane_heads.h"
#include "server/queue/rules/lane_index.h"
#include "server/queue/rules/lease_deadlines.h"
#include "server/queue/rules/rotation.h"

namespace fila::queue {

// How many due rows one batch handles. The next batch handles the rest (rule 18).
inline constexpr int kDueRowsPerBatchMax = 1000;
// The limit for payloads and headers in the answer to a dequeue. The first task is leased regardless of its size.
inline constexpr uint64_t kLeaseBytesMax = uint64_t{4} << 20;
// A dequeue ends when it has found this many lanes to park, or has woken as many (task_group.cc).
inline constexpr size_t kParkingsMax = 1000;
// Once the dequeues of an entry have got kLeaseBytesMax, those that would probably get more than this are put off...
inline constexpr uint64_t kSmallLeaseBytes = uint64_t{256} << 10;
// ...and from here on, all of them.
inline constexpr uint64_t kEntryLeaseBytesMax = 3 * kLeaseBytesMax;
// The limit for one redrive, no matter what its command says.
inline constexpr uint32_t kRedriveTasksMax = 1000;
// How long the outcomes of redrives, purges and changes to schedules or sets are kept for repeats.
inline constexpr int64_t kOutcomeKeptUs = 600'000'000;
// The same for refused tasks. A command is in the log twice only if its call was still open, which is rarely for long.
inline constexpr int64_t kRefusalKeptUs = 60'000'000;
// How long a set keeps its name after it has finished.
inline constexpr int64_t kFinishedSetKeptUs = 600'000'000;

// Whether Apply returns results, which include payloads. Only wanted if somebody waits for them.
enum class Results { kNone, kWanted };

// One queue's counts and settings.
struct QueueCounts {
  uint32_t number = 0;
  uint64_t ready = 0;
  uint64_t leased = 0;
  uint64_t delayed = 0;
  uint64_t dead = 0;
  uint64_t bytes = 0;
  uint64_t added = 0;
  uint64_t kept = 0;
  uint64_t kept_bytes = 0;
  std::optional<int64_t> oldest_ready_enqueued_us;  // cluster time; of the task that is next in line
  std::optional<int64_t> longest_ready_us = {};     // when the task that has been ready for longest became ready
  storage::v1::QueueSettings settings;
};

// The life of a task (rule 17 of docs/PROTOCOL.md, and rule 18 of docs/TASK-RULES.md):
//
//     Enqueue ──> ready ──Lease──> leased ──Ack──> ended ──window──> forgotten
//        │        ^ ^ ^──Nack, Release,──┘ │ │
//        │        │ │    expired lease     │ │ Nack with a delay
//        └──────> │ delayed <──────────────┘ │ Nack or expired lease,
//                 └──Redrive── dead <────────┘ at the queue's max_attempts
//
// A task keeps its place: when it returns, it is ahead of all tasks that were enqueued after it, unless it waits as a
// suspect (task_suspect.cc) or keeps coming back (rotation.h). Each lease is an attempt, unless Release or a snooze
// undoes it. After a redrive, attempt numbers continue, but the limit counts from zero.
// Cancel ends a task in any state, and a purge ends all tasks of its queue.
//
// Not thread-safe. The table must be empty, or contain only what this class has written.
class TaskMachine final : private TaskMoves {
 public:
  explicit TaskMachine(Table* table, PlantedBug bug = PlantedBug::kNone);
  TaskMachine(const TaskMachine&) = delete;
  TaskMachine& operator=(const TaskMachine&) = delete;

  // Applies the next entry after applied().index. The caller makes the table writes atomic. A command that can't be
  // parsed changes nothing and has an empty result. It is a bug to pass an entry out of order, of another history, or
  // with a newer apply_version than kApplyVersion.
  EntryResult Apply(const Entry& entry, Results results);

  RestoreState restore_state() const {
    if (restore_.snapshot_id().empty()) return RestoreState::kNone;
    return restore_.complete() ? RestoreState::kComplete : RestoreState::kIncomplete;
  }
  // Whether the last entry asks for a digest of the state after it.
  bool DigestWanted() const {
    return std::ranges::any_of(verify_,
                               [this](const auto& step) { return step.index == index_ && step.command.begin(); });
  }
  // What happened since the last call.
  Hints TakeHints();

  const AppliedState& applied() const { return meta_.applied; }
  // The newest applied configuration; no members if none was applied.
  const Configuration& configuration() const { return configuration_; }
  // What the last entry has counted towards its budget. The same on every node.
  const Work& work() const { return ledger_.work(); }
  // Ended tasks excluded.
  uint64_t task_count() const { return meta_.task_count; }
  uint32_t kept_version() const { return meta_.kept_version; }
  // For views of the same table.
  const Holdings& holdings() const { return holdings_; }

 private:
  using Command = storage::v1::Command;
  using CommandResult = storage::v1::CommandResult;

  // A task that could be leased now.
  struct Candidate {
    uint64_t sequence = 0;
    bool from_line = false;
    std::string task_id;
    std::string task_bytes;    // its row
    std::string content;       // from the line, if results are wanted
    bool out_of_turn = false;  // older tasks may still be ready
  };
  // What comes to a queue; negative if it leaves.
  struct Load {
    int64_t tasks = 0;
    int64_t bytes = 0;
    // The limits that the newest task must fit. A replacement needs no place, and no room unless it is larger.
    bool needs_place = true;
    bool needs_room = true;
    std::map<std::string_view, uint64_t> keyed = {};  // the size of the newest task with each key
    struct NewTask {
      uint64_t content_hash = 0;
      std::string_view set;
    };
    std::map<std::string_view, NewTask> added = {};  // by id; only RefuseAll fills it
  };

  // task_machine.cc
  bool Planted(PlantedBug bug) const { return IsPlanted(bug, planted_bug_); }
  void CheckFollows(const EntryHeader& header) const;
  void ApplyBarrier(const std::string& body);
  void ApplyConfig(const std::string& body, EntryResult* result);
  void ApplyBatch(const std::string& body, EntryResult* result);
  // From now on, batches are applied with at least this version, and older builds refuse the store.
  void KeepVersion(uint32_t version);
  void ApplyCommand(const Command& command, CommandResult* result);
  void TrimHistories();
  void FinishEntry(const EntryHeader& header);
  // Adds to Hints::times. `since_us` is 0 if the row is too old to have that time.
  void NoteTime(const CachedQueue& queue, TaskPhase phase, int64_t since_us);
  // Returns false if there is no such task. The row's views are valid until the next call.
  bool FindTask(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
    return FindTaskIn(ledger_.table(), queue, task_id, row);
  }
  bool FindTaskIn(const Table& table, const CachedQueue& queue, std::string_view task_id, TaskRow* row);
  void PutTask(const CachedQueue& queue, std::string_view task_id, const TaskRow& row);
  void PutDue(RowKind kind, int64_t due_us, uint64_t unique, const CachedQueue& queue, std::string_view task_id);
  // The outcome of an earlier command with this request id. Such a command must not be done again.
  bool FindOutcome(uint32_t queue, const std::string& request_id, CommandResult::KindCase kind, CommandResult* result);
  // `kept`: the requests whose outcomes are forgotten later.
  void KeepOutcome(uint32_t queue, const std::string& request_id, const CommandResult& result,
                   std::vector<std::string>* kept);

  // task_budget.cc

  // Whether the command must wait for a later entry. `bytes`: its size.
  bool IsOverBudget(const Command& command, size_t bytes);

  // task_due.cc
  void HandleDue();
  int ExpireLeases(int rows_max);
  int EndDelays(int rows_max);
  int ExpireTasks(int rows_max);
  int ForgetEnded(int rows_max, int64_t until_us);
  void ScheduleForgetting();
  void ForgetLater(uint32_t queue, RowKind kind, int64_t window_us, std::vector<std::string>* names, uint64_t* group);

  // task_enqueue.cc
  void Enqueue(const EnqueueView& command, storage::v1::EnqueueOutcome* outcome);
  CachedQueue* CreateQueueFor(const EnqueueView& command);
  // Refuses all tasks if one must be refused. `queue` is null if it does not exist yet. `load` is what comes to it
  // before them; they are added to that.
  bool RefuseAll(CachedQueue* queue, const EnqueueView& command, Load* load, storage::v1::EnqueueOutcome* outcome);
  // Why the queue does not take this new task, if so: it is paused or full, or has refused the task before, in a copy
  // of the same command. `load` is what comes to the queue, this task included.
  std::optional<storage::v1::EnqueueExceptionKind> WhyRefused(CachedQueue* queue, const EnqueueView& command,
                                                              const TaskToAddView& task, const Load& load);
  // The rows that remember that this call was refused this task.
  std::vector<std::string> RefusalNames(std::string_view task_id, uint32_t call) const;
  std::optional<storage::v1::EnqueueExceptionKind> KeptRefusal(const CachedQueue& queue, std::string_view task_id,
                                                               uint32_t call);
  void KeepRefusal(CachedQueue* queue, std::string_view task_id, uint32_t call, storage::v1::EnqueueExceptionKind why);
  // Whether this task, which repeats `first`, is refused because its set would finish without it.
  bool RefuseOutsider(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, const TaskRow& first);
  void AddTask(CachedQueue* queue, const EnqueueView& command, uint32_t position, storage::v1::EnqueueOutcome* outcome);
  // Adds a task that nothing stands against. `row` has its content's size and hash, and its sets.
  void AdmitTask(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, TaskRow* row);
  void WriteTask(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, TaskRow* row,
                 int64_t due_us);

  // task_lease.cc
  void Lease(const storage::v1::LeaseCommand& command, storage::v1::LeaseOutcome* outcome);
  bool MustPutOff(const CachedQueue& queue, const storage::v1::LeaseCommand& command) const;
  bool RepeatLease(const CachedQueue& queue, const storage::v1::LeaseCommand& command,
                   storage::v1::LeaseOutcome* outcome);
  std::vector<Candidate> FindReady(CachedQueue* queue, size_t tasks_max);
  std::vector<Candidate> FindPlain(const CachedQueue& queue, size_t tasks_max);
  void FindReturned(const CachedQueue& queue, size_t tasks_max, std::vector<Candidate>* found);
  // As FindPlain, without the rotation.
  std::vector<Candidate> FindInOrder(const CachedQueue& queue, size_t tasks_max);
  void DropOutrun(CachedQueue* queue, std::vector<Candidate>* ready);
  void FindInLine(const CachedQueue& queue, size_t tasks_max, std::vector<Candidate>* found);
  // Takes the task out of the index of ready tasks that it is in.
  void TakeReady(CachedQueue* queue, const Candidate& candidate, TaskRow* row);
  void LeaseTask(CachedQueue* queue, const Candidate& candidate, TaskRow* row,
                 const storage::v1::LeaseCommand& command);
  // Sets a lease's deadline to `duration_us` from now, or to the end of its time limit.
  void SetDeadline(const CachedQueue& queue, int64_t duration_us, TaskRow* row) const;
  void Answer(const CachedQueue& queue, std::string_view task_id, const TaskRow& row, std::string_view content,
              const storage::v1::LeaseCommand& command, storage::v1::LeaseOutcome* outcome);

  // task_suspect.cc

  // Whether the task dies of this end of its attempt. Call this while it is still leased.
  bool Blame(CachedQueue* queue, AttemptEnd end, const TaskRow& row);
  Suspicion SuspicionAfter(const CachedQueue& queue, AttemptEnd end, const TaskRow& row) const;
  uint32_t PriorityOf(const TaskRow& row);
  // To and from the index of ready suspects.
  void AddSuspect(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  void RemoveSuspect(CachedQueue* queue, TaskRow* row);
  // A suspect is being leased.
  void BeginTrial(CachedQueue* queue, TaskRow* row);
  // Whether this suspect and the other tasks are delivered in turns.
  bool TakesTurns(const TaskRow& row) const;
  // Whether the suspects of this lane must leave its next delivery to another task.
  bool AreOthersNext(const CachedQueue& queue, uint32_t number);
  void NoteLimitedWorkers(const CachedQueue& queue, ReadyCount* hint) const;
  std::optional<Candidate> FindSuspect(CachedQueue* queue);
  std::optional<Candidate> SearchSuspect(CachedQueue* queue);
  // The first of these suspects whose group has room. Each is a key and a task id.
  std::optional<Candidate> FirstWithRoom(const CachedQueue& queue,
                                         const std::vector<std::pair<std::string, std::string>>& suspects);
  // The next tasks for this worker: those of FindReady, and one suspect at most.
  std::vector<Candidate> FindForWorker(CachedQueue* queue, const std::string& worker_id, size_t tasks_max);
  // Adds the suspect to the other tasks, replaces them with it, or leaves it for later.
  void OfferSuspect(CachedQueue* queue, const std::string& worker_id, Candidate suspect, std::vector<Candidate>* found);

  // task_text.cc
  std::vector<Candidate> FindText(CachedQueue* queue, const storage::v1::LeaseCommand& command,
                                  storage::v1::LeaseOutcome* outcome);
  std::vector<Candidate> FindNamed(const CachedQueue& queue, const storage::v1::LeaseCommand& command);
  bool WaitsForItsGroup(const CachedQueue& queue, const TaskRow& row);
  bool WaitsAsSuspect(const CachedQueue& queue, const TaskRow& row, std::string_view worker_id);

  // task_limit.cc
  void NoteReady(const CachedQueue& queue);
  // Adds a new task of this size, less the one that it replaces.
  void AddLoad(const CachedQueue& queue, const TaskToAddView& task, uint64_t bytes, Load* load);
  // Whether this is too much for the queue.
  bool IsTooMuch(const CachedQueue& queue, const Load& load) const;
  void SpendCredit(CachedQueue* queue, size_t deliveries);
  // Gives the delivery of a leased task back to the rates of its queue and group.
  void Refund(CachedQueue* queue, const TaskRow& row);

  // task_lane.cc

  uint32_t LaneFor(CachedQueue* queue, uint32_t priority, std::string_view group);  // 0 if the task needs none
  uint32_t NewLaneNumber();
  template <typename Change>
  void ChangeLane(CachedQueue* queue, uint32_t number, const Change& change) {
    if (number == 0) return;
    std::string bytes;
    LaneRow lane = ReadLane(number, &bytes);
    const LaneRow before = lane;
    change(&lane);
    WriteLane(queue, number, before, &lane);
  }
  void EditLane(CachedQueue* queue, uint32_t number, const std::function<void(LaneRow*)>& change) override {
    ChangeLane(queue, number, change);
  }
  LaneRow ReadLane(uint32_t number, std::string* bytes) { return rules_.ReadLane(number, bytes); }
  void WriteLane(CachedQueue* queue, uint32_t number, const LaneRow& before, LaneRow* lane);
  void PutLane(uint32_t number, const LaneRow& lane);
  void GiveTurn(CachedQueue* queue, uint32_t number, uint64_t turn_before, bool blocked, LaneRow* lane);
  // Puts a ready task that is no suspect into its lane.
  void EnterLane(CachedQueue* queue, std::string_view task_id, const TaskRow& row);
  void LeaveLine(const CachedQueue& queue, std::string_view task_id, TaskRow* row);

  // task_expiry.cc

  bool IsTooLate(const TaskRow& row) const { return row.expires_us != 0 && row.expires_us <= now_us_; }
  void SetExpiry(const CachedQueue& queue, std::string_view task_id, int64_t expires_us, TaskRow* row);
  void ClearExpiry(TaskRow* row);
  // Stores a task with a time that comes from its queue's settings, or with 0. It stays in its state.
  void ChangeExpiry(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t expires_us) override;
  // A task was not delivered in time. It must be in no state.
  void EndTooLate(CachedQueue* queue, std::string_view task_id, TaskRow* row);

  // task_turn.cc

  // Finds ready tasks if the queue has lanes: by priority, and in turns.
  std::vector<Candidate> FindByTurn(CachedQueue* queue, size_t tasks_max);
  struct LaneInTurn;
  struct Choice;
  bool AddLanes(const CachedQueue& queue, uint32_t priority, uint64_t* turn, Choice* choice,
                std::vector<LaneInTurn>* lanes);
  void TakeOne(LaneInTurn* lane, size_t expected, Choice* choice);

  // task_group.cc

  void ConfigureGroup(const storage::v1::ConfigureGroupCommand& command, CommandResult* result);
  void ParkLane(CachedQueue* queue, uint32_t number);
  // Call this when the queue's settings have changed. `before`: its GroupLimit until then.
  void NoteGroupLimit(CachedQueue* queue, uint32_t before);
  void PlanWaking(CachedQueue* queue);
  // Gives turns to lanes that were parked under a lower limit. Returns false if some may be left.
  bool WakeLanes(CachedQueue* queue);
  // The same for lanes that were stopped while the queue was ordered.
  bool FreeLanes(CachedQueue* queue);
  // No dequeue can get more tasks than this, suspects aside.
  uint64_t OthersDeliverable(const CachedQueue& queue);

  // task_several.cc
  void EnqueueSeveral(const storage::v1::EnqueueSeveralCommand& command, storage::v1::EnqueueOutcome* outcome);
  // Why the first part that can't be added whole is refused, with the position of the task in the whole command.
  std::optional<storage::v1::EnqueueException> FirstRefusal(const storage::v1::EnqueueSeveralCommand& command);
  std::optional<storage::v1::EnqueueException> RefusalOfPart(const EnqueueView& part, Load* load);

  // task_update.cc
  void Update(const Command& command, storage::v1::LeaseUpdateOutcome* outcome);
  void Ack(const storage::v1::AckCommand& command, storage::v1::LeaseUpdateOutcome* outcome);
  void CompleteTask(const storage::v1::CompleteCommand& command, storage::v1::CompleteOutcome* outcome);
  storage::v1::LeaseStatus Judge(const TaskRow& row, const storage::v1::Lease& lease, LeaseEnd end) const;
  template <typename List, typename Act>
  void UpdateEach(const List& command, LeaseEnd end, const Act& act, storage::v1::LeaseUpdateOutcome* outcome);
  void ExtendLease(CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row,
                   const storage::v1::ExtendCommand& command);
  // Deletes the lease's deadline, and removes it from its request.
  void DropLease(CachedQueue* queue, TaskRow* row);
  bool ReachedNobody(const CachedQueue& queue, const TaskRow& row, uint64_t delivery);
  void DropFromRequest(const CachedQueue& queue, const TaskRow& row);
  // The request that got the task's lease.
  RequestStateRow RequestOf(const CachedQueue& queue, const TaskRow& row);
  std::optional<RequestStateRow> FindRequestState(const CachedQueue& queue, std::string_view worker_id,
                                                  std::string_view request_id);
  void PutRequestState(const CachedQueue& queue, std::string_view worker_id, std::string_view request_id,
                       const RequestStateRow& row);
  // Returns the task to the queue, at once or at `due_us`. It ends instead if it is too late, or was outrun.
  void ReturnToQueue(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us) override;
  void MakeReady(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  // For a task that becomes ready; 0 if it keeps its place.
  uint64_t PositionInRotation(const CachedQueue& queue, const TaskRow& row);
  void MakeDelayed(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us);

  // task_attempt.cc
  struct EndOfAttempt {
    AttemptEnd end = AttemptEnd::kExpired;
    std::string_view reason;
    int64_t delay_us = 0;  // that the worker asked for
    bool reject = false;   // don't try again
    std::string_view stack_trace = {};
    bool backoff = false;
  };
  // A lease ended with a nack, expired or timed out. The task returns to the queue, or is dead if it was rejected or
  // that was its last attempt.
  void EndAttempt(CachedQueue* queue, std::string_view task_id, TaskRow* row, const EndOfAttempt& how);
  void RememberAttempt(const CachedQueue& queue, const TaskRow& row, const EndOfAttempt& how);
  void MarkDead(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  void Redrive(const storage::v1::RedriveCommand& command, CommandResult* result);
  void RedriveNamed(CachedQueue* queue, const storage::v1::RedriveCommand& command,
                    storage::v1::RedriveOutcome* outcome);
  void RedriveOldest(CachedQueue* queue, size_t tasks_max, storage::v1::RedriveOutcome* outcome);
  void Revive(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us);
  // Makes a dead task a new one of another queue. Returns false if that does not take it.
  bool Move(CachedQueue* queue, std::string_view task_id, TaskRow* row, const storage::v1::EnqueueCommand& to,
            int64_t delay_us);

  // task_cancel.cc
  void Cancel(const storage::v1::CancelCommand& command, storage::v1::TasksOutcome* outcome);
  void RunDelayed(const storage::v1::RunCommand& command, storage::v1::TasksOutcome* outcome);
  // Takes a task out of its state, for another one.
  void LeaveState(CachedQueue* queue, TaskRow* row) override;
  // Gives the task to its queue's history, if there is one, and retires it.
  void EndTask(CachedQueue* queue, std::string_view task_id, TaskRow* row, LeaseEnd end) override;
  // Deletes what the task needed to be delivered, and remembers its id until the dedup window ends.
  void Retire(CachedQueue* queue, std::string_view task_id, TaskRow* row, LeaseEnd end, bool in_history);

  // task_queue.cc

  CachedQueue* CreateQueue(std::string_view name, const storage::v1::QueueSettings& settings);
  void ConfigureQueue(const storage::v1::ConfigureQueueCommand& command, storage::v1::QueueOutcome* outcome);
  void ChangeSettings(CachedQueue* queue, const storage::v1::ConfigureQueueCommand& command);
  void PurgeQueue(const storage::v1::PurgeQueueCommand& command, CommandResult* result);
  void DeleteQueue(const storage::v1::DeleteQueueCommand& command, storage::v1::QueueOutcome* outcome);
  // Gives the queue a name that no call can have.
  void FreeName(CachedQueue* queue, std::string hidden_name);
  // From now on, the tasks of the queue are gone. Sweep deletes their rows later, because there can be millions.
  void RemoveAll(CachedQueue* queue);

  // task_temporary.cc

  // Call this for each queue that the entry has changed.
  void PlanLookAtQueue(CachedQueue* queue);
  // An empty temporary queue becomes dormant, and a dormant one is forgotten, if that is still planned for `due_us`.
  void LookAtQueue(uint32_t number, int64_t due_us);

  // task_sweep.cc
  void PlanSweep(uint32_t queue);
  // kNever if there is nothing to sweep.
  int64_t NextSweepUs() const;
  void Sweep();
  uint32_t NextToSweep();
  // Deletes some of its rows. Returns true if none are left.
  bool SweepQueue(uint32_t number);
  void FreeRemovedIds(CachedQueue* queue, const EnqueueView& command);
  // Deletes the rows of a task that RemoveAll removed.
  void DeleteRemoved(CachedQueue* queue, std::string_view task_id);

  // task_restore.cc
  void ReadRestore();
  bool IsRestoring() const { return restore_state() == RestoreState::kIncomplete; }
  bool IsEmpty() const;
  void Restore(const storage::v1::RestoreCommand& command, storage::v1::RestoreOutcome* outcome);
  void RestoreRow(std::string_view key, std::string_view value);
  void CompleteRestore();
  void LoadLeases();

  // task_schedule.cc
  void ChangeSchedule(const storage::v1::ChangeScheduleCommand& command, CommandResult* result);
  void Change(const storage::v1::ChangeScheduleCommand& command, storage::v1::ScheduleOutcome* outcome);
  void Redefine(const storage::v1::ChangeScheduleCommand& command, storage::v1::ScheduleState* state,
                storage::v1::ScheduleOutcome* outcome);
  void Tick(const storage::v1::TickCommand& command, storage::v1::TickOutcome* outcome);
  void AddTasksOf(const storage::v1::Tick& tick, storage::v1::ScheduleState* state, storage::v1::TickOutcome* outcome);
  bool WouldOverlap(storage::v1::ScheduleState* state);
  // After an enqueue: if it comes from RunSchedule, later ticks must not overlap its task.
  void NoteRun(const EnqueueView& command);
  // Lets the schedule follow this task of its own through replacements.
  void NoteKeyedTask(std::string_view task_id, storage::v1::ScheduleState* state);
  void ForgetEndedRuns(storage::v1::ScheduleState* state);
  // Whether this task of the schedule's queue is ready, delayed or leased.
  bool IsUnderWay(const storage::v1::ScheduleState& state, std::string_view task_id);
  bool FindSchedule(std::string_view name, storage::v1::ScheduleState* state);
  void PutSchedule(const storage::v1::ScheduleState& state);

  // task_set.cc
  void ChangeSet(const storage::v1::ChangeSetCommand& command, CommandResult* result);
  void OpenSet(const storage::v1::ChangeSetCommand& command, storage::v1::SetOutcome* outcome);
  void PutFollowUp(const storage::v1::SetState& set, storage::v1::EnqueueCommand follow_up);
  // Returns false if the set takes no members, or has refused those of this call before.
  bool FindSetToJoin(std::string_view name, uint32_t call, storage::v1::SetState* set);
  // Finishes the sets whose last member has ended. Only call this between commands.
  void FinishSets();
  void FinishSet(storage::v1::SetState* set);
  void AddFollowUp(storage::v1::SetState* set);

  const PlantedBug planted_bug_;
  Ledger ledger_;
  MetaRow meta_;
  Configuration configuration_;
  storage::v1::StoredRestore restore_;
  QueueCache queues_;
  LeaseDeadlines deadlines_;
  Holdings holdings_;
  LaneIndex lane_index_{&ledger_};
  LaneHeads lane_heads_{&ledger_};
  DeliveryRules rules_{&ledger_, &lane_index_, &holdings_, &apply_version_, &now_us_, planted_bug_};
  const MachineParts parts_{.moves = this,
                            .ledger = &ledger_,
                            .meta = &meta_,
                            .queues = &queues_,
                            .lanes = &lane_index_,
                            .rules = &rules_,
                            .counts = &counts_,
                            .now_us = &now_us_,
                            .apply_version = &apply_version_,
                            .bug = planted_bug_};
  GroupGates gates_{parts_};
  Snoozer snoozer_{parts_, &gates_};
  Debouncer debouncer_{parts_};
  SetBook sets_{parts_};
  ExpiryReview expiry_review_{parts_};
  History history_{parts_};
  Revoker revoker_{parts_};

  // The entry that is being applied.
  int64_t now_us_ = 0;
  LogIndex index_ = 0;
  Epoch epoch_;
  Results results_ = Results::kNone;
  uint32_t apply_version_ = 0;
  Work budget_;
  bool has_run_one_ = false;  // of the commands that can be put off
  uint64_t leased_bytes_ = 0;
  std::vector<std::string> outcomes_;      // of changes to schedules and sets, to forget later
  std::vector<std::string> set_refusals_;  // the same

  // Reused for all entries, to avoid an allocation per task.
  std::vector<std::string_view> commands_;
  EnqueueView enqueue_;
  std::string key_;
  std::string end_key_;
  std::string row_bytes_;   // read by FindTask
  std::string task_value_;  // written by PutTask
  std::string value_;

  std::map<std::string, ReadyCount> ready_;  // for the hints
  std::vector<RequeuedTask> requeued_;
  std::vector<DeadTask> dead_;
  std::vector<VerifyStep> verify_;
  TaskCounts counts_;
  std::vector<TaskTime> times_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_TASK_MACHINE_H_
