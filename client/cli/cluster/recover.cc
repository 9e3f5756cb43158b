// `fila cluster recover`: brings back a cluster in which too few nodes can vote (rule 23).
#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/cluster/nodes.h"
#include "client/cli/cluster/sides.h"
#include "client/cpp/cluster/ask_servers.h"
#include "common/cluster/save_first.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct RecoverSettings {};

// The node can't tell these from a cluster that is about to elect a leader, and would let the call wait.
std::string WhyNoRecovery(const Common& common, const v1::GetClusterStatusResponse& status) {
  if (!FindSides(common, status).empty())
    return absl::StrCat("the nodes may have more than one history. ", kCompareSides);
  if (status.leader_id() != 0) return "";
  if (status.cluster_id().empty()) return "the nodes have not formed a cluster. See `fila status`";
  std::vector<uint32_t> missing = VoterIds(status);
  std::erase_if(missing, [&status](uint32_t id) { return NodeIn(status, id).reachable(); });
  if (missing.empty()) return "";
  return absl::StrCat("a recovery needs all voters. Start ", NameNodes(missing),
                      "; if a disk is lost, use an empty data directory");
}

int RunRecover(const Common& common, const RecoverSettings&, Console& console) {
  constexpr char kName[] = "cluster recover";
  const absl::StatusOr<client::ServerStatus> node = client::AskMostCredible(OptionsOf(common));
  if (!node.ok()) return Fail(console, kName, node.status());
  const v1::GetClusterStatusResponse& status = node->status;
  if (const std::string why = WhyNoRecovery(common, status); !why.empty()) {
    return Fail(console, kName, absl::FailedPreconditionError("nothing was done: " + why));
  }
  if (status.leader_id() == 0) {
    v1::ReplaceMemberRequest request;
    request.set_node_id(std::ranges::max(status.members(), {}, &v1::Member::prepared_index).node_id());
    request.set_seen_configuration_index(status.configuration_index());
    request.set_recover(true);
    client::Options direct = OptionsOf(common);
    direct.servers = {node->address};
    direct.via = client::Via::kServers;
    client::Client client(direct);
    if (const auto done = client.ReplaceMember(request); !done.ok()) return FailNamed(console, kName, done.status());
  }
  const uint32_t source = status.recovery_source_id();
  if (common.format == Format::kJson) {
    console.out << Print(nlohmann::ordered_json{{"source_id", source}}) << std::endl;
  } else if (source == 0) {
    console.out << "the cluster has a leader, and needs no recovery" << std::endl;
  } else {
    console.out << "the cluster serves again, with the data of node " << source << "\n"
                << "If it had confirmed later calls, those are missing: tasks that they added are\n"
                   "lost, and tasks that they finished will run again."
                << std::endl;
  }
  return kExitDone;
}

}  // namespace

void DeclareRecover(Command cluster) {
  cluster.Add("recover", "go on with the newest disk, after most disks were lost or put back from snapshots",
              cluster.New<RecoverSettings>(), RunRecover);
}

}  // namespace fila::cli
