#include "common/text/quoted.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/text/escape.h"

namespace fila {

std::string Quoted(absl::string_view text) {
  std::string quoted = absl::StrCat("\"", ReplaceInvalidUtf8({text.data(), text.size()}), "\"");
  std::replace_if(
      quoted.begin() + 1, quoted.end() - 1, [](unsigned char c) { return absl::ascii_iscntrl(c) != 0; }, ' ');
  std::replace(quoted.begin() + 1, quoted.end() - 1, '"', '\'');
  return EscapeLine(quoted);
}

std::string AsValue(absl::string_view text) {
  std::string quoted = Quoted(text);
  const bool word = !text.empty() && !absl::StrContains(text, ' ') && quoted == absl::StrCat("\"", text, "\"");
  return word ? std::string(text) : quoted;
}

}  // namespace fila
