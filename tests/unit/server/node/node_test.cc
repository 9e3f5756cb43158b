// A single node with a real replica, and a fake journal, store and mesh.
#include "server/node/node.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fila/storage/v1/command.pb.h"
#include "server/node/storage/storage.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/map_table.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::node {
namespace {

constexpr auto kBound = std::chrono::seconds(10);
constexpr absl::Duration kLong = absl::Seconds(60);

// Syncs at once, or when released.
class FakeJournal final : public journal::Journal {
 public:
  void Start(journal::JournalEvents events) override { events_ = std::move(events); }
  void Append(std::vector<PositionedRecord> records) override {
    std::lock_guard lock(mutex_);
    for (PositionedRecord& next : records) {
      EXPECT_EQ(next.position, appended_ + 1) << "in order, without repeats";
      appended_ = next.position;
      if (auto* append = std::get_if<AppendEntry>(&next.record)) entries_.push_back(std::move(append->entry));
    }
    if (!held_) events_.synced(appended_);
  }
  void Release(LogIndex, LogIndex) override {}
  LogIndex first_index() override { return 1; }
  absl::StatusOr<std::vector<Entry>> Read(LogIndex, LogIndex, uint64_t) override { return std::vector<Entry>(); }
  void Stop() override {}

  void Hold() {
    std::lock_guard lock(mutex_);
    held_ = true;
  }
  void LetGo() {
    std::lock_guard lock(mutex_);
    held_ = false;
    events_.synced(appended_);
  }
  void Fail() { events_.failed(absl::DataLossError("planted")); }

 private:
  std::mutex mutex_;
  journal::JournalEvents events_;
  uint64_t appended_ = 0;
  bool held_ = false;
  std::vector<Entry> entries_;
};

// What reads find in a FakeStore. A test fills it before the node starts.
class PreparedRows final : public store::LockedStore {
 public:
  absl::Status Read(const store::ViewName&, const store::View& view) override {
    std::lock_guard lock(mutex_);
    view({.table = table_, .lease_index = machine_.lease_index()});
    return absl::OkStatus();
  }
  void GiveWay() override { gave_way += 1; }

  void Apply(int64_t time_us, const std::vector<storage::v1::Command>& commands) {
    machine_.Apply(log_.Batch(time_us, commands), queue::Results::kNone);
  }
  // Adds queues with one task each, named like "00001". The last one has the oldest task.
  void AddQueues(size_t first, size_t last) {
    for (size_t number = last; number >= first; --number) {
      const std::string name = absl::StrCat(absl::Dec(number, absl::kZeroPad5));
      Apply(machine_.applied().cluster_time_us + 1, {queue::testing::Enqueue({"t"}, name)});
    }
  }

  int gave_way = 0;

 private:
  std::mutex mutex_;  // the ticker reads too
  queue::MapTable table_;
  queue::TaskMachine machine_{&table_};
  queue::testing::Log log_;
};

// Accepts every enqueue, but never has a task to lease.
class FakeStore final : public store::Store {
 public:
  Configuration configuration() const override { return {}; }
  queue::AppliedState applied() const override { return applied_; }
  absl::Status Apply(const std::vector<store::ToApply>& entries, std::vector<queue::EntryResult>* results,
                     queue::Hints*) override {
    for (const store::ToApply& next : entries) {
      const EntryHeader& header = next.entry.header;
      EXPECT_EQ(header.index, applied_.index + 1);
      applied_ = {.index = header.index,
                  .epoch = header.epoch,
                  .hash = header.Hash(),
                  .cluster_time_us = header.cluster_time_us,
                  .state_hash = 0};
      if (next.results == queue::Results::kWanted) results->push_back(ResultsOf(next.entry));
    }
    return absl::OkStatus();
  }
  absl::Status Flush() override {
    flushes += 1;
    return absl::OkStatus();
  }
  absl::Status WithLock(const std::function<absl::Status(store::LockedStore*)>& read) override { return read(&rows); }
  uint64_t task_count() const override { return 0; }
  uint32_t kept_version() const override { return kept; }
  queue::RestoreState restore_state() const override { return restore; }
  absl::Status VisitTasks(const queue::TaskVisitor&) override { return absl::OkStatus(); }

  std::atomic<queue::RestoreState> restore{queue::RestoreState::kNone};
  uint32_t kept = 0;
  int flushes = 0;
  PreparedRows rows;

 private:
  static queue::EntryResult ResultsOf(const Entry& entry) {
    queue::EntryResult result{.index = entry.header.index, .results = {}};
    storage::v1::Batch batch;
    if (entry.header.kind != EntryKind::kBatch || !batch.ParseFromString(*entry.body)) return result;
    for (int i = 0; i < batch.commands_size(); ++i) {
      result.results.emplace_back().mutable_enqueue()->set_index(entry.header.index);
    }
    return result;
  }

  queue::AppliedState applied_;
};

class FakeMesh final : public transport::Mesh {
 public:
  grpc::Service* service() override { return nullptr; }
  void Start() override {}
  void Send(peer::v1::Envelope) override {}
  void Stop() override {}
};

class NodeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    replica::Options options;
    options.id = NodeId{1};
    options.members = {NodeId{1}};
    options.advertised_address = "127.0.0.1:50051";
    options.new_cluster_id = "cluster";
    replica::Recovered recovered;
    recovered.log.metadata.id = NodeId{1};
    recovered.log.metadata.incarnation = Incarnation{7};
    node_ = std::make_unique<Node>(HousekeeperOptions{.data_dir = ::testing::TempDir(), .min_free_disk = 0},
                                   std::move(options), std::move(recovered), &journal_, &store_);
  }
  void TearDown() override { node_.reset(); }

  static std::string EnqueueCommand() {
    storage::v1::Command command;
    command.mutable_enqueue()->set_queue("q");
    command.mutable_enqueue()->add_tasks()->set_task_id("t");
    return command.SerializeAsString();
  }

  // Submits an enqueue and returns its future answer.
  std::future<CallOutcome> Enqueue() {
    auto answer = std::make_shared<std::promise<CallOutcome>>();
    std::future<CallOutcome> future = answer->get_future();
    ticket_ = node_->SubmitCommand(CommandClass::kNewWork, EnqueueCommand(), kLong, /*lamport=*/0,
                                   [answer](CallOutcome&& outcome) { answer->set_value(std::move(outcome)); });
    return future;
  }
  std::future<CallOutcome> Dequeue() {
    auto answer = std::make_shared<std::promise<CallOutcome>>();
    std::future<CallOutcome> future = answer->get_future();
    storage::v1::LeaseCommand lease;
    lease.set_queue("q");
    lease.set_max_tasks(1);
    ticket_ = node_->SubmitDequeue(std::move(lease), kLong, kLong, /*lamport=*/0,
                                   [answer](CallOutcome&& outcome) { answer->set_value(std::move(outcome)); });
    return future;
  }
  static bool Comes(std::future<CallOutcome>* answer) { return answer->wait_for(kBound) == std::future_status::ready; }

  // Returns when the loop has taken all earlier calls. It takes them in order, and drops the answer of a cancelled one.
  void LetTheLoopPassAllCalls() {
    std::future<CallOutcome> dequeue = Dequeue();
    node_->Cancel(ticket_);
    EXPECT_THROW(dequeue.get(), std::future_error);
  }

  FakeJournal journal_;
  FakeStore store_;
  FakeMesh mesh_;
  std::unique_ptr<Node> node_;
  Ticket ticket_ = 0;
};

TEST_F(NodeTest, ANodeAloneLeadsAndAnswers) {
  node_->Start(&mesh_, [] {});
  std::future<CallOutcome> answer = Enqueue();
  ASSERT_TRUE(Comes(&answer));
  const CallOutcome outcome = answer.get();
  EXPECT_EQ(outcome.end, CallEnd::kDone);
  EXPECT_GT(outcome.result.enqueue().index(), 0u);
  EXPECT_GT(outcome.lamport, 0u);
  EXPECT_TRUE(node_->ready());
  EXPECT_TRUE(node_->leader().is_self);
  EXPECT_EQ(node_->leader().address, "127.0.0.1:50051");
  EXPECT_EQ(node_->ClusterId(), "cluster");
  EXPECT_EQ(node_->ClusterStatus().leader_id(), 1u);
  EXPECT_GT(node_->Lamport(1000), 1000u);
}

TEST_F(NodeTest, TheAgreedVersionIsTheStoresWhileAMemberIsUnheard) {
  for (uint32_t version = queue::kApplyVersionKept; version <= queue::kApplyVersion; ++version) {
    node_.reset();
    store_.kept = version;
    replica::Options options;
    options.id = NodeId{1};
    options.members = {NodeId{1}, NodeId{2}, NodeId{3}};
    options.oldest_apply_version = 1;
    replica::Recovered recovered;
    recovered.log.metadata.id = NodeId{1};
    recovered.log.metadata.incarnation = Incarnation{7};
    node_ = std::make_unique<Node>(HousekeeperOptions{.data_dir = ::testing::TempDir(), .min_free_disk = 0},
                                   std::move(options), std::move(recovered), &journal_, &store_);
    EXPECT_EQ(node_->agreed_version(), version);
  }
}

TEST_F(NodeTest, ANodeIsNotReadyWhileTheClusterHasOnlyAPartOfASnapshot) {
  std::mutex mutex;
  std::condition_variable changed;
  bool ready = false;
  node_->Start(&mesh_, [&] {
    std::lock_guard lock(mutex);
    ready = node_->ready();
    changed.notify_all();
  });
  const auto becomes = [&](bool wanted) {
    std::unique_lock lock(mutex);
    return changed.wait_for(lock, kBound, [&] { return ready == wanted; });
  };
  EXPECT_TRUE(becomes(true));
  EXPECT_FALSE(node_->ClusterStatus().restored());
  store_.restore = queue::RestoreState::kIncomplete;
  Enqueue();
  EXPECT_TRUE(becomes(false));
  EXPECT_TRUE(node_->leader().is_self);
  store_.restore = queue::RestoreState::kComplete;
  Enqueue();
  EXPECT_TRUE(becomes(true));
  EXPECT_TRUE(node_->ClusterStatus().restored());
  EXPECT_TRUE(node_->Stop().ok());
}

TEST_F(NodeTest, NothingIsAnsweredBeforeItIsSynced) {
  node_->Start(&mesh_, [] {});
  std::future<CallOutcome> first = Enqueue();
  ASSERT_TRUE(Comes(&first));
  journal_.Hold();
  std::future<CallOutcome> second = Enqueue();
  LetTheLoopPassAllCalls();
  EXPECT_EQ(second.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  journal_.LetGo();
  ASSERT_TRUE(Comes(&second));
  EXPECT_EQ(second.get().end, CallEnd::kDone);
}

TEST_F(NodeTest, AStopAnswersAWaitingDequeue) {
  node_->Start(&mesh_, [] {});
  std::future<CallOutcome> enqueue = Enqueue();
  ASSERT_TRUE(Comes(&enqueue));
  std::future<CallOutcome> dequeue = Dequeue();
  EXPECT_TRUE(node_->FinishCalls(absl::Seconds(10)).ok());
  ASSERT_TRUE(Comes(&dequeue));
  EXPECT_TRUE(node_->Stop().ok());
  EXPECT_EQ(store_.flushes, 1);
}

TEST_F(NodeTest, AtAStopACallThatWaitsForTheJournalEndsWithAnUnknownOutcome) {
  node_->Start(&mesh_, [] {});
  std::future<CallOutcome> first = Enqueue();
  ASSERT_TRUE(Comes(&first));
  journal_.Hold();
  std::future<CallOutcome> second = Enqueue();
  LetTheLoopPassAllCalls();
  EXPECT_FALSE(node_->FinishCalls(absl::Milliseconds(50)).ok());
  EXPECT_TRUE(node_->Stop().ok());
  ASSERT_TRUE(Comes(&second));
  EXPECT_EQ(second.get().end, CallEnd::kUnknown);
}

TEST_F(NodeTest, QueueCountsComeFromTheStore) {
  store_.rows.Apply(1'700'000'002'000'000, {queue::testing::Enqueue({"a", "b", "c"})});
  store_.rows.Apply(1'700'000'005'000'000, {queue::testing::LeaseUpTo(2)});
  const absl::StatusOr<api::QueueStatsPage> page = node_->reads().GetQueue("q");
  ASSERT_TRUE(page.ok());
  ASSERT_EQ(page->queues.size(), 1u);
  EXPECT_EQ(page->queues[0].leased, 2u);
  EXPECT_EQ(page->queues[0].oldest_age, absl::Seconds(3));
  EXPECT_EQ(page->index, 2u);
  node_->Start(&mesh_, [] {});
  std::future<CallOutcome> first = Enqueue();
  ASSERT_TRUE(Comes(&first));
  EXPECT_GT(node_->reads().GetQueue("q")->queues[0].oldest_age, absl::Hours(24))
      << "cluster time advances without entries";
  EXPECT_EQ(node_->reads().GetQueue("p").status().code(), absl::StatusCode::kNotFound);
  EXPECT_TRUE(node_->reads().ListQueues("", 10).ok());
}

TEST_F(NodeTest, AListOfQueuesGivesWayOnlyAtTheBudget) {
  std::vector<storage::v1::TaskToAdd> tasks;
  for (int i = 0; i < 100; ++i) tasks.emplace_back(queue::testing::Task(absl::StrCat(i))).set_group(absl::StrCat(i));
  for (int i = 0; i < 200; ++i) store_.rows.Apply(1, {queue::testing::EnqueueTasks(tasks, absl::StrCat(i))});
  EXPECT_EQ(node_->reads().ListQueues("", 10).value().queues.size(), 10u);
  EXPECT_EQ(store_.rows.gave_way, 0);
  EXPECT_EQ(node_->reads().ListQueues("", 200).value().queues.size(), 200u);
  EXPECT_GT(store_.rows.gave_way, 0);
  EXPECT_LT(store_.rows.gave_way, 10);
}

TEST_F(NodeTest, AReadingDescribesTheNode) {
  EXPECT_EQ(node_->Read().leader, kNoNode);
  node_->Start(&mesh_, [] {});
  std::future<CallOutcome> first = Enqueue();
  ASSERT_TRUE(Comes(&first));
  const metrics::Reading reading = node_->Read();
  EXPECT_EQ(reading.self, NodeId{1});
  EXPECT_EQ(reading.leader, NodeId{1});
  EXPECT_EQ(reading.role, metrics::Role::kLeader);
  EXPECT_GE(reading.committed, 2u) << "the barrier and the task";
  EXPECT_EQ(reading.prepared, reading.committed);
  EXPECT_FALSE(reading.own_lag.has_value());
  EXPECT_TRUE(reading.peers.empty());
  EXPECT_EQ(node_->instruments().leader_changes.value(), 1u);
  EXPECT_EQ(node_->instruments().batch_calls.Read().sum, 1u);
  EXPECT_TRUE(node_->alive());
}

TEST_F(NodeTest, OnlySomeQueuesHaveTheirOwnMetricsAndTheOthersAreCounted) {
  store_.rows.AddQueues(51, 50 + metrics::kQueuesShownMax);
  EXPECT_EQ(node_->Read().queues.shown.size(), metrics::kQueuesShownMax);
  EXPECT_EQ(node_->Read().queues.hidden, 0u);
  store_.rows.AddQueues(1, 50);
  const metrics::QueuesReading some = node_->Read().queues;
  EXPECT_EQ(some.shown.size(), metrics::kQueuesShownMax);
  EXPECT_EQ(some.shown.back().queue, "00200");
  EXPECT_EQ(some.hidden, 50u);
  EXPECT_GT(some.oldest_age, some.shown.back().oldest_age) << "the oldest task can be in one of the others";
  store_.rows.AddQueues(251, metrics::kQueuesCountedMax + 1'000);
  EXPECT_EQ(node_->Read().queues.hidden, metrics::kQueuesCountedMax - metrics::kQueuesShownMax);
}

TEST(Storage, OnlyASoleVoterStartsWithoutPeers) {
  Metadata metadata;
  EXPECT_TRUE(CheckMembers(metadata, {NodeId{1}}).ok()) << "a blank disk is a member of nothing";
  metadata.cluster_id = "c";
  metadata.members = {{NodeId{1}, Incarnation{1}}, {NodeId{2}, Incarnation{2}}, {NodeId{3}, Incarnation{3}}};
  EXPECT_TRUE(CheckMembers(metadata, {NodeId{1}, NodeId{2}, NodeId{3}}).ok());
  EXPECT_TRUE(CheckMembers(metadata, {NodeId{1}, NodeId{4}}).ok());
  const absl::Status alone = CheckMembers(metadata, {NodeId{1}});
  EXPECT_EQ(alone.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(alone.message()), ::testing::HasSubstr("1,2,3"));
  metadata.voters.members = {metadata.members[0]};
  EXPECT_TRUE(CheckMembers(metadata, {NodeId{1}}).ok());
  metadata.removed = true;
  EXPECT_THAT(std::string(CheckMembers(metadata, {NodeId{2}}).message()), ::testing::HasSubstr("It was removed"));
}

TEST(Storage, StateBeyondTheJournalIsDamage) {
  RecoveredLog log;
  log.last_index = 5;
  log.entries.push_back({.header = {}, .faulty = false});
  log.entries.front().header.index = 4;
  queue::AppliedState applied;
  EXPECT_TRUE(CheckAppliedIsLogged(applied, log).ok());
  applied.index = 4;
  applied.hash = log.entries.front().header.Hash();
  EXPECT_TRUE(CheckAppliedIsLogged(applied, log).ok());
  applied.hash += 1;
  EXPECT_EQ(CheckAppliedIsLogged(applied, log).code(), absl::StatusCode::kDataLoss);
  applied.index = 6;
  EXPECT_EQ(CheckAppliedIsLogged(applied, log).code(), absl::StatusCode::kDataLoss);
}

TEST_F(NodeTest, AFailedSyncEndsTheProcessWithOneLine) {
  ::testing::FLAGS_gtest_death_test_style = "threadsafe";
  EXPECT_EXIT(
      {
        node_->Start(&mesh_, [] {});
        journal_.Fail();
      },
      ::testing::ExitedWithCode(1), "node_failed part=journal reason=\"planted\"");
}

}  // namespace
}  // namespace fila::node
