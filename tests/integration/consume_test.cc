// Workers that use Consume: their queue is worked off although the leader dies, and a worker that dies blocks no task.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/integration/cluster.h"

namespace fila::testing {
namespace {

using Stream = grpc::ClientReaderWriter<v1::ConsumeRequest, v1::ConsumeResponse>;

v1::ConsumeRequest StartWith(uint32_t credit) {
  v1::ConsumeRequest request;
  request.mutable_start()->set_queue("q");
  request.set_credit(credit);
  return request;
}

void Add(Api& api, int tasks) {
  v1::EnqueueBatchRequest request;
  request.set_queue("q");
  for (int i = 0; i < tasks; ++i) request.add_tasks()->set_task_id(absl::StrCat("t", i));
  v1::EnqueueBatchResponse response;
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
  const grpc::Status status = api.queue().EnqueueBatch(&context, request, &response);
  ASSERT_TRUE(status.ok()) << status.error_message();
}

// Acknowledges tasks until `all` are done or the stream ends. Adds their ids to *done.
void Consume(Api& api, size_t all, std::set<std::string>* done) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
  const std::unique_ptr<Stream> stream = api.queue().Consume(&context);
  stream->Write(StartWith(50));
  v1::ConsumeResponse response;
  while (done->size() < all && stream->Read(&response)) {
    for (const v1::AckResult& result : response.ack().results()) {
      if (result.status() == v1::ACK_STATUS_OK || result.status() == v1::ACK_STATUS_ALREADY_DONE) {
        done->insert(result.task_id());
      }
    }
    if (response.tasks().empty()) continue;
    v1::ConsumeRequest ack;
    ack.set_credit(static_cast<uint32_t>(response.tasks_size()));
    for (const v1::LeasedTask& task : response.tasks()) {
      v1::LeaseRef* lease = ack.mutable_ack()->add_leases();
      lease->set_task_id(task.task_id());
      lease->set_lease_token(task.lease_token());
    }
    stream->Write(ack);
  }
  context.TryCancel();
  stream->Finish();
}

TEST(Consume, AQueueIsWorkedOffAlthoughTheLeaderDies) {
  constexpr size_t kTasks = 1000;
  Cluster cluster(3);
  cluster.set_flags({"--lease_default=2s"});
  cluster.StartAll();
  const int leader = cluster.WaitForLeader();
  ASSERT_NE(leader, 0);
  const int follower = leader % 3 + 1;
  Add(cluster.api(leader), kTasks);
  std::set<std::string> done;
  Consume(cluster.api(leader), kTasks / 4, &done);
  Consume(cluster.api(follower), kTasks / 2, &done);
  std::thread killer([&] { cluster.Kill(leader); });
  // What was leased when the leader died is delivered again soon.
  EXPECT_TRUE(WaitUntil(kPatience, [&] {
    Consume(cluster.api(follower), kTasks, &done);
    return done.size() == kTasks;
  }));
  killer.join();
}

TEST(Consume, ATaskForAWaitingWorkerCostsTwoEntries) {
  Cluster cluster(3);
  cluster.StartAll();
  const int leader = cluster.WaitForLeader();
  ASSERT_NE(leader, 0);
  Api& follower = cluster.api(leader % 3 + 1);
  const auto committed = [&] {
    v1::GetClusterStatusResponse status;
    EXPECT_TRUE(cluster.api(leader).Status(&status).ok());
    return status.commit_index();
  };
  // The first round also finds out that the queue is empty, and in any round the worker can come late.
  int round = 0;
  EXPECT_TRUE(WaitUntil(kPatience, [&] {
    const uint64_t before = committed();
    std::set<std::string> done;
    std::thread worker([&] { Consume(follower, 1, &done); });
    v1::DequeueRequest poll = Ask("q", 1, absl::Milliseconds(20));
    poll.set_worker_id("poller");
    poll.set_request_id(absl::StrCat(++round));
    std::vector<v1::LeasedTask> none;
    const bool added = follower.Dequeue(poll, &none).ok() && follower.Enqueue("q", absl::StrCat(round), "").ok();
    worker.join();
    return added && done.size() == 1 && committed() == before + 2;
  }));
}

// A worker took 100 tasks and began one. However its stream ends, the others come to the next worker long before their
// leases expire, as if they had never been delivered.
void ExpectTheOthersAtOnce(const std::function<void(Cluster&, int node, grpc::ClientContext&)>& end) {
  Cluster cluster(3);
  cluster.StartAll();
  const int leader = cluster.WaitForLeader();
  ASSERT_NE(leader, 0);
  const int node = leader % 3 + 1;
  Add(cluster.api(leader), 100);
  grpc::ClientContext context;
  const std::unique_ptr<Stream> stream = cluster.api(node).queue().Consume(&context);
  v1::ConsumeRequest start = StartWith(100);
  start.mutable_start()->set_return_unbegun(true);
  ASSERT_TRUE(stream->Write(start));
  v1::ConsumeResponse response;
  for (int tasks = 0; tasks < 100; tasks += response.tasks_size()) ASSERT_TRUE(stream->Read(&response));
  v1::ConsumeRequest begun;
  begun.set_begun(1);
  ASSERT_TRUE(stream->Write(begun));
  while (response.begun() < 1) ASSERT_TRUE(stream->Read(&response));
  end(cluster, node, context);
  std::vector<v1::LeasedTask> tasks;
  size_t again = 0;
  EXPECT_TRUE(WaitUntil(absl::Seconds(15), [&] {
    if (!cluster.api(leader).Dequeue(Ask("q", 100, absl::Seconds(1)), &tasks).ok()) return false;
    for (const v1::LeasedTask& task : tasks) EXPECT_EQ(task.attempt(), 1U);
    again += tasks.size();
    return again == 99;
  }));
}

TEST(Consume, AWorkerThatDiesBlocksNoTaskThatItHasNotBegun) {
  ExpectTheOthersAtOnce([](Cluster&, int, grpc::ClientContext& context) { context.TryCancel(); });
}

TEST(Consume, ANodeThatStopsBlocksNoTaskThatWasNotBegun) {
  ExpectTheOthersAtOnce(
      [](Cluster& cluster, int node, grpc::ClientContext&) { EXPECT_EQ(cluster.Terminate(node), 0); });
}

}  // namespace
}  // namespace fila::testing
