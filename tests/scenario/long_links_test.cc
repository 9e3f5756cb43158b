// Rule 10, told by cases: batches in flight over a long link. scenario.h explains the words.
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

// The round trip is 40 ms. The first tasks come 2 ms apart, and the last one at once after them.
std::string AfterTasks(int tasks, const std::string& before = "") {
  std::string story = "nodes 3 delay 20\nstart 1 2 3\nleader 3\nrun 500\n" + before;
  for (int i = 0; i < tasks; ++i) absl::StrAppend(&story, "run 2\nenqueue c", i, " t", i, " at 3\n");
  return story + "enqueue last t at 3\n";
}

TEST(LongLinks, ATaskInASteadyFlowTakesOneRoundTrip) {
  for (const int tasks : {4, 9, 30}) EXPECT_EQ(Play(AfterTasks(tasks) + "last is done within 44"), "") << tasks;
}

TEST(LongLinks, ATaskWaitsWhileTooManyBytesAreInFlight) {
  EXPECT_EQ(Play(AfterTasks(4, "enqueue big b at 3 mib 3\n") + "run 60\nlast is open\nlast is done"), "");
}

}  // namespace
}  // namespace fila::sim
