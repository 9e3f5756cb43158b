// The bounds of the hub. tests/operating/broadcast_test.py has the rest, on real nodes.
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "server/frontend/grpc/core/broadcast_hub.h"

namespace fila::api {
namespace {

struct CountingListener final : BroadcastHub::Listener {
  void Wake() override { ++wakes; }
  int wakes = 0;
};

class Broadcasts : public ::testing::Test {
 protected:
  using Listener = std::shared_ptr<CountingListener>;

  // Null if it is refused.
  Listener Join(const std::string& channel) {
    const auto listener = std::make_shared<CountingListener>();
    v1::ListenRequest request;
    request.set_channel(channel);
    return hub_.Join(listener, request) ? listener : nullptr;
  }

  // Each character is the key of a message.
  void Publish(const std::string& channel, const std::string& keys, size_t bytes = 0) {
    v1::PublishRequest request;
    request.set_channel(channel);
    for (const char key : keys) {
      v1::Broadcast& message = *request.add_messages();
      message.set_key(std::string(1, key));
      message.set_payload(std::string(bytes, 'x'));
    }
    hub_.Publish(request);
  }

  // The number of missed messages, and the keys of the others.
  std::string Take(const Listener& listener) {
    std::string bytes;
    for (const grpc::Slice& part : hub_.Take(listener.get())) bytes.append(part.begin(), part.end());
    v1::ListenResponse response;
    EXPECT_TRUE(response.ParseFromString(bytes));
    std::string taken = absl::StrCat(response.missed());
    for (const v1::Broadcast& message : response.messages()) taken += message.key();
    return taken;
  }

  BroadcastHub hub_{{.listeners = 2, .bytes = 10'000, .messages_per_listener = 4, .response_bytes = 5000}};
};

TEST_F(Broadcasts, AListenerKeepsItsNewestMessagesAndIsWokenOnce) {
  const Listener slow = Join("a");
  Publish("a", "abc");
  Publish("a", "def");
  EXPECT_EQ(slow->wakes, 1);
  EXPECT_EQ(Take(slow), "2cdef");
  EXPECT_EQ(Take(slow), "0");
  Publish("a", "g");
  EXPECT_EQ(slow->wakes, 2);
}

TEST_F(Broadcasts, OnlyUnreadMessagesTakeRoomAndTheOldestGoFirst) {
  const Listener slow = Join("a"), quick = Join("b");
  Publish("a", "abcd", 2000);
  for (int i = 0; i < 100; ++i) {
    Publish("b", "x", 4000);
    Publish("nobody", "y", 9000);
    ASSERT_EQ(Take(quick), "0x");
  }
  EXPECT_EQ(Take(slow), "2cd");
}

TEST_F(Broadcasts, AResponseIsBoundedButHasAtLeastOneMessage) {
  const Listener listener = Join("a");
  Publish("a", "a", 6000);
  Publish("a", "bc", 1000);
  EXPECT_EQ(Take(listener), "0a");
  EXPECT_EQ(Take(listener), "0bc");
}

TEST_F(Broadcasts, AListenerThatLeavesFreesItsPlaceAndItsMessages) {
  const Listener staying = Join("a"), leaving = Join("b");
  EXPECT_EQ(Join("c"), nullptr);
  Publish("a", "a", 2000);
  Publish("b", "b", 7000);
  hub_.Leave(leaving);
  EXPECT_NE(Join("c"), nullptr);
  Publish("a", "c", 2000);
  EXPECT_EQ(Take(staying), "0ac");
}

}  // namespace
}  // namespace fila::api
