#include "common/text/number.h"

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"

namespace fila {

std::optional<uint64_t> ParseNumber(absl::string_view text, uint64_t max) {
  text = absl::StripAsciiWhitespace(text);
  uint64_t number = 0;
  if (text.empty() || !absl::ascii_isdigit(text.front()) || !absl::SimpleAtoi(text, &number) || number > max) {
    return std::nullopt;
  }
  return number;
}

}  // namespace fila
