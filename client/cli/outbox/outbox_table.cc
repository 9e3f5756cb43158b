#include "client/cli/outbox/outbox_table.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/substitute.h"
#include "client/cli/outbox/set_waits.h"

namespace fila::cli {

namespace {

constexpr size_t kRoundBytes = size_t{1} << 20;  // a round ends with the row that reaches this
constexpr absl::Duration kLockTrustedFor = absl::Seconds(2);
constexpr absl::Duration kSilentRelayMax = absl::Seconds(10);  // more than kLockTrustedFor + kLockedCallMax
constexpr absl::Duration kInspectionPause = absl::Seconds(2);
constexpr absl::Duration kSetRetryPause = absl::Seconds(1);
constexpr absl::Duration kWaitingSetsExpectedFor = absl::Minutes(1);
constexpr absl::Duration kResistingRetryPause = absl::Seconds(10);
constexpr size_t kFewRows = 32;
// All settings of kBeginSql cost more than the search for few rows. So for this long after a search that had them, such
// a search gets only those of kLightBeginSql.
constexpr absl::Duration kLightLooksFor = absl::Milliseconds(25);
constexpr size_t kResistingRowsMax = 10'000;  // each read names them all

// The table grows and shrinks faster than its statistics, so the planner must be kept on the index. It does that by
// raising the costs of other plans, which would switch on the compiler. Row-level security becomes an error,
// because it would silently hide rows, or keep them from being deleted.
constexpr char kBeginSql[] = R"(BEGIN ISOLATION LEVEL READ COMMITTED;
SELECT set_config('statement_timeout', '$0', true), set_config('idle_in_transaction_session_timeout', '$1', true),
       set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
       set_config('enable_sort', 'off', true), set_config('jit', 'off', true),
       set_config('row_security', 'off', true);)";

// For the rest of one query string. A serializable read could abort the application's transactions.
constexpr char kLightBeginSql[] = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = $0;";

// Other users see only a session's name. PgBouncer keeps that for each client.
constexpr char kEndOpeningSql[] = R"(
SELECT set_config('application_name', 'fila outbox', false) WHERE current_setting('application_name') = '$0';
COMMIT)";

// Jumps from queue to queue in the index, so a backlog costs nothing. After the last queue comes NULL.
constexpr char kFindQueuesSql[] = R"(
WITH RECURSIVE found(name) AS (
  SELECT (SELECT queue FROM $2 AS own $0 ORDER BY queue LIMIT 1)
  UNION ALL
  SELECT (SELECT queue FROM $2 AS own WHERE queue > name ORDER BY queue LIMIT 1)
  FROM found WHERE name IS NOT NULL)
SELECT name, extract(epoch FROM clock_timestamp() - statement_timestamp()) FROM found LIMIT $1;)";

// Lists the queue of each of the first rows. While few rows wait, that finds all queues, and is much cheaper to plan.
constexpr char kQueuesOfFewRowsSql[] = R"(
(SELECT queue::text, NULL::float8 FROM $0 WHERE $1 ORDER BY 1 LIMIT $2)
UNION ALL SELECT NULL, date_part('epoch', timestamptz_mi(clock_timestamp(), statement_timestamp()));)";

// The first number spells "fila".
constexpr char kLockSql[] = R"(
SELECT pg_try_advisory_xact_lock(1718185057, $0::regclass::oid::int),
       extract(epoch FROM clock_timestamp()))";

// No timeout of the server ends a session whose client has frozen in the middle of a large answer.
constexpr char kEndFrozenReaderSql[] = R"(
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE datname = current_database() AND usename = current_user AND starts_with(query, '/* fila outbox */')
  AND wait_event = 'ClientWrite' AND query_start < now() - interval '$0 ms';
COMMIT)";

// With "queue = name", the planner may walk along the primary key, through the backlogs of all other queues. The sizes
// of large values are known without reading them.
constexpr char kReadSql[] = R"(
SELECT id, $7, queue, left(task_id, 129), bytes, CASE WHEN bytes <= $2 THEN payload END,
       CASE WHEN bytes <= $2 THEN encode(payload_bytes, 'base64') END, json, waits_for,
       (SELECT true FROM $6 AS own WHERE own.id = summed.id LIMIT 1 FOR UPDATE SKIP LOCKED), task_group
FROM (
  SELECT *, sum(CASE WHEN bytes <= $2 THEN bytes ELSE 0 END + octet_length(json))
            OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes_before
  FROM (
    SELECT head.* FROM (VALUES $0) AS share(name, size), LATERAL (
      SELECT id, created_at, queue, task_id, payload, payload_bytes, waits_for,
             CASE WHEN options_bytes < $3 THEN left(options->>'group', 129) END AS task_group,
             coalesce(octet_length(payload), octet_length(payload_bytes), 0) AS bytes,
             CASE WHEN options_bytes >= $3 THEN '' ELSE coalesce(left(options::text, $3), 'null') END AS json
      FROM ($5) AS chosen) AS head
    LIMIT $1) AS heads) AS summed
WHERE coalesce(bytes_before, 0) < $4)";

constexpr char kFirstRowsSql[] = R"(
SELECT * FROM $0 AS ready WHERE queue BETWEEN name AND name ORDER BY queue, id LIMIT size)";

// For shares with two more columns: the first id of each held group, and the groups to try. Both parts are merged by
// id before anything is cut off, so no row comes without the earlier ones of its group.
constexpr char kFirstRowsPastGroupsSql[] = R"(
(SELECT * FROM $0 AS ready
 WHERE queue BETWEEN name AND name
   AND (id >= (column3->>coalesce(options->>'group', ''))::bigint) IS NOT TRUE
 ORDER BY queue, id LIMIT size)
UNION ALL
SELECT own.* FROM jsonb_each_text(column4) AS tried, LATERAL (
  SELECT * FROM $0 AS ready
  WHERE (queue, id) >= (name, (column3->>tried.key)::bigint) AND queue <= name
    AND coalesce(options->>'group', '') = tried.key
  ORDER BY queue, id LIMIT tried.value::int) AS own
ORDER BY id LIMIT size)";

// A row waits for as long as the row that it names is what it was. OFFSET keeps that a lookup in the index.
constexpr char kReadyRowsSql[] = R"((
SELECT * FROM $0 AS own WHERE CASE
  WHEN starts_with(waits_for, '$2') THEN NOT EXISTS (
    SELECT FROM $1 AS other WHERE other.id = split_part(own.waits_for, ' ', 6)::bigint
      AND CASE WHEN own.waits_for LIKE '%$3' THEN $4 ELSE other.error IS NULL END OFFSET 0)
  WHEN starts_with(waits_for, '$5') THEN $6 ELSE true END))";

// The kinds are those of SetMark. A close that has no error yet will be refused if an open before it is, and only then
// does it matter.
constexpr char kSetMarksSql[] = R"(
SELECT id, set_name,
       CASE WHEN options->>'open_set' IS NULL THEN CASE WHEN error IS NULL THEN 4 ELSE 3 END
            WHEN error IS NOT NULL OR id = ANY('{$4}') THEN 2 WHEN starts_with(waits_for, '$1') THEN 1 ELSE 0 END
FROM $0 AS own
WHERE error IS NULL OR CASE WHEN options->>'open_set' IS NULL THEN starts_with(error, '$2') ELSE NOT $3 END
ORDER BY id)";

// Ids say nothing about the order of commits, or even of one statement's rows. So this reads all rows of the sets.
constexpr char kHoldersSql[] = R"(
WITH closes AS MATERIALIZED (SELECT jsonb_object(ARRAY[$1]) AS ids),
     ends AS MATERIALIZED (SELECT jsonb_object(ARRAY[$2])),
     last_closes AS MATERIALIZED (SELECT jsonb_object(ARRAY[$3]))
SELECT name, max(id), max(id) FILTER (WHERE error IS NOT NULL) FROM (
  SELECT set_name AS name, id, error FROM $0 AS own
  UNION ALL
  SELECT set_name, id, error FROM $6 AS own WHERE options->>'open_set' IS NOT NULL AND error IS NULL) AS named
WHERE error IS NULL OR id > ((TABLE ends)->>name)::bigint AND $4 AND NOT (
  starts_with(error, '$5') AND id BETWEEN ((TABLE closes)->>name)::bigint AND ((TABLE last_closes)->>name)::bigint)
GROUP BY 1)";

// Does to the rows what a read does: to a thousand at once, and to each of them if that fails. It stops after a second.
constexpr char kUnreadableSql[] = R"(
DECLARE
  ids bigint[];
  one bigint;
  part text;
  bad jsonb := '[]';
  last bigint := $1;
BEGIN
  LOOP
    ids := ARRAY(SELECT id FROM $0 AS own WHERE id > last ORDER BY id LIMIT 1000);
    last := ids[cardinality(ids)];
    EXIT WHEN last IS NULL;
    BEGIN
      PERFORM options, $2 FROM $0 AS own WHERE id = ANY(ids);
    EXCEPTION WHEN data_exception OR program_limit_exceeded OR internal_error THEN
      FOREACH one IN ARRAY ids LOOP
        BEGIN
          part := '$3';
          PERFORM options FROM $0 AS own WHERE id = one;
          part := 'the database can''t send this row: ';
          PERFORM $2 FROM $0 AS own WHERE id = one;
        EXCEPTION WHEN data_exception OR program_limit_exceeded OR internal_error THEN
          bad := bad || coalesce((SELECT jsonb_build_array(jsonb_build_array(id, $4, part || SQLERRM)) FROM $5
                                  WHERE id = one LIMIT 1 FOR UPDATE SKIP LOCKED), '[]');
        END;
      END LOOP;
    END;
    EXIT WHEN jsonb_array_length(bad) >= 1000 OR clock_timestamp() > statement_timestamp() + interval '1 s';
  END LOOP;
  PERFORM set_config('fila.unreadable', (jsonb_build_array(jsonb_build_array(last)) || bad)::text, true);
END)";

constexpr char kSentTextSql[] = R"(
CASE WHEN error IS NULL THEN convert_to(concat(
  queue, left(task_id, 129), waits_for, CASE WHEN octet_length(payload) <= $0 THEN payload END,
  CASE WHEN options_bytes < $1 THEN left(options::text, $1) || coalesce(left(options->>'group', 129), '') END,
  CASE WHEN octet_length(payload_bytes) <= $0 THEN md5(payload_bytes) END), pg_client_encoding()) END)";

// No queue has a turn for such a row.
constexpr char kNullQueuesSql[] = R"(
SELECT id, $1 FROM $0 AS own WHERE queue IS NULL ORDER BY queue, id LIMIT 1000 FOR UPDATE SKIP LOCKED)";

absl::Time TimeInCell(const SqlRows& rows, int row, int column) {
  return absl::UnixEpoch() + absl::Seconds(rows.Number(row, column));
}

}  // namespace

std::string OutboxTable::Begin() const {
  return absl::Substitute(kBeginSql, absl::ToInt64Milliseconds(database_.timeout()),
                          absl::ToInt64Milliseconds(kSilentRelayMax));
}

std::string OutboxTable::LockSql() const { return Begin() + absl::Substitute(kLockSql, database_.Literal(name())); }

absl::Status OutboxTable::Inspect() {
  absl::StatusOr<TableShape> shape = InspectOutbox(database_, schema_);
  if (!shape.ok()) return shape.status();
  if (!shape->problems.empty()) return database_.Close(absl::StrJoin(shape->problems, ". Also, "));
  if (shape->read_only) return database_.Close("the server is a standby or read-only");
  if (shape->oid != shape_.oid) resisting_.clear();
  shape_ = *std::move(shape);
  next_inspection_ = SinceBoot() + kInspectionPause;
  return absl::OkStatus();
}

void OutboxTable::Sign() { database_.Sign(absl::StrCat("/* fila outbox *//* ", shape_.oid, " */")); }

absl::Status OutboxTable::Open(const std::vector<RowFate>& fates) {
  locked_ = false;
  database_.Sign("");
  if (absl::Status usable = Inspect(); !usable.ok()) return usable;
  const auto begun = database_.Run(absl::StrCat(
      Begin(), "UPDATE ", name(), " SET error = NULL, waits_for = NULL WHERE false;", FatesSql(database_, shape_, {})));
  if (!begun.ok()) return begun.status();
  if (absl::Status written = WriteCarefully(fates); !written.ok()) return written;
  Sign();
  return database_.Run(absl::Substitute(kEndOpeningSql, kStartingRelayName)).status();
}

absl::Status OutboxTable::EndTurns() {
  const absl::Time now = SinceBoot();
  // The pause counts from the end of a retry, which can take long and leave no room for other rows.
  if (retries_sets_) next_set_retry_ = now + kSetRetryPause;
  retries_sets_ = std::exchange(retry_has_worked_, false) || now >= next_set_retry_;
  if (now < next_inspection_) return absl::OkStatus();
  if (absl::Status usable = Inspect(); !usable.ok()) return usable;
  Sign();
  const bool retries = !resisting_.empty() && now >= next_resisting_retry_;
  if (!retries && !shape_.queue_can_be_null) return absl::OkStatus();
  const absl::StatusOr<bool> locked = Lock();
  if (!locked.ok() || !*locked) return locked.status();
  std::vector<RowFate> fates;
  if (retries) {
    // A refused row may have been mended, so it is read again.
    std::erase_if(resisting_, [](const auto& row) { return row.second.kind != RowFate::Kind::kRelayed; });
    for (const auto& [id, fate] : resisting_) fates.push_back(fate);
    next_resisting_retry_ = now + kResistingRetryPause;
  }
  const auto nameless = database_.Run(absl::Substitute(kNullQueuesSql, WaitingRows(), kCreatedKeySql));
  if (!nameless.ok()) return nameless.status();
  for (int i = 0; i < nameless->size(); ++i) {
    fates.push_back({{nameless->Id(i, 0), nameless->Text(i, 1)}, RowFate::Kind::kRefused, "queue must not be NULL"});
  }
  const absl::Status written = WriteCarefully(fates);
  return written.ok() ? Unlock() : written;
}

std::string OutboxTable::IsWaiting() const {
  const std::string ids =
      absl::StrJoin(resisting_, ",", [](std::string* out, const auto& row) { absl::StrAppend(out, row.first); });
  return absl::StrCat("error IS NULL", ids.empty() ? "" : absl::StrCat(" AND id <> ALL('{", ids, "}')"));
}

std::string OutboxTable::WaitingRows() const {
  return absl::StrCat("(SELECT * FROM ", shape_.Rows(), " AS typed WHERE ", IsWaiting(), ")");
}

std::string OutboxTable::ReadyRows() const {
  if (SinceBoot() > sets_wait_until_) return WaitingRows();
  return absl::Substitute(kReadyRowsSql, WaitingRows(), name(), kSetWaitsForRow, kWhichWasRefused,
                          HoldsCloseSql("other.error"), kSetWaits, retries_sets_);
}

void OutboxTable::ExpectWaitingSets() { sets_wait_until_ = SinceBoot() + kWaitingSetsExpectedFor; }

size_t OutboxTable::relayed_but_unmarked() const {
  const auto is_relayed = [](const auto& row) { return row.second.kind == RowFate::Kind::kRelayed; };
  return static_cast<size_t>(std::ranges::count_if(resisting_, is_relayed));
}

absl::StatusOr<OutboxTable::Queues> OutboxTable::FindQueues(const std::optional<std::string>& after) {
  if (!after.has_value() && !crowded_) {
    absl::StatusOr<Queues> few =
        Search(absl::Substitute(kQueuesOfFewRowsSql, name(), IsWaiting(), kFewRows), light_until_);
    if (!few.ok()) return few;
    std::vector<std::string>& names = few->names;
    crowded_ = names.size() == kFewRows;
    names.erase(std::unique(names.begin(), names.end()), names.end());
    if (!crowded_) return few;
  }
  const std::string start = after.has_value() ? "WHERE queue > " + database_.Literal(*after) : "";
  absl::StatusOr<Queues> queues =
      Search(absl::Substitute(kFindQueuesSql, start, kRoundRowsMax, WaitingRows()), absl::InfinitePast());
  if (queues.ok() && !after.has_value() && queues->names.empty()) crowded_ = false;
  return queues;
}

absl::StatusOr<OutboxTable::Queues> OutboxTable::Search(const std::string& search, absl::Time light_until) {
  const absl::Time now = SinceBoot();
  std::string script = search;
  if (!locked_ && now < light_until) {
    script = absl::Substitute(kLightBeginSql, absl::ToInt64Milliseconds(database_.timeout())) + search;
  } else if (!locked_) {
    script = Begin() + search + "COMMIT";
    light_until_ = now + kLightLooksFor;
  }
  const auto found = database_.Run(script);
  if (!found.ok()) return found.status();
  const int last = found->size() - 1;
  Queues queues{.names = {}, .more = !found->IsNull(last, 0), .cost = absl::Seconds(found->Number(last, 1))};
  for (int i = 0; i <= last && !found->IsNull(i, 0); ++i) queues.names.push_back(found->Text(i, 0));
  return queues;
}

absl::StatusOr<bool> OutboxTable::Lock() {
  if (locked_) return true;
  lock_confirmed_ = SinceBoot();
  const auto answer = database_.Run(LockSql());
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
  return ReadChosen(values, passes ? absl::Substitute(kFirstRowsPastGroupsSql, ReadyRows())
                                   : absl::Substitute(kFirstRowsSql, ReadyRows()));
}

absl::StatusOr<OutboxTable::Rows> OutboxTable::ReadThese(const std::vector<int64_t>& ids) {
  return ReadChosen("(0,0)", absl::StrCat("SELECT * FROM ", WaitingRows(), " AS own WHERE id = ANY('{",
                                          absl::StrJoin(ids, ","), "}') ORDER BY id"));
}

// A column without a zone has the local time of some writer. All zones differ by whole quarters of an hour, so the age
// of a young row is known. An older one seems younger than it is, which makes no task run or expire early.
absl::Time OutboxTable::CreatedAt(double seconds) const {
  constexpr absl::Duration kZoneStep = absl::Minutes(15);
  constexpr absl::Duration kClockAheadMax = absl::Minutes(1);
  if (!std::isfinite(seconds)) return Now();
  const absl::Time written = absl::UnixEpoch() + absl::Seconds(seconds);
  return shape_.created_at_has_zone ? written : written + absl::Floor(Now() + kClockAheadMax - written, kZoneStep);
}

absl::StatusOr<OutboxTable::Rows> OutboxTable::ReadChosen(const std::string& shares, const std::string& chosen) {
  const absl::Time began = SinceBoot();
  const auto found = database_.Run(absl::Substitute(kReadSql, shares, kRoundRowsMax, kRowPayloadBytesMax,
                                                    kRowOptionsBytesMax, kRoundBytes, chosen, name(), kCreatedKeySql));
  if (!found.ok()) return found.status();
  Rows read{.rows = {}, .more = false, .took = SinceBoot() - began};
  size_t bytes = 0;
  for (int i = 0; i < found->size(); ++i) {
    OutboxRow& row = read.rows.emplace_back(
        OutboxRow{.key = {found->Id(i, 0), found->Text(i, 1)},
                  .created = found->Text(i, 1) == "none" ? Now() : CreatedAt(found->Number(i, 1)),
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

absl::StatusOr<std::vector<OutboxTable::SetMark>> OutboxTable::FindSetMarks(const std::set<std::string>& sets,
                                                                            int64_t last) {
  std::vector<std::string> names;
  names.reserve(sets.size());
  for (const std::string& set : sets) names.push_back(database_.Literal(set));
  std::vector<int64_t> unmarked;
  for (const auto& [id, fate] : resisting_) {
    if (fate.kind == RowFate::Kind::kRefused) unmarked.push_back(id);
  }
  const auto found =
      database_.Run(absl::Substitute(kSetMarksSql, shape_.RowsOfSets(Naming::kOpenOrClose, names, last), kSetWaits,
                                     kOpenWasRefused, WasRelayedSql("error"), absl::StrJoin(unmarked, ",")));
  if (!found.ok()) return found.status();
  std::vector<SetMark> marks;
  for (int i = 0; i < found->size(); ++i) {
    marks.push_back({found->Id(i, 0), found->Text(i, 1), static_cast<SetMark::Kind>(found->Id(i, 2))});
  }
  return marks;
}

absl::StatusOr<std::map<std::string, OutboxTable::Holder>> OutboxTable::FindHolders(
    const std::map<std::string, Close>& closes) {
  std::vector<std::string> names, ids, ends, last_closes;
  for (const auto& [set, close] : closes) {
    const std::string& name = names.emplace_back(database_.Literal(set));
    ids.push_back(absl::StrCat(name, ",'", close.id, "'"));
    ends.push_back(absl::StrCat(name, ",'", close.refused_after, "'"));
    last_closes.push_back(absl::StrCat(name, ",'", close.last_close, "'"));
  }
  const auto found =
      database_.Run(absl::Substitute(kHoldersSql, shape_.RowsOfSets(Naming::kMember, names), absl::StrJoin(ids, ","),
                                     absl::StrJoin(ends, ","), absl::StrJoin(last_closes, ","), HoldsCloseSql("error"),
                                     kOpenWasRefused, shape_.RowsOfSets(Naming::kOpenOrClose, names)));
  if (!found.ok()) return found.status();
  std::map<std::string, Holder> holders;
  for (int i = 0; i < found->size(); ++i) {
    const bool refused = !found->IsNull(i, 2);
    holders[found->Text(i, 0)] = {.id = found->Id(i, refused ? 2 : 1), .refused = refused};
  }
  return holders;
}

absl::StatusOr<OutboxTable::Unreadable> OutboxTable::FindUnreadable() {
  // The options of refused rows are read too, which can fail only if they need a cast.
  const std::string body = absl::Substitute(kUnreadableSql, shape_.options_are_jsonb ? WaitingRows() : shape_.Rows(),
                                            searched_to_.value_or(-std::numeric_limits<int64_t>::max()),
                                            absl::Substitute(kSentTextSql, kRowPayloadBytesMax, kRowOptionsBytesMax),
                                            kOptionsAreNoJson, kCreatedKeySql, name());
  const auto found =
      database_.Run(absl::StrCat("DO ", database_.Literal(body), "; SELECT cells->>0, cells->>1, cells->>2 ",
                                 "FROM jsonb_array_elements(current_setting('fila.unreadable')::jsonb) AS cells"));
  if (!found.ok()) return found.status();
  Unreadable unreadable{.rows = {}, .more = !found->IsNull(0, 0)};
  searched_to_ = unreadable.more ? std::optional(found->Id(0, 0)) : std::nullopt;
  for (int i = 1; i < found->size(); ++i) {
    if (resisting_.contains(found->Id(i, 0))) continue;
    unreadable.rows.emplace_back(RowKey{found->Id(i, 0), found->Text(i, 1)}, found->Text(i, 2));
  }
  return unreadable;
}

absl::Status OutboxTable::KeepLock() {
  // The pause may have come between the database's answer and our reading it, so the time of the question counts.
  while (SinceBoot() - lock_confirmed_ > kLockTrustedFor) {
    lock_confirmed_ = SinceBoot();
    if (const auto answer = database_.Run("SELECT 1"); !answer.ok()) return answer.status();
  }
  return absl::OkStatus();
}

absl::Status OutboxTable::WriteCarefully(const std::vector<RowFate>& fates) {
  if (fates.empty()) return absl::OkStatus();
  const auto resisted = database_.Run(CarefulFatesSql(database_, shape_, fates));
  if (!resisted.ok()) return resisted.status();
  std::map<int64_t, std::string> reasons;
  for (int i = 0; i < resisted->size(); ++i) reasons[resisted->Id(i, 0)] = resisted->Text(i, 1);
  for (const RowFate& fate : fates) {
    resisting_.erase(fate.key.id);
    const auto reason = reasons.find(fate.key.id);
    if (reason == reasons.end()) continue;
    if (resisting_.size() == kResistingRowsMax)
      return database_.Close("too many rows can't be changed: " + reason->second);
    if (resisting_.empty()) next_resisting_retry_ = SinceBoot() + kResistingRetryPause;
    resisting_.emplace(fate.key.id, fate);
    const bool is_relayed = fate.kind == RowFate::Kind::kRelayed;
    resisting_log_.Report(reason->second, absl::StrCat("row ", fate.key.id,
                                                       is_relayed ? " was relayed, but can be neither deleted nor"
                                                                  : " was refused, but can't be",
                                                       " marked, so this relay passes it: ", reason->second));
  }
  return absl::OkStatus();
}

absl::Status OutboxTable::Settle(const std::vector<RowFate>& fates, Then then) {
  if (shape_.can_resist) {
    if (absl::Status written = WriteCarefully(fates); !written.ok()) return written;
  }
  const std::string script = shape_.can_resist || fates.empty() ? "" : FatesSql(database_, shape_, fates);
  locked_ = false;
  if (then == Then::kRest) return database_.Run(script + "COMMIT").status();
  lock_confirmed_ = SinceBoot();
  const auto answer = database_.Run(absl::StrCat(script, "COMMIT;", LockSql()));
  if (!answer.ok()) return answer.status();
  locked_ = true;
  return answer->Text(0, 0) == "t" ? absl::OkStatus() : Unlock();
}

absl::Status OutboxTable::Unlock() {
  return std::exchange(locked_, false) ? database_.Run("COMMIT").status() : absl::OkStatus();
}

}  // namespace fila::cli
