// Finds the place for an error about invalid JSON. Pure.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_WRONG_BYTE_H_
#define FILA_SERVER_FRONTEND_HTTP_API_WRONG_BYTE_H_

#include <cstddef>
#include <optional>

#include "absl/strings/string_view.h"

namespace fila::rest {

// How many bytes it takes to see that the text is not JSON; its end counts as one. Empty if it is JSON. Several times
// slower than ParseJson, whose parser stops at places that depend on its version.
std::optional<size_t> WrongByte(absl::string_view text);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_WRONG_BYTE_H_
