// The connections that a client makes to a node that accepts them, but says nothing.
#include <gtest/gtest.h>

#include <vector>

#include "fila/client.h"
#include "tests/support/line_socket.h"
#include "tests/unit/client/cpp/client_helper.h"

namespace fila::client {
namespace {

using ::fila::testing::FakeCluster;
using ::fila::testing::FakeNode;
using ::fila::testing::LineListener;
using ::fila::testing::LineSocket;

constexpr absl::Duration kBound = absl::Seconds(30);

void StartACall(Client& client) {
  ASSERT_TRUE(client.EnqueueAsync("q", "hello", [](const absl::StatusOr<Enqueued>&) {}).ok());
}

// gRPC 1.51 would keep each of them for good once the node wakes up.
TEST(Client, AbandonedConnectionsToAFrozenNodeDoNotPileUp) {
  LineListener frozen;
  Client client({.servers = {absl::StrCat("127.0.0.1:", frozen.port())}, .timeout = 2 * kBound});
  StartACall(client);
  const LineSocket first = frozen.Accept(kBound);
  LineSocket scout = frozen.Accept(kBound);
  ASSERT_TRUE(scout.ClosesWithin(kBound));
  int later = 0;
  while (frozen.Accept(absl::ZeroDuration()).open()) ++later;
  EXPECT_LE(later, 2) << "connections were made before the client closed that one";
}

TEST(Client, WaitsForASlowHandshakeAlsoAfterAScoutHasTakenOver) {
  LineListener before;
  const int port = before.port();
  Client client({.servers = {absl::StrCat("127.0.0.1:", port)}, .timeout = 2 * kBound});
  StartACall(client);
  const LineSocket dead = before.Accept(kBound);
  ASSERT_TRUE(dead.open());
  before.Close();
  {
    FakeCluster cluster;
    const FakeNode node(cluster, 1, port);
    v1::DequeueRequest request;
    // If a connection breaks in its first second, gRPC reports the failure for long enough that any node is replaced.
    request.mutable_wait()->set_seconds(3);
    ASSERT_TRUE(client.Dequeue(request).ok());
  }

  LineListener slow("127.0.0.1", port);
  StartACall(client);
  std::vector<LineSocket> attempts;
  const auto one_outlasts_three_others = [&attempts] {
    return attempts.size() > 3 && !attempts.end()[-4].ClosesWithin(absl::Milliseconds(100));
  };
  while (!one_outlasts_three_others()) {
    ASSERT_LT(attempts.size(), 10u) << "the client cuts every handshake short";
    attempts.push_back(slow.Accept(kBound));
    ASSERT_TRUE(attempts.back().open());
  }
}

}  // namespace
}  // namespace fila::client
