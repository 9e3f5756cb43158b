// Reads small files, and text in the encodings that Windows saves. Errors are words that can follow the file's name.
#ifndef FILA_COMMON_TEXT_TEXT_FILE_H_
#define FILA_COMMON_TEXT_TEXT_FILE_H_

#include <cstddef>
#include <iosfwd>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace fila {

// Reads to the end, but stops soon after `bytes_max`: OUT_OF_RANGE. INVALID_ARGUMENT if reading fails.
absl::StatusOr<std::string> ReadAtMost(std::istream& in, size_t bytes_max);
absl::StatusOr<std::string> ReadFileAtMost(const std::string& path, size_t bytes_max);

enum class Encoding { kBytes, kUtf16Little, kUtf16Big, kUtf32 };

struct TextStart {
  Encoding encoding = Encoding::kBytes;
  bool marked = false;  // by a byte-order mark; without one, UTF-16 is a guess from the first two characters
};
TextStart ExamineStart(std::string_view bytes);

// Converts UTF-16 to UTF-8, and removes a byte-order mark. INVALID_ARGUMENT for UTF-32 and for broken UTF-16.
absl::StatusOr<std::string> DecodeAs(Encoding encoding, std::string_view bytes);

// The text of a whole file: decoded, and with LF for CRLF. Bytes that are not UTF-8 stay as they are.
absl::StatusOr<std::string> DecodeText(std::string_view bytes);

// The same for TOML, which must be UTF-8 and not nested too deeply. The error starts with `path`, and shows no text.
absl::StatusOr<std::string> DecodeToml(const std::string& path, std::string_view bytes);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_TEXT_FILE_H_
