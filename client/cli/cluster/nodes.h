// Reads the nodes of a cluster's status, whether they vote or not.
#ifndef FILA_CLIENT_CLI_CLUSTER_NODES_H_
#define FILA_CLIENT_CLI_CLUSTER_NODES_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "fila/v1/cluster.pb.h"

namespace fila::cli {

// By id.
inline std::vector<v1::Member> AllNodes(const v1::GetClusterStatusResponse& status) {
  std::vector<v1::Member> nodes(status.members().begin(), status.members().end());
  nodes.insert(nodes.end(), status.non_voters().begin(), status.non_voters().end());
  std::ranges::sort(nodes, {}, &v1::Member::node_id);
  return nodes;
}

// An empty Member, with id 0, if the status lacks the node.
inline const v1::Member& NodeIn(const v1::GetClusterStatusResponse& status, uint32_t id) {
  for (const auto* nodes : {&status.members(), &status.non_voters()}) {
    for (const v1::Member& node : *nodes) {
      if (node.node_id() == id) return node;
    }
  }
  return v1::Member::default_instance();
}

// A node that was never heard has advertised no address.
inline const std::string& AddressOf(const v1::Member& node) {
  return node.address().empty() ? node.peer_address() : node.address();
}

inline std::vector<uint32_t> VoterIds(const v1::GetClusterStatusResponse& status) {
  std::vector<uint32_t> ids;
  for (const v1::Member& member : status.members()) ids.push_back(member.node_id());
  return ids;
}

// "node 3", or "nodes 1, 2 and 5".
inline std::string NameNodes(const std::vector<uint32_t>& ids) {
  if (ids.size() < 2) return ids.empty() ? "no node" : absl::StrCat("node ", ids.front());
  return absl::StrCat("nodes ", absl::StrJoin(ids.begin(), ids.end() - 1, ", "), " and ", ids.back());
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_NODES_H_
