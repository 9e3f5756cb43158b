#include "client/cli/queues/caller_trace.h"

#include <ostream>

#include "absl/strings/ascii.h"
#include "client/cli/base/arguments.h"
#include "client/cpp/base/failure.h"
#include "common/text/trace_context.h"

namespace fila::cli {

CallerTrace::CallerTrace(Console& console) : console_(console), parent_(EnvironmentVariable("TRACEPARENT")) {
  absl::StripAsciiWhitespace(&parent_);
  if (IsTraceparent(parent_)) {
    state_ = FitTracestate(EnvironmentVariable("TRACESTATE")).value_or("");
  } else {
    parent_.clear();
  }
}

void CallerTrace::Stamp(v1::NewTask* task) const {
  if (!active() && task->traceparent().empty()) return;
  task->set_traceparent(parent_);
  task->set_tracestate(state_);
}

bool CallerTrace::Refused(const absl::Status& failure) {
  if (!client::IsTraceRefused(failure)) return false;
  if (active()) console_.err << "fila: TRACEPARENT is left out until all nodes are upgraded" << std::endl;
  parent_.clear();
  state_.clear();
  return true;
}

}  // namespace fila::cli
