// `fila cluster can-stop`, `fila cluster remove-member` and the page's `unfit` must agree.
#include <gtest/gtest.h>

#include "client/cli/cluster/removal_plan.h"
#include "client/cli/cluster/stop_verdict.h"
#include "common/cluster/fitness.h"

namespace fila::cli {
namespace {

enum class Ailment { kNone, kDown, kWiped, kSetAside, kDiskLow, kDamaged, kLagging, kRelayed };
constexpr Ailment kAilments[] = {Ailment::kDown,    Ailment::kWiped,   Ailment::kSetAside, Ailment::kDiskLow,
                                 Ailment::kDamaged, Ailment::kLagging, Ailment::kRelayed};

// What node 3, the healthy leader, says about nodes 1 and 2.
v1::GetClusterStatusResponse LeadersView(Ailment first, Ailment second) {
  v1::GetClusterStatusResponse status;
  status.set_node_id(3);
  status.set_leader_id(3);
  status.set_commit_index(5000);
  for (const Ailment ailment : {first, second, Ailment::kNone}) {
    v1::Member& member = *status.add_members();
    member.set_node_id(static_cast<uint32_t>(status.members_size()));
    member.set_reachable(ailment != Ailment::kDown);
    const bool blank = ailment == Ailment::kWiped || ailment == Ailment::kSetAside;
    member.set_role(blank ? v1::MEMBER_ROLE_BLANK : v1::MEMBER_ROLE_FOLLOWER);
    member.set_prepared_index(5000);
    member.set_committed_index(ailment == Ailment::kLagging ? 10 : 4990);
    if (ailment == Ailment::kWiped) member.set_condition("wiped: can't vote");
    if (ailment == Ailment::kSetAside) member.set_condition("set aside: it has other data");
    if (ailment == Ailment::kDiskLow) member.set_condition("disk low");
    if (ailment == Ailment::kDamaged) member.set_condition("store damaged");
    if (ailment == Ailment::kRelayed) member.set_relay_id(3 - member.node_id());
  }
  return status;
}

bool CanStopFirst(const v1::GetClusterStatusResponse& status) {
  StopQuestion question{.node = 1, .members = {1, 2, 3}, .index = IndexToHave(status)};
  for (const v1::Member& member : status.members()) {
    if (!member.reachable()) continue;
    SelfReport& report = question.reports[member.node_id()] = {.status = status, .ready = true};
    // A node reaches itself directly. A relayed link is relayed in both directions.
    report.status.mutable_members(static_cast<int>(member.node_id()) - 1)->clear_relay_id();
    report.status.mutable_members(2)->set_relay_id(member.relay_id());
  }
  return JudgeStop(question).can_stop;
}

bool CanRemoveFirst(const v1::GetClusterStatusResponse& status) { return PlanRemoval(status, {1}).problem.empty(); }

TEST(Fitness, AllThreeAgreeThatAHealthyNodeCanGoOnlyBesideHealthyOnes) {
  const auto expect = [](Ailment second, bool safe) {
    SCOPED_TRACE(static_cast<int>(second));
    v1::GetClusterStatusResponse status = LeadersView(Ailment::kNone, second);
    EXPECT_EQ(CanStopFirst(status), safe);
    EXPECT_EQ(CanRemoveFirst(status), safe);
    NoteUnfit(&status);
    EXPECT_EQ(status.members(1).unfit().empty(), safe);
    EXPECT_EQ(status.members(2).unfit(), "");
  };
  expect(Ailment::kNone, true);
  for (const Ailment ailment : kAilments) expect(ailment, false);
}

TEST(Fitness, AnUnfitNodeCanGoBesideHealthyOnes) {
  for (const Ailment ailment : kAilments) {
    const v1::GetClusterStatusResponse status = LeadersView(ailment, Ailment::kNone);
    EXPECT_TRUE(CanStopFirst(status) && CanRemoveFirst(status)) << static_cast<int>(ailment);
  }
}

TEST(Fitness, ANodeWithoutAVoteCanGoBesideAWeakOneButADamagedOneCannot) {
  for (const Ailment weak : {Ailment::kDiskLow, Ailment::kDamaged, Ailment::kLagging}) {
    for (const Ailment first : {Ailment::kDown, Ailment::kWiped, Ailment::kSetAside, Ailment::kDamaged}) {
      SCOPED_TRACE(::testing::Message() << static_cast<int>(first) << " beside " << static_cast<int>(weak));
      EXPECT_EQ(CanStopFirst(LeadersView(first, weak)), first != Ailment::kDamaged);
      EXPECT_EQ(CanRemoveFirst(LeadersView(first, weak)), first != Ailment::kDamaged);
    }
  }
}

TEST(Fitness, OneOfSeveralFullDisksCanGo) {
  const v1::GetClusterStatusResponse status = LeadersView(Ailment::kDiskLow, Ailment::kDiskLow);
  EXPECT_TRUE(CanStopFirst(status) && CanRemoveFirst(status));
}

TEST(Fitness, TheLinksOfARemovedLeaderDoNotMatter) {
  EXPECT_EQ(PlanRemoval(LeadersView(Ailment::kNone, Ailment::kRelayed), {3}).problem, "");
}

}  // namespace
}  // namespace fila::cli
