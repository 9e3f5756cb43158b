#include "server/queue/machine/state/member_records.h"

#include <cstddef>
#include <vector>

#include "common/base/invariant.h"
#include "server/queue/rows/sets/set_rows.h"

namespace fila::queue {
namespace {

// One step of a sweep, about 500 members.
constexpr Work kMemberSweepBudget = {.rows = 4000, .bytes = uint64_t{2} << 20};
constexpr size_t kMembersOfSweepScan = 128;

std::string_view EndedMemberKey(uint64_t set, const storage::v1::StoredMembership& membership, std::string* key) {
  const bool is_set = !membership.inner_set().empty();
  SetNumberKey(RowKind::kEndedMember, set, key);
  RowWriter(key).String(is_set ? std::string_view() : membership.task().queue());
  return key->append(is_set ? membership.inner_set() : membership.task().task_id());
}

}  // namespace

void MemberRecords::Put(uint64_t member, const storage::v1::MemberRecord& record) {
  PutMemberRecord(member, record, &ledger_);
  if (!HasEnded(record.task())) return;
  value_.clear();
  RowWriter(&value_).Varint(member);
  ledger_.Put(NameKey(RowKind::kMemberId, record.task().queue_number(), record.task().task_id(), &key_), value_);
}

void MemberRecords::ForgetId(uint32_t queue, std::string_view task_id) {
  if (ledger_.Get(NameKey(RowKind::kMemberId, queue, task_id, &key_), &value_)) ledger_.Delete(key_);
}

void MemberRecords::Release(uint64_t set, uint64_t member, storage::v1::StoredMembership* membership) {
  if (membership->shares()) ledger_.Delete(PairKey(RowKind::kSharer, member, set, &key_));
  membership->set_shares(false);
  if (!membership->holds_record()) return;
  membership->set_holds_record(false);
  storage::v1::MemberRecord record;
  const bool known = FindMemberRecord(ledger_.table(), member, &record);
  FILA_INVARIANT(known && record.holders() > 0, "a member's record has gone before its last holder");
  record.set_holders(record.holders() - 1);
  if (record.holders() > 0) return PutMemberRecord(member, record, &ledger_);
  ledger_.Delete(SetNumberKey(RowKind::kMemberRecord, member, &key_));
  const storage::v1::MemberTask& task = record.task();
  if (FindEndedMember(ledger_.table(), task.queue_number(), task.task_id()) != member) return;
  ledger_.Delete(NameKey(RowKind::kMemberId, task.queue_number(), task.task_id(), &key_));
}

void MemberRecords::NoteEnd(uint64_t set, uint64_t member, const storage::v1::StoredMembership& membership) {
  // Only a deleted queue's tasks, which are cancelled, can end after a newer one with their id.
  const bool is_cancelled = membership.task().state() == storage::v1::MEMBER_STATE_CANCELLED;
  if (is_cancelled && FindEndedNamesake(set, membership) > member) return;
  value_.clear();
  RowWriter(&value_).Varint(member);
  ledger_.Put(EndedMemberKey(set, membership, &key_), value_);
}

uint64_t MemberRecords::FindEndedNamesake(uint64_t set, const storage::v1::StoredMembership& membership) {
  return ledger_.Get(EndedMemberKey(set, membership, &key_), &value_) ? RowReader(value_).Varint() : 0;
}

void MemberRecords::Delete(uint64_t set, uint64_t member, storage::v1::StoredMembership* membership) {
  Release(set, member, membership);
  if (HasEnded(membership->task())) ledger_.Delete(EndedMemberKey(set, *membership, &key_));
  ledger_.Delete(PairKey(RowKind::kMember, set, member, &key_));
}

void MemberRecords::Sweep() {
  const Work until = ledger_.work() + kMemberSweepBudget;
  while (meta_.set_sweeps > 0 && !ledger_.work().Reaches(until)) {
    SetChore sweep = TakeSetChore(RowKind::kSetSweep, &meta_.set_sweeps, &ledger_);
    sweep.from = SweepSet(sweep.number, sweep.from, until);
    if (sweep.from != 0) PutSetChore(RowKind::kSetSweep, sweep, &meta_.set_sweeps, &ledger_);
  }
}

uint64_t MemberRecords::SweepSet(uint64_t set, uint64_t from, const Work& until) {
  std::vector<storage::v1::FoundMember> members = FindMembers(ledger_.table(), set, from, kMembersOfSweepScan);
  for (storage::v1::FoundMember& member : members) {
    if (ledger_.work().Reaches(until)) return member.number();
    Delete(set, member.number(), member.mutable_membership());
  }
  return members.size() < kMembersOfSweepScan ? 0 : members.back().number() + 1;
}

SetChore TakeSetChore(RowKind kind, uint64_t* count, Ledger* ledger) {
  SetChore chore;
  std::string first;
  std::string last;
  ledger->Scan(KindKey(kind, &first), SetNumberKey(kind, kNoSequence, &last), [&chore](auto key, auto value) {
    chore = {.number = RowReader(key.substr(1)).BigEndian64(), .from = value.empty() ? 0 : RowReader(value).Varint()};
    return false;
  });
  FILA_INVARIANT(chore.number != 0, "sets have less work left than is counted");
  ledger->Delete(SetNumberKey(kind, chore.number, &first));
  --*count;
  return chore;
}

void PutSetChore(RowKind kind, const SetChore& chore, uint64_t* count, Ledger* ledger) {
  std::string key;
  std::string value;
  if (ledger->Get(SetNumberKey(kind, chore.number, &key), &value)) {
    ledger->Delete(key);  // never overwritten (IsPutOnce)
  } else {
    ++*count;
  }
  value.clear();
  RowWriter(&value).Varint(chore.from);
  ledger->Put(key, value);
}

}  // namespace fila::queue
