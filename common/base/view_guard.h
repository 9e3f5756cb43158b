// Lets code that only reads fail without ending the process.
#ifndef FILA_COMMON_BASE_VIEW_GUARD_H_
#define FILA_COMMON_BASE_VIEW_GUARD_H_

#include <functional>
#include <string_view>

#include "absl/status/status.h"

namespace fila {

// Runs `view`, and returns UNKNOWN with the reason if it throws or breaks an invariant. It is then cut short, so it
// must change nothing that others use. Invariants of other threads still end the process. Calls can be nested.
absl::Status GuardView(const std::function<void()>& view);

// For InvariantBroken: leaves the innermost view of this thread. Returns if there is none.
void LeaveView(std::string_view file, int line, std::string_view why);

}  // namespace fila

#endif  // FILA_COMMON_BASE_VIEW_GUARD_H_
