// The list of a cluster's nodes, as `peers` and `fila cluster add-member` take it.
#ifndef FILA_COMMON_CLUSTER_PEER_LIST_H_
#define FILA_COMMON_CLUSTER_PEER_LIST_H_

#include <cstddef>
#include <optional>

#include "absl/strings/string_view.h"

namespace fila {

// Listed nodes, whether they vote or not: enough for five and their five successors.
inline constexpr size_t kMembersMax = 10;

struct PeerParts {
  std::optional<absl::string_view> address;  // unset if there is only an id
  absl::string_view id;
};

// Splits "HOST:PORT:ID" or "ID". The parts point into `text`, and are not checked.
inline PeerParts SplitPeer(absl::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == absl::string_view::npos) return {.address = std::nullopt, .id = text};
  return {.address = text.substr(0, colon), .id = text.substr(colon + 1)};
}

}  // namespace fila

#endif  // FILA_COMMON_CLUSTER_PEER_LIST_H_
