// The start of a payload, for lists of tasks.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_PREVIEW_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_PREVIEW_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "common/text/names.h"

namespace fila::api {

inline constexpr uint32_t kPreviewBytes = 200;

// `start` has at least the first kPreviewBytes + 1 bytes of the payload. Empty unless it is text: UTF-8 without other
// control characters than tabs and line breaks. Many binary formats happen to be valid UTF-8.
inline std::string_view PreviewOf(std::string_view start) {
  size_t end = std::min<size_t>(start.size(), kPreviewBytes);
  const auto inside_character = [start](size_t at) { return at < start.size() && (start[at] & 0xC0) == 0x80; };
  for (int back = 0; back < 3 && inside_character(end); ++back) --end;
  const std::string_view text = start.substr(0, end);
  const auto is_control = [](unsigned char c) { return c < ' ' && c != '\t' && c != '\n' && c != '\r'; };
  return IsUtf8(text) && std::ranges::none_of(text, is_control) ? text : std::string_view();
}

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_PREVIEW_H_
