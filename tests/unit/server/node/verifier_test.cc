// What a repair concludes from comparisons that some nodes are too slow for.
#include "server/node/storage/verifier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "server/queue/rows/rows.h"
#include "tests/unit/server/frontend/grpc/api_fake_backend.h"

namespace fila::node {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Three voters that answer each comparison as a script says. The node stops when the script is used up.
class ScriptedVoters : public api::FakeBackend {
 public:
  enum State : uint8_t { kRight, kWrong, kDamaged };
  using Answers = std::map<uint32_t, State>;  // by node

  explicit ScriptedVoters(std::vector<Answers> script) : script_(std::move(script)) {
    answer_at_once = [this](const storage::v1::Command& command) { return Apply(command.verify()); };
  }

  v1::GetClusterStatusResponse ClusterStatus() const override {
    v1::GetClusterStatusResponse status;
    for (uint32_t node = 1; node <= 3; ++node) status.add_members()->set_node_id(node);
    return status;
  }

  // Returns each node's condition and difference.
  std::vector<std::string> Repair() {
    const auto verified = verifier_.Verify(/*repair=*/true, absl::Minutes(1));
    if (!verified.ok()) return {verified.status().ToString()};
    std::vector<std::string> results;
    for (const v1::ReplicaState& replica : verified->replicas()) {
      const std::string& condition = v1::ReplicaCondition_Name(replica.condition());
      results.push_back(absl::StrCat(absl::StripPrefix(condition, "REPLICA_CONDITION_"),
                                     replica.difference().empty() ? "" : ": ", replica.difference()));
    }
    return results;
  }

  std::vector<uint32_t> ordered_copies;

 private:
  CallOutcome Apply(const storage::v1::VerifyCommand& command) {
    CallOutcome outcome;
    if (!command.begin()) {
      ordered_copies.push_back(command.repair());
    } else if (begun_ == script_.size()) {
      verifier_.EndCalls();
    } else {
      for (const auto& [node, state] : script_[begun_++]) Report(node, state);
      outcome.result.set_verify(begun_);
    }
    return outcome;
  }

  void Report(uint32_t node, State state) {
    queue::VerifyStep step;
    storage::v1::StateDigest& digest = *step.command.mutable_digest();
    digest.set_index(begun_);
    digest.set_node_id(node);
    if (state == kDamaged) {
      digest.set_damage("a file");
    } else {
      storage::v1::DigestGroup& counters = *digest.add_groups();
      counters.set_prefix(std::string(1, static_cast<char>(queue::RowKind::kMeta)));
      counters.set_crc(state);
    }
    verifier_.OnApplied({step});
  }

  const std::vector<Answers> script_;
  size_t begun_ = 0;
  Verifier verifier_{this, nullptr, [] {}};
};

class Repairing : public ::testing::Test {
 protected:
  using enum ScriptedVoters::State;
};

TEST_F(Repairing, ANodeThatAnswersFirstAfterItsCopyGetsNoSecondOne) {
  ScriptedVoters voters(
      {{{1, kWrong}, {2, kRight}, {3, kRight}}, {{1, kRight}}, {{1, kRight}, {2, kRight}, {3, kRight}}});
  EXPECT_THAT(voters.Repair(), ElementsAre("REPAIRED: counters", "SAME", "SAME"));
  EXPECT_THAT(voters.ordered_copies, ElementsAre(1));
}

TEST_F(Repairing, ANodeThatStillDiffersFromTheMajorityGetsAnotherCopy) {
  const ScriptedVoters::Answers differing = {{1, kWrong}, {2, kRight}, {3, kRight}};
  ScriptedVoters voters({differing, differing});
  EXPECT_THAT(voters.Repair(), ElementsAre("DIFFERS: counters", "SAME", "SAME"));
  EXPECT_THAT(voters.ordered_copies, ElementsAre(1, 1));
}

TEST_F(Repairing, TheDamageIsStillNamedIfOnlyThatNodeAnswersAgain) {
  ScriptedVoters voters({{{1, kDamaged}, {2, kRight}, {3, kRight}}, {{1, kRight}}});
  EXPECT_THAT(voters.Repair(), ElementsAre("DIFFERS: damaged store: a file", "SAME", "SAME"));
  EXPECT_THAT(voters.ordered_copies, IsEmpty());
}

TEST_F(Repairing, AGoodNodeIsNotBlamedIfOnlyTheWrongOneAnswersWithIt) {
  ScriptedVoters voters({{{1, kWrong}, {2, kRight}, {3, kRight}}, {{1, kWrong}, {2, kRight}}});
  EXPECT_THAT(voters.Repair(), ElementsAre("DIFFERS: counters", "SAME", "SAME"));
}

TEST_F(Repairing, ANodeThatNoMajorityConfirmsIsToldWhy) {
  ScriptedVoters voters({ScriptedVoters::Answers{{2, kRight}}});
  EXPECT_THAT(voters.Repair(),
              ElementsAre("UNSPECIFIED", "UNSPECIFIED: too few nodes could be compared", "UNSPECIFIED"));
  EXPECT_THAT(voters.ordered_copies, IsEmpty());
}

TEST_F(Repairing, TheOnlyIntactNodeDoesNotDiffer) {
  ScriptedVoters voters({ScriptedVoters::Answers{{1, kDamaged}, {2, kRight}, {3, kDamaged}}});
  EXPECT_EQ(voters.Repair().at(1), "UNSPECIFIED: too few nodes could be compared");
}

TEST_F(Repairing, OneIntactNodeIsEnoughToWaitForTheDamagedOnes) {
  ScriptedVoters voters({{{1, kDamaged}, {2, kRight}, {3, kDamaged}}, {{1, kRight}, {2, kRight}, {3, kRight}}});
  EXPECT_THAT(voters.Repair(),
              ElementsAre("REPAIRED: damaged store: a file", "SAME", "REPAIRED: damaged store: a file"));
}

}  // namespace
}  // namespace fila::node
