// The trace context in this process's environment, for the tasks that it adds.
#ifndef FILA_CLIENT_CLI_QUEUES_CALLER_TRACE_H_
#define FILA_CLIENT_CLI_QUEUES_CALLER_TRACE_H_

#include <string>

#include "fila/v1/queue.pb.h"

namespace fila::cli {

class CallerTrace {
 public:
  // Reads TRACEPARENT and TRACESTATE. Ignores an invalid one, as W3C Trace Context asks.
  CallerTrace();

  // Gives `task` the context, if there is one.
  void Stamp(v1::NewTask* task) const;

 private:
  std::string parent_;
  std::string state_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_CALLER_TRACE_H_
