// Tells systemd that the node serves, how it is, and that it still works: see sd_notify(3). `systemctl status` shows
// it. Does nothing if filad was not started by systemd, or by a unit without Type=notify.
#ifndef FILA_SERVER_FILAD_SERVICE_REPORTER_H_
#define FILA_SERVER_FILAD_SERVICE_REPORTER_H_

#include <stop_token>
#include <string>
#include <thread>

#include "absl/time/time.h"
#include "fila/v1/cluster.pb.h"
#include "server/node/node.h"

namespace fila {

// How often systemd hears from a node. The unit's WatchdogSec must be longer.
inline constexpr absl::Duration kServiceReportInterval = absl::Seconds(1);

class ServiceReporter {
 public:
  // The node serves from now on. `node` outlives this.
  explicit ServiceReporter(const node::Node* node);
  // The node stops, which can take up to `limit`. Call this once.
  void Leave(absl::Duration limit);

 private:
  void Report(const std::stop_token& stop);

  const node::Node& node_;
  std::jthread thread_;  // joinable only if systemd listens
};

// Says in one line how the node and its cluster are.
std::string ServiceStatus(const v1::GetClusterStatusResponse& cluster);

}  // namespace fila

#endif  // FILA_SERVER_FILAD_SERVICE_REPORTER_H_
