// `fila health`: for containers and scripts.
#include <map>
#include <ostream>
#include <vector>

#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cpp/cluster/ask_servers.h"
#include "client/cpp/cluster/node_ranking.h"
#include "client/cpp/cluster/patience.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct HealthSettings {
  enum class Ask { kLive, kReady } ask = Ask::kReady;
};

const char* Describe(client::Health health) {
  switch (health) {
    case client::Health::kServing:
      return "ready";
    case client::Health::kNotServing:
      return "live, not ready";
    case client::Health::kUnreachable:
      return "unreachable";
  }
  return "";
}

// By server. A node that serves a cluster of its own beside the real one is not ready.
std::vector<client::Health> HealthOfEach(const Common& common) {
  const absl::Duration timeout = std::min(common.timeout, client::kFirstAnswerMax);
  std::vector<client::Health> healths;
  std::map<size_t, v1::GetClusterStatusResponse> answers;
  for (const std::string& server : common.servers) {
    healths.push_back(client::CheckHealth(server, common.security, timeout));
    if (common.servers.size() == 1 || healths.back() == client::Health::kUnreachable) continue;
    auto answer = client::AskMostCredible({.servers = {server}, .timeout = timeout, .security = common.security});
    if (answer.ok()) answers[healths.size() - 1] = std::move(answer->status);
  }
  for (const auto& [place, answer] : answers) {
    for (const auto& other : answers) {
      if (client::Overrules(other.second, answer)) healths[place] = client::Health::kNotServing;
    }
  }
  return healths;
}

int RunHealth(const Common& common, const HealthSettings& settings, Console& console) {
  client::Health best = client::Health::kUnreachable;
  const std::vector<client::Health> healths = HealthOfEach(common);
  for (size_t place = 0; place < healths.size(); ++place) {
    const std::string& server = common.servers[place];
    const client::Health health = healths[place];
    best = std::min(best, health);
    if (common.format == Format::kJson) {
      const nlohmann::ordered_json json = {{"server", server},
                                           {"live", health != client::Health::kUnreachable},
                                           {"ready", health == client::Health::kServing}};
      console.out << Print(json) << '\n';
    } else {
      console.out << server << ' ' << Describe(health) << '\n';
    }
  }
  console.out.flush();
  const bool healthy = settings.ask == HealthSettings::Ask::kLive ? best != client::Health::kUnreachable
                                                                  : best == client::Health::kServing;
  return healthy ? kExitDone : kExitFailed;
}

}  // namespace

void DeclareHealth(Command fila) {
  auto& to = fila.New<HealthSettings>();
  const Command health =
      fila.Add("health", "exit with 0 if any node of --server is healthy, else with 1", to, RunHealth);
  const Option live = health.Flag("--live", to.ask, HealthSettings::Ask::kLive, "check only that it responds");
  health.Flag("--ready", to.ask, HealthSettings::Ask::kReady, "check that it can serve calls (the default)")
      .Excludes(live);
}

}  // namespace fila::cli
