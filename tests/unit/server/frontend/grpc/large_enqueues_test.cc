#include "server/frontend/grpc/core/large_enqueues.h"

#include <gtest/gtest.h>

#include <deque>
#include <future>
#include <vector>

namespace fila::api {
namespace {

using Upload = LargeEnqueues::Upload;
using UploadKind = LargeEnqueues::Kind;

constexpr size_t kOneMib = size_t{1} << 20;
// Room for two requests that are expected, one that surprises, and two reads without a hint. Time never runs out.
constexpr LargeEnqueueLimits kFewUploads{
    .waiting = {.bytes = 2 * kOneMib, .small_bytes = kMessageBytesMax, .extra_bytes = kOneMib},
    .unknown = {.bytes = 2 * kOneMib},
    .waiting_patience = absl::Hours(1),
    .unknown_patience = absl::Hours(1)};

std::future<Upload> AskToRead(LargeEnqueues* gate, const std::string& peer, UploadKind kind = UploadKind::kUnary,
                              absl::Duration remaining = absl::Hours(2)) {
  const auto allowed = std::make_shared<std::promise<Upload>>();
  gate->Admit(peer, kind, remaining, [allowed](Upload upload) { allowed->set_value(std::move(upload)); });
  return allowed->get_future();
}

bool Reads(const std::future<Upload>& call) {
  return call.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

// Returns the request's room to wait.
connections::Share SendRequest(LargeEnqueues* gate, const std::string& peer, size_t bytes) {
  return gate->Arrived(AskToRead(gate, peer).get(), bytes);
}

TEST(LargeEnqueues, AfterALargeRequestTheNextWaitsForRoomAndOtherConnectionsDoNot) {
  LargeEnqueues gate(kFewUploads);
  SendRequest(&gate, "small", 100);
  connections::Share first = SendRequest(&gate, "large", kOneMib);
  const connections::Share second = SendRequest(&gate, "large", kOneMib);
  std::future<Upload> third = AskToRead(&gate, "large");
  EXPECT_TRUE(Reads(AskToRead(&gate, "small")));
  EXPECT_EQ(AskToRead(&gate, "large", UploadKind::kUnary, absl::Milliseconds(2)).get().reserved_bytes, 0U)
      << "a call with little time reads without room, because it may be small";
  EXPECT_FALSE(Reads(third));
  EXPECT_NE(SendRequest(&gate, "surprise", kOneMib), nullptr);
  first = nullptr;
  EXPECT_EQ(third.get().reserved_bytes, kOneMib);
}

TEST(LargeEnqueues, ASurpriseWithoutRoomIsDroppedUnlessItComesFromThisProcess) {
  LargeEnqueues gate(kFewUploads);
  const connections::Share all = SendRequest(&gate, "a", 3 * kOneMib);
  EXPECT_NE(all, nullptr);
  EXPECT_EQ(SendRequest(&gate, "b", kOneMib), nullptr);
  EXPECT_NE(SendRequest(&gate, "", kOneMib), nullptr);
}

TEST(LargeEnqueues, OnlyAFewCallsOfAConnectionReadAtATime) {
  LargeEnqueues gate(kFewUploads);
  SendRequest(&gate, "a", 100);
  std::deque<std::future<Upload>> calls;
  for (size_t i = 0; i < kReadsPerConnectionMax + 2; ++i) calls.push_back(AskToRead(&gate, "a"));
  EXPECT_EQ(static_cast<size_t>(std::ranges::count_if(calls, Reads)), kReadsPerConnectionMax);
  EXPECT_TRUE(Reads(AskToRead(&gate, "a", UploadKind::kStream)));
  gate.Arrived(calls.front().get(), 100);
  EXPECT_TRUE(Reads(calls[kReadsPerConnectionMax]));
  EXPECT_FALSE(Reads(calls.back()));
  gate.Arrived(calls[1].get(), kOneMib);
  EXPECT_EQ(calls.back().get().reserved_bytes, kOneMib) << "now it is expected to be large";
}

TEST(LargeEnqueues, OnlyAFewNewConnectionsReadAtATime) {
  LargeEnqueues gate(kFewUploads);
  SendRequest(&gate, "known", 100);
  Upload first = AskToRead(&gate, "a").get();
  const Upload second = AskToRead(&gate, "b").get();
  std::future<Upload> third = AskToRead(&gate, "c");
  EXPECT_FALSE(Reads(third));
  EXPECT_TRUE(Reads(AskToRead(&gate, "known")));
  EXPECT_TRUE(Reads(AskToRead(&gate, "d", UploadKind::kStream))) << "nothing large has come, so it is probably idle";
  gate.Arrived(std::move(first), 0);
  EXPECT_NE(third.get().room, nullptr);
}

TEST(LargeEnqueues, AnUploadThatStallsLosesItsRoom) {
  LargeEnqueueLimits limits = kFewUploads;
  limits.waiting.slow_after = absl::Milliseconds(1);
  LargeEnqueues gate(limits);
  SendRequest(&gate, "a", 2 * kOneMib);
  Upload stalled = AskToRead(&gate, "a").get();
  std::future<Upload> next = AskToRead(&gate, "a");
  ASSERT_EQ(next.wait_for(std::chrono::minutes(1)), std::future_status::ready);
  const connections::Share room = gate.Arrived(next.get(), 2 * kOneMib);
  EXPECT_NE(room, nullptr);
  EXPECT_EQ(gate.Arrived(std::move(stalled), 2 * kOneMib), nullptr);
}

}  // namespace
}  // namespace fila::api
