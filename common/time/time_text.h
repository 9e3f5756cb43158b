// Reads times and time zones as people type them. Errors are as in values.h.
#ifndef FILA_COMMON_TIME_TIME_TEXT_H_
#define FILA_COMMON_TIME_TIME_TEXT_H_

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace fila {

// A name from the time zone database in any case, such as "Europe/Lisbon", or an offset east of UTC, such as "+01:00"
// or "UTC+1". Refuses what depends on the machine: "localtime" and paths. The zone's name() is the one to store, since
// absl::LoadTimeZone gives the same zone for it on every node.
absl::StatusOr<absl::TimeZone> ParseTimeZone(absl::string_view text);

// "2026-12-24 18:30", RFC 3339, or any time that Fila prints. A zone or an offset can follow; without one, the time is
// local, and TZ must be valid (local_zone.h). Without a date, as in "18:30", it is the next such time after `now`.
absl::StatusOr<absl::Time> ParseMoment(absl::string_view text, absl::Time now);

}  // namespace fila

#endif  // FILA_COMMON_TIME_TIME_TEXT_H_
