// Two processes have one id, and only one of them runs at the address that their peer lists.
#include <gmock/gmock.h>

#include "server/transport/peer_channel.h"
#include "tests/unit/server/transport/transport_fixture.h"

namespace fila::transport {
namespace {

class SameId : public ::testing::Test {
 protected:
  // Keeps the stream from `used` to node 2 busy until that node has given the advice.
  static bool Advises(TestNode& two, TestNode& used, const std::string& advice) {
    const auto until = std::chrono::steady_clock::now() + kPatience;
    while (std::chrono::steady_clock::now() < until) {
      used.SendControl(2, 1);
      if (two.events.AwaitAdvice(advice, milliseconds(20))) return true;
    }
    return false;
  }

  // Asks node 2 twice, with a message of `used` before each question. Returns the last twin_address.
  std::string AskAs(const peer::v1::Hello& hello, TestNode& two, TestNode& used) {
    const auto stub = PeerService::NewStub(MakePeerChannel({NodeId{2}, listed_[1]}, nullptr, ""));
    peer::v1::InquireRequest request;
    peer::v1::InquireResponse response;
    *request.mutable_hello() = hello;
    for (int question = 0; question < 2; ++question) {
      const size_t before = two.events.messages().size();
      used.SendControl(2, 1);
      EXPECT_TRUE(two.events.AwaitMessages(before + 1));
      grpc::ClientContext context;
      EXPECT_TRUE(stub->Inquire(&context, request, &response).ok());
    }
    return response.twin_address();
  }

  const std::vector<std::string> listed_{FreeAddress(), FreeAddress()};
  const std::vector<std::string> elsewhere_{FreeAddress(), listed_[1]};
};

TEST_F(SameId, ABlankNodeJoinsOnlyTheProcessAtTheListedAddress) {
  TestNode two(2, listed_, "");
  const TestNode stranger(1, elsewhere_, "old");
  ASSERT_TRUE(two.events.Await("rejected 1"));
  EXPECT_THAT(two.events.last_reason(), ::testing::HasSubstr("only if that answers at " + listed_[0]));
  EXPECT_EQ(two.events.Count("connected 1"), 0u);
  TestNode one(1, listed_);
  EXPECT_TRUE(one.events.Await("connected 2"));
}

TEST_F(SameId, ANodeOfAnotherClusterIsNoTwin) {
  TestNode one(1, listed_);
  TestNode two(2, listed_);
  ASSERT_TRUE(one.events.Await("connected 2"));
  peer::v1::Hello stranger = HelloOf(1, 2, 2).hello();
  stranger.set_cluster_id("old");
  EXPECT_EQ(AskAs(stranger, two, one), "");
  EXPECT_EQ(two.events.Count("twin 1"), 0u);
}

TEST_F(SameId, TheOnlyProcessWithTheVotersDiskIsNotAdvisedToStop) {
  TestNode one(1, listed_);
  TestNode two(2, listed_);
  ASSERT_TRUE(one.events.Await("connected 2"));
  peer::v1::Hello voter = HelloOf(1, 2, 2).hello();
  voter.set_incarnation(7);
  two.events.voting_disk = Incarnation{7};
  EXPECT_EQ(AskAs(voter, two, one), "");
  EXPECT_TRUE(two.events.AwaitAdvice("Find out which is the real one", milliseconds(0)));
}

TEST_F(SameId, TheProcessAtTheListedAddressIsKeptAlthoughACopyCameFirst) {
  TestNode two(2, listed_);
  TestNode copy(1, elsewhere_);
  ASSERT_TRUE(copy.events.Await("connected 2"));
  copy.SendControl(2, 1);
  ASSERT_TRUE(two.events.AwaitMessages(1));
  const TestNode real(1, listed_);
  EXPECT_TRUE(Advises(two, copy, "the cluster lists the one at " + listed_[0]));
}

}  // namespace
}  // namespace fila::transport
