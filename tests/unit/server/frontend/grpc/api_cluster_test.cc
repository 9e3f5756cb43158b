// ClusterService/ReplaceMember, with a fake node, and the refusals of AddMember and RemoveMember.
#include "fila/v1/cluster.grpc.pb.h"
#include "gmock/gmock.h"
#include "server/frontend/shared/requests/member_errors.h"
#include "tests/unit/server/frontend/grpc/api_fixture.h"

namespace fila::api {
namespace {

class ReplaceMemberTest : public ApiTest {
 protected:
  // Sets the node's answer.
  void Answer(storage::v1::ConfigurationStatus status, LogIndex index = 0) {
    backend_.answer_at_once = [status, index](const storage::v1::Command&) {
      CallOutcome outcome;
      outcome.result.mutable_configuration()->set_status(status);
      outcome.result.mutable_configuration()->set_index(index);
      return outcome;
    };
  }

  grpc::Status Replace(uint32_t node_id) {
    grpc::ClientContext context;
    v1::ReplaceMemberRequest request;
    request.set_node_id(node_id);
    return v1::ClusterService::NewStub(channel_)->ReplaceMember(&context, request, &response_);
  }

  v1::ReplaceMemberResponse response_;
};

TEST_F(ReplaceMemberTest, ReturnsTheIndexFromWhichTheDiskIsAMember) {
  Answer(storage::v1::CONFIGURATION_STATUS_ADMITTED, 17);
  ASSERT_TRUE(Replace(2).ok());
  EXPECT_EQ(response_.index(), 17U);
  EXPECT_FALSE(response_.already_member());
}

TEST_F(ReplaceMemberTest, ARepeatSucceeds) {
  Answer(storage::v1::CONFIGURATION_STATUS_ALREADY_MEMBER);
  ASSERT_TRUE(Replace(2).ok());
  EXPECT_TRUE(response_.already_member());
}

TEST_F(ReplaceMemberTest, AnUnknownNodeIsNotFound) {
  Answer(storage::v1::CONFIGURATION_STATUS_NO_SUCH_NODE);
  const grpc::Status status = Replace(9);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::NOT_FOUND);
  EXPECT_EQ(ReasonOf(status), "NO_SUCH_NODE");
}

TEST_F(ReplaceMemberTest, AnUnreachableNodeCantBeAdmitted) {
  Answer(storage::v1::CONFIGURATION_STATUS_NOT_REACHABLE);
  const grpc::Status status = Replace(2);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_EQ(ReasonOf(status), "NODE_NOT_REACHABLE");
}

TEST_F(ReplaceMemberTest, AnIdIsRequired) {
  const grpc::Status status = Replace(0);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(FieldOf(status), "node_id");
}

TEST(MemberErrors, EachRefusalHasItsReasonAndNamesTheNodes) {
  using namespace storage::v1;
  ChangeMember change;
  change.set_node_id(4);
  ConfigurationOutcome outcome;
  for (const uint32_t node : {1, 2}) outcome.add_nodes(node);
  for (const auto& [status, reason, text] : {
           std::tuple{CONFIGURATION_STATUS_NO_SUCH_NODE, "NO_SUCH_NODE", "Node 4 is not in the leader's `peers`"},
           {CONFIGURATION_STATUS_NOT_REACHABLE, "NODE_NOT_REACHABLE", "can't reach node 4"},
           {CONFIGURATION_STATUS_NOT_READY, "NODE_NOT_READY", "Node 4 is catching up"},
           {CONFIGURATION_STATUS_NOT_LISTED, "NODE_NOT_LISTED", "Node 4 has no direct link to nodes 1, 2"},
           {CONFIGURATION_STATUS_WIPED, "NODE_WIPED", "replace-member --node 4"},
           {CONFIGURATION_STATUS_NO_MAJORITY, "MAJORITY_AT_RISK", "nodes 1, 2 are down"},
           {CONFIGURATION_STATUS_LAST_VOTER, "LAST_VOTER", "Node 4 is the only voter"},
           {CONFIGURATION_STATUS_NO_SUCCESSOR, "NODE_NOT_READY", "Node 4 leads"},
           {CONFIGURATION_STATUS_UPGRADE_NEEDED, "UPGRADE_NEEDED", "or upgrade the leader"},
           {CONFIGURATION_STATUS_UNSPECIFIED, "COMMAND_UNREADABLE", "bug"},
       }) {
    outcome.set_status(status);
    const Error error = RefusalOfChange(change, outcome).value();
    EXPECT_EQ(error.reason, reason);
    EXPECT_THAT(error.message, ::testing::HasSubstr(text));
    EXPECT_EQ(error.message.find('{'), std::string::npos) << error.message;
  }
}

}  // namespace
}  // namespace fila::api
