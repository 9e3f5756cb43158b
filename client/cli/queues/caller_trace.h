// The trace context in this process's environment, for the tasks that it adds. Not thread-safe.
#ifndef FILA_CLIENT_CLI_QUEUES_CALLER_TRACE_H_
#define FILA_CLIENT_CLI_QUEUES_CALLER_TRACE_H_

#include <string>

#include "absl/status/status.h"
#include "client/cli/base/command.h"
#include "fila/v1/queue.pb.h"

namespace fila::cli {

class CallerTrace {
 public:
  // Reads TRACEPARENT and TRACESTATE. Ignores an invalid one, as W3C Trace Context asks.
  explicit CallerTrace(Console& console);

  // Whether tasks get a context.
  bool active() const { return !parent_.empty(); }
  // Gives `task` the context, or none after a refusal.
  void Stamp(v1::NewTask* task) const;
  // Whether a task failed only because the cluster takes no contexts yet. If so, stamp it and send it again.
  // Warns on stderr, once.
  bool Refused(const absl::Status& failure);

 private:
  Console& console_;
  std::string parent_;
  std::string state_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_CALLER_TRACE_H_
