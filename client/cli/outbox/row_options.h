// Reads the column `options` of the outbox. Pure.
//
// The fields are those of the HTTP API, but SQL makes other values easy to write. Each one that has a single meaning is
// accepted: a number for text, a number or an interval for a duration, a timestamp for a time, and null for nothing.
#ifndef FILA_CLIENT_CLI_OUTBOX_ROW_OPTIONS_H_
#define FILA_CLIENT_CLI_OUTBOX_ROW_OPTIONS_H_

#include <string>
#include <variant>

#include "absl/status/statusor.h"
#include "fila/v1/queue.pb.h"
#include "fila/v1/set.pb.h"

namespace fila::cli {

// What a row asks for.
using RowRequest = std::variant<v1::NewTask, v1::OpenSetRequest, v1::CloseSetRequest>;

// `json` is empty if it is too large. Fails with INVALID_ARGUMENT.
absl::StatusOr<RowRequest> ReadRowOptions(const std::string& json);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_ROW_OPTIONS_H_
