// The limit of a queue's history, as its settings store it.
#ifndef FILA_COMMON_PROTO_HISTORY_BYTES_H_
#define FILA_COMMON_PROTO_HISTORY_BYTES_H_

#include <cstdint>

#include "fila/storage/v1/queue.pb.h"

namespace fila {

// Part of the rules for applying: a change needs a new apply version.
inline constexpr uint64_t kHistoryBytesDefault = uint64_t{1} << 30;

inline uint64_t HistoryBytesMax(const storage::v1::QueueSettings& settings) {
  return settings.keep_done_bytes() == 0 ? kHistoryBytesDefault : settings.keep_done_bytes();
}

}  // namespace fila

#endif  // FILA_COMMON_PROTO_HISTORY_BYTES_H_
