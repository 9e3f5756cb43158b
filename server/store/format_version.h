// The version of the rows in a task state (server/queue/rows/rows.h). A new one needs a step in server/migration.
#ifndef FILA_SERVER_STORE_FORMAT_VERSION_H_
#define FILA_SERVER_STORE_FORMAT_VERSION_H_

#include <cstdint>

#include "server/queue/apply_version.h"

namespace fila::store {

// The newest. If you raise it, the suite `releases` fails until a step leads to it (tests/releases/formats.py).
inline constexpr uint64_t kFormatVersion = 11;
static_assert(kFormatVersion == queue::FormatOfKeptVersion(queue::kApplyVersion));
// New and migrated task states have this one, until the state machine writes rows that only a later one has. Every
// state of this format is also one of each later one, so no step lies between them.
inline constexpr uint64_t kFirstFormatVersion = 5;

// Whether this build uses the rows as they are.
constexpr bool IsCurrentFormat(uint64_t format) { return format >= kFirstFormatVersion && format <= kFormatVersion; }

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_FORMAT_VERSION_H_
