#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/cluster/sides.h"
#include "common/cluster/lineage.h"

namespace fila::cli {
namespace {

// A node without a leader. Its log has five committed entries of round 1, and then `more` of `round`.
client::ServerStatus NodeWithTail(uint32_t id, uint64_t round, LogIndex more, LogIndex commit = 5) {
  Lineage log{.accepted = {.round = round, .node = NodeId{3}}, .commit = commit};
  for (LogIndex index = 1; index <= 5 + more; ++index) {
    log.Extend({.round = index <= 5 ? 1 : round, .node = NodeId{3}}, index, /*mark=*/7);
  }
  client::ServerStatus node;
  node.status.set_cluster_id("one");
  node.status.set_node_id(id);
  node.status.set_commit_index(commit);
  node.status.set_lineage(EncodeLineage(log));
  v1::Member& self = *node.status.add_members();
  self.set_node_id(id);
  self.set_prepared_index(log.last_index);
  return node;
}

std::string SidesAmong(std::vector<client::ServerStatus> nodes) {
  std::string text;
  for (const Side& side : GroupByHistory(std::move(nodes))) {
    for (const client::ServerStatus& node : side.nodes) absl::StrAppend(&text, node.status.node_id());
    text += ";";
  }
  return text;
}

TEST(Sides, EntriesInDoubtMakeASideOnlyOnceThereIsAChoice) {
  const client::ServerStatus in_doubt = NodeWithTail(1, 1, 2);
  const client::ServerStatus newer = NodeWithTail(2, 4, 9, 14);
  EXPECT_EQ(SidesAmong({in_doubt, newer}), "21;");
  EXPECT_EQ(SidesAmong({in_doubt, newer, NodeWithTail(3, 1, 1, 6)}), "13;2;");
}

}  // namespace
}  // namespace fila::cli
