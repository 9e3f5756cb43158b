// The request ids with which a node tells a new call from a retry.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "fila/client.h"
#include "tests/unit/client/cpp/client_helper.h"

namespace fila::client {
namespace {

class RequestIds : public ::testing::Test {
 protected:
  // Adds the task in each way, and returns the request ids that have arrived.
  std::vector<std::string> AddInEachWay(const v1::NewTask& task) {
    v1::EnqueueBatchRequest batch;
    *batch.add_tasks() = task;
    EXPECT_TRUE(client_.Enqueue("", task).ok());
    EXPECT_TRUE(client_.EnqueueMany("", std::vector{task}).status.ok());
    EXPECT_TRUE(client_.EnqueueBatch(batch).ok());
    EXPECT_TRUE(client_.EnqueueAsync("", task).ok());
    client_.EnqueueBatchAsync(batch, nullptr);
    EXPECT_TRUE(client_.Flush().ok());
    const auto look = cluster_.Look();
    return cluster_.request_ids_of[task.payload()];
  }

  fila::testing::FakeCluster cluster_;
  fila::testing::FakeNode node_{cluster_, 1};
  Client client_{{.servers = {node_.address()}}};
};

TEST_F(RequestIds, EachCallForAChosenIdHasANewOne) {
  v1::NewTask task;
  task.set_task_id("same");
  const std::vector<std::string> ids = AddInEachWay(task);
  EXPECT_EQ(std::set(ids.begin(), ids.end()).size(), 5U);
  EXPECT_THAT(ids, ::testing::Each(::testing::Not(::testing::AnyOf("", "0"))));
}

TEST_F(RequestIds, ATaskIdOfTheLibraryNeedsOnlyAConstant) {
  EXPECT_EQ(AddInEachWay({}), std::vector<std::string>(5, "0"));
}

TEST_F(RequestIds, TheCallersOwnIsKept) {
  v1::NewTask task;
  task.set_request_id("mine");
  EXPECT_EQ(AddInEachWay(task), std::vector<std::string>(5, "mine"));
}

TEST_F(RequestIds, ATaskThatIsSentAgainKeepsIt) {
  {
    const auto look = cluster_.Look();
    node_.cuts = {1};
  }
  v1::NewTask task;
  task.set_task_id("same");
  ASSERT_TRUE(client_.Enqueue("", task).ok());
  const auto look = cluster_.Look();
  const std::vector<std::string>& ids = cluster_.request_ids_of[""];
  ASSERT_EQ(ids.size(), 2U);
  EXPECT_NE(ids[0], "");
  EXPECT_EQ(ids[0], ids[1]);
}

}  // namespace
}  // namespace fila::client
