// `fila health`: for containers and scripts.
#include <ostream>

#include "client/cli/base/options.h"
#include "client/patience.h"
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

int RunHealth(const Common& common, const HealthSettings& settings, Console& console) {
  client::Health best = client::Health::kUnreachable;
  for (const std::string& server : common.servers) {
    const client::Health health =
        client::CheckHealth(server, common.security, std::min(common.timeout, client::kFirstAnswerMax));
    best = std::min(best, health);
    if (common.format == Format::kJson) {
      const nlohmann::ordered_json json = {{"server", server},
                                           {"live", health != client::Health::kUnreachable},
                                           {"ready", health == client::Health::kServing}};
      console.out << json.dump() << '\n';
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
