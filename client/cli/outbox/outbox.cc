// `fila outbox`: tasks that an application adds with an INSERT into PostgreSQL (docs/guide/outbox.md).
#include <ostream>

#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/secrets.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/outbox/relay.h"
#include "client/cli/outbox/status.h"
#include "client/cli/outbox/table_shape.h"
#include "common/text/names.h"

namespace fila::cli {
namespace {

struct OutboxSettings {
  std::string database = EnvironmentVariable(kDatabaseVariable);
  std::string schema;
  absl::Duration poll_interval = kUnset;
  uint64_t limit = 20;
};

int FailOutbox(Console& console, const absl::Status& status) {
  console.err << "fila: outbox: " << Escape(std::string(status.message())) << std::endl;
  return absl::IsInvalidArgument(status) ? kExitWrongUse : kExitFailed;
}

absl::Status CheckOutboxSettings(const OutboxSettings& settings, const Database& database) {
  return IsUtf8(settings.schema) ? database.Check() : absl::InvalidArgumentError("--schema must be UTF-8");
}

int RunOutboxSchema(const Common&, const OutboxSettings& settings, Console& console) {
  console.out << OutboxSchemaSql(settings.schema);
  return kExitDone;
}

int RunOutboxStatus(const Common& common, const OutboxSettings& settings, Console& console) {
  const absl::Notification never;
  Database database(settings.database, Database::Use::kStatus, common.timeout, never);
  absl::Status status = CheckOutboxSettings(settings, database);
  if (status.ok()) status = database.Connect();
  if (status.ok()) status = PrintOutboxStatus(common, database, settings.schema, settings.limit, console);
  return status.ok() ? kExitDone : FailOutbox(console, status);
}

int RunOutboxRelay(const Common& common, const OutboxSettings& settings, Console& console) {
  absl::Notification stop;
  StopSignals signals;
  signals.OnStop([&stop] { stop.Notify(); });
  IgnoreSigpipe();
  Database database(settings.database, Database::Use::kRelay, common.timeout, stop);
  absl::Status status = CheckOutboxSettings(settings, database);
  if (status.ok()) status = RelayOutbox(common, database, settings.schema, settings.poll_interval, stop);
  return status.ok() ? kExitDone : FailOutbox(console, status);
}

}  // namespace

void DeclareOutbox(Command fila) {
  auto& to = fila.New<OutboxSettings>();
  const Command outbox = fila.Group("outbox", "add tasks from a table in PostgreSQL");
  const Command schema = outbox.Add("schema", "print the SQL that creates the table fila_outbox", to, RunOutboxSchema);
  const Command run = outbox.Add("run", "turn the table's rows into tasks, until stopped", to, RunOutboxRelay);
  const Command status = outbox.Add("status", "show the rows that wait or were refused, and why", to, RunOutboxStatus);
  for (const Command& command : {run, status}) {
    command
        .Text("--database,database", to.database,
              "a URL such as postgres://user@host/name, or key=value pairs; or set FILA_OUTBOX_DATABASE, which keeps a "
              "password off the command line, or PGHOST, PGDATABASE and so on")
        .Type("URL");
  }
  for (const Command& command : {schema, run, status}) {
    command.Text("--schema", to.schema, "the table's schema; by default, the search_path decides").Type("NAME");
  }
  run.Duration("--poll-interval", to.poll_interval,
               "look for new rows at this fixed pace; by default, every 2ms after a row, slowing to 25ms",
               absl::Milliseconds(1), absl::Minutes(1));
  status.Number("--limit", to.limit, "list at most this many refused rows and full groups; 0 lists all [20]", 0,
                kCountMax);
}

}  // namespace fila::cli
