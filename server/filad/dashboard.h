// What the web page shows of this node besides the HTTP API: its last day, its disk, and where the pages of the
// other nodes are. Combines information from the node, the transport and the metrics, which don't know each other.
#ifndef FILA_SERVER_FILAD_DASHBOARD_H_
#define FILA_SERVER_FILAD_DASHBOARD_H_

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "server/frontend/http/server/message.h"
#include "server/node/node.h"
#include "server/transport/mesh.h"
#include "server/web/history.h"

namespace fila {

struct DashboardOptions {
  NodeId self = kNoNode;
  std::string page_url;  // of this node
  std::string data_dir;
};

// Thread-safe.
class Dashboard {
 public:
  // `node` and `mesh` outlive this.
  Dashboard(DashboardOptions options, node::Node* node, const transport::Mesh* mesh);

  // The page with its files, /web/state and /web/day.
  http::Handlers handlers();
  // Whether `origin` is the page of another node.
  bool Trusts(const std::string& origin) const;
  // Call this whenever the node's leader may have changed. Waits for no I/O.
  void OnLeadershipChanged();

 private:
  void Sample();
  std::vector<std::string> Origins() const;
  std::string State();

  const DashboardOptions options_;
  node::Node& node_;
  const transport::Mesh& mesh_;
  web::History history_;
  std::atomic<uint64_t> disk_free_{0};  // read by the sampler, because a disk can hang
  std::atomic<uint64_t> disk_size_{0};
  std::mutex leader_mutex_;  // so that the history learns of leaders in their order
  std::mutex mutex_;
  std::condition_variable_any stopping_;
  std::jthread sampler_;  // last: it uses the others
};

}  // namespace fila

#endif  // FILA_SERVER_FILAD_DASHBOARD_H_
