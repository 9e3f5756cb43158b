// What becomes of a row of the outbox, and the SQL that writes it down.
#ifndef FILA_CLIENT_CLI_OUTBOX_FATE_SQL_H_
#define FILA_CLIENT_CLI_OUTBOX_FATE_SQL_H_

#include <cstdint>
#include <string>
#include <vector>

#include "client/cli/outbox/database.h"
#include "client/cli/outbox/table_shape.h"

namespace fila::cli {

// The start of `error`, if the row has done its work and only could not be deleted.
inline constexpr char kRelayedButKept[] = "it was relayed, but can't be deleted: ";
inline constexpr char kCreatedKeySql[] = "coalesce(extract(epoch FROM created_at)::text, 'none')";

// After a failover of the database, a new row can get the id of a lost one. So the time is a part of the key.
struct RowKey {
  int64_t id = 0;
  std::string created;  // kCreatedKeySql
};

// What a relay has yet to write down about a row.
struct RowFate {
  enum class Kind { kRelayed, kRefused, kWaits };
  RowKey key;
  Kind kind = Kind::kRelayed;
  std::string why = {};
};

// Deletes and marks the rows. One row that resists makes it fail, or stays unnoticed.
std::string FatesSql(const Database& database, const TableShape& shape, const std::vector<RowFate>& fates);

// The same for a table that can resist. A relayed row that stays gets an error. Returns the id and the reason for each
// row that could not be marked either.
std::string CarefulFatesSql(const Database& database, const TableShape& shape, const std::vector<RowFate>& fates);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_FATE_SQL_H_
