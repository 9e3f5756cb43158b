// Hostile clients can only take up a limited number of connections and descriptors, and limited memory. The calls of
// other clients still succeed (docs/operate/security.md).
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "grpcpp/version_info.h"
#include "server/common/net/peer_mark.h"
#include "tests/integration/cluster.h"
#include "tests/support/http_get.h"
#include "tests/support/raw_http2.h"

namespace fila::testing {
namespace {

constexpr char kUnary[] = "/fila.v1.QueueService/Enqueue";
constexpr char kStreaming[] = "/fila.v1.QueueService/EnqueueStream";

size_t ResidentMiB(Cluster* cluster) {
  const std::string path = absl::StrCat("/proc/", cluster->process(1).pid(), "/status");
  size_t kib = 0;
  for (const absl::string_view line : absl::StrSplit(ReadFile(path), '\n')) {
    if (!absl::StartsWith(line, "VmRSS:")) continue;
    const std::vector<absl::string_view> words = absl::StrSplit(line, ' ', absl::SkipEmpty());
    if (words.size() < 2 || !absl::SimpleAtoi(words[words.size() - 2], &kib)) kib = 0;
  }
  EXPECT_GT(kib, 0) << path;
  return kib / 1024;
}

double Metric(Cluster* cluster, const std::string& series) {
  const std::map<std::string, double> all = ParseMetrics(HttpGet(cluster->http_port(1), "/metrics").body);
  const auto found = all.find(series);
  return found == all.end() ? -1 : found->second;
}

double Refused(Cluster* cluster, const std::string& reason) {
  return Metric(cluster, absl::StrCat("fila_connections_refused_total{reason=\"", reason, "\"}"));
}

void StartOne(Cluster* cluster, std::vector<std::string> flags = {}) {
  cluster->set_flags(std::move(flags));
  cluster->StartAll();
  ASSERT_EQ(cluster->WaitForLeader(), 1);
}

// A well-behaved client at 127.0.0.1. It uses an old connection and a new one in turn. All its calls must succeed.
class Bystander {
 public:
  explicit Bystander(Cluster* cluster) : cluster_(*cluster) {
    thread_ = std::thread([this] {
      for (int i = 0; !stop_; ++i) {
        Call(cluster_.api(1), absl::StrCat("kept-", i));
        Api fresh(cluster_.address(1));
        Call(fresh, absl::StrCat("fresh-", i));
        if (slow_) PauseBetweenPolls();
      }
    });
  }
  ~Bystander() { Stop(); }

  int calls() const { return calls_; }
  // Waits for at least `count` more calls.
  void AwaitCalls(int count) {
    const int until = calls_ + count;
    EXPECT_TRUE(WaitUntil(kPatience, [&] { return calls_ >= until || failed_; }));
  }
  // From now on it only polls the node. For a test that only waits for a timeout.
  void SlowDown() { slow_ = true; }
  void Stop() {
    stop_ = true;
    if (thread_.joinable()) thread_.join();
  }

 private:
  void Call(Api& api, const std::string& id) {
    const CallStatus status = api.Enqueue("bystander", id, "payload");
    EXPECT_TRUE(status.ok()) << id << ": " << status;
    if (!status.ok()) failed_ = true;
    ++calls_;
  }

  Cluster& cluster_;
  std::atomic<bool> stop_{false};
  std::atomic<bool> slow_{false};
  std::atomic<bool> failed_{false};
  std::atomic<int> calls_{0};
  std::thread thread_;
};

// Opens `count` connections from one address, and sends `greeting` on each.
std::vector<RawSocket> OpenMany(int port, const char* from, size_t count, std::string_view greeting) {
  std::vector<RawSocket> sockets;
  for (size_t i = 0; i < count; ++i) {
    sockets.emplace_back(port, from);
    if (sockets.back().connected()) sockets.back().Send(greeting);
  }
  return sockets;
}

size_t CountOpen(std::vector<RawSocket>* sockets) {
  return static_cast<size_t>(
      std::count_if(sockets->begin(), sockets->end(), [](RawSocket& one) { return one.Drain(); }));
}

// Lets this process open `count` files. Returns a reason to skip the test if the system forbids it.
std::string NeedDescriptors(rlim_t count) {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  if (limit.rlim_cur >= count) return "";
  limit.rlim_cur = std::min(limit.rlim_max, count);
  setrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur >= count ? ""
                                 : absl::StrCat("needs ", count, " open files; the system allows ", limit.rlim_cur);
}

TEST(Hostile, SilentAndSlowConnectionsMakeRoomForNewOnesAndTimeOut) {
  Cluster cluster(1);
  StartOne(&cluster, {"--connections_max", "64"});
  RawSocket slow(cluster.port(1), "127.0.0.3");
  ASSERT_TRUE(slow.Send(kHttp2Preface.substr(0, 1)));
  RawSocket half_greeted(cluster.port(1), "127.0.0.6");
  ASSERT_TRUE(half_greeted.Send(kHttp2Preface)) << "gRPC now waits for the SETTINGS";
  const absl::Time begun = absl::Now();
  Bystander bystander(&cluster);
  std::vector<RawSocket> silent = OpenMany(cluster.port(1), "127.0.0.2", 100, "");
  bystander.AwaitCalls(20);
  std::vector<RawSocket> more = OpenMany(cluster.port(1), "127.0.0.4", 400, "PRI");
  bystander.AwaitCalls(20);
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return Refused(&cluster, "made_room") > 300; }));
  EXPECT_LE(CountOpen(&silent) + CountOpen(&more), 128U);
  bystander.SlowDown();

  // A client that sends its preface byte by byte is slow too.
  RawSocket bytewise(cluster.port(1), "127.0.0.5");
  size_t sent = 0;
  const auto ended = [&] {
    if (sent < kHttp2Preface.size() - 1) bytewise.Send(kHttp2Preface.substr(sent++, 1));
    return !bytewise.Drain();
  };
  EXPECT_TRUE(WaitUntil(kPatience, ended));
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return !slow.Drain(); })) << absl::Now() - begun;
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return !half_greeted.Drain(); })) << absl::Now() - begun;
  EXPECT_GT(Refused(&cluster, "silent"), 0);
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return CountOpen(&silent) + CountOpen(&more) == 0; }));
}

TEST(Hostile, ANodeCopesWithFiveThousandIdleConnections) {
  if (const std::string reason = NeedDescriptors(6'000); !reason.empty()) GTEST_SKIP() << reason;
  Cluster cluster(1);
  StartOne(&cluster);
  Bystander bystander(&cluster);
  std::vector<std::vector<RawSocket>> all;
  for (const char* from : {"127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5"}) {
    all.push_back(OpenMany(cluster.port(1), from, 625, ""));
    all.push_back(OpenMany(cluster.port(1), from, 625, Http2Greeting()));
  }
  bystander.AwaitCalls(20);
  const auto served = [&] { return Metric(&cluster, "fila_connections{kind=\"client\"}") >= 2'500; };
  EXPECT_TRUE(WaitUntil(kPatience, served)) << Metric(&cluster, "fila_connections{kind=\"client\"}");
  bystander.AwaitCalls(20);
  // The thread sanitizer keeps four more bytes for each one in use.
  EXPECT_LT(ResidentMiB(&cluster), getenv("TSAN_OPTIONS") == nullptr ? 400U : 5 * 400U);
  EXPECT_EQ(CountOpen(&all[1]), 625U) << "those that sent a greeting stay open";
  EXPECT_EQ(Refused(&cluster, "too_many_of_address"), 0);
}

TEST(Hostile, AnAddressGetsOnlyItsShareOfTheConnections) {
  if (const std::string reason = NeedDescriptors(6'000); !reason.empty()) GTEST_SKIP() << reason;
  Cluster cluster(1);
  StartOne(&cluster, {"--connections_per_address_max", "100"});
  Bystander bystander(&cluster);
  std::vector<RawSocket> sockets = OpenMany(cluster.port(1), "127.0.0.2", 300, Http2Greeting());
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return CountOpen(&sockets) <= 100; })) << CountOpen(&sockets);
  bystander.AwaitCalls(20);
  EXPECT_EQ(CountOpen(&sockets), 100U) << "the first ones stay open";
  EXPECT_GE(Refused(&cluster, "too_many_of_address") + Refused(&cluster, "made_room"), 200);
}

TEST(Hostile, WithFewDescriptorsTheNodeKeepsEnoughForItself) {
  Cluster cluster(1);
  cluster.set_prefix({"/usr/bin/prlimit", "--nofile=256:256"});
  StartOne(&cluster);
  const CallStatus before = cluster.api(1).Enqueue("", "before", "payload");
  ASSERT_TRUE(before.ok()) << before;
  std::vector<std::vector<RawSocket>> all;
  for (const char* from : {"127.0.0.2", "127.0.0.3"}) {
    all.push_back(OpenMany(cluster.port(1), from, 200, Http2Greeting()));
    all.push_back(OpenMany(cluster.port(1), from, 200, ""));
    all.push_back(OpenMany(cluster.json_port(1), from, 200, "{"));
    all.push_back(OpenMany(cluster.http_port(1), from, 200, "GET"));
  }
  for (int i = 0; i < 200; ++i) {
    const CallStatus status = cluster.api(1).Enqueue("", absl::StrCat("task-", i), std::string(100'000, 'x'));
    ASSERT_TRUE(status.ok()) << status << cluster.log(1);
  }
  EXPECT_THAT(cluster.log(1), ::testing::HasSubstr("connections_limited"));
  all.clear();
  const auto connects = [&] { return Api(cluster.address(1)).Enqueue("", "", "payload").ok(); };
  EXPECT_TRUE(WaitUntil(kPatience, connects)) << "a new client, now that there is room";
}

// Opens and resets streams of `method` on several connections from 127.0.0.2. Reconnects when the node closes one.
class Flood {
 public:
  Flood(int port, std::string method, int connections) {
    for (int i = 0; i < connections; ++i) {
      threads_.emplace_back([this, port, method] {
        while (!stop_) Once(port, method);
      });
    }
  }
  ~Flood() {
    stop_ = true;
    for (std::thread& thread : threads_) thread.join();
  }

  uint64_t streams() const { return streams_; }

 private:
  void Once(int port, const std::string& method) {
    RawSocket socket(port, "127.0.0.2");
    if (!socket.connected() || !socket.Send(Http2Greeting())) return;
    Http2Calls calls(method);
    while (!stop_ && socket.Drain()) {
      std::string frames;
      for (int i = 0; i < 200; ++i) {
        frames += calls.Open();
        if (i % 2 == 0) frames += calls.EmptyMessage();
        frames += calls.Reset();
      }
      if (!socket.Send(frames)) return;
      streams_ += 200;
    }
  }

  std::atomic<bool> stop_{false};
  std::atomic<uint64_t> streams_{0};
  std::vector<std::thread> threads_;
};

class HostileStreams : public ::testing::TestWithParam<const char*> {};

TEST_P(HostileStreams, OpenedAndResetInALoopAreRefusedWithoutHarmToOthers) {
  Cluster cluster(1);
  StartOne(&cluster);
  Bystander bystander(&cluster);
  bystander.AwaitCalls(10);
  {
    Flood flood(cluster.port(1), GetParam(), 4);
    EXPECT_TRUE(WaitUntil(kPatience, [&] { return flood.streams() > 100'000; })) << flood.streams();
    bystander.AwaitCalls(50);
  }
  bystander.AwaitCalls(10);
  if (GRPC_CPP_VERSION_MINOR > 51) return;  // newer versions refuse these streams before the node can count them
  EXPECT_GE(Refused(&cluster, "resets") + Refused(&cluster, "streams"), 3);
  EXPECT_GT(Refused(&cluster, "address_barred"), 0);
}

INSTANTIATE_TEST_SUITE_P(Methods, HostileStreams, ::testing::Values(kUnary, kStreaming),
                         [](const auto& method) { return method.param == kUnary ? "Unary" : "Streaming"; });

void ExpectOpenStreamsLimited(int nodes, const std::string& greeting, const char* method) {
  Cluster cluster(nodes);
  cluster.set_flags({"--streams_per_address_max", "2000"});
  cluster.StartAll();
  ASSERT_NE(cluster.WaitForLeader(), 0);
  Bystander bystander(&cluster);
  std::vector<RawSocket> sockets = OpenMany(cluster.port(1), "127.0.0.2", 10, greeting);
  for (RawSocket& socket : sockets) {
    Http2Calls calls(method);
    std::string frames;
    for (int i = 0; i < 400; ++i) frames += calls.Open();
    socket.Send(frames);
  }
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return CountOpen(&sockets) <= 5; })) << CountOpen(&sockets);
  bystander.AwaitCalls(20);
  EXPECT_GT(CountOpen(&sockets), 0U) << "some may stay";
  EXPECT_GE(Refused(&cluster, "streams"), 5);
}

TEST(Hostile, TheOpenStreamsOfAnAddressAreLimited) { ExpectOpenStreamsLimited(1, Http2Greeting(), kUnary); }

TEST(Hostile, TheMarkOfANodeAllowsNoMoreStreams) {
  const std::string mark = {0, 1, 0, 0, kPeerHeaderTableBytes >> 8, kPeerHeaderTableBytes & 0xFF};
  ExpectOpenStreamsLimited(3, std::string(kHttp2Preface) + Http2Frame(4, 0, 0, mark),
                           "/fila.peer.v1.RollCallService/RollCall");
}

TEST(Hostile, AClientThatCancelsAllItsCallsIsNotTakenForAnAttacker) {
  Cluster cluster(1);
  StartOne(&cluster);
  for (int round = 0; round < 4; ++round) {
    std::vector<std::unique_ptr<grpc::ClientContext>> contexts;
    std::vector<v1::DequeueResponse> responses(500);
    grpc::CompletionQueue queue;
    const auto stub = v1::QueueService::NewStub(cluster.api(1).channel());
    std::vector<std::unique_ptr<grpc::ClientAsyncResponseReader<v1::DequeueResponse>>> readers;
    std::vector<grpc::Status> statuses(500);
    for (size_t i = 0; i < responses.size(); ++i) {
      contexts.push_back(std::make_unique<grpc::ClientContext>());
      readers.push_back(stub->AsyncDequeue(contexts.back().get(), Ask("empty", 1, absl::Seconds(60)), &queue));
      readers.back()->Finish(&responses[i], &statuses[i], nullptr);
    }
    EXPECT_TRUE(WaitUntil(kPatience, [&] { return Metric(&cluster, "fila_calls_open") >= 400; }));
    for (const auto& context : contexts) context->TryCancel();
    void* tag = nullptr;
    bool ok = false;
    for (size_t i = 0; i < responses.size(); ++i) ASSERT_TRUE(queue.Next(&tag, &ok));
    queue.Shutdown();
    while (queue.Next(&tag, &ok)) {
    }
    const CallStatus status = cluster.api(1).Enqueue("", absl::StrCat("after-", round), "payload");
    EXPECT_TRUE(status.ok()) << status;
    // Without this wait, the next rounds would soon be three in one, which only an attacker does.
    EXPECT_TRUE(WaitUntil(kPatience, [&] { return Metric(&cluster, "fila_calls_open") == 0; }));
  }
  EXPECT_EQ(Refused(&cluster, "resets"), 0);
  EXPECT_EQ(Refused(&cluster, "streams"), 0);
}

// Requests that are too large are refused without harm to others.
class TooLarge : public ::testing::Test {
 protected:
  void SetUp() override {
    StartOne(&cluster_);
    offender_ = std::make_unique<Api>(cluster_.address(1));
    ASSERT_TRUE(cluster_.api(1).Enqueue("", "first", "payload").ok());
    ASSERT_TRUE(offender_->Enqueue("", "offender's first", "payload").ok());
    accepted_ = Metric(&cluster_, "fila_connections{kind=\"client\"}");
  }
  void TearDown() override {
    const CallStatus status = cluster_.api(1).Enqueue("", "last", "payload");
    EXPECT_TRUE(status.ok()) << status;
    EXPECT_LT(ResidentMiB(&cluster_), 400U);
  }
  grpc::Status Enqueue(grpc::ClientContext* context, size_t payload) {
    v1::EnqueueRequest request;
    request.mutable_task()->set_payload(std::string(payload, 'x'));
    v1::EnqueueResponse response;
    return offender_->queue().Enqueue(context, request, &response);
  }
  void ExpectConnectionStaysOpen() {
    const CallStatus status = offender_->Enqueue("", "offender's last", "payload");
    EXPECT_TRUE(status.ok()) << status;
    EXPECT_EQ(Metric(&cluster_, "fila_connections{kind=\"client\"}"), accepted_);
  }

  Cluster cluster_{1};
  std::unique_ptr<Api> offender_;
  double accepted_ = 0;
};

// gRPC 1.51 also closes the sender's connection.
TEST_F(TooLarge, Metadata) {
  grpc::ClientContext context;
  context.AddMetadata("authorization", std::string(40'000, 'x'));
  const grpc::Status status = Enqueue(&context, 1);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED) << status.error_message();
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return offender_->Enqueue("", "offender's last", "payload").ok(); }));
}

TEST_F(TooLarge, MetadataOfATokenIsNot) {
  grpc::ClientContext context;
  context.AddMetadata("authorization", std::string(12'000, 'x'));
  const grpc::Status status = Enqueue(&context, 1);
  EXPECT_TRUE(status.ok()) << status.error_message();
}

TEST_F(TooLarge, AMessage) {
  grpc::ClientContext context;
  const grpc::Status status = Enqueue(&context, 20 << 20);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED) << status.error_message();
  ExpectConnectionStaysOpen();
}

TEST_F(TooLarge, AMessageThatExpands) {
  grpc::ClientContext context;
  context.set_compression_algorithm(GRPC_COMPRESS_GZIP);
  const grpc::Status status = Enqueue(&context, 512 << 20);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNIMPLEMENTED) << status.error_message();
  EXPECT_THAT(status.error_message(), ::testing::HasSubstr("ompression"));
  ExpectConnectionStaysOpen();
}

}  // namespace
}  // namespace fila::testing
