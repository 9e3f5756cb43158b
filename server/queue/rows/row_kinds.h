// How tables, digests and restores treat each kind of row (rows.h). One table in row_kinds.cc says it all. Pure.
#ifndef FILA_SERVER_QUEUE_ROWS_ROW_KINDS_H_
#define FILA_SERVER_QUEUE_ROWS_ROW_KINDS_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace fila::queue {

// What follows the kind in a key: the number of a queue or lane, a cluster time, or something else.
enum class KeyStart : uint8_t { kNumber, kTime, kOther };
// Whether the state machine or a view scans such rows. Others are only looked up by key, except by VisitTasks.
enum class Found : uint8_t { kByKey, kScanned };
// kOnce: never overwritten. If such a row is deleted before it was written to disk, it need not be written at all.
enum class Written : uint8_t { kOnce, kOften };
// Whether a restore copies such rows from the snapshot.
enum class Restored : uint8_t { kNo, kYes };

struct RowTraits {
  KeyStart key;
  Found found;
  Written written;
  Restored restored;
  // Writes the value with `shift_us` added to its cluster times.
  void (*shift)(std::string_view value, int64_t shift_us, std::string* out);
  std::string_view meaning;  // for operators, if nodes differ in these rows
};

// By the first byte of a key.
extern const std::array<RowTraits, 256> kRowTraits;
inline const RowTraits& TraitsOf(char kind) { return kRowTraits[static_cast<uint8_t>(kind)]; }
inline bool IsScanned(char kind) { return TraitsOf(kind).found == Found::kScanned; }
inline bool IsPutOnce(char kind) { return TraitsOf(kind).written == Written::kOnce; }

struct ShiftedRow {
  std::string key;
  std::string value;
};

// Moves a row of a snapshot to the clock of the cluster that restores it.
// Adds `shift_us` to each cluster time in the row. Schedules stay as they are, because they follow the wall clock.
ShiftedRow ShiftRow(std::string_view key, std::string_view value, int64_t shift_us);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_ROW_KINDS_H_
