#include "client/cli/outbox/status.h"

#include <ostream>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/substitute.h"
#include "absl/time/clock.h"
#include "client/cli/base/json.h"
#include "client/cli/base/output.h"
#include "client/cli/base/table.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/set_waits.h"
#include "client/cli/outbox/table_shape.h"
#include "common/proto/proto_time.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr int kRelayLooks = 20;
constexpr absl::Duration kRelayLookPause = absl::Milliseconds(50);

// One statement, so that the counts and the list agree. It reads options without a cast, which could fail.
constexpr char kOutboxStatusSql[] = R"(
WITH outbox AS NOT MATERIALIZED (
  SELECT id, queue::text, task_id::text, error::text, waits_for::text, $3 AS created_at, $4 AS options FROM $2),
queues AS (
  SELECT left(queue, 100) AS queue, count(*) FILTER (WHERE error IS NULL) AS waiting, count(error) AS refused,
         min(created_at) FILTER (WHERE error IS NULL AND isfinite(created_at)) AS waiting_since,
         coalesce(max(waits_for) FILTER (WHERE error IS NULL AND NOT starts_with(waits_for, '$1')
                                           AND NOT starts_with(waits_for, '$5')),
                  max(waits_for) FILTER (WHERE error IS NULL)) AS waits_for
  FROM outbox GROUP BY 1),
full_groups AS (
  SELECT left(queue, 100) AS queue, left(options->>'group', 200) AS "group", count(*) AS waiting
  FROM outbox WHERE error IS NULL AND (queue, options->>'group') IN (
    SELECT queue, options->>'group' FROM outbox WHERE error IS NULL AND starts_with(waits_for, '$1'))
  GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT $0),
aged AS (
  SELECT *, round(extract(epoch FROM clock_timestamp() - waiting_since)::numeric, 3) AS oldest_seconds FROM queues),
listed AS (
  SELECT id, left(queue, 100) AS queue, created_at, error,
         left(coalesce(nullif(options->>'task_id', ''), task_id), 200) AS task_id
  FROM (SELECT * FROM outbox WHERE error IS NOT NULL ORDER BY id LIMIT $0) AS oldest),
held AS (
  SELECT format('row %s can''t close the set %s: %s', id, options->>'close_set', waits_for) AS problem
  FROM outbox WHERE error IS NULL AND waits_for LIKE '$5%$6' ORDER BY id LIMIT $0)
SELECT json_build_object(
  'waiting', coalesce(sum(waiting), 0), 'refused', coalesce(sum(refused), 0),
  'oldest_seconds', coalesce(max(oldest_seconds), 0), 'queues', coalesce(json_agg(aged ORDER BY queue), '[]'),
  'full_groups', (SELECT coalesce(json_agg(full_groups ORDER BY waiting DESC, queue, "group"), '[]') FROM full_groups),
  'refused_rows', (SELECT coalesce(json_agg(listed ORDER BY id), '[]') FROM listed),
  'problems', (SELECT coalesce(json_agg(problem), '[]') FROM held))
FROM aged)";

constexpr char kShownOptionsOfTextSql[] = R"re((
SELECT jsonb_object_agg(pair[1], pair[2])
FROM regexp_matches(left(options::text, 131072), '"(group|task_id|close_set)"\s*:\s*"?([^",}]*)', 'g') AS pair))re";

// Writers use UTC or the database's zone. The later reading that is not in the future is the likelier one.
constexpr char kShownTimeWithoutZoneSql[] = R"((
SELECT coalesce(max(reading) FILTER (WHERE reading < now() + interval '1 minute'), min(reading))
FROM (VALUES (created_at AT TIME ZONE 'UTC'),
             (created_at AT TIME ZONE (SELECT reset_val FROM pg_settings WHERE name = 'TimeZone'))) AS two(reading)))";

// Whether a relay works on the table with the oid $0. A busy one has the lock. Any other shows in its last query, or,
// if it is another user's, in its name. A pooler's connection keeps these, so they count only for the longest pause.
constexpr char kHasRelaySql[] = R"((
EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND classid = 1718185057 AND objid = $0 AND granted
          AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))
OR EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND CASE
  WHEN state IS NULL OR state = 'disabled' THEN application_name = 'fila outbox'
  ELSE starts_with(query, '/* fila outbox *//* ' || $0 || ' */')
       AND (state <> 'idle' OR state_change > clock_timestamp() - interval '70 s') END)))";

// Those that this user can read, without the one behind the view $0.
constexpr char kOtherOutboxesSql[] = R"(
SELECT nspname FROM pg_class AS class JOIN pg_namespace AS space ON space.oid = relnamespace
WHERE relname = 'fila_outbox' AND relkind IN ('r', 'p') AND relpersistence <> 't' AND class.oid::text <> '$0'
  AND has_schema_privilege(space.oid, 'USAGE') AND has_table_privilege(class.oid, 'SELECT')
  AND NOT row_security_active(class.oid) AND NOT $1
  AND class.oid NOT IN (SELECT refobjid FROM pg_depend JOIN pg_rewrite AS rule ON rule.oid = objid
                        WHERE classid = 'pg_rewrite'::regclass AND ev_class::text = '$0')
ORDER BY 1)";

// A dump can lose the grant on the sequence. A renamed outbox keeps the names that the next one's SQL refers to.
constexpr char kSetupProblemsSql[] = R"(
SELECT format('%s may insert, but can''t draw an id; run GRANT USAGE ON SEQUENCE %s TO PUBLIC',
              left(string_agg(rolname, ', ' ORDER BY rolname), 200), seqrelid::regclass)
FROM pg_attrdef AS def JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = def.oid
  JOIN pg_sequence ON refclassid = 'pg_class'::regclass AND seqrelid = refobjid, pg_roles AS role
WHERE adrelid = $0 AND has_any_column_privilege(role.oid, adrelid, 'INSERT')
  AND NOT has_sequence_privilege(role.oid, seqrelid, 'USAGE, UPDATE') GROUP BY seqrelid
UNION ALL
SELECT format('the index %s belongs to the table %s; drop it, and run the SQL of fila outbox schema again',
              indexrelid::regclass, indrelid::regclass)
FROM pg_class AS own JOIN pg_class AS named USING (relnamespace) JOIN pg_index ON indexrelid = named.oid
WHERE own.oid = $0 AND own.relkind <> 'v'
  AND named.relname IN ('fila_outbox_waiting', 'fila_outbox_sets', 'fila_outbox_members')
  AND indrelid <> own.oid AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = own.oid AND indpred IS NOT NULL))";

// A user who may update or delete rows is probably meant to be a relay.
constexpr char kLackingRightsSql[] = R"(
SELECT left(string_agg(format('; the user %s lacks %s', rolname, needed), '' ORDER BY rolname, needed), 500)
FROM pg_roles AS role, unnest('{SELECT,UPDATE,DELETE}'::text[]) AS needed
WHERE rolcanlogin AND has_table_privilege(role.oid, $0::oid, 'UPDATE, DELETE')
  AND NOT has_table_privilege(role.oid, $0::oid, needed))";

// An UPDATE checks such a constraint, although the row is older.
constexpr char kUncheckedConstraintsSql[] = R"(
SELECT conname, pg_get_expr(conbin, conrelid) FROM pg_constraint
WHERE conrelid = $0 AND contype = 'c' AND NOT convalidated)";

std::string OutboxCell(const nlohmann::ordered_json& value) {
  return value.is_null() ? "-" : value.is_string() ? value.get<std::string>() : value.dump();
}

std::string DescribeOutbox(const nlohmann::ordered_json& status) {
  std::vector<std::vector<std::string>> queues = {{"queue", "waiting", "oldest", "refused", "waits for"}};
  for (const auto& queue : status["queues"]) {
    const auto& oldest = queue["oldest_seconds"];
    queues.push_back({OutboxCell(queue["queue"]), OutboxCell(queue["waiting"]),
                      oldest.is_null() ? "-" : Age(ToProto(absl::Seconds(oldest.get<double>()))),
                      OutboxCell(queue["refused"]), OutboxCell(queue["waits_for"])});
  }
  std::vector<std::vector<std::string>> groups = {{"full group", "queue", "waiting"}};
  for (const auto& group : status["full_groups"]) {
    groups.push_back({OutboxCell(group["group"]), OutboxCell(group["queue"]), OutboxCell(group["waiting"])});
  }
  std::vector<std::vector<std::string>> rows = {{"refused row", "queue", "error"}};
  for (const auto& row : status["refused_rows"]) {
    rows.push_back({OutboxCell(row["id"]), OutboxCell(row["queue"]), OutboxCell(row["error"])});
  }
  std::string problems;
  for (const auto& problem : status["problems"])
    absl::StrAppend(&problems, "problem: ", Escape(OutboxCell(problem)), "\n");
  return absl::StrCat(problems, problems.empty() ? "" : "\n",
                      queues.size() > 1 ? Table(queues, Numbers::kLeft) + "\n" : "",
                      groups.size() > 1 ? Table(groups, Numbers::kLeft) + "\n" : "",
                      rows.size() > 1 ? Table(rows, Numbers::kLeft) + "\n" : "", OutboxCell(status["waiting"]),
                      " waiting, ", OutboxCell(status["refused"]), " refused",
                      status["refused"] > rows.size() - 1 ? " (--limit lists more)\n" : "\n");
}

// Runs a query within the command's time, and returns text even if it has no form in UTF-8.
absl::StatusOr<SqlRows> AskOutbox(Database& database, const std::string& query) {
  const std::string script =
      absl::StrCat("SET LOCAL row_security = off; SET LOCAL TimeZone = 'UTC'; SET LOCAL statement_timeout = ",
                   absl::ToInt64Milliseconds(database.timeout()), ";", query);
  absl::StatusOr<SqlRows> answer = database.Run(script);
  if (!IsBadValue(answer.status())) return answer;
  if (absl::Status connected = database.Connect(); !connected.ok()) return connected;
  return database.Run("SET LOCAL client_encoding = 'SQL_ASCII';" + script);
}

absl::StatusOr<nlohmann::ordered_json> CountOutboxRows(Database& database, const TableShape& shape, uint64_t limit) {
  const auto answer = AskOutbox(
      database, absl::Substitute(kOutboxStatusSql, limit == 0 ? "ALL" : absl::StrCat(limit), kOnlyGroupWaits,
                                 shape.name, shape.created_at_has_zone ? "created_at" : kShownTimeWithoutZoneSql,
                                 shape.options_are_jsonb ? "options" : kShownOptionsOfTextSql, kSetWaitsForRow,
                                 kWhichWasRefused));
  if (!answer.ok()) return answer.status();
  // Print replaces bytes that are not UTF-8.
  return nlohmann::ordered_json::parse(nlohmann::json::parse(Print(answer->Text(0, 0))).get<std::string>());
}

// Looks several times, because a relay can be between two connections, or share them in a pooler.
absl::Status CheckForRelay(Database& database, const TableShape& shape, std::vector<std::string>& problems) {
  for (int look = 0; look < kRelayLooks; ++look) {
    const auto found =
        AskOutbox(database, absl::StrCat("SELECT ", absl::Substitute(kHasRelaySql, shape.oid),
                                         " OR NOT EXISTS (SELECT FROM ", shape.name, " WHERE error IS NULL)"));
    if (!found.ok() || found->Text(0, 0) == "t") return found.status();
    absl::SleepFor(kRelayLookPause);
  }
  const auto lacking = AskOutbox(database, absl::Substitute(kLackingRightsSql, shape.oid));
  if (!lacking.ok()) return lacking.status();
  problems.push_back("no relay is working on this table; start fila outbox run, or read its log" + lacking->Text(0, 0));
  return absl::OkStatus();
}

absl::Status CheckConstraints(Database& database, const TableShape& shape, std::vector<std::string>& problems) {
  const auto checks = AskOutbox(database, absl::Substitute(kUncheckedConstraintsSql, shape.oid));
  if (!checks.ok()) return checks.status();
  for (int i = 0; i < checks->size(); ++i) {
    const auto first = AskOutbox(database, absl::StrCat("SELECT min(id) FROM ", shape.name,
                                                        " WHERE error IS NULL AND NOT (", checks->Text(i, 1), ")"));
    if (!first.ok()) return first.status();
    if (first->IsNull(0, 0)) continue;
    problems.push_back(absl::StrCat("row ", first->Text(0, 0), " breaks the constraint ", checks->Text(i, 0),
                                    ", so a relay can't write into it why it stays; see the relay's log"));
  }
  return absl::OkStatus();
}

absl::Status CheckOtherSchemas(Database& database, const TableShape& shape, uint64_t limit,
                               std::vector<std::string>& problems) {
  const auto others =
      AskOutbox(database, absl::Substitute(kOtherOutboxesSql, shape.oid, absl::Substitute(kHasRelaySql, "class.oid")));
  if (!others.ok()) return others.status();
  uint64_t listed = 0;
  for (int i = 0; i < others->size() && (limit == 0 || listed < limit); ++i) {
    const std::string schema = others->Text(i, 0);
    const auto row = AskOutbox(database, absl::StrCat("SELECT 1 FROM ", OutboxName(schema), " LIMIT 1"));
    if (!row.ok()) return row.status();
    if (row->size() == 0) continue;
    ++listed;
    problems.push_back(absl::StrCat(
        "the schema ", schema, " has its own fila_outbox, with rows, and no relay; start one with --schema ", schema));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status PrintOutboxStatus(const Common& common, Database& database, const std::string& schema, uint64_t limit,
                               Console& console) {
  const absl::StatusOr<TableShape> shape = InspectOutbox(database, schema);
  if (!shape.ok()) return shape.status();
  std::vector<std::string> problems = shape->problems;
  if (shape->read_only) problems.emplace_back("this server is a standby or read-only, so no relay can work on it");
  if (!shape->id_has_default) {
    problems.push_back(absl::Substitute(
        "the column id has no default, so an INSERT without it fails; run: CREATE SEQUENCE $0_id_seq OWNED BY $0.id; "
        "SELECT setval($1, max(id)) FROM $0; ALTER TABLE $0 ALTER id SET DEFAULT nextval($1); "
        "GRANT USAGE ON SEQUENCE $0_id_seq TO PUBLIC",
        shape->name, database.Literal(shape->name + "_id_seq")));
  }
  if (absl::Status checked = CheckOtherSchemas(database, *shape, limit, problems); !checked.ok()) return checked;
  if (!shape->problems.empty()) {
    if (common.format == Format::kJson) console.out << Print({{"problems", problems}}) << "\n";
    return absl::FailedPreconditionError(absl::StrJoin(problems, ". Also, "));
  }
  const auto setup = AskOutbox(database, absl::Substitute(kSetupProblemsSql, shape->oid));
  if (!setup.ok()) return setup.status();
  for (int i = 0; i < setup->size(); ++i) problems.push_back(setup->Text(i, 0));
  absl::StatusOr<nlohmann::ordered_json> status = CountOutboxRows(database, *shape, limit);
  if (!status.ok()) return status.status();
  if ((*status)["waiting"] > 0 && !shape->read_only) {
    absl::Status checked = CheckForRelay(database, *shape, problems);
    if (checked.ok()) checked = CheckConstraints(database, *shape, problems);
    if (!checked.ok()) return checked;
  }
  for (const auto& held : (*status)["problems"]) problems.push_back(held.get<std::string>());
  (*status)["problems"] = problems;
  console.out << (common.format == Format::kJson ? Print(*status) + "\n" : DescribeOutbox(*status));
  return absl::OkStatus();
}

}  // namespace fila::cli
