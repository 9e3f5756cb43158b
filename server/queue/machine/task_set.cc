// Sets count their members, and add a follow-up task when the last one has ended (docs/internals/task-rules.md, Sets).
//
// A member can end in the middle of any command. So that only changes the set's counts, and FinishSets adds the
// follow-up tasks when the command is over.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/common/tasks/set_states.h"
#include "server/queue/machine/state/task_events.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/sets/set_rows.h"
#include "server/queue/rules/warnings.h"

namespace fila::queue {
namespace {

using storage::v1::SetState;

bool CanFinish(const SetState& set) { return set.pending() == 0 && !set.finished() && !HasFailed(set); }

}  // namespace

void TaskMachine::ChangeSet(const storage::v1::ChangeSetCommand& command, CommandResult* result) {
  if (entry_.version < kApplyVersionOfSets) return result->mutable_set()->set_status(storage::v1::SET_STATUS_TOO_EARLY);
  storage::v1::SetOutcome* outcome = result->mutable_set();
  outcome->set_index(entry_.index);
  outcome->set_status(storage::v1::SET_STATUS_OK);
  if (command.has_open()) {
    if (!repeats_.FindOutcome(nullptr, command.request_id(), CommandResult::kSet, result)) {
      sets_.Open(command, outcome);
      repeats_.KeepOutcome(nullptr, command.request_id(), *result);
    }
    return result->set_warning(WarningOfPlanned(command.open().follow_up(), &queues_, entry_.version));
  }
  if ((command.has_cancel() || command.has_redrive()) && entry_.version >= kApplyVersionOfSetMembers) {
    if (repeats_.FindOutcome(nullptr, command.request_id(), CommandResult::kSet, result)) return;
    ChangeMembers(command, outcome);
    return repeats_.KeepOutcome(nullptr, command.request_id(), *result);
  }
  SetState set;
  const bool known = sets_.Find(command.name(), &set) && set.number() == command.number();
  if (command.remove()) {
    if (command.force()) set.set_from_outbox(false);
    if (known) sets_.Forget(&set);  // otherwise an earlier copy of the command did it
    return;
  }
  if (!known) return outcome->set_status(storage::v1::SET_STATUS_NOT_FOUND);
  const bool accepts = command.accept_failures() && set.require_success() && !set.finished();
  const bool notes_time = set.from_outbox() && !set.finished();
  if (command.close() && (!set.closed() || accepts || notes_time)) {
    if (accepts) set.set_require_success(false);
    sets_.Close(&set);
    if (CanFinish(set)) FinishSet(&set);
    sets_.Put(set);
    if (HasFailed(set)) states_.memberships().TellParent(set);
  }
  *outcome->mutable_set() = std::move(set);
}

void TaskMachine::ChangeMembers(const storage::v1::ChangeSetCommand& command, storage::v1::SetOutcome* outcome) {
  const auto& members = (command.has_cancel() ? command.cancel() : command.redrive()).members();
  Memberships& memberships = states_.memberships();
  SetState set;
  storage::v1::StoredMembership membership;
  for (int i = 0; i < std::min(members.size(), kChangedMembersMax); ++i) {
    const storage::v1::SeenMember& seen = members[i];
    if (!sets_.FindByNumber(seen.set(), &set)) continue;
    if (!FindMembership(ledger_.table(), seen.set(), seen.number(), &membership) || membership.withdrawn()) continue;
    CachedQueue* queue = queues_.Find(membership.task().queue());
    const std::string task_id = membership.task().task_id();
    TaskRow row;
    if (queue == nullptr || queue->row.number != seen.queue_number() || !states_.Find(*queue, task_id, &row)) continue;
    if (row.member != seen.number() || row.state == TaskState::kEnded) continue;
    if ((row.state == TaskState::kDead) != command.has_redrive()) continue;
    if (command.has_redrive()) {
      states_.Revive(queue, task_id, &row, entry_.now_us);
    } else if (memberships.IsWantedElsewhere(seen.set(), row)) {
      memberships.Withdraw(&set, &membership, &row);
      states_.Rewrite(*queue, task_id, row);
      outcome->set_spared(outcome->spared() + 1);
      continue;
    } else {
      NoteEndOfLease(row, LeaseNews::kCancelled, hints_);
      states_.Leave(queue, &row);
      ++hints_.counts.cancelled;
      states_.End(queue, task_id, &row, LeaseEnd::kCancelled);
    }
    outcome->set_changed(outcome->changed() + 1);
  }
}

// A follow-up or a freed key can replace a task that sets share, and so empty those. kSharersPerEntryMax bounds that.
void TaskMachine::SettleSetsAndKeys() {
  do {
    FinishSets();
    debouncer_.FreeWaiting();
  } while (sets_.has_emptied() && entry_.version >= kApplyVersionOfSetMembers);
}

void TaskMachine::FinishSets() {
  std::vector<std::string> emptied;
  while (sets_.has_emptied()) {  // parents first hear of their inner sets, whatever the order was
    for (std::string& name : sets_.TakeEmptied()) {
      SetState set;
      if (entry_.version >= kApplyVersionOfSetMembers && sets_.Find(name, &set)) states_.memberships().TellParent(set);
      emptied.push_back(std::move(name));
    }
  }
  for (const std::string& name : emptied) {
    SetState set;
    // The same command may have added new members.
    if (!sets_.Find(name, &set) || !CanFinish(set)) continue;
    FinishSet(&set);
    sets_.Put(set);
  }
}

void TaskMachine::FinishSet(SetState* set) {
  enqueuer_.AddFollowUp(set);
  sets_.Finish(set);
}

}  // namespace fila::queue
