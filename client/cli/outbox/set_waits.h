// What the columns `waits_for` and `error` say about the rows of sets. A relay reads these texts too, so any relay
// knows which rows it can pass, and which ones hold a close.
#ifndef FILA_CLIENT_CLI_OUTBOX_SET_WAITS_H_
#define FILA_CLIENT_CLI_OUTBOX_SET_WAITS_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "client/cli/outbox/fate_sql.h"

namespace fila::cli {

// The start of `waits_for`, if later rows pass this one. It goes on with " for row ID" or with ": " and Fila's reason.
inline constexpr char kSetWaits[] = "its set waits";
inline constexpr char kSetWaitsForRow[] = "its set waits for row ";
// After that id, if the row has an error.
inline constexpr char kWhichWasRefused[] = " (refused): mend or delete that row";
// The start of `error`, followed by that row's id.
inline constexpr char kOpenWasRefused[] = "its set was not opened: see row ";
// The start of `error`, if the row's set was not open, and the table had no row to open it. If there was no such set,
// the row may have come before its open.
inline constexpr char kCameTooLate[] = "its set had finished: ";
inline constexpr char kFoundNoSet[] = "no row opens its set: ";

// SQL: whether a row with this error has done its work.
inline std::string WasRelayedSql(const std::string& error) {
  return absl::Substitute("starts_with($0, $$$$$1$$$$)", error, kRelayedButKept);
}

// SQL: whether a row with this error holds the close of its set. One that came too late belongs to an earlier set.
inline std::string HoldsCloseSql(const std::string& error) {
  return absl::StrCat("(NOT starts_with(", error, ", '", kCameTooLate, "') AND NOT ", WasRelayedSql(error), ")");
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_SET_WAITS_H_
