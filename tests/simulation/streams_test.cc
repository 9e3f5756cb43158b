// Workers whose node keeps their leases: under random faults, and in stories where they must notice nothing.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/seeds.h"
#include "tests/simulation/streams/stream_worker.h"

namespace fila::sim {
namespace {

Profile StreamProfileFor(uint64_t seed) { return DrawStreamProfile(seed, flags().nodes); }

TEST(Streams, NoSeedBreaksAPromise) {
  Totals totals;
  const auto failure =
      RunSeeds(flags().first_seed, std::max<uint64_t>(flags().seeds / 20, 5), StreamProfileFor, &totals);
  const std::string nodes = flags().nodes == 0 ? "" : absl::StrCat(" --nodes=", flags().nodes);
  ASSERT_FALSE(failure.has_value()) << Report(*failure, StreamProfileFor, " --streams" + nodes);
  EXPECT_GT(totals.acks, 0U);
}

TEST(Streams, TheSeedsReachEveryCase) {
  std::set<std::string> wanted = {
      "LEASE_END_CANCELLED",          "LEASE_END_TIMED_OUT",  "LEASE_END_LOST",
      "a call frees a slot",          "a gap in the news",    "a lease moves to another stream",
      "a task outlasts three leases", "closing ends a lease", "silence ends a lease"};
  for (uint64_t seed = 1; seed <= 200 && !wanted.empty(); ++seed) {
    const Outcome outcome = RunWorld(DrawStreamProfile(seed, 0), seed, Trace::Mode::kOff);
    for (const std::string& reached : outcome.stream_cases) wanted.erase(reached);
  }
  EXPECT_THAT(wanted, ::testing::IsEmpty());
}

// Three nodes with the default settings, and a worker whose two tasks each take four lease times.
class StreamStory : public ::testing::Test {
 protected:
  static constexpr Micros kStoryLease = 2 * kSecond;
  static constexpr int kStoryTasks = 2;

  void SetUp() override {
    for (const auto& node : world_.nodes()) node->Start();
    world_.RunUntil(2 * kSecond);
    leader_ = world_.Leader();
    ASSERT_NE(leader_, nullptr);
    follower_ = &world_.node(NodeId{leader_->id() == NodeId{1} ? 2U : 1U});
  }

  // Returns when the tasks have outlasted their first leases.
  void BeginWorkAt(const Node& node) {
    clients_.Make(0, {.node = node.id(), .queue = kStreamQueue, .tasks = {{.task_id = "a"}, {.task_id = "b"}}});
    worker_.emplace(&world_, &hosts_,
                    WorkerHabits{.terms = {.worker_id = "w", .concurrency = kStoryTasks + 1, .lease = kStoryLease},
                                 .work = {4 * kStoryLease, 4 * kStoryLease},
                                 .first_node = node.id()});
    world_.RunUntil(world_.now() + kStoryLease * 3 / 2);
  }

  void ExpectEachTaskRunsOnceUnderAnotherLeader(int streams) {
    ASSERT_TRUE(world_.RunUntil(world_.now() + 3 * kStoryLease, [&] { return world_.oracle().IsDrained(); }));
    EXPECT_NE(world_.Leader(), leader_);
    EXPECT_EQ(world_.oracle().leases(), uint64_t{kStoryTasks});
    EXPECT_EQ(worker_->counts().tasks, kStoryTasks);
    EXPECT_EQ(worker_->counts().ended, 0);
    EXPECT_EQ(worker_->counts().streams, streams);
  }

  Trace trace_{Trace::Mode::kOff};
  World world_{Profile(), 1, &trace_};
  Clients clients_{&world_};
  StreamHosts hosts_{&world_, &clients_};
  std::optional<StreamWorker> worker_;
  Node* leader_ = nullptr;
  Node* follower_ = nullptr;
};

TEST_F(StreamStory, AWorkerAtAFollowerDoesNotNoticeThatTheLeaderDies) {
  BeginWorkAt(*follower_);
  leader_->Crash(CrashKind::kKill);
  ExpectEachTaskRunsOnceUnderAnotherLeader(1);
}

TEST_F(StreamStory, AWorkerAtAFollowerDoesNotNoticeThatTheLeaderFreezes) {
  BeginWorkAt(*follower_);
  leader_->Pause(world_.now() + 10 * kStoryLease);
  ExpectEachTaskRunsOnceUnderAnotherLeader(1);
}

TEST_F(StreamStory, AWorkerAtTheLeaderDoesNotNoticeAHandover) {
  BeginWorkAt(*leader_);
  clients_.Make(kOperator, {.kind = CallKind::kTransfer, .node = leader_->id(), .transfer_to = follower_->id()});
  ExpectEachTaskRunsOnceUnderAnotherLeader(1);
}

TEST_F(StreamStory, AWorkerWhoseNodeDiesKeepsItsTasksAtAnother) {
  BeginWorkAt(*leader_);
  leader_->Crash(CrashKind::kKill);
  ExpectEachTaskRunsOnceUnderAnotherLeader(2);
}

// Its renewals fail while the leases are live, and it never sees the entries with the acks.
TEST_F(StreamStory, ANodeThatWasCutOffFindsOutThatItsTasksAreDone) {
  clients_.Make(0, {.node = leader_->id(), .queue = kStreamQueue, .tasks = {{.task_id = "a"}}});
  worker_.emplace(&world_, &hosts_,
                  WorkerHabits{.terms = {.worker_id = "w", .lease = 60 * kSecond},
                               .work = {45 * kSecond, 45 * kSecond},
                               .first_node = follower_->id(),
                               .on_stream = 0});
  ASSERT_TRUE(world_.RunUntil(world_.now() + kSecond, [&] { return worker_->counts().tasks == 1; }));
  for (const Node* other : world_.machines()) {
    if (other == follower_) continue;
    world_.network().Cut(follower_->id(), other->id());
    world_.network().Cut(other->id(), follower_->id());
    world_.network().BreakStream(follower_->id(), other->id());
  }
  ASSERT_TRUE(world_.RunUntil(world_.now() + 55 * kSecond, [&] { return world_.oracle().IsDrained(); }));
  EXPECT_EQ(worker_->counts().ended, 0);

  clients_.Make(0, {.node = leader_->id(), .queue = kStreamQueue, .tasks = {{.task_id = "b"}}});
  world_.RunUntil(world_.now() + kSecond);
  for (Node* node : world_.machines()) node->FlushAndRelease();
  follower_->ReplaceState();
  world_.network().HealAll();
  EXPECT_TRUE(world_.RunUntil(world_.now() + 10 * kSecond, [&] { return worker_->counts().tasks == 2; }));
  EXPECT_GT(world_.events("state_installed"), 0U);
  EXPECT_EQ(worker_->counts().streams, 1);
}

// A worker does that if the answer to its ack was lost with its node.
TEST_F(StreamStory, ATaskThatIsNamedAfterItsAckTakesNoSlot) {
  BeginWorkAt(*leader_);
  const std::vector<TaskRef> held = hosts_.checks().LiveLeases();
  ASSERT_TRUE(world_.RunUntil(world_.now() + 3 * kStoryLease, [&] { return world_.oracle().IsDrained(); }));
  world_.RunUntil(world_.now() + kSecond);  // so that every node has applied the acks
  const StreamHost::Stream* stream = hosts_.At(follower_->id())->Open({.worker_id = "again"}, held);
  EXPECT_FALSE(stream->leasing);
  EXPECT_TRUE(world_.RunUntil(world_.now() + kSecond, [&] { return stream->leasing; }));
  EXPECT_EQ(stream->unread.ended_size(), kStoryTasks);
}

// The leader answers the renewal before the follower has applied the ack.
TEST_F(StreamStory, ARenewalThatCrossesAnAckIsNoLoss) {
  clients_.Make(0, {.node = leader_->id(), .queue = kStreamQueue, .tasks = {{.task_id = "a"}}});
  const StreamHost::Stream* stream = hosts_.At(follower_->id())->Open({.worker_id = "w"}, {});
  ASSERT_TRUE(world_.RunUntil(world_.now() + kSecond, [&] { return stream->unread.tasks_size() == 1; }));
  follower_->StallStore(world_.now() + kSecond);
  clients_.Make(
      0, {.kind = CallKind::kAck, .node = leader_->id(), .queue = kStreamQueue, .tasks = hosts_.checks().LiveLeases()});
  EXPECT_TRUE(world_.RunUntil(world_.now() + 2 * kSecond, [&] { return stream->leasing; }));
  EXPECT_EQ(stream->unread.ended_size(), 0);
}

}  // namespace
}  // namespace fila::sim
