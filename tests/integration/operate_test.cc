// What operators do to queues and tasks, on real nodes, while leaders die.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/integration/cluster.h"

namespace fila::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class Operate : public ::testing::Test {
 protected:
  Operate() { cluster_.StartAll(); }
  void SetUp() override { ASSERT_NE(cluster_.WaitForLeader(), 0); }

  // Runs `fila`, which must succeed, and returns its output.
  std::string Do(const std::vector<std::string>& arguments) {
    const RunResult result = Fila(cluster_, arguments);
    EXPECT_EQ(result.exit_code, 0) << absl::StrCat("fila ", arguments[0], " ", arguments[1]) << ": " << result.error;
    return result.out;
  }
  void EnqueueMany(const std::string& queue, int tasks) {
    const std::string file = cluster_.directory() + "/lines";
    std::string lines;
    for (int i = 0; i < tasks; ++i) absl::StrAppend(&lines, "task ", i, "\n");
    WriteFile(file, lines);
    std::vector<std::string> command = FilaCommand(cluster_, {"enqueue", "--queue", queue});
    std::string shell = absl::StrCat("exec");
    for (const std::string& word : command) absl::StrAppend(&shell, " ", word);
    const RunResult result = RunProgram({"/bin/sh", "-c", absl::StrCat(shell, " <", file, " >/dev/null")}, kPatience);
    ASSERT_EQ(result.exit_code, 0) << result.error;
  }

  Cluster cluster_{3};
};

TEST_F(Operate, APurgeIsCompleteAlthoughTheLeaderDiesHalfway) {
  constexpr int kTasks = 20'000;
  EnqueueMany("big", kTasks);
  const int leader = cluster_.WaitForLeader();
  EXPECT_EQ(Do({"queue", "purge", "big"}), absl::StrCat("cancelled ", kTasks, "\n"));
  cluster_.Kill(leader);  // its rows are swept for another second
  ASSERT_NE(cluster_.WaitForLeader(), 0);
  Do({"enqueue", "--queue", "big", "later"});
  EXPECT_THAT(Do({"work", "--queue", "big"}), HasSubstr("later"));
  EXPECT_EQ(Do({"task", "list", "--queue", "big"}), "no tasks\n");
  cluster_.Start(leader);
  ASSERT_NE(cluster_.WaitForLeader(), 0);
  Do({"queue", "delete", "big"});
  EXPECT_THAT(Do({"queue", "list"}), Not(HasSubstr("big")));
}

TEST_F(Operate, APauseAndNewSettingsOutliveTheLeader) {
  Do({"queue", "create", "mail", "--max-attempts", "1"});
  Do({"queue", "pause", "mail"});
  Do({"enqueue", "--queue", "mail", "hello"});
  const int leader = cluster_.WaitForLeader();
  cluster_.Kill(leader);
  const int next = cluster_.WaitForLeader();
  ASSERT_NE(next, 0);
  std::vector<v1::LeasedTask> tasks;
  ASSERT_TRUE(cluster_.api(next).Dequeue(Ask("mail", 1, absl::Milliseconds(300)), &tasks).ok());
  EXPECT_TRUE(tasks.empty());
  EXPECT_THAT(Do({"queue", "list"}), HasSubstr("deliveries"));
  Do({"queue", "resume", "mail"});
  EXPECT_EQ(Fila(cluster_, {"work", "--queue", "mail", "--exec", "exit 1"}).exit_code, 1);
  EXPECT_THAT(Do({"queue", "stats", "mail", "--json"}), HasSubstr(R"("dead":1)")) << "it had one attempt";
}

TEST_F(Operate, LimitsAreExactAcrossAFailover) {
  Do({"queue", "create", "mail", "--max-tasks", "3", "--max-leased", "2"});
  Do({"enqueue", "--queue", "mail", "one"});
  Do({"enqueue", "--queue", "mail", "two"});
  cluster_.Kill(cluster_.WaitForLeader());
  ASSERT_NE(cluster_.WaitForLeader(), 0);
  Do({"enqueue", "--queue", "mail", "three"});
  const RunResult full = Fila(cluster_, {"enqueue", "--queue", "mail", "--timeout", "1s", "four"});
  EXPECT_NE(full.exit_code, 0);
  EXPECT_THAT(full.error, HasSubstr("queue is full"));
  EXPECT_THAT(Do({"queue", "update", "mail", "--rate", "0.5", "--max-tasks", "0"}),
              HasSubstr("30 per minute, 1 at once"));
  Do({"enqueue", "--queue", "mail", "four"});
  EXPECT_THAT(Fila(cluster_, {"queue", "update", "mail", "--rate", "1/year"}).error, HasSubstr("1 per 31 days"));
  EXPECT_THAT(Do({"work", "--queue", "mail", "--count", "2"}), HasSubstr("two"));
}

TEST_F(Operate, TasksAreFoundByWhatTheyAreAndChanged) {
  for (const char* customer : {"17", "18"}) {
    Do({"enqueue", "--header", absl::StrCat("customer=", customer), "--task-id", absl::StrCat("for-", customer),
        "pay"});
  }
  Do({"enqueue", "--delay", "1h", "--task-id", "later", "wait"});
  EXPECT_THAT(Do({"task", "list", "--header", "customer=17", "--payload"}),
              AllOf(HasSubstr("for-17"), HasSubstr("pay"), Not(HasSubstr("for-18"))));
  EXPECT_EQ(Do({"task", "cancel", "--header", "customer=17", "--dry-run"}), "would be cancelled: 1\n");
  EXPECT_EQ(Do({"task", "cancel", "--header", "customer=17"}), "cancelled: 1\n");
  EXPECT_THAT(Do({"task", "get", "for-17"}), HasSubstr("cancelled"));
  EXPECT_EQ(Do({"task", "run", "later"}), "made ready: 1\n");
  Do({"work", "--id", "hung", "--no-ack", "--lease", "12h"});
  EXPECT_EQ(Do({"task", "release", "--worker", "hung"}), "released: 1\n");
  EXPECT_THAT(Do({"work", "--count", "2"}), AllOf(HasSubstr("pay"), HasSubstr("wait")));
  EXPECT_EQ(Fila(cluster_, {"task", "cancel", "--all"}).exit_code, 3) << "there is nothing left";
}

}  // namespace
}  // namespace fila::testing
