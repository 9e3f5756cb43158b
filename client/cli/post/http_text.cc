#include "client/cli/post/http_text.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "client/cli/post/libcurl.h"

namespace fila::cli {
namespace {

bool IsUnreserved(char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)) || absl::StrContains("-._~", c); }

std::string PercentEncodedUnless(bool (*stays)(char), absl::string_view text) {
  std::string encoded;
  for (const char c : text) {
    if (stays(c)) {
      encoded += c;
    } else {
      absl::StrAppendFormat(&encoded, "%%%02X", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

}  // namespace

bool IsFieldValue(absl::string_view text) {
  return std::all_of(text.begin(), text.end(), [](unsigned char c) { return absl::ascii_isprint(c) || c == '\t'; });
}

absl::StatusOr<HttpFields> ParseHttpFields(absl::string_view text) {
  HttpFields fields;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(text, absl::ByAnyChar("\r\n"))) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line.front() == '#') continue;
    std::pair<std::string, std::string> field = absl::StrSplit(line, absl::MaxSplits(':', 1));
    auto& [name, value] = field;
    absl::StripAsciiWhitespace(&value);
    if (name.empty() || value.empty() || !std::all_of(name.begin(), name.end(), IsUnreserved) || !IsFieldValue(value)) {
      return absl::InvalidArgumentError(absl::StrCat("line ", number, " is not \"Name: value\" in ASCII"));
    }
    fields.emplace_back(absl::AsciiStrToLower(name), value);
  }
  return fields;
}

std::string PercentEncoded(absl::string_view text) { return PercentEncodedUnless(IsUnreserved, text); }

std::string PercentEncodedBeyondAscii(absl::string_view text) {
  return PercentEncodedUnless([](char c) { return absl::ascii_isascii(static_cast<unsigned char>(c)); }, text);
}

std::optional<absl::Time> ParseHttpDate(absl::string_view text) {
  const time_t seconds = FILA_LOADED(curl_getdate)(std::string(text).c_str(), nullptr);
  return seconds < 0 ? std::nullopt : std::optional(absl::FromTimeT(seconds));
}

std::optional<absl::Duration> ParseRetryAfter(absl::string_view text, absl::Time now) {
  const bool numeric = text.find_first_not_of("0123456789.") == absl::string_view::npos;
  if (double seconds = 0; numeric && absl::SimpleAtod(text, &seconds)) return absl::Seconds(seconds);
  const std::optional<absl::Time> date = ParseHttpDate(text);
  if (!date) return std::nullopt;
  return absl::Ceil(*date - now, absl::Seconds(1));
}

}  // namespace fila::cli
