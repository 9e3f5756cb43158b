// Reads header fields of HTTP. Errors never quote the text, because it can contain secrets.
#ifndef FILA_CLIENT_CLI_POST_HTTP_TEXT_H_
#define FILA_CLIENT_CLI_POST_HTTP_TEXT_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace fila::cli {

using HttpFields = std::vector<std::pair<std::string, std::string>>;

// True if `text` has only printable ASCII and tabs, so it can't end its header.
bool IsFieldValue(absl::string_view text);

// Reads lines of "Name: value", and puts the names in lower case. Skips empty lines and those that start with '#'.
absl::StatusOr<HttpFields> ParseHttpFields(absl::string_view text);

// Encodes all but the unreserved characters of RFC 3986.
std::string PercentEncoded(absl::string_view text);
std::string PercentEncodedBeyondAscii(absl::string_view text);  // leaves ASCII as it is

// Takes the three formats of RFC 9110, section 5.6.7. Needs LoadLibcurl.
std::optional<absl::Time> ParseHttpDate(absl::string_view text);

// Seconds, also with a fraction, or a date, which can be in the past. Needs LoadLibcurl.
std::optional<absl::Duration> ParseRetryAfter(absl::string_view text, absl::Time now);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_HTTP_TEXT_H_
