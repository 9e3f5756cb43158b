// An operator gets several disks wrong at once, and then does what the nodes' status says (rules 14, 21 and 23).
// With `--seeds=1 --first_seed=N`, a story prints its trace.
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/cluster/lineage.h"
#include "tests/simulation/seeds.h"
#include "tests/simulation/world/site.h"

namespace fila::sim {
namespace {

constexpr Micros kAWhile = 400 * kMillisecond;
constexpr uint64_t kSeedsForEachOutcome = 60;

void Demand(bool holds, const std::string& what) {
  if (!holds) throw Violation("25", what);
}

bool HasCommitsOf(const Node& node, const Image& image) {
  const LogModel& log = image.disk.durable();
  return node.disk().durable().HashAt(log.commit()) == log.HashAt(log.commit());
}

// No node knows which of its last entries were confirmed, so all batches count.
bool HasBatchesOf(const LogModel& log, const LogModel& other) {
  LogIndex last = other.last_index();
  while (last > other.commit() && other.EntryAt(last).header.kind == EntryKind::kBarrier) --last;
  return log.HashAt(last) == other.HashAt(last);
}

// The one reason to stop and show sides: whichever disk went on, another would lose something.
bool NoDiskCoversAll(const Images& disks) {
  return std::ranges::none_of(disks, [&disks](const auto& one) {
    return std::ranges::all_of(disks, [&one](const auto& other) {
      return HasBatchesOf(one.second.disk.durable(), other.second.disk.durable());
    });
  });
}

// The nodes that, by this disk's claims, have followed its last leader.
std::set<NodeId> AccusedBy(const Image& image) {
  const LogModel& log = image.disk.durable();
  std::set<NodeId> accused;
  for (const DiskClaim& claim : log.metadata().claims) {
    if (claim.accepted == log.accepted()) accused.insert(claim.member.id);
  }
  return accused;
}

bool IsWiped(v1::DataVerdict verdict) {
  return verdict == v1::DATA_VERDICT_WIPED || verdict == v1::DATA_VERDICT_OLDER_COPY;
}

// A cluster that has served for a while. Each story returns how it ended.
class DiskStory {
 public:
  DiskStory(uint64_t seed, PlantedBug bug)
      : site_(seed % 3 == 0 ? 5 : 3, seed, bug, flags().seeds == 1 ? Trace::Mode::kPrint : Trace::Mode::kOff) {
    site_.Restart(site_.nodes());
    site_.AddTasks(2);
    site_.Run(kAWhile);
  }

  // The majority has gone on since the copies were made, or has served without a write.
  std::string MinorityGetsDisksFromStaging() {
    Images staged = RunInStaging(site_.CopyDisks(), size(), random().Next());
    Demand(!staged.empty(), "copies of one moment elect a leader");
    const bool idle = random().Chance(0.5);
    std::vector<Node*> sound = Shuffled();
    if (idle) std::swap(sound.front(), *std::ranges::find(sound, site_.Leader()));
    sound.resize(size() - 1 - random().Below(size() / 2));
    for (const Node* node : sound) staged.erase(node->id());
    if (!idle) site_.AddTasks(2 + random().Below(20));
    if (random().Chance(0.5)) site_.Restart({sound.back()});
    site_.Run(kAWhile);
    const Image production = sound.front()->CopyDisk();
    // Without claims, only the longer log shows that the copies have run.
    const auto accuses = [](const auto& one) { return !AccusedBy(one.second).empty(); };
    if (idle && !std::ranges::all_of(staged, accuses)) return "no witness";
    site_.StartWith(staged);
    for (int turn = 0; turn < 2; ++turn) {
      if ((!idle || turn > 0) && random().Chance(0.5)) site_.Restart(site_.nodes());
      DemandSetAside(staged);
    }
    site_.AddTasks(1);
    FollowAdvice();
    Demand(HasCommitsOf(*site_.Leader(), production), "production has lost nothing");
    return idle ? "idle" : "gone on";
  }

  // Production confirms a task and loses power before its disks say so. To its nodes, this can look exactly as if they
  // were older copies. Then they stop, and the operator gives up the disk from staging.
  std::string PowerFailsBeforeADiskFromStagingComes() {
    Images staged = RunInStaging(site_.CopyDisks(), size(), random().Next());
    Demand(!staged.empty(), "copies of one moment elect a leader");
    const NodeId wrong = random().Pick(site_.nodes())->id();
    if (AccusedBy(staged.at(wrong)).size() < size() - 1) return "no witness";
    site_.AddTasks(1);
    const LogModel confirmed = site_.Leader()->disk().written();
    const auto has_it = [&](const Node* node) { return HasBatchesOf(node->disk().durable(), confirmed); };
    site_.Await("all disks have the task", [&] { return std::ranges::all_of(site_.nodes(), has_it); });
    for (Node* node : site_.nodes()) node->Crash(CrashKind::kPowerLoss);
    Images disks = site_.CopyDisks();
    disks.at(wrong) = staged.at(wrong);
    site_.StartWith(disks);
    site_.Run(kAWhile);
    const bool stopped = site_.Leader() == nullptr;
    FollowAdvice(wrong);
    Demand(has_it(site_.Leader()), "production has lost nothing");
    return stopped ? "stopped" : "went on";
  }

  // Staging ran on a bare majority of the disks, so it has no claim against the other followers.
  std::string OnlySomeVotersAreAccused() {
    const NodeId leader = site_.Leader()->id();
    std::vector<Node*> followers = Shuffled();
    std::erase(followers, site_.Leader());
    Images copies = site_.CopyDisks();
    for (size_t i = 0; i < size() / 2; ++i) copies.erase(followers[i]->id());
    const Images staged = RunInStaging(copies, size(), random().Next());
    Demand(!staged.empty(), "copies of one moment elect a leader");
    const auto& wrong = *staged.find(followers.back()->id());
    if (!AccusedBy(wrong.second).contains(leader)) return "no witness";
    site_.StartWith({wrong});
    DemandSetAside({wrong});
    site_.Restart(random().Chance(0.5) ? site_.nodes() : std::vector{random().Pick(site_.nodes())});
    DemandSetAside({wrong});
    site_.AddTasks(1);
    return FollowAdvice();
  }

  // To the followers, this looks exactly as if they were older copies, which the leader can't know.
  std::string OnlyFollowersHearOfMore() {
    Node* leader = site_.Leader();
    Images copies = site_.CopyDisks();
    copies.erase(leader->id());
    Images staged = RunInStaging(copies, size(), random().Next());
    Demand(!staged.empty(), "copies of one moment elect a leader");
    staged.erase(std::next(staged.begin()), staged.end());
    const auto& [witness, image] = *staged.begin();
    site_.world().network().Cut(witness, leader->id());
    site_.world().network().Cut(leader->id(), witness);
    site_.StartWith(staged);
    site_.Run(kAWhile);
    if (site_.world().node(witness).view().set_aside) return "set aside";
    site_.Restart({leader});
    site_.Run(2 * kAWhile);
    Demand(site_.Leader() == nullptr || HasCommitsOf(*site_.Leader(), image), "no leader lacks what a heard voter has");
    return "heard";
  }

  std::string SeveralGoBackAndAllStartTogether() {
    const Images disks = OlderDisks();
    site_.StartWith(disks);
    std::string outcome = FollowAdvice();
    if (outcome == "gave up a side") {
      Demand(NoDiskCoversAll(disks), "one history stays one");
      return outcome;
    }
    for (const auto& [id, image] : disks)
      Demand(HasCommitsOf(*site_.Leader(), image), "no disk had more than the cluster has");
    return outcome;
  }

  std::string SeveralGoBackAndStartInTurn() {
    const Images disks = OlderDisks();
    for (const Node* node : Shuffled()) {
      site_.StartWith({*disks.find(node->id())});
      site_.Run(random().Between(0, kAWhile));
      if (site_.Leader() != nullptr) site_.Leader()->EnqueueAlone();
    }
    site_.Run(kAWhile);
    for (const Node* node : site_.nodes())
      Demand(HasCommitsOf(*node, disks.at(node->id())), "each disk keeps what it had");
    return FollowAdvice();
  }

  // The removed machines serve another cluster for a while, and then come back from images.
  std::string ShrinksAndGrowsAgain() {
    Images images = SnapshotsInTurn();
    std::vector<Node*> others = Shuffled();
    Node* last = others.back();
    others.pop_back();
    storage::v1::ChangeMember change;
    change.set_remove(true);
    for (const Node* node : others) ChangeVoters(*last, *node, change);
    site_.Run(kAWhile);
    Site other_cluster(size(), random().Next());
    other_cluster.Restart(other_cluster.nodes());
    other_cluster.AddTasks(1);
    Images strangers = other_cluster.CopyDisks();
    strangers.erase(last->id());
    site_.StartWith(strangers);
    if (random().Chance(0.5)) site_.Restart({last});
    site_.Run(kAWhile);
    Demand(last->view().serving, "a sole voter serves beside machines that it has removed");
    for (Node* node : others) node->Crash(CrashKind::kKill);
    if (random().Chance(0.7)) {
      last->SetPeers({last->id()});  // so it forgets what the others have claimed
      site_.Restart({last});
      site_.Run(kAWhile);
      last->SetPeersToAll();
      site_.Restart({last});
    }
    change.set_remove(false);
    for (const Node* node : others) {
      site_.StartWith({*images.find(node->id())});
      ChangeVoters(*last, *node, change);
      site_.Run(random().Between(0, kAWhile));
    }
    std::string outcome = FollowAdvice();
    Demand(outcome == "started", "an admitted image keeps its vote");
    return outcome;
  }

 private:
  size_t size() const { return site_.nodes().size(); }
  Random& random() { return site_.world().random(); }

  std::vector<Node*> Shuffled() {
    std::vector<Node*> nodes = site_.nodes();
    for (size_t i = 1; i < nodes.size(); ++i) std::swap(nodes[i], nodes[random().Below(i + 1)]);
    return nodes;
  }

  void DemandSetAside(const Images& staged) {
    site_.Run(kAWhile);
    for (const Node* node : site_.nodes())
      Demand(staged.contains(node->id()) || node->view().member, "a sound voter keeps its vote");
    for (const auto& [id, image] : staged) {
      const Node& node = site_.world().node(id);
      Demand(node.view().set_aside && HasCommitsOf(node, image), "a disk from staging is set aside, with its data");
    }
  }

  Images SnapshotsInTurn() {
    Images images;
    for (const Node* node : Shuffled()) {
      images.emplace(node->id(), node->CopyDisk());
      if (random().Chance(0.3)) site_.Restart({random().Pick(site_.nodes())});
      site_.AddTasks(random().Below(4));
      site_.Run(random().Between(0, kAWhile / 2));
    }
    return images;
  }

  // Cuts the power, perhaps during a write. Most disks are then snapshots; the others are as they were, or empty.
  Images OlderDisks() {
    Images disks = SnapshotsInTurn();
    site_.AddTasks(1);
    site_.Leader()->EnqueueAlone();
    site_.Run(random().Between(0, 2 * kMillisecond));
    const Node* kept = random().Pick(site_.nodes());
    for (Node* node : site_.nodes()) {
      node->Crash(CrashKind::kPowerLoss);
      if (random().Chance(0.7)) continue;
      if (node != kept && random().Chance(0.4)) node->Wipe();
      disks.at(node->id()) = node->CopyDisk();
    }
    return disks;
  }

  void ChangeVoters(Node& asked, const Node& node, storage::v1::ChangeMember change) {
    change.set_node_id(ToInt(node.id()));
    site_.Await("the voters change", [&] {
      if (asked.running()) asked.ChangeMember(change, [](const CallOutcome&) {});
      site_.Run(kAWhile / 10);
      return asked.running() && asked.view().voters.HasId(node.id()) != change.remove();
    });
  }

  bool IsHealthy() const {
    const Node* leader = site_.Leader();
    return leader != nullptr && std::ranges::all_of(site_.nodes(), [leader](const Node* node) {
             return node->view().member && node->applied() == leader->applied();
           });
  }

  // Returns the most that it had to do. Of two sides, it keeps the one that serves, or else any but that of `wrong`.
  std::string FollowAdvice(NodeId wrong = kNoNode) {
    std::set<std::string> done;
    for (int looks = 0;; ++looks) {
      Demand(looks < 20, "the advice leads to a healthy cluster");
      site_.Run(kAWhile);
      if (IsHealthy()) break;
      Node* asked = site_.Leader();
      while (asked == nullptr || (asked != site_.Leader() && asked->id() == wrong))
        asked = random().Pick(site_.nodes());
      FollowStatusOf(*asked, done);
    }
    for (const auto& [id, image] : before_recovery_) {
      Demand(HasBatchesOf(site_.Leader()->disk().durable(), image.disk.durable()), "a recovery drops no batch");
    }
    site_.Run(kAWhile / 8);  // after a copy of the task state, the mark comes with the leader's next heartbeat
    for (const Node* node : site_.nodes()) {
      const std::optional<Lineage> lineage = DecodeLineage(node->status().lineage());
      Demand(lineage && lineage->reigns.back().mark != 0, "each node can tell its epoch from one in staging");
    }
    site_.AddTasks(1);
    for (const char* step : {"gave up a side", "recovered", "admitted"}) {
      if (done.contains(step)) return step;
    }
    return "started";
  }

  void FollowStatusOf(Node& asked, std::set<std::string>& done) {
    const v1::GetClusterStatusResponse status = asked.status();
    if (status.recovery_source_id() != 0) {
      before_recovery_ = site_.CopyDisks();
      storage::v1::ReplaceMember wish;
      wish.set_node_id(status.node_id());
      wish.set_recover(true);
      asked.ChangeMember(wish, [](const CallOutcome&) {});
      done.insert("recovered");
      site_.Run(random().Between(0, 8 * kMillisecond));
      if (random().Chance(0.5)) site_.Restart({&site_.world().node(NodeId{status.recovery_source_id()})});
      return;
    }
    for (const v1::Member& member : status.members()) {
      Node& node = site_.world().node(NodeId{member.node_id()});
      if (member.other_history()) {
        node.Crash(CrashKind::kKill);
        node.Wipe();
        node.Start();
        done.insert("gave up a side");
      } else if (status.leader_id() != 0 && IsWiped(member.data_verdict())) {
        asked.ReplaceMember(node.id());
        done.insert("admitted");
      }
    }
  }

  Site site_;
  Images before_recovery_;
};

using DiskPlot = std::string (DiskStory::*)();

// Each story gets a fifth of the seeds of the mix.
void ExpectOutcomes(DiskPlot story, const std::set<std::string>& wanted) {
  const uint64_t seeds = flags().seeds == 1 ? 1 : std::max(kSeedsForEachOutcome, flags().seeds / 5);
  std::set<std::string> seen;
  for (uint64_t seed = flags().first_seed; seed < flags().first_seed + seeds; ++seed) {
    try {
      seen.insert((DiskStory(seed, PlantedBug::kNone).*story)());
    } catch (const Violation& violation) {
      ADD_FAILURE() << "seed " << seed << ": " << violation.what();
    }
  }
  for (const std::string& outcome : wanted) EXPECT_TRUE(seeds == 1 || seen.contains(outcome)) << "never: " << outcome;
}

bool Catches(DiskPlot story, PlantedBug bug, const std::string& demand) {
  for (uint64_t seed = 1; seed <= 10 * kSeedsForEachOutcome; ++seed) {
    try {
      (DiskStory(seed, bug).*story)();
    } catch (const Violation& violation) {
      if (std::string(violation.what()).find(demand) != std::string::npos) return true;
    }
  }
  return false;
}

TEST(DisagreeingDisks, AMajorityThatServesGoesOn) {
  ExpectOutcomes(&DiskStory::MinorityGetsDisksFromStaging, {"idle", "gone on"});
}

// In these, the only commit index that sets a follower apart from staging comes with its last entry.
TEST(DisagreeingDisks, AFollowerKeepsTheCommitIndexOfItsLastPrepare) {
  for (const uint64_t seed : {726, 2383, 4547}) {
    EXPECT_EQ(DiskStory(seed, PlantedBug::kNone).MinorityGetsDisksFromStaging(), "gone on");
  }
}

TEST(DisagreeingDisks, NodesThatCannotKnowWhoIsRightStopAndLoseNothing) {
  ExpectOutcomes(&DiskStory::PowerFailsBeforeADiskFromStagingComes, {"stopped"});
}

TEST(DisagreeingDisks, AnIdleLeaderShowsItsRivalToAllVoters) {
  ExpectOutcomes(&DiskStory::OnlySomeVotersAreAccused, {"gave up a side"});
}

TEST(DisagreeingDisks, AnOlderCopyElectsNobodyAgainstAVoterThatItHears) {
  ExpectOutcomes(&DiskStory::OnlyFollowersHearOfMore, {"heard"});
}

TEST(DisagreeingDisks, OneHistoryComesBackWhole) {
  ExpectOutcomes(&DiskStory::SeveralGoBackAndAllStartTogether, {"started", "admitted", "recovered"});
}

TEST(DisagreeingDisks, TwoHistoriesAreKeptUntilTheOperatorChooses) {
  ExpectOutcomes(&DiskStory::SeveralGoBackAndStartInTurn, {"gave up a side", "recovered"});
}

TEST(DisagreeingDisks, RemovedMachinesCanBeReusedAndComeBackFromImages) {
  ExpectOutcomes(&DiskStory::ShrinksAndGrowsAgain, {"started"});
}

// Only a follower remembers the image, and its heartbeat comes after the leader's.
TEST(DisagreeingDisks, AnImageIsAddedOnlyAfterAllVotersHaveCheckedIt) {
  EXPECT_EQ(DiskStory(627, PlantedBug::kNone).ShrinksAndGrowsAgain(), "started");
}

TEST(DisagreeingDisks, CatchPlantedBugs) {
  EXPECT_TRUE(Catches(&DiskStory::MinorityGetsDisksFromStaging, PlantedBug::kLineageIgnored, "keeps its vote"));
  EXPECT_TRUE(Catches(&DiskStory::MinorityGetsDisksFromStaging, PlantedBug::kOneWitnessSuffices, "keeps its vote"));
  EXPECT_TRUE(Catches(&DiskStory::ShrinksAndGrowsAgain, PlantedBug::kOneWitnessSuffices, "keeps its vote"));
  EXPECT_TRUE(Catches(&DiskStory::OnlyFollowersHearOfMore, PlantedBug::kNoWitnessSuffices, "no leader lacks"));
  EXPECT_TRUE(Catches(&DiskStory::SeveralGoBackAndAllStartTogether, PlantedBug::kNomineeIgnoresCommits, "stays one"));
}

}  // namespace
}  // namespace fila::sim
