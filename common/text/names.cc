#include "common/text/names.h"

#include <utf8.h>

#include <algorithm>

namespace fila {
namespace {

constexpr size_t kQueueNameBytesMax = 80;

bool IsLowerAlnum(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); }

}  // namespace

// Without `flatten`, GCC calls a function for each character, which takes three to five times as long.
[[gnu::flatten]] bool IsUtf8(std::string_view text) { return utf8::is_valid(text.begin(), text.end()); }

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
