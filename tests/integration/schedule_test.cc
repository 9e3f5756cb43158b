// Schedules on real nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/integration/cluster.h"

namespace fila::testing {
namespace {

using ::testing::HasSubstr;

class Schedule : public ::testing::Test {
 protected:
  Schedule() { cluster_.StartAll(); }
  void SetUp() override { ASSERT_NE(cluster_.WaitForLeader(), 0); }

  // The times of the ticks that have added a task, oldest first.
  std::vector<absl::Time> Ticks(const std::string& name) {
    std::vector<absl::Time> ticks;
    const std::string listed = Fila(cluster_, {"task", "list", "--limit", "0", "--queue", name}).out;
    for (const absl::string_view line : absl::StrSplit(listed, '\n')) {
      const std::vector<std::string> words = absl::StrSplit(line, absl::ByAnyChar("@ "));
      absl::Time tick;
      if (words.size() > 2 && absl::ParseTime(absl::RFC3339_full, words[1], &tick, nullptr)) ticks.push_back(tick);
    }
    return ticks;
  }

  Cluster cluster_{3};
};

TEST_F(Schedule, EachTickAddsOneTaskWhileLeadersDie) {
  ASSERT_EQ(Fila(cluster_, {"schedule", "create", "beat", "--every", "1s", "--queue", "beat", "x"}).exit_code, 0);
  ASSERT_TRUE(WaitSparinglyUntil(kPatience, [&] { return Ticks("beat").size() >= 2; }));
  for (int kills = 0; kills < 3; ++kills) {
    const int leader = cluster_.WaitForLeader();
    ASSERT_NE(leader, 0);
    cluster_.Kill(leader);
    const size_t before = Ticks("beat").size();
    ASSERT_TRUE(WaitSparinglyUntil(kPatience, [&] { return Ticks("beat").size() > before + 1; })) << "it has stopped";
    cluster_.Start(leader);
  }
  cluster_.KillAll();
  cluster_.StartAll();
  const size_t before = Ticks("beat").size();
  ASSERT_TRUE(WaitSparinglyUntil(kPatience, [&] { return Ticks("beat").size() > before + 1; }))
      << "it has not come back";
  const std::vector<absl::Time> ticks = Ticks("beat");
  for (size_t i = 1; i < ticks.size(); ++i) EXPECT_EQ(ticks[i] - ticks[i - 1], absl::Seconds(1)) << i;
}

TEST_F(Schedule, CanBePausedRunAndDeleted) {
  Fila(cluster_, {"schedule", "create", "nightly", "--cron", "0 3 * * *", "--time-zone", "Europe/Lisbon", "backup"});
  EXPECT_THAT(Fila(cluster_, {"schedule", "run", "nightly"}).out, HasSubstr("added task "));
  EXPECT_EQ(Fila(cluster_, {"work"}).out, "backup\nack sent\n");
  EXPECT_EQ(Fila(cluster_, {"schedule", "pause", "nightly"}).out, "paused\n");
  EXPECT_THAT(Fila(cluster_, {"schedule", "list"}).out, HasSubstr("0 3 * * * Europe/Lisbon  default  paused"));
  EXPECT_THAT(Fila(cluster_, {"schedule", "resume", "nightly"}).out, HasSubstr("next task at "));
  EXPECT_EQ(Fila(cluster_, {"schedule", "create", "nightly", "--cron", "0 4 * * *", "backup"}).exit_code, 1);
  EXPECT_EQ(Fila(cluster_, {"schedule", "create", "nightly", "--cron", "0 4 * * *", "--replace", "x"}).exit_code, 0);
  EXPECT_EQ(Fila(cluster_, {"schedule", "delete", "nightly"}).out, "deleted\n");
  EXPECT_EQ(Fila(cluster_, {"schedule", "delete", "nightly"}).exit_code, 3);
}

}  // namespace
}  // namespace fila::testing
