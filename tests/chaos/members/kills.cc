#include "tests/chaos/members/kills.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <future>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace fila::chaos {
namespace {

constexpr auto kMomentNames = std::to_array({"before", "handover", "proposed", "stored", "confirmed"});

bool MajorityRuns(const ChangingCluster& cluster, const Ids& voters) {
  return 2 * std::ranges::count_if(cluster.running(), [&](int id) { return voters.contains(id); }) > std::ssize(voters);
}

class DisturbedChange {
 public:
  DisturbedChange(ChangingCluster* cluster, Change change, Moment moment)
      : cluster_(*cluster),
        change_(change),
        moment_(moment),
        leader_(moment == Moment::kHandover ? change.node : *Remove(change.node).ApplyTo(cluster->voters()).rbegin()) {}

  void Run(int victim) {
    const Ids before = cluster_.voters();
    Await("the change comes to that moment", [&] { return Reach(); });
    cluster_.Kill(victim);
    HangOnly({});
    if (moment_ == Moment::kBefore) Send();
    const bool serves = MajorityRuns(cluster_, before) && MajorityRuns(cluster_, change_.ApplyTo(before));
    if (serves) cluster_.AwaitService();
    const bool needed = !serves || (change_.verb == Change::Verb::kAdd && change_.node == victim);
    if (needed) cluster_.Start(victim);
    if (call_.valid()) Finish();
    if (!needed) {
      cluster_.Settle();
      cluster_.Start(victim);
    }
    cluster_.Settle();
  }

 private:
  // Returns false if leadership moved or a node fell behind first, as happens on a busy machine. The voters are then as
  // they were.
  bool Reach() {
    cluster_.MakeLeader(leader_);
    if (moment_ == Moment::kConfirmed) cluster_.Insist(change_);
    if (moment_ == Moment::kBefore || moment_ == Moment::kConfirmed || Hold()) return true;
    Say("  missed the moment");
    HangOnly({});
    Finish();
    cluster_.Insist(change_.Reverse());
    return false;
  }

  bool Hold() {
    log_start_ = cluster_.nodes().log(leader_).size();
    Ids others = cluster_.running();
    others.erase(leader_);
    HangOnly(others);
    Send();
    const std::string event =
        moment_ == Moment::kHandover ? "handover_started" : absl::StrCat("_member node=", change_.node, " index=");
    const auto begun = [&] { return absl::StrContains(Log(), event); };
    Await("the leader begins the change", [&] { return begun() || Missed(); });
    if (!begun()) return false;
    if (moment_ == Moment::kHandover) return !Answered();
    Require(!Committed(), "one disk does not commit a change");
    if (moment_ == Moment::kStored) {
      const std::string log = Log();
      const uint64_t index = std::stoull(log.substr(log.find(event) + event.size()));
      cluster_.machines().BreakDisk(leader_, DiskFault::kHangs);  // before the others go on
      HangOnly({leader_});
      for (const int id : others) Await("the CONFIG is stored", [&] { return PreparedBy(id) >= index || Missed(); });
    }
    const bool committed = Committed();
    Require(!committed || !Leads(), "a leader syncs its decision before it commits a change");
    return !Missed();
  }

  void Send() {
    call_ = std::async(std::launch::async, [this] { return cluster_.Ask(change_); });
  }

  // A confirmed change is not repeated, as that would hide its loss.
  void Finish() {
    const absl::Status status = call_.get();
    if (status.ok()) return cluster_.NoteConfirmed(change_);
    Say(absl::StrCat("  refused: ", status.message()));
    Require(IsNotReady(status), "the call does not fail, but: " + status.ToString());
    cluster_.Insist(change_);
  }

  void HangOnly(const Ids& ids) {
    for (int id = 1; id <= ChangingCluster::kMachines; ++id) {
      cluster_.machines().BreakDisk(id, ids.contains(id) ? DiskFault::kHangs : DiskFault::kNone);
    }
  }

  uint64_t PreparedBy(int id) {
    const v1::GetClusterStatusResponse status = cluster_.StatusAt(id);
    for (const auto* nodes : {&status.members(), &status.non_voters()}) {
      for (const v1::Member& node : *nodes) {
        if (node.node_id() == status.node_id()) return node.prepared_index();
      }
    }
    return 0;
  }

  std::string Log() { return cluster_.nodes().log(leader_).substr(log_start_); }
  bool Committed() {
    return cluster_.StatusAt(leader_).members_size() == std::ssize(change_.ApplyTo(cluster_.voters()));
  }
  bool Leads() { return static_cast<int>(cluster_.StatusAt(leader_).leader_id()) == leader_; }
  bool Answered() const { return call_.wait_for(std::chrono::seconds(0)) == std::future_status::ready; }
  bool Missed() { return Answered() || !Leads(); }

  ChangingCluster& cluster_;
  const Change change_;
  const Moment moment_;
  const int leader_;
  size_t log_start_ = 0;
  std::future<absl::Status> call_;
};

}  // namespace

void ChangeWithKill(ChangingCluster* cluster, Change change, int victim, Moment moment) {
  Say(absl::StrCat(change.Text(), ", with a kill at: ", kMomentNames.at(static_cast<size_t>(moment))));
  DisturbedChange(cluster, change, moment).Run(victim);
}

void KillAndRestart(ChangingCluster* cluster, int victim) {
  cluster->Kill(victim);
  if (MajorityRuns(*cluster, cluster->voters())) cluster->AwaitService();
  cluster->Start(victim);
  cluster->Settle();
}

}  // namespace fila::chaos
