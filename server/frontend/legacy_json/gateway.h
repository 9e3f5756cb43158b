// The legacy JSON gateway (docs/clients/legacy.md). Clients send one JSON object per line over plain TCP. The reply
// goes to a new connection to the address that the request names, or back on the same connection if it names none.
//
// One thread reads, parses, connects and writes. It only translates; the node does the work. Everything has a limit:
// connections, in total and per address; the length and time of a line; buffers; and the time of every call, reply and
// write. A connection has at most one call at a time: its next line is read after the previous one is answered.
#ifndef FILA_SERVER_FRONTEND_LEGACY_JSON_GATEWAY_H_
#define FILA_SERVER_FRONTEND_LEGACY_JSON_GATEWAY_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "common/net/ip_address.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/frontend/shared/requests/limits.h"
#include "server/security/access.h"

namespace fila::api {
class WorkerRegistry;
}

namespace fila::gateway {

// Connections served at the same time. Further ones wait in the kernel's queue; an address with too many gets an error.
inline constexpr size_t kConnectionsMax = 2000;
inline constexpr size_t kConnectionsPerAddressMax = 1000;
// When the system has no descriptors left, the gateway waits this long before it accepts again.
inline constexpr absl::Duration kAcceptPause = absl::Milliseconds(100);

struct GatewayOptions {
  std::string host;       // address or name of this machine
  uint16_t port = 0;      // 0: any free port
  NodeId self = kNoNode;  // `source` of every reply
  api::ApiSettings settings;
  std::vector<IpRange> reply_hosts;          // replies can go here, and to the address that a request comes from
  const security::Access* access = nullptr;  // checks callers; null: everybody can do everything. Outlives this
  size_t connections_max = kConnectionsMax;
  size_t connections_per_address_max = kConnectionsPerAddressMax;
  std::shared_ptr<api::WorkerRegistry> workers = nullptr;  // notes the clients that take tasks; can be null
};

// Thread-safe.
class Gateway {
 public:
  // Binds the port without serving yet. FAILED_PRECONDITION: the port is in use or not allowed. INVALID_ARGUMENT: this
  // machine has no such host. The message is for the user.
  static absl::StatusOr<std::unique_ptr<Gateway>> Listen(GatewayOptions options);

  // Aborts remaining calls.
  virtual ~Gateway() = default;

  virtual int port() const = 0;

  // Starts serving. Call it once. The backend must outlive the gateway.
  virtual void Start(api::Backend* backend) = 0;

  // Accepts no more clients and reads no more lines. Calls in progress continue. Can be repeated.
  virtual void Drain() = 0;

  // Drains, waits until every line is answered or until `deadline`, and closes all connections. Can be repeated.
  virtual void Shutdown(absl::Time deadline) = 0;
};

}  // namespace fila::gateway

#endif  // FILA_SERVER_FRONTEND_LEGACY_JSON_GATEWAY_H_
