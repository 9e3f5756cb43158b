#include "server/security/refusal_log.h"

#include <gtest/gtest.h>

#include <string>

namespace fila::security {
namespace {

TEST(RefusalLimit, ALineIsLoggedOncePerPeriodAndTheRestIsCounted) {
  RefusalLimit limit;
  const absl::Time start = absl::UnixEpoch();
  EXPECT_EQ(limit.Admit("a", "line", start), 0U);
  EXPECT_EQ(limit.Admit("a", "line", start), std::nullopt);
  EXPECT_EQ(limit.Admit("a", "line", start + kRefusalPeriod / 2), std::nullopt);
  EXPECT_EQ(limit.Admit("a", "line", start + kRefusalPeriod), 2U);
  EXPECT_EQ(limit.Admit("b", "line", start + kRefusalPeriod), 0U);
}

TEST(RefusalLimit, ManySourcesWithManyLinesAreBounded) {
  RefusalLimit limit;
  size_t logged = 0;
  for (int source = 0; source < 100; ++source) {
    for (int line = 0; line < 100; ++line) {
      if (limit.Admit(std::to_string(source), std::to_string(line), absl::UnixEpoch())) ++logged;
    }
  }
  EXPECT_EQ(logged, kRefusalSourcesMax * kRefusalLinesPerSourceMax);
}

}  // namespace
}  // namespace fila::security
