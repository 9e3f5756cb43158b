// The handshake with a node that is older than the last release.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "server/queue/apply_version.h"
#include "tests/unit/server/transport/transport_fixture.h"

namespace fila::transport {
namespace {

TEST(OldPeer, IsToldHowToUpgradeAndConnectsAfterwards) {
  // The first releases send no apply version.
  for (const uint32_t version : {0U, queue::kApplyVersionOldest - 1}) {
    const std::vector<std::string> addresses{FreeAddress(), FreeAddress()};
    TestNode two(2, addresses);
    Envelope hello = HelloOf(1, 2, 2);
    hello.mutable_hello()->set_apply_version(version);
    HandDialer old(addresses[1]);
    ASSERT_TRUE(old.Write(hello));
    EXPECT_FALSE(old.Read()) << "the refusal comes instead of a Hello, so that the old node logs it";
    EXPECT_THAT(old.Finish().error_message(),
                ::testing::MatchesRegex("node 1 is older than .*: first bring all nodes to " +
                                        std::string(queue::kLastRelease) + ", or stop all nodes, .*"));
    EXPECT_THAT(two.events.recorded(), ::testing::ElementsAre("rejected 1"));

    hello.mutable_hello()->set_apply_version(queue::kApplyVersionOldest);
    HandDialer upgraded(addresses[1]);
    ASSERT_TRUE(upgraded.Write(hello) && upgraded.Read() && upgraded.Write(hello));
    EXPECT_TRUE(two.events.Await("connected 1"));
  }
}

}  // namespace
}  // namespace fila::transport
