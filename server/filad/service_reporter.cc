#include "server/filad/service_reporter.h"

#include <systemd/sd-daemon.h>

#include <algorithm>
#include <condition_variable>
#include <cstdlib>
#include <mutex>

#include "absl/strings/str_cat.h"

namespace fila {
namespace {

// Failures don't matter: systemd then acts as if the node were silent.
void Notify(const std::string& state) { sd_notify(/*unset_environment=*/0, state.c_str()); }

}  // namespace

ServiceReporter::ServiceReporter(const node::Node* node) : node_(*node) {
  if (std::getenv("NOTIFY_SOCKET") == nullptr) return;
  Notify("READY=1");
  thread_ = std::jthread([this](const std::stop_token& stop) { Report(stop); });
}

void ServiceReporter::Leave(absl::Duration limit) {
  if (!thread_.joinable()) return;
  thread_.request_stop();
  thread_.join();
  Notify("STOPPING=1\nSTATUS=stopping: hands over leadership and answers the calls in progress");
  Notify(absl::StrCat("EXTEND_TIMEOUT_USEC=", absl::ToInt64Microseconds(limit)));
}

void ServiceReporter::Report(const std::stop_token& stop) {
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  std::string last;
  do {
    // Without this, systemd restarts the node when the unit's WatchdogSec has passed.
    if (node_.alive()) Notify("WATCHDOG=1");
    if (std::string status = ServiceStatus(node_.ClusterStatus()); status != last) {
      Notify(absl::StrCat("STATUS=", status));
      last = std::move(status);
    }
    stopped.wait_for(lock, stop, absl::ToChronoMilliseconds(kServiceReportInterval), [] { return false; });
  } while (!stop.stop_requested());
}

std::string ServiceStatus(const v1::GetClusterStatusResponse& cluster) {
  const auto reachable = std::count_if(cluster.members().begin(), cluster.members().end(),
                                       [](const v1::Member& member) { return member.reachable(); });
  std::string status = absl::StrCat("node ", cluster.node_id(), " ");
  for (const v1::Member& member : cluster.non_voters()) {
    if (member.node_id() != cluster.node_id()) continue;
    const bool removed = member.membership() == v1::MEMBERSHIP_REMOVED;
    status += member.standby() ? "is a standby, and " : removed ? "was removed, and " : "is joining, and ";
  }
  if (cluster.leader_id() == 0) {
    absl::StrAppend(&status, "waits for a leader");
  } else if (cluster.leader_id() == cluster.node_id()) {
    absl::StrAppend(&status, "leads");
  } else {
    absl::StrAppend(&status, "follows node ", cluster.leader_id());
  }
  return absl::StrCat(status, "; ", reachable, " of ", cluster.members_size(), " nodes reachable");
}

}  // namespace fila
