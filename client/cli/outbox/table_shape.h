// What the table fila_outbox should look like, and how to read one that an application's tools have changed.
#ifndef FILA_CLIENT_CLI_OUTBOX_TABLE_SHAPE_H_
#define FILA_CLIENT_CLI_OUTBOX_TABLE_SHAPE_H_

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/cli/outbox/database.h"

namespace fila::cli {

// The start of `error`, if the column `options` is not of type jsonb and can't be cast to it.
inline constexpr char kOptionsAreNoJson[] = "options is not valid JSON: ";

// How a row names a set.
enum class Naming { kOpenOrClose, kMember };

// The table's name for SQL. Without a schema, the search_path decides.
std::string OutboxName(const std::string& schema);
// The SQL that creates the table. It can be repeated.
std::string OutboxSchemaSql(const std::string& schema);

struct TableShape {
  // A subquery with the table's columns in their usual types, and with options_bytes.
  std::string Rows() const;
  // The same for the rows that name one of these sets, up to the id `last`. They have the set as set_name. `literals`
  // are SQL, and all differ.
  std::string RowsOfSets(Naming naming, const std::vector<std::string>& literals,
                         int64_t last = std::numeric_limits<int64_t>::max()) const;

  std::string name;                        // for SQL
  std::string oid = {};                    // empty if there is no such table
  std::vector<std::string> problems = {};  // why no relay can use it
  std::string error_type = {};
  std::string waits_for_type = {};
  bool read_only = false;  // the server is, as a standby is
  bool options_are_jsonb = true;
  bool created_at_has_zone = true;
  bool id_has_default = true;
  bool queue_can_be_null = false;
  bool has_indexes_of_sets = false;
  bool can_resist = false;  // a trigger, rule or constraint may keep a row from being changed or deleted
};

// Reads only the catalog.
absl::StatusOr<TableShape> InspectOutbox(Database& database, const std::string& schema);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_TABLE_SHAPE_H_
