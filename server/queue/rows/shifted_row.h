// Moves the cluster times in the rows of a snapshot to the clock of the cluster that restores it. Pure.
#ifndef FILA_SERVER_QUEUE_ROWS_SHIFTED_ROW_H_
#define FILA_SERVER_QUEUE_ROWS_SHIFTED_ROW_H_

#include <cstdint>
#include <string>
#include <string_view>

namespace fila::queue {

struct ShiftedRow {
  std::string key;
  std::string value;
};

// Adds `shift_us` to each cluster time in the row. Schedules stay as they are, because they follow the wall clock.
ShiftedRow ShiftRow(std::string_view key, std::string_view value, int64_t shift_us);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_SHIFTED_ROW_H_
