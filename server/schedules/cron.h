// Cron expressions: at which times they match.
#ifndef FILA_SERVER_SCHEDULES_CRON_H_
#define FILA_SERVER_SCHEDULES_CRON_H_

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"

namespace fila::schedules {

// Five fields as in crontab(5): minute, hour, day of the month, month, day of the week. Each is "*" or a list of
// numbers and ranges, perhaps with a step: "0,30", "9-17", "*/5". Months and days of the week have names, too. If both
// fields for the day are restricted, a day must match only one of them. "@hourly", "@daily", "@weekly", "@monthly" and
// "@yearly" are short for the usual expressions.
//
// In the fields for the day, "?" is the same as "*". "L" is the last day of the month, "L-2" two days before it, and
// "friL" or "5L" the month's last Friday.
class Cron {
 public:
  // INVALID_ARGUMENT, with a rule for people, such as "must have five fields".
  static absl::StatusOr<Cron> Parse(std::string_view text);

  // The first match after `after`. InfiniteFuture if there is none, as for February 30.
  //
  // Clocks that are set forward or back: if all hours match, this counts every hour that passes. Otherwise, every local
  // time matches once: one that is skipped at the moment of the jump, and one that comes twice only the first time.
  absl::Time Next(absl::Time after, absl::TimeZone zone) const;

 private:
  // Bit n: the field matches n. Bits from 32 on in `days` and `weekdays` count from the end of the month.
  struct Fields {
    uint64_t minutes = 0;
    uint64_t hours = 0;
    uint64_t days = 0;
    uint64_t months = 0;
    uint64_t weekdays = 0;  // from Sunday
  };

  bool Matches(absl::CivilDay day) const;
  absl::Time NextOfEveryHour(absl::Time after, absl::TimeZone zone) const;
  absl::Time NextOfSomeHours(absl::Time after, absl::TimeZone zone) const;

  Fields fields_;
  bool every_hour_ = false;
  bool any_day_ = false;  // of the month
  bool any_weekday_ = false;
};

}  // namespace fila::schedules

#endif  // FILA_SERVER_SCHEDULES_CRON_H_
