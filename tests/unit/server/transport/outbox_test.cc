// Which messages pass large payloads on their way to a peer.
#include "server/transport/outbox.h"

#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "fila/storage/v1/command.pb.h"

namespace fila::transport {
namespace {

using peer::v1::Envelope;
using ::testing::ElementsAre;

class OutboxOrder : public ::testing::Test {
 protected:
  static constexpr size_t kLarge = 8 * kPeerRoundBytes;

  static Envelope Enqueue(const std::string& queue, size_t bytes) {
    storage::v1::Command command;
    command.mutable_enqueue()->set_queue(queue);
    command.mutable_enqueue()->add_tasks()->set_payload(std::string(bytes, 'x'));
    Envelope envelope;
    envelope.mutable_forward()->set_enqueue(command.SerializeAsString());
    return envelope;
  }
  static Envelope Answer(size_t bytes) {
    Envelope envelope;
    storage::v1::LeaseOutcome* leases = envelope.mutable_forward_reply()->mutable_result()->mutable_lease();
    leases->add_tasks()->set_payload(std::string(bytes, 'x'));
    return envelope;
  }
  static Envelope Routed(Envelope inner) {
    Envelope envelope;
    *envelope.mutable_route()->mutable_inner() = std::move(inner);
    return envelope;
  }

  // Returns the positions of the messages, from 1, in the order in which their last bytes leave.
  std::vector<uint64_t> Send(std::vector<Envelope> envelopes) {
    std::vector<uint64_t> order;
    for (uint64_t position = 0; Envelope & envelope : envelopes) {
      envelope.set_lamport(++position);
      EXPECT_EQ(outbox_.Push(std::move(envelope)), Queued::kYes);
    }
    while (!outbox_.Empty()) {
      const Envelope frame = outbox_.Pop(kPeerRoundBytes);
      if (frame.pacing().piece().bytes_left() == 0) order.push_back(frame.lamport());
    }
    return order;
  }

  Outbox outbox_;
};

TEST_F(OutboxOrder, SmallCallsPassLargeOnes) {
  EXPECT_THAT(Send({Answer(kLarge), Routed(Enqueue("a", kLarge)), Answer(1), Enqueue("b", 1)}),
              ElementsAre(3, 4, 1, 2));
}

TEST_F(OutboxOrder, TheEnqueuesOfAQueueKeepTheirOrder) {
  EXPECT_THAT(Send({Enqueue("a", 1), Enqueue("a", kLarge), Routed(Enqueue("a", 1)), Enqueue("b", 1), Enqueue("a", 1)}),
              ElementsAre(1, 4, 2, 3, 5));
  EXPECT_THAT(Send({Answer(kLarge), Enqueue("a", 1)}), ElementsAre(2, 1)) << "none of them is left";
}

TEST_F(OutboxOrder, ALargeCallWaitsOnlyForAsManyBytesAsItHas) {
  const Envelope half = Enqueue("a", kLarge * 6 / 10);
  EXPECT_THAT(Send({Answer(kLarge), Answer(kLarge), half, half, half, half, half}), ElementsAre(3, 1, 4, 5, 2, 6, 7));
}

TEST_F(OutboxOrder, ASmallCallPassesABacklogOfEntriesOrOfAnotherQueue) {
  Envelope entries;
  entries.mutable_prepare()->add_entries()->set_body(std::string(kPeerRoundBytes * 6 / 10, 'x'));
  for (const Envelope& bulk : {entries, Enqueue("a", kPeerRoundBytes * 6 / 10)}) {
    EXPECT_THAT(Send({bulk, bulk, bulk, bulk, Enqueue("b", 1), Answer(1)}), ElementsAre(1, 2, 5, 6, 3, 4));
  }
}

TEST_F(OutboxOrder, WithoutABacklogNothingPasses) {
  EXPECT_THAT(Send({Enqueue("a", 99), Enqueue("a", 99), Enqueue("b", 1), Answer(1), Enqueue("a", 1)}),
              ElementsAre(1, 2, 3, 4, 5));
}

}  // namespace
}  // namespace fila::transport
