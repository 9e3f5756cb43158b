// Calls that the node itself makes on a thread of its own, one at a time.
#ifndef FILA_SERVER_NODE_BASE_OWN_CALLS_H_
#define FILA_SERVER_NODE_BASE_OWN_CALLS_H_

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "server/common/tasks/call.h"
#include "server/frontend/shared/requests/backend.h"

namespace fila::node {

// One thread makes calls; any thread can stop it.
class OwnCalls {
 public:
  // Appends a command to the log, as api::Backend::SubmitCommand does.
  using Submit = std::function<void(std::string command, absl::Duration limit, api::Done done)>;

  explicit OwnCalls(Submit submit) : submit_(std::move(submit)) {}

  // Waits for the answer. Empty if the node stops. The object must outlive the call.
  std::optional<CallOutcome> Make(std::string command, absl::Duration limit);
  // Returns false if the node stops.
  bool Pause(absl::Duration duration);
  // Ends the waiting, now and later.
  void Stop();

 private:
  const Submit submit_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopping_ = false;
  std::optional<CallOutcome> outcome_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_BASE_OWN_CALLS_H_
