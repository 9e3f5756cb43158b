// Writes and reads a task's trace context, headers and payload, as they are in its row.
//
//   content = [kTraced traceparent tracestate deferred] count {name value} payload
#ifndef FILA_SERVER_QUEUE_ROWS_CONTENT_H_
#define FILA_SERVER_QUEUE_ROWS_CONTENT_H_

#include <span>
#include <string>
#include <string_view>

#include "server/queue/apply_version.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

// A task's trace context. Without a parent, there is none.
struct TraceView {
  std::string_view parent = {};
  std::string_view state = {};
  bool deferred = false;  // as in fila.v1.LeasedTask
};

// A padded zero, so no count starts with it.
inline constexpr std::string_view kTraced("\x80\0", 2);

// An older build ignores a trace context, so its version's rules must too.
inline TraceView TraceOf(const TaskToAddView& task, uint32_t apply_version) {
  if (task.traceparent.empty() || apply_version < kApplyVersionOfTraces) return {};
  return {.parent = task.traceparent, .state = task.tracestate, .deferred = task.deferred || task.delay_us > 0};
}

inline void AppendContent(const TraceView& trace, std::span<const HeaderView> headers, std::string_view payload,
                          std::string* out) {
  RowWriter writer(out);
  if (!trace.parent.empty()) {
    out->append(kTraced);
    writer.String(trace.parent);
    writer.String(trace.state);
    writer.Byte(trace.deferred ? 1 : 0);
  }
  writer.Varint(headers.size());
  for (const HeaderView& header : headers) {
    writer.String(header.name);
    writer.String(header.value);
  }
  out->append(payload);
}

// The size that counts for limits.
inline uint64_t ContentBytes(const TraceView& trace, std::span<const HeaderView> headers, std::string_view payload) {
  uint64_t bytes = trace.parent.size() + trace.state.size() + payload.size();
  for (const HeaderView& header : headers) bytes += header.name.size() + header.value.size();
  return bytes;
}

// Removes the trace context from the start of `content`, and returns it.
inline TraceView TakeTrace(std::string_view* content) {
  if (!content->starts_with(kTraced)) return {};
  RowReader reader(content->substr(kTraced.size()));
  const TraceView trace = {.parent = reader.String(), .state = reader.String(), .deferred = reader.Byte() != 0};
  *content = reader.rest();
  return trace;
}

// Also copies it into a LeasedTaskOutcome or TaskDetails.
template <typename Task>
TraceView TakeTrace(std::string_view* content, Task* task) {
  const TraceView trace = TakeTrace(content);
  if (trace.parent.empty()) return trace;
  task->set_traceparent(trace.parent.data(), trace.parent.size());
  task->set_tracestate(trace.state.data(), trace.state.size());
  return trace;
}

// Calls `header(name, value)` for each header, and returns the payload.
template <typename OnHeader>
std::string_view ReadContent(std::string_view content, const OnHeader& header) {
  TakeTrace(&content);
  RowReader reader(content);
  for (uint64_t left = reader.Varint(); left > 0; --left) {
    const std::string_view name = reader.String();
    header(name, reader.String());
  }
  return reader.rest();
}

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_CONTENT_H_
