// The replicated log as a node holds it in memory: the identities of recent entries, and the bodies of the newest.
// Pure.
#ifndef FILA_SERVER_REPLICA_LOG_LOG_H_
#define FILA_SERVER_REPLICA_LOG_LOG_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/cluster/ids.h"
#include "common/cluster/lineage.h"
#include "server/common/consensus/configuration.h"
#include "server/common/consensus/log_entry.h"
#include "server/common/consensus/record.h"
#include "server/replica/log/configurations.h"
#include "server/replica/options.h"

namespace fila::replica {

// Older entries and bodies are read from the journal. Not thread-safe.
// Invariant: every entry's previous_hash is the hash of the entry before it.
class Log {
 public:
  struct Slot {
    EntryHeader header;
    uint64_t hash = 0;                        // of the log up to and including this entry
    std::shared_ptr<const std::string> body;  // null: read it from the journal
    bool faulty = false;                      // the body on this node's disk is damaged
  };

  // An empty log on top of this formation.
  Log(uint64_t formation_hash, Configuration formation)
      : base_hash_(formation_hash), configurations_(std::move(formation)) {}
  // `applied` is the newest configuration that the state machine has applied. `configs` are the CONFIG entries after
  // that, with their bodies if those are readable.
  Log(uint64_t formation_hash, Configuration applied, const RecoveredLog& recovered, const std::vector<Entry>& configs);

  LogIndex last_index() const { return first_ + slots_.size() - 1; }
  uint64_t last_hash() const { return slots_.empty() ? base_hash_ : slots_.back().hash; }
  // Cluster time of the newest entry; 0 if unknown.
  int64_t last_cluster_time_us() const {
    return slots_.empty() ? base_cluster_time_us_ : slots_.back().header.cluster_time_us;
  }
  bool Has(LogIndex index) const { return index >= first_ && index <= last_index(); }
  // Whether the entry's body is in memory.
  bool HasBody(LogIndex index) const { return Has(index) && At(index).body != nullptr; }
  const Slot& At(LogIndex index) const { return slots_[index - first_]; }
  const Configurations& configurations() const { return configurations_; }
  // Without `accepted`. Its commit index is the one that the previous process wrote down.
  const Lineage& lineage() const { return lineage_; }
  bool LearnMarks(const Lineage& other) { return lineage_.LearnMarks(other); }
  // Empty if the index is past the end, or no longer in memory.
  std::optional<uint64_t> HashAt(LogIndex index) const;
  // Whether this log is known to have another hash there. A `hash` of 0 is unknown, and contradicts nothing.
  bool Contradicts(LogIndex index, uint64_t hash) const { return hash != 0 && HashAt(index).value_or(hash) != hash; }
  // The entries from index `from` on whose bodies are in memory, up to `bytes_max`. The first comes whatever its size.
  std::vector<Entry> EntriesInMemory(LogIndex from, uint64_t bytes_max) const;

  // The entry must have the next index, and last_hash() as its previous_hash.
  void Append(Entry entry);
  // Cuts off every entry after `base`, which must be in memory.
  void TruncateTo(LogIndex base);
  // Where a copied task state ends. The log continues from there.
  struct Base {
    LogIndex index = 0;
    Epoch epoch = {};
    uint64_t hash = 0;
    int64_t cluster_time_us = 0;
    Configuration configuration;  // the newest up to this index
    Lineage lineage = {};         // of a log with the same history
  };
  // Forgets all entries. The next one follows `base`.
  void BeginAfter(Base base);
  // The log stays, but a copy replaces the task state.
  void OnCopiedState(Configuration applied) { configurations_.OnCopiedState(std::move(applied)); }
  // The entry's body can't be read from this node's disk.
  void MarkFaulty(LogIndex index) { Mutable(index).faulty = true; }
  // The entry's body is readable again.
  void Repair(const Entry& entry);
  // Frees memory beyond the limits: bodies that are on this node's disk (up to `synced`) or applied, then identities of
  // applied entries.
  void Trim(LogIndex applied, LogIndex synced, const Limits& limits);

 private:
  Slot& Mutable(LogIndex index) { return slots_[index - first_]; }
  void RecoverLineage(const std::string& stored);
  void ExtendLineage(const Slot& slot);

  LogIndex first_ = 1;                // of slots_
  uint64_t base_hash_;                // at the entry before first_
  int64_t base_cluster_time_us_ = 0;  // of that entry, while there are no slots; 0: not known
  std::deque<Slot> slots_;
  LogIndex first_body_ = 1;  // no entry below has its body in memory
  uint64_t body_bytes_ = 0;
  Configurations configurations_;
  Lineage lineage_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_LOG_LOG_H_
