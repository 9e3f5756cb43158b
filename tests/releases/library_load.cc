#include "tests/releases/library_load.h"

#include <gtest/gtest.h>

#include <csignal>
#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/chaos/caller.h"

namespace fila::testing {
namespace {

constexpr char kQueue[] = "cpp";
constexpr absl::Duration kBetweenEnqueues = absl::Milliseconds(5);
constexpr size_t kStoriesAtOnce = 4;

// The first word of each complete line.
std::set<std::string> FirstWords(const std::string& path) {
  std::vector<std::string> lines = absl::StrSplit(ReadFile(path), '\n');
  lines.pop_back();
  std::set<std::string> words;
  for (const std::string& line : lines) words.insert(line.substr(0, line.find(' ')));
  return words;
}

}  // namespace

CppLoad::CppLoad(const Cluster& cluster)
    : client_({.servers = {cluster.address(1)}}),
      worker_(
          client_, {.queue = kQueue, .parallelism = 4}, [](const v1::LeasedTask&) { return client::Verdict::Done(); },
          [this](const v1::LeasedTask& task, const client::Verdict&, const client::Settlement& settlement) {
            OnSettled(task, settlement);
          }),
      producer_([this](const std::stop_token& stop) { Produce(stop); }) {}

void CppLoad::Produce(const std::stop_token& stop) {
  while (chaos::Pause(stop, kBetweenEnqueues)) {
    v1::NewTask task;
    task.set_task_id(absl::StrCat("task-", enqueued_.load()));
    const absl::Status enqueued = client_.Enqueue(kQueue, std::move(task)).status();
    ASSERT_TRUE(enqueued.ok()) << enqueued;
    ++enqueued_;
    v1::GetQueueStatsRequest stats;
    stats.set_queue(kQueue);
    const absl::Status read = client_.GetQueueStats(std::move(stats)).status();
    ASSERT_TRUE(read.ok()) << read;
  }
}

void CppLoad::OnSettled(const v1::LeasedTask& task, const client::Settlement& settlement) {
  ASSERT_TRUE(settlement.status.ok()) << settlement.status.status();
  ASSERT_TRUE(*settlement.status == v1::ACK_STATUS_OK || *settlement.status == v1::ACK_STATUS_ALREADY_DONE)
      << task.task_id() << ": " << v1::AckStatus_Name(*settlement.status);
  const std::lock_guard lock(mutex_);
  EXPECT_TRUE(acked_.insert(task.task_id()).second) << task.task_id() << " was delivered after its ack";
}

size_t CppLoad::done() const {
  const std::lock_guard lock(mutex_);
  return acked_.size();
}

void CppLoad::Finish() {
  producer_.request_stop();
  producer_.join();
  EXPECT_TRUE(WaitUntil(2 * kPatience, [&] { return done() == enqueued_; })) << done() << " of " << enqueued_;
  worker_.Stop();
  EXPECT_EQ(worker_.Wait(), absl::OkStatus());
}

ExampleLoad::ExampleLoad(const Cluster& cluster, const Commands& commands)
    : path_(absl::StrCat(cluster.directory(), "/", commands.language)) {
  const auto with_servers = [&](std::vector<std::string> command) {
    command.insert(command.begin(), {"/usr/bin/env", "FILA_SERVERS=" + cluster.addresses()});
    return command;
  };
  std::vector<std::string> producer = with_servers(commands.producer);
  producer.emplace_back("1000000000");
  producer_.Start(producer, path_ + "-producer.out", path_ + "-producer.log");
  worker_.Start(with_servers(commands.worker), path_ + "-worker.out", path_ + "-worker.log");
}

std::set<std::string> ExampleLoad::Enqueued() const { return FirstWords(path_ + "-producer.out"); }
std::set<std::string> ExampleLoad::Handled() const { return FirstWords(path_ + "-worker.out"); }

void ExampleLoad::StopProducer() {
  producer_.Signal(SIGTERM);
  EXPECT_EQ(producer_.Wait(kPatience), 128 + SIGTERM) << path_;
  EXPECT_EQ(ReadFile(path_ + "-producer.log"), "") << path_;
}

void ExampleLoad::StopWorker() {
  worker_.Signal(SIGTERM);
  EXPECT_EQ(worker_.Wait(kPatience), 0) << path_;
  EXPECT_EQ(ReadFile(path_ + "-worker.log"), "") << path_;
}

WorkflowLoad::WorkflowLoad(const Cluster& cluster, const std::string& program)
    : path_(cluster.directory() + "/workflows") {
  process_.Start({program, cluster.addresses(), absl::StrCat(kStoriesAtOnce)}, path_ + ".out", path_ + ".log");
}

bool WorkflowLoad::WaitForStory() const {
  const size_t begun = FirstWords(path_ + ".out").size() + kStoriesAtOnce;
  const bool ended = WaitUntil(2 * kPatience, [&] { return FirstWords(path_ + ".out").size() > begun; });
  EXPECT_EQ(ReadFile(path_ + ".log"), "");
  return ended;
}

void WorkflowLoad::Finish() {
  process_.Signal(SIGTERM);
  EXPECT_EQ(process_.Wait(2 * kPatience), 0);
  EXPECT_EQ(ReadFile(path_ + ".log"), "");
  std::cout << FirstWords(path_ + ".out").size() << " stories with sets, limits, progress and suspects\n";
}

}  // namespace fila::testing
