#include <gtest/gtest.h>

#include "client/cpp/cluster/roster.h"

namespace fila::client {
namespace {

using VoterAddresses = std::map<uint32_t, std::string>;

v1::GetClusterStatusResponse Naming(const VoterAddresses& voters, uint64_t index, const std::string& cluster = "ours") {
  v1::GetClusterStatusResponse answer;
  answer.set_cluster_id(cluster);
  answer.set_configuration_index(index);
  for (const auto& [id, address] : voters) {
    v1::Member* member = answer.add_members();
    member->set_node_id(id);
    member->set_address(address);
    member->set_reachable(!address.empty());
  }
  return answer;
}

TEST(ClientRoster, KeepsTheNewestVotersOfItsClusterAndTheirLastAddresses) {
  Roster roster("ours");
  roster.Learn(Naming({{1, "a:1"}, {2, "b:1"}}, 0));
  roster.Learn(Naming({{2, ""}, {3, "c:1"}}, 7));
  roster.Learn(Naming({{1, "a:1"}, {2, "b:1"}}, 6));
  roster.Learn(Naming({{1, "x:1"}}, 9, "other"));
  EXPECT_EQ(roster.voters(), (VoterAddresses{{2, "b:1"}, {3, "c:1"}}));
}

TEST(ClientRoster, BelievesALaggingNodeThatHasTheSameVoters) {
  Roster roster("ours");
  roster.Learn(Naming({{1, "a:1"}, {2, "b:1"}}, 7));
  EXPECT_FALSE(roster.IsOutdated(Naming({{1, "a:1"}, {2, "b:1"}}, 0)));
  EXPECT_TRUE(roster.IsOutdated(Naming({{1, "a:1"}}, 0)));
}

}  // namespace
}  // namespace fila::client
