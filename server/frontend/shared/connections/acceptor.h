// Accepts a node's connections instead of gRPC. gRPC accepts everything, keeps connections however slow they are, and
// stops listening for good when descriptors run out.
//
// One thread accepts connections, holds each until its first bytes arrive, and then has it handed to the server that
// these bytes ask for (hand_over_thread.h). It keeps a second descriptor of each, to notice the end of the connection
// and to close it if necessary. The ledger (connection_ledger.h) decides which connections to accept and to close.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_ACCEPTOR_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_ACCEPTOR_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/common/net/listen.h"
#include "server/frontend/shared/connections/connection_ledger.h"
#include "server/frontend/shared/connections/hand_over_thread.h"
#include "server/frontend/shared/connections/stream_meter.h"

namespace fila::connections {

struct AcceptorOptions {
  std::vector<ListeningSocket> sockets;
  ConnectionCaps caps;
  HandOver to_clients;
  HandOver to_peers = nullptr;  // null: peers are handed to `to_clients`
  // For connections without TLS that have the mark of a node. They prove nothing, so they count as clients.
  HandOver to_marked = nullptr;
  std::unique_ptr<StreamMeter> streams;  // null: streams are not counted
  // For the clients that come while `to_clients` has `few_max` connections. Null: it gets them all.
  HandOver to_crowd = nullptr;
  size_t few_max = 0;
};

// Counts of connections, for metrics.
struct ConnectionsReading {
  size_t silent = 0;
  size_t clients = 0;
  size_t peers = 0;
  std::array<uint64_t, kRefusals> refused = {};  // by Refusal, since the start
};

struct Silence {
  absl::Duration lasted;  // since the last byte arrived
  bool is_of_few = true;  // the connection went to `to_clients`
};

// Thread-safe.
class Acceptor {
 public:
  // Starts accepting. Returns an error if the system lacks descriptors or memory.
  static absl::StatusOr<std::unique_ptr<Acceptor>> Start(AcceptorOptions options);

  // Calls Stop.
  virtual ~Acceptor() = default;

  virtual ConnectionsReading Read() const = 0;

  // Closes the connection from there in a moment, when the answers on their way have been sent. gRPC has no call for
  // that. Ignores an unknown one.
  virtual void HangUp(const Endpoint& from) = 0;

  // Of the connection from there. An unknown one has had none.
  virtual Silence SilenceOf(const Endpoint& from) = 0;

  // Stops accepting, and closes silent connections. The ones handed over continue without being watched. After this
  // returns, nothing is handed over. Can be repeated.
  virtual void Stop() = 0;
};

// The refusal's name in logs and metrics.
std::string_view NameOf(Refusal refusal);

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_ACCEPTOR_H_
