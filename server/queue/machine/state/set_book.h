// Keeps the sets, and lists and counts their members (docs/internals/task-rules.md, Sets). Their commands are in
// task_set.cc, and memberships.h tells them what happens to their tasks.
//
// A set inside another is a member of it from the moment it is opened, and hands that on to its follow-up task. The
// outer set must exist first, so there are no cycles. It is dead there while it has failed.
// The outer set is not abandoned before the inner one has finished or is gone.
//
// One small command can finish a thousand sets. So the content of a follow-up task is written when its set is opened,
// and the task refers to that row.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_SET_BOOK_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_SET_BOOK_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/member_records.h"
#include "server/queue/outcome.h"

namespace fila::queue {

// How long a set keeps its name after it has finished, and its members after its follow-up task has ended.
inline constexpr int64_t kFinishedSetKeptUs = 600'000'000;
// As long as a set can be idle.
inline constexpr int64_t kTombstoneKeptUs = int64_t{366} * 86'400'000'000;
// What a set tells its follow-up task: its name, and how many members are done and have failed.
inline constexpr std::array<std::string_view, 3> kSetHeaders = {"fila-set", "fila-set-done", "fila-set-failed"};

// Where a function takes the number of a set, that can be 0, or the set can be gone. Not thread-safe.
class SetBook {
 public:
  SetBook(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, Hints& hints)
      : entry_(entry), ledger_(ledger), meta_(meta), hints_(hints), records_(ledger, meta) {}

  MemberRecords& records() { return records_; }

  bool Find(std::string_view name, storage::v1::SetState* set);
  bool FindByNumber(uint64_t number, storage::v1::SetState* set);
  bool FindUnfinished(std::string_view name, storage::v1::SetState* set);
  // The number of the set, if a duplicate that names it must be its member; else 0. Only apply version 8 asks that.
  uint64_t RequiredSet(std::string_view name);
  void Put(const storage::v1::SetState& set);

  // Opens a set, or compares the definition with that of the set which has the name.
  void Open(const storage::v1::ChangeSetCommand& command, storage::v1::SetOutcome* outcome);
  // These two leave it to the caller to store the set. Finish it once its follow-up task is added.
  void Close(storage::v1::SetState* set);
  void Finish(storage::v1::SetState* set);
  // Plans to forget a set that lists its members.
  void NoteEndOfFollowUp(uint64_t number);
  // If it has not finished, it fails as a member of its parent. Its members' rows are left to a sweep.
  // An open set of an outbox leaves a tombstone, if it has members.
  void Forget(storage::v1::SetState* set);
  // Forgets the set if its time has come.
  void Look(std::string_view name);

  // The next three are for sets that list their members. They change the counts, and store the set.
  //
  // A new member takes the place of one with the same id that has ended.
  void AddMember(storage::v1::SetState* set, uint64_t member, const storage::v1::StoredMembership& membership);
  // `before`: its state as the set last knew it.
  void PutMember(storage::v1::SetState* set, uint64_t member, const storage::v1::StoredMembership& membership,
                 storage::v1::MemberState before);
  void DropMember(storage::v1::SetState* set, uint64_t member, storage::v1::StoredMembership membership);

  // The next three are for the sets of older versions, which have only counts. Leave and Rejoin ignore other sets.
  //
  // Counts a new member, and returns the set's number.
  uint64_t Join(storage::v1::SetState* set);
  // Counts a member as done if it was acked, else as failed. Returns whether a redrive would make it count again.
  bool Leave(uint64_t number, LeaseEnd end);
  // Counts a failed member as pending again. Returns the set's number, or 0 if it no longer waits.
  uint64_t Rejoin(uint64_t number);
  // The closed sets whose last member has left since the last call, and those that had failed and go on.
  bool has_emptied() const { return !emptied_.empty(); }
  std::vector<std::string> TakeEmptied() { return std::exchange(emptied_, {}); }

 private:
  // Moves a member from one count to another, and stores the set.
  void Recount(storage::v1::SetState* set, storage::v1::MemberState before, storage::v1::MemberState after);
  // For an open that finds its name taken.
  storage::v1::SetStatus Compare(const storage::v1::SetState& set, const storage::v1::SetDefinition& definition);
  // Lets a finished set go on under the id of its follow-up task.
  void GiveUpName(storage::v1::SetState* set);
  void WakeWaits(const storage::v1::SetState& set);
  void PutTombstone(const storage::v1::SetState& set);
  void JoinParent(storage::v1::SetState* set, storage::v1::SetState* parent);
  void FailInParent(const storage::v1::SetState& set);
  // Moves the set's due row to its `forget_us`.
  void PlanLook(storage::v1::SetState* set);
  // Call these before a set that has changed is stored: one that has not finished, or one that just has.
  void HoldParent(storage::v1::SetState* set);
  void ReleaseParent(storage::v1::SetState* set);
  void PutFollowUp(const storage::v1::SetState& set, storage::v1::EnqueueCommand follow_up);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  Hints& hints_;
  MemberRecords records_;
  std::vector<std::string> emptied_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_SET_BOOK_H_
