// A node's disk. The journal and the metadata are records, each of them on disk, only in the page cache, or lost.
#ifndef FILA_TESTS_SIMULATION_WORLD_DISK_H_
#define FILA_TESTS_SIMULATION_WORLD_DISK_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "server/common/consensus/record.h"
#include "tests/simulation/base/random.h"
#include "tests/simulation/checks/log_model.h"

namespace fila::sim {

// How a process ends. What a killed process has written stays in the page cache. A power loss can lose that too, or
// tear what was being written: the identities of those entries reach the disk, but their bodies don't.
enum class CrashKind : uint8_t { kKill, kPowerLoss, kTorn };

// Models the disk as server/journal uses it. Records are in the order in which they were appended: the first ones are
// durable, the next group is being written and synced, and the rest wait in the process's memory.
class Disk {
 public:
  // Called for each record that becomes durable, when `durable()` already contains it.
  using DurableObserver = std::function<void(const Record&)>;

  Disk(NodeId id, Incarnation incarnation, DurableObserver observer);

  // What a snapshot of the volume holds: the durable records.
  Disk Image() const;
  void set_observer(DurableObserver observer) { observer_ = std::move(observer); }

  // Called when a process starts. Its positions count from 1, after the records that are already here.
  void StartProcess() { process_base_ = records_.size(); }
  // Hands a record to the journal thread. Throws Violation if the record is out of order or contradicts the log.
  void Append(const PositionedRecord& record);
  // The last position that this process appended.
  uint64_t appended_position() const { return records_.size() - process_base_; }
  // The thread starts to write the group that the next sync makes durable: either metadata or other records, never
  // both. From now on, readers see it.
  void BeginGroup();
  // The group is durable now. Returns its last position.
  uint64_t SyncGroup();
  // Syncs everything in the page cache, as a node does when it starts.
  void SyncAll();
  bool everything_durable() const { return durable_count_ == records_.size(); }

  // Loses what waited in memory. The group that was being written survives by chance, as a whole or not at all. With
  // kTorn it always survives, but without the bodies of its entries.
  void Crash(CrashKind kind, Random* random);

  // Makes the body of entry `index` of the durable log unreadable; its identity stays readable. The disk may have
  // several copies of an entry: if it was staged twice, or was already in the log that an adoption replaced.
  enum class Copies : uint8_t { kAll, kNewest };
  void Damage(LogIndex index, Copies which = Copies::kAll);
  // Entries of the log that can't be read.
  std::vector<LogIndex> Faulty() const;
  // Whether there are any, or a power loss could bring one back, because its repair is not synced yet.
  bool MayBeFaulty() const;

  // Sabotage: after an adoption, readers see the old log until the next group.
  void ReadStale() { reads_stale_ = true; }
  // Loses the newest synced group, which the journal then cuts off as torn. Only while the node is down.
  void LoseSyncedGroup();

  // This disk now has a complete copy of another node's task state. An AdoptLog can start the log with it.
  void KeepCopied(LogModel::Prefix prefix);
  // Deletes entries below `from` from the journal.
  void Release(LogIndex from) { released_ = std::max(released_, std::min(from, durable_.last_index())); }
  // The first entry that the journal still has.
  LogIndex first_index() const { return std::max(released_, readable_.first_index()); }

  // What a node finds when it opens the journal. Uses journal/log_map, as in production, and checks the result against
  // written().
  RecoveredLog Recover(LogIndex identities_from) const;

  // Entries from..to as Journal::Read returns them, from what the journal thread has started to write. Stops at a
  // faulty or missing entry.
  std::vector<Entry> Read(LogIndex from, LogIndex to, uint64_t bytes_max) const;

  const LogModel& written() const { return written_; }  // everything that was appended
  const LogModel& durable() const { return durable_; }
  // Every entry up to this index was synced completely at least once, or is in the task state, which ends at `applied`.
  LogIndex IntactLastIndex(LogIndex applied) const;
  Incarnation incarnation() const { return written_.metadata().incarnation; }

 private:
  // Loses all records after the first `count`.
  void KeepRecords(uint64_t count);
  void SyncCount(uint64_t count);
  // The entries that a copied state stands for, if `record` starts the log with one; otherwise null.
  LogModel::Prefix PrefixFor(const Record& record) const;
  void ApplyThrough(uint64_t count, uint64_t* applied, LogModel* log);
  bool IsFaulty(const LogModel& log, LogIndex index) const;

  DurableObserver observer_;
  std::vector<Record> records_;
  uint64_t durable_count_ = 0;
  uint64_t readable_count_ = 0;
  uint64_t process_base_ = 0;
  Metadata first_metadata_;
  LogModel written_;
  LogModel readable_;
  LogModel durable_;
  bool reads_stale_ = false;
  std::optional<LogModel> replaced_;             // the log before the adoption in the newest group
  uint64_t group_begin_ = 0;                     // of the newest synced group
  std::set<uint64_t> damaged_;                   // numbers of records
  std::set<uint64_t> torn_;                      // the damaged records that were never synced completely
  LogIndex released_ = 1;                        // entries below it are deleted
  std::map<LogIndex, LogModel::Prefix> copied_;  // by length
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_WORLD_DISK_H_
