// Ends the process: when it can't continue safely because a sync, a write or an apply failed, and when its threads
// don't end in time.
#ifndef FILA_SERVER_NODE_BASE_FAULT_H_
#define FILA_SERVER_NODE_BASE_FAULT_H_

#include <thread>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace fila::node {

// Exit code of a fault while running.
inline constexpr int kExitFault = 1;

// Logs `node_failed part=… reason=…` and ends the process at once with kExitFault. No destructor runs, and nothing more
// is written or sent. Any thread.
[[noreturn]] void EndByFault(absl::string_view part, const absl::Status& reason);

// Ends the process with exit code 0 after `patience`, unless the result is destroyed first. For a node that has
// answered every call: a hanging disk or a broken connection could delay its threads for long, and they have nothing
// left to save.
[[nodiscard]] std::jthread EndWithin(absl::Duration patience);

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_BASE_FAULT_H_
