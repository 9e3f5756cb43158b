// The members of the cluster from some log index on (rules 14, 20), and the body of the entry that defines them.
#ifndef FILA_SERVER_COMMON_CONSENSUS_CONFIGURATION_H_
#define FILA_SERVER_COMMON_CONSENSUS_CONFIGURATION_H_

#include <optional>
#include <string>
#include <vector>

#include "common/cluster/ids.h"

namespace fila {

// A member of the cluster: a node and the disk that it had when it was admitted.
struct Member {
  NodeId id = kNoNode;
  Incarnation incarnation{0};

  friend auto operator<=>(const Member&, const Member&) = default;
};

// A configuration in the log. The first one is the formation, at index 0. Plain value.
struct Configuration {
  LogIndex index = 0;           // of its entry
  Epoch epoch;                  // of its entry
  std::vector<Member> members;  // sorted by id; empty: its entry can't be read

  bool Has(Member member) const;
  bool HasId(NodeId id) const;

  friend bool operator==(const Configuration&, const Configuration&) = default;
};

std::vector<NodeId> IdsOf(const std::vector<Member>& members);
// "1,2,3".
std::string JoinIds(const std::vector<NodeId>& ids);

// The body of an entry of kind kConfig.
std::string EncodeMembers(const std::vector<Member>& members);
// Empty if `body` is not valid.
std::optional<std::vector<Member>> DecodeMembers(const std::string& body);

}  // namespace fila

#endif  // FILA_SERVER_COMMON_CONSENSUS_CONFIGURATION_H_
