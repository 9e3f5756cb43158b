// `fila cluster can-stop`: asks all nodes, again and again, until one of them can stop.
#include <algorithm>
#include <chrono>
#include <future>
#include <optional>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/cluster/nodes.h"
#include "client/cli/cluster/sides.h"
#include "client/cli/cluster/stop_verdict.h"
#include "client/cpp/base/loop.h"
#include "client/cpp/cluster/node_ranking.h"
#include "client/cpp/cluster/survey.h"
#include "common/cluster/ids.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct CanStopSettings {
  uint32_t node = 0;
  absl::Duration wait = absl::Minutes(1);
};

constexpr absl::Duration kSelfReportTimeout = absl::Seconds(2);
constexpr absl::Duration kCatchUpMax = absl::Seconds(1);
constexpr absl::Duration kBetweenLooks = absl::Milliseconds(200);

std::optional<SelfReport> AskForReport(const Common& common, const std::string& address) {
  const absl::Duration timeout = std::min(common.timeout, kSelfReportTimeout);
  client::Client direct({.servers = {address}, .timeout = timeout, .security = common.security});
  auto status = direct.GetClusterStatus();
  if (!status.ok()) return std::nullopt;
  return SelfReport{.status = *std::move(status),
                    .ready = client::CheckHealth(address, common.security, timeout) == client::Health::kServing};
}

// Asks all `addresses` at once, and leaves only the first one of each member that answers.
std::map<uint32_t, SelfReport> CollectReports(const Common& common, const v1::GetClusterStatusResponse& cluster,
                                              std::vector<std::string>& addresses) {
  std::vector<std::pair<std::string, std::future<std::optional<SelfReport>>>> asked;
  for (const std::string& address : std::exchange(addresses, {})) {
    asked.emplace_back(address, std::async(std::launch::async, AskForReport, std::cref(common), address));
  }
  std::map<uint32_t, SelfReport> reports;
  std::string cluster_id = cluster.cluster_id();
  for (auto& [address, answer] : asked) {
    const std::optional<SelfReport> report = answer.get();
    if (!report.has_value()) continue;
    // A node that is set aside says itself why it does not count.
    if (!report->status.set_aside()) {
      if (cluster_id.empty()) cluster_id = report->status.cluster_id();
      if (report->status.cluster_id() != cluster_id || client::Overrules(cluster, report->status)) continue;
    }
    if (reports.emplace(report->status.node_id(), *report).second) addresses.push_back(address);
  }
  return reports;
}

// The nodes' own addresses come first, because one in --server may belong to a load balancer.
std::vector<std::string> AddressesToAsk(const Common& common, const v1::GetClusterStatusResponse& cluster) {
  std::vector<std::string> addresses;
  for (const v1::Member& member : AllNodes(cluster)) {
    if (member.membership() == v1::MEMBERSHIP_ABSENT) continue;
    const bool usable = common.via == client::Via::kLeader && CheckAdvertised(common, member.address()).ok();
    if (usable) addresses.push_back(member.address());
  }
  for (const std::string& server : common.servers) {
    if (std::count(addresses.begin(), addresses.end(), server) == 0) addresses.push_back(server);
  }
  return addresses;
}

// The node that was asked first may not have heard of a change yet.
std::vector<uint32_t> NewestVoters(const v1::GetClusterStatusResponse& cluster, const StopQuestion& question) {
  const v1::GetClusterStatusResponse* newest = &cluster;
  for (const auto& [id, report] : question.reports) {
    if (report.status.set_aside()) continue;
    const bool newer = report.status.configuration_index() > newest->configuration_index();
    if (newer || newest->cluster_id().empty()) newest = &report.status;
  }
  return VoterIds(*newest);
}

// For one or two voters, where waiting does not help.
std::string AdviceForFewVoters(const StopQuestion& question) {
  if (question.members.size() == 1) return ". It is the only voter, so calls must wait while it is down";
  return absl::StrCat(". Add a third voter, or first run `fila cluster remove-member ", question.node, "`");
}

// Why the first voter without a report could not be asked at its own address; empty if nothing forbade that.
std::string WhyNotAsked(const Common& common, const v1::GetClusterStatusResponse& cluster,
                        const StopQuestion& question) {
  if (common.via != client::Via::kLeader) return "";
  for (const uint32_t id : question.members) {
    const std::string& address = NodeIn(cluster, id).address();
    if (id == question.node || question.reports.contains(id) || address.empty()) continue;
    const absl::Status usable = CheckAdvertised(common, address);
    if (!usable.ok()) return absl::StrCat(". Node ", id, " was not asked: ", usable.message());
  }
  return "";
}

// Whether the addresses can lead to a majority without the node. Each one that gave no report may yet lead to a voter.
bool MayHearMajority(const std::vector<std::string>& addresses, const StopQuestion& question) {
  const auto has_reported = [&](uint32_t id) { return id != question.node && question.reports.contains(id); };
  const auto heard = static_cast<size_t>(std::ranges::count_if(question.members, has_reported));
  return heard + addresses.size() - question.reports.size() >= MajorityOf(question);
}

// A yes takes a second look. That shows whether the nodes have caught up with what was committed at the first. It also
// skips the silent nodes, so that no answer grows old while we wait for those.
StopVerdict LookTwice(const Common& common, const v1::GetClusterStatusResponse& cluster, StopQuestion& question) {
  std::vector<std::string> addresses = AddressesToAsk(common, cluster);
  question.reports = CollectReports(common, cluster, addresses);
  question.members = NewestVoters(cluster, question);
  if (StopVerdict first = JudgeStop(question); !first.can_stop) return first;
  for (const auto& [id, report] : question.reports) {
    if (!report.status.set_aside()) question.index = std::max(question.index, report.status.commit_index());
  }
  const client::SteadyTime give_up_at = client::Later(std::chrono::steady_clock::now(), kCatchUpMax);
  while (true) {
    question.reports = CollectReports(common, cluster, addresses);
    StopVerdict verdict = JudgeStop(question);
    if (verdict.can_stop || std::chrono::steady_clock::now() >= give_up_at) return verdict;
    absl::SleepFor(kBetweenLooks);
  }
}

int PrintVerdict(const Common& common, const StopQuestion& question, const StopVerdict& verdict, Console& console) {
  if (common.format == Format::kJson) {
    console.out << Print({{"node_id", question.node},
                          {"can_stop", verdict.can_stop},
                          {"nodes", question.members.size()},
                          {"remaining", verdict.remaining},
                          {"reason", verdict.reason}})
                << std::endl;
  } else if (verdict.can_stop) {
    console.out << "node " << question.node << " can stop: " << Escape(verdict.reason) << std::endl;
  }
  if (verdict.can_stop) return kExitDone;
  return Fail(console, "cluster can-stop",
              absl::FailedPreconditionError(absl::StrCat("node ", question.node, " must not stop: ", verdict.reason)));
}

int RunCanStop(const Common& common, const CanStopSettings& settings, Console& console) {
  const client::SteadyTime give_up_at = client::Later(std::chrono::steady_clock::now(), settings.wait);
  const auto time_is_up = [give_up_at] { return std::chrono::steady_clock::now() >= give_up_at; };
  for (bool said_why = false;; absl::SleepFor(kBetweenLooks)) {
    const auto cluster = client::Client(OptionsOf(common)).GetClusterStatus();
    if (!cluster.ok()) {
      const bool may_pass = absl::IsUnavailable(cluster.status()) || absl::IsDeadlineExceeded(cluster.status());
      if (!may_pass || time_is_up()) return Fail(console, "cluster can-stop", cluster.status());
      if (!std::exchange(said_why, true)) common.on_wait(std::string(cluster.status().message()));
      continue;
    }
    if (cluster->set_aside()) {
      const std::string why = absl::StrCat("only node ", cluster->node_id(), " answers, and it is set aside");
      return Fail(console, "cluster can-stop", absl::FailedPreconditionError(why + "; ask the other nodes"));
    }
    if (const absl::Status one = CheckOneSideServes(common); !one.ok()) return Fail(console, "cluster can-stop", one);
    StopQuestion question{.node = settings.node};
    if (NodeIn(*cluster, settings.node).node_id() == 0) {
      return FailNamed(console, "cluster can-stop",
                       absl::NotFoundError(absl::StrCat("the cluster has no node ", settings.node)));
    }
    StopVerdict verdict = LookTwice(common, *cluster, question);
    if (verdict.can_stop) return PrintVerdict(common, question, verdict, console);
    const bool few_voters = question.members.size() - 1 < MajorityOf(question);
    const std::string not_asked = WhyNotAsked(common, *cluster, question);
    verdict.reason += client::WarningsAboutPeers(*cluster) + (few_voters ? AdviceForFewVoters(question) : not_asked);
    const bool out_of_reach = !not_asked.empty() && !MayHearMajority(AddressesToAsk(common, *cluster), question);
    if (few_voters || out_of_reach || time_is_up()) return PrintVerdict(common, question, verdict, console);
    if (!std::exchange(said_why, true)) common.on_wait(verdict.reason);
  }
}

}  // namespace

void DeclareCanStop(Command cluster) {
  auto& to = cluster.New<CanStopSettings>();
  const Command can_stop =
      cluster.Add("can-stop", "wait until a node can stop without the cluster losing its majority", to, RunCanStop);
  can_stop.Number("--node", to.node, "id of the node", 1, kNodeIdMax).Required();
  can_stop.Duration("--wait", to.wait, "exit with 1 after this long; 0s checks once", absl::ZeroDuration(),
                    absl::Hours(24));
}

}  // namespace fila::cli
