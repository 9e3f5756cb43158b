// The id of a set's follow-up task: set:NAME:NUMBER, with :SUFFIX if that was taken. It can stand for the set's name.
#ifndef FILA_COMMON_TEXT_FOLLOW_UP_ID_H_
#define FILA_COMMON_TEXT_FOLLOW_UP_ID_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/text/names.h"

namespace fila {

// The set's number; 0 if `id` is no such id.
inline uint64_t SetNumberIn(std::string_view id) {
  if (!id.starts_with("set:") || id.size() > kTaskIdBytesMax) return 0;
  const std::vector<std::string> parts = absl::StrSplit(std::string(id), ':');
  uint64_t number = 0;
  return parts.size() >= 3 && IsQueueName(parts[1]) && absl::SimpleAtoi(parts[2], &number) ? number : 0;
}

}  // namespace fila

#endif  // FILA_COMMON_TEXT_FOLLOW_UP_ID_H_
