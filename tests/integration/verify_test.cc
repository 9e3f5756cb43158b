// A node whose task state is not that of the others is found and repaired.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <thread>

#include "server/common/consensus/crc32c.h"
#include "server/store/store.h"
#include "tests/integration/cluster.h"

namespace fila::testing {
namespace {

using ::testing::HasSubstr;

// Replaces `from` by `to`, of the same length, in the task state of a stopped node.
void Alter(const std::string& data_dir, const std::string& from, const std::string& to) {
  const std::string directory = data_dir + "/store";
  const std::string altered = data_dir + "/altered";
  {
    const auto store = store::Store::Open({.directory = directory, .read_only = true});
    ASSERT_TRUE(store.ok()) << store.status();
    const auto reader = (*store)->CopyState();
    ASSERT_TRUE(reader.ok()) << reader.status();
    const auto writer = store::StateWriter::Create(altered);
    ASSERT_TRUE(writer.ok()) << writer.status();
    uint32_t crc = 0;
    for (std::string chunk = *(*reader)->Next(); !chunk.empty(); chunk = *(*reader)->Next()) {
      for (size_t at = chunk.find(from); at != std::string::npos; at = chunk.find(from, at)) {
        chunk.replace(at, from.size(), to);
      }
      crc = Crc32c(chunk, crc);
      ASSERT_TRUE((*writer)->Add(chunk).ok());
    }
    const absl::Status finished =
        (*writer)->Finish({.rows = (*reader)->totals().rows, .crc = crc}, (*reader)->applied());
    ASSERT_TRUE(finished.ok()) << finished;
  }
  std::filesystem::remove_all(directory);
  std::filesystem::rename(altered, directory);
}

TEST(Verify, FindsAndRepairsAWrongStateWhileServing) {
  Cluster cluster(3);
  cluster.StartAll();
  ASSERT_EQ(cluster.WaitForLeader(), 3);
  Fila(cluster, {"enqueue", "--queue", "emails", "--header", "a=1", "--header", "b=2", "right-payload"});
  Fila(cluster, {"bench", "--messages", "20000", "--concurrency", "1000"});
  const RunResult same = Fila(cluster, {"cluster", "verify"});
  EXPECT_EQ(same.out, "node 1: same\nnode 2: same\nnode 3: same\n") << same.error;

  ASSERT_EQ(cluster.Terminate(3), 0);
  ASSERT_NO_FATAL_FAILURE(Alter(cluster.data_dir(3), "right-payload", "wrong-payload"));
  const RunResult down = Fila(cluster, {"cluster", "verify"});
  EXPECT_EQ(down.exit_code, 1);
  EXPECT_THAT(down.out, HasSubstr("node 3: did not answer"));
  cluster.Start(3);
  ASSERT_TRUE(WaitUntil(kPatience, [&] { return cluster.WaitForLeader() == 3; })) << "the wrong one leads";

  const std::string difference = R"(tasks of queue "emails")";
  const RunResult found = Fila(cluster, {"cluster", "verify"});
  EXPECT_EQ(found.exit_code, 1) << found.error;
  EXPECT_EQ(found.out, "node 1: same\nnode 2: same\nnode 3: differs: " + difference + "\n");
  std::thread load([&] { Fila(cluster, {"bench", "--messages", "50000", "--concurrency", "1000"}); });
  const RunResult repaired = Fila(cluster, {"cluster", "verify", "--repair"});
  load.join();
  EXPECT_EQ(repaired.exit_code, 0) << repaired.error;
  EXPECT_EQ(repaired.out, "node 1: same\nnode 2: same\nnode 3: repaired: " + difference + "\n");
  EXPECT_EQ(Fila(cluster, {"cluster", "verify"}).exit_code, 0);
  EXPECT_THAT(Fila(cluster, {"work", "--queue", "emails"}).out, HasSubstr("right-payload"));
}

TEST(Verify, WaitsForANodeThatStallsForAMoment) {
  Cluster cluster(3);
  cluster.StartAll();
  ASSERT_TRUE(WaitUntil(kPatience, [&] { return cluster.WaitForLeader() == 3; }));
  ASSERT_EQ(Fila(cluster, {"cluster", "verify"}).exit_code, 0);
  cluster.Pause(1);
  v1::GetClusterStatusResponse status;
  ASSERT_TRUE(
      WaitUntil(kPatience, [&] { return cluster.api(3).Status(&status).ok() && !status.members(0).reachable(); }));
  std::jthread resume([&, before = status.commit_index()] {
    // One entry begins the comparison, and the next brings a digest.
    EXPECT_TRUE(WaitUntil(kPatience,
                          [&] { return cluster.api(3).Status(&status).ok() && status.commit_index() > before + 1; }));
    cluster.Resume(1);
  });
  const RunResult verified =
      RunProgram({BinaryDirectory() + "/fila", "--server", cluster.address(3), "cluster", "verify"});
  EXPECT_EQ(verified.out, "node 1: same\nnode 2: same\nnode 3: same\n") << verified.error;
}

}  // namespace
}  // namespace fila::testing
