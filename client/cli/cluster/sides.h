// Finds out whether the nodes have more than one history, and describes each, so that an operator can choose.
#ifndef FILA_CLIENT_CLI_CLUSTER_SIDES_H_
#define FILA_CLIENT_CLI_CLUSTER_SIDES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/base/command.h"
#include "client/cpp/cluster/ask_servers.h"
#include "nlohmann/json_fwd.hpp"

namespace fila::cli {

// Nodes with one history.
struct Side {
  std::vector<client::ServerStatus> nodes;  // the one with the newest log first
  std::optional<uint64_t> tasks = std::nullopt;
  bool tasks_exact = false;  // the node has applied its whole log
};

inline uint64_t TasksOf(const v1::QueueSummary& queue) {
  return queue.ready() + queue.leased() + queue.delayed() + queue.dead();
}

// Asks all at once, and waits for each. The answers are in the order of the addresses.
std::vector<absl::StatusOr<client::ServerStatus>> AskEach(const Common& common,
                                                          const std::vector<std::string>& addresses);

// Leaves out the nodes that have no log, and counts no tasks. Pure.
std::vector<Side> GroupByHistory(std::vector<client::ServerStatus> nodes);

// Asks the other nodes if `seen` leaves room for doubt. Empty unless there are several sides.
std::vector<Side> FindSides(const Common& common, const v1::GetClusterStatusResponse& seen);

// Fails if the given servers lead to two sides that both have a leader. A command that acts on "the cluster" would have
// to guess which is meant. To choose, an operator gives only the addresses of one side.
absl::Status CheckOneSideServes(const Common& common);

// A table, and how to choose.
std::string DescribeSides(const std::vector<Side>& sides);
nlohmann::ordered_json SidesToJson(const std::vector<Side>& sides);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_SIDES_H_
