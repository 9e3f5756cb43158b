#include "server/queue/rows/sets/set_rows.h"

#include "common/base/invariant.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {
namespace {

void ParseRowOfSet(std::string_view bytes, google::protobuf::MessageLite* row) {
  const bool parsed = row->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  FILA_INVARIANT(parsed, "a row of a set can't be decoded");
}

bool FindRowOfSet(const Table& table, std::string_view key, google::protobuf::MessageLite* row) {
  std::string bytes;
  if (!table.Get(key, &bytes)) return false;
  ParseRowOfSet(bytes, row);
  return true;
}

}  // namespace

bool FindSet(const Table& table, std::string_view name, storage::v1::SetState* set) {
  std::string key;
  return FindRowOfSet(table, SetKey(name, &key), set);
}

bool FindSet(const Table& table, uint64_t number, storage::v1::SetState* set) {
  const std::string name = FindSetName(table, number);
  if (name.empty()) return false;
  const bool known = FindSet(table, name, set);
  FILA_INVARIANT(known, "a set's number outlived it");
  return true;
}

bool FindMembership(const Table& table, uint64_t set, uint64_t member, storage::v1::StoredMembership* membership) {
  std::string key;
  return FindRowOfSet(table, PairKey(RowKind::kMember, set, member, &key), membership);
}

bool FindMemberRecord(const Table& table, uint64_t member, storage::v1::MemberRecord* record) {
  std::string key;
  return FindRowOfSet(table, SetNumberKey(RowKind::kMemberRecord, member, &key), record);
}

uint64_t FindEndedMember(const Table& table, uint32_t queue, std::string_view task_id) {
  std::string key;
  std::string bytes;
  return table.Get(NameKey(RowKind::kMemberId, queue, task_id, &key), &bytes) ? RowReader(bytes).Varint() : 0;
}

std::vector<storage::v1::FoundMember> FindMembers(const Table& table, uint64_t set, uint64_t from, size_t members_max) {
  std::vector<storage::v1::FoundMember> members;
  std::string first;
  std::string last;
  PairKey(RowKind::kMember, set, kNoSequence, &last);
  table.Scan(PairKey(RowKind::kMember, set, from, &first), last, [&](std::string_view key, std::string_view value) {
    storage::v1::FoundMember& member = members.emplace_back();
    member.set_set(set);
    member.set_number(RowReader(key.substr(key.size() - sizeof(uint64_t))).BigEndian64());
    ParseRowOfSet(value, member.mutable_membership());
    return members.size() < members_max;
  });
  return members;
}

void PutMemberRecord(uint64_t member, const storage::v1::MemberRecord& record, Ledger* ledger) {
  std::string key;
  ledger->Put(SetNumberKey(RowKind::kMemberRecord, member, &key), record.SerializeAsString());
}

}  // namespace fila::queue
