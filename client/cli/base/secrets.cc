#include "client/cli/base/secrets.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"

namespace fila::cli {
namespace {

// Hides what follows the first of these characters.
void HideAfter(std::string_view characters, char* text) {
  const std::string_view seen = text;
  const size_t at = seen.find_first_of(characters);
  if (at != std::string_view::npos) std::fill(text + at + 1, text + seen.size(), kHiddenByte);
}

// For a URL, or libpq's key=value pairs. The path and the query go too, because many webhooks have their key there.
void HideAllButHost(char* text) {
  constexpr std::string_view kHostEnds = "/?#=";
  std::string_view seen = text;
  const auto in_scheme = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '+'; };
  const auto scheme = static_cast<size_t>(std::ranges::find_if_not(seen, in_scheme) - seen.begin());
  if (seen.substr(scheme).starts_with("://")) {
    text += scheme + 3;
    seen = text;
  }
  if (const size_t login_end = seen.rfind('@'); login_end != std::string_view::npos) {
    // Otherwise the @ may be in the path, or the password has a plain slash. Then nothing is surely the host.
    const bool before_host = login_end < seen.find_first_of(kHostEnds);
    std::fill_n(text, before_host ? login_end : seen.size(), kHiddenByte);
  }
  HideAfter(kHostEnds, text);
}

void HideValue(std::string_view option, char* value) {
  if (option == "--database" || option == "--post" || option == "--post-proxy") HideAllButHost(value);
  if (option == "--header") HideAfter("=", value);
}

}  // namespace

// The parser takes too long to build, so this goes by the words alone. Hiding too much does no harm.
std::vector<std::string> TakeArguments(std::span<char* const> arguments) {
  std::vector<std::string> words(arguments.begin(), arguments.end());
  bool of_outbox = false;  // whose database needs no option
  for (size_t i = 1; i < words.size(); ++i) {
    const std::string_view word = words[i];
    const size_t equals = word.find('=');
    HideValue(words[i - 1], arguments[i]);
    if (word.starts_with("--")) {
      if (equals != std::string_view::npos) HideValue(word.substr(0, equals), arguments[i] + equals + 1);
    } else if (of_outbox && word.find_first_of("=@") != std::string_view::npos) {
      HideAllButHost(arguments[i]);
    }
    of_outbox = of_outbox || word == "outbox";
  }
  return words;
}

}  // namespace fila::cli
