#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/cluster/data_verdict.h"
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

TEST(Sides, TheVerdictOfAReleasedNodeIsReadFromItsWords) {
  const std::vector<std::pair<std::string, v1::DataVerdict>> sentences = {
      {"disk low", v1::DATA_VERDICT_NO_DOUBT},
      {"wiped: can't vote, and too few voters are left to let it", v1::DATA_VERDICT_WIPED},
      {"wiped: came back with an older copy of its data, and can't vote", v1::DATA_VERDICT_OLDER_COPY},
      {"set aside: its data has another history. Compare the sides with `fila status`", v1::DATA_VERDICT_SET_ASIDE},
      {"belongs to another cluster. Compare the sides with `fila status`", v1::DATA_VERDICT_OTHER_HISTORY},
      {"runs, but its `peers` lack node 2, and it may lead alone", v1::DATA_VERDICT_MAY_LEAD_ALONE}};
  for (const auto& [condition, verdict] : sentences) {
    v1::Member node;
    node.set_condition(condition);
    EXPECT_EQ(DataVerdictOf(node), verdict) << condition;
    node.set_data_verdict(v1::DATA_VERDICT_WIPED);
    EXPECT_EQ(DataVerdictOf(node), v1::DATA_VERDICT_WIPED) << "the field decides";
  }
}

}  // namespace
}  // namespace fila::cli
