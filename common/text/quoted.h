// Quotes text from outside, so that it can't break our log lines.
#ifndef FILA_COMMON_TEXT_QUOTED_H_
#define FILA_COMMON_TEXT_QUOTED_H_

#include <string>

#include "absl/strings/string_view.h"

namespace fila {

// Returns `text` in double quotes, as a value for an `event key=value …` line. Replaces characters that would end the
// value or the line. The result is UTF-8, even if `text` is not.
std::string Quoted(absl::string_view text);
// The same, but a single word stays as it is.
std::string AsValue(absl::string_view text);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_QUOTED_H_
