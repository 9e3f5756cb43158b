// Tests of how ListTasks tells its shapes apart. tests/releases/programs uses all of them on real nodes.
#include <grpcpp/support/slice.h>

#include <string>

#include "gtest/gtest.h"
#include "server/api/admin_listing.h"

namespace fila::api {
namespace {

class ListingTest : public ::testing::Test {
 protected:
  // Returns the reason of the refusal, if there is one.
  std::string Parse(const std::string& bytes) {
    const grpc::Slice slice(bytes);
    const Refusal refusal = ParseListing({&slice, 1}, &request_, &shape_);
    return refusal ? std::string(refusal->reason) : "";
  }

  v1::ListTasksRequest request_;
  ListingShape shape_ = ListingShape::kCurrent;
};

TEST_F(ListingTest, TheOldPageSizeIsNotMistakenForWithPayload) {
  ASSERT_EQ(Parse("\x10\x05\x18\x01"), "");
  EXPECT_EQ(shape_, ListingShape::kOldNumbers);
  EXPECT_EQ(request_.page_size(), 1U);
  EXPECT_FALSE(request_.with_payload());
  ASSERT_EQ(Parse("\x18\x01"), "");
  EXPECT_EQ(shape_, ListingShape::kCurrent);
  EXPECT_TRUE(request_.with_payload());
}

TEST_F(ListingTest, StateCanOnlyAskForDeadLettersWithoutAFilter) {
  v1::ListTasksRequest request;
  request.set_state(v1::TASK_STATE_READY);
  EXPECT_EQ(Parse(request.SerializeAsString()), "STATE_NOT_LISTED");
  request.set_state(v1::TASK_STATE_DEAD);
  EXPECT_EQ(Parse(request.SerializeAsString()), "");
  EXPECT_EQ(shape_, ListingShape::kOldNames);
  request.mutable_filter()->set_group("g");
  EXPECT_EQ(Parse(request.SerializeAsString()), "STATES_NOT_ALLOWED");
}

TEST_F(ListingTest, BytesThatAreNoRequestAreRefused) {
  EXPECT_EQ(Parse("\x10\x05\x22\x09"), "REQUEST_INVALID");  // the page token is cut off
}

}  // namespace
}  // namespace fila::api
