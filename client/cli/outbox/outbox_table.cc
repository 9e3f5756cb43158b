#include "client/cli/outbox/outbox_table.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/substitute.h"

namespace fila::cli {

const char kOutboxSchema[] = R"(CREATE TABLE IF NOT EXISTS fila_outbox (
  id            bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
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
CREATE INDEX IF NOT EXISTS fila_outbox_waiting ON fila_outbox (queue, id) WHERE error IS NULL;
)";

namespace {

constexpr size_t kRoundBytes = size_t{1} << 20;  // a round ends with the row that reaches this
constexpr absl::Duration kLockTrustedFor = absl::Seconds(2);
constexpr absl::Duration kSilentRelayMax = absl::Seconds(10);  // more than kLockTrustedFor + kLockedCallMax

// The table grows and shrinks faster than its statistics, so the planner must be kept on the index. It does that by
// raising the costs of other plans, which would switch on the compiler. Row-level security becomes an error,
// because it would silently hide rows, or keep them from being deleted.
constexpr char kBeginSql[] = R"(BEGIN ISOLATION LEVEL READ COMMITTED;
SELECT set_config('statement_timeout', '$0', true), set_config('idle_in_transaction_session_timeout', '$1', true),
       set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
       set_config('enable_sort', 'off', true), set_config('jit', 'off', true),
       set_config('row_security', 'off', true);)";

// Jumps from queue to queue in the index, so a backlog costs nothing. After the last queue comes NULL.
constexpr char kFindQueuesSql[] = R"(
WITH RECURSIVE found(name) AS (
  SELECT (SELECT queue FROM fila_outbox WHERE error IS NULL $0 ORDER BY queue LIMIT 1)
  UNION ALL
  SELECT (SELECT queue FROM fila_outbox WHERE error IS NULL AND queue > name ORDER BY queue LIMIT 1)
  FROM found WHERE name IS NOT NULL)
SELECT name, extract(epoch FROM clock_timestamp() - statement_timestamp()) FROM found LIMIT $1;)";

// The first number spells "fila".
constexpr char kLockSql[] = R"(
SELECT pg_try_advisory_xact_lock(1718185057, 'fila_outbox'::regclass::oid::int),
       extract(epoch FROM clock_timestamp()))";

// No timeout of the server ends a session whose client has frozen in the middle of a large answer.
constexpr char kEndFrozenReaderSql[] = R"(
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE datname = current_database() AND usename = current_user AND starts_with(query, '/* fila outbox */')
  AND wait_event = 'ClientWrite' AND query_start < now() - interval '$0 ms';
COMMIT)";

// With "queue = name", the planner may walk along the primary key, through the backlogs of all other queues. The sizes
// of large values are known without reading them.
constexpr char kReadSql[] = R"(/* fila outbox */
SELECT id, extract(epoch FROM created_at), queue, left(task_id, 129), bytes, CASE WHEN bytes <= $2 THEN payload END,
       CASE WHEN bytes <= $2 THEN encode(payload_bytes, 'base64') END, json, waits_for,
       (SELECT true FROM fila_outbox AS own WHERE own.id = summed.id FOR UPDATE SKIP LOCKED), task_group
FROM (
  SELECT *, sum(CASE WHEN bytes <= $2 THEN bytes ELSE 0 END + octet_length(json))
            OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes_before
  FROM (
    SELECT head.* FROM (VALUES $0) AS share(name, size), LATERAL (
      SELECT id, created_at, queue, task_id, payload, payload_bytes, waits_for,
             CASE WHEN pg_column_size(options) < $3 THEN left(options->>'group', 129) END AS task_group,
             coalesce(octet_length(payload), octet_length(payload_bytes), 0) AS bytes,
             CASE WHEN pg_column_size(options) >= $3 THEN '' ELSE coalesce(left(options::text, $3), 'null') END AS json
      FROM ($5) AS chosen) AS head
    LIMIT $1) AS heads) AS summed
WHERE coalesce(bytes_before, 0) < $4)";

constexpr char kFirstRowsSql[] = R"(
SELECT * FROM fila_outbox WHERE error IS NULL AND queue BETWEEN name AND name ORDER BY queue, id LIMIT size)";

// For shares with two more columns: the first id of each held group, and the groups to try. Both parts are merged by
// id before anything is cut off, so no row comes without the earlier ones of its group.
constexpr char kFirstRowsPastGroupsSql[] = R"(
(SELECT * FROM fila_outbox
 WHERE error IS NULL AND queue BETWEEN name AND name
   AND (id >= (column3->>coalesce(options->>'group', ''))::bigint) IS NOT TRUE
 ORDER BY queue, id LIMIT size)
UNION ALL
SELECT own.* FROM jsonb_each_text(column4) AS tried, LATERAL (
  SELECT * FROM fila_outbox
  WHERE error IS NULL AND (queue, id) >= (name, (column3->>tried.key)::bigint) AND queue <= name
    AND coalesce(options->>'group', '') = tried.key
  ORDER BY queue, id LIMIT tried.value::int) AS own
ORDER BY id LIMIT size)";

absl::Time TimeInCell(const SqlRows& rows, int row, int column) {
  return absl::UnixEpoch() + absl::Seconds(rows.Number(row, column));
}

}  // namespace

std::string OutboxTable::Begin() const {
  return absl::Substitute(kBeginSql, absl::ToInt64Milliseconds(database_.timeout()),
                          absl::ToInt64Milliseconds(kSilentRelayMax));
}

absl::Status OutboxTable::Open(const std::vector<RowFate>& fates) {
  locked_ = false;
  const auto begun = database_.Run(Begin() + "UPDATE fila_outbox SET error = NULL, waits_for = NULL WHERE false");
  return begun.ok() ? Settle(fates, Then::kRest) : begun.status();
}

absl::StatusOr<OutboxTable::Queues> OutboxTable::FindQueues(const std::optional<std::string>& after) {
  const std::string start = after.has_value() ? "AND queue > " + database_.Literal(*after) : "";
  const std::string search = absl::Substitute(kFindQueuesSql, start, kRoundRowsMax);
  const auto found = database_.Run(locked_ ? search : Begin() + search + "COMMIT");
  if (!found.ok()) return found.status();
  const int last = found->size() - 1;
  Queues queues{.names = {}, .more = !found->IsNull(last, 0), .cost = absl::Seconds(found->Number(last, 1))};
  for (int i = 0; i <= last && !found->IsNull(i, 0); ++i) queues.names.push_back(found->Text(i, 0));
  return queues;
}

absl::StatusOr<bool> OutboxTable::Lock() {
  if (locked_) return true;
  lock_confirmed_ = SinceBoot();
  const auto answer = database_.Run(Begin() + kLockSql);
  if (!answer.ok()) return answer.status();
  const absl::Time answered = SinceBoot();
  clock_offset_ = TimeInCell(*answer, 0, 1) - answered;
  clock_lag_ = answered - lock_confirmed_;
  locked_ = answer->Text(0, 0) == "t";
  if (locked_) return true;
  const auto ended = database_.Run(absl::Substitute(kEndFrozenReaderSql, absl::ToInt64Milliseconds(kSilentRelayMax)));
  if (!ended.ok()) return ended.status();
  return false;
}

std::string OutboxTable::HeldGroupsOf(const Share& share) {
  std::vector<std::string> first_ids, rows;  // names and values in turn
  for (const HeldGroup& group : share.held) {
    const std::string name = database_.Literal(group.name);
    first_ids.push_back(absl::StrCat(name, ",'", group.first_id, "'"));
    if (group.rows > 0) rows.push_back(absl::StrCat(name, ",'", group.rows, "'"));
  }
  return absl::StrCat(",jsonb_object(ARRAY[", absl::StrJoin(first_ids, ","), "]::text[]),jsonb_object(ARRAY[",
                      absl::StrJoin(rows, ","), "]::text[])");
}

absl::StatusOr<OutboxTable::Rows> OutboxTable::Read(const std::vector<Share>& shares) {
  const bool passes = std::ranges::any_of(shares, [](const Share& share) { return !share.held.empty(); });
  const std::string values = absl::StrJoin(shares, ",", [this, passes](std::string* out, const Share& share) {
    absl::StrAppend(out, "(", database_.Literal(share.queue), ",", share.rows, passes ? HeldGroupsOf(share) : "", ")");
  });
  const absl::Time began = SinceBoot();
  const auto found =
      database_.Run(absl::Substitute(kReadSql, values, kRoundRowsMax, kRowPayloadBytesMax, kRowOptionsBytesMax,
                                     kRoundBytes, passes ? kFirstRowsPastGroupsSql : kFirstRowsSql));
  if (!found.ok()) return found.status();
  Rows read{.rows = {}, .more = false, .took = SinceBoot() - began};
  size_t bytes = 0;
  for (int i = 0; i < found->size(); ++i) {
    OutboxRow& row = read.rows.emplace_back(OutboxRow{.key = {found->Text(i, 0), found->Text(i, 1)},
                                                      .created = TimeInCell(*found, i, 1),
                                                      .queue = found->Text(i, 2),
                                                      .task_id = found->Text(i, 3),
                                                      .payload_bytes = static_cast<size_t>(found->Number(i, 4)),
                                                      .payload = found->Text(i, 5),
                                                      .options = found->Text(i, 7),
                                                      .group = found->Text(i, 10),
                                                      .waits_for = found->Text(i, 8),
                                                      .is_locked = found->IsNull(i, 9)});
    if (!found->IsNull(i, 6)) absl::Base64Unescape(found->Text(i, 6), &row.payload);
    bytes += row.payload.size() + row.options.size();
  }
  read.more = read.rows.size() == kRoundRowsMax || bytes >= kRoundBytes;
  return read;
}

absl::Status OutboxTable::KeepLock() {
  // The pause may have come between the database's answer and our reading it, so the time of the question counts.
  while (SinceBoot() - lock_confirmed_ > kLockTrustedFor) {
    lock_confirmed_ = SinceBoot();
    if (const auto answer = database_.Run("SELECT 1"); !answer.ok()) return answer.status();
  }
  return absl::OkStatus();
}

absl::Status OutboxTable::Settle(const std::vector<RowFate>& fates, Then then) {
  std::string script;
  std::vector<std::string> ids, times;
  for (const RowFate& fate : fates) {
    if (fate.kind == RowFate::Kind::kRelayed) {
      ids.push_back(fate.key.id);
      times.push_back(fate.key.created);
      continue;
    }
    absl::SubstituteAndAppend(&script, "UPDATE fila_outbox SET $0 = $1 WHERE id = $2 AND ",
                              fate.kind == RowFate::Kind::kRefused ? "waits_for = NULL, error" : "waits_for",
                              database_.Literal(fate.why), fate.key.id);
    absl::StrAppend(&script, "extract(epoch FROM created_at)::text = '", fate.key.created, "';");
  }
  absl::SubstituteAndAppend(
      &script, "DELETE FROM fila_outbox WHERE id = ANY('{$0}') AND extract(epoch FROM created_at)::text = ANY('{$1}');",
      absl::StrJoin(ids, ","), absl::StrJoin(times, ","));
  locked_ = false;
  if (then == Then::kRest) return database_.Run(script + "COMMIT").status();
  lock_confirmed_ = SinceBoot();
  const auto answer = database_.Run(absl::StrCat(script, "COMMIT;", Begin(), kLockSql));
  if (!answer.ok()) return answer.status();
  locked_ = true;
  return answer->Text(0, 0) == "t" ? absl::OkStatus() : Unlock();
}

absl::Status OutboxTable::Unlock() {
  return std::exchange(locked_, false) ? database_.Run("COMMIT").status() : absl::OkStatus();
}

}  // namespace fila::cli
