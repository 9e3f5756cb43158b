// Reads the rows of sets and their members (rows.h), for the state machine and for views.
#ifndef FILA_SERVER_QUEUE_ROWS_SETS_SET_ROWS_H_
#define FILA_SERVER_QUEUE_ROWS_SETS_SET_ROWS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "fila/storage/v1/set.pb.h"
#include "server/queue/rows/ledger.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

// These return false if there is no such row.
bool FindSet(const Table& table, std::string_view name, storage::v1::SetState* set);
bool FindSet(const Table& table, uint64_t number, storage::v1::SetState* set);
bool FindMembership(const Table& table, uint64_t set, uint64_t member, storage::v1::StoredMembership* membership);
bool FindMemberRecord(const Table& table, uint64_t member, storage::v1::MemberRecord* record);

// The number of the member that had this id last, if it has ended and has a record; else 0.
uint64_t FindEndedMember(const Table& table, uint32_t queue, std::string_view task_id);

// Up to `members_max` of a set's members, from this number on. They have no results.
std::vector<storage::v1::FoundMember> FindMembers(const Table& table, uint64_t set, uint64_t from, size_t members_max);

void PutMemberRecord(uint64_t member, const storage::v1::MemberRecord& record, Ledger* ledger);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_SETS_SET_ROWS_H_
