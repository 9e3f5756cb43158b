// Breaks nodes, links and disks of a real cluster under load, and checks that the API keeps its promises.
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "tests/chaos/clients.h"
#include "tests/chaos/fragile_cluster.h"
#include "tests/chaos/ledger.h"
#include "tests/chaos/mix/audit.h"
#include "tests/chaos/mix/mix.h"
#include "tests/chaos/options.h"
#include "tests/chaos/outages.h"
#include "tests/chaos/probe.h"
#include "tests/chaos/streamers.h"
#include "tests/integration/process.h"

namespace fila::chaos {
namespace {

// Each fault lasts longer than its acceptable outage, by a random time in this range.
constexpr absl::Duration kLongerMin = absl::Seconds(1);
constexpr absl::Duration kLongerMax = absl::Seconds(4);
constexpr absl::Duration kBetweenFaults = absl::Milliseconds(500);
// The cluster must recover within this time after the repair.
constexpr absl::Duration kRecoveryMax = absl::Seconds(60);
// Docker waits this long before it kills a container.
constexpr absl::Duration kStopMax = absl::Seconds(10);
constexpr double kCombinedShare = 0.15;

LinkKind ChooseLinks() {
  if (options().links.has_value()) return *options().links;
  return NamespaceLinks::Available() ? LinkKind::kNamespaces : LinkKind::kProxies;
}

// The faults injected together: usually one, sometimes two.
struct Damage {
  std::vector<const Fault*> faults;
  absl::Duration span;
};

class ChaosRun {
 public:
  explicit ChaosRun(LinkKind links) : cluster_(options().nodes, links, options().filad) {}

  // Returns false if the cluster does not come up.
  bool Begin() {
    if (!WaitUntilHealthy()) return false;
    clients_ = std::make_unique<Clients>(cluster_.nodes(), &ledger_, options().seed);
    streamers_ = std::make_unique<Streamers>(cluster_.nodes(), &ledger_, options().seed);
    probe_ = std::make_unique<Probe>(cluster_.nodes(), &ledger_);
    mix_ = std::make_unique<Mix>(cluster_.nodes(), &ledger_, options().seed);
    return true;
  }

  // Injects faults, repairs them and waits for recovery. Returns false if the run must end.
  bool Break() {
    if (testing::WaitUntil(kBetweenFaults, Interrupted)) return false;
    const int leader = cluster_.nodes().WaitForLeader();
    EXPECT_NE(leader, 0) << "no leader, although nothing is broken";
    if (leader == 0) return false;
    const Victims victims = {.leader = leader, .follower = ChooseFollower(leader)};
    const Damage damage = ChooseDamage();
    Say(absl::StrCat(
        absl::StrJoin(damage.faults, " and ", [](std::string* out, const Fault* fault) { out->append(fault->name); }),
        " for ", absl::FormatDuration(damage.span), ", leader ", victims.leader, ", follower ", victims.follower));
    probe_->silence().Start(Now());
    for (const Fault* fault : damage.faults) {
      if (fault == FindFault(kRestartOfAll)) ledger_.AddRestart(Now());
      fault->inject(cluster_, victims);
    }
    testing::WaitUntil(damage.span, Interrupted);
    if (!Heal()) return false;
    const bool healthy = WaitUntilHealthy();
    const absl::Duration outage = probe_->silence().Longest(Now());
    Say(absl::StrCat("  recovered, outage ", absl::FormatDuration(absl::Trunc(outage, absl::Milliseconds(1)))));
    if (damage.faults.size() == 1) outages_.Add(*damage.faults.front(), outage);
    return healthy;
  }

  // `recovered`: the cluster has survived all faults.
  void End(bool recovered) {
    if (recovered) {
      Say("finishing the mix");
      streamers_->ExpectCalm();
      mix_->Finish();
      EXPECT_TRUE(testing::WaitUntil(kRecoveryMax, [&] { return streamers_->HasKeptALease() || Interrupted(); }))
          << "no task of a stream outlasts its first lease";
    } else {
      mix_->Stop();
    }
    probe_->Stop();
    clients_->Stop();
    streamers_->Stop();
    const bool whole = Heal() && recovered;
    const bool drained = whole && DrainAll(cluster_.nodes(), &ledger_);
    EXPECT_TRUE(drained || !whole) << "the queues do not become empty";
    ledger_.Close(drained ? Drain::kCompleted : Drain::kNotDone);
    if (drained && !mix_->stage().stopping) {
      Say("comparing the nodes, and restarting them");
      Audit(&cluster_, &mix_->stage(), &ledger_);
      Heal();
    }
    const std::string alarms = cluster_.AlarmsInLogs();
    if (!alarms.empty()) ledger_.Report({"no invariant breaks, and no sanitizer reports anything", alarms});
    std::cout << "\n"
              << outages_.Table() << "\n"
              << ledger_.Summary() << streamers_->Summary() << mix_->Summary() << std::endl;
    for (const auto& [promise, times] : ledger_.broken()) ADD_FAILURE() << "broken " << times << " times: " << promise;
  }

 private:
  static void Say(const std::string& text) {
    std::cout << absl::FormatTime("%H:%M:%E3S ", absl::Now(), absl::LocalTimeZone()) << text << std::endl;
  }

  // Returns false if a node has crashed, or the run must end for another reason.
  bool Heal() {
    const std::string complaints = cluster_.Heal();
    if (Interrupted()) return false;
    if (!complaints.empty()) ledger_.Report({"nodes do not crash: " + complaints, "its log has more"});
    return complaints.empty();
  }

  int ChooseFollower(int leader) {
    const int other = static_cast<int>(random_.Below(static_cast<uint64_t>(options().nodes) - 1)) + 1;
    return other < leader ? other : other + 1;
  }

  Damage ChooseDamage() {
    Damage damage;
    if (random_.Chance(kCombinedShare)) {
      damage.faults = {random_.Pick(options().faults), random_.Pick(options().faults)};
    } else {
      damage.faults = {&deck_.Deal(&random_)};
    }
    damage.span = absl::Milliseconds(
        random_.Between(absl::ToInt64Milliseconds(kLongerMin), absl::ToInt64Milliseconds(kLongerMax)));
    const absl::Duration target = damage.faults.front()->target;
    if (target != absl::InfiniteDuration()) damage.span += target;
    return damage;
  }

  // Waits until all nodes are in step and enqueues are confirmed.
  bool WaitUntilHealthy() {
    const absl::Time repaired = Now();
    std::string missing;
    const bool healthy = testing::WaitUntil(kRecoveryMax, [&] {
      missing = cluster_.WhyNotHealthy();
      const bool serves = probe_ == nullptr || probe_->silence().last_heard() > repaired;
      if (missing.empty() && !serves) missing = "no enqueue is confirmed";
      return missing.empty() || Interrupted();
    });
    EXPECT_TRUE(healthy) << "no recovery within " << kRecoveryMax << " after the repair: " << missing;
    return healthy;
  }

  FragileCluster cluster_;
  sim::Random random_{options().seed};
  Deck deck_{options().faults};
  Ledger ledger_;
  Outages outages_{options().faults};
  std::unique_ptr<Clients> clients_;
  std::unique_ptr<Streamers> streamers_;
  std::unique_ptr<Probe> probe_;
  std::unique_ptr<Mix> mix_;
};

TEST(Chaos, TheApiKeepsItsPromisesDuringFaults) {
  const LinkKind links = ChooseLinks();
  std::cout << "seed " << options().seed << ", links cut by "
            << (links == LinkKind::kNamespaces ? "network namespaces" : "proxies") << std::endl;
  ChaosRun run(links);
  ASSERT_TRUE(run.Begin());
  bool recovered = true;
  for (const absl::Time end = Now() + options().duration; recovered && Now() < end;) recovered = run.Break();
  run.End(recovered);
  if (Interrupted()) GTEST_SKIP() << "interrupted: the queues were not drained, so lost tasks would go unnoticed";
}

// Otherwise a supervisor would kill the node after a while, and report a failure.
TEST(Stopping, ANodeStopsEvenIfItsDiskHangs) {
  FragileCluster cluster(3, LinkKind::kProxies, options().filad);
  ASSERT_TRUE(testing::WaitUntil(kRecoveryMax, [&] { return cluster.WhyNotHealthy().empty(); }));
  const int leader = cluster.nodes().WaitForLeader();
  cluster.BreakDisk(leader, DiskFault::kHangs);
  testing::Process& node = cluster.nodes().process(leader);
  node.Signal(SIGTERM);
  EXPECT_EQ(node.Wait(kStopMax), 0);
}

}  // namespace
}  // namespace fila::chaos
