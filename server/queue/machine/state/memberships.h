// Tells sets what happens to their tasks (docs/internals/task-rules.md, Sets).
//
// The set that added a task is its own set, and hears of each change at once. A set that adds it again shares it. Any
// number of sets can do that, so an entry tells only some of them, and leaves the rest to later entries. A set compares
// what it hears with what it knows, so hearing something twice, or missing a state in between, does no harm.
//
// The sets of older versions have only counts. They hear of a task through its `member_of`, and share nothing.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_MEMBERSHIPS_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_MEMBERSHIPS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "fila/storage/v1/set.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/member_records.h"
#include "server/queue/machine/state/set_book.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// How many sets one entry tells about the tasks that they share, or about their inner sets.
// Each can finish because of it.
inline constexpr size_t kSharersPerEntryMax = 500;

// The functions change the task's row, and leave it to the caller to store it. Not thread-safe.
class Memberships {
 public:
  struct Task {
    const CachedQueue& queue;
    std::string_view id;
    TaskRow* row;
  };

  Memberships(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, SetBook& sets)
      : entry_(entry), ledger_(ledger), meta_(meta), sets_(sets), records_(sets.records()) {}

  // For a new task. It is a member of the set, or the set's follow-up, or it was `dead` in another queue.
  void Join(storage::v1::SetState* set, const Task& task);
  void FollowUp(const storage::v1::SetState& set, const Task& task);
  void TakeOver(const TaskRow& dead, const Task& task);
  // For a task that exists, in any state but cancelled, and a set that lists its members. Does nothing if it is one.
  // Returns whether the row has changed.
  bool Share(storage::v1::SetState* set, const Task& task);

  void Die(const Task& task);
  void Revive(const Task& task);
  void End(const Task& task, LeaseEnd end);
  // Call this for the row that TakeOver has copied, before it ends.
  static void LetGo(TaskRow* row);

  // An unfinished set is dead in its parent while it has failed, and pending otherwise.
  void TellParent(const storage::v1::SetState& set);

  // Whether a plain call has added the unfinished task too, or another set waits for it.
  bool IsWantedElsewhere(uint64_t set, const TaskRow& row);
  // The set counts the task as cancelled, and hears no more of it.
  void Withdraw(storage::v1::SetState* set, storage::v1::StoredMembership* membership, TaskRow* row);

  // Does some of the work that earlier entries have left, as counted in MetaRow.
  void Step();

 private:
  void TellSets(const Task& task, storage::v1::MemberState state);
  // Whether the set is unfinished, and has this member.
  bool IsCountedBy(uint64_t set, uint64_t member);
  std::vector<uint64_t> FindSharers(uint64_t member, uint64_t from, size_t sets_max);
  // Tells the sets that share a task, from the number `news.from` on.
  void TellSharers(const SetChore& news, const storage::v1::MemberTask& task);
  bool FindListening(uint64_t number, uint64_t member, storage::v1::SetState* set,
                     storage::v1::StoredMembership* membership);
  void Tell(storage::v1::SetState* set, uint64_t member, storage::v1::StoredMembership* membership,
            const storage::v1::MemberTask& task);
  // How many more sharers this entry can tell.
  size_t& SharersLeft();

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  SetBook& sets_;
  MemberRecords& records_;
  LogIndex counted_entry_ = 0;
  size_t sharers_left_ = 0;
  std::string key_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_MEMBERSHIPS_H_
