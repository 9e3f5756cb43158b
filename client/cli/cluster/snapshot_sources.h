// Chooses the nodes that `fila cluster snapshot` asks, so that it never saves a stray node for the cluster.
#ifndef FILA_CLIENT_CLI_CLUSTER_SNAPSHOT_SOURCES_H_
#define FILA_CLIENT_CLI_CLUSTER_SNAPSHOT_SOURCES_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/cli/base/command.h"

namespace fila::cli {

class SnapshotSources {
 public:
  // Asks the nodes of --server. `common` must outlive the result.
  static absl::StatusOr<SnapshotSources> Find(const Common& common, const v1::CreateSnapshotRequest& request);

  // The best first. For a `local` request, that is the one with the newest log.
  const std::vector<std::string>& addresses() const { return addresses_; }
  // Whether the address leads to the right cluster. It may have to ask. Always true for the first one.
  bool Confirm(const std::string& address) const;

 private:
  SnapshotSources(const Common& common, std::vector<std::string> addresses)
      : common_(&common), addresses_(std::move(addresses)) {}

  const Common* common_;
  std::vector<std::string> addresses_;
  std::optional<v1::GetClusterStatusResponse> cluster_;  // as the first sees it, if the others are not confirmed yet
};

// The refusal to save `source`, which has no log.
absl::Status HasNoLog(const std::string& source);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_SNAPSHOT_SOURCES_H_
