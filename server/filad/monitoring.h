// The pages of filad's HTTP port: /metrics for Prometheus, and /healthz and /readyz for supervisors and load balancers.
// Combines information from the node, the API and the metrics, which don't know each other.
#ifndef FILA_SERVER_FILAD_MONITORING_H_
#define FILA_SERVER_FILAD_MONITORING_H_

#include <atomic>
#include <mutex>
#include <string>

#include "absl/time/time.h"
#include "server/frontend/grpc/server.h"
#include "server/frontend/http/server/message.h"
#include "server/node/node.h"
#include "server/security/security.h"

namespace fila {

// More frequent scrapes get the previous result. This limits the cost for the node.
inline constexpr absl::Duration kMetricsAgeMax = absl::Milliseconds(500);
// Scrapes at the same time. Further ones are refused, so that a hanging disk leaves some threads free for /healthz.
inline constexpr int kScrapesMax = 2;

// Thread-safe.
class Monitoring {
 public:
  // All pointers outlive this.
  Monitoring(node::Node* node, api::ApiServer* server, const security::Security* security, api::WorkerCensus* census)
      : node_(*node), server_(*server), security_(*security), census_(*census) {}

  http::Handlers handlers();
  // From now on, /readyz says that the node is stopping.
  void Leave() { leaving_.store(true); }

 private:
  http::Response Metrics();
  http::Response Health() const;
  http::Response Readiness() const;
  std::string Render();

  node::Node& node_;
  api::ApiServer& server_;
  const security::Security& security_;
  api::WorkerCensus& census_;
  std::atomic<bool> leaving_{false};
  std::atomic<int> scrapes_{0};
  std::mutex mutex_;  // held while the metrics are rendered
  std::string text_;
  absl::Time made_at_ = absl::InfinitePast();  // monotonic
  metrics::Stalls stalls_;
  absl::Time stalls_at_ = absl::InfinitePast();  // monotonic
};

}  // namespace fila

#endif  // FILA_SERVER_FILAD_MONITORING_H_
