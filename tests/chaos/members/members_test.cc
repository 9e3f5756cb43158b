// Adds and removes the nodes of a real cluster under load, while nodes are killed. In every test the API keeps its
// promises, no call of the library fails, and the voters end with the same state.
#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "client/cpp/base/failure.h"
#include "tests/chaos/job_gate.h"
#include "tests/chaos/members/changing_cluster.h"
#include "tests/chaos/members/kills.h"
#include "tests/chaos/options.h"
#include "tests/chaos/store_files.h"

namespace fila::chaos {
namespace {

constexpr int kLargeTasks = 12;  // of 1 MiB: more than the journal's first segment

class Members : public ::testing::Test {
 protected:
  void TearDown() override {
    if (!HasFailure()) cluster_.End();
  }

  // The manual's procedures, from one node to three, to five, and back to three. `make` makes each change, and `listed`
  // runs whenever a node has started with another list.
  void GrowAndShrink(const std::function<void(Change)>& make, const std::function<void()>& listed = nullptr) {
    const auto list = [&](const Ids& peers) {
      for (const int id : peers) {
        cluster_.List(id, peers);
        if (listed != nullptr) listed();
      }
    };
    list({1, 2, 3});
    for (const int id : {2, 3}) make(Add(id));
    list({1, 2, 3, 4, 5});
    for (const int id : {4, 5}) make(Add(id));
    for (const int id : {5, 4}) make(Remove(id));
    for (const int id : {5, 4}) cluster_.Discard(id);
    list({1, 2, 3});
  }

  // First takes the change back if it was made before.
  void Repeat(Change change, int victim, Moment moment) {
    if (change.ApplyTo(cluster_.voters()) == cluster_.voters()) cluster_.Make(change.Reverse());
    ChangeWithKill(&cluster_, change, victim, moment);
  }

  Moment InFlight() { return random_.Chance(0.5) ? Moment::kProposed : Moment::kStored; }

  // Starts node 2 on an empty disk, and kills `victim` while node 1 is in the middle of sending it a copy of the state.
  void CopyWithKill(int victim) {
    cluster_.Discard(2);
    const size_t copies = CountRepairs(cluster_.nodes().log(2));
    const std::string gate = cluster_.nodes().data_dir(1) + kSendGate;
    testing::WriteFile(gate, "");
    cluster_.nodes().set_peers(2, {1, 2, 3});
    cluster_.Start(2);
    Await("the copy begins", [&] { return !testing::ReadFile(gate).empty(); });
    const absl::Status early = cluster_.Ask(Add(2));
    EXPECT_TRUE(IsNotReady(early)) << early;
    cluster_.AwaitService();
    cluster_.Kill(victim);
    std::filesystem::remove(gate);
    cluster_.Start(victim);
    cluster_.Settle();
    Await("the copy is installed", [&] { return CountRepairs(cluster_.nodes().log(2)) > copies; });
  }

  ChangingCluster cluster_;
  sim::Random random_{options().seed};
};

TEST_F(Members, EachNodeIsKilledDuringEachChange) {
  cluster_.Begin({1});
  GrowAndShrink([&](Change change) {
    for (const int victim : cluster_.running()) Repeat(change, victim, InFlight());
  });
}

TEST_F(Members, OneNodeIsKilledDuringEachChangeInClassicMode) {
  cluster_.Begin({1}, {"--mutex_mode=classic"});
  GrowAndShrink([&](Change change) {
    const Ids running = cluster_.running();
    const int victim = random_.Pick(std::vector<int>(running.begin(), running.end()));
    ChangeWithKill(&cluster_, change, victim, InFlight());
  });
}

TEST_F(Members, ADeadNodeAndTheLeaderAreRemovedAndTheirIdsUsedAgain) {
  cluster_.Begin({1, 2, 3});
  cluster_.Kill(2);
  cluster_.Settle();
  ASSERT_EQ(client::ReasonOf(cluster_.Ask(Remove(1))), "MAJORITY_AT_RISK");
  cluster_.Make(Remove(2));
  cluster_.Start(2);  // its disk still says that it votes
  cluster_.Settle();
  cluster_.MakeLeader(3);
  cluster_.Make(Remove(3));
  for (const int id : {2, 3}) cluster_.Discard(id);
  cluster_.AwaitService();
  for (const int id : {2, 3}) {
    cluster_.Start(id);
    cluster_.Make(Add(id));
  }
  KillAndRestart(&cluster_, 1);  // the two new disks are a majority
  ChangeWithKill(&cluster_, Remove(3), 3, Moment::kHandover);
}

TEST_F(Members, NewcomersCopyTheStateAlthoughEitherSideIsKilled) {
  cluster_.Begin({1}, {"--journal_retain=0"});
  v1::NewTask task;
  task.set_payload(std::string(size_t{1} << 20, 'x'));
  for (int i = 0; i < kLargeTasks; ++i) ASSERT_TRUE(cluster_.client().Enqueue("large", task).ok());
  cluster_.List(1, {1, 2, 3});
  Await("the journal's first segment is deleted",
        [&] { return !std::filesystem::exists(cluster_.nodes().data_dir(1) + "/journal/0000000001.seg"); });
  for (const int victim : {1, 2}) CopyWithKill(victim);
  cluster_.Make(Add(2));
  cluster_.List(3, {1, 2, 3});  // its copy already has other voters than the founder
  cluster_.Make(Add(3));
  Await("node 3 has a copy", [&] { return CountRepairs(cluster_.nodes().log(3)) > 0; });
  KillAndRestart(&cluster_, 1);
}

// The parameter is the mutex mode.
class MembersMatrix : public Members, public ::testing::WithParamInterface<const char*> {
 protected:
  void SetUp() override { cluster_.Begin({1}, {"--mutex_mode", GetParam()}); }
};

TEST_P(MembersMatrix, NoNodeIsKilled) {
  GrowAndShrink([&](Change change) { cluster_.Make(change); });
}

TEST_P(MembersMatrix, EachNodeIsKilledAtEachMomentOfEachStep) {
  const auto make = [&](Change change) {
    for (const int victim : cluster_.running()) {
      for (const Moment moment : {Moment::kBefore, Moment::kProposed, Moment::kStored, Moment::kConfirmed}) {
        Repeat(change, victim, moment);
      }
      if (change.verb == Change::Verb::kRemove) Repeat(change, victim, Moment::kHandover);
    }
  };
  GrowAndShrink(make, [&] {
    for (const int victim : cluster_.running()) KillAndRestart(&cluster_, victim);
  });
}

INSTANTIATE_TEST_SUITE_P(, MembersMatrix, ::testing::Values("cached", "classic"),
                         [](const auto& mode) { return std::string(mode.param); });

}  // namespace
}  // namespace fila::chaos
