// A view can fail without ending the process, and nothing else can.
#include "common/base/view_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <thread>

#include "common/base/invariant.h"

namespace fila {
namespace {

void BreakAnInvariant() { FILA_INVARIANT(false, "the reason"); }

TEST(ViewGuard, ReturnsWhyAViewFailed) {
  EXPECT_EQ(GuardView([] {}), absl::OkStatus());
  EXPECT_EQ(GuardView([] { throw std::length_error("too long"); }), absl::UnknownError("too long"));
  const absl::Status outer = GuardView([] {
    EXPECT_TRUE(absl::IsUnknown(GuardView(BreakAnInvariant)));
    BreakAnInvariant();
  });
  EXPECT_THAT(std::string(outer.message()), ::testing::ContainsRegex("the reason .*view_guard_test.cc:[0-9]+"));
}

TEST(ViewGuardDeathTest, InvariantsAfterAViewAndOnOtherThreadsEndTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_FALSE(GuardView(BreakAnInvariant).ok());
  EXPECT_DEATH(BreakAnInvariant(), "invariant_broken");
  EXPECT_DEATH(GuardView([] { std::thread(BreakAnInvariant).join(); }).IgnoreError(), "invariant_broken");
}

}  // namespace
}  // namespace fila
