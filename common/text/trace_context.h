// The text of a trace context, by W3C Trace Context, level 2, section 3. Pure.
#ifndef FILA_COMMON_TEXT_TRACE_CONTEXT_H_
#define FILA_COMMON_TEXT_TRACE_CONTEXT_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace fila {

// Version 00 has 55 bytes. Later versions may add fields.
inline constexpr size_t kTraceparentBytesMax = 256;
// The specification asks every system to pass on at least this much.
inline constexpr size_t kTracestateBytesMax = 512;

bool IsTraceparent(std::string_view text);

// Returns `text` if it has at most kTracestateBytesMax. Otherwise drops whole entries from the end until it fits, first
// those of over 128 bytes. Empty if `text` is no tracestate.
std::optional<std::string> FitTracestate(std::string_view text);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_TRACE_CONTEXT_H_
