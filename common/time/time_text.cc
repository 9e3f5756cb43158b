#include "common/time/time_text.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/civil_time.h"
#include "common/time/local_zone.h"

namespace fila {
namespace {

constexpr absl::Duration kOffsetMax = absl::Hours(14);

bool IsUtc(absl::string_view name) {
  return absl::EqualsIgnoreCase(name, "UTC") || absl::EqualsIgnoreCase(name, "GMT") ||
         absl::EqualsIgnoreCase(name, "Z");
}

// "+01:00", "-0330" or "UTC+1". Also the names that Abseil gives to such zones, as "Fixed/UTC+01:00:00".
std::optional<absl::TimeZone> ZoneOfOffset(absl::string_view text) {
  absl::ConsumePrefix(&text, "Fixed/");
  if (IsUtc(text.substr(0, 3))) text = text.substr(std::min<size_t>(3, text.size()));
  if (text.size() < 2 || (text[0] != '+' && text[0] != '-')) return std::nullopt;
  const bool one_digit = text.size() == 2 || text[2] == ':';
  const std::string offset = absl::StrCat(text.substr(0, 1), one_digit ? "0" : "", text.substr(1));
  absl::Time midnight;  // on the first day of 1970
  if (!absl::ParseTime("%E*z", offset, &midnight, nullptr)) return std::nullopt;
  const absl::Duration east = absl::UnixEpoch() - midnight;
  if (absl::AbsDuration(east) > kOffsetMax) return std::nullopt;
  return absl::FixedTimeZone(static_cast<int>(absl::ToInt64Seconds(east)));
}

std::filesystem::path ZoneDatabase() {
  const char* const variable = std::getenv("TZDIR");
  return variable != nullptr && *variable != '\0' ? variable : "/usr/share/zoneinfo";
}

// Returns the name as the database spells it. Looking first also keeps Abseil from remembering every wrong name.
std::optional<std::string> SpellingOf(const std::vector<std::string>& parts) {
  const std::filesystem::path database = ZoneDatabase();
  std::filesystem::path name;
  for (const std::string& part : parts) {
    std::error_code error;
    std::filesystem::directory_iterator entry(database / name, error);
    while (entry != end(entry) && !absl::EqualsIgnoreCase(entry->path().filename().string(), part)) {
      entry.increment(error);
    }
    if (entry == end(entry)) return std::nullopt;
    name /= entry->path().filename();
  }
  return name.string();
}

// Debian 13 and Ubuntu 24.04 have the files of former names, such as Asia/Calcutta, in a package of their own. The
// database's summary still lists them, as "L Asia/Kolkata Asia/Calcutta". Returns the spelling of today's name.
std::optional<std::string> SuccessorOf(absl::string_view name) {
  std::ifstream summary(ZoneDatabase() / "tzdata.zi");
  for (std::string line; std::getline(summary, line);) {
    if (!line.starts_with("L ")) continue;
    const std::vector<absl::string_view> words = absl::StrSplit(line, ' ');
    if (words.size() == 3 && absl::EqualsIgnoreCase(words[2], name)) return SpellingOf(absl::StrSplit(words[1], '/'));
  }
  return std::nullopt;
}

// A time as somebody wrote it, without the name of a zone.
struct WrittenTime {
  absl::Time in_utc;  // without an offset, as if it were UTC; without a date, around the first day of 1970
  bool has_date = false;
  bool has_offset = false;
};

std::optional<WrittenTime> ParseWritten(absl::string_view text) {
  if (absl::StartsWith(text, "infinite-")) return std::nullopt;  // Abseil accepts this for any format
  for (const char* date : {"", "%Y-%m-%d ", "%Y-%m-%d%ET", "%E4Y/%m/%d ", "%a, %d %b %E4Y "}) {
    for (const char* offset : {"", " %Ez"}) {
      for (const char* clock : {"%H:%M", "%H:%M:%E*S", "%I:%M %p", "%I:%M:%S %p", "%I %p"}) {
        if (absl::Time time; absl::ParseTime(absl::StrCat(date, clock, offset), text, &time, nullptr)) {
          return WrittenTime{.in_utc = time, .has_date = *date != '\0', .has_offset = *offset != '\0'};
        }
      }
    }
  }
  return std::nullopt;
}

// The first time after `now` at which the clocks of `zone` show the time of day that those of UTC show at `time`.
absl::Time NextTimeOfDay(absl::Time time, const ZoneOffsets& zone, absl::Time now) {
  const absl::TimeZone utc = absl::UTCTimeZone();
  const absl::CivilSecond clock = absl::ToCivilSecond(time, utc);
  const absl::CivilDay today = absl::ToCivilDay(now + zone(now), utc);
  const auto on = [&](absl::CivilDay day) {
    const absl::CivilSecond reading = absl::CivilSecond(day) + (clock - absl::CivilSecond(absl::CivilDay(clock)));
    return WhenClocksShow(absl::FromCivil(reading, utc), zone);
  };
  return on(today) > now ? on(today) : on(today + 1);
}

// An offset in `written` overrides `zone`.
absl::Time MomentIn(const WrittenTime& written, ZoneOffsets zone, absl::Time now) {
  if (written.has_offset) zone = OffsetsOf(absl::UTCTimeZone());
  return written.has_date ? WhenClocksShow(written.in_utc, zone) : NextTimeOfDay(written.in_utc, zone, now);
}

absl::Status NoMoment(absl::string_view text) {
  if (absl::CivilDay day; text.size() == 10 && absl::ParseCivilTime(text, &day)) {
    return absl::InvalidArgumentError(absl::StrCat("is not a time: add the time of day, as in \"", text, " 09:00\""));
  }
  const absl::string_view first = text.substr(0, text.find(' '));
  const std::vector<absl::string_view> date = absl::StrSplit(first, absl::ByAnyChar("/.-"));
  if (date.size() == 3 && date[0].size() <= 2) {
    return absl::InvalidArgumentError("can have the day or the month first; start with the year: \"2026-12-24 18:30\"");
  }
  return absl::InvalidArgumentError("is not a time, such as 18:30, \"2026-12-24 18:30\" or 2026-12-24T18:30:00Z");
}

}  // namespace

absl::StatusOr<absl::TimeZone> ParseTimeZone(absl::string_view text) {
  constexpr size_t kZoneBytesMax = 256;  // the longest name has about 40
  if (text.size() > kZoneBytesMax) return absl::InvalidArgumentError("is too long; give a name such as Europe/Lisbon");
  text = absl::StripAsciiWhitespace(text);
  if (absl::EqualsIgnoreCase(text, "UTC") || text == "Z") return absl::UTCTimeZone();
  const std::vector<std::string> parts = absl::StrSplit(absl::StrReplaceAll(text, {{" ", "_"}}), '/');
  const std::string last = absl::AsciiStrToLower(parts.back());
  if (last == "localtime" || last == "local" || last == "posixrules" || absl::StartsWith(text, "libc:")) {
    return absl::InvalidArgumentError("can be a different zone on each node; give a name such as Europe/Lisbon");
  }
  if (absl::StartsWith(text, "/") || absl::StartsWith(text, "file:") || absl::StrContains(text, "./")) {
    return absl::InvalidArgumentError("is a path, which can differ between nodes; give a name such as Europe/Lisbon");
  }
  absl::TimeZone zone;
  if (const auto name = SpellingOf(parts); name.has_value() && absl::LoadTimeZone(*name, &zone)) return zone;
  if (const auto fixed = ZoneOfOffset(text)) return *fixed;
  if (const auto name = SuccessorOf(absl::StrJoin(parts, "/")); name && absl::LoadTimeZone(*name, &zone)) return zone;
  return absl::InvalidArgumentError("must be a name that the system knows (package tzdata), such as Europe/Lisbon");
}

absl::StatusOr<absl::Time> ParseMoment(absl::string_view text, absl::Time now) {
  text = absl::StripAsciiWhitespace(text);
  const ZoneOffsets utc = OffsetsOf(absl::UTCTimeZone());
  if (const std::optional<WrittenTime> written = ParseWritten(text)) {
    const absl::StatusOr<ZoneOffsets> local = written->has_offset ? utc : LocalOffsets();
    if (local.ok()) return MomentIn(*written, *local, now);
    return absl::InvalidArgumentError(absl::StrCat("is a local time, but ", local.status().message(),
                                                   "; correct TZ, or add an offset such as +01:00 to the time"));
  }
  const size_t space = text.rfind(' ');
  if (space == absl::string_view::npos) return NoMoment(text);
  const absl::string_view name = text.substr(space + 1);
  const std::optional<WrittenTime> written = ParseWritten(text.substr(0, space));
  if (!written.has_value()) return NoMoment(text);
  if (IsUtc(name)) return MomentIn(*written, utc, now);
  // Abbreviations have several meanings, and the database's "CET" has summer time.
  const absl::StatusOr<absl::TimeZone> zone = ParseTimeZone(name);
  if (!zone.ok() || name.find_first_of("/+-") == absl::string_view::npos) {
    return absl::InvalidArgumentError(
        "has an unknown or ambiguous time zone; give UTC, an offset such as +01:00, or a name such as Europe/Lisbon");
  }
  return MomentIn(*written, OffsetsOf(*zone), now);
}

}  // namespace fila
