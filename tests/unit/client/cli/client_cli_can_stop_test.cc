#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "absl/strings/str_replace.h"
#include "client/cli/cluster/stop_verdict.h"
#include "tests/unit/client/cli/client_cli_fixture.h"

namespace fila::cli {
namespace {

// A healthy cluster whose highest node leads. The question is whether node 1 can stop.
class CanStop : public ::testing::Test {
 protected:
  CanStop() { Form(3); }

  void Form(uint32_t size) {
    question_ = {.node = 1, .index = 100};
    for (uint32_t id = 1; id <= size; ++id) {
      question_.members.push_back(id);
      question_.reports[id].ready = true;
      StatusOf(id).set_leader_id(size);
      StatusOf(id).set_epoch("1." + std::to_string(size));
      for (uint32_t other = 1; other <= size; ++other) {
        v1::Member& member = *StatusOf(id).add_members();
        member.set_node_id(other);
        member.set_role(other == size ? v1::MEMBER_ROLE_LEADER : v1::MEMBER_ROLE_FOLLOWER);
        member.set_reachable(true);
        member.set_prepared_index(100);
        member.set_committed_index(100);
      }
    }
  }

  v1::GetClusterStatusResponse& StatusOf(uint32_t id) { return question_.reports.at(id).status; }
  v1::Member& View(uint32_t from, uint32_t of) { return *StatusOf(from).mutable_members(static_cast<int>(of) - 1); }

  void Lose(uint32_t lost) {
    question_.reports.erase(lost);
    for (const auto& [id, report] : question_.reports) View(id, lost).set_reachable(false);
  }

  std::string Answer() const {
    const StopVerdict verdict = JudgeStop(question_);
    return (verdict.can_stop ? "yes: " : "no: ") + verdict.reason;
  }

  static std::string NoBecause(const std::string& problem) {
    return "no: 1 of 3 nodes would go on, and a majority is 2; " + problem;
  }

  StopQuestion question_;
};

TEST_F(CanStop, AnyNodeOfAHealthyCluster) {
  EXPECT_EQ(Answer(), "yes: 2 of 3 nodes would go on, and a majority is 2");
  question_.node = 3;
  EXPECT_TRUE(JudgeStop(question_).can_stop);
  EXPECT_THAT(JudgeStop(question_).remaining, ::testing::ElementsAre(1, 2));
}

TEST_F(CanStop, NoNodeOfOneOrTwo) {
  Form(1);
  EXPECT_EQ(Answer(), "no: 0 of 1 node would go on, and a majority is 1");
  Form(2);
  EXPECT_EQ(Answer(), "no: 1 of 2 nodes would go on, and a majority is 2");
}

TEST_F(CanStop, ANodeThatHalfOfTheVotersHaveLost) {
  Form(2);
  Lose(1);
  EXPECT_EQ(Answer(), "yes: it is already down");
}

TEST_F(CanStop, NodesWithoutAVoteNeitherHelpNorShowThatOneIsDown) {
  Form(5);
  question_.members = {1, 2, 3};
  Lose(1);
  Lose(2);
  EXPECT_EQ(Answer(), NoBecause("node 2: does not answer"));
  question_.node = 4;
  EXPECT_EQ(Answer(), "yes: it is not a voter");
}

TEST_F(CanStop, TheSecondOfFiveButNotTheThird) {
  Form(5);
  Lose(2);
  EXPECT_EQ(Answer(), "yes: 3 of 5 nodes would go on, and a majority is 3; node 2: does not answer");
  Lose(3);
  EXPECT_FALSE(JudgeStop(question_).can_stop);
}

TEST_F(CanStop, NotIfASilentNodeStillLooksWellToTheOthers) {
  question_.reports.erase(2);
  EXPECT_EQ(Answer(), NoBecause("node 2: does not answer"));
}

TEST_F(CanStop, NotIfAnotherNodeIsNotReady) {
  question_.reports[2].ready = false;
  EXPECT_EQ(Answer(), NoBecause("node 2: is catching up, restoring or shutting down"));
}

TEST_F(CanStop, NotIfAnotherNodeCannotVote) {
  View(2, 2).set_role(v1::MEMBER_ROLE_BLANK);
  EXPECT_EQ(Answer(), NoBecause("node 2: can't vote"));
}

TEST_F(CanStop, NotIfAnotherNodeIsDamaged) {
  View(2, 2).set_condition("3 damaged log entries");
  View(1, 1).set_condition("disk low");
  EXPECT_EQ(Answer(), NoBecause("node 2: 3 damaged log entries"));
}

TEST_F(CanStop, NotIfAnotherNodeLagsInItsLogOrOnItsDisk) {
  View(2, 2).set_committed_index(90);
  EXPECT_EQ(Answer(), NoBecause("node 2: lags by 10 entries"));
  View(2, 2).set_prepared_index(80);
  EXPECT_EQ(Answer(), NoBecause("node 2: lags by 20 entries"));
}

TEST_F(CanStop, BesideALowDiskOnlyIfItsOwnIsLowToo) {
  View(2, 2).set_condition("disk low");
  EXPECT_EQ(Answer(), NoBecause("node 2: disk low"));
  View(1, 1).set_condition("disk low");
  EXPECT_TRUE(JudgeStop(question_).can_stop);
}

TEST_F(CanStop, NotWithoutALeader) {
  for (const uint32_t id : question_.members) StatusOf(id).set_leader_id(0);
  EXPECT_EQ(Answer(),
            "no: 0 of 3 nodes would go on, and a majority is 2; node 2: knows no leader; node 3: knows no leader");
}

TEST_F(CanStop, NotIfTheOthersAreInDifferentEpochs) {
  StatusOf(2).set_epoch("2.1");
  EXPECT_EQ(Answer(), NoBecause("node 3: has another leader than the rest, or no direct link to them"));
}

TEST_F(CanStop, NotIfTheOthersLackADirectLink) {
  View(2, 3).set_relay_id(1);
  View(3, 2).set_reachable(false);
  EXPECT_EQ(Answer(), NoBecause("node 3: has another leader than the rest, or no direct link to them"));
}

TEST_F(CanStop, ANodeThatAMajorityHasLost) {
  View(2, 2).set_condition("disk low");
  question_.reports.erase(1);
  EXPECT_EQ(Answer(), NoBecause("node 2: disk low"));
  Lose(1);
  EXPECT_EQ(Answer(), "yes: it is already down; node 2: disk low");
}

TEST_F(CanStop, NotANodeThatOnlyAMinorityHasLost) {
  Lose(1);
  Lose(2);
  EXPECT_EQ(Answer(), NoBecause("node 2: does not answer"));
}

class CanStopCommand : public CliTest {
 protected:
  Ran Check() { return Fila({"cluster", "can-stop", "--node", "1", "--wait", "0s"}); }

  FakeNode second_{cluster_, 2};
  FakeNode third_{cluster_, 3};
};

TEST_F(CanStopCommand, WantsWhatAnyNodeHasCommitted) {
  EXPECT_EQ(Check().code, kExitDone);
  {
    const auto look = cluster_.Look();
    cluster_.committed = {{1, 900}, {2, 900}, {3, 300}};
  }
  const Ran ran = Check();
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_THAT(ran.err, ::testing::HasSubstr("node 3: lags by 600 entries"));
}

TEST_F(CanStopCommand, IgnoresANodeOfAnotherCluster) {
  FakeCluster other;
  other.cluster_id = "other";
  const FakeNode stranger(other, 3);
  {
    const auto look = cluster_.Look();
    cluster_.addresses[3] = stranger.address();
  }
  const Ran ran = Check();
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_THAT(ran.err, ::testing::HasSubstr("node 3: does not answer"));
}

// With a token and no TLS. The nodes advertise addresses that lead to them, but don't count as loopback.
class CanStopThroughTunnels : public CanStopCommand {
 protected:
  CanStopThroughTunnels() {
    std::ofstream(token_file_) << "secret";
    const auto look = cluster_.Look();
    for (auto& [id, address] : cluster_.addresses) absl::StrReplaceAll({{"127.0.0.1", "0.0.0.0"}}, &address);
  }
  ~CanStopThroughTunnels() override { std::filesystem::remove(token_file_); }

  // Node 1 has a tunnel too. `err` includes what the library writes.
  Ran CheckThrough(const std::vector<const FakeNode*>& tunnels) {
    std::vector<std::string> words = {"cluster", "can-stop", "--node",       "1",
                                      "--wait",  "2s",       "--token-file", token_file_};
    for (const FakeNode* node : tunnels) words.insert(words.end(), {"--server", node->address()});
    ::testing::internal::CaptureStderr();
    Ran ran = Fila(words);
    ran.err += ::testing::internal::GetCapturedStderr();
    return ran;
  }

  const std::string token_file_ = absl::StrCat(TempDir(), "fila_can_stop_token_", getpid());
};

TEST_F(CanStopThroughTunnels, FailsAtOnceWithTheCureIfTheyAreTooFew) {
  using ::testing::AllOf, ::testing::ElementsAre, ::testing::HasSubstr;
  const auto cure = AllOf(HasSubstr("must not stop"), HasSubstr("FILA_CLIENT_ALLOW_INSECURE_TOKEN=true"));
  const Ran ran = CheckThrough({});
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_THAT(Lines(ran.err), ElementsAre(AllOf(cure, HasSubstr("Node 2 was not asked"))));
  EXPECT_THAT(Lines(CheckThrough({&second_}).err), ElementsAre(AllOf(cure, HasSubstr("Node 3 was not asked"))));
}

TEST_F(CanStopThroughTunnels, SucceedsQuietlyIfEachNodeHasOne) {
  const Ran ran = CheckThrough({&second_, &third_});
  EXPECT_EQ(ran.code, kExitDone);
  EXPECT_EQ(ran.err, "");
}

TEST_F(CanStopThroughTunnels, WaitsForANodeBehindOne) {
  third_.Kill();
  const Ran ran = CheckThrough({&second_, &third_});
  EXPECT_EQ(ran.code, kExitFailed);
  EXPECT_THAT(ran.err, ::testing::HasSubstr("waiting"));
}

}  // namespace
}  // namespace fila::cli
