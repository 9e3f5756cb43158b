#include "common/text/text_file.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "common/text/names.h"
#include "common/text/path_setting.h"
#include "common/text/toml_depth.h"
#include "common/text/values.h"

namespace fila {
namespace {

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";

// Counts the lines in `number`, so after an error it has that of the wrong one.
absl::StatusOr<std::string> DecodeLines(std::string_view bytes, size_t& number) {
  std::string text;
  for (bytes = WithoutMark(bytes); !bytes.empty();) {
    ++number;
    const size_t end = std::min(bytes.find('\n'), bytes.size());
    const absl::StatusOr<std::string_view> line = DecodeLine(bytes.substr(0, end));
    if (!line.ok()) return line.status();
    const std::string_view newline = bytes.substr(end, 1);
    text.append(*line).append(newline);
    bytes.remove_prefix(end + newline.size());
  }
  return text;
}

}  // namespace

absl::StatusOr<std::string> ReadAtMost(std::istream& in, size_t bytes_max) {
  std::string bytes;
  std::array<char, 16 << 10> piece{};
  while (bytes.size() <= bytes_max && in.read(piece.data(), piece.size()).gcount() > 0) {
    bytes.append(piece.data(), static_cast<size_t>(in.gcount()));
  }
  if (bytes.size() > bytes_max) return absl::OutOfRangeError(absl::StrCat("is larger than ", FormatSize(bytes_max)));
  if (!in.eof()) return absl::InvalidArgumentError(absl::StrCat("can't be read (", std::strerror(errno), ")"));
  return bytes;
}

absl::StatusOr<std::string> ReadFileAtMost(const std::string& path, size_t bytes_max) {
  if (const std::string problem = FilePathProblem(path); !problem.empty()) return absl::InvalidArgumentError(problem);
  std::ifstream file(path, std::ios::binary);
  return ReadAtMost(file, bytes_max);
}

std::string_view WithoutMark(std::string_view bytes) {
  return bytes.substr(bytes.starts_with(kUtf8Mark) ? kUtf8Mark.size() : 0);
}

absl::StatusOr<std::string_view> DecodeLine(std::string_view line) {
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (line.find('\0') != std::string_view::npos) return absl::InvalidArgumentError(kHasZeroByte);
  if (!IsUtf8(line)) return absl::InvalidArgumentError(kIsNotUtf8);
  if (line.find('\r') != std::string_view::npos) {
    return absl::InvalidArgumentError("has a lone carriage return; end lines with LF or CRLF");
  }
  return line;
}

absl::StatusOr<std::string> DecodeText(std::string_view bytes) {
  size_t number = 0;
  absl::StatusOr<std::string> text = DecodeLines(bytes, number);
  if (text.ok()) return text;
  return absl::InvalidArgumentError(absl::StrCat("is not text: line ", number, " ", text.status().message()));
}

absl::StatusOr<std::string> DecodeToml(const std::string& path, std::string_view bytes) {
  size_t number = 0;
  absl::StatusOr<std::string> text = DecodeLines(bytes, number);
  if (!text.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, ":", number, ": this is not valid TOML: the line ", text.status().message()));
  }
  if (absl::Status depth = CheckTomlDepth(path, *text); !depth.ok()) return depth;
  return text;
}

}  // namespace fila
