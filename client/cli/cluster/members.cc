// `fila cluster add-member`, `remove-member` and `replace-member`. The leader changes one voter per call, and never
// waits. These commands check all steps before they take the first, and do the waiting. They keep no state, so they can
// be interrupted and repeated.
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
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
#include "client/cli/cluster/sides.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/base/loop.h"
#include "common/cluster/ids.h"
#include "common/cluster/peer_list.h"
#include "common/text/host_port.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct MembersSettings {
  std::vector<uint32_t> nodes;
  std::map<uint32_t, std::string> addresses;  // of those that must be introduced
  absl::Duration wait = kUnset;
};

struct ReplaceSettings {
  uint32_t node = 0;
  std::string address;  // empty: as before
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
  static const auto& lasting =
      *new std::set<std::string>{"NODE_WIPED", "LAST_VOTER", "MEMBERS_CHANGED", "NODE_REFUSED", "TOO_MANY_NODES"};
  const bool refused = absl::IsFailedPrecondition(status) && !lasting.contains(reason);
  return {.status = status, .wait = refused ? Obstacle::Wait::kBriefly : Obstacle::Wait::kNo};
}

// One run of a command: waits, and reports how far it came.
class MemberChange {
 public:
  MemberChange(std::string name, const Common& common, absl::Duration wait, Console& console)
      : name_(std::move(name)), common_(common), wait_(wait), console_(console), client_(OptionsOf(common)) {
    IgnoreSigpipe();  // a closed stdout must not end the command between two steps
    signals_.OnStop([this] {
      console_.err << absl::StrCat(
          "fila: ", name_, ": stopped; ",
          begun_ || introduced_ ? "repeat the command to finish it\n" : "nothing was changed\n");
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

  absl::Status Introduce(const std::map<uint32_t, std::string>& addresses) {
    for (const auto& [node, address] : addresses) {
      v1::IntroduceNodeRequest request;
      request.set_node_id(node);
      request.set_address(address);
      absl::Status status = Await([&] { return ObstacleOf(client_.IntroduceNode(request).status()); });
      if (!status.ok()) return status;
      introduced_ = true;
    }
    return absl::OkStatus();
  }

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
    const bool halfway = introduced_ || !voters_.empty() || code == kExitUnknown;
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
  std::atomic<bool> introduced_ = false;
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
  if (common.via != client::Via::kLeader || !CheckAdvertised(common, address).ok()) return std::nullopt;
  auto own = StatusAt(common, address);
  if (!own.ok() || own->cluster_id() != cluster.cluster_id() || own->node_id() != id) return std::nullopt;
  return *std::move(own);
}

// The leader's view, if possible.
absl::StatusOr<v1::GetClusterStatusResponse> BestView(const Common& common, client::Client& client) {
  auto view = client.GetClusterStatus();
  if (!view.ok()) return view;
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

// The nodes remember the addresses, but one that loses its disk has only its `peers`.
std::string StepsAfterIntroducing(const MembersSettings& settings) {
  if (settings.addresses.empty()) return "";
  std::vector<std::string> peers;
  for (const auto& [node, address] : settings.addresses) peers.push_back(absl::StrCat(address, ":", node));
  return absl::StrCat("When you next edit the settings, put ", absl::StrJoin(peers, " and "),
                      " into the `peers` of the other nodes. They need no restart.\n");
}

int RunAddMember(const Common& common, const MembersSettings& settings, Console& console) {
  MemberChange change("cluster add-member", common, settings.wait, console);
  if (const absl::Status one = CheckOneSideServes(common); !one.ok()) return change.GiveUp(one);
  if (const absl::Status status = change.Introduce(settings.addresses); !status.ok()) return change.GiveUp(status);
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
  return change.Finish(StepsAfterIntroducing(settings));
}

int RunReplaceMember(const Common& common, const ReplaceSettings& replace, Console& console) {
  MembersSettings settings;
  if (!replace.address.empty()) settings.addresses[replace.node] = replace.address;
  MemberChange change("cluster replace-member", common, replace.wait, console);
  if (const absl::Status one = CheckOneSideServes(common); !one.ok()) return change.GiveUp(one);
  if (const absl::Status status = change.Introduce(settings.addresses); !status.ok()) return change.GiveUp(status);
  change.Begin();
  v1::ReplaceMemberRequest request;
  request.set_node_id(replace.node);
  absl::StatusOr<v1::ReplaceMemberResponse> replaced;
  const absl::Status status = change.Await([&] {
    replaced = change.client().ReplaceMember(request);
    return ObstacleOf(replaced.status());
  });
  if (!status.ok()) return FailNamed(console, "cluster replace-member", status);
  if (common.format == Format::kJson) {
    console.out << Print(ToJson(*replaced)) << std::endl;
    return kExitDone;
  }
  console.out << "node " << replace.node
              << (replaced->already_member()
                      ? " is already a member"
                      : absl::StrCat(" can vote again, from log index ", replaced->index(), " on"))
              << "\n"
              << StepsAfterIntroducing(settings) << std::flush;
  return kExitDone;
}

std::string StepsAfterRemoving(const v1::GetClusterStatusResponse& before, std::vector<uint32_t> nodes) {
  std::erase_if(nodes, [&before](uint32_t id) { return NodeIn(before, id).node_id() != id; });
  if (nodes.empty()) return "";
  const char* them = nodes.size() == 1 ? "it" : "them";
  return absl::StrCat("Next, take ", NameNodes(nodes), " out of your clients' addresses, and stop ", them, ".\nDrop ",
                      them, " from any `peers` of the other nodes; that can wait until their next restart.\n");
}

int RunRemoveMember(const Common& common, const MembersSettings& settings, Console& console) {
  MemberChange change("cluster remove-member", common, settings.wait, console);
  if (const absl::Status one = CheckOneSideServes(common); !one.ok()) return change.GiveUp(one);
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

// Takes "4", "4,5" or, as in `peers`, "10.0.0.4:50051:4". Returns the problem, if there is one.
std::string AddNodes(const std::string& text, MembersSettings& to) {
  const std::vector<std::string> words = absl::StrSplit(text, absl::ByAnyChar(", "), absl::SkipEmpty());
  if (words.empty()) return Quoted(text) + " has no id";
  for (const std::string& word : words) {
    const PeerParts given = SplitPeer(word);
    const std::string number(given.id);
    const std::string address(given.address.value_or(""));
    if (given.address && !ParseHostPort(address).ok()) {
      return Quoted(word) + " is neither an id nor HOST:PORT:ID, such as 10.0.0.4:50051:4";
    }
    uint32_t id = 0;
    if (std::string problem = Store(number, NumberIn(number, 1, kNodeIdMax), id); !problem.empty()) return problem;
    if (std::ranges::count(to.nodes, id) == 0) to.nodes.push_back(id);
    if (!address.empty() && to.addresses.try_emplace(id, address).first->second != address) {
      return absl::StrCat("node ", id, " has two addresses");
    }
  }
  return "";
}

}  // namespace

void DeclareMembers(Command cluster) {
  auto& to = cluster.New<MembersSettings>();
  const auto declare_options = [&to](Command command, const char* nodes_help, const char* wait_help) {
    const auto take = [&to](const std::string& text) { return AddNodes(text, to); };
    command.Value("--node,node", nodes_help, take).Type("ID").List().Required();
    command.Duration("--wait", to.wait, wait_help, absl::ZeroDuration(), kWeek);
  };
  declare_options(cluster.Add("add-member", "let new nodes vote, once all of them have caught up", to, RunAddMember),
                  "the nodes as HOST:PORT:ID, or only their ids if all `peers` have them",
                  "give up after this long [1h for a node that catches up, otherwise 10s]");
  declare_options(cluster.Add("remove-member", "take the vote from nodes, running or gone", to, RunRemoveMember),
                  "ids of the nodes, such as 4 5", "give up after this long [10s]");
  auto& one = cluster.New<ReplaceSettings>();
  const Command replace = cluster.Add("replace-member", "let a node vote again after its disk or machine was replaced",
                                      one, RunReplaceMember);
  replace.Number("--node", one.node, "id of the node", 1, kNodeIdMax).Required();
  const auto problem_of = [](const std::string& text) { return std::string(ParseHostPort(text).status().message()); };
  replace.Text("--address", one.address, "where it runs now, if that has changed", problem_of).Type("HOST:PORT");
  replace.Duration("--wait", one.wait, "give up after this long [10s]", absl::ZeroDuration(), kWeek);
}

}  // namespace fila::cli
