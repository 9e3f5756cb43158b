// The handshake with nodes of version 0.1.0, whose Hello has no apply version, and of 0.2.0.
#include <gmock/gmock.h>

#include "tests/unit/server/transport/transport_fixture.h"

namespace fila::transport {
namespace {

constexpr char kStopAll[] =
    "the release of node 1 is too old to work with node 2: stop all nodes, upgrade them, and start them again";

Envelope OldHello() {
  Envelope hello = HelloOf(1, 2, 2);
  hello.mutable_hello()->clear_apply_version();
  return hello;
}

// Does the handshake, and sends a message that would change the log, and then the first heartbeat.
void IntroduceOldNode(HandDialer* dialer, uint32_t apply_version) {
  ASSERT_TRUE(dialer->Write(OldHello()));
  ASSERT_TRUE(dialer->Read());
  Envelope envelope = OldHello();
  ASSERT_TRUE(dialer->Write(envelope));
  envelope.mutable_prepare();
  ASSERT_TRUE(dialer->Write(envelope));
  envelope.mutable_heartbeat()->set_apply_version(apply_version);
  ASSERT_TRUE(dialer->Write(envelope));
}

TEST(OldPeer, TheSecondReleaseIsConnectedAtItsFirstHeartbeat) {
  const std::vector<std::string> addresses{FreeAddress(), FreeAddress()};
  TestNode two(2, addresses);
  HandDialer dialer(addresses[1]);
  IntroduceOldNode(&dialer, 4);
  ASSERT_TRUE(two.events.AwaitMessages(1));
  EXPECT_THAT(two.events.recorded(), ::testing::ElementsAre("connected 1", "message 1"));
  EXPECT_TRUE(two.events.messages()[0].has_heartbeat());
}

TEST(OldPeer, TheFirstReleaseIsRefusedUntilItIsUpgraded) {
  const std::vector<std::string> addresses{FreeAddress(), FreeAddress()};
  TestNode two(2, addresses);
  HandDialer first(addresses[1]);
  IntroduceOldNode(&first, 2);
  // The node cancels the stream instead if gRPC has not yet reported that its Hello is written.
  const grpc::Status end = first.Finish();
  EXPECT_TRUE(end.error_message() == kStopAll || end.error_code() == grpc::StatusCode::CANCELLED)
      << end.error_message();
  EXPECT_THAT(two.events.recorded(), ::testing::ElementsAre("rejected 1"));

  HandDialer again(addresses[1]);
  ASSERT_TRUE(again.Write(OldHello()));
  EXPECT_FALSE(again.Read()) << "the refusal comes instead of a Hello, so that the old node logs it";
  EXPECT_EQ(again.Finish().error_message(), kStopAll);

  HandDialer upgraded(addresses[1]);
  upgraded.OpenAsNode1(2);
  EXPECT_TRUE(two.events.Await("connected 1"));
}

TEST(OldPeer, TheFirstChangeOfTheVotersEndsItsStreamForGood) {
  const std::vector<std::string> addresses{FreeAddress(), FreeAddress()};
  TestNode two(2, addresses);
  Envelope hello = HelloOf(1, 2, 2);
  hello.mutable_hello()->clear_listed();
  HandDialer first(addresses[1]);
  ASSERT_TRUE(first.Write(hello) && first.Read() && first.Write(hello));
  ASSERT_TRUE(two.events.Await("connected 1"));
  two.events.resized = true;
  Envelope heartbeat = hello;
  heartbeat.mutable_heartbeat();
  ASSERT_TRUE(first.Write(heartbeat));
  first.Finish();
  EXPECT_TRUE(two.events.messages().empty());

  HandDialer again(addresses[1]);
  ASSERT_TRUE(again.Write(hello));
  EXPECT_THAT(again.Finish().error_message(), ::testing::HasSubstr("needs version 0.3.0: upgrade node 1"));
}

}  // namespace
}  // namespace fila::transport
