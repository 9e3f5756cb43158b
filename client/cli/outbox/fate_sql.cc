#include "client/cli/outbox/fate_sql.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/substitute.h"

namespace fila::cli {
namespace {

// Tries all rows at once, then each one that is not as it should be. Errors of the listed classes are about the server
// or other transactions, and can pass. A deferred constraint would fail only the COMMIT.
constexpr char kCarefulFatesSql[] = R"(
DECLARE
  fate record;
  reason text;
  resisting jsonb := '{}';
BEGIN
  SET CONSTRAINTS ALL IMMEDIATE;
  BEGIN $0 EXCEPTION WHEN OTHERS THEN NULL; END;
  FOR fate IN SELECT * FROM (VALUES $1) AS fates(id, created, kind, why) WHERE EXISTS (
    SELECT FROM $2 AS own WHERE own.id = fates.id AND $3 = fates.created AND CASE fates.kind
      WHEN 0 THEN true WHEN 1 THEN own.error IS DISTINCT FROM fates.why::$4
      ELSE own.waits_for IS DISTINCT FROM fates.why::$5 END OFFSET 0)
  LOOP
    reason := 'a trigger or rule keeps it';
    IF fate.kind = 0 THEN
      BEGIN
        DELETE FROM $2 WHERE id = fate.id AND $3 = fate.created;
      EXCEPTION WHEN OTHERS THEN
        IF left(SQLSTATE, 2) IN ('08', '25', '40', '53', '55', '57', '58') THEN RAISE; END IF;
        reason := left(SQLERRM, 500);
      END;
    END IF;
    BEGIN
      UPDATE $2 SET waits_for = (CASE fate.kind WHEN 2 THEN fate.why END)::$5,
                    error = (CASE fate.kind WHEN 0 THEN $6 || reason WHEN 1 THEN fate.why END)::$4
      WHERE id = fate.id AND $3 = fate.created;
    EXCEPTION WHEN OTHERS THEN
      IF left(SQLSTATE, 2) IN ('08', '25', '40', '53', '55', '57', '58') THEN RAISE; END IF;
      reason := left(SQLERRM, 500);
    END;
    IF fate.kind < 2 AND EXISTS (SELECT FROM $2 WHERE id = fate.id AND $3 = fate.created AND error IS NULL) THEN
      resisting := resisting || jsonb_build_object(fate.id, reason);
    END IF;
  END LOOP;
  PERFORM set_config('fila.resisting', resisting::text, true);
END)";

std::string FateValues(const Database& database, const RowFate& fate) {
  return absl::StrCat("(", fate.key.id, ",'", fate.key.created, "',", static_cast<int>(fate.kind), ",",
                      database.Literal(database.Storable(fate.why)), ")");
}

}  // namespace

std::string FatesSql(const Database& database, const TableShape& shape, const std::vector<RowFate>& fates) {
  std::vector<int64_t> relayed, marked;
  std::vector<std::string> times, marks;
  for (const RowFate& fate : fates) {
    if (fate.kind == RowFate::Kind::kRelayed) {
      relayed.push_back(fate.key.id);
      times.push_back(fate.key.created);
    } else {
      marked.push_back(fate.key.id);
      marks.push_back(absl::StrCat("'", fate.key.id, " ", fate.key.created,
                                   fate.kind == RowFate::Kind::kRefused ? " error'," : " waits',",
                                   database.Literal(database.Storable(fate.why))));
    }
  }
  std::string script = absl::Substitute("DELETE FROM $0 WHERE id = ANY('{$1}') AND $2 = ANY('{$3}');", shape.name,
                                        absl::StrJoin(relayed, ","), kCreatedKeySql, absl::StrJoin(times, ","));
  if (marked.empty()) return script;
  // A map instead of a join, which the planner could turn into a loop over all pairs.
  return absl::Substitute(R"(
WITH marks AS MATERIALIZED (SELECT jsonb_object(ARRAY[$0]) AS why)
UPDATE $1 SET error = ((TABLE marks)->>(id || ' ' || $2 || ' error'))::$3,
              waits_for = ((TABLE marks)->>(id || ' ' || $2 || ' waits'))::$4
WHERE id = ANY('{$5}') AND (TABLE marks) ?| ARRAY[id || ' ' || $2 || ' error', id || ' ' || $2 || ' waits'];$6)",
                          absl::StrJoin(marks, ","), shape.name, kCreatedKeySql, shape.error_type, shape.waits_for_type,
                          absl::StrJoin(marked, ","), script);
}

std::string CarefulFatesSql(const Database& database, const TableShape& shape, const std::vector<RowFate>& fates) {
  const std::string values =
      absl::StrJoin(fates, ",", [&](std::string* out, const RowFate& fate) { *out += FateValues(database, fate); });
  const std::string body =
      absl::Substitute(kCarefulFatesSql, FatesSql(database, shape, fates), values, shape.name, kCreatedKeySql,
                       shape.error_type, shape.waits_for_type, database.Literal(kRelayedButKept));
  return absl::StrCat("DO ", database.Literal(body),
                      "; SELECT * FROM jsonb_each_text(current_setting('fila.resisting')::jsonb)");
}

}  // namespace fila::cli
