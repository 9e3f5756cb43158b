#include "client/cli/outbox/table_shape.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/substitute.h"

namespace fila::cli {
namespace {

// Rails' schema dump loses an identity column, but keeps a bigserial. That needs a right to its sequence, which allows
// only drawing numbers. With the grant, INSERT on the table is enough for a writer.
constexpr char kCreateOutboxSql[] = R"(CREATE TABLE IF NOT EXISTS $0fila_outbox (
  id            bigserial PRIMARY KEY,
  queue         text NOT NULL,
  payload       text,
  payload_bytes bytea,
  task_id       text NOT NULL DEFAULT gen_random_uuid()::text,
  options       jsonb,
  created_at    timestamptz NOT NULL DEFAULT clock_timestamp(),
  error         text,
  waits_for     text,
  CONSTRAINT fila_outbox_one_payload CHECK (payload IS NULL OR payload_bytes IS NULL)
);
CREATE INDEX IF NOT EXISTS fila_outbox_waiting ON $0fila_outbox (queue, id) WHERE error IS NULL;
CREATE INDEX IF NOT EXISTS fila_outbox_sets ON $0fila_outbox
  ($1, id)
  WHERE $2;
CREATE INDEX IF NOT EXISTS fila_outbox_members ON $0fila_outbox ($3, id)
  WHERE $4;
GRANT USAGE ON SEQUENCE $0fila_outbox_id_seq TO PUBLIC;
)";

// Both are valid for any type of `options`, so that a migration can change it. `left` keeps a bad row insertable.
struct SetIndex {
  const char* key;
  const char* condition;
};
constexpr SetIndex kIndexOfSets = {
    "left(coalesce(options::text::jsonb->>'open_set', options::text::jsonb->>'close_set'), 81)",
    R"(strpos(options::text, '_set"') > 0)"};
constexpr SetIndex kIndexOfMembers = {"left(options::text::jsonb->>'set', 81)",
                                      R"(strpos(options::text, '"set"') > 0)"};

constexpr char kInspectOutboxSql[] = R"(
SELECT attname, coalesce(base.typname, own.typname), format_type(atttypid, atttypmod), attnotnull, atttypmod,
       atthasdef OR attidentity <> '', class.oid, current_setting('transaction_read_only'),
       row_security_active(class.oid),
       relhastriggers OR relhasrules OR relhassubclass OR EXISTS (
         SELECT FROM pg_constraint WHERE conrelid = class.oid AND contype NOT IN ('p', 'n')
           AND NOT (convalidated AND conname = 'fila_outbox_one_payload')),
       (SELECT count(*) = 2 FROM pg_index JOIN pg_class AS index ON index.oid = indexrelid
        WHERE indrelid = class.oid AND indisvalid AND index.relname IN ('fila_outbox_sets', 'fila_outbox_members')),
       relkind = 'v'
FROM pg_class AS class JOIN pg_attribute ON attrelid = class.oid AND attnum > 0 AND NOT attisdropped
  JOIN pg_type AS own ON own.oid = atttypid LEFT JOIN pg_type AS base ON base.oid = own.typbasetype
WHERE class.oid = to_regclass($0))";

// Text that is no JSON, or too large to be sent, must still show which set it names.
constexpr char kOptionsFromTextSql[] = R"sql(
CASE WHEN starts_with(error, '$0') OR octet_length(options::text) > 1048576 THEN (
  SELECT coalesce(jsonb_object_agg(pair[1], pair[2]), '{}')
  FROM regexp_matches(left(options::text, 1048576), '"((?:open_|close_)?set)"\s*:\s*"([a-z0-9._-]+)"', 'g') AS pair)
ELSE nullif(options::text, '')::jsonb END)sql";

constexpr int kNoteLengthMin = 100;

struct WantedColumn {
  const char* name;
  const char* type;
  const char* accepted;  // as pg_type names them
};
constexpr WantedColumn kWantedColumns[] = {
    {"id", "bigserial", "int8 int4 int2"},
    {"queue", "text", "text varchar"},
    {"payload", "text", "text varchar json jsonb"},
    {"payload_bytes", "bytea", "bytea"},
    {"task_id", "text", "text varchar bpchar uuid int8 int4"},
    {"options", "jsonb", "jsonb json text varchar"},
    {"created_at", "timestamptz", "timestamptz timestamp"},
    {"error", "text", "text varchar"},
    {"waits_for", "text", "text varchar"},
};

struct FoundColumn {
  std::string base_type;
  std::string type;
  bool not_null = false;
  double length = -1;
  bool has_default = false;
};

std::string SchemaPrefix(const std::string& schema) {
  return schema.empty() ? "" : absl::StrCat("\"", absl::StrReplaceAll(schema, {{"\"", "\"\""}}), "\".");
}

// Empty if a relay can use the column.
std::string WhyUnusable(const WantedColumn& wanted, const FoundColumn& found) {
  if (found.type.empty()) return absl::StrCat("is missing; add it as ", wanted.type);
  const std::string name = wanted.name;
  const bool is_note = name == "error" || name == "waits_for";
  const std::vector<std::string> accepted = absl::StrSplit(wanted.accepted, ' ');
  if (std::ranges::count(accepted, found.base_type) == 0 ||
      (is_note && found.length >= 0 && found.length < kNoteLengthMin)) {
    return absl::StrCat("has the type ", found.type, "; change it to ", wanted.type);
  }
  if (is_note && found.not_null) return "must allow NULL";
  if (name == "error" && found.has_default) return "must have no default";
  return name == "id" && !found.not_null ? "must be NOT NULL" : "";
}

}  // namespace

std::string OutboxName(const std::string& schema) { return SchemaPrefix(schema) + "fila_outbox"; }

std::string OutboxSchemaSql(const std::string& schema) {
  return absl::Substitute(kCreateOutboxSql, SchemaPrefix(schema), kIndexOfSets.key, kIndexOfSets.condition,
                          kIndexOfMembers.key, kIndexOfMembers.condition);
}

std::string TableShape::Rows() const {
  return absl::StrCat(
      "(SELECT id, queue::text, payload::text, payload_bytes, task_id::text, created_at, error::text, waits_for::text,",
      options_are_jsonb ? "options" : absl::Substitute(kOptionsFromTextSql, kOptionsAreNoJson), " AS options,",
      options_are_jsonb ? "pg_column_size(options)" : "octet_length(options::text)", " AS options_bytes FROM ", name,
      ")");
}

// OFFSET and the pair keep the planner on the index, whatever its statistics say. Without the index, one scan looks
// each row's set up in a JSON object.
std::string TableShape::RowsOfSets(Naming naming, const std::vector<std::string>& literals, int64_t last) const {
  const bool of_members = naming == Naming::kMember;
  const std::string names = absl::StrCat("ARRAY[", absl::StrJoin(literals, ","), "]::text[]");
  if (!has_indexes_of_sets) {
    return absl::Substitute(
        "(SELECT *, $2 AS set_name FROM $1 AS typed WHERE id <= $3 AND (SELECT jsonb_object($0, $0)) ? ($2))", names,
        Rows(), of_members ? "options->>'set'" : "coalesce(options->>'open_set', options->>'close_set')", last);
  }
  const SetIndex& index = of_members ? kIndexOfMembers : kIndexOfSets;
  return absl::Substitute(
      "(SELECT * FROM unnest($0) AS set_name, LATERAL (SELECT * FROM $1 AS typed "
      "WHERE $2 AND $3 >= set_name AND ($3, id) <= (set_name, $4::bigint) OFFSET 0) AS found)",
      names, Rows(), index.condition, index.key, last);
}

absl::StatusOr<TableShape> InspectOutbox(Database& database, const std::string& schema) {
  TableShape shape{.name = OutboxName(schema)};
  const auto found = database.Run(absl::Substitute(kInspectOutboxSql, database.Literal(shape.name)));
  if (!found.ok()) return found.status();
  if (found->size() == 0) {
    shape.problems.push_back(absl::StrCat("there is no table ", shape.name, schema.empty() ? " in the search_path" : "",
                                          "; fila outbox schema prints the SQL that creates it"));
    return shape;
  }
  std::map<std::string, FoundColumn> columns;
  for (int i = 0; i < found->size(); ++i) {
    columns[found->Text(i, 0)] = {.base_type = found->Text(i, 1),
                                  .type = found->Text(i, 2),
                                  .not_null = found->Text(i, 3) == "t",
                                  .length = found->Number(i, 4),
                                  .has_default = found->Text(i, 5) == "t"};
  }
  // The catalog shows neither constraints nor defaults through a view.
  if (found->Text(0, 11) == "t") columns["id"].not_null = columns["id"].has_default = true;
  for (const WantedColumn& wanted : kWantedColumns) {
    const std::string why = WhyUnusable(wanted, columns[wanted.name]);
    if (!why.empty()) shape.problems.push_back(absl::StrCat("the column ", wanted.name, " of ", shape.name, " ", why));
  }
  if (found->Text(0, 8) == "t") {
    shape.problems.push_back(absl::StrCat("row-level security can hide rows of ", shape.name,
                                          " from this user; make it the table's owner, or give it BYPASSRLS"));
  }
  shape.oid = found->Text(0, 6);
  shape.error_type = columns["error"].type;
  shape.waits_for_type = columns["waits_for"].type;
  shape.read_only = found->Text(0, 7) == "on";
  shape.options_are_jsonb = columns["options"].base_type == "jsonb";
  shape.created_at_has_zone = columns["created_at"].base_type == "timestamptz";
  shape.id_has_default = columns["id"].has_default;
  shape.queue_can_be_null = !columns["queue"].not_null;
  shape.has_indexes_of_sets = shape.options_are_jsonb && found->Text(0, 10) == "t";
  shape.can_resist = found->Text(0, 9) == "t";
  return shape;
}

}  // namespace fila::cli
