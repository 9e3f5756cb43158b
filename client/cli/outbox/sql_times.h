// Reads durations and times as PostgreSQL writes them into JSON or text. Pure.
#ifndef FILA_CLIENT_CLI_OUTBOX_SQL_TIMES_H_
#define FILA_CLIENT_CLI_OUTBOX_SQL_TIMES_H_

#include <optional>
#include <string>

#include "absl/time/time.h"

namespace fila::cli {

// Seconds, as 90 or 90s, or an interval in any IntervalStyle. As in PostgreSQL, a month has 30 days.
std::optional<absl::Duration> ParseSqlInterval(const std::string& text);

// A timestamp with its zone, or seconds since 1970.
std::optional<absl::Time> ParseSqlTime(const std::string& text);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_SQL_TIMES_H_
