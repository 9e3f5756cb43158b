// Gets a snapshot of the cluster's data from a node (ClusterService/CreateSnapshot).
#ifndef FILA_CLIENT_CPP_INCLUDE_FILA_SNAPSHOT_H_
#define FILA_CLIENT_CPP_INCLUDE_FILA_SNAPSHOT_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fila/v1/cluster.pb.h"
#include "security.h"

namespace fila::client {

// Calls `take` for each part, in order, on this thread. An error from `take` ends the call. Asks only the node at
// `server` (host:port). `security` null: no TLS and no token. UNAVAILABLE: it has no leader, or does not answer for
// `silence_max`.
absl::Status ReadSnapshot(const std::string& server, const std::shared_ptr<const Security>& security,
                          absl::Duration silence_max,
                          const std::function<absl::Status(const v1::CreateSnapshotResponse&)>& take,
                          const v1::CreateSnapshotRequest& request = {});

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_INCLUDE_FILA_SNAPSHOT_H_
