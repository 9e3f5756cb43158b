// Reads small files, and says what text is: UTF-8, with or without a byte-order mark, with LF or CRLF.
// Errors are words that can follow the file's name. They never show its text, which can be a secret.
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

inline constexpr char kHasZeroByte[] =
    "has a zero byte, as UTF-16 and UTF-32 do; save it as UTF-8, or convert it with iconv -f ENCODING -t UTF-8";
inline constexpr char kIsNotUtf8[] =
    "is not UTF-8, perhaps Windows-1252 or UTF-16; save it as UTF-8, or convert it with iconv -f ENCODING -t UTF-8";

// `bytes` without a byte-order mark at its start.
std::string_view WithoutMark(std::string_view bytes);

// Takes a line without its LF, and removes the CR of a CRLF. INVALID_ARGUMENT if it is not text.
absl::StatusOr<std::string_view> DecodeLine(std::string_view line);

// The text of a whole file, without the mark, and with LF for CRLF. INVALID_ARGUMENT names the line that is not text.
absl::StatusOr<std::string> DecodeText(std::string_view bytes);

// The same for TOML, which must not be nested too deeply. The error starts with `path` and the line.
absl::StatusOr<std::string> DecodeToml(const std::string& path, std::string_view bytes);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_TEXT_FILE_H_
