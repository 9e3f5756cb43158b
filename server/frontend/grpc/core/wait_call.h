// A call that waits for a task or set to end.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_WAIT_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_WAIT_CALL_H_

#include <functional>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "server/common/tasks/end_key.h"
#include "server/frontend/grpc/core/call.h"

namespace fila::api {

// What one look into the node's state has found.
struct Sight {
  grpc::Status status = {};  // an error ends the call
  bool has_ended = false;
  std::string queue = {};  // the caller needs its permission for as long as it waits
};

struct Awaited {
  EndKey key;
  std::optional<std::string> queue;  // if it is known before the first look
  // Fills in the response. Can block on the disk.
  std::function<Sight(const Permit&)> look;
};

// Looks once, and again whenever the task state reports the key. First it asks the leader, because this node may not
// know the task or set yet. It asks again before it says that nothing has ended, because this node may have been cut
// off meanwhile.
grpc::ServerUnaryReactor* StartWait(const Arrival& arrival, absl::Duration wait, Awaited awaited);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_WAIT_CALL_H_
