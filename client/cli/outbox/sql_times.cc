#include "client/cli/outbox/sql_times.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace fila::cli {
namespace {

constexpr double kSqlDay = 86'400;
constexpr double kSqlMonth = 30 * kSqlDay;
constexpr double kSqlYear = 365.25 * kSqlDay;
constexpr double kSqlSecondsMax = 1e11;  // far beyond what a node accepts, and within what protobuf does
constexpr double kUnixSecondsMin = 1e9;  // in 2001; a smaller number is a date, a year or a duration

struct SqlUnit {
  const char* names;
  double seconds;
};
constexpr SqlUnit kSqlUnits[] = {{" us microsecond microseconds ", 1e-6}, {" ms millisecond milliseconds ", 1e-3},
                                 {" s sec secs second seconds ", 1},      {" m min mins minute minutes ", 60},
                                 {" h hr hrs hour hours ", 3600},         {" d day days ", kSqlDay},
                                 {" w week weeks ", 7 * kSqlDay},         {" mon mons month months ", kSqlMonth},
                                 {" y yr yrs year years ", kSqlYear}};

std::optional<double> SqlNumber(absl::string_view text) {
  double number = 0;
  if (!absl::SimpleAtod(text, &number) || !std::isfinite(number)) return std::nullopt;
  return number;
}

std::optional<double> SecondsOfUnit(absl::string_view name) {
  for (const SqlUnit& unit : kSqlUnits) {
    if (absl::StrContains(unit.names, absl::StrCat(" ", name, " "))) return unit.seconds;
  }
  return std::nullopt;
}

// Removes and returns the first characters of `text` that are among `these`.
absl::string_view TakeAmong(absl::string_view& text, absl::string_view these) {
  const absl::string_view taken = text.substr(0, text.find_first_not_of(these));
  text.remove_prefix(taken.size());
  return taken;
}

// "1y2m3dt4h5m6.5s", after the P.
std::optional<double> SecondsOfIso(absl::string_view text) {
  std::optional<double> sum;
  for (bool in_time = false; !text.empty(); text.remove_prefix(1)) {
    if (absl::ConsumePrefix(&text, "t")) in_time = true;
    const std::optional<double> number = SqlNumber(TakeAmong(text, "+-.0123456789"));
    if (!number.has_value() || text.empty()) return std::nullopt;
    const std::optional<double> unit = text[0] == 'm' && !in_time ? kSqlMonth : SecondsOfUnit(text.substr(0, 1));
    if (!unit.has_value()) return std::nullopt;
    sum = sum.value_or(0) + *number * *unit;
  }
  return sum;
}

// "4:05:06.5", or years and months as "1-2", without a sign.
std::optional<double> SecondsOfParts(absl::string_view text, char separator, const std::vector<double>& units) {
  const std::vector<absl::string_view> parts = absl::StrSplit(text, separator);
  if (parts.size() > units.size()) return std::nullopt;
  double sum = 0;
  for (size_t i = 0; i < parts.size(); ++i) {
    const std::optional<double> number = SqlNumber(parts[i]);
    if (!number.has_value() || *number < 0) return std::nullopt;
    sum += *number * units[i];
  }
  return sum;
}

// One field, after its sign. A number without a unit is the days before a time.
std::optional<double> TakeSqlField(absl::string_view& text, bool& has_unit) {
  const absl::string_view digits = TakeAmong(text, "-.:0123456789");
  TakeAmong(text, " ");
  if (absl::StrContains(digits, ':')) return SecondsOfParts(digits, ':', {3600, 60, 1});
  if (absl::StrContains(digits, '-')) return SecondsOfParts(digits, '-', {kSqlYear, kSqlMonth});
  const absl::string_view name = TakeAmong(text, "abcdefghijklmnopqrstuvwxyz");
  has_unit = has_unit || !name.empty();
  const std::optional<double> number = SqlNumber(digits);
  const std::optional<double> unit = name.empty() && absl::StrContains(text, ':') ? kSqlDay : SecondsOfUnit(name);
  if (!number.has_value() || !unit.has_value()) return std::nullopt;
  return *number * *unit;
}

std::optional<double> SecondsOfInterval(absl::string_view text) {
  if (absl::ConsumePrefix(&text, "p")) return SecondsOfIso(text);
  absl::ConsumePrefix(&text, "@ ");
  if (const std::optional<double> seconds = SqlNumber(absl::StripSuffix(text, "s"))) return seconds;
  const double direction = absl::ConsumeSuffix(&text, " ago") ? -1 : 1;
  std::optional<double> sum;
  double sign = 1;
  for (bool has_unit = false; !text.empty(); TakeAmong(text, " ,")) {
    // In the SQL standard's style, which has no units, a sign also applies to the later fields.
    if (absl::ConsumePrefix(&text, "-")) {
      sign = -1;
    } else if (absl::ConsumePrefix(&text, "+") || has_unit) {
      sign = 1;
    }
    const std::optional<double> seconds = TakeSqlField(text, has_unit);
    if (!seconds.has_value()) return std::nullopt;
    sum = sum.value_or(0) + direction * sign * *seconds;
  }
  return sum;
}

}  // namespace

std::optional<absl::Duration> ParseSqlInterval(const std::string& text) {
  const std::optional<double> seconds = SecondsOfInterval(absl::AsciiStrToLower(absl::StripAsciiWhitespace(text)));
  if (!seconds.has_value() || !(std::abs(*seconds) < kSqlSecondsMax)) return std::nullopt;
  return absl::Seconds(*seconds);
}

std::optional<absl::Time> ParseSqlTime(const std::string& text) {
  if (const std::optional<double> seconds = SqlNumber(text)) {
    if (*seconds < kUnixSecondsMin || *seconds > kSqlSecondsMax) return std::nullopt;
    return absl::UnixEpoch() + absl::Seconds(*seconds);
  }
  for (const char* format : {"%Y-%m-%d%ET%H:%M:%E*S%E*z", "%Y-%m-%d %H:%M:%E*S %E*z"}) {
    absl::Time time;
    if (!absl::ParseTime(format, text, &time, nullptr)) continue;
    if (time < absl::UnixEpoch() + absl::Seconds(kSqlSecondsMax)) return std::max(time, absl::UnixEpoch());
  }
  return std::nullopt;
}

}  // namespace fila::cli
