// Hands broadcasts to the listeners of this node. Nobody waits for a listener: what it has not taken stays here within
// two bounds, and then the oldest messages are dropped. Those are the ones that only slow listeners still want.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_BROADCAST_HUB_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_BROADCAST_HUB_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "fila/v1/broadcast.pb.h"
#include "grpcpp/support/slice.h"

namespace fila::api {

struct BroadcastLimits {
  size_t listeners = 4096;
  size_t bytes = size_t{16} << 20;      // that wait for all listeners together; each message counts once
  size_t messages_per_listener = 8192;  // that wait for one listener
  size_t response_bytes = 64 << 10;     // only a single message makes a response larger
};

// Thread-safe.
class BroadcastHub {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // There are messages to take. The hub calls this without its lock, and possibly just after Leave.
    virtual void Wake() = 0;

   private:
    friend class BroadcastHub;
    bool Wants(const std::string& key) const;

    // The hub's lock guards these.
    v1::ListenRequest request_;
    std::deque<uint64_t> waiting_;  // numbers of messages, also of dropped ones
    uint64_t missed_ = 0;
  };

  explicit BroadcastHub(BroadcastLimits limits = {}) : limits_(limits) {}

  // False if there are too many listeners.
  bool Join(const std::shared_ptr<Listener>& listener, const v1::ListenRequest& request);
  // Does nothing if the listener has not joined.
  void Leave(const std::shared_ptr<Listener>& listener);
  v1::PublishResponse Publish(const v1::PublishRequest& request);
  // The parts of the listener's next ListenResponse; none if nothing waits. All listeners share these bytes.
  std::vector<grpc::Slice> Take(Listener* listener);

 private:
  struct Kept {
    grpc::Slice bytes;  // a ListenResponse with this message alone; such responses can be joined
    uint32_t listeners = 0;
  };
  using KeptMessages = std::map<uint64_t, Kept>;

  // Call these with the lock held.
  void Keep(uint64_t number, const v1::Broadcast& message, uint32_t listeners);
  void PopFront(Listener* listener);
  void Forget(KeptMessages::iterator message);

  const BroadcastLimits limits_;
  std::mutex mutex_;
  std::multimap<std::string, std::shared_ptr<Listener>> listeners_;  // by channel
  KeptMessages kept_;
  size_t kept_bytes_ = 0;
  uint64_t last_number_ = 0;
};

// Passes a call on to the hubs of the other nodes, and adds their listeners to `response`. Then it calls `done`, on any
// thread.
using BroadcastRelay =
    std::function<void(const v1::PublishRequest& request, v1::PublishResponse* response, std::function<void()> done)>;

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_BROADCAST_HUB_H_
