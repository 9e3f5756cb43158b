#include "server/queue/machine/state/set_book.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "server/common/tasks/set_states.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/hash.h"
#include "server/queue/rows/sets/set_rows.h"

namespace fila::queue {
namespace {

using storage::v1::MemberState;
using storage::v1::SetState;
using storage::v1::StoredMembership;

// Tasks have due rows of the same kind, under their sequence numbers, which never get this high.
std::string_view LookKey(const SetState& set, std::string* key) {
  return DueKey(RowKind::kExpiryDue, set.look_us(), set.number() | uint64_t{1} << 63, key);
}

std::string PlannedTaskId(const SetState& set) { return absl::StrCat("set:", set.name(), ":", set.number()); }

// The due row stays where it is, and Look moves it. That saves each member two writes.
void NoteActivity(int64_t now_us, SetState* set) {
  if (set->closed()) return;
  set->set_forget_us(set->inner_sets() > 0 ? 0 : Later(now_us, std::max<int64_t>(set->abandon_after_us(), 1)));
}

void AddToCount(MemberState state, int64_t change, SetState* set) {
  const auto by = static_cast<uint64_t>(change);
  if (state == storage::v1::MEMBER_STATE_PENDING) {
    set->set_pending(set->pending() + by);
  } else if (state == storage::v1::MEMBER_STATE_DONE) {
    set->set_done(set->done() + by);
  } else if (state != storage::v1::MEMBER_STATE_UNSPECIFIED) {
    set->set_failed(set->failed() + by);
  }
}

// Leaves out what depends on the call, or on the node that took it, and what makes no difference to the set.
uint64_t DefinitionHash(storage::v1::SetDefinition definition, const SetState& set, uint32_t apply_version) {
  if (set.lists_members()) definition.clear_count_redriven();
  if (apply_version >= kApplyVersionOfTraces) {  // an older build hashes them as unknown fields
    definition.mutable_follow_up()->mutable_tasks(0)->clear_traceparent();
    definition.mutable_follow_up()->mutable_tasks(0)->clear_tracestate();
  }
  definition.mutable_follow_up()->clear_call();
  definition.mutable_follow_up()->clear_dedup_window_us();
  definition.mutable_follow_up()->clear_max_attempts();
  return Hash64(definition.SerializeAsString(), 0);
}

}  // namespace

void SetBook::HoldParent(SetState* set) {
  if (set->parent_number() == 0 || set->holds_parent() || entry_.version < kApplyVersionOfHeldParents) return;
  SetState parent;
  if (entry_.Planted(PlantedBug::kParentAbandoned) || !FindByNumber(set->parent_number(), &parent)) return;
  set->set_holds_parent(true);
  parent.set_inner_sets(parent.inner_sets() + 1);
  NoteActivity(entry_.now_us, &parent);
  Put(parent);
}

void SetBook::ReleaseParent(SetState* set) {
  SetState parent;
  if (!set->holds_parent() || !FindByNumber(set->parent_number(), &parent)) return;
  set->set_holds_parent(false);
  parent.set_inner_sets(parent.inner_sets() - 1);
  NoteActivity(entry_.now_us, &parent);
  if (parent.look_us() == 0) PlanLook(&parent);
  Put(parent);
}

void SetBook::Recount(SetState* set, MemberState before, MemberState after) {
  if (set->finished()) return;  // its follow-up task has the final counts
  const bool had_failed = HasFailed(*set);
  AddToCount(before, -1, set);
  AddToCount(after, 1, set);
  NoteActivity(entry_.now_us, set);
  HoldParent(set);
  Put(*set);
  if (had_failed || (set->pending() == 0 && (set->closed() || entry_.Planted(PlantedBug::kFollowUpTooEarly)))) {
    emptied_.push_back(set->name());
  }
}

void SetBook::PutMember(SetState* set, uint64_t member, const StoredMembership& membership, MemberState before) {
  std::ignore = membership.SerializeToString(&value_);
  ledger_.Put(PairKey(RowKind::kMember, set->number(), member, &key_), value_);
  if (membership.task().state() == before) return;
  if (HasEnded(membership.task()) && !set->finished()) records_.NoteEnd(set->number(), member, membership);
  Recount(set, before, membership.task().state());
}

// Otherwise a fan-out that runs again after the dedup window would have each result twice. And nothing could mend a set
// that requires success, once a member was cancelled or its dead letter dropped.
void SetBook::AddMember(SetState* set, uint64_t member, const StoredMembership& membership) {
  const uint64_t earlier = set->done() + set->failed() == 0 ? 0 : records_.FindEndedNamesake(set->number(), membership);
  StoredMembership old;
  if (earlier != 0 && FindMembership(ledger_.table(), set->number(), earlier, &old)) DropMember(set, earlier, old);
  PutMember(set, member, membership, storage::v1::MEMBER_STATE_UNSPECIFIED);
}

void SetBook::DropMember(SetState* set, uint64_t member, StoredMembership membership) {
  records_.Delete(set->number(), member, &membership);
  Recount(set, membership.task().state(), storage::v1::MEMBER_STATE_UNSPECIFIED);
}

uint64_t SetBook::Join(SetState* set) {
  Recount(set, storage::v1::MEMBER_STATE_UNSPECIFIED, storage::v1::MEMBER_STATE_PENDING);
  return set->number();
}

bool SetBook::Leave(uint64_t number, LeaseEnd end) {
  SetState set;
  if (!FindByNumber(number, &set) || set.lists_members()) return false;
  FILA_INVARIANT(set.pending() > 0, "a set has more members than it counts");
  Recount(&set, storage::v1::MEMBER_STATE_PENDING,
          end == LeaseEnd::kAcked ? storage::v1::MEMBER_STATE_DONE : storage::v1::MEMBER_STATE_CANCELLED);
  return set.count_redriven();
}

uint64_t SetBook::Rejoin(uint64_t number) {
  SetState set;
  if (!FindByNumber(number, &set) || set.finished() || set.lists_members()) return 0;
  if (entry_.Planted(PlantedBug::kRedrivenNotCounted)) return 0;
  Recount(&set, storage::v1::MEMBER_STATE_DEAD, storage::v1::MEMBER_STATE_PENDING);
  return number;
}

bool SetBook::FindByNumber(uint64_t number, SetState* set) { return FindSet(ledger_.table(), number, set); }

void SetBook::Look(std::string_view name) {
  SetState set;
  const bool known = Find(name, &set);
  FILA_INVARIANT(known, "a due row outlived its set");
  if (set.forget_us() != 0 && set.forget_us() <= entry_.now_us) return Forget(&set);
  PlanLook(&set);
  Put(set);
}

// Its members keep its number, which no other set gets.
void SetBook::Forget(SetState* set) {
  set->set_forget_us(0);
  PlanLook(set);
  ledger_.Delete(SetKey(set->name(), &key_));
  if (IsTombstone(*set)) return;
  WakeWaits(*set);
  ledger_.Delete(SetNumberKey(RowKind::kSetNumber, set->number(), &key_));
  if (set->lists_members() && set->pending() + set->done() + set->failed() > 0) {
    ledger_.Put(SetNumberKey(RowKind::kSetSweep, set->number(), &key_), "");
    ++meta_.set_sweeps;
    if (set->from_outbox() && !set->closed()) PutTombstone(*set);
  }
  if (set->finished()) return;
  ledger_.Delete(SetNumberKey(RowKind::kFollowUp, set->number(), &key_));
  ReleaseParent(set);
  FailInParent(*set);
}

void SetBook::PutTombstone(const SetState& set) {
  SetState tombstone;
  tombstone.set_name(TombstoneName(set.name()));
  tombstone.set_number(set.number());
  tombstone.set_queue(set.queue());
  tombstone.set_closed(true);
  tombstone.set_finished(true);
  tombstone.set_forget_us(Later(entry_.now_us, kTombstoneKeptUs));
  PlanLook(&tombstone);
  Put(tombstone);
}

void SetBook::PlanLook(SetState* set) {
  if (set->look_us() != 0) ledger_.Delete(LookKey(*set, &key_));
  set->set_look_us(set->forget_us());
  if (set->look_us() == 0) return;
  ledger_.Put(LookKey(*set, &key_), Encoded(TaskName{kNoQueue, set->name()}, &value_));
  meta_.expiry_due_us = std::min(meta_.expiry_due_us, set->look_us());
}

bool SetBook::Find(std::string_view name, SetState* set) { return FindSet(ledger_.table(), name, set); }

uint64_t SetBook::RequiredSet(std::string_view name) {
  if (name.empty() || entry_.version != kApplyVersionOfOutsiders) return 0;
  SetState set;
  return FindUnfinished(name, &set) ? set.number() : 0;
}

void SetBook::Put(const SetState& set) {
  std::ignore = set.SerializeToString(&value_);
  ledger_.Put(SetKey(set.name(), &key_), value_);
  if (EndsWaits(set)) WakeWaits(set);
}

void SetBook::WakeWaits(const SetState& set) {
  hints_.ended.insert(hints_.ended.end(), {EndOfSet(set.name()), EndOfSet(set.number())});
}

bool SetBook::FindUnfinished(std::string_view name, SetState* set) { return Find(name, set) && !set->finished(); }

void SetBook::Open(const storage::v1::ChangeSetCommand& command, storage::v1::SetOutcome* outcome) {
  const storage::v1::SetDefinition& definition = command.open();
  if (definition.follow_up().tasks_size() != 1) return outcome->clear_status();
  SetState* set = outcome->mutable_set();
  if (Find(command.name(), set)) {
    if (set->name_free_us() == 0 || set->name_free_us() > entry_.now_us) {
      outcome->set_status(Compare(*set, definition));
      if (outcome->status() != storage::v1::SET_STATUS_OK || !set->from_outbox() || set->finished()) return;
      set->set_opened_us(entry_.now_us);
      return Put(*set);
    }
    GiveUpName(set);
    set->Clear();
  }
  SetState parent;
  if (entry_.version >= kApplyVersionOfComposedSets) {
    const std::string& outer = definition.follow_up().tasks(0).set();
    if (!outer.empty() && !FindUnfinished(outer, &parent)) {
      return outcome->set_status(storage::v1::SET_STATUS_PARENT_NOT_OPEN);
    }
    set->set_count_redriven(definition.count_redriven());
  }
  if (entry_.version >= kApplyVersionOfSetMembers) {
    if (SetState tombstone; Find(TombstoneName(command.name()), &tombstone)) {
      if (definition.from_outbox()) return outcome->set_status(storage::v1::SET_STATUS_GONE);
      Forget(&tombstone);
    }
    set->set_lists_members(true);
    set->set_count_redriven(true);
    set->set_require_success(definition.require_success() || parent.require_success());
    set->set_from_outbox(definition.from_outbox());
    if (set->from_outbox()) set->set_opened_us(entry_.now_us);
  }
  set->set_name(command.name());
  set->set_number(meta_.next_token++);
  set->set_queue(definition.follow_up().queue());
  set->set_task_id(PlannedTaskId(*set));
  set->set_abandon_after_us(definition.abandon_after_us());
  set->set_definition_hash(DefinitionHash(definition, *set, entry_.version));
  if (parent.number() != 0) JoinParent(set, &parent);
  NoteActivity(entry_.now_us, set);
  PlanLook(set);
  HoldParent(set);
  Put(*set);
  PutFollowUp(*set, definition.follow_up());
}

storage::v1::SetStatus SetBook::Compare(const SetState& set, const storage::v1::SetDefinition& definition) {
  if (set.definition_hash() != DefinitionHash(definition, set, entry_.version))
    return storage::v1::SET_STATUS_DIFFERENT;
  if (set.parent_number() == 0 || entry_.version < kApplyVersionOfHeldParents) return storage::v1::SET_STATUS_OK;
  // Success would tell the caller that the set with that name waits for this one.
  SetState parent;
  if (!Find(set.parent(), &parent)) return storage::v1::SET_STATUS_PARENT_NOT_OPEN;
  return parent.number() == set.parent_number() ? storage::v1::SET_STATUS_OK : storage::v1::SET_STATUS_OTHER_PARENT;
}

void SetBook::GiveUpName(SetState* set) {
  ledger_.Delete(SetKey(set->name(), &key_));
  set->set_name(PlannedTaskId(*set));
  PlanLook(set);
  Put(*set);
  ledger_.Delete(SetNumberKey(RowKind::kSetNumber, set->number(), &key_));  // never overwritten (IsPutOnce)
  ledger_.Put(key_, Encoded(SetNumberRow{.name = set->name(), .follow_up = {}}, &value_));
}

void SetBook::JoinParent(SetState* set, SetState* parent) {
  set->set_parent(parent->name());
  set->set_parent_number(parent->number());
  if (!parent->lists_members()) {
    Join(parent);
    return;
  }
  StoredMembership membership;
  membership.set_inner_set(set->name());
  membership.mutable_task()->set_state(storage::v1::MEMBER_STATE_PENDING);
  membership.mutable_task()->set_queue(set->queue());
  membership.mutable_task()->set_task_id(set->task_id());
  AddMember(parent, set->number(), membership);
}

void SetBook::FailInParent(const SetState& set) {
  StoredMembership membership;
  if (!set.lists_members() || !FindMembership(ledger_.table(), set.parent_number(), set.number(), &membership)) {
    Leave(set.parent_number(), LeaseEnd::kCancelled);
    return;
  }
  SetState parent;
  if (!FindByNumber(set.parent_number(), &parent)) return;
  const MemberState before = membership.task().state();
  membership.mutable_task()->set_state(storage::v1::MEMBER_STATE_CANCELLED);
  PutMember(&parent, set.number(), membership, before);
}

void SetBook::Close(SetState* set) {
  set->set_closed(true);
  if (set->from_outbox()) set->set_closed_us(entry_.now_us);
  set->set_forget_us(0);
  PlanLook(set);
  HoldParent(set);
}

void SetBook::Finish(SetState* set) {
  ReleaseParent(set);
  set->set_finished(true);
  if (set->lists_members()) return set->set_name_free_us(Later(entry_.now_us, kFinishedSetKeptUs));
  set->set_forget_us(Later(entry_.now_us, kFinishedSetKeptUs));
  PlanLook(set);
}

void SetBook::NoteEndOfFollowUp(uint64_t number) {
  SetState set;
  if (!FindByNumber(number, &set)) return;
  set.set_forget_us(Later(entry_.now_us, kFinishedSetKeptUs));
  PlanLook(&set);
  Put(set);
}

void SetBook::PutFollowUp(const SetState& set, storage::v1::EnqueueCommand follow_up) {
  storage::v1::TaskToAdd* task = follow_up.mutable_tasks(0);
  std::vector<HeaderView> headers;
  for (const storage::v1::Header& header : task->headers()) {
    if (std::ranges::count(kSetHeaders, header.name()) == 0) headers.push_back({header.name(), header.value()});
  }
  value_.clear();
  AppendContent({}, headers, task->payload(), &value_);
  ledger_.Put(SetNumberKey(RowKind::kFollowUp, set.number(), &key_), value_);
  const uint64_t content_bytes = ContentBytes({}, headers, task->payload());
  task->clear_headers();
  task->clear_payload();
  follow_up.clear_call();
  value_.clear();
  Encode(SetNumberRow{.name = set.name(), .content_bytes = content_bytes, .follow_up = follow_up.SerializeAsString()},
         &value_);
  ledger_.Put(SetNumberKey(RowKind::kSetNumber, set.number(), &key_), value_);
}

}  // namespace fila::queue
