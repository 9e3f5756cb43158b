#include "common/text/names.h"

#include <utf8.h>

#include <algorithm>
#include <cstdint>
#include <cstring>

namespace fila {
namespace {

constexpr size_t kQueueNameBytesMax = 80;

bool IsLowerAlnum(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); }

// The number of bytes at the start that are ASCII, rounded down to whole words.
size_t AsciiWords(std::string_view text) {
  constexpr uint64_t kHighBits = 0x8080'8080'8080'8080;
  size_t bytes = 0;
  for (uint64_t word = 0; text.size() - bytes >= sizeof word; bytes += sizeof word) {
    std::memcpy(&word, text.data() + bytes, sizeof word);
    if ((word & kHighBits) != 0) break;
  }
  return bytes;
}

}  // namespace

// Without `flatten`, GCC calls a function for each character, which takes three to five times as long.
[[gnu::flatten]] bool IsUtf8(std::string_view text) {
  text.remove_prefix(AsciiWords(text));
  return utf8::is_valid(text.begin(), text.end());
}

bool IsQueueName(std::string_view name) {
  if (name.empty() || name.size() > kQueueNameBytesMax) return false;
  if (!IsLowerAlnum(name.front()) || !IsLowerAlnum(name.back())) return false;
  return std::all_of(name.begin(), name.end(),
                     [](char c) { return IsLowerAlnum(c) || c == '.' || c == '_' || c == '-'; });
}

bool IsPrintable(std::string_view text) {
  for (size_t i = 0; i < text.size(); ++i) {
    const auto c = static_cast<unsigned char>(text[i]);
    if (c < 0x20 || c == 0x7F) return false;
    if (c == 0xC2 && i + 1 < text.size() && static_cast<unsigned char>(text[i + 1]) < 0xA0) return false;
  }
  return true;
}

}  // namespace fila
