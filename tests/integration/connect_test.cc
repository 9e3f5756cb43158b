// Tasks that depend on each other, on real nodes: results, pipelines, and waiting for the end.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

#include "tests/integration/cluster.h"

namespace fila::testing {
namespace {

using ::testing::HasSubstr;

class Connect : public ::testing::Test {
 protected:
  Connect() { cluster_.StartAll(); }
  void SetUp() override { ASSERT_NE(cluster_.WaitForLeader(), 0); }

  Cluster cluster_{3};
};

TEST_F(Connect, AProducerGetsTheResultAlthoughTheLeaderDies) {
  RunResult waited;
  std::thread producer([&] {
    waited = Fila(cluster_, {"enqueue", "--queue", "sums", "--task-id", "sum", "--wait", "2 + 3"});
  });
  Fila(cluster_, {"work", "--queue", "sums", "--exec", "exit 1"});
  cluster_.Kill(cluster_.WaitForLeader());
  ASSERT_NE(cluster_.WaitForLeader(), 0);
  const RunResult worked = Fila(cluster_, {"work", "--queue", "sums", "--exec", "echo $(($(cat)))"});
  EXPECT_EQ(worked.exit_code, 0) << worked.error;
  EXPECT_EQ(worked.out, "5\n");
  producer.join();
  EXPECT_EQ(waited.exit_code, 0) << waited.error;
  EXPECT_EQ(waited.out, "5\n");
  EXPECT_THAT(Fila(cluster_, {"task", "get", "--queue", "sums", "sum"}).out, HasSubstr("5\n"));
  EXPECT_EQ(Fila(cluster_, {"enqueue", "--queue", "sums", "--task-id", "sum", "--wait", "2 + 3"}).out, "5\n")
      << "a repeat gets the same result";
}

TEST_F(Connect, AProducerLearnsThatItsTaskFailed) {
  Fila(cluster_, {"queue", "create", "sums", "--max-attempts", "1"});
  std::thread worker([&] {
    Fila(cluster_, {"work", "--queue", "sums", "--wait", "20s", "--exec", "echo no number >&2; exit 3"});
  });
  const RunResult waited = Fila(cluster_, {"enqueue", "--queue", "sums", "--wait", "two"});
  worker.join();
  EXPECT_EQ(waited.exit_code, 1);
  EXPECT_THAT(waited.error, HasSubstr("failed for good: the command exited with 3: no number"));
}

TEST_F(Connect, AWorkerWaitsForRoomInTheNextQueueAndKeepsItsTask) {
  Fila(cluster_, {"queue", "create", "raw", "--max-attempts", "1"});
  Fila(cluster_, {"queue", "create", "next", "--max-tasks", "1"});
  Fila(cluster_, {"enqueue", "--queue", "next", "first"});
  Fila(cluster_, {"enqueue", "--queue", "raw", "--task-id", "it", "second"});
  std::thread worker([&] {
    const RunResult worked =
        Fila(cluster_, {"work", "--queue", "raw", "--lease", "1s", "--exec", "cat", "--then", "next"});
    EXPECT_EQ(worked.exit_code, 0) << worked.error;
  });
  const auto leased_until = [&] {
    const std::string shown = Fila(cluster_, {"task", "get", "--queue", "raw", "it"}).out;
    const size_t from = shown.find("leased until");
    return from == std::string::npos ? "" : shown.substr(from, shown.find('\n', from) - from);
  };
  ASSERT_TRUE(WaitUntil(kPatience, [&] { return !leased_until().empty(); }));
  const std::string first = leased_until();
  EXPECT_TRUE(WaitSparinglyUntil(kPatience, [&] { return leased_until() > first; })) << "the lease is not extended";
  EXPECT_THAT(Fila(cluster_, {"work", "--queue", "next"}).out, HasSubstr("first"));
  worker.join();
  EXPECT_THAT(Fila(cluster_, {"work", "--queue", "next"}).out, HasSubstr("second"));
}

TEST_F(Connect, APipelinePassesItsTasksOn) {
  Fila(cluster_, {"enqueue", "--queue", "words", "hello"});
  const RunResult first = Fila(cluster_, {"work", "--queue", "words", "--exec", "tr a-z A-Z", "--then", "shouts"});
  EXPECT_EQ(first.exit_code, 0) << first.error;
  EXPECT_THAT(Fila(cluster_, {"work", "--queue", "shouts"}).out, HasSubstr("HELLO"));
  EXPECT_EQ(Fila(cluster_, {"task", "list", "--queue", "words"}).out, "no tasks\n");
}

}  // namespace
}  // namespace fila::testing
