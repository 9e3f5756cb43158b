// The two ends of a stream (rule 24). tests/scenario/full_links_test.cc has them on links with a bandwidth.
#include "server/transport/pacer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/transport/mesh.h"

namespace fila::transport {
namespace {

class Pacers : public ::testing::Test {
 protected:
  using Envelope = peer::v1::Envelope;

  Pacers() {
    sender_.Enable({});
    receiver_.Enable({});
  }

  static Envelope Entry(size_t bytes) {
    Envelope envelope;
    envelope.mutable_prepare()->add_entries()->set_body(std::string(bytes, 'x'));
    return envelope;
  }

  // Carries all frames that are ready, and later their receipts. Returns the bytes.
  size_t RoundTrip(int ms) {
    size_t bytes = 0;
    while (sender_.HasFrame()) {
      const Envelope frame = sender_.NextFrame(now_);
      bytes += frame.ByteSizeLong();
      if (const auto message = receiver_.OnFrame(frame, now_).value().message) arrived_.push_back(*message);
    }
    now_ += absl::Milliseconds(ms);
    while (receiver_.HasFrame()) EXPECT_FALSE(sender_.OnFrame(receiver_.NextFrame(now_), now_).value().message);
    return bytes;
  }

  size_t WindowAfter(int round_trips, int ms) {
    size_t bytes = 0;
    for (int i = 0; i < round_trips; ++i) {
      sender_.Push(Entry(2 << 20));
      bytes = RoundTrip(ms);
    }
    return bytes;
  }

  Pacer sender_;
  Pacer receiver_;
  absl::Time now_;
  std::vector<Envelope> arrived_;
};

TEST_F(Pacers, AHeartbeatPassesAMessageThatHasBegun) {
  sender_.Push(Entry(1 << 20));
  RoundTrip(1);
  Envelope heartbeat;
  heartbeat.mutable_heartbeat();
  sender_.Push(heartbeat);
  while (sender_.HasFrame()) RoundTrip(1);
  ASSERT_EQ(arrived_.size(), 2U);
  EXPECT_TRUE(arrived_[0].has_heartbeat());
  EXPECT_TRUE(arrived_[1].SerializeAsString() == Entry(1 << 20).SerializeAsString());
}

TEST_F(Pacers, MessagesGoWholeUntilPacingIsEnabled) {
  Pacer pacer;
  for (int i = 0; i < 3; ++i) {
    pacer.Push(Entry(1 << 20));
    ASSERT_TRUE(pacer.HasFrame());
    EXPECT_FALSE(pacer.NextFrame(now_).has_pacing());
  }
}

TEST_F(Pacers, TheWindowShrinksWithADelayAndRecoversIfThatIsNotItsOwn) {
  for (const int ms : {250, 160}) {
    EXPECT_GT(WindowAfter(6, 1), 1U << 20);
    size_t smallest = SIZE_MAX;
    for (int i = 0; i < 20; ++i) smallest = std::min(smallest, WindowAfter(1, ms));
    EXPECT_LT(smallest, 64U << 10) << ms;
    EXPECT_GT(WindowAfter(10, ms), 1U << 20) << ms;
  }
}

TEST_F(Pacers, AfterAPauseOnlyAShortLinkIsMeasuredAgain) {
  for (const int ms : {40, 1}) {
    WindowAfter(8, ms);
    while (sender_.HasFrame()) RoundTrip(ms);
    sender_.Push(Entry(100 << 10));  // far less than the window
    RoundTrip(ms);
    now_ += absl::Seconds(1);
    EXPECT_EQ(WindowAfter(1, ms) > 1U << 20, ms == 40);
  }
}

TEST_F(Pacers, PiecesThatNoNodeWouldSendAreAnError) {
  Envelope frame;
  frame.mutable_pacing()->mutable_piece()->set_data("\xff");
  EXPECT_FALSE(Pacer().OnFrame(frame, now_).ok());
  frame.mutable_pacing()->mutable_piece()->set_bytes_left(kPeerMessageBytesMax);
  EXPECT_FALSE(Pacer().OnFrame(frame, now_).ok());
}

}  // namespace
}  // namespace fila::transport
