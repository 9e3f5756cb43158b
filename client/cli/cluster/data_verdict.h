// What a node's status says about the data of one of its members.
#ifndef FILA_CLIENT_CLI_CLUSTER_DATA_VERDICT_H_
#define FILA_CLIENT_CLI_CLUSTER_DATA_VERDICT_H_

#include "absl/strings/match.h"
#include "fila/v1/cluster.pb.h"

namespace fila::cli {

// Never unspecified. Nodes before version 0.6.0 lack the field, but their sentences can no longer change.
inline v1::DataVerdict DataVerdictOf(const v1::Member& node) {
  if (node.data_verdict() != v1::DATA_VERDICT_UNSPECIFIED) return node.data_verdict();
  const auto says = [&node](const char* words) { return absl::StrContains(node.condition(), words); };
  if (node.condition().starts_with("set aside")) return v1::DATA_VERDICT_SET_ASIDE;
  if (says("Compare the sides")) return v1::DATA_VERDICT_OTHER_HISTORY;
  if (says("may lead alone")) return v1::DATA_VERDICT_MAY_LEAD_ALONE;
  if (says("older copy")) return v1::DATA_VERDICT_OLDER_COPY;
  return node.condition().starts_with("wiped") ? v1::DATA_VERDICT_WIPED : v1::DATA_VERDICT_NO_DOUBT;
}

inline bool IsWiped(const v1::Member& node) {
  return DataVerdictOf(node) == v1::DATA_VERDICT_WIPED || DataVerdictOf(node) == v1::DATA_VERDICT_OLDER_COPY;
}

// Whether an operator must choose between its data and the others'.
inline bool NeedsChoice(const v1::Member& node) {
  return DataVerdictOf(node) == v1::DATA_VERDICT_SET_ASIDE || DataVerdictOf(node) == v1::DATA_VERDICT_OTHER_HISTORY;
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_DATA_VERDICT_H_
