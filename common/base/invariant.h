// Stops the process when its own logic is broken. Always on, in every build.
#ifndef FILA_COMMON_BASE_INVARIANT_H_
#define FILA_COMMON_BASE_INVARIANT_H_

#include <string_view>

namespace fila {

// Calls the handler, if there is one. Then prints the location and reason to stderr, and aborts.
[[noreturn]] void InvariantBroken(std::string_view file, int line, std::string_view condition, std::string_view why);

// For the simulator, which must survive to report the failure: its handler throws. One per process. Thread-safe.
using InvariantHandler = void (*)(std::string_view file, int line, std::string_view condition, std::string_view why);
void SetInvariantHandler(InvariantHandler handler);

}  // namespace fila

// FILA_INVARIANT(accepted <= promised, "a log can't be newer than the promise");
#define FILA_INVARIANT(condition, why)                                                \
  do {                                                                                \
    if (!(condition)) ::fila::InvariantBroken(__FILE__, __LINE__, #condition, (why)); \
  } while (false)

#endif  // FILA_COMMON_BASE_INVARIANT_H_
