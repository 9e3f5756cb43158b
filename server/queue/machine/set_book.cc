#include "server/queue/machine/set_book.h"

#include <algorithm>
#include <tuple>

#include "common/invariant.h"
#include "server/queue/apply_version.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

using storage::v1::SetState;

// Tasks have due rows of the same kind, under their sequence numbers, which never get this high.
std::string_view LookKey(const SetState& set, std::string* key) {
  return DueKey(RowKind::kExpiryDue, set.look_us(), set.number() | uint64_t{1} << 63, key);
}

// The due row stays where it is, and Look moves it. That saves each member two writes.
void NoteActivity(int64_t now_us, SetState* set) {
  if (set->closed()) return;
  set->set_forget_us(set->inner_sets() > 0 ? 0 : Later(now_us, std::max<int64_t>(set->abandon_after_us(), 1)));
}

}  // namespace

void SetBook::Open(SetState* set) {
  NoteActivity(*machine_.now_us, set);
  PlanLook(set);
  HoldParent(set);
  Put(*set);
}

void SetBook::HoldParent(SetState* set) {
  if (set->parent_number() == 0 || set->holds_parent() || *machine_.apply_version < kApplyVersionOfHeldParents) return;
  SetState parent;
  if (machine_.Planted(PlantedBug::kParentAbandoned) || !FindByNumber(set->parent_number(), &parent)) return;
  set->set_holds_parent(true);
  parent.set_inner_sets(parent.inner_sets() + 1);
  NoteActivity(*machine_.now_us, &parent);
  Put(parent);
}

void SetBook::ReleaseParent(SetState* set) {
  SetState parent;
  if (!set->holds_parent() || !FindByNumber(set->parent_number(), &parent)) return;
  set->set_holds_parent(false);
  parent.set_inner_sets(parent.inner_sets() - 1);
  NoteActivity(*machine_.now_us, &parent);
  if (parent.look_us() == 0) PlanLook(&parent);
  Put(parent);
}

uint64_t SetBook::Join(SetState* set) {
  set->set_pending(set->pending() + 1);
  NoteActivity(*machine_.now_us, set);
  HoldParent(set);
  Put(*set);
  return set->number();
}

bool SetBook::Leave(uint64_t number, LeaseEnd end) {
  if (number == 0) return false;
  SetState set;
  if (!FindByNumber(number, &set)) return false;
  FILA_INVARIANT(set.pending() > 0, "a set has more members than it counts");
  set.set_pending(set.pending() - 1);
  if (end == LeaseEnd::kAcked) {
    set.set_done(set.done() + 1);
  } else {
    set.set_failed(set.failed() + 1);
  }
  NoteActivity(*machine_.now_us, &set);
  HoldParent(&set);
  Put(set);
  if (set.pending() == 0 && (set.closed() || machine_.Planted(PlantedBug::kFollowUpTooEarly))) {
    emptied_.push_back(set.name());
  }
  return set.count_redriven();
}

uint64_t SetBook::Rejoin(uint64_t number) {
  SetState set;
  if (!FindByNumber(number, &set) || set.finished() || machine_.Planted(PlantedBug::kRedrivenNotCounted)) return 0;
  set.set_failed(set.failed() - 1);
  return Join(&set);
}

bool SetBook::FindByNumber(uint64_t number, SetState* set) {
  const std::string name = FindSetName(machine_.ledger->table(), number);
  if (name.empty()) return false;
  const bool known = Find(name, set);
  FILA_INVARIANT(known, "a set's number outlived it");
  return true;
}

void SetBook::Look(std::string_view name) {
  SetState set;
  const bool known = Find(name, &set);
  FILA_INVARIANT(known, "a due row outlived its set");
  if (set.forget_us() != 0 && set.forget_us() <= *machine_.now_us) return Forget(&set);
  PlanLook(&set);
  Put(set);
}

// Its members keep its number, which no other set gets.
void SetBook::Forget(SetState* set) {
  set->set_forget_us(0);
  PlanLook(set);
  machine_.ledger->Delete(SetKey(set->name(), &key_));
  machine_.ledger->Delete(SetNumberKey(RowKind::kSetNumber, set->number(), &key_));
  if (set->finished()) return;
  machine_.ledger->Delete(SetNumberKey(RowKind::kFollowUp, set->number(), &key_));
  ReleaseParent(set);
  Leave(set->parent_number(), LeaseEnd::kCancelled);
}

void SetBook::PlanLook(SetState* set) {
  if (set->look_us() != 0) machine_.ledger->Delete(LookKey(*set, &key_));
  set->set_look_us(set->forget_us());
  if (set->look_us() == 0) return;
  value_.clear();
  Encode(TaskName{kNoQueue, set->name()}, &value_);
  machine_.ledger->Put(LookKey(*set, &key_), value_);
  machine_.meta->expiry_due_us = std::min(machine_.meta->expiry_due_us, set->look_us());
}

bool SetBook::Find(std::string_view name, SetState* set) {
  return machine_.ledger->Get(SetKey(name, &key_), &value_) && set->ParseFromString(value_);
}

uint64_t SetBook::RequiredSet(std::string_view name) {
  if (name.empty() || *machine_.apply_version < kApplyVersionOfOutsiders) return 0;
  SetState set;
  return Find(name, &set) && !set.finished() ? set.number() : 0;
}

void SetBook::Put(const SetState& set) {
  std::ignore = set.SerializeToString(&value_);
  machine_.ledger->Put(SetKey(set.name(), &key_), value_);
}

}  // namespace fila::queue
