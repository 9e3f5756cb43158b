// Looking at a damaged task state fails the request, and the node goes on.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "rocksdb/db.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_version.h"
#include "tests/integration/cluster.h"
#include "tests/support/http_get.h"

namespace fila::testing::failed_view {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

// Node 1 has the damage. The queues are a, bad and c, each with one task.
class FailedView : public ::testing::Test {
 protected:
  explicit FailedView(int nodes = 3) : cluster_(nodes) {}

  void SetUp() override {
    cluster_.StartAll();
    ASSERT_NE(cluster_.WaitForLeader(), 0);
    for (const char* queue : {"a", "bad", "c"}) ASSERT_TRUE(node().Enqueue(queue, "task", "payload").ok());
  }

  Api& node() { return cluster_.api(1); }
  HttpResult Get(const std::string& path) { return HttpGet(cluster_.http_port(1), path); }

  void Stop() {
    ASSERT_EQ(Get("/v1/queues").status, 200) << "it has applied everything";
    ASSERT_EQ(cluster_.Terminate(1), 0);
  }
  void Start() {
    cluster_.Start(1);
    ASSERT_TRUE(WaitUntil(kPatience, [&] { return Get("/v1/queues/a").status == 200; })) << cluster_.log(1);
  }
  // Gives the first row from `key` on a value that can't be decoded, with a correct checksum.
  void RestartWithGarbageAt(const std::string& key) {
    ASSERT_NO_FATAL_FAILURE(Stop());
    {
      std::unique_ptr<rocksdb::DB> db;
      ASSERT_TRUE(
          store::OpenRocks(store::RocksAccess::kWrite, store::MakeRocksOptions(), cluster_.data_dir(1) + "/store", &db)
              .ok());
      const std::unique_ptr<rocksdb::Iterator> row(db->NewIterator({}));
      row->Seek(key);
      ASSERT_TRUE(row->Valid() && row->key().starts_with(key));
      ASSERT_TRUE(db->Put({}, row->key(), "\xff").ok());
      ASSERT_TRUE(db->Flush({}).ok());
    }
    Start();
  }

  void ExpectFailure(const std::string& path, const std::string& text, int status = 500) {
    const HttpResult result = Get(path);
    EXPECT_EQ(result.status, status) << path;
    EXPECT_THAT(result.body, AllOf(HasSubstr("READ_FAILED"), HasSubstr(text))) << path;
  }
  int LogLinesWith(const std::string& text) {
    const std::vector<std::string> parts = absl::StrSplit(cluster_.log(1), text);
    return static_cast<int>(parts.size()) - 1;
  }
  void ExpectThatItStillApplies() {
    ASSERT_TRUE(node().Enqueue("c", "later", "payload").ok());
    EXPECT_EQ(Get("/v1/queues/c/tasks/later").status, 200);
  }
  void ExpectOnlyTheBadQueueToFail() {
    v1::GetQueueStatsResponse stats;
    const CallStatus status = node().Stats("bad", &stats);
    EXPECT_EQ(status.code, grpc::StatusCode::INTERNAL);
    EXPECT_EQ(status.reason, "READ_FAILED");
    EXPECT_THAT(status.message, HasSubstr("queue \"bad\""));
    ExpectFailure("/v1/queues/bad/tasks", "bad");
    ExpectFailure("/v1/queues/bad/tasks/task", "bad");
    EXPECT_THAT(Get("/v1/queues").body, AllOf(HasSubstr("\"a\""), HasSubstr("\"bad\""), Not(HasSubstr("\"c\""))));
    ExpectFailure("/v1/queues?page_token=bad", "\"c\"");
    EXPECT_THAT(Get("/v1/queues?page_token=c").body, HasSubstr("\"c\""));

    std::map<std::string, double> metrics = ParseMetrics(Get("/metrics").body);
    EXPECT_EQ(metrics[R"(fila_queue_tasks{queue="a",state="ready"})"], 1);
    EXPECT_EQ(metrics[R"(fila_queue_tasks{queue="c",state="ready"})"], 1);
    EXPECT_EQ(metrics["fila_queues_hidden"], 1);
    EXPECT_EQ(Get("/web/state").status, 200);
    EXPECT_EQ(LogLinesWith(R"(view_failed view=queue queue="bad" reason="a row of the task state ends early)"), 1);
    ExpectThatItStillApplies();
  }

  Cluster cluster_;
};

TEST_F(FailedView, ADamagedTaskFailsItsQueueOnlyUntilItIsRepaired) {
  ASSERT_NO_FATAL_FAILURE(RestartWithGarbageAt(std::string("F\0\0\0\2", 5)));
  ExpectOnlyTheBadQueueToFail();
  EXPECT_THAT(Fila(cluster_, {"cluster", "verify", "--repair"}).out, HasSubstr("node 1: repaired"));
  EXPECT_EQ(Get("/v1/queues/bad/tasks/task").status, 200);
}

TEST_F(FailedView, ADamagedQueueFailsViewsButEndsTheNodeThatAppliesToIt) {
  ASSERT_NO_FATAL_FAILURE(RestartWithGarbageAt("Qbad"));
  ExpectOnlyTheBadQueueToFail();
  EXPECT_TRUE(cluster_.api(2).Enqueue("bad", "second", "payload").ok());
  EXPECT_EQ(cluster_.process(1).Wait(kPatience), 128 + SIGABRT);
  EXPECT_THAT(cluster_.log(1), HasSubstr("invariant_broken"));
}

TEST_F(FailedView, DamagedSettingsAreNotShownAsDefaults) {
  ASSERT_NO_FATAL_FAILURE(RestartWithGarbageAt(std::string("S\0\0\0\2", 5)));
  ExpectFailure("/v1/queues/bad", "bad");
  EXPECT_THAT(cluster_.log(1), HasSubstr("settings can't be decoded"));
}

TEST_F(FailedView, ADamagedScheduleFailsTheList) {
  ASSERT_EQ(Fila(cluster_, {"schedule", "create", "daily", "--every", "24h", "x"}).exit_code, 0);
  ASSERT_NO_FATAL_FAILURE(RestartWithGarbageAt("Kdaily"));
  ExpectFailure("/v1/schedules", "could not read");
  EXPECT_THAT(cluster_.log(1), HasSubstr("schedule daily can't be decoded"));
  ExpectThatItStillApplies();
}

// A node with peers would repair itself.
class FailedViewAlone : public FailedView {
 protected:
  FailedViewAlone() : FailedView(1) {}
};

TEST_F(FailedViewAlone, AReadErrorOfAViewDoesNotFailTheNextWrite) {
  // The payload in the middle has a block of its own, which nothing else reads.
  for (const char letter : {'x', 'y', 'z'}) {
    ASSERT_TRUE(node().Enqueue("bad", {letter}, std::string(20'000, letter)).ok());
  }
  ASSERT_NO_FATAL_FAILURE(Stop());
  int damaged = 0;
  for (const auto& file : std::filesystem::directory_iterator(cluster_.data_dir(1) + "/store")) {
    std::string bytes = ReadFile(file.path());
    const size_t at = bytes.find(std::string(20'000, 'y'));
    if (at == std::string::npos) continue;
    bytes[at] = '!';
    WriteFile(file.path(), bytes);
    ++damaged;
  }
  ASSERT_EQ(damaged, 1);
  ASSERT_NO_FATAL_FAILURE(Start());
  ExpectFailure("/v1/queues/bad/tasks/y", "bad", 503);
  EXPECT_THAT(cluster_.log(1), HasSubstr("checksum mismatch"));
  EXPECT_EQ(Get("/v1/queues/bad/tasks/x").status, 200);
  ExpectThatItStillApplies();

  const std::string file = cluster_.directory() + "/snapshot";
  EXPECT_NE(
      RunProgram({BinaryDirectory() + "/fila", "--server", cluster_.address(1), "cluster", "snapshot", file}).exit_code,
      0);
  EXPECT_EQ(LogLinesWith("view_failed view=snapshot"), 1);
  EXPECT_EQ(Get("/healthz").status, 200);
}

}  // namespace
}  // namespace fila::testing::failed_view
