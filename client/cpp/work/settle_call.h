// Sends the parts of a Settle. Each ends as its own call would have: a part that needs another attempt goes on alone,
// so it holds up no other. Thread-safe.
#ifndef FILA_CLIENT_CPP_WORK_SETTLE_CALL_H_
#define FILA_CLIENT_CPP_WORK_SETTLE_CALL_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/cpp/base/loop.h"
#include "fila/types.h"

namespace fila::client {

class Core;

struct Part {
  v1::SettlePart request;                             // its queue is filled in
  Callback<v1::SettleResult> done;                    // never gets an `error`, but a status instead
  absl::Duration timeout = absl::InfiniteDuration();  // for a call of its own, if below the client's
};

// Takes a part to the pipeline of a worker's queue.
using SendPart = std::function<void(Part)>;

// Makes the plain call of the part's name.
void SendAlone(Core& core, const std::string& queue, Part part);

// Makes a Settle, or for one part its plain call. Calls `released` once: when that call has ended, or has begun to wait
// for room in the queue of a follow-up task.
void SendTogether(Core& core, const std::string& queue, std::vector<Part> parts, SteadyTime deadline,
                  std::function<void()> released);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_SETTLE_CALL_H_
