// `fila cluster add-member` and `fila cluster remove-member`. The leader changes one voter per call, and never waits.
// These commands check all steps before they take the first, and do the waiting. They keep no state, so they can be
// interrupted and repeated.
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <optional>
#include <ostream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/cluster/nodes.h"
#include "client/cli/cluster/removal_plan.h"
#include "client/failure.h"
#include "client/loop.h"
#include "common/ids.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct MembersSettings {
  std::vector<uint32_t> nodes;
  absl::Duration wait = kUnset;
};

constexpr absl::Duration kBriefWait = absl::Seconds(10);
constexpr absl::Duration kLongWait = absl::Hours(1);
constexpr absl::Duration kAttemptPauseMin = absl::Milliseconds(50);
constexpr absl::Duration kAttemptPauseMax = absl::Seconds(1);
constexpr absl::Duration kSideQuestionTimeout = absl::Seconds(2);

// How an attempt ended, and how long it is worth repeating.
struct Obstacle {
  absl::Status status = {};  // OK: there is none
  enum class Wait { kNo, kBriefly, kLong } wait = Wait::kNo;
};

// For the status of AddMember or RemoveMember. Most refusals can pass, because nodes have often just been restarted.
Obstacle ObstacleOf(const absl::Status& status) {
  const std::string reason = client::ReasonOf(status);
  const bool refused = absl::IsFailedPrecondition(status) && reason != "NODE_WIPED" && reason != "LAST_VOTER";
  return {.status = status, .wait = refused ? Obstacle::Wait::kBriefly : Obstacle::Wait::kNo};
}

// One run of either command: waits, and reports how far it came.
class MemberChange {
 public:
  MemberChange(std::string name, const Common& common, absl::Duration wait, Console& console)
      : name_(std::move(name)), common_(common), wait_(wait), console_(console), client_(OptionsOf(common)) {
    IgnoreSigpipe();  // a closed stdout must not end the command between two steps
    signals_.OnStop([this] {
      console_.err << absl::StrCat("fila: ", name_, ": stopped; ",
                                   begun_ ? "repeat the command to finish it\n" : "nothing was changed\n");
      _exit(kExitStopped);
    });
  }

  client::Client& client() { return client_; }

  // Repeats `attempt` until it meets no obstacle, or waiting is no longer worth it.
  absl::Status Await(const std::function<Obstacle()>& attempt) {
    const bool chosen = wait_ != kUnset;
    client::SteadyTime end = client::Later(started_, chosen ? wait_ : kLongWait);
    // To end a little late is better than to end halfway.
    if (!voters_.empty()) end = std::max(end, client::Later(std::chrono::steady_clock::now(), kBriefWait));
    client::SteadyTime hopeful_at = std::chrono::steady_clock::now();
    for (absl::Duration pause = kAttemptPauseMin;; pause = std::min(2 * pause, kAttemptPauseMax)) {
      const Obstacle obstacle = attempt();
      const client::SteadyTime now = std::chrono::steady_clock::now();
      if (chosen || obstacle.wait == Obstacle::Wait::kLong) hopeful_at = now;
      const bool time_is_up = now >= std::min(end, client::Later(hopeful_at, kBriefWait));
      if (obstacle.wait == Obstacle::Wait::kNo || time_is_up) return obstacle.status;
      // The rest of a refusal tells people to retry, which this loop does for them.
      const std::string why(*absl::StrSplit(obstacle.status.message(), "; nothing was done").begin());
      if (said_.insert(why).second) common_.on_wait(why);
      absl::SleepFor(pause);
    }
  }

  // From now on, the voters may change.
  void Begin() { begun_ = true; }

  template <typename Response>
  void ReportStep(uint32_t node, const Response& response, const char* result) {
    voters_.assign(response.voters().begin(), response.voters().end());
    nlohmann::ordered_json json = {{"node_id", node}};
    json.update(ToJson(response));
    console_.out << (common_.format == Format::kJson ? Print(json) : absl::StrCat("node ", node, " ", result))
                 << std::endl;
  }

  // These two return the exit code.
  int Finish(const std::string& next_steps) {
    if (common_.format == Format::kPeople) {
      console_.out << "voters: " << absl::StrJoin(voters_, ", ") << "\n" << next_steps << std::flush;
    }
    WarnIfEven();
    return kExitDone;
  }

  int GiveUp(const absl::Status& why) {
    const int code = FailNamed(console_, name_, begun_ ? why : client::WithOutcome(why, /*maybe_done=*/false));
    const bool halfway = !voters_.empty() || code == kExitUnknown;
    console_.err << (halfway ? "fila: not finished; you can repeat the command\n" : "fila: nothing was changed\n");
    WarnIfEven();
    return code;
  }

 private:
  void WarnIfEven() {
    const size_t count = voters_.size();
    if (count == 0 || count % 2 == 1) return;
    console_.err << "fila: warning: the number of voters is even: "
                 << (count == 2 ? "if either of the 2 fails, the cluster stops"
                                : absl::StrCat(count, " voters are no safer than ", count - 1))
                 << ". Add or remove one" << std::endl;
  }

  const std::string name_;
  const Common& common_;
  const absl::Duration wait_;
  Console& console_;
  const client::SteadyTime started_ = std::chrono::steady_clock::now();
  std::atomic<bool> begun_ = false;
  std::set<std::string> said_;
  std::vector<uint32_t> voters_;  // after the last step
  StopSignals signals_;           // before the client starts its threads
  client::Client client_;
};

absl::StatusOr<v1::GetClusterStatusResponse> StatusAt(const Common& common, const std::string& address) {
  const absl::Duration timeout = std::min(common.timeout, kSideQuestionTimeout);
  return client::Client({.servers = {address}, .timeout = timeout, .security = common.security}).GetClusterStatus();
}

// What node `id` says itself, if its advertised address works from here.
std::optional<v1::GetClusterStatusResponse> OwnViewOf(const Common& common, const v1::GetClusterStatusResponse& cluster,
                                                      uint32_t id) {
  if (id == cluster.node_id()) return cluster;
  const std::string& address = NodeIn(cluster, id).address();
  if (common.via != client::Via::kLeader || !client::CheckAddress(address).ok()) return std::nullopt;
  auto own = StatusAt(common, address);
  if (!own.ok() || own->cluster_id() != cluster.cluster_id() || own->node_id() != id) return std::nullopt;
  return *std::move(own);
}

// The leader's view, if possible. The first node that answers may be cut off, and may be the very one to remove.
absl::StatusOr<v1::GetClusterStatusResponse> BestView(const Common& common, client::Client& client) {
  auto view = client.GetClusterStatus();
  if (!view.ok()) return view;
  for (const std::string& server : common.servers) {
    if (view->leader_id() != 0) break;
    if (auto other = StatusAt(common, server); other.ok() && other->leader_id() != 0) view = std::move(other);
  }
  return OwnViewOf(common, *view, view->leader_id()).value_or(*view);
}

Obstacle ObstacleToAdding(const absl::Status& status) {
  if (client::ReasonOf(status) == "NODE_NOT_READY") return {.status = status, .wait = Obstacle::Wait::kLong};
  return ObstacleOf(status);
}

// The leader only checks a newcomer's links to the present voters, so it would find this mistake halfway.
Obstacle CheckLinksBetweenNewcomers(const Common& common, client::Client& client, const std::vector<uint32_t>& ids) {
  if (ids.size() < 2) return {};
  const auto cluster = BestView(common, client);
  if (!cluster.ok()) return {.status = cluster.status(), .wait = Obstacle::Wait::kBriefly};
  for (const uint32_t id : ids) {
    const auto own = OwnViewOf(common, *cluster, id);
    if (!own.has_value()) continue;
    for (const uint32_t other : ids) {
      const v1::Member& link = NodeIn(*own, other);
      if (link.reachable() && link.relay_id() == 0) continue;
      return ObstacleOf(absl::FailedPreconditionError(
          absl::StrCat("Node ", id, " has no direct link to node ", other,
                       ". Check that they have each other in `peers`, with the right addresses.")));
    }
  }
  return {};
}

// Returns the obstacle that is least worth waiting for, so that a node that catches up does not hide a mistake.
Obstacle CheckAdditions(const Common& common, client::Client& client, const std::vector<uint32_t>& nodes) {
  Obstacle worst;
  std::vector<uint32_t> newcomers;
  for (const uint32_t node : nodes) {
    v1::AddMemberRequest request;
    request.set_node_id(node);
    request.set_validate_only(true);
    const auto checked = client.AddMember(std::move(request));
    if (checked.ok()) {
      if (!checked->already_member()) newcomers.push_back(node);
      continue;
    }
    Obstacle obstacle = ObstacleToAdding(checked.status());
    if (obstacle.wait == Obstacle::Wait::kNo) return obstacle;
    if (worst.status.ok() || obstacle.wait < worst.wait) worst = std::move(obstacle);
  }
  return worst.status.ok() ? CheckLinksBetweenNewcomers(common, client, newcomers) : worst;
}

int RunAddMember(const Common& common, const MembersSettings& settings, Console& console) {
  MemberChange change("cluster add-member", common, settings.wait, console);
  const absl::Status possible = change.Await([&] { return CheckAdditions(common, change.client(), settings.nodes); });
  if (!possible.ok()) return change.GiveUp(possible);
  change.Begin();
  for (const uint32_t node : settings.nodes) {
    v1::AddMemberRequest request;
    request.set_node_id(node);
    absl::StatusOr<v1::AddMemberResponse> added;
    const absl::Status status = change.Await([&] {
      added = change.client().AddMember(request);
      return ObstacleToAdding(added.status());
    });
    if (!status.ok()) return change.GiveUp(status);
    change.ReportStep(node, *added, added->already_member() ? "is already a voter" : "is now a voter");
  }
  return change.Finish("");
}

std::string StepsAfterRemoving(const v1::GetClusterStatusResponse& before, std::vector<uint32_t> nodes) {
  std::erase_if(nodes, [&before](uint32_t id) { return NodeIn(before, id).node_id() != id; });
  if (nodes.empty()) return "";
  const bool one = nodes.size() == 1;
  return absl::StrCat("Next, take ", NameNodes(nodes), " out of your clients' addresses, ",
                      one ? "stop it, and delete its data.\nDrop it" : "stop them, and delete their data.\nDrop them",
                      " from the `peers` of the other nodes; that can wait until their next restart.\n");
}

int RunRemoveMember(const Common& common, const MembersSettings& settings, Console& console) {
  MemberChange change("cluster remove-member", common, settings.wait, console);
  absl::StatusOr<v1::GetClusterStatusResponse> before;
  RemovalPlan plan;
  const absl::Status possible = change.Await([&]() -> Obstacle {
    before = BestView(common, change.client());
    if (!before.ok()) return {.status = before.status()};
    plan = PlanRemoval(*before, settings.nodes);
    if (plan.problem.empty()) return {};
    return {.status = absl::FailedPreconditionError(plan.problem),
            .wait = plan.hopeless ? Obstacle::Wait::kNo : Obstacle::Wait::kBriefly};
  });
  if (!possible.ok()) return change.GiveUp(possible);
  change.Begin();
  for (const uint32_t node : plan.order) {
    v1::RemoveMemberRequest request;
    request.set_node_id(node);
    absl::StatusOr<v1::RemoveMemberResponse> removed;
    const absl::Status status = change.Await([&] {
      removed = change.client().RemoveMember(request);
      return ObstacleOf(removed.status());
    });
    if (!status.ok()) return change.GiveUp(status);
    // If an answer was lost, the repeated call finds nothing to do.
    const bool voted = !removed->not_member() || std::ranges::count(VoterIds(*before), node) > 0;
    change.ReportStep(node, *removed, voted ? "is no longer a voter" : "was not a voter; nothing to remove");
  }
  return change.Finish(StepsAfterRemoving(*before, settings.nodes));
}

// Appends the new ids of "4" or "4,5" to `to`, or returns the problem.
std::string AddNodeIds(const std::string& text, std::vector<uint32_t>& to) {
  const std::vector<std::string> words = absl::StrSplit(text, absl::ByAnyChar(", "), absl::SkipEmpty());
  if (words.empty()) return Quoted(text) + " has no id";
  for (const std::string& word : words) {
    uint32_t id = 0;
    if (std::string problem = Store(word, NumberIn(word, 1, kNodeIdMax), id); !problem.empty()) {
      return word.find(':') == std::string::npos ? problem : problem + "; addresses belong in the nodes' `peers`";
    }
    if (std::ranges::count(to, id) == 0) to.push_back(id);
  }
  return "";
}

}  // namespace

void DeclareMembers(Command cluster) {
  auto& to = cluster.New<MembersSettings>();
  const auto declare_options = [&to](Command command, const char* wait_help) {
    const auto take = [&to](const std::string& text) { return AddNodeIds(text, to.nodes); };
    command.Value("--node,node", "ids of the nodes, such as 4 5", take).Type("ID").List().Required();
    command.Duration("--wait", to.wait, wait_help, absl::ZeroDuration(), kWeek);
  };
  declare_options(cluster.Add("add-member", "let new nodes vote, once all of them have caught up", to, RunAddMember),
                  "give up after this long [1h for a node that catches up, otherwise 10s]");
  declare_options(cluster.Add("remove-member", "take the vote from nodes, running or gone", to, RunRemoveMember),
                  "give up after this long [10s]");
}

}  // namespace fila::cli
