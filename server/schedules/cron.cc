#include "server/schedules/cron.h"

#include <algorithm>
#include <bit>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace fila::schedules {
namespace {

// The longest wait for any match: February 29 can take 40 years to fall on the same day of the week again.
constexpr int kDaysSearched = 366 * 40;

constexpr uint64_t kAllHours = (uint64_t{1} << 24) - 1;
// Day kFromEnd + n is n days before the last one. Day of the week kFromEnd + n is the last such day of the month.
constexpr int kFromEnd = 32;
constexpr size_t kDayField = 2;
constexpr size_t kWeekdayField = 4;

struct Field {
  std::string name;
  int least;
  int most;
  std::vector<std::string> names;  // of the values, from `least` on
  std::string allowed;
};

const std::vector<Field>& Specification() {
  static const auto& fields = *new std::vector<Field>{
      {"minute", 0, 59, {}, "0-59"},
      {"hour", 0, 23, {}, "0-23"},
      {"day of the month", 1, 31, {}, "1-31, or L for the last"},
      {"month",
       1,
       12,
       {"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"},
       "1-12 or jan-dec"},
      {"day of the week",
       0,
       7,
       {"sun", "mon", "tue", "wed", "thu", "fri", "sat"},
       "0-7 or sun-sat, or friL for the last Friday"},
  };
  return fields;
}

std::string_view Expand(std::string_view text) {
  static constexpr std::pair<std::string_view, std::string_view> kShort[] = {
      {"@hourly", "0 * * * *"},  {"@daily", "0 0 * * *"},  {"@midnight", "0 0 * * *"}, {"@weekly", "0 0 * * 0"},
      {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"},
  };
  for (const auto& [name, expression] : kShort) {
    if (text == name) return expression;
  }
  return text;
}

bool ReadValue(const Field& field, const std::string& text, int* value) {
  const std::string lower = absl::AsciiStrToLower(text);
  const auto name = std::find(field.names.begin(), field.names.end(), lower);
  if (name != field.names.end()) {
    *value = field.least + static_cast<int>(name - field.names.begin());
    return true;
  }
  const bool digits = !text.empty() && std::all_of(text.begin(), text.end(), absl::ascii_isdigit);
  return digits && absl::SimpleAtoi(text, value) && *value >= field.least && *value <= field.most;
}

// One part of a list: "*", "5", "9-17", each perhaps with a step.
bool ReadPart(const Field& field, const std::string& part, uint64_t* bits) {
  const std::vector<std::string> stepped = absl::StrSplit(part, '/');
  const std::vector<std::string> range = absl::StrSplit(stepped[0], '-');
  int first = field.least;
  int last = field.most;
  int step = 1;
  if (stepped.size() > 2 || range.size() > 2) return false;
  if (stepped.size() == 2 && (!absl::SimpleAtoi(stepped[1], &step) || step < 1 || step > field.most)) return false;
  if (stepped[0] != "*") {
    if (!ReadValue(field, range[0], &first)) return false;
    if (range.size() == 2 && !ReadValue(field, range[1], &last)) return false;
    if (range.size() == 1 && stepped.size() == 1) last = first;
    if (last == 0 && first > 0 && field.most == 7) last = 7;  // "fri-sun"
  }
  for (int value = first; value <= last; value += step) *bits |= uint64_t{1} << value;
  return first <= last;
}

// A part with an L, in lower case: "l" and "l-2" for days of the month, "5l" and "fril" for days of the week.
bool ReadFromEnd(size_t index, const std::string& part, uint64_t* bits) {
  const Field& field = Specification()[index];
  int value = 0;
  if (index == kDayField && part.starts_with("l-")) {
    if (!ReadValue(field, part.substr(2), &value) || value == field.most) return false;
  } else if (index == kWeekdayField && part.ends_with('l')) {
    if (!ReadValue(field, part.substr(0, part.size() - 1), &value)) return false;
    value %= 7;
  } else if (index != kDayField || part != "l") {
    return false;
  }
  *bits |= uint64_t{1} << (kFromEnd + value);
  return true;
}

absl::StatusOr<uint64_t> ReadField(size_t index, const std::string& text) {
  const Field& field = Specification()[index];
  uint64_t bits = 0;
  for (const std::string& part : std::vector<std::string>(absl::StrSplit(text, ','))) {
    if (ReadPart(field, part, &bits) || ReadFromEnd(index, part, &bits)) continue;
    return absl::InvalidArgumentError(absl::StrCat("has the ", field.name, " \"", part,
                                                   "\", which must be *, a number (", field.allowed,
                                                   "), an ascending range as 1-5, or one of these with a step as */2"));
  }
  return bits;
}

bool Has(uint64_t bits, int value) { return (bits >> value & 1) != 0; }

// A local time that is skipped comes at the moment of the jump; one that comes twice, the first time.
absl::Time Moment(absl::CivilSecond civil, absl::TimeZone zone) {
  const absl::TimeZone::TimeInfo info = zone.At(civil);
  return info.kind == absl::TimeZone::TimeInfo::SKIPPED ? info.trans : info.pre;
}

}  // namespace

absl::StatusOr<Cron> Cron::Parse(std::string_view text) {
  const std::string lower = absl::AsciiStrToLower(absl::string_view(text.data(), text.size()));
  const std::string expanded(Expand(lower));
  std::vector<std::string> parts = absl::StrSplit(expanded, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (parts.size() != Specification().size()) {
    return absl::InvalidArgumentError(
        "must have five fields (minute, hour, day of the month, month, day of the week), such as \"30 6 * * mon-fri\"; "
        "or be @hourly, @daily, @weekly, @monthly or @yearly. For a fixed interval, use \"every\"");
  }
  Cron cron;
  for (const size_t day : {kDayField, kWeekdayField}) {
    if (parts[day] == "?") parts[day] = "*";
  }
  uint64_t* const fields[] = {&cron.fields_.minutes, &cron.fields_.hours, &cron.fields_.days, &cron.fields_.months,
                              &cron.fields_.weekdays};
  for (size_t i = 0; i < parts.size(); ++i) {
    const absl::StatusOr<uint64_t> bits = ReadField(i, parts[i]);
    if (!bits.ok()) return bits.status();
    *fields[i] = *bits;
  }
  if (Has(cron.fields_.weekdays, 7)) cron.fields_.weekdays |= 1;  // Sunday is both 0 and 7
  cron.every_hour_ = cron.fields_.hours == kAllHours;
  cron.any_day_ = parts[kDayField].front() == '*';
  cron.any_weekday_ = parts[kWeekdayField].front() == '*';
  return cron;
}

bool Cron::Matches(absl::CivilDay day) const {
  if (!Has(fields_.months, day.month())) return false;
  const int weekday = (static_cast<int>(absl::GetWeekday(day)) + 1) % 7;  // absl counts from Monday
  const int days_left = static_cast<int>(absl::CivilDay(absl::CivilMonth(day) + 1) - day) - 1;
  const bool by_day = Has(fields_.days, day.day()) || Has(fields_.days, kFromEnd + days_left);
  const bool by_weekday =
      Has(fields_.weekdays, weekday) || (days_left < 7 && Has(fields_.weekdays, kFromEnd + weekday));
  return any_day_ || any_weekday_ ? by_day && by_weekday : by_day || by_weekday;
}

absl::Time Cron::Next(absl::Time after, absl::TimeZone zone) const {
  return every_hour_ ? NextOfEveryHour(after, zone) : NextOfSomeHours(after, zone);
}

// Goes along the time line, and asks what the clocks show.
absl::Time Cron::NextOfEveryHour(absl::Time after, absl::TimeZone zone) const {
  const absl::TimeZone::CivilInfo now = zone.At(after);
  absl::Time next = after - now.subsecond + absl::Seconds(60 - now.cs.second());
  const absl::CivilDay last = absl::CivilDay(now.cs) + kDaysSearched;
  for (;;) {
    const absl::CivilMinute shown(zone.At(next).cs);
    const absl::CivilDay day(shown);
    if (day > last) return absl::InfiniteFuture();
    if (!Matches(day)) {
      next = std::max(next + absl::Minutes(1), Moment(absl::CivilSecond(day + 1), zone));
    } else if (!Has(fields_.minutes, shown.minute())) {
      next += absl::Minutes(1);
    } else {
      return next;
    }
  }
}

// Goes through the local times that match, and asks when they come.
absl::Time Cron::NextOfSomeHours(absl::Time after, absl::TimeZone zone) const {
  const absl::CivilMinute first = absl::CivilMinute(zone.At(after).cs) + 1;
  const absl::CivilDay last = absl::CivilDay(first) + kDaysSearched;
  for (absl::CivilDay day(first); day <= last; ++day) {
    if (!Matches(day)) continue;
    for (int hour = 0; hour < 24; ++hour) {
      if (!Has(fields_.hours, hour)) continue;
      for (uint64_t minutes = fields_.minutes; minutes != 0; minutes &= minutes - 1) {
        const absl::CivilMinute match(day.year(), day.month(), day.day(), hour, std::countr_zero(minutes));
        if (match < first) continue;
        const absl::Time next = Moment(absl::CivilSecond(match), zone);
        if (next > after) return next;
      }
    }
  }
  return absl::InfiniteFuture();
}

}  // namespace fila::schedules
