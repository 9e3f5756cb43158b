#include "client/cli/queues/caller_trace.h"

#include "absl/strings/ascii.h"
#include "client/cli/base/arguments.h"
#include "common/text/trace_context.h"

namespace fila::cli {

CallerTrace::CallerTrace() : parent_(EnvironmentVariable("TRACEPARENT")) {
  absl::StripAsciiWhitespace(&parent_);
  if (IsTraceparent(parent_)) {
    state_ = FitTracestate(EnvironmentVariable("TRACESTATE")).value_or("");
  } else {
    parent_.clear();
  }
}

void CallerTrace::Stamp(v1::NewTask* task) const {
  if (parent_.empty()) return;
  task->set_traceparent(parent_);
  task->set_tracestate(state_);
}

}  // namespace fila::cli
