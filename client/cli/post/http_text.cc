#include "client/cli/post/http_text.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"

namespace fila::cli {
namespace {

bool IsUnreserved(char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)) || absl::StrContains("-._~", c); }

}  // namespace

absl::StatusOr<HttpUrl> ParseHttpUrl(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text.substr(0, text.find('#')));
  HttpUrl url{.tls = absl::StartsWithIgnoreCase(text, "https://")};
  if (!url.tls && !absl::StartsWithIgnoreCase(text, "http://")) {
    return absl::InvalidArgumentError("the URL must start with http:// or https://");
  }
  if (!std::all_of(text.begin(), text.end(), absl::ascii_isgraph)) {
    return absl::InvalidArgumentError(
        "the URL must be ASCII without spaces; percent-encode other characters, as in %20");
  }
  text.remove_prefix(text.find("//") + 2);
  url.authority = std::string(text.substr(0, text.find_first_of("/?")));
  text.remove_prefix(url.authority.size());
  url.target = absl::StrCat(absl::StartsWith(text, "/") ? "" : "/", text);
  if (absl::StrContains(url.authority, '@')) {
    return absl::InvalidArgumentError(
        "the URL can't have a user or password; put an Authorization header in --post-headers-file");
  }
  const bool has_port = absl::StrContains(url.authority, ':') && !url.authority.ends_with(']');
  const absl::StatusOr<HostPort> server =
      ParseHostPort(has_port ? url.authority : url.authority + (url.tls ? ":443" : ":80"));
  if (!server.ok()) return server.status();
  url.server = *server;
  return url;
}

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

std::string PercentEncoded(absl::string_view text) {
  std::string encoded;
  for (const char c : text) {
    if (IsUnreserved(c)) {
      encoded += c;
    } else {
      absl::StrAppendFormat(&encoded, "%%%02X", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

std::optional<absl::Time> ParseHttpDate(absl::string_view text) {
  for (const char* format : {"%a, %d %b %Y %H:%M:%S GMT", "%A, %d-%b-%y %H:%M:%S GMT", "%a %b %d %H:%M:%S %Y"}) {
    if (absl::Time time; absl::ParseTime(format, text, &time, nullptr)) return time;
  }
  return std::nullopt;
}

std::optional<absl::Duration> ParseRetryAfter(absl::string_view text, absl::Time now) {
  const bool numeric = text.find_first_not_of("0123456789.") == absl::string_view::npos;
  if (double seconds = 0; numeric && absl::SimpleAtod(text, &seconds)) return absl::Seconds(seconds);
  const std::optional<absl::Time> date = ParseHttpDate(text);
  if (!date) return std::nullopt;
  return absl::Ceil(*date - now, absl::Seconds(1));
}

}  // namespace fila::cli
