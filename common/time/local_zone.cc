#include "common/time/local_zone.h"

#include <regex.h>

#include <cstdlib>
#include <ctime>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/invariant.h"
#include "common/text/quoted.h"

namespace fila {
namespace {

constexpr absl::Duration kBeyondAnyOffset = absl::Hours(26);

bool MatchesPattern(const std::string& text, const std::string& pattern) {
  regex_t compiled;
  const int error = regcomp(&compiled, absl::StrCat("^(", pattern, ")$").c_str(), REG_EXTENDED | REG_NOSUB);
  FILA_INVARIANT(error == 0, "the pattern is valid");
  const bool matches = regexec(&compiled, text.c_str(), 0, nullptr, 0) == 0;
  regfree(&compiled);
  return matches;
}

// POSIX.1-2024, Base Definitions, section 8.3. The C library follows such rules, but never says that one is wrong.
bool IsPosixRule(const std::string& text) {
  const std::string name = "([A-Za-z]{3,}|<[A-Za-z0-9+-]{3,}>)";
  const std::string after_hours = "(:[0-5]?[0-9]){0,2}";
  const std::string offset = "([+-]?([01]?[0-9]|2[0-4])" + after_hours + ")";
  const std::string up_to_365 = "0*([1-9][0-9]?|[12][0-9][0-9]|3[0-5][0-9]|36[0-5])";
  const std::string day = "(J?" + up_to_365 + "|0+|M(0?[1-9]|1[0-2])[.][1-5][.][0-6])";
  const std::string clock = "(/[+-]?(0?[0-9]?[0-9]|1[0-5][0-9]|16[0-7])" + after_hours + ")";
  const std::string change = "," + day + clock + "?";
  return MatchesPattern(text, name + offset + "(" + name + offset + "?(" + change + change + ")?)?");
}

absl::Duration OffsetOfCLibrary(absl::Time time) {
  const time_t seconds = absl::ToTimeT(time);
  std::tm local = {};
  return absl::Seconds(localtime_r(&seconds, &local) == nullptr ? 0 : local.tm_gmtoff);
}

}  // namespace

ZoneOffsets OffsetsOf(absl::TimeZone zone) {
  return [zone](absl::Time time) { return absl::Seconds(zone.At(time).offset); };
}

absl::StatusOr<ZoneOffsets> LocalOffsets() {
  const char* const variable = std::getenv("TZ");
  const std::string name(absl::StripPrefix(variable == nullptr ? "localtime" : variable, ":"));
  // These need no file: many containers have neither tzdata nor /etc/localtime.
  if (name == "localtime" || name == "/etc/localtime") return OffsetsOf(absl::LocalTimeZone());
  if (name.empty() || MatchesPattern(name, "(Etc/)?(UTC|UCT|GMT|Universal|Zulu)"))
    return OffsetsOf(absl::UTCTimeZone());
  // A file comes before a rule, as in the C library: EST5EDT is both.
  if (absl::TimeZone zone; !absl::StartsWith(name, "libc:") && absl::LoadTimeZone(name, &zone)) return OffsetsOf(zone);
  if (IsPosixRule(name)) {
    tzset();
    return ZoneOffsets(OffsetOfCLibrary);
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "TZ=", Quoted(variable), " is neither a zone that the system knows (package tzdata) nor a rule such as BRT3"));
}

absl::TimeZone LocalZoneAt(absl::Time time) {
  const absl::StatusOr<ZoneOffsets> offsets = LocalOffsets();
  return absl::FixedTimeZone(offsets.ok() ? static_cast<int>(absl::ToInt64Seconds((*offsets)(time))) : 0);
}

absl::Time WhenClocksShow(absl::Time reading, const ZoneOffsets& offsets) {
  absl::Duration before_gap;
  for (absl::Duration away = -kBeyondAnyOffset; away <= kBeyondAnyOffset; away += absl::Hours(1)) {
    const absl::Duration offset = offsets(reading + away);
    if (offsets(reading - offset) == offset) return reading - offset;
    if (away + offset <= absl::ZeroDuration()) before_gap = offset;
  }
  return reading - before_gap;
}

}  // namespace fila
