// Fila's ids: nodes, disks, epochs, log positions. Plain values.
#ifndef FILA_COMMON_CLUSTER_IDS_H_
#define FILA_COMMON_CLUSTER_IDS_H_

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace fila {

// A node's configured id, 1 or more; 0 means none. The Bully algorithm ranks nodes by it.
enum class NodeId : uint32_t {};
inline constexpr NodeId kNoNode{0};
inline constexpr uint32_t kNodeIdMax = 1'000'000;
constexpr uint32_t ToInt(NodeId id) { return static_cast<uint32_t>(id); }

// A random number that identifies a node's disk. 0 means none. A wiped disk gets a new one.
enum class Incarnation : uint64_t {};
constexpr uint64_t ToInt(Incarnation incarnation) { return static_cast<uint64_t>(incarnation); }

// A position in the replicated log. Index 0 is the cluster's formation (rule 0a), which is stored in the metadata. The
// journal's first entry has index 1. A plain integer, because there is arithmetic with it everywhere.
using LogIndex = uint64_t;

// A term of leadership (Lamport's ballot). Ordered by round, then node, so each has one owner. {0, n} is the formation.
struct Epoch {
  uint64_t round = 0;
  NodeId node = kNoNode;

  friend auto operator<=>(const Epoch&, const Epoch&) = default;
};

// "4.3": round 4, node 3.
std::string ToString(Epoch epoch);

// The reverse of ToString; empty if `text` is not an epoch.
std::optional<Epoch> ParseEpoch(std::string_view text);

}  // namespace fila

#endif  // FILA_COMMON_CLUSTER_IDS_H_
