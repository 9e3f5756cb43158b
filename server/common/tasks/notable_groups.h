// The groups of a queue that stand out. server/queue/views finds them, and server/health judges them. Plain values.
#ifndef FILA_SERVER_COMMON_TASKS_NOTABLE_GROUPS_H_
#define FILA_SERVER_COMMON_TASKS_NOTABLE_GROUPS_H_

#include <cstdint>
#include <string>

namespace fila {

struct FailingGroup {
  uint64_t tasks() const { return retrying + dead; }

  std::string name;  // empty: there is none
  uint64_t retrying = 0;
  uint64_t dead = 0;
};

struct FullGroup {
  std::string name;    // empty: there is none
  uint64_t tasks = 0;  // without dead letters
  uint64_t limit = 0;
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_NOTABLE_GROUPS_H_
