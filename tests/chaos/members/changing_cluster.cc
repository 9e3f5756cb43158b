#include "tests/chaos/members/changing_cluster.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <stdexcept>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "client/cpp/base/failure.h"
#include "tests/chaos/options.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

// `obstacle` returns what is still missing, or nothing.
void AwaitNo(const std::function<std::string()>& obstacle) {
  std::string missing;
  testing::WaitUntil(testing::kPatience, [&] { return Interrupted() || (missing = obstacle()).empty(); });
  Require(!Interrupted(), "the test is not interrupted");
  Require(missing.empty(), missing);
}

// Repeats a call while the nodes are not ready for it. Any other failure ends the test.
void RepeatUntilReady(const std::string& what, const std::function<absl::Status()>& call) {
  AwaitNo([&]() -> std::string {
    const absl::Status status = call();
    if (status.ok()) return "";
    std::string missing = StrCat("'", what, "' succeeds, but: ", status.ToString());
    Require(IsNotReady(status), missing);
    return missing;
  });
}

}  // namespace

Ids Change::ApplyTo(Ids voters) const {
  voters.erase(node);
  if (verb == Verb::kAdd) voters.insert(node);
  return voters;
}

std::string Change::Text() const { return StrCat(verb == Verb::kAdd ? "add" : "remove", " node ", node); }

bool IsNotReady(const absl::Status& status) {
  const std::string reason = client::ReasonOf(status);
  return reason == "NODE_NOT_READY" || reason == "NODE_NOT_REACHABLE" || reason == "NODE_NOT_LISTED" ||
         reason == "MAJORITY_AT_RISK";
}

void Say(const std::string& text) {
  std::cout << absl::FormatTime("%H:%M:%E3S ", absl::Now(), absl::LocalTimeZone()) << text << std::endl;
}

void Require(bool condition, const std::string& what) {
  if (!condition) throw std::runtime_error("expected that " + what);
}

void Await(const std::string& what, const std::function<bool()>& condition) {
  AwaitNo([&] { return condition() ? "" : what; });
}

ChangingCluster::ChangingCluster()
    : machines_(kMachines, LinkKind::kProxies, options().filad, Started::kNone),
      client_({.servers = absl::StrSplit(nodes().addresses(), ',')}) {}

void ChangingCluster::Begin(const Ids& founders, std::vector<std::string> flags) {
  Say(StrCat("seed ", options().seed));
  flags.insert(flags.end(), {"--min_free_disk=64MiB", "--max_attempts=1000"});
  nodes().set_flags(std::move(flags));
  voters_ = founders;
  for (const int id : founders) {
    nodes().set_peers(id, founders);
    Start(id);
  }
  Require(nodes().WaitForLeader() != 0, "the cluster forms");
  load_ = std::make_unique<Load>(nodes(), [this](int id) { return running_.at(static_cast<size_t>(id)).load(); });
  Settle();
}

void ChangingCluster::End() {
  Settle();
  // Before the drain, so that there are tasks to compare.
  const auto verified = client_.VerifyReplicas({});
  Require(verified.ok(), "the nodes can be compared, but: " + verified.status().ToString());
  Ids same;
  for (const v1::ReplicaState& replica : verified->replicas()) {
    if (replica.condition() == v1::REPLICA_CONDITION_SAME) same.insert(static_cast<int>(replica.node_id()));
  }
  EXPECT_EQ(same, voters_) << verified->DebugString();
  load_->Check();
  for (const int id : running()) RequireAlive(id);
  EXPECT_EQ(machines_.AlarmsInLogs(), "");
  for (auto& [kind, pauses] : pauses_) {
    std::ranges::sort(pauses);
    Say(StrCat("pause when ", kind, ": median ", absl::ToInt64Milliseconds(pauses[pauses.size() / 2]), " ms, longest ",
               absl::ToInt64Milliseconds(pauses.back()), " ms of ", pauses.size()));
  }
}

Ids ChangingCluster::running() const {
  Ids ids;
  for (size_t id = 1; id < running_.size(); ++id) {
    if (running_[id]) ids.insert(static_cast<int>(id));
  }
  return ids;
}

void ChangingCluster::List(int id, const Ids& peers) {
  Say(StrCat("node ", id, " lists ", absl::StrJoin(peers, ",")));
  const char* kind = voters_ == Ids{id} ? "the only voter restarts" : "a node starts or restarts";
  load_->silence().Start(Now());
  if (running().contains(id)) Stop(id);
  nodes().set_peers(id, peers);
  Start(id);
  Settle();
  pauses_[kind].push_back(load_->silence().Longest(Now()));
}

void ChangingCluster::Start(int id) {
  nodes().Start(id);
  NoteUp(id);
}

void ChangingCluster::RequireAlive(int id) {
  Require(!nodes().process(id).Wait(absl::ZeroDuration()).has_value(), StrCat("node ", id, " does not end by itself"));
}

void ChangingCluster::NoteDown(int id) {
  RequireAlive(id);
  running_.at(static_cast<size_t>(id)) = false;
  const Ids up = running();
  if (std::ranges::find_first_of(voters_, up) == voters_.end()) load_->ledger().AddRestart(Now());
}

void ChangingCluster::Kill(int id) {
  NoteDown(id);
  nodes().Kill(id);
  Say(StrCat("  killed node ", id));
}

void ChangingCluster::Stop(int id) {
  NoteDown(id);
  Require(nodes().Terminate(id) == 0, StrCat("node ", id, " stops with exit code 0"));
}

void ChangingCluster::Discard(int id) {
  Say(StrCat("discard node ", id));
  if (running().contains(id)) Stop(id);
  std::filesystem::remove_all(nodes().data_dir(id));
}

void ChangingCluster::MakeLeader(int id) {
  v1::TransferLeadershipRequest request;
  request.set_node_id(static_cast<uint32_t>(id));
  RepeatUntilReady(StrCat("transfer to node ", id), [&] { return client_.TransferLeadership(request).status(); });
  Settle();
}

absl::Status ChangingCluster::Ask(Change change) {
  if (change.verb == Change::Verb::kAdd) {
    v1::AddMemberRequest request;
    request.set_node_id(static_cast<uint32_t>(change.node));
    return client_.AddMember(request).status();
  }
  v1::RemoveMemberRequest request;
  request.set_node_id(static_cast<uint32_t>(change.node));
  return client_.RemoveMember(request).status();
}

void ChangingCluster::Insist(Change change) {
  RepeatUntilReady(change.Text(), [&] { return Ask(change); });
  NoteConfirmed(change);
}

void ChangingCluster::Make(Change change) {
  Say(change.Text());
  const char* removal = nodes().WaitForLeader() == change.node ? "the leader is removed" : "a follower is removed";
  load_->silence().Start(Now());
  Insist(change);
  Settle();
  pauses_[change.verb == Change::Verb::kAdd ? "a node is added" : removal].push_back(load_->silence().Longest(Now()));
}

v1::GetClusterStatusResponse ChangingCluster::StatusAt(int id) {
  RequireAlive(id);
  v1::GetClusterStatusResponse status;
  nodes().api(id).Status(&status);
  return status;
}

std::string ChangingCluster::WhyNotSettled(uint64_t committed) {
  const Ids up = running();
  Ids leaders;
  for (const int id : up) {
    const v1::GetClusterStatusResponse status = StatusAt(id);
    const auto lacks = [&](const char* what) {
      return StrCat("node ", id, " ", what, ": ", status.ShortDebugString());
    };
    Ids voters;
    for (const v1::Member& member : status.members()) {
      const int voter = static_cast<int>(member.node_id());
      voters.insert(voter);
      if (member.reachable() != up.contains(voter)) return lacks("reaches exactly the voters that run");
      if (member.reachable() && member.relay_id() != 0) return lacks("has direct links");
      if (member.reachable() && !member.condition().empty()) return lacks("finds nothing wrong with a voter");
    }
    const int leader = static_cast<int>(status.leader_id());
    if (voters != voters_) return lacks("knows the voters");
    if (!voters.contains(leader) || !up.contains(leader)) return lacks("follows a running voter");
    if (status.commit_index() < committed) return lacks("catches up");
    leaders.insert(leader);
  }
  return leaders.size() == 1 ? "" : "all nodes follow one leader";
}

void ChangingCluster::Settle() {
  uint64_t committed = 0;
  for (const int id : running()) committed = std::max(committed, StatusAt(id).commit_index());
  AwaitNo([&] { return WhyNotSettled(committed); });
  AwaitService();
}

void ChangingCluster::AwaitService() { Require(load_->IsServed(), "clients are served"); }

}  // namespace fila::chaos
