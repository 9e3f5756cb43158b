// Parses whole numbers in settings and addresses.
#ifndef FILA_COMMON_TEXT_NUMBER_H_
#define FILA_COMMON_TEXT_NUMBER_H_

#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"

namespace fila {

// Parses a decimal number without a sign. Empty if `text` is anything else, or above `max`.
std::optional<uint64_t> ParseNumber(absl::string_view text, uint64_t max);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_NUMBER_H_
