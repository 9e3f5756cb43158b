// The verdicts of rules 14 and 21, for every combination of their evidence. The tables are those of the protocol page.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/replica/divergence/recovery_plan.h"
#include "server/replica/divergence/verdicts.h"

namespace fila::replica {
namespace {

// One character for each piece of evidence. A dot in a row fits any.
template <typename Verdict>
struct VerdictRow {
  std::string_view evidence;
  Verdict verdict;
};

// `choices` has the characters that each column can have.
std::vector<std::string> AllEvidence(const std::vector<std::string>& choices) {
  std::vector<std::string> all = {""};
  for (const std::string& column : choices) {
    std::vector<std::string> longer;
    for (const std::string& start : all) {
      for (const char choice : column) longer.push_back(start + choice);
    }
    all = std::move(longer);
  }
  return all;
}

template <typename Verdict, typename Judge>
void ExpectVerdicts(const std::vector<std::string>& choices, const std::vector<VerdictRow<Verdict>>& rows,
                    Judge judge) {
  std::set<std::string_view> used;
  for (const std::string& evidence : AllEvidence(choices)) {
    const auto fits = [&evidence](const VerdictRow<Verdict>& row) {
      return std::ranges::equal(row.evidence, evidence, [](char want, char is) { return want == '.' || want == is; });
    };
    const auto row = std::ranges::find_if(rows, fits);
    ASSERT_NE(row, rows.end()) << evidence;
    EXPECT_EQ(judge(evidence), row->verdict) << evidence << " is decided by " << row->evidence;
    used.insert(row->evidence);
  }
  EXPECT_EQ(used.size(), rows.size()) << "a row decides nothing";
}

// The peer missed voters, this node missed voters, logs parted, reminder (none, from this process or from another),
// in service, the peer has a leader, is set aside, refuses this node.
std::vector<std::string> HeartbeatColumns() { return {"ny", "ny", "ny", "nta", "ny", "ny", "ny", "ny"}; }

HeartbeatEvidence HeartbeatShowing(const std::string& text) {
  return {.peer_missed_voters = text[0] == 'y',
          .self_missed_voters = text[1] == 'y',
          .logs_parted = text[2] == 'y',
          .reminder = text[3] == 'n'   ? Reminder::kNone
                      : text[3] == 't' ? Reminder::kFromThisProcess
                                       : Reminder::kFromAnotherProcess,
          .in_service = text[4] == 'y',
          .peer_has_leader = text[5] == 'y',
          .peer_set_aside = text[6] == 'y',
          .peer_refuses = text[7] == 'y'};
}

TEST(DivergenceVerdicts, OnAPeer) {
  ExpectVerdicts<PeerVerdict>(HeartbeatColumns(),
                              {{"y.......", PeerVerdict::kOutdated},
                               {"..y.....", PeerVerdict::kRival},
                               {".n.ayn..", PeerVerdict::kRival},
                               {".n.an.y.", PeerVerdict::kRival},
                               {".......y", PeerVerdict::kRivalByItsWord},
                               {"........", PeerVerdict::kSameHistory}},
                              [](const std::string& text) { return JudgePeer(HeartbeatShowing(text)); });
}

TEST(DivergenceVerdicts, OnTheOwnDisk) {
  ExpectVerdicts<DiskVerdict>(HeartbeatColumns(),
                              {{"y.......", DiskVerdict::kSound},
                               {".y......", DiskVerdict::kOlderCopyOfSoleVoter},
                               {"..nt...n", DiskVerdict::kOlderCopy},
                               {"..nayy.n", DiskVerdict::kOlderCopy},
                               {"..nan.nn", DiskVerdict::kOlderCopy},
                               {"........", DiskVerdict::kSound}},
                              [](const std::string& text) { return JudgeOwnDisk(HeartbeatShowing(text)); });
}

// Displaced so far, outvoted, supported, quorum connected, disputed.
TEST(DivergenceVerdicts, OnBeingSetAside) {
  ExpectVerdicts<bool>({"ny", "ny", "ny", "ny", "ny"},
                       {{"..yy.", false}, {".y...", true}, {"y.n.y", true}, {".....", false}},
                       [](const std::string& text) {
                         return IsDisplaced({.displaced = text[0] == 'y',
                                             .outvoted = text[1] == 'y',
                                             .supported = text[2] == 'y',
                                             .quorum_connected = text[3] == 'y',
                                             .disputed = text[4] == 'y'});
                       });
}

// Nodes 2 to 5, as node 1 sees them: no opponent, or one from cluster a (voters 1 to 5) or b (voters 1 to 3).
TEST(DivergenceVerdicts, OnlyTheVotersOfOneHistoryMakeItsMajority) {
  const OtherSide a = {"a", {NodeId{1}, NodeId{2}, NodeId{3}, NodeId{4}, NodeId{5}}};
  const OtherSide b = {"b", {NodeId{1}, NodeId{2}, NodeId{3}}};
  ExpectVerdicts<bool>(
      {"-ab", "-ab", "-ab", "-ab"},
      {{"bb..", true}, {"aaa.", true}, {"aa.a", true}, {"a.aa", true}, {".aaa", true}, {"....", false}},
      [&](const std::string& text) {
        std::map<NodeId, OtherSide> opponents;
        for (uint32_t i = 0; i < text.size(); ++i) {
          if (text[i] != '-') opponents[NodeId{i + 2}] = text[i] == 'a' ? a : b;
        }
        return HasMajority(opponents);
      });
}

// Each leader's round and its number of entries. Nothing is known to be committed, as after a power failure.
Lineage LogOfReigns(const std::vector<std::pair<uint64_t, LogIndex>>& reigns) {
  Lineage log;
  for (const auto& [round, entries] : reigns) {
    log.accepted = {.round = round, .node = NodeId{3}};
    for (LogIndex i = 0; i < entries; ++i) log.Extend(log.accepted, log.last_index + 1, /*mark=*/7);
  }
  return log;
}

// The logs are those of nodes 1, 2 and so on. The first three vote.
std::string RecoveryWith(const std::vector<Lineage>& logs, const std::vector<NodeId>& at_odds = {}) {
  RecoveryEvidence evidence{.voters = {NodeId{1}, NodeId{2}, NodeId{3}}, .logs = {}, .at_odds = at_odds};
  for (uint32_t i = 0; i < logs.size(); ++i) evidence.logs[NodeId{i + 1}] = logs[i];
  const RecoveryPlan plan = PlanRecovery(evidence);
  if (plan.source != kNoNode) return absl::StrCat("from ", ToInt(plan.source));
  const std::string status = storage::v1::ConfigurationStatus_Name(plan.refusal.status());
  return absl::StrCat(status.substr(status.rfind('_') + 1), " ", absl::StrJoin(plan.refusal.nodes(), ","));
}

TEST(DivergenceVerdicts, ARecoveryNeedsAVoterWhoseLogCoversAllOthers) {
  const Lineage early = LogOfReigns({{1, 5}});
  const Lineage late = LogOfReigns({{1, 6}});
  EXPECT_EQ(RecoveryWith({{}, late, early}), "from 2");
  EXPECT_EQ(RecoveryWith({LogOfReigns({{1, 5}, {2, 1}}), {}, late}), "from 3") << "a barrier is worth less than a task";
  EXPECT_EQ(RecoveryWith({LogOfReigns({{1, 5}, {2, 9}}), late, late}), "DIFFER 2,3") << "a disk from staging";
  EXPECT_EQ(RecoveryWith({{}, {}, early, late}), "DIFFER 4") << "a standby has more";
  EXPECT_EQ(RecoveryWith({{}, {}, late, early}), "from 3");
  EXPECT_EQ(RecoveryWith({late, late}, {NodeId{3}}), "DIFFER 3");
  EXPECT_EQ(RecoveryWith({late, late}), "MISSING 3");
  EXPECT_EQ(RecoveryWith({{}, {}, {}}), "LOG ");
}

}  // namespace
}  // namespace fila::replica
