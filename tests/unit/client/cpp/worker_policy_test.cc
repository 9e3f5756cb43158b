// The C++ worker against the tables that all languages share.
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/cluster/node_ranking.h"
#include "client/cpp/work/policy.h"
#include "client/cpp/work/short_reserve.h"
#include "fila/worker.h"
#include "google/rpc/error_details.pb.h"
#include "server/queue/rules/retry_delay.h"

namespace fila::client {
namespace {

using Row = std::vector<std::string>;

template <typename Check>
void ForEachRow(const std::string& table, const Check& check) {
  std::ifstream file(std::string(FILA_SOURCE_DIR) + "/tests/support/policy/" + table + ".txt");
  int rows = 0;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#')) continue;
    SCOPED_TRACE(line);
    check(absl::StrSplit(line, ' ', absl::SkipEmpty()));
    ++rows;
  }
  EXPECT_GT(rows, 0);
}

uint32_t Number(const std::string& text) { return static_cast<uint32_t>(std::stoul(text)); }

v1::GetClusterStatusResponse AnswerOf(const std::string& text) {
  const Row parts = absl::StrSplit(text, '/');
  v1::GetClusterStatusResponse answer;
  answer.set_cluster_id(parts[0]);
  answer.set_node_id(Number(parts[1]));
  answer.set_leader_id(Number(parts[2]));
  for (const char voter : parts[3]) answer.add_members()->set_node_id(Number({voter}));
  answer.set_configuration_index(Number(parts[4]));
  answer.set_restored(parts[0].starts_with("r"));
  answer.set_set_aside(parts[5] == "1");
  return answer;
}

TEST(WorkerPolicy, Prefetching) {
  ForEachRow("waits", [](const Row& row) {
    if (row[2] == "0") return;
    v1::LeasedTask task;
    task.set_no_reserve(row[0] == "no_reserve");
    task.set_last_attempt(row[0] == "last_attempt");
    if (row[1] != "0") task.mutable_time_limit()->set_seconds(std::stoi(row[1]));
    EXPECT_EQ(WaitMax(task), absl::Milliseconds(Number(row[3])));
  });
  ForEachRow("short_reserves", [](const Row& row) {
    ShortReserve reserve(Number(row[1]));
    reserve.Took(1, std::chrono::milliseconds(Number(row[0])));
    if (row[2] != "0") reserve.Handled(std::chrono::microseconds(Number(row[2])));
    EXPECT_EQ(reserve.Limit(1000), Number(row[3]));
  });
  ForEachRow("dequeues", [](const Row& row) {
    const Wanted wanted = TasksWanted(Number(row[0]), Number(row[1]), Number(row[2]));
    EXPECT_EQ(wanted.max_tasks, Number(row[3]));
    EXPECT_EQ(wanted.prefetch, Number(row[4]));
  });
}

TEST(WorkerPolicy, Settlement) {
  ForEachRow("refusals", [](const Row& row) {
    google::rpc::Status status;
    status.set_code(std::stoi(row[0]));
    google::rpc::ErrorInfo info;
    info.set_domain("fila");
    info.set_reason(row[1]);
    if (row[1] != "-") status.add_details()->PackFrom(info);
    if (row[1] == "QUEUE_FULL") status.add_details()->PackFrom(google::rpc::RetryInfo());
    const absl::Status failure = FinalStatus(Classify(status), /*earlier_maybe_done=*/false);
    const Row names = {"repeat", "return", "retry", "reject"};
    EXPECT_EQ(names[static_cast<size_t>(DecideRefusal(failure, /*stopping=*/false))], row[2]);
    EXPECT_EQ(names[static_cast<size_t>(DecideRefusal(failure, /*stopping=*/true))], row[3]);
  });
  ForEachRow("stops", [](const Row& row) {
    EXPECT_EQ(StopPatience(absl::Seconds(std::stod(row[0]))), absl::Seconds(Number(row[1])));
  });
  ForEachRow("tidy_ups", [](const Row& row) { EXPECT_EQ(kTidyUpTime, absl::Seconds(Number(row[0]))); });
  ForEachRow("retries", [](const Row& row) {
    const absl::Duration least = absl::Milliseconds(Number(row[1]));
    EXPECT_EQ(absl::Microseconds(queue::Backoff(0, 0, Number(row[0]))), least);
    EXPECT_GE(RetryDelay(Number(row[0])), least);
    EXPECT_LE(RetryDelay(Number(row[0])), least * 1.25);
  });
}

TEST(WorkerPolicy, ChoiceOfANode) {
  ForEachRow("nodes", [](const Row& row) {
    EXPECT_EQ(Outranks(AnswerOf(row[0]), AnswerOf(row[2])), row[1] == ">");
    EXPECT_FALSE(Outranks(AnswerOf(row[2]), AnswerOf(row[0])));
  });
}

}  // namespace
}  // namespace fila::client
