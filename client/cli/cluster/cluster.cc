// `fila cluster transfer` and `fila cluster verify`.
#include <ostream>

#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/cluster/sides.h"
#include "common/cluster/ids.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

int RunTransfer(const Common& common, const uint32_t& to, Console& console) {
  client::Client client(OptionsOf(common));
  v1::TransferLeadershipRequest request;
  request.set_node_id(to);
  const auto transferred = client.TransferLeadership(std::move(request));
  if (!transferred.ok()) return FailNamed(console, "cluster transfer", transferred.status());
  if (common.format == Format::kJson) {
    console.out << Print(ToJson(*transferred)) << std::endl;
  } else {
    console.out << "node " << transferred->leader_id() << " leads" << std::endl;
  }
  return kExitDone;
}

int RunVerify(const Common& common, const bool& repair, Console& console) {
  if (const absl::Status one = CheckOneSideServes(common); !one.ok()) return Fail(console, "cluster verify", one);
  client::Client client(OptionsOf(common));
  v1::VerifyReplicasRequest request;
  request.set_repair(repair);
  const auto verified = client.VerifyReplicas(std::move(request));
  if (!verified.ok()) return Fail(console, "cluster verify", verified.status());
  if (common.format == Format::kJson) console.out << Print(ToJson(*verified)) << std::endl;
  bool all_same = true;
  for (const v1::ReplicaState& replica : verified->replicas()) {
    const char* result = replica.difference().empty() ? "did not answer in time" : "unknown";
    if (replica.condition() == v1::REPLICA_CONDITION_SAME) result = "same";
    if (replica.condition() == v1::REPLICA_CONDITION_DIFFERS) result = "differs";
    if (replica.condition() == v1::REPLICA_CONDITION_REPAIRED) result = "repaired";
    all_same = all_same && (replica.condition() == v1::REPLICA_CONDITION_SAME ||
                            replica.condition() == v1::REPLICA_CONDITION_REPAIRED);
    if (common.format == Format::kJson) continue;
    console.out << "node " << replica.node_id() << ": " << result
                << (replica.difference().empty() ? "" : ": " + Escape(replica.difference())) << std::endl;
  }
  return all_same ? kExitDone : kExitFailed;
}

}  // namespace

void DeclareCluster(Command fila) {
  auto& node = fila.New<uint32_t>();
  auto& repair = fila.New<bool>();
  const Command cluster = fila.Group("cluster", "watch and change the cluster");
  DeclareMembers(cluster);
  DeclareRecover(cluster);
  cluster.Add("transfer", "hand leadership to another node; no call fails", node, RunTransfer)
      .Number("--to", node, "id of the next leader [the highest that is ready]", 1, kNodeIdMax);
  DeclareCanStop(cluster);
  DeclareSnapshot(cluster);
  cluster.Add("verify", "compare the tasks of all nodes; with much data, add --timeout 10m", repair, RunVerify)
      .Flag("--repair", repair, "replace what differs from the majority");
  DeclareCatchUp(cluster);
  DeclareEvents(cluster);
}

}  // namespace fila::cli
