// The replicated task queue as a state machine: Apply(entry) -> results. Pure: the result depends only on the entry and
// the table, so all nodes that apply the same log have the same state and results.
#ifndef FILA_SERVER_QUEUE_MACHINE_TASK_MACHINE_H_
#define FILA_SERVER_QUEUE_MACHINE_TASK_MACHINE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "fila/storage/v1/command.pb.h"
#include "server/common/consensus/log_entry.h"
#include "server/queue/machine/operations/debouncer.h"
#include "server/queue/machine/operations/enqueuer.h"
#include "server/queue/machine/operations/expiry_review.h"
#include "server/queue/machine/operations/queue_book.h"
#include "server/queue/machine/operations/restorer.h"
#include "server/queue/machine/operations/revoker.h"
#include "server/queue/machine/operations/schedules.h"
#include "server/queue/machine/operations/sweeper.h"
#include "server/queue/machine/operations/task_picker.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/clock_book.h"
#include "server/queue/machine/state/group_gates.h"
#include "server/queue/machine/state/history.h"
#include "server/queue/machine/state/key_index.h"
#include "server/queue/machine/state/lanes.h"
#include "server/queue/machine/state/lease_book.h"
#include "server/queue/machine/state/ready_hints.h"
#include "server/queue/machine/state/ready_index.h"
#include "server/queue/machine/state/repeats.h"
#include "server/queue/machine/state/set_book.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"
#include "server/queue/rules/lane_heads.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// How many due rows one batch handles. The next batch handles the rest (rule 18).
inline constexpr int kDueRowsPerBatchMax = 1000;
// The limit for payloads and headers in the answer to a dequeue. The first task is leased regardless of its size.
inline constexpr uint64_t kLeaseBytesMax = uint64_t{4} << 20;
// Once the dequeues of an entry have got kLeaseBytesMax, those that would probably get more than this are put off...
inline constexpr uint64_t kSmallLeaseBytes = uint64_t{256} << 10;
// ...and from here on, all of them.
inline constexpr uint64_t kEntryLeaseBytesMax = 3 * kLeaseBytesMax;
// The limit for one redrive, no matter what its command says.
inline constexpr uint32_t kRedriveTasksMax = 1000;

// Runs the commands of an entry, and handles what is due, through the parts that own the rows. Start reading at
// task_states.h for the life of a task, and at task_picker.h for the order of deliveries.
//
// Not thread-safe. The table must be empty, or contain only what this class has written.
class TaskMachine {
 public:
  explicit TaskMachine(Table* table, PlantedBug bug = PlantedBug::kNone);
  TaskMachine(const TaskMachine&) = delete;
  TaskMachine& operator=(const TaskMachine&) = delete;

  // Applies the next entry after applied().index. The caller makes the table writes atomic. A command that can't be
  // parsed changes nothing and has an empty result. It is a bug to pass an entry out of order, of another history, or
  // with a newer apply_version than kApplyVersion.
  EntryResult Apply(const Entry& entry, Results results);

  RestoreState restore_state() const { return restorer_.state(); }
  // Whether the last entry asks for a digest of the state after it.
  bool DigestWanted() const {
    return std::ranges::any_of(hints_.verify,
                               [this](const auto& step) { return step.index == entry_.index && step.command.begin(); });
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
  const LeaseIndex& lease_index() const { return lease_index_; }

 private:
  using Command = storage::v1::Command;
  using CommandResult = storage::v1::CommandResult;

  // task_machine.cc
  bool IsRestoring() const { return restore_state() == RestoreState::kIncomplete; }
  void CheckFollows(const EntryHeader& header) const;
  void ApplyBarrier(const std::string& body);
  void ApplyConfig(const std::string& body, EntryResult* result);
  void ApplyBatch(const std::string& body, EntryResult* result);
  // From now on, batches are applied with at least this version, and older builds refuse the store.
  void KeepVersion(uint32_t version);
  void ApplyCommand(const Command& command, CommandResult* result);
  void FinishEntry(const EntryHeader& header);
  // Adds to Hints::times. `since_us` is 0 if the row is too old to have that time.
  void NoteTime(const CachedQueue& queue, TaskPhase phase, int64_t since_us);

  // task_budget.cc

  // Whether the command must wait for a later entry. `bytes`: its size.
  bool IsOverBudget(const Command& command, size_t bytes);

  // task_due.cc

  // Leases with a deadline after `leases_until_us` don't expire yet.
  void HandleDue(int64_t leases_until_us);
  int ExpireLeases(int rows_max, int64_t until_us);
  int EndDelays(int rows_max);
  int ExpireTasks(int rows_max);
  int ForgetEnded(int rows_max, int64_t until_us);

  // task_lease.cc
  void Lease(const storage::v1::LeaseCommand& command, storage::v1::LeaseOutcome* outcome);
  bool MustPutOff(const CachedQueue& queue, const storage::v1::LeaseCommand& command) const;
  bool RepeatLease(const CachedQueue& queue, const storage::v1::LeaseCommand& command,
                   storage::v1::LeaseOutcome* outcome);
  void Answer(const CachedQueue& queue, std::string_view task_id, const TaskRow& row, std::string_view content,
              const storage::v1::LeaseCommand& command, storage::v1::LeaseOutcome* outcome);
  void SpendCredit(CachedQueue* queue, size_t deliveries);

  // task_update.cc
  void Update(const Command& command, storage::v1::LeaseUpdateOutcome* outcome);
  void Ack(const storage::v1::AckCommand& command, storage::v1::LeaseUpdateOutcome* outcome);
  void CompleteTask(const storage::v1::CompleteCommand& command, storage::v1::CompleteOutcome* outcome);
  template <typename List, typename Act>
  void UpdateEach(const List& command, LeaseEnd end, const Act& act, storage::v1::LeaseUpdateOutcome* outcome);
  storage::v1::LeaseStatus Judge(const CachedQueue& queue, const TaskRow& row, const storage::v1::Lease& lease,
                                 LeaseEnd end) const;
  // Whether it names the task's last lease, which is over, but in a way that lets an ack count.
  bool IsLateAck(const CachedQueue& queue, const TaskRow& row, const storage::v1::Lease& lease) const;
  // For an extension with no_retry that comes after the lease has expired: the task dies.
  void StopRetry(CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row);
  void ExtendLease(CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row,
                   const storage::v1::ExtendCommand& command);
  // The task is leased. Its worker has lived to say this, so it is no suspect any more, as after a nack.
  void Snooze(CachedQueue* queue, std::string_view task_id, TaskRow* row, const storage::v1::NackCommand& nack,
              std::string_view reason);
  // Gives the delivery of a leased task back to the rates of its queue and group.
  void Refund(CachedQueue* queue, const TaskRow& row);

  // task_attempt.cc

  // A lease ended with a nack, expired or timed out. The task returns to the queue, or is dead if it was rejected or
  // that was its last attempt.
  void EndAttempt(CachedQueue* queue, std::string_view task_id, TaskRow* row, const EndOfAttempt& how);
  // Whether the task dies of this end of its attempt. Call this while it is still leased.
  bool Blame(CachedQueue* queue, AttemptEnd end, const TaskRow& row);
  Suspicion SuspicionAfter(const CachedQueue& queue, AttemptEnd end, const TaskRow& row) const;
  void Redrive(const storage::v1::RedriveCommand& command, CommandResult* result);
  void RedriveNamed(CachedQueue* queue, const storage::v1::RedriveCommand& command,
                    storage::v1::RedriveOutcome* outcome);
  void RedriveOldest(CachedQueue* queue, size_t tasks_max, storage::v1::RedriveOutcome* outcome);
  // Makes a dead task a new one of another queue. Returns false if that does not take it.
  bool Move(CachedQueue* queue, std::string_view task_id, TaskRow* row, const storage::v1::EnqueueCommand& to,
            int64_t delay_us);

  // task_room.cc

  // How many tasks the disks let the queue deliver now. Forgets the queue's growth once there is room.
  size_t AdmitDeliveries(CachedQueue* queue);
  // Whether the disks take this completion of a leased task. If not, its lease remembers that.
  bool AdmitCompletion(CachedQueue* queue, const storage::v1::CompleteCommand& command, TaskRow* row);
  // The same for an ack. If not, the task is postponed.
  bool AdmitResult(CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row);
  // Ends the lease of a task whose work found no room. The attempt does not count.
  void Postpone(CachedQueue* queue, std::string_view task_id, TaskRow* row);

  // task_cancel.cc
  void Cancel(const storage::v1::CancelCommand& command, storage::v1::TasksOutcome* outcome);
  void RunDelayed(const storage::v1::RunCommand& command, storage::v1::TasksOutcome* outcome);

  // task_set.cc
  void ChangeSet(const storage::v1::ChangeSetCommand& command, CommandResult* result);
  void ChangeMembers(const storage::v1::ChangeSetCommand& command, storage::v1::SetOutcome* outcome);
  // Does what a command has left to do, so that nothing of it stays only in memory. Only call this between commands.
  void SettleSetsAndKeys();
  // Finishes the sets whose last member has ended.
  void FinishSets();
  void FinishSet(storage::v1::SetState* set);

  AppliedEntry entry_;
  Work budget_;
  bool has_run_one_ = false;  // of the commands that can be put off
  uint64_t leased_bytes_ = 0;
  Hints hints_;

  Ledger ledger_;
  MetaRow meta_;
  Configuration configuration_;
  QueueCache queues_{&ledger_};
  LeaseIndex lease_index_;
  LaneIndex lane_index_{&ledger_};
  LaneHeads lane_heads_{&ledger_};
  DeliveryRules rules_{&ledger_, &lane_index_, &lease_index_, &entry_.version, &entry_.now_us, entry_.bug};

  // Each part uses only those above it.
  Lanes lanes_{entry_, ledger_, meta_, queues_, lease_index_, lane_index_, rules_};
  GroupGates gates_{entry_, ledger_, meta_, queues_, lane_index_, rules_, lanes_};
  ReadyIndex ready_{entry_, ledger_, meta_, lane_heads_, rules_, lanes_};
  ReadyHints ready_hints_{entry_, lease_index_, lane_index_, rules_};
  ClockBook clock_{entry_, ledger_, hints_};
  LeaseBook leases_{entry_, ledger_, lease_index_, lanes_, clock_, hints_};
  Repeats repeats_{entry_, ledger_, meta_, queues_};
  SetBook sets_{entry_, ledger_, meta_, hints_};
  KeyIndex keys_{entry_, ledger_};
  History history_{entry_, ledger_, meta_, queues_, rules_};
  TaskStates states_{entry_, ledger_, meta_, queues_, hints_, lanes_, ready_, leases_, sets_, keys_, history_};
  TaskPicker picker_{entry_,      ledger_, queues_, lease_index_, lane_index_,
                     lane_heads_, rules_,  lanes_,  ready_hints_, states_};
  Debouncer debouncer_{entry_, rules_, lanes_, keys_, states_};
  Revoker revoker_{entry_, ledger_, queues_, states_};
  ExpiryReview expiry_review_{entry_, ledger_, meta_, queues_, states_};
  Sweeper sweeper_{entry_, ledger_, meta_, queues_, lanes_, gates_, history_, states_, expiry_review_};
  QueueBook queue_book_{entry_, ledger_,      meta_,    queues_, rules_,         lanes_,
                        gates_, ready_hints_, repeats_, states_, expiry_review_, sweeper_};
  Enqueuer enqueuer_{entry_,  ledger_,    queues_,  hints_,      repeats_,    sets_, keys_,
                     states_, debouncer_, revoker_, queue_book_, lane_index_, rules_};
  Schedules schedules_{entry_, ledger_, meta_, queues_, hints_.counts, repeats_, keys_, states_, enqueuer_};
  Restorer restorer_{entry_, ledger_, meta_, queues_, ready_hints_, leases_};

  // Reused for all entries, to avoid an allocation per task. The parts have such strings too.
  std::vector<std::string_view> commands_;
  EnqueueView enqueue_;
  std::string key_;
  std::string end_key_;
  std::string value_;
  std::string row_bytes_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_TASK_MACHINE_H_
