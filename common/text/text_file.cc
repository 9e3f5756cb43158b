#include "common/text/text_file.h"

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/text/names.h"
#include "common/text/toml_depth.h"
#include "common/text/values.h"

namespace fila {
namespace {

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";

void AppendUtf8(uint32_t point, std::string* text) {
  static constexpr std::array<uint32_t, 4> kFirst = {0x00, 0xc0, 0xe0, 0xf0};
  size_t more = 0;  // bytes after the first
  for (const uint32_t least : {0x80U, 0x800U, 0x10000U}) more += point >= least ? 1 : 0;
  text->push_back(static_cast<char>(kFirst.at(more) | point >> (6 * more)));
  while (more-- > 0) text->push_back(static_cast<char>(0x80 | (point >> (6 * more) & 0x3f)));
}

// RFC 2781, section 2.2.
absl::StatusOr<std::string> FromUtf16(Encoding encoding, std::string_view bytes) {
  const size_t high = encoding == Encoding::kUtf16Big ? 0 : 1;
  const auto unit = [&](size_t at) -> uint32_t {
    return static_cast<uint8_t>(bytes[at + high]) << 8 | static_cast<uint8_t>(bytes[at + 1 - high]);
  };
  std::string text;
  size_t at = 0;
  for (; at + 1 < bytes.size(); at += 2) {
    uint32_t point = unit(at);
    if ((point & 0xf800) == 0xd800) {
      if (point >= 0xdc00 || at + 3 >= bytes.size() || (unit(at + 2) & 0xfc00) != 0xdc00) break;
      at += 2;
      point = 0x10000 + ((point & 0x3ff) << 10 | (unit(at) & 0x3ff));
    }
    AppendUtf8(point, &text);
  }
  if (at != bytes.size()) return absl::InvalidArgumentError("is UTF-16 with a broken character; save it as UTF-8");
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
  std::ifstream file(path, std::ios::binary);
  return ReadAtMost(file, bytes_max);
}

TextStart ExamineStart(std::string_view bytes) {
  using std::string_view_literals::operator""sv;
  if (bytes.starts_with("\xff\xfe\0\0"sv) || bytes.starts_with("\0\0\xfe\xff"sv)) return {Encoding::kUtf32, true};
  if (bytes.starts_with("\xff\xfe")) return {Encoding::kUtf16Little, true};
  if (bytes.starts_with("\xfe\xff")) return {Encoding::kUtf16Big, true};
  if (bytes.size() >= 4) {
    const auto zero = [bytes](size_t at) { return bytes[at] == '\0'; };
    if (!zero(0) && zero(1) && !zero(2) && zero(3)) return {Encoding::kUtf16Little, false};
    if (zero(0) && !zero(1) && zero(2) && !zero(3)) return {Encoding::kUtf16Big, false};
  }
  return {Encoding::kBytes, bytes.starts_with(kUtf8Mark)};
}

absl::StatusOr<std::string> DecodeAs(Encoding encoding, std::string_view bytes) {
  if (encoding == Encoding::kUtf32) return absl::InvalidArgumentError("is UTF-32; save it as UTF-8");
  absl::StatusOr<std::string> text = encoding == Encoding::kBytes ? std::string(bytes) : FromUtf16(encoding, bytes);
  if (text.ok() && text->starts_with(kUtf8Mark)) text->erase(0, kUtf8Mark.size());
  return text;
}

absl::StatusOr<std::string> DecodeText(std::string_view bytes) {
  const absl::StatusOr<std::string> text = DecodeAs(ExamineStart(bytes).encoding, bytes);
  if (!text.ok()) return text.status();
  return absl::StrReplaceAll(*text, {{"\r\n", "\n"}});
}

absl::StatusOr<std::string> DecodeToml(const std::string& path, std::string_view bytes) {
  absl::StatusOr<std::string> text = DecodeText(bytes);
  if (!text.ok()) return absl::InvalidArgumentError(absl::StrCat(path, ": ", text.status().message()));
  size_t number = 0;
  for (const absl::string_view line : absl::StrSplit(*text, '\n')) {
    ++number;
    const char* problem = nullptr;
    if (line.find('\r') != absl::string_view::npos) problem = "has a lone carriage return; end lines with LF or CRLF";
    if (!IsUtf8({line.data(), line.size()})) problem = "is not UTF-8, perhaps Windows-1252; save the file as UTF-8";
    if (problem == nullptr) continue;
    return absl::InvalidArgumentError(absl::StrCat(path, ":", number, ": this is not valid TOML: the line ", problem));
  }
  if (absl::Status depth = CheckTomlDepth(path, *text); !depth.ok()) return depth;
  return text;
}

}  // namespace fila
