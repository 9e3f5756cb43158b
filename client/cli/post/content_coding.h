// Undoes an answer's Content-Encoding. libcurl could do that, but it hangs up on a coding that it can't undo, which
// would end the handler. Needs LoadLibcurl.
#ifndef FILA_CLIENT_CLI_POST_CONTENT_CODING_H_
#define FILA_CLIENT_CLI_POST_CONTENT_CODING_H_

#include <cstddef>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace fila::cli {

// How much of an encoded body to keep for `bytes_max` of content. It can be longer than its content if the server
// flushes after every byte.
constexpr size_t EncodedBytesMax(size_t bytes_max) { return 16 * bytes_max; }

// The first `bytes_max` of the content. `codings` is the header's value, and can name gzip, deflate, br and zstd. A
// body that is not in one of those stays as it is. Returns nothing if the compressed data breaks off.
std::optional<std::string> DecodedContent(absl::string_view codings, std::string body, size_t bytes_max);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_CONTENT_CODING_H_
