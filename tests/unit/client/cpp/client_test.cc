#include "fila/client.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <set>
#include <span>
#include <thread>

#include "client/cpp/produce/enqueue_backlog.h"
#include "tests/unit/client/cpp/client_helper.h"

namespace fila::client {
namespace {

using ::fila::testing::FakeCluster;
using ::fila::testing::FakeNode;
using ::fila::testing::FilaError;
using std::chrono::steady_clock;

v1::NewTask Task(const std::string& payload, const std::string& id = "") {
  v1::NewTask task;
  task.set_payload(payload);
  task.set_task_id(id);
  return task;
}

// Results of asynchronous calls, by the number of the call.
class Results {
 public:
  EnqueueCallback Slot(int number) {
    return [this, number](absl::StatusOr<Enqueued> result) {
      std::lock_guard lock(mutex_);
      results_.emplace(number, std::move(result));
      changed_.notify_all();
    };
  }
  bool Await(size_t count) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::seconds(20), [&] { return results_.size() >= count; });
  }
  const absl::StatusOr<Enqueued>& at(int number) const { return results_.at(number); }
  size_t size() {
    std::lock_guard lock(mutex_);
    return results_.size();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<int, absl::StatusOr<Enqueued>> results_;
};

// Accepts connections, but never answers.
class SilentPort {
 public:
  SilentPort() : socket_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    bind(socket_, reinterpret_cast<sockaddr*>(&address), sizeof(address));
    listen(socket_, 16);
    socklen_t length = sizeof(address);
    getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &length);
    address_ = absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
  }
  ~SilentPort() { close(socket_); }
  const std::string& address() const { return address_; }

 private:
  int socket_;
  std::string address_;
};

TEST(Client, FindsTheLeaderFromAnyNode) {
  FakeCluster cluster;
  FakeNode one(cluster, 1), two(cluster, 2), three(cluster, 3);
  cluster.Lead(3);
  Client client({.servers = {one.address()}});
  const auto enqueued = client.Enqueue("", Task("hello"));
  ASSERT_TRUE(enqueued.ok()) << enqueued.status();
  EXPECT_EQ(enqueued->receipt.task_id().size(), 36u);
  EXPECT_GT(enqueued->lamport, 100u) << "it is later than the node's";
  const auto look = cluster.Look();
  EXPECT_EQ(three.messages, 1u);
  EXPECT_EQ(one.messages + two.messages, 0u);
}

TEST(Client, ViaServersCallsOnlyTheGivenServers) {
  FakeCluster cluster;
  FakeNode one(cluster, 1), two(cluster, 2), three(cluster, 3);
  for (const uint32_t leader : {3u, 0u}) {  // 0: none is known
    cluster.Lead(leader);
    Client client({.servers = {one.address()}, .via = Via::kServers});
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(client.Enqueue("", Task("hello")).ok());
  }
  const auto look = cluster.Look();
  EXPECT_EQ(one.messages, 6u);
  EXPECT_EQ(two.messages + three.messages, 0u);
}

TEST(Client, ViaServersSwitchesToAnotherOneWhenOneIsKilled) {
  FakeCluster cluster;
  FakeNode one(cluster, 1), two(cluster, 2), three(cluster, 3);
  cluster.Lead(3);
  Client client({.servers = {one.address(), two.address()}, .via = Via::kServers});
  ASSERT_TRUE(client.Enqueue("", Task("before")).ok());
  one.Kill();
  ASSERT_TRUE(client.Enqueue("", Task("after")).ok());
  const auto look = cluster.Look();
  EXPECT_GE(two.messages, 1u);
  EXPECT_EQ(three.messages, 0u);
}

TEST(Client, OutstandingCallsShareMessagesAndKeepTheirOrder) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answering = false;
  Client client({.servers = {node.address()}, .messages_in_flight_max = 4});
  Results results;
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(client.EnqueueAsync("q", Task(absl::StrCat(i)), results.Slot(i)).ok());
  }
  {
    std::lock_guard lock(cluster.mutex);
    node.answering = true;
    cluster.changed.notify_all();
  }
  ASSERT_TRUE(results.Await(1000));
  const auto look = cluster.Look();
  EXPECT_LT(node.messages, 20u);
  ASSERT_EQ(cluster.accepted.size(), 1000u);
  for (int i = 0; i < 1000; ++i) EXPECT_EQ(cluster.accepted[static_cast<size_t>(i)].payload, absl::StrCat(i));
}

TEST(Client, SendsNoMoreMessagesThanItsOptionsAllow) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answers_after = 1000;  // acks, so it answers nothing
  Results results;
  {
    Client client({.servers = {node.address()}, .messages_in_flight_max = 2});
    for (int i = 0; i < 3; ++i) {
      ASSERT_TRUE(cluster.Await([&] { return std::cmp_equal(node.messages, i); }));
      ASSERT_TRUE(client.EnqueueAsync("q", Task("x"), results.Slot(i)).ok());
    }
  }
  ASSERT_TRUE(results.Await(3));
  EXPECT_TRUE(OutcomeUnknown(results.at(1).status()));
  EXPECT_FALSE(OutcomeUnknown(results.at(2).status())) << "it was sent";
}

// If they waited for the answers to others, a client with many queues would be slow.
TEST(Client, TasksForIdleQueuesDoNotWait) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answers_after = 1000;  // acks, so it answers nothing
  Results results;            // outlives the client, which ends these calls
  Client client({.servers = {node.address()}});
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(client.EnqueueAsync(absl::StrCat("q", i), Task(absl::StrCat(i)), results.Slot(i)).ok());
  }
  EXPECT_TRUE(cluster.Await([&] { return cluster.accepted.size() == 100; }));
}

TEST(Client, ABrokenStreamLosesNothingAndRepeatsTheSameIdsInOrder) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answering = false;
  node.cuts = {2, 3, 4};  // the message that was cut is sent again next
  Client client({.servers = {node.address()}});
  Results results;
  std::set<std::string> given;
  for (int i = 0; i < 2000; ++i) {
    const std::string id = absl::StrCat("task-", i);
    given.insert(id);
    ASSERT_TRUE(client.EnqueueAsync("q", Task(absl::StrCat(i), id), results.Slot(i)).ok());
  }
  {
    std::lock_guard lock(cluster.mutex);
    node.answering = true;
    cluster.changed.notify_all();
  }
  ASSERT_TRUE(results.Await(2000));
  const auto look = cluster.Look();
  for (int i = 0; i < 2000; ++i) {
    ASSERT_TRUE(results.at(i).ok()) << results.at(i).status();
    EXPECT_EQ(results.at(i)->receipt.task_id(), absl::StrCat("task-", i));
    EXPECT_EQ(cluster.accepted[static_cast<size_t>(i)].payload, absl::StrCat(i)) << "out of order";
  }
  EXPECT_EQ(node.streams, 4u);
  EXPECT_EQ(cluster.ids, given) << "nothing else was sent";
}

TEST(Client, FollowsTheLeaderWhenItIsKilled) {
  FakeCluster cluster;
  FakeNode one(cluster, 1), two(cluster, 2);
  Client client({.servers = {two.address()}});
  ASSERT_TRUE(client.Enqueue("q", Task("before")).ok());
  {
    const auto look = cluster.Look();
    EXPECT_EQ(one.messages, 1u);
  }
  one.Kill();
  const auto killed = steady_clock::now();
  Results results;
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(client.EnqueueAsync("q", Task(absl::StrCat(i)), results.Slot(i)).ok());
  cluster.Lead(2);
  ASSERT_TRUE(results.Await(100));
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(results.at(i).ok()) << results.at(i).status();
  EXPECT_LT(steady_clock::now() - killed, std::chrono::seconds(2));
}

TEST(Client, FollowsANewClusterWhoseEpochsBeginAgain) {
  FakeCluster old, next;
  FakeNode before(old, 1), after(next, 1);
  old.round = 6;
  next.cluster_id = "next";
  next.Lead(0);
  Client client({.servers = {before.address(), after.address()}});
  ASSERT_TRUE(client.Enqueue("", Task("first")).ok());
  before.Kill();
  next.Lead(1);
  const auto enqueued = client.Enqueue("", Task("second"));
  EXPECT_TRUE(enqueued.ok()) << enqueued.status();
}

TEST(Client, FollowsALeaderThatMovesWithoutABrokenConnection) {
  FakeCluster cluster;
  FakeNode one(cluster, 1), two(cluster, 2);
  Client client({.servers = {one.address()}});
  ASSERT_TRUE(client.Enqueue("q", Task("before")).ok());
  cluster.Lead(2);
  const auto deadline = steady_clock::now() + std::chrono::seconds(10);
  while (steady_clock::now() < deadline) {
    ASSERT_TRUE(client.Enqueue("q", Task("after")).ok());
    std::lock_guard lock(cluster.mutex);
    if (two.messages > 0) break;
  }
  const auto look = cluster.Look();
  EXPECT_GT(two.messages, 0u);
}

TEST(Client, PatienceStartsWhenALeaderIsKnown) {
  FakeCluster cluster;
  FakeNode one(cluster, 1), two(cluster, 2);
  cluster.Lead(0);
  cluster.leader_answers_late = true;
  Client client({.servers = {one.address()}, .leader_patience = absl::Milliseconds(200)});
  Results results;
  ASSERT_TRUE(client.EnqueueAsync("", Task("hello"), results.Slot(0)).ok());
  ASSERT_TRUE(cluster.Await([&] { return cluster.questions >= 40; })) << "which takes longer than leader_patience";
  cluster.Lead(2);
  ASSERT_TRUE(results.Await(1));
  const auto look = cluster.Look();
  EXPECT_EQ(two.messages, 1u);
  EXPECT_EQ(one.messages, 0u) << "which would forward the calls";
}

TEST(Client, CallsAnotherNodeIfTheAdvertisedLeaderIsSilent) {
  FakeCluster cluster;
  FakeNode one(cluster, 1);
  SilentPort silent;
  {
    const auto look = cluster.Look();
    cluster.addresses[2] = silent.address();
  }
  cluster.Lead(2);
  Client client({.servers = {one.address()}});
  const auto began = steady_clock::now();
  const auto enqueued = client.Enqueue("q", Task("hello"));
  ASSERT_TRUE(enqueued.ok()) << enqueued.status();
  EXPECT_GE(steady_clock::now() - began, std::chrono::milliseconds(450));
  EXPECT_LT(steady_clock::now() - began, std::chrono::seconds(3));
  const auto look = cluster.Look();
  EXPECT_EQ(one.messages, 1u);
}

TEST(Client, ADeadlineInFlightLeavesTheOutcomeUnknown) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answering = false;
  Client client({.servers = {node.address()}, .timeout = absl::Milliseconds(300)});
  const auto enqueued = client.Enqueue("q", Task("hello"));
  EXPECT_EQ(enqueued.status().code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_TRUE(OutcomeUnknown(enqueued.status()));
  std::lock_guard lock(cluster.mutex);
  node.answering = true;
  cluster.changed.notify_all();
}

TEST(Client, ADeadlineBeforeAnythingWasSentIsDefinite) {
  Client client({.servers = {"127.0.0.1:1"}, .timeout = absl::Milliseconds(200)});
  const auto enqueued = client.Enqueue("q", Task("hello"));
  EXPECT_FALSE(enqueued.ok());
  EXPECT_FALSE(OutcomeUnknown(enqueued.status()));
  const auto acked = client.Ack({});
  EXPECT_FALSE(acked.ok());
  EXPECT_FALSE(OutcomeUnknown(acked.status()));
}

TEST(Client, RetriesWithTheSameIdIfNothingWasDone) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.task_errors["a"] = {FilaError(14, "NO_LEADER"), FilaError(8, "OVERLOADED", 5), FilaError(10, "ABORTED")};
  Client client({.servers = {node.address()}});
  const auto enqueued = client.Enqueue("q", Task("a", "the-id"));
  ASSERT_TRUE(enqueued.ok()) << enqueued.status();
  const auto look = cluster.Look();
  EXPECT_EQ(cluster.seen, std::vector<std::string>(4, "the-id"));
}

TEST(Client, AFullQueueHoldsUpNoOther) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.task_errors["x"] = std::deque<google::rpc::Status>(1000, FilaError(8, "QUEUE_FULL", 900));
  Client client({.servers = {node.address()}, .timeout = absl::Seconds(20)});
  std::promise<bool> full;
  const auto note = [&](const absl::StatusOr<Enqueued>& enqueued) { full.set_value(enqueued.ok()); };
  ASSERT_TRUE(client.EnqueueAsync("full", Task("x", "x"), note).ok());
  ASSERT_TRUE(cluster.Await([&] { return !cluster.seen.empty(); }));
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(client.Enqueue("other", Task("y", absl::StrCat(i))).ok());
  {
    const auto look = cluster.Look();
    EXPECT_LE(std::count(cluster.seen.begin(), cluster.seen.end(), "x"), 10) << "and it is not asked all the time";
    node.task_errors["x"].clear();
  }
  EXPECT_TRUE(full.get_future().get()) << "it goes on when there is room";
}

TEST(Client, QueuesShareMessagesAndKeepTheirOrderPastAFullOneAndABrokenStream) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.task_errors["x"] = std::deque<google::rpc::Status>(1000, FilaError(8, "QUEUE_FULL", 100));
  node.cuts = {7};
  Results results;
  Client client({.servers = {node.address()}, .timeout = absl::Seconds(20), .messages_in_flight_max = 1});
  ASSERT_TRUE(client.Enqueue("first", Task("first")).ok());
  const auto add = [&](int from, int to) {
    for (int i = from; i < to; ++i) {
      ASSERT_TRUE(client.EnqueueAsync(absl::StrCat("q", i % 100), Task(absl::StrCat(i)), results.Slot(i)).ok());
      ASSERT_TRUE(i != 50 || client.EnqueueAsync("full", Task("x", "x"), results.Slot(9999)).ok());
    }
  };
  const auto answer = [&](bool answering) {
    const auto look = cluster.Look();
    node.answering = answering;
    cluster.changed.notify_all();
  };
  answer(false);
  add(0, 900);
  answer(true);
  ASSERT_TRUE(cluster.Await([&] { return cluster.accepted.size() == 901; }));
  {
    const auto look = cluster.Look();
    EXPECT_LE(node.messages, 2 + static_cast<uint64_t>(std::ranges::count(cluster.seen, "x")))
        << "the queues that waited share a message";
  }
  add(900, 9000);
  ASSERT_TRUE(cluster.Await([&] { return cluster.accepted.size() == 9001; }));
  const auto look = cluster.Look();
  std::map<std::string, int> next;  // by queue
  for (const auto& task : std::span(cluster.accepted).subspan(1)) {
    const int number = std::stoi(task.payload);
    EXPECT_EQ(task.queue, absl::StrCat("q", number % 100));
    EXPECT_EQ(number / 100, next[task.queue]++);
  }
}

v1::NewTask KeyedTask(const std::string& id, const std::string& key) {
  v1::NewTask task = Task(id, id);
  task.set_replace_key(key);
  return task;
}

TEST(Client, ARefusedTaskStaysAheadOfANewerOneWithItsKeyEvenIfTheRefusalIsLost) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.task_errors["old"] = {FilaError(8, "QUEUE_FULL", 1), FilaError(8, "QUEUE_FULL", 1), FilaError(14, "NO_LEADER")};
  node.cuts = {1};
  Results results;
  Client client({.servers = {node.address()}});
  ASSERT_TRUE(client.EnqueueAsync("", KeyedTask("old", "k"), results.Slot(0)).ok());
  ASSERT_TRUE(client.EnqueueAsync("default", KeyedTask("new", "k"), results.Slot(1)).ok());
  ASSERT_TRUE(results.Await(2));
  EXPECT_TRUE(results.at(0).ok() && results.at(1).ok());
  const auto look = cluster.Look();
  EXPECT_EQ(cluster.seen, (std::vector<std::string>{"old", "old", "old", "old", "new"}));
}

TEST(Client, ABatchBecomesAtomicIfItRepeatsAKey) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  Client client({.servers = {node.address()}});
  v1::EnqueueBatchRequest request;
  for (const char* key : {"a", "", "", "b", "a"}) {
    *request.add_tasks() = KeyedTask("", key);
    ASSERT_TRUE(client.EnqueueBatch(request).ok());
    const auto look = cluster.Look();
    EXPECT_EQ(node.atomic_batches, request.tasks_size() == 5 ? 1U : 0U);
  }
}

TEST(EnqueueBacklog, OnlyARepeatedKeyHoldsUpItsQueueAndOnlyUntilItsDeadline) {
  EnqueueBacklog backlog;
  const SteadyTime now = steady_clock::now();
  for (const char* key : {"a", "", "", "b"}) backlog.Add("q", KeyedTask("first", key), {.deadline = SteadyTime::max()});
  backlog.Add("q", KeyedTask("overdue", "a"), {.deadline = now});
  for (const char* key : {"c", "b"}) backlog.Add("q", KeyedTask("later", key), {.deadline = SteadyTime::max()});
  EXPECT_EQ(backlog.Compose(100)->tasks_size(), 4);
  EXPECT_FALSE(backlog.has_waiting());
  backlog.EndOverdue(now, absl::UnknownError(""), absl::UnavailableError(""));
  ASSERT_TRUE(backlog.has_waiting());
  EXPECT_EQ(backlog.Compose(100)->tasks_size(), 1);
  backlog.Confirm(1, 0);
  backlog.DropConfirmed(0);
  ASSERT_TRUE(backlog.has_waiting());
  EXPECT_EQ(backlog.Compose(100)->tasks(0).replace_key(), "b");
}

// The first attempt gets no answer. If the second one fails for a task, the first one may still have added that task,
// unless the error would then be impossible.
TEST(Client, ARetriedBatchKnowsWhichOutcomesAreUnknown) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  const auto repeat = [&](const grpc::Status& first) {
    {
      std::lock_guard lock(cluster.mutex);
      node.batch_errors = {first};
      node.task_errors["full"] = {FilaError(8, "FULL")};
      node.task_errors["conflict"] = {FilaError(6, "CONFLICT")};
    }
    Client client({.servers = {node.address()}});
    v1::EnqueueBatchRequest request;
    for (const char* payload : {"fine", "full", "conflict"}) *request.add_tasks() = Task(payload);
    return client.EnqueueBatch(request);
  };
  const auto open = repeat(grpc::Status(grpc::StatusCode::UNAVAILABLE, "cut"));
  ASSERT_TRUE(open.ok()) << open.status();
  ASSERT_EQ(open->size(), 3u);
  EXPECT_TRUE(open->at(0).ok()) << open->at(0).status();
  EXPECT_EQ(open->at(1).status().code(), absl::StatusCode::kResourceExhausted);
  EXPECT_TRUE(OutcomeUnknown(open->at(1).status()));
  EXPECT_EQ(open->at(1).status().message().find("FULL"), std::string::npos) << open->at(1).status();
  EXPECT_EQ(open->at(2).status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_FALSE(OutcomeUnknown(open->at(2).status()));
  const auto closed = repeat(fila::testing::ToGrpc(FilaError(14, "NO_LEADER", 1)));
  ASSERT_TRUE(closed.ok()) << closed.status();
  EXPECT_FALSE(OutcomeUnknown(closed->at(1).status())) << "the first try did nothing";
  EXPECT_EQ(closed->at(1).status().message(), "FULL");
}

TEST(Client, ARefusedTaskFailsAloneAndIsNotRetried) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.task_errors["b"] = {FilaError(6, "TASK_ID_TAKEN")};
  node.task_errors["c"] = {FilaError(8, "DISK_LOW")};
  Client client({.servers = {node.address()}});
  Results results;
  int number = 0;
  for (const char* payload : {"a", "b", "c", "d"}) {
    ASSERT_TRUE(client.EnqueueAsync("q", Task(payload), results.Slot(number++)).ok());
  }
  ASSERT_TRUE(results.Await(4));
  EXPECT_TRUE(results.at(0).ok());
  EXPECT_EQ(results.at(1).status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_FALSE(OutcomeUnknown(results.at(1).status()));
  EXPECT_EQ(results.at(2).status().code(), absl::StatusCode::kResourceExhausted);
  EXPECT_TRUE(results.at(3).ok());
}

TEST(Client, ATaskThatBreaksTheStreamFailsAlone) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.poison = "7";
  Client client({.servers = {node.address()}});
  Results results;
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(client.EnqueueAsync("q", Task(absl::StrCat(i)), results.Slot(i)).ok());
  ASSERT_TRUE(results.Await(20));
  for (int i = 0; i < 20; ++i) EXPECT_EQ(results.at(i).ok(), i != 7) << i << results.at(i).status();
  EXPECT_EQ(results.at(7).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST(Client, TasksOfARejectedClientFailAtOnceWithTheReason) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.rejects = true;
  Client client({.servers = {node.address()}});
  Results results;
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(client.EnqueueAsync("q", Task(absl::StrCat(i)), results.Slot(i)).ok());
  ASSERT_TRUE(results.Await(20));
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(results.at(i).status().code(), absl::StatusCode::kUnauthenticated) << i;
    EXPECT_FALSE(OutcomeUnknown(results.at(i).status())) << i << results.at(i).status();
  }
}

TEST(Client, SaysWhatANodeThatRefusesAllCallsGivesAsItsReason) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  const google::rpc::Status refusal = FilaError(14, "RESTORING", /*retry_ms=*/100);
  node.task_errors["x"].assign(100, refusal);
  node.batch_errors.assign(100, testing::ToGrpc(refusal));
  v1::EnqueueBatchRequest batch;
  *batch.add_tasks() = Task("y");
  for (const bool streamed : {true, false}) {
    std::string why;
    {
      Client client({.servers = {node.address()},
                     .timeout = absl::Seconds(5),
                     .on_wait = [&why](const std::string& told) { why = told; }});
      EXPECT_FALSE(streamed ? client.Enqueue("", Task("x")).ok() : client.EnqueueBatch(batch).ok());
    }
    EXPECT_EQ(why, "RESTORING");
  }
}

TEST(Client, AtTheLimitEnqueueAsyncFailsAndEnqueueWaits) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answering = false;
  Client client({.servers = {node.address()}, .outstanding_calls_max = 2});
  Results results;
  ASSERT_TRUE(client.EnqueueAsync("q", Task("a"), results.Slot(0)).ok());
  ASSERT_TRUE(client.EnqueueAsync("q", Task("b"), results.Slot(1)).ok());
  EXPECT_EQ(client.EnqueueAsync("q", Task("c"), results.Slot(2)).code(), absl::StatusCode::kResourceExhausted);
  std::thread waiting([&] { EXPECT_TRUE(client.Enqueue("q", Task("d")).ok()); });
  {
    std::lock_guard lock(cluster.mutex);
    node.answering = true;
    cluster.changed.notify_all();
  }
  waiting.join();
  EXPECT_TRUE(results.Await(2));
  EXPECT_EQ(results.size(), 2u);
}

TEST(Client, SendsOnlySoManyBatchesAtOnce) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answering = false;
  Client client({.servers = {node.address()}});
  std::atomic<int> done{0};
  v1::EnqueueBatchRequest batch;
  *batch.add_tasks() = Task("x");
  for (int i = 0; i < 200; ++i) {
    client.EnqueueBatchAsync(batch, [&](const auto& results) {
      EXPECT_TRUE(results.ok()) << results.status();
      std::lock_guard lock(cluster.mutex);
      ++done;
      cluster.changed.notify_all();
    });
  }
  ASSERT_TRUE(cluster.Await([&] { return node.batches == 32; }));
  {
    std::lock_guard lock(cluster.mutex);
    node.answering = true;
    cluster.changed.notify_all();
  }
  EXPECT_TRUE(cluster.Await([&] { return done == 200; }));
}

TEST(Client, ABatchThatWaitedTooLongWasNotSent) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answering = false;
  std::atomic<int> unsent{0}, unknown{0}, cancelled{0};
  {
    Client client({.servers = {node.address()}, .timeout = absl::Milliseconds(300)});
    v1::EnqueueBatchRequest batch;
    *batch.add_tasks() = Task("x");
    const auto count = [&](const auto& results) {
      ASSERT_FALSE(results.ok());
      std::lock_guard lock(cluster.mutex);
      ++(absl::IsCancelled(results.status()) ? cancelled : OutcomeUnknown(results.status()) ? unknown : unsent);
      cluster.changed.notify_all();
    };
    for (int i = 0; i < 100; ++i) client.EnqueueBatchAsync(batch, count);
    EXPECT_TRUE(cluster.Await([&] { return unsent + unknown == 100; }));
    // 32 are sent at once. On a slow machine, the next ones still have time left when the first end.
    EXPECT_GE(unsent, 100 - 2 * 32);
    for (int i = 0; i < 100; ++i) client.EnqueueBatchAsync(batch, count);
  }
  EXPECT_EQ(unsent + unknown + cancelled, 200);
  std::lock_guard lock(cluster.mutex);
  node.answering = true;
  cluster.changed.notify_all();
}

TEST(Client, ATaskTooLargeToSendIsRefusedHere) {
  Client client({.servers = {"127.0.0.1:1"}});
  EXPECT_EQ(client.Enqueue("q", Task(std::string(5 << 20, 'x'))).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST(Client, CallsFromCallbacksShareMessages) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answering = false;
  Client client({.servers = {node.address()}, .messages_in_flight_max = 4});
  Results results;
  for (int i = 0; i < 500; ++i) {
    ASSERT_TRUE(client
                    .EnqueueAsync("q", Task(absl::StrCat(i)),
                                  [&client, &results, i](absl::StatusOr<Enqueued>) {
                                    ASSERT_TRUE(client.EnqueueAsync("q", Task("again"), results.Slot(i)).ok());
                                  })
                    .ok());
  }
  {
    std::lock_guard lock(cluster.mutex);
    node.answering = true;
    cluster.changed.notify_all();
  }
  ASSERT_TRUE(results.Await(500));
  const auto look = cluster.Look();
  EXPECT_LT(node.messages, 50u);
}

TEST(Client, ClosingEndsEveryCall) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answering = false;
  Results results;
  std::atomic<int> polls{0};
  {
    Client client({.servers = {node.address()}});
    for (int i = 0; i < 50; ++i) ASSERT_TRUE(client.EnqueueAsync("q", Task("x"), results.Slot(i)).ok());
    v1::DequeueRequest request;
    request.mutable_wait()->set_seconds(30);
    client.DequeueAsync(request, [&polls](const absl::StatusOr<v1::DequeueResponse>& response) {
      EXPECT_EQ(response.status().code(), absl::StatusCode::kCancelled);
      ++polls;
    });
    ASSERT_TRUE(cluster.Await([&] { return node.messages > 0 && !cluster.request_ids.empty(); }));
  }
  EXPECT_EQ(results.size(), 50u);
  EXPECT_EQ(polls, 1);
  EXPECT_TRUE(OutcomeUnknown(results.at(0).status()));
  std::lock_guard lock(cluster.mutex);
  node.answering = true;
  cluster.changed.notify_all();
}

TEST(Client, AnAckThatWaitsForOthersKeepsItsDeadline) {
  FakeCluster cluster;
  const std::string gone = FakeNode(cluster, 1).address();
  std::atomic<int> ended{0};
  Client client({.servers = {gone}, .timeout = absl::Milliseconds(400)});
  constexpr int kAcks = 20'000;  // ten rounds of calls
  for (int i = 0; i < kAcks; ++i) client.AckAsync("q", {}, [&](auto) { ++ended; });
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(client.Enqueue("q", v1::NewTask()).ok());  // a timeout each
  EXPECT_EQ(ended, kAcks);
}

TEST(Client, AcksAreBatched) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.answering = false;
  Client client({.servers = {node.address()}});
  std::atomic<int> ok{0}, stale{0};
  for (int i = 0; i < 1000; ++i) {
    v1::LeaseRef lease;
    lease.set_task_id(absl::StrCat(i));
    lease.set_lease_token(i == 5 ? 0 : 1);
    client.AckAsync("q", lease, [&](absl::StatusOr<v1::AckStatus> status) {
      ASSERT_TRUE(status.ok());
      ++(*status == v1::ACK_STATUS_OK ? ok : stale);
      std::lock_guard lock(cluster.mutex);
      cluster.changed.notify_all();
    });
  }
  {
    std::lock_guard lock(cluster.mutex);
    node.answering = true;
    cluster.changed.notify_all();
  }
  ASSERT_TRUE(cluster.Await([&] { return ok + stale == 1000; }));
  EXPECT_EQ(stale, 1);
  const auto look = cluster.Look();
  EXPECT_LT(node.ack_calls, 20u);
}

TEST(Client, AcksForManyQueuesAtOnceAreAllAnswered) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  Client client({.servers = {node.address()}});
  constexpr int kRounds = 20;
  constexpr int kQueues = 100;
  std::atomic<int> answered{0};
  std::vector<std::jthread> workers;
  for (int worker = 0; worker < 4; ++worker) {
    workers.emplace_back([&] {
      v1::LeaseRef lease;
      lease.set_task_id("t");
      lease.set_lease_token(1);
      for (int i = 0; i < kRounds * kQueues; ++i) {
        client.AckAsync(absl::StrCat(i % kQueues), lease, [&](absl::StatusOr<v1::AckStatus> status) {
          EXPECT_TRUE(status.ok()) << status.status();
          std::lock_guard lock(cluster.mutex);
          ++answered;
          cluster.changed.notify_all();
        });
      }
    });
  }
  EXPECT_TRUE(cluster.Await([&] { return answered == 4 * kRounds * kQueues; })) << answered;
}

TEST(Client, ALostDequeueIsRepeatedWithTheSameRequestId) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  node.dequeue_errors = {{grpc::StatusCode::UNAVAILABLE, "gone"}, {grpc::StatusCode::UNKNOWN, "what"}};
  v1::LeasedTask task;
  task.set_task_id("t");
  cluster.to_lease.push_back(task);
  Client client({.servers = {node.address()}});
  const auto tasks = client.Dequeue({});
  ASSERT_TRUE(tasks.ok()) << tasks.status();
  EXPECT_EQ(tasks->tasks_size(), 1);
  const auto look = cluster.Look();
  ASSERT_EQ(cluster.request_ids.size(), 3u);
  EXPECT_EQ(std::set<std::string>(cluster.request_ids.begin(), cluster.request_ids.end()).size(), 1u);
}

TEST(Client, ReadsReturnTheNodesError) {
  FakeCluster cluster;
  FakeNode node(cluster, 1);
  Client client({.servers = {node.address()}});
  v1::GetQueueStatsRequest request;
  request.set_queue("absent");
  const auto stats = client.GetQueueStats(request);
  EXPECT_EQ(stats.status().code(), absl::StatusCode::kNotFound);
  EXPECT_FALSE(OutcomeUnknown(stats.status()));
}

TEST(Address, IsAHostAndAPort) {
  for (const char* good : {"127.0.0.1:50051", "localhost:1", "[::1]:65535", "node-1.example:80"}) {
    EXPECT_TRUE(CheckAddress(good).ok()) << good;
  }
  for (const char* bad : {"", ":1", "host", "host:", "host:0", "host:65536", "host:x", "::1:80", "a b:1"}) {
    EXPECT_FALSE(CheckAddress(bad).ok()) << bad;
  }
}

}  // namespace
}  // namespace fila::client
