// Cron expressions, against a slow model that lists all times of a day. An input is an expression, then "|", and bytes
// that choose a time zone and a time.
#include <algorithm>
#include <array>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/invariant.h"
#include "server/common/consensus/crc32c.h"
#include "server/schedules/cron.h"
#include "tests/fuzz/target.h"

namespace fila::fuzz {
namespace {

using Texts = std::vector<std::string>;

// Their clocks change at night, at midnight, by half an hour, and never.
constexpr std::array kZones = {"Europe/Berlin", "America/Havana", "America/Santiago", "Australia/Lord_Howe", "UTC"};
constexpr int kYearsSearched = 41;  // February 29 can take 40 years to fall on a Monday again
constexpr int kSundayAtTheEnd = 7;

// The values of a field that the parser has accepted.
std::set<int> ValuesOf(const std::string& field, int least, int most) {
  std::set<int> values;
  for (const std::string& part : Texts(absl::StrSplit(field, ','))) {
    // Counted from the end of the month, and negative: -1 is the last day, or the last Sunday.
    if (part.starts_with('l') || part.ends_with('l')) {
      values.insert(-1 - (part == "l" ? 0 : part[0] == 'l' ? std::stoi(part.substr(2)) : std::stoi(part) % most));
      continue;
    }
    const Texts stepped = absl::StrSplit(part, '/');
    const Texts ends = absl::StrSplit(stepped[0], '-');
    const bool all = ends[0] == "*";
    const int first = all ? least : std::stoi(ends[0]);
    int last = all || (ends.size() == 1 && stepped.size() == 2) ? most : std::stoi(ends.back());
    if (most == kSundayAtTheEnd && first > 0 && last == 0) last = most;
    FILA_INVARIANT(least <= first && first <= last && last <= most, "only values in range are accepted");
    for (int value = first; value <= last; value += stepped.size() == 2 ? std::stoi(stepped[1]) : 1) {
      values.insert(most == kSundayAtTheEnd ? value % most : value);
    }
  }
  return values;
}

Texts FieldsInNumbers(const std::string& expression) {
  const std::string numbers = absl::StrReplaceAll(absl::AsciiStrToLower(expression), {{"@hourly", "0 * * * *"},
                                                                                      {"@daily", "0 0 * * *"},
                                                                                      {"@midnight", "0 0 * * *"},
                                                                                      {"@weekly", "0 0 * * 0"},
                                                                                      {"@monthly", "0 0 1 * *"},
                                                                                      {"@yearly", "0 0 1 1 *"},
                                                                                      {"@annually", "0 0 1 1 *"},
                                                                                      {"?", "*"},
                                                                                      {"jan", "1"},
                                                                                      {"feb", "2"},
                                                                                      {"mar", "3"},
                                                                                      {"apr", "4"},
                                                                                      {"may", "5"},
                                                                                      {"jun", "6"},
                                                                                      {"jul", "7"},
                                                                                      {"aug", "8"},
                                                                                      {"sep", "9"},
                                                                                      {"oct", "10"},
                                                                                      {"nov", "11"},
                                                                                      {"dec", "12"},
                                                                                      {"sun", "0"},
                                                                                      {"mon", "1"},
                                                                                      {"tue", "2"},
                                                                                      {"wed", "3"},
                                                                                      {"thu", "4"},
                                                                                      {"fri", "5"},
                                                                                      {"sat", "6"}});
  return absl::StrSplit(numbers, absl::ByAnyChar(" \t"), absl::SkipEmpty());
}

class Model {
 public:
  explicit Model(const Texts& fields)
      : minutes_(ValuesOf(fields.at(0), 0, 59)),
        hours_(ValuesOf(fields.at(1), 0, 23)),
        days_(ValuesOf(fields.at(2), 1, 31)),
        months_(ValuesOf(fields.at(3), 1, 12)),
        weekdays_(ValuesOf(fields.at(4), 0, kSundayAtTheEnd)),
        every_hour_(hours_.size() == 24),
        either_day_(fields[2][0] != '*' && fields[4][0] != '*') {}

  absl::Time Next(absl::Time after, absl::TimeZone zone) const {
    const absl::CivilDay today = absl::ToCivilDay(after, zone);
    for (absl::CivilDay day = today; day.year() <= today.year() + kYearsSearched; ++day) {
      if (!Has(day)) continue;
      const std::set<absl::Time> times = TimesOf(day, zone);
      if (const auto next = times.upper_bound(after); next != times.end()) return *next;
    }
    return absl::InfiniteFuture();
  }

 private:
  bool Has(absl::CivilDay day) const {
    if (!months_.contains(day.month())) return false;
    const absl::CivilDay a_sunday(2000, 1, 2);
    const int weekday = static_cast<int>((day - a_sunday) % 7);
    int from_end = 1;
    while ((day + from_end).month() == day.month()) ++from_end;
    const bool by_weekday = weekdays_.contains(weekday) || (from_end <= 7 && weekdays_.contains(-1 - weekday));
    const bool by_day = days_.contains(day.day()) || days_.contains(-from_end);
    return either_day_ ? by_weekday || by_day : by_weekday && by_day;
  }

  std::set<absl::Time> TimesOf(absl::CivilDay day, absl::TimeZone zone) const {
    std::set<absl::Time> times;
    for (const int hour : hours_) {
      for (const int minute : minutes_) {
        const auto local = zone.At(absl::CivilSecond(day.year(), day.month(), day.day(), hour, minute, 0));
        const bool skipped = local.kind == absl::TimeZone::TimeInfo::SKIPPED;
        if (every_hour_ && !skipped) times.insert({local.pre, local.post});
        if (!every_hour_) times.insert(skipped ? local.trans : local.pre);
      }
    }
    return times;
  }

  std::set<int> minutes_, hours_, days_, months_, weekdays_;
  bool every_hour_;
  bool either_day_;
};

// Within 18 hours of a change of the clocks, from 2025 to 2109.
absl::Time TimeOf(uint32_t random, absl::TimeZone zone) {
  absl::Time time = absl::FromCivil(absl::CivilMonth(2025) + random % 1021, zone);
  if (absl::TimeZone::CivilTransition change; zone.NextTransition(time, &change)) {
    time = absl::FromCivil(change.from, zone);
  }
  return time + absl::Milliseconds(500) * (random >> 14) - absl::Hours(18);
}

void Check(std::string_view input) {
  const std::string expression(input.substr(0, input.find('|')));
  const absl::StatusOr<schedules::Cron> cron = schedules::Cron::Parse(expression);
  FILA_INVARIANT(cron.ok() || absl::IsInvalidArgument(cron.status()), "a bad expression is the caller's mistake");
  if (!cron.ok()) return;
  const uint32_t random = Crc32c(input.substr(expression.size()));
  absl::TimeZone zone;
  FILA_INVARIANT(absl::LoadTimeZone(kZones[random % kZones.size()], &zone), "tzdata is installed");
  const Model model(FieldsInNumbers(expression));
  absl::Time after = TimeOf(random, zone);
  for (int ticks = 0; ticks < 2 && after != absl::InfiniteFuture(); ++ticks) {
    const absl::Time next = cron->Next(after, zone);
    FILA_INVARIANT(next == model.Next(after, zone),
                   "the model has the same tick after " + absl::FormatTime(after, zone) + " in " + zone.name());
    after = next;
  }
}

}  // namespace

Target CronTarget() {
  return {.name = "Cron",
          .check = Check,
          .seeds = {"30 2 * * *|a", "*/20 * * * *|b", "0,45 0-3/2 1 jan-oct fri-sun|c", "0 0 29 2 */7|d", "@weekly|e"},
          .words = {"*/", "@hourly", "@yearly", "feb", "sun", "31", "59", " * ", "?", "L", "L-2"}};
}

}  // namespace fila::fuzz
