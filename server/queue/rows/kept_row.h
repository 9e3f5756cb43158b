// The rows of a queue's history (rows.h, state/history.h). Keys have the complement of a task's number, so that a
// scan finds the newest first.
#ifndef FILA_SERVER_QUEUE_ROWS_KEPT_ROW_H_
#define FILA_SERVER_QUEUE_ROWS_KEPT_ROW_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "fila/storage/v1/task.pb.h"

namespace fila::queue {

// Below 72 KB, because long content stays in its own row.
struct KeptRow {
  int64_t ended_us = 0;
  int64_t leased_us = 0;  // 0: no worker had it then
  uint64_t bytes = 0;     // what it counts for in HistoryRow
  storage::v1::KeptEnd end = storage::v1::KEPT_END_UNSPECIFIED;
  bool has_attempts = false;
  bool content_lost = false;
  uint32_t priority = 0;
  std::string_view task_id;
  std::string_view group;
  std::string_view task;     // an ended TaskRow. Its `sequence`, `apart` and `follow_up_of` lead to its other rows
  std::string_view content;  // unless it is apart
};
void Encode(const KeptRow& row, std::string* out);
KeptRow DecodeKept(std::string_view bytes);

std::string_view KeptKey(uint32_t queue, uint64_t number, std::string* key);

// The name has only a hash in the key, so check the row that it leads to.
enum class KeptBy : uint8_t { kId = 1, kGroup = 2 };
std::string_view KeptIndexKey(uint32_t queue, KeptBy by, std::string_view name, uint64_t number, std::string* key);

// For both kinds of keys.
uint64_t KeptNumberOf(std::string_view key);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_KEPT_ROW_H_
