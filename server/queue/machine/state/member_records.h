// Owns what sets keep of a task beyond its own rows (docs/internals/task-rules.md, Sets): its record, which has its
// result, and the rows that lead from its id to that and to its memberships. It also deletes the members of sets that
// are gone.
//
// Invariant: a record's `holders` is the number of memberships with `holds_record`.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_MEMBER_RECORDS_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_MEMBER_RECORDS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "fila/storage/v1/set.pb.h"
#include "server/queue/rows/ledger.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

inline bool HasEnded(const storage::v1::MemberTask& task) {
  return task.state() == storage::v1::MEMBER_STATE_DONE || task.state() == storage::v1::MEMBER_STATE_CANCELLED;
}

// Not thread-safe.
class MemberRecords {
 public:
  MemberRecords(Ledger& ledger, MetaRow& meta) : ledger_(ledger), meta_(meta) {}

  // The record has holders. If its task has ended, it is the newest with its id.
  void Put(uint64_t member, const storage::v1::MemberRecord& record);
  // A newer task with this id has ended, which no set keeps.
  void ForgetId(uint32_t queue, std::string_view task_id);
  // Ends the membership's hold on the record, and its sharing. The caller stores or deletes it.
  void Release(uint64_t set, uint64_t member, storage::v1::StoredMembership* membership);
  // A set's ended members can be found by their queue and id. Of several, the newest counts.
  void NoteEnd(uint64_t set, uint64_t member, const storage::v1::StoredMembership& membership);
  // 0 if there is none.
  uint64_t FindEndedNamesake(uint64_t set, const storage::v1::StoredMembership& membership);
  // Releases the membership, and deletes its rows.
  void Delete(uint64_t set, uint64_t member, storage::v1::StoredMembership* membership);
  // Deletes some members of the sets that are gone.
  void Sweep();

 private:
  // Returns the member to go on with, or 0 if none is left.
  uint64_t SweepSet(uint64_t set, uint64_t from, const Work& until);

  Ledger& ledger_;
  MetaRow& meta_;
  std::string key_;
  std::string value_;
};

// A row of kind kSetSweep or kMemberNews: work that takes several entries.
struct SetChore {
  uint64_t number = 0;
  uint64_t from = 0;
};
// Deletes and returns the first row of this kind. `count` is their number, and not 0.
SetChore TakeSetChore(RowKind kind, uint64_t* count, Ledger* ledger);
// Replaces any with the same number.
void PutSetChore(RowKind kind, const SetChore& chore, uint64_t* count, Ledger* ledger);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_MEMBER_RECORDS_H_
