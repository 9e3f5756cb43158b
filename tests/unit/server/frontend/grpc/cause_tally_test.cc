// The groups of a cause.
#include "server/frontend/grpc/admin/cause_tally.h"

#include <gtest/gtest.h>

#include <string>

#include "fila/v1/admin.pb.h"

namespace fila::api {
namespace {

TEST(CauseTally, ALargeGroupShowsAfterVeryManySmallOnes) {
  CauseTally tally;
  storage::v1::TaskDetails task;
  for (int i = 0; i < 100'000; ++i) {
    task.set_group(i >= 50'000 && i % 10 == 0 ? "zeta" : std::to_string(i));
    tally.Add(0, task);
  }
  const CountedCause& counted = *tally.Largest(1).at(0);
  EXPECT_LE(counted.groups.size(), 20'000U);
  v1::Cause cause;
  counted.Describe(&cause);
  ASSERT_EQ(cause.groups_size(), 10);
  EXPECT_EQ(cause.groups(0).group(), "zeta");
  EXPECT_EQ(cause.groups(0).dead(), 5'000U);
}

}  // namespace
}  // namespace fila::api
