// Rule 21: an outline of a log, which says which leader made which entries. It is small enough for every heartbeat, and
// outlasts the entries. Copies of a cluster part when one elects a leader of its own, so outlines show that. Pure.
#ifndef FILA_COMMON_CLUSTER_LINEAGE_H_
#define FILA_COMMON_CLUSTER_LINEAGE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/cluster/ids.h"

namespace fila {

inline constexpr size_t kReignsKept = 32;

// Entries that were made in one epoch. After a copy of the task state or an upgrade, a node may not know them all.
struct Reign {
  Epoch epoch;
  LogIndex first = 0;
  LogIndex last = 0;
  uint32_t mark = 0;  // from the hash at its BARRIER, because two histories can use the same epoch; 0: unknown

  friend bool operator==(const Reign&, const Reign&) = default;
};

struct Lineage {
  Epoch accepted;
  LogIndex commit = 0;
  LogIndex last_index = 0;
  int64_t last_write_us = 0;       // cluster time of the newest batch; 0: none is known
  std::vector<Reign> reigns = {};  // the newest kReignsKept, by index

  // The log now ends with this entry. Those since the previous end may be unknown.
  void Extend(Epoch epoch, LogIndex index, uint32_t mark);
  void CutAfter(LogIndex index);
  // Takes the marks that it lacks from a log of the same history. Returns whether it got one.
  bool LearnMarks(const Lineage& other);

  friend bool operator==(const Lineage&, const Lineage&) = default;
};

// The order in which rule 6 prefers logs.
bool IsOlder(const Lineage& one, const Lineage& other);

// In one history, the newer of two logs has all that the older one knows to be committed.
enum class Kinship : uint8_t {
  kOneHistory,
  kTwoHistories,
  kUnknown,  // too many leaders lie between them
};
Kinship Compare(const Lineage& one, const Lineage& other);

// The last entry that may have been confirmed to a client. A node's commit index lags, and a crash can set it back. So
// that is the end of the log, without the BARRIERs of leaders that got no further.
LogIndex LastMaybeConfirmed(const Lineage& log);
// Whether `log` is known to have all entries of `other` up to that one.
bool Covers(const Lineage& log, const Lineage& other);
// Whether each may have confirmed entries that the other lacks.
inline bool NeitherCovers(const Lineage& one, const Lineage& other) {
  return !Covers(one, other) && !Covers(other, one);
}

// Varints: accepted (round, node), commit, last index, last write, and the number of reigns. Then for each reign: its
// epoch, the distance from the reign before, last - first, and its mark. Later versions can append to that.
std::string EncodeLineage(const Lineage& lineage);
// Empty if there is none.
std::optional<Lineage> DecodeLineage(const std::string& bytes);

}  // namespace fila

#endif  // FILA_COMMON_CLUSTER_LINEAGE_H_
