#include "server/queue/machine/state/memberships.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/common/tasks/set_states.h"
#include "server/queue/rows/sets/set_rows.h"

namespace fila::queue {
namespace {

using storage::v1::MemberRecord;
using storage::v1::MemberState;
using storage::v1::MemberTask;
using storage::v1::SetState;
using storage::v1::StoredMembership;

// One step through the news. Records have the results, so bytes matter.
constexpr Work kNewsBudget = {.rows = 8000, .bytes = uint64_t{2} << 20};
// A cancel asks this many of the sets that share a task. If there are more, it spares the task.
constexpr size_t kSharersAskedMax = 8;

MemberTask DescribeMember(const Memberships::Task& task, MemberState state) {
  MemberTask described;
  described.set_state(state);
  // Only a task that is cancelled with its queue has no name for that. Its sets keep the one that they have.
  if (!task.queue.deleted()) described.set_queue(task.queue.name);
  described.set_queue_number(task.queue.row.number);
  described.set_task_id(task.id.data(), task.id.size());
  return described;
}

void CopyResult(const TaskRow& row, MemberRecord* record) {
  record->set_result(row.result.data(), row.result.size());
  record->set_result_problem(row.result_problem.data(), row.result_problem.size());
}

MemberState StateOfUncancelled(const TaskRow& row) {
  if (row.state == TaskState::kEnded) return storage::v1::MEMBER_STATE_DONE;
  return row.state == TaskState::kDead ? storage::v1::MEMBER_STATE_DEAD : storage::v1::MEMBER_STATE_PENDING;
}

}  // namespace

void Memberships::Join(SetState* set, const Task& task) {
  task.row->member_of = set->number();
  if (!set->lists_members()) {
    sets_.Join(set);
    return;
  }
  task.row->member = meta_.next_token++;
  task.row->listed_in = set->number();
  StoredMembership membership;
  *membership.mutable_task() = DescribeMember(task, storage::v1::MEMBER_STATE_PENDING);
  sets_.AddMember(set, task.row->member, membership);
}

void Memberships::FollowUp(const SetState& set, const Task& task) {
  task.row->member_of = set.parent_number();
  if (!set.lists_members()) return;
  task.row->member = set.number();
  task.row->ends_set = true;
  SetState parent;
  if (sets_.FindByNumber(set.parent_number(), &parent) && parent.lists_members()) task.row->listed_in = parent.number();
  if (parent.finished()) task.row->member_of = 0;  // while this set had failed
  TellSets(task, storage::v1::MEMBER_STATE_PENDING);
}

void Memberships::TakeOver(const TaskRow& dead, const Task& task) {
  task.row->failed_in = dead.failed_in;
  task.row->died_in = dead.died_in;
  task.row->wanted_alone = dead.wanted_alone;
  task.row->member = dead.member;
  task.row->listed_in = dead.listed_in;
  task.row->shared = dead.shared;
  task.row->ends_set = dead.ends_set;
  Revive(task);
}

bool Memberships::Share(SetState* set, const Task& task) {
  TaskRow& row = *task.row;
  StoredMembership membership;
  const bool was_member = row.member != 0 && FindMembership(ledger_.table(), set->number(), row.member, &membership);
  if (was_member && !membership.withdrawn()) return false;
  const bool had_number = row.member != 0;
  if (!had_number) row.member = meta_.next_token++;
  MemberRecord record;
  if (!FindMemberRecord(ledger_.table(), row.member, &record)) {
    *record.mutable_task() = DescribeMember(task, StateOfUncancelled(row));
    CopyResult(row, &record);
  }
  record.set_holders(record.holders() + 1);
  records_.Put(row.member, record);

  if (was_member) sets_.DropMember(set, row.member, membership);
  *membership.mutable_task() = record.task();
  membership.set_withdrawn(false);
  membership.set_holds_record(true);
  membership.set_shares(row.state != TaskState::kEnded);
  sets_.AddMember(set, row.member, membership);
  if (!membership.shares()) return !had_number;
  ledger_.Put(PairKey(RowKind::kSharer, row.member, set->number(), &key_), "");
  // So its worker sees a set, and can add the tasks that it needs to that.
  SetState shown;
  const bool adopts = row.state != TaskState::kDead && (!sets_.FindByNumber(row.member_of, &shown) || shown.finished());
  if (adopts) row.member_of = set->number();
  return !std::exchange(row.shared, true) || adopts;
}

void Memberships::Die(const Task& task) {
  TaskRow& row = *task.row;
  const uint64_t set = std::exchange(row.member_of, 0);
  const uint64_t counting = set == row.listed_in ? 0 : set;
  if (sets_.Leave(counting, row.last_end)) row.failed_in = counting;
  if (entry_.version >= kApplyVersionOfLateAcks) row.died_in = counting;
  TellSets(task, storage::v1::MEMBER_STATE_DEAD);
}

void Memberships::Revive(const Task& task) {
  TaskRow& row = *task.row;
  const uint64_t died_in = std::exchange(row.died_in, 0);
  const uint64_t failed_in = std::exchange(row.failed_in, 0);
  if (row.member_of == 0) row.member_of = sets_.Rejoin(failed_in);
  if (row.member == 0 || entry_.Planted(PlantedBug::kRedrivenNotCounted)) return;
  TellSets(task, storage::v1::MEMBER_STATE_PENDING);
  for (const uint64_t set : {row.listed_in, died_in}) {
    if (row.member_of == 0 && IsCountedBy(set, row.member)) row.member_of = set;
  }
}

void Memberships::End(const Task& task, LeaseEnd end) {
  TaskRow& row = *task.row;
  const uint64_t set = std::exchange(row.member_of, 0);
  if (set != row.listed_in) sets_.Leave(set, end);
  if (row.member == 0 && task.queue.row.had_members) records_.ForgetId(task.queue.row.number, task.id);
  TellSets(task, end == LeaseEnd::kAcked ? storage::v1::MEMBER_STATE_DONE : storage::v1::MEMBER_STATE_CANCELLED);
  if (row.ends_set) sets_.NoteEndOfFollowUp(row.member);
  // It keeps its number, so that a set recognises it in a duplicate.
  row.listed_in = 0;
  row.shared = row.wanted_alone = row.ends_set = false;
}

void Memberships::LetGo(TaskRow* row) {
  row->member = row->listed_in = 0;
  row->shared = row->wanted_alone = row->ends_set = false;
}

void Memberships::TellSets(const Task& task, MemberState state) {
  const TaskRow& row = *task.row;
  if (row.member == 0) return;
  MemberRecord record;
  if (row.shared) FindMemberRecord(ledger_.table(), row.member, &record);
  *record.mutable_task() = DescribeMember(task, state);
  const bool ended = HasEnded(record.task());
  SetState own;
  StoredMembership membership;
  if (FindListening(row.listed_in, row.member, &own, &membership)) {
    if (ended && !membership.holds_record()) record.set_holders(record.holders() + 1);
    if (ended) membership.set_holds_record(true);
    Tell(&own, row.member, &membership, record.task());
  }
  if (record.holders() > 0) {
    if (state == storage::v1::MEMBER_STATE_DONE) CopyResult(row, &record);
    records_.Put(row.member, record);
    if (row.shared) TellSharers({.number = row.member}, record.task());
  } else if (ended) {
    records_.ForgetId(task.queue.row.number, task.id);
  }
}

void Memberships::TellSharers(const SetChore& news, const MemberTask& task) {
  size_t& left = SharersLeft();
  if (left == 0) return PutSetChore(RowKind::kMemberNews, news, &meta_.member_news, &ledger_);
  std::vector<uint64_t> sharers = FindSharers(news.number, news.from, left + 1);
  if (sharers.size() > left) {
    PutSetChore(RowKind::kMemberNews, {.number = news.number, .from = sharers.back()}, &meta_.member_news, &ledger_);
    sharers.pop_back();
  }
  left -= std::max<size_t>(sharers.size(), 1);
  SetState set;
  StoredMembership membership;
  for (const uint64_t sharer : sharers) {
    if (FindListening(sharer, news.number, &set, &membership)) Tell(&set, news.number, &membership, task);
  }
}

std::vector<uint64_t> Memberships::FindSharers(uint64_t member, uint64_t from, size_t sets_max) {
  std::vector<uint64_t> sharers;
  std::string last;
  PairKey(RowKind::kSharer, member, kNoSequence, &last);
  ledger_.Scan(PairKey(RowKind::kSharer, member, from, &key_), last, [&](std::string_view key, auto) {
    sharers.push_back(RowReader(key.substr(key.size() - sizeof(uint64_t))).BigEndian64());
    return sharers.size() < sets_max;
  });
  return sharers;
}

void Memberships::TellParent(const SetState& set) {
  SetState parent;
  StoredMembership membership;
  if (set.finished() || !FindListening(set.parent_number(), set.number(), &parent, &membership)) return;
  MemberTask task;
  task.set_state(HasFailed(set) ? storage::v1::MEMBER_STATE_DEAD : storage::v1::MEMBER_STATE_PENDING);
  if (task.state() == membership.task().state()) return;
  if (SharersLeft() == 0)
    return PutSetChore(RowKind::kMemberNews, {.number = set.number()}, &meta_.member_news, &ledger_);
  --SharersLeft();
  Tell(&parent, set.number(), &membership, task);
}

bool Memberships::IsCountedBy(uint64_t set, uint64_t member) {
  SetState state;
  StoredMembership membership;
  return FindListening(set, member, &state, &membership) && !state.finished();
}

bool Memberships::FindListening(uint64_t number, uint64_t member, SetState* set, StoredMembership* membership) {
  return sets_.FindByNumber(number, set) && FindMembership(ledger_.table(), number, member, membership) &&
         !membership->withdrawn();
}

void Memberships::Tell(SetState* set, uint64_t member, StoredMembership* membership, const MemberTask& task) {
  const MemberState before = membership->task().state();
  membership->mutable_task()->MergeFrom(task);
  sets_.PutMember(set, member, *membership, before);
}

size_t& Memberships::SharersLeft() {
  if (std::exchange(counted_entry_, entry_.index) != entry_.index) sharers_left_ = kSharersPerEntryMax;
  return sharers_left_;
}

bool Memberships::IsWantedElsewhere(uint64_t set, const TaskRow& row) {
  // Without a set of its own, it came from a plain call, or from a set that has only counts.
  if (row.wanted_alone || row.listed_in == 0) return true;
  std::vector<uint64_t> sets = row.shared ? FindSharers(row.member, 0, kSharersAskedMax + 1) : std::vector<uint64_t>();
  if (sets.size() > kSharersAskedMax) return true;
  sets.push_back(row.listed_in);
  return std::ranges::any_of(sets, [&](uint64_t other) { return other != set && IsCountedBy(other, row.member); });
}

void Memberships::Withdraw(SetState* set, StoredMembership* membership, TaskRow* row) {
  const MemberState before = membership->task().state();
  records_.Release(set->number(), row->member, membership);
  membership->set_withdrawn(true);
  membership->mutable_task()->set_state(storage::v1::MEMBER_STATE_CANCELLED);
  sets_.PutMember(set, row->member, *membership, before);
  if (row->member_of == set->number()) row->member_of = 0;
}

void Memberships::Step() {
  const Work until = ledger_.work() + kNewsBudget;
  while (meta_.member_news > 0 && SharersLeft() > 0 && !ledger_.work().Reaches(until)) {
    const SetChore news = TakeSetChore(RowKind::kMemberNews, &meta_.member_news, &ledger_);
    if (SetState inner; sets_.FindByNumber(news.number, &inner) && !inner.finished()) {
      TellParent(inner);
      continue;
    }
    MemberRecord record;  // without one, no set shares the task any more
    FindMemberRecord(ledger_.table(), news.number, &record);
    TellSharers(news, record.task());
  }
  records_.Sweep();
}

}  // namespace fila::queue
