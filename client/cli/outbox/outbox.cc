// `fila outbox`: tasks that an application adds with an INSERT into PostgreSQL (docs/guide/outbox.md).
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/secrets.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/base/table.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/relay.h"
#include "common/proto/proto_time.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct OutboxSettings {
  std::string database = EnvironmentVariable(kDatabaseVariable);
  absl::Duration poll_interval = absl::Milliseconds(25);
  uint64_t limit = 20;
};

// One statement, so that the counts and the list agree.
constexpr char kOutboxStatusSql[] = R"(
WITH queues AS (
  SELECT left(queue, 100) AS queue, count(*) FILTER (WHERE error IS NULL) AS waiting, count(error) AS refused,
         min(created_at) FILTER (WHERE error IS NULL AND isfinite(created_at)) AS waiting_since,
         coalesce(max(waits_for) FILTER (WHERE error IS NULL AND NOT starts_with(waits_for, '$1')),
                  max(waits_for) FILTER (WHERE error IS NULL)) AS waits_for
  FROM fila_outbox GROUP BY 1),
full_groups AS (
  SELECT left(queue, 100) AS queue, left(options->>'group', 200) AS "group", count(*) AS waiting
  FROM fila_outbox WHERE error IS NULL AND (queue, options->>'group') IN (
    SELECT queue, options->>'group' FROM fila_outbox WHERE error IS NULL AND starts_with(waits_for, '$1'))
  GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT $0),
aged AS (
  SELECT *, round(extract(epoch FROM clock_timestamp() - waiting_since)::numeric, 3) AS oldest_seconds FROM queues),
listed AS (
  SELECT id, left(queue, 100) AS queue, created_at, error,
         left(coalesce(nullif(options->>'task_id', ''), task_id), 200) AS task_id
  FROM (SELECT * FROM fila_outbox WHERE error IS NOT NULL ORDER BY id LIMIT $0) AS oldest)
SELECT json_build_object(
  'waiting', coalesce(sum(waiting), 0), 'refused', coalesce(sum(refused), 0),
  'oldest_seconds', coalesce(max(oldest_seconds), 0), 'queues', coalesce(json_agg(aged ORDER BY queue), '[]'),
  'full_groups', (SELECT coalesce(json_agg(full_groups ORDER BY waiting DESC, queue, "group"), '[]') FROM full_groups),
  'refused_rows', (SELECT coalesce(json_agg(listed ORDER BY id), '[]') FROM listed))
FROM aged)";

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
  return absl::StrCat(queues.size() > 1 ? Table(queues, Numbers::kLeft) + "\n" : "",
                      groups.size() > 1 ? Table(groups, Numbers::kLeft) + "\n" : "",
                      rows.size() > 1 ? Table(rows, Numbers::kLeft) + "\n" : "", OutboxCell(status["waiting"]),
                      " waiting, ", OutboxCell(status["refused"]), " refused",
                      status["refused"] > rows.size() - 1 ? " (--limit lists more)\n" : "\n");
}

int FailOutbox(Console& console, const absl::Status& status) {
  console.err << "fila: outbox: " << Escape(std::string(status.message())) << std::endl;
  return absl::IsInvalidArgument(status) ? kExitWrongUse : kExitFailed;
}

int RunOutboxStatus(const Common& common, const OutboxSettings& settings, Console& console) {
  const absl::Notification never;
  Database database(settings.database, common.timeout, never);
  absl::Status ready = database.Check();
  if (ready.ok()) ready = database.Connect();
  if (!ready.ok()) return FailOutbox(console, ready);
  const auto answer = database.Run(absl::StrCat(
      "SET LOCAL row_security = off; SET LOCAL TimeZone = 'UTC'; SET LOCAL statement_timeout = ",
      absl::ToInt64Milliseconds(common.timeout), ";",
      absl::Substitute(kOutboxStatusSql, settings.limit == 0 ? "ALL" : absl::StrCat(settings.limit), kOnlyGroupWaits)));
  if (!answer.ok()) return FailOutbox(console, answer.status());
  // Print replaces bytes that are not UTF-8, which a database without an encoding can have.
  const auto status =
      nlohmann::ordered_json::parse(nlohmann::json::parse(Print(answer->Text(0, 0))).get<std::string>());
  console.out << (common.format == Format::kJson ? Print(status) + "\n" : DescribeOutbox(status));
  return kExitDone;
}

int RunOutboxRelay(const Common& common, const OutboxSettings& settings, Console& console) {
  absl::Notification stop;
  StopSignals signals;
  signals.OnStop([&stop] { stop.Notify(); });
  IgnoreSigpipe();
  Database database(settings.database, common.timeout, stop);
  absl::Status status = database.Check();
  if (status.ok()) status = RelayOutbox(common, database, settings.poll_interval, stop);
  return status.ok() ? kExitDone : FailOutbox(console, status);
}

}  // namespace

void DeclareOutbox(Command fila) {
  auto& to = fila.New<OutboxSettings>();
  const Command outbox = fila.Group("outbox", "add tasks from a table in PostgreSQL");
  outbox.Add("schema", "print the SQL that creates the table fila_outbox", [](const Common&, Console& console) {
    console.out << kOutboxSchema;
    return kExitDone;
  });
  const Command run = outbox.Add("run", "turn the table's rows into tasks, until stopped", to, RunOutboxRelay);
  const Command status = outbox.Add("status", "show the rows that wait or were refused", to, RunOutboxStatus);
  for (const Command& command : {run, status}) {
    command
        .Text("--database,database", to.database,
              "a URL such as postgres://user@host/name, or key=value pairs; or set FILA_OUTBOX_DATABASE, which keeps a "
              "password off the command line, or PGHOST, PGDATABASE and so on")
        .Type("URL");
  }
  run.Duration("--poll-interval", to.poll_interval, "how often to look for new rows", absl::Milliseconds(1),
               absl::Minutes(1));
  status.Number("--limit", to.limit, "list at most this many refused rows and full groups; 0 lists all [20]", 0,
                kCountMax);
}

}  // namespace fila::cli
