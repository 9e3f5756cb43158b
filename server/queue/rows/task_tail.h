// The fields of a task's row from format 11 on. Each has a tag, and is left out unless it is set. So a new field needs
// no flag, and costs nothing in the rows that lack it.
//
//   row = older-fields | kHasTail older-fields {tag value} size-of-tail
#ifndef FILA_SERVER_QUEUE_ROWS_TASK_TAIL_H_
#define FILA_SERVER_QUEUE_ROWS_TASK_TAIL_H_

#include <string>
#include <string_view>

#include "server/queue/rows/rows.h"

namespace fila::queue {

// The older fields never start with this byte, because it names no LeaseEnd.
inline constexpr char kHasTail = 0x1E;

bool HasTail(const TaskRow& row);
// Appends the tail and its size.
void AppendTail(const TaskRow& row, std::string* out);
// Reads the tail of a whole row, if it has one, and returns the older fields.
std::string_view TakeTail(std::string_view bytes, TaskRow* row);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_TASK_TAIL_H_
