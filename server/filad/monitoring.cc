#include "server/filad/monitoring.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "common/base/version.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/workers/worker_census.h"
#include "server/metrics/text.h"
#include "server/node/base/clock.h"

namespace fila {
namespace {

constexpr int kUnavailable = 503;
// The search for stalls can read tens of thousands of rows.
constexpr absl::Duration kStallsAgeMax = absl::Seconds(50);

}  // namespace

http::Handlers Monitoring::handlers() {
  return {{"/metrics", http::Page([this](const http::Request&) { return Metrics(); })},
          {"/healthz", http::Page([this](const http::Request&) { return Health(); })},
          {"/readyz", http::Page([this](const http::Request&) { return Readiness(); })}};
}

http::Response Monitoring::Metrics() {
  const auto done = absl::MakeCleanup([this] { --scrapes_; });
  if (++scrapes_ > kScrapesMax)
    return {.status = kUnavailable, .body = "too many requests for metrics; try again later\n"};
  const std::lock_guard lock(mutex_);
  if (const absl::Time now = node::MonotonicNow(); now - made_at_ > kMetricsAgeMax) {
    text_ = Render();
    made_at_ = now;
  }
  return {.content_type = metrics::kTextContentType, .body = text_};
}

std::string Monitoring::Render() {
  const std::shared_ptr<const api::Roster> roster = census_.Look();
  metrics::Reading reading = node_.Read([&roster](std::string_view queue) { return roster->WorkersOf(queue); });
  if (const absl::Time now = node::MonotonicNow(); now - stalls_at_ > kStallsAgeMax) {
    stalls_ = node_.ReadStalls();
    stalls_at_ = now;
  }
  reading.stalls = stalls_;
  reading.version = Version();
  reading.streams_open = server_.open_streams();
  reading.rejections = api::SentErrors().Read();
  const connections::ConnectionsReading read = server_.connections();
  reading.connections = {{"client", read.clients}, {"peer", read.peers}, {"silent", read.silent}};
  for (size_t i = 0; i < connections::kRefusals; ++i) {
    reading.connections_refused.emplace_back(NameOf(static_cast<connections::Refusal>(i)), read.refused[i]);
  }
  reading.certificates = security_.expiry().Read();
  reading.reloads_failed = security_.reloads().failed();
  return metrics::ToText({.reading = reading, .instruments = node_.instruments()});
}

http::Response Monitoring::Health() const {
  if (node_.alive()) return {.body = "ok\n"};
  return {.status = kUnavailable, .body = "the node hangs\n"};
}

http::Response Monitoring::Readiness() const {
  if (leaving_.load()) return {.status = kUnavailable, .body = "the node is stopping\n"};
  const v1::GetClusterStatusResponse status = node_.ClusterStatus();
  if (status.set_aside()) return {.status = kUnavailable, .body = "the node is set aside; see fila status\n"};
  if (node_.leader().id == kNoNode) return {.status = kUnavailable, .body = "the node knows no leader\n"};
  if (const std::string problem = node_.restore_problem(); !problem.empty()) {
    return {.status = kUnavailable, .body = problem + "\n"};
  }
  for (const v1::Member& member : status.non_voters()) {
    if (member.node_id() != status.node_id()) continue;
    if (member.standby()) return {.status = kUnavailable, .body = "the node is a standby\n"};
    return {.status = kUnavailable,
            .body = member.membership() == v1::MEMBERSHIP_REMOVED
                        ? "the node was removed from the cluster\n"
                        : "the node is joining, and can't vote until fila cluster add-member\n"};
  }
  if (!node_.ready()) return {.status = kUnavailable, .body = "the node is catching up with the leader\n"};
  // Supervisors stop the next node of a cluster as soon as this one is ready. Without its vote, that would be too soon.
  const bool votes = std::none_of(status.members().begin(), status.members().end(), [&](const v1::Member& member) {
    return member.node_id() == status.node_id() && member.role() == v1::MEMBER_ROLE_BLANK;
  });
  if (votes) return {.body = "ok\n"};
  return {.status = kUnavailable, .body = "the node has a new disk, and can't vote yet; see fila status\n"};
}

}  // namespace fila
