// Shortens text for people, for example to a limit in the API.
#ifndef FILA_COMMON_TEXT_CUT_TEXT_H_
#define FILA_COMMON_TEXT_CUT_TEXT_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace fila {

// The first `bytes_max` bytes at most, without splitting a UTF-8 character.
inline std::string_view CutText(std::string_view text, size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  size_t end = bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U) --end;
  return text.substr(0, end);
}

// The same for a stack trace, which can have what matters at its start or at its end. `bytes_max` is at least 64.
inline std::string CutMiddle(std::string_view text, size_t bytes_max) {
  constexpr std::string_view kLeftOut = "\n[...]\n";
  if (text.size() <= bytes_max) return std::string(text);
  const size_t half = (bytes_max - kLeftOut.size()) / 2;
  size_t end_from = text.size() - half;
  while (end_from < text.size() && (static_cast<unsigned char>(text[end_from]) & 0xC0U) == 0x80U) ++end_from;
  return std::string(CutText(text, half)).append(kLeftOut).append(text.substr(end_from));
}

}  // namespace fila

#endif  // FILA_COMMON_TEXT_CUT_TEXT_H_
