// `fila outbox status`: the rows that wait or were refused, and why nothing moves.
#ifndef FILA_CLIENT_CLI_OUTBOX_STATUS_H_
#define FILA_CLIENT_CLI_OUTBOX_STATUS_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "client/cli/base/command.h"
#include "client/cli/outbox/database.h"

namespace fila::cli {

// Lists at most `limit` of each kind; 0 lists all. Fails if the table is unusable, and then prints only the problems.
absl::Status PrintOutboxStatus(const Common& common, Database& database, const std::string& schema, uint64_t limit,
                               Console& console);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_STATUS_H_
