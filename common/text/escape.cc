#include "common/text/escape.h"

#include <utf8.h>

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "common/text/names.h"

namespace fila {
namespace {

// The length of the first character in `text`, or 0 if it is not valid UTF-8.
size_t CharacterLength(std::string_view text) {
  const std::string_view longest = text.substr(0, 4);
  if (utf8::find_invalid(longest.begin(), longest.end()) == longest.begin()) return 0;
  const char* end = text.data();
  utf8::unchecked::next(end);
  return static_cast<size_t>(end - text.data());
}

// Whether this character ends the line, or changes the direction of the text after it (Unicode Standard Annex 9).
bool DisturbsLine(std::string_view character) {
  constexpr std::string_view kDisturbing = "\u2028\u2029\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069";
  return character.size() == 3 && kDisturbing.find(character) != std::string_view::npos;
}

std::string EscapedByte(char byte) {
  switch (byte) {
    case '\n':
      return "\\n";
    case '\r':
      return "\\r";
    case '\t':
      return "\\t";
    default:
      return absl::StrCat("\\x", absl::Hex(static_cast<unsigned char>(byte), absl::kZeroPad2));
  }
}

std::string AsBytes(std::string_view character) {
  std::string escaped;
  for (const char byte : character) escaped += EscapedByte(byte);
  return escaped;
}

// Every character that needs an escape is below U+10000.
std::string AsCodePoint(std::string_view character) {
  const uint32_t code = CharacterLength(character) == 0 ? 0xFFFD : utf8::unchecked::peek_next(character.begin());
  return absl::StrCat("\\u", absl::Hex(code, absl::kZeroPad4));
}

// The one rule for what a terminal must not get. Only the notation differs.
std::string EscapeWith(std::string (*notation)(std::string_view), std::string_view text) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~'; };
  std::string escaped;
  while (true) {
    const auto plain = static_cast<size_t>(std::ranges::find_if_not(text, is_plain) - text.begin());
    escaped += text.substr(0, plain);
    text.remove_prefix(plain);
    if (text.empty()) return escaped;
    const size_t length = CharacterLength(text);
    const std::string_view character = text.substr(0, std::max<size_t>(length, 1));
    if (length > 0 && IsPrintable(character) && !DisturbsLine(character)) {
      escaped += character;
    } else {
      escaped += notation(character);
    }
    text.remove_prefix(character.size());
  }
}

}  // namespace

std::string EscapeLine(std::string_view text) { return EscapeWith(AsBytes, text); }

std::string EscapeEncoded(std::string_view line) { return EscapeWith(AsCodePoint, line); }

std::string ReplaceInvalidUtf8(std::string_view text) {
  std::string valid;
  utf8::replace_invalid(text.begin(), text.end(), std::back_inserter(valid), '?');
  return valid;
}

}  // namespace fila
