// Names a task or set that may have ended. The task state reports these on every node, to wake the calls that wait
// there. A key is a hash, so it is only a reason to look. Keys differ between processes.
#ifndef FILA_SERVER_COMMON_TASKS_END_KEY_H_
#define FILA_SERVER_COMMON_TASKS_END_KEY_H_

#include <cstdint>
#include <string_view>

#include "absl/hash/hash.h"

namespace fila {

enum class EndKey : uint64_t {
  kAny = 0,  // after a purge, or when the node has skipped entries
};

inline EndKey EndOfTask(std::string_view queue, std::string_view id) { return EndKey{absl::HashOf(queue, id)}; }
// A call finds a set by its name or by its number, so each set has two keys.
inline EndKey EndOfSet(std::string_view name) { return EndKey{absl::HashOf(name)}; }
inline EndKey EndOfSet(uint64_t number) { return EndKey{absl::HashOf(number)}; }

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_END_KEY_H_
