// A client's way to its cluster. The parts that produce and work make their calls through it.
#ifndef FILA_CLIENT_CPP_CLUSTER_CORE_H_
#define FILA_CLIENT_CPP_CLUSTER_CORE_H_

#include <grpcpp/client_context.h>

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "client/cpp/base/handover.h"
#include "client/cpp/base/runtime.h"
#include "client/cpp/cluster/cluster.h"
#include "client/cpp/cluster/node.h"

namespace fila::client {

class Core : public Runtime {
 public:
  explicit Core(Options given) : Runtime(std::move(given)), cluster(*this) {}
  ~Core() { Stop(); }

  // Cancels all calls, waits for their callbacks, and ends the loop. Repeating it does nothing.
  void Stop();
  // Reads the metadata of an answer: advances the clock, and checks whether another node leads. Returns this client's
  // time.
  uint64_t ReadMetadata(const std::shared_ptr<Node>& node, const grpc::ClientContext& context);

  // The server that has last won a comparison (ask_servers.h).
  struct {
    std::mutex mutex;
    std::string address;
    SteadyTime until;
  } credible;
  Cluster cluster;

 private:
  bool stopped_ = false;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_CORE_H_
