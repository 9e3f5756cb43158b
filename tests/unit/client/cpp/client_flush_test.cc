// Tasks that their callers don't wait for, long lists, and clients that can't work.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstring>
#include <future>
#include <thread>

#include "client/cpp/produce/outstanding.h"
#include "fila/client.h"
#include "tests/unit/client/cpp/client_helper.h"

namespace fila::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class Flushing : public ::testing::Test {
 protected:
  Options With(Options options) {
    if (options.servers.empty()) options.servers = {node_.address()};
    options.on_wait = [](const std::string&) {};
    options.log = [this](const std::string& line) {
      const auto look = cluster_.Look();
      log_.push_back(line);
      cluster_.changed.notify_all();
    };
    return options;
  }

  void Answer(bool answering) {
    const auto look = cluster_.Look();
    node_.answering = answering;
    cluster_.changed.notify_all();
  }

  void Refuse(const std::string& payload) {
    const auto look = cluster_.Look();
    node_.task_errors[payload].push_back(testing::FilaError(grpc::INVALID_ARGUMENT, "DELAY_OUT_OF_RANGE"));
  }

  std::vector<std::string> Added() {
    const auto look = cluster_.Look();
    std::vector<std::string> payloads;
    for (const auto& task : cluster_.accepted) payloads.push_back(task.payload);
    return payloads;
  }

  void TearDown() override { Answer(true); }

  testing::FakeCluster cluster_;
  testing::FakeNode node_{cluster_, 1};
  std::vector<std::string> log_;
};

TEST_F(Flushing, WaitsForAllTasksAlsoBeyondTheLimit) {
  Client client(With({.outstanding_calls_max = 10}));
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(client.EnqueueAsync("q", "x").ok());
  v1::EnqueueBatchRequest batch;
  batch.add_tasks();
  client.EnqueueBatchAsync(batch, nullptr);
  EXPECT_TRUE(client.Flush().ok());
  EXPECT_EQ(Added().size(), 501U);
  EXPECT_THAT(log_, IsEmpty());
}

TEST_F(Flushing, ReportsAndLogsAFailureOnce) {
  Refuse("bad");
  Client client(With({}));
  for (const char* payload : {"one", "bad", "two"}) ASSERT_TRUE(client.EnqueueAsync("q", payload).ok());
  const absl::Status flushed = client.Flush();
  EXPECT_EQ(flushed.message(), "1 task failed: DELAY_OUT_OF_RANGE");
  EXPECT_EQ(ReasonOf(flushed), "DELAY_OUT_OF_RANGE");
  EXPECT_TRUE(client.Flush().ok());
  EXPECT_THAT(log_, ElementsAre("could not add 1 task: DELAY_OUT_OF_RANGE"));
}

TEST_F(Flushing, AnotherThreadHidesNoFailure) {
  Refuse("bad");
  Client client(With({}));
  ASSERT_TRUE(client.EnqueueAsync("q", "bad").ok());
  EXPECT_FALSE(std::async(std::launch::async, [&client] { return client.Flush(); }).get().ok());
  EXPECT_FALSE(client.Flush().ok());
}

TEST_F(Flushing, ANewThreadInheritsNoFailure) {
  Refuse("bad");
  Client client(With({}));
  ASSERT_TRUE(client.Enqueue("q", "starts gRPC's threads").ok());
  std::thread([&client] { EXPECT_TRUE(client.EnqueueAsync("q", "bad").ok()); }).join();
  EXPECT_FALSE(client.Flush().ok());
  std::thread([&client] { EXPECT_TRUE(client.Flush().ok()); }).join();
}

TEST_F(Flushing, AllFailuresOfABurstAreLoggedWithoutAFlush) {
  Client client(With({}));
  v1::EnqueueBatchRequest batch;
  for (int i = 0; i < 5; ++i) batch.add_tasks();
  batch.set_queue("no such name!");
  for (int i = 0; i < 2; ++i) client.EnqueueBatchAsync(batch, nullptr);
  EXPECT_TRUE(cluster_.Await([this] {
    int logged = 0;
    for (const std::string& line : log_) logged += std::stoi(line.substr(std::strlen("could not add ")));
    return logged == 10;
  }));
}

TEST_F(Flushing, ATimeoutLeavesTheTasksOnTheirWay) {
  Answer(false);
  Client client(With({}));
  ASSERT_TRUE(client.EnqueueAsync("q", "x").ok());
  EXPECT_TRUE(absl::IsDeadlineExceeded(client.Flush(absl::ZeroDuration())));
  Answer(true);
  EXPECT_TRUE(client.Flush().ok());
}

TEST_F(Flushing, FailsInACallbackInsteadOfHanging) {
  Client client(With({}));
  absl::Status inner;
  ASSERT_TRUE(client.EnqueueAsync("q", "x", [&](auto) { inner = client.Flush(); }).ok());
  EXPECT_TRUE(client.Flush().ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(inner));
}

TEST_F(Flushing, ACallbackThatThrowsHoldsUpNoOther) {
  std::atomic<int> called{0};
  Client client(With({}));
  const auto fail = [&called](auto) { throw std::runtime_error(std::to_string(++called)); };
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(client.EnqueueAsync("q", "x", fail).ok());
  client.NackAsync({}, fail);
  EXPECT_TRUE(client.Flush().ok());
  EXPECT_TRUE(client.Enqueue("q", "x").ok());
  EXPECT_GE(called, 3);
}

TEST_F(Flushing, NoCallbackWaitsForRoom) {
  Answer(false);
  Client client(With({.outstanding_calls_max = 1}));
  ASSERT_TRUE(client.EnqueueAsync("q", "x", [](auto) {}).ok());
  std::promise<absl::Status> added;
  client.NackAsync({}, [&](auto) { added.set_value(client.EnqueueAsync("q", "y")); });
  EXPECT_THAT(std::string(added.get_future().get().message()), HasSubstr("wait until one finishes"));
}

TEST_F(Flushing, TheDestructorWaitsForTasksWithoutACallback) {
  {
    Client client(With({}));
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(client.EnqueueAsync("q", "x").ok());
  }
  EXPECT_EQ(Added().size(), 100U);
  EXPECT_THAT(log_, IsEmpty());
}

TEST_F(Flushing, NoCallbackSucceedsWhileTheDestructorWaits) {
  Runtime runtime(With({}));
  Outstanding outstanding(runtime);
  absl::Status seen;
  EnqueueCallback without = outstanding.Watch(nullptr);
  const auto closed = std::async(std::launch::async, [&outstanding] { outstanding.Close(); });
  // Until Close has begun, they succeed.
  while (seen.ok() && closed.wait_for(std::chrono::milliseconds(1)) == std::future_status::timeout) {
    outstanding.Watch([&seen](const absl::StatusOr<Enqueued>& result) { seen = result.status(); })(Enqueued());
  }
  std::move(without)(Enqueued());
  EXPECT_TRUE(absl::IsCancelled(seen) && OutcomeUnknown(seen));
}

TEST_F(Flushing, TheDestructorLogsWhatItDrops) {
  Answer(false);
  {
    Client client(With({}));
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(client.EnqueueAsync("q", "x", [](auto) {}).ok());
  }
  EXPECT_THAT(log_, ElementsAre(HasSubstr("destroyed with 3 tasks unconfirmed")));
}

TEST_F(Flushing, ABadTaskOfAListFailsAlone) {
  Refuse("bad");
  const ManyEnqueued many = Client(With({})).EnqueueMany("q", {"one", "bad", "two"});
  EXPECT_EQ(ReasonOf(many.status), "DELAY_OUT_OF_RANGE");
  ASSERT_EQ(many.results.size(), 3U);
  EXPECT_TRUE(many.results[0].ok() && !many.results[1].ok() && many.results[2].ok());
  EXPECT_THAT(Added(), ElementsAre("one", "two"));
}

TEST_F(Flushing, AListEndsAfterItsFirstTimeout) {
  Answer(false);
  Client client(With({.timeout = absl::Milliseconds(100), .outstanding_calls_max = 2}));
  const ManyEnqueued many = client.EnqueueMany("q", std::vector<v1::NewTask>(1000));
  EXPECT_THAT(std::string(many.results.back().status().message()), HasSubstr("not sent, because an earlier task"));
  EXPECT_FALSE(OutcomeUnknown(many.results.back().status()));
}

TEST_F(Flushing, APayloadIsAnyString) {
  Client client(With({}));
  const std::string binary("a\0b", 3);
  EXPECT_TRUE(client.Enqueue("q", binary).ok());
  EXPECT_TRUE(client.Enqueue("q", std::string_view("view")).ok());
  EXPECT_TRUE(client.Enqueue("q", {}).ok());
  EXPECT_TRUE(std::async(&Client::Enqueue, &client, "q", v1::NewTask()).get().ok());  // so it has no overloads
  EXPECT_THAT(Added(), ElementsAre(binary, "view", "", ""));
}

TEST_F(Flushing, ATypeThatConvertsToATaskIsNoPayload) {
  struct Job {
    operator v1::NewTask() const { return TaskOrPayload("the task").task; }
    explicit operator std::string() const { return "its name"; }
  };
  EXPECT_TRUE(Client(With({})).Enqueue("q", Job()).ok());
  EXPECT_THAT(Added(), ElementsAre("the task"));
}

TEST_F(Flushing, BadOptionsFailEveryCall) {
  for (const Options& options : {With({.servers = {"no port"}}), With({.timeout = absl::ZeroDuration()})}) {
    Client client(options);
    EXPECT_TRUE(absl::IsInvalidArgument(client.status()));
    for (const absl::Status& status :
         {client.Enqueue("q", "x").status(), client.EnqueueAsync("q", "x"), client.Flush(),
          client.EnqueueMany("q", {"x"}).status, client.EnqueueBatch({}).status(), client.Dequeue({}).status(),
          client.GetTask({}).status(), client.AddMember({}).status(), client.GetClusterStatus().status(),
          client.GetHealth({}).status(), client.ListLocalQueues({}).status(), client.WaitTask({}).status(),
          client.WaitUntilDone("q", "id").status()}) {
      EXPECT_EQ(status, client.status());
    }
  }
  EXPECT_THAT(log_, ElementsAre(HasSubstr("is not a server address"), HasSubstr("timeout")));
}

TEST_F(Flushing, OneBadAddressAmongGoodOnesIsNamed) {
  for (const char* bad : {"localhost", "unix:/absent", "unix-abstract:absent"}) {
    const absl::Status status = Client(With({.servers = {node_.address(), bad}})).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
    EXPECT_THAT(std::string(status.message()), HasSubstr(absl::StrCat(bad, "\" is not a server address")));
  }
}

TEST_F(Flushing, AnEntryOfTheServersCanBeAList) {
  Client client(With({.servers = {"", node_.address() + "," + node_.address()}}));
  EXPECT_TRUE(client.Enqueue("q", "x").ok());
  EXPECT_THAT(log_, ElementsAre());
}

}  // namespace
}  // namespace fila::client
