// Sets count their members, and add a follow-up task when the last one has ended (docs/internals/task-rules.md, Sets).
//
// A member can end in the middle of any command. So that only changes the set's counts, and FinishSets adds the
// follow-up tasks when the command is over.
#include <utility>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rules/warnings.h"

namespace fila::queue {
namespace {

using storage::v1::SetState;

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
  SetState set;
  const bool known = sets_.Find(command.name(), &set) && set.number() == command.number();
  if (command.remove()) {
    if (known) sets_.Forget(&set);  // otherwise an earlier copy of the command did it
    return;
  }
  if (!known) return outcome->set_status(storage::v1::SET_STATUS_NOT_FOUND);
  if (command.close() && !set.closed()) {
    sets_.Close(&set);
    if (set.pending() == 0) FinishSet(&set);
    sets_.Put(set);
  }
  *outcome->mutable_set() = std::move(set);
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
  enqueuer_.AddFollowUp(set);
  sets_.Finish(set);
}

}  // namespace fila::queue
