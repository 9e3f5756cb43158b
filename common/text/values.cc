#include "common/text/values.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <optional>
#include <vector>

#include "absl/numeric/int128.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace fila {
namespace {

constexpr absl::string_view kDecimal = "0123456789.";
constexpr absl::string_view kSizePrefixes = "KMGT";
constexpr size_t kFractionDigitsMax = 18;

// Whether `word` is one of the `words`, which are separated by spaces.
bool IsOneOf(absl::string_view word, absl::string_view words) {
  const std::vector<absl::string_view> all = absl::StrSplit(words, ' ');
  return std::any_of(all.begin(), all.end(), [word](auto one) { return absl::EqualsIgnoreCase(one, word); });
}

// Removes the first `length` bytes from `text`, and the white space after them.
absl::string_view TakeFirst(absl::string_view* text, size_t length) {
  const absl::string_view taken = text->substr(0, length);
  *text = absl::StripLeadingAsciiWhitespace(text->substr(taken.size()));
  return taken;
}

absl::Status CheckNoComma(absl::string_view text) {
  for (size_t i = 1; i + 1 < text.size(); ++i) {
    if (text[i] == ',' && absl::ascii_isdigit(text[i - 1]) && absl::ascii_isdigit(text[i + 1])) {
      return absl::InvalidArgumentError("has a comma, which can mean decimals or thousands; write 1.5 or 1500");
    }
  }
  return absl::OkStatus();
}

absl::Status NoDuration() { return absl::InvalidArgumentError("is not a duration, such as 500ms, 5s, 1m30s or 2d"); }

absl::StatusOr<absl::Duration> DurationOf(absl::string_view number, absl::string_view unit) {
  struct Unit {
    absl::string_view names;
    absl::string_view base;  // a unit that Abseil knows
    int times = 1;
  };
  static constexpr std::array<Unit, 8> kUnits = {{{"ns nsec nanosecond nanoseconds", "ns"},
                                                  {"us µs μs usec microsecond microseconds", "us"},
                                                  {"ms msec millisecond milliseconds", "ms"},
                                                  {"s sec secs second seconds", "s"},
                                                  {"m min mins minute minutes", "m"},
                                                  {"h hr hrs hour hours", "h"},
                                                  {"d day days", "h", 24},
                                                  {"w wk week weeks", "h", 7 * 24}}};
  if (number.empty()) return NoDuration();
  if (unit.empty()) return absl::InvalidArgumentError("is not a duration: each number needs a unit, as in 5s or 1h30m");
  if (unit == "M") return absl::InvalidArgumentError("can mean minutes or months; write m for minutes, or give days");
  if (IsOneOf(unit, "mo month months y yr year years")) {
    return absl::InvalidArgumentError("is not a duration: months and years differ in length; give days, as in 30d");
  }
  for (const Unit& known : kUnits) {
    absl::Duration duration;
    if (IsOneOf(unit, known.names) && absl::ParseDuration(absl::StrCat(number, known.base), &duration)) {
      return duration * known.times;
    }
  }
  return NoDuration();
}

// What follows the slash of a rate: "h", "10m" or "2 months".
absl::StatusOr<absl::Duration> PeriodOf(absl::string_view text) {
  absl::string_view unit = text;
  const absl::string_view number = TakeFirst(&unit, unit.find_first_not_of(kDecimal));
  const int days = IsOneOf(unit, "mo month months") ? 30 : IsOneOf(unit, "y yr year years") ? 365 : 0;
  if (days == 0) return ParseDuration(absl::StrCat(number.empty() ? "1" : "", text));
  const absl::StatusOr<absl::Duration> time = DurationOf(number.empty() ? "1" : number, "d");
  if (!time.ok()) return time.status();
  return *time * days;
}

std::optional<uint64_t> BytesOf(absl::string_view unit) {
  if (unit.empty() || IsOneOf(unit, "b byte bytes")) return 1;
  const size_t power = kSizePrefixes.find(absl::ascii_toupper(unit.front()));
  const bool binary = IsOneOf(unit.substr(1), "i ib");
  if (power == absl::string_view::npos || !(binary || IsOneOf(unit.substr(1), "b"))) return std::nullopt;
  uint64_t bytes = 1;
  for (size_t i = 0; i <= power; ++i) bytes *= binary ? 1024 : 1000;
  return bytes;
}

}  // namespace

absl::StatusOr<absl::Duration> ParseDuration(absl::string_view text) {
  absl::string_view rest = absl::StripAsciiWhitespace(text);
  absl::Duration sum;
  if (absl::ParseDuration(rest, &sum)) return sum;
  if (absl::Status comma = CheckNoComma(rest); !comma.ok()) return comma;
  const int sign = absl::ConsumePrefix(&rest, "-") ? -1 : 1;
  if (sign > 0) absl::ConsumePrefix(&rest, "+");
  sum = absl::ZeroDuration();
  do {
    const absl::string_view number = TakeFirst(&rest, rest.find_first_not_of(kDecimal));
    const absl::string_view unit = TakeFirst(&rest, rest.find_first_of("0123456789.+-, \t"));
    const absl::StatusOr<absl::Duration> part = DurationOf(number, unit);
    if (!part.ok()) return part.status();
    sum += *part;
    if (absl::StartsWith(rest, ",")) TakeFirst(&rest, 1);
  } while (!rest.empty());
  return sign * sum;
}

absl::StatusOr<uint64_t> ParseSize(absl::string_view text) {
  if (absl::Status comma = CheckNoComma(text); !comma.ok()) return comma;
  absl::string_view unit = absl::StripAsciiWhitespace(text);
  const std::pair<absl::string_view, absl::string_view> number =
      absl::StrSplit(TakeFirst(&unit, unit.find_first_not_of(kDecimal)), absl::MaxSplits('.', 1));
  const auto& [whole_digits, fraction_digits] = number;
  const std::optional<uint64_t> bytes = BytesOf(unit);
  if (!whole_digits.empty() && IsOneOf(unit, "k m g t")) {
    const std::string prefix = absl::AsciiStrToUpper(unit);
    return absl::InvalidArgumentError(
        absl::StrCat("can mean powers of 1024 or of 1000; write ", prefix, "iB or ", prefix, "B"));
  }
  uint64_t whole = 0;
  uint64_t fraction = 0;
  if (!bytes.has_value() || whole_digits.size() + fraction_digits.size() == 0 ||
      !absl::SimpleAtoi(absl::StrCat("0", whole_digits), &whole) || fraction_digits.size() > kFractionDigitsMax ||
      !absl::SimpleAtoi(absl::StrCat("0", fraction_digits), &fraction)) {
    return absl::InvalidArgumentError("is not a size, such as 4096, 512MiB or 1.5GB");
  }
  if (*bytes == 1 && !fraction_digits.empty()) {
    return absl::InvalidArgumentError("has a point, but bytes are whole; write 1500 or 1.5kB");
  }
  absl::uint128 scale = 1;
  for (size_t i = 0; i < fraction_digits.size(); ++i) scale *= 10;
  const absl::uint128 size = absl::uint128(whole) * *bytes + (absl::uint128(fraction) * *bytes + scale - 1) / scale;
  if (size > std::numeric_limits<uint64_t>::max()) return absl::InvalidArgumentError("is too large");
  return static_cast<uint64_t>(size);
}

std::string FormatSize(uint64_t bytes) {
  size_t power = 0;
  for (; power < kSizePrefixes.size() && bytes != 0 && bytes % 1024 == 0; ++power) bytes /= 1024;
  return power == 0 ? absl::StrCat(bytes, "B") : absl::StrCat(bytes, kSizePrefixes.substr(power - 1, 1), "iB");
}

absl::StatusOr<double> ParseRate(absl::string_view text) {
  if (absl::Status comma = CheckNoComma(text); !comma.ok()) return comma;
  const std::vector<std::string> parts = absl::StrSplit(
      absl::StrReplaceAll(text, {{" per ", "/"}, {" every ", "/"}, {" in ", "/"}, {" a ", "/"}, {" an ", "/"}}), '/');
  const absl::StatusOr<absl::Duration> time = PeriodOf(parts.size() == 1 ? "s" : absl::StripAsciiWhitespace(parts[1]));
  double count = 0;
  if (parts.size() > 2 || !absl::SimpleAtod(parts[0], &count) || !time.ok() || *time <= absl::ZeroDuration() ||
      *time == absl::InfiniteDuration() || !std::isfinite(count / absl::ToDoubleSeconds(*time))) {
    return absl::InvalidArgumentError("is not a rate, such as 0.5, 10/s, 600/min or 1/day");
  }
  return count / absl::ToDoubleSeconds(*time);
}

absl::StatusOr<bool> ParseSwitch(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  if (IsOneOf(text, "true yes on 1")) return true;
  if (IsOneOf(text, "false no off 0")) return false;
  return absl::InvalidArgumentError("is not true or false, yes or no, on or off");
}

}  // namespace fila
