// Limits how deeply a TOML text nests. The library recurses once for each part of a dotted key, without a limit, so a
// long key overflows the stack. Check a text here before it goes to the library.
#ifndef FILA_COMMON_TEXT_TOML_DEPTH_H_
#define FILA_COMMON_TEXT_TOML_DEPTH_H_

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace fila {

// For the parts of one key, and for lists and tables inside each other. None of our files needs more than three.
inline constexpr size_t kTomlDepthMax = 16;

// Returns the position of the last quote of the string that starts at `at`; the text's size or more if it has no end.
inline size_t EndOfTomlString(std::string_view text, size_t at) {
  const char quote = text[at];
  const std::string three(3, quote);
  const std::string end = text.substr(at).starts_with(three) ? three : std::string(1, quote);
  for (at += end.size(); at < text.size(); ++at) {
    if (quote == '"' && text[at] == '\\') {
      ++at;
    } else if (text.substr(at).starts_with(end)) {
      // A multi-line string can have quotes of its own right before its end.
      return end == three ? std::min(text.find_first_not_of(quote, at), text.size()) - 1 : at;
    }
  }
  return at;
}

// INVALID_ARGUMENT, with `path` and the line. Other mistakes are left to the library, which stops at the first one.
inline absl::Status CheckTomlDepth(const std::string& path, std::string_view text) {
  size_t parts = 1;
  size_t open = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"' || c == '\'') at = EndOfTomlString(text, at);
    if (c == '#') at = std::min(text.find('\n', at), text.size()) - 1;
    if (c == '.') ++parts;
    if (c == '\n' || c == '=' || c == ',') parts = 1;
    if (c == '[' || c == '{') ++open;
    if ((c == ']' || c == '}') && open > 0) --open;
    if (std::max(parts, open) > kTomlDepthMax) {
      const std::string_view before = text.substr(0, at);
      return absl::InvalidArgumentError(absl::StrCat(path, ":", 1 + std::count(before.begin(), before.end(), '\n'),
                                                     ": this is nested more than ", kTomlDepthMax, " levels deep"));
    }
  }
  return absl::OkStatus();
}

}  // namespace fila

#endif  // FILA_COMMON_TEXT_TOML_DEPTH_H_
