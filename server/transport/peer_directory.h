// The nodes that this one talks to, and their addresses. Operators can change them while it runs (rule 22).
#ifndef FILA_SERVER_TRANSPORT_PEER_DIRECTORY_H_
#define FILA_SERVER_TRANSPORT_PEER_DIRECTORY_H_

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "common/cluster/ids.h"

namespace fila::transport {

struct PeerAddress {
  NodeId id = kNoNode;
  std::string address;  // host:port for peers
};

using PeerAddresses = std::map<NodeId, std::string>;

// Copies share their content. Thread-safe.
class PeerDirectory {
 public:
  void Set(PeerAddresses peers) const {
    const std::lock_guard lock(shared_->mutex);
    shared_->peers = std::move(peers);
  }

  PeerAddresses All() const {
    const std::lock_guard lock(shared_->mutex);
    return shared_->peers;
  }

  std::optional<PeerAddress> Find(NodeId id) const {
    const std::lock_guard lock(shared_->mutex);
    const auto found = shared_->peers.find(id);
    if (found == shared_->peers.end()) return std::nullopt;
    return PeerAddress{.id = id, .address = found->second};
  }

 private:
  struct Shared {
    std::mutex mutex;
    PeerAddresses peers;
  };
  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_PEER_DIRECTORY_H_
