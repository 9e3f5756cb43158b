#include <gtest/gtest.h>

#include <set>

#include "client/cpp/cluster/survey.h"

namespace fila::client {
namespace {

// The answer of node `id` in a cluster of `size` nodes. It can reach only the nodes in `heard`.
v1::GetClusterStatusResponse Answer(uint32_t id, uint32_t size, const std::set<uint32_t>& heard, uint32_t leader = 0) {
  v1::GetClusterStatusResponse answer;
  answer.set_node_id(id);
  answer.set_leader_id(leader);
  for (uint32_t member = 1; member <= size; ++member) {
    v1::Member* added = answer.add_members();
    added->set_node_id(member);
    added->set_reachable(member == id || heard.count(member) > 0);
  }
  return answer;
}

TEST(Survey, SaysNothingIfAllIsWellOrUnknown) {
  Survey survey;
  EXPECT_EQ(survey.Describe(), "");
  survey.Answered("a:1", Answer(1, 3, {2}, /*leader=*/2));
  EXPECT_EQ(survey.Describe(), "");
}

TEST(Survey, CountsTheNodesThatRespondAndNamesTheOthers) {
  Survey survey;
  survey.Answered("b:1", Answer(2, 3, {}));
  survey.Failed("a:1", "nobody answers at a:1");
  EXPECT_EQ(survey.Describe(), "1 of 3 nodes responds, 2 are needed; nodes 1 and 3 are unreachable");
  survey.Answered("b:1", Answer(2, 5, {4}));
  EXPECT_EQ(survey.Describe(), "2 of 5 nodes respond, 3 are needed; nodes 1, 3 and 5 are unreachable");
}

TEST(Survey, CountsOnlyTheNewestVoters) {
  Survey survey;
  v1::GetClusterStatusResponse shrunk = Answer(2, 3, {});
  shrunk.set_configuration_index(7);
  survey.Answered("a:1", Answer(4, 5, {5}, /*leader=*/5));
  survey.Answered("b:1", shrunk);
  survey.Answered("c:1", Answer(5, 5, {4}, /*leader=*/5));
  EXPECT_EQ(survey.Describe(), "1 of 3 nodes responds, 2 are needed; nodes 1 and 3 are unreachable");
}

TEST(Survey, ALeaderWithoutAMajorityDoesNotCount) {
  Survey survey;
  survey.Answered("a:1", Answer(3, 3, {}, /*leader=*/3));
  EXPECT_EQ(survey.Describe(), "1 of 3 nodes responds, 2 are needed; nodes 1 and 2 are unreachable");
}

TEST(Survey, ReportsAMissingLeaderAndTheConditionsOfNodes) {
  Survey survey;
  v1::GetClusterStatusResponse answer = Answer(1, 3, {2});
  answer.mutable_members(1)->set_condition("wiped");
  survey.Answered("a:1", answer);
  EXPECT_EQ(survey.Describe(),
            "2 of 3 nodes respond, but they have not elected a leader yet; node 3 is unreachable; node 2: wiped");
}

TEST(Survey, ASingleVoterHasNobodyToElect) {
  Survey survey;
  survey.Answered("a:1", Answer(1, 1, {}));
  EXPECT_EQ(survey.Describe(), "the only voter does not lead yet");
}

TEST(Survey, ShowsTheMostUnusualReasonIfNoNodeAnswers) {
  Survey survey;
  survey.Failed("a:1", "nobody answers at a:1");
  EXPECT_EQ(survey.Describe(), "nobody answers at a:1");
  survey.Failed("b:1", "b:1: its certificate is not good");
  survey.Failed("c:1", "nobody answers at c:1");
  EXPECT_EQ(survey.Describe(), "none of 3 nodes responds; b:1: its certificate is not good");
}

}  // namespace
}  // namespace fila::client
