#include "server/frontend/shared/connections/poller_gate.h"

#include <atomic>
#include <chrono>
#include <thread>

#include "gtest/gtest.h"

namespace fila::connections {
namespace {

// The test's thread polls, and a second one has rested through some looks at the load.
class PollerGateTest : public ::testing::Test {
 protected:
  static std::chrono::nanoseconds Used() { return std::chrono::hours(++looks_) * (busy_ ? 1 : 0); }

  void SetUp() override {
    busy_ = false;
    gate_.BeforePolling();
    second_ = std::jthread([this] {
      gate_.BeforePolling();
      passed_ = true;
    });
    for (const int until = looks_ + 3; looks_ < until && !passed_;) std::this_thread::yield();
    ASSERT_FALSE(passed_);
  }

  bool SecondPasses() {
    for (const int until = looks_ + 5; looks_ < until && !passed_;) std::this_thread::yield();
    return passed_;
  }

  void TearDown() override {
    busy_ = true;
    gate_.BeforeExit();
  }

  static inline std::atomic<int> looks_ = 0;
  static inline std::atomic<bool> busy_ = false;
  PollerGate gate_{Used};
  std::atomic<bool> passed_ = false;
  std::jthread second_;
};

TEST_F(PollerGateTest, OthersHelpWhileTheProcessIsBusy) {
  busy_ = true;
  EXPECT_TRUE(SecondPasses());
}

TEST_F(PollerGateTest, OthersHelpWhileACallbackBlocks) {
  gate_.BeforeCallback();
  EXPECT_TRUE(SecondPasses());
}

TEST_F(PollerGateTest, OthersCanEndAfterTheFirst) {
  gate_.BeforeExit();
  EXPECT_TRUE(SecondPasses());
}

}  // namespace
}  // namespace fila::connections
