#include "client/cli/outbox/database.h"

#include <libpq-fe.h>
#include <poll.h>
#include <time.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/cli/base/arguments.h"
#include "client/cli/base/loaded_library.h"
#include "common/base/invariant.h"

#define FILA_PQ(name) FILA_LOADED_FROM("libpq.so.5", name)

namespace fila::cli {
namespace {

constexpr absl::Duration kScriptTimeAfterStop = absl::Seconds(3);
constexpr int kStopCheckMillis = 100;

// In a URL, a password with a plain @ or / spills into the host, port or name, and libpq's errors quote those.
bool IsWellFormed(const std::string& target) {
  if (target.find_first_of("=:@") == std::string::npos) return true;
  PQconninfoOption* const options = FILA_PQ(PQconninfoParse)(target.c_str(), nullptr);
  bool well_formed = options != nullptr;
  for (const PQconninfoOption* option = options; well_formed && option->keyword != nullptr; ++option) {
    const std::string_view key = option->keyword;
    if (option->val == nullptr || (key != "host" && key != "port" && key != "dbname")) continue;
    well_formed = !absl::StrContains(target, "://") || !absl::StrContains(option->val, '@');
  }
  FILA_PQ(PQconninfoFree)(options);
  return well_formed;
}

std::string WhyFailed(const PGresult* result) {
  const char* const state = FILA_PQ(PQresultErrorField)(result, PG_DIAG_SQLSTATE);
  if (state == nullptr) return FILA_PQ(PQresultErrorMessage)(result);
  return FILA_PQ(PQresultErrorField)(result, PG_DIAG_MESSAGE_PRIMARY);
}

// The classes "data exception", "program limit exceeded", and "internal error", as for a damaged or huge value.
bool IsAboutValue(const PGresult* result) {
  const char* const state = FILA_PQ(PQresultErrorField)(result, PG_DIAG_SQLSTATE);
  const std::string_view code = state == nullptr ? "" : state;
  return code.starts_with("22") || code.starts_with("54") || code.starts_with("XX");
}

}  // namespace

void LibpqDeleter::operator()(pg_conn* connection) const { FILA_PQ(PQfinish)(connection); }
void LibpqDeleter::operator()(pg_result* result) const { FILA_PQ(PQclear)(result); }

int SqlRows::size() const { return FILA_PQ(PQntuples)(result.get()); }
bool SqlRows::IsNull(int row, int column) const { return FILA_PQ(PQgetisnull)(result.get(), row, column) != 0; }
std::string SqlRows::Text(int row, int column) const { return FILA_PQ(PQgetvalue)(result.get(), row, column); }
double SqlRows::Number(int row, int column) const { return std::strtod(Text(row, column).c_str(), nullptr); }
int64_t SqlRows::Id(int row, int column) const { return std::strtoll(Text(row, column).c_str(), nullptr, 10); }

absl::Time SinceBoot() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return absl::TimeFromTimespec(now);
}

Database::Database(std::string target, Use use, absl::Duration timeout, const absl::Notification& stop)
    : target_(std::move(target)), use_(use), timeout_(timeout), stop_(stop) {
  // libpq would take such a URL for a name, and quote it in its error.
  const std::string name = EnvironmentVariable("PGDATABASE");
  if (target_.empty() && absl::StrContains(name, "://")) target_ = name;
}

absl::Status Database::Check() const {
  if (FILA_PQ(PQconninfoParse) == nullptr) {
    return absl::FailedPreconditionError(absl::StrCat("it needs libpq (on Debian, the package libpq5): ", dlerror()));
  }
  if (IsWellFormed(target_)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "--database or FILA_OUTBOX_DATABASE must be like postgres://user:password@host/name or 'host=db dbname=shop', "
      "with only libpq's parameters, so without an ORM's ?schema= or ?pgbouncer=; in a URL's user and password, write "
      "%40 for @, %2F for / and %25 for %");
}

absl::Status Database::Connect() {
  if (!EnvironmentVariable("PGTARGETSESSIONATTRS").empty()) return ConnectTo("");
  absl::Status status = ConnectTo("read-write");
  return status.ok() || use_ == Use::kRelay ? status : ConnectTo("any");
}

absl::Status Database::ConnectTo(const char* kind_of_server) {
  // The target overrides what comes before it. Without a limit, libpq waits minutes for a host that is gone.
  const char* const keys[] = {
      "fallback_application_name", "connect_timeout", "target_session_attrs", "dbname", "client_encoding", nullptr};
  const char* const values[] = {use_ == Use::kRelay ? kStartingRelayName : "fila outbox status",
                                EnvironmentVariable("PGCONNECT_TIMEOUT").empty() ? "5" : "",
                                kind_of_server,
                                target_.c_str(),
                                "UTF8",
                                nullptr};
  connection_.reset(FILA_PQ(PQconnectdbParams)(keys, values, /*expand_dbname=*/1));
  PGconn* const connection = connection_.get();
  if (FILA_PQ(PQstatus)(connection) != CONNECTION_OK) return Close(FILA_PQ(PQerrorMessage)(connection));
  FILA_PQ(PQsetNoticeProcessor)
  (
      connection, [](void*, const char*) {}, nullptr);
  FILA_PQ(PQsetnonblocking)(connection, 1);
  // Such a database stores any bytes. One row that is not UTF-8 would make every read fail.
  const char* const encoding = FILA_PQ(PQparameterStatus)(connection, "server_encoding");
  stores_any_text_ = encoding == nullptr || std::string_view(encoding) == "UTF8";
  if (encoding == nullptr || std::string_view(encoding) != "SQL_ASCII") return absl::OkStatus();
  return Run("SET client_encoding = 'SQL_ASCII'").status();
}

absl::StatusOr<SqlRows> Database::Run(const std::string& script) {
  PGconn* const connection = connection_.get();
  if (FILA_PQ(PQsendQuery)(connection, (comment_ + script).c_str()) == 0) {
    return Close(FILA_PQ(PQerrorMessage)(connection));
  }
  SqlRows last;
  for (absl::Time deadline = SinceBoot() + timeout_;;) {
    if (absl::Status arrived = AwaitResult(deadline); !arrived.ok()) return arrived;
    SqlRows next{{FILA_PQ(PQgetResult)(connection), {}}};
    if (next.result == nullptr) return last;
    const ExecStatusType status = FILA_PQ(PQresultStatus)(next.result.get());
    if (status == PGRES_FATAL_ERROR) {
      const absl::Status closed = Close(WhyFailed(next.result.get()));
      return IsAboutValue(next.result.get()) ? absl::DataLossError(closed.message()) : closed;
    }
    if (status == PGRES_TUPLES_OK) last = std::move(next);
  }
}

absl::Status Database::AwaitResult(absl::Time& deadline) {
  PGconn* const connection = connection_.get();
  while (FILA_PQ(PQisBusy)(connection) != 0) {
    if (stop_.HasBeenNotified()) deadline = std::min(deadline, SinceBoot() + kScriptTimeAfterStop);
    if (SinceBoot() > deadline) return Close("it does not answer in time");
    const int unsent = FILA_PQ(PQflush)(connection);
    pollfd socket{.fd = FILA_PQ(PQsocket)(connection), .events = POLLIN, .revents = 0};
    if (unsent > 0) socket.events |= POLLOUT;
    poll(&socket, 1, kStopCheckMillis);
    if (unsent < 0 || FILA_PQ(PQconsumeInput)(connection) == 0) return Close(FILA_PQ(PQerrorMessage)(connection));
  }
  return absl::OkStatus();
}

absl::Status Database::Close(std::string_view why) {
  std::string line(why);
  std::ranges::replace_if(line, absl::ascii_isspace, ' ');
  absl::RemoveExtraAsciiWhitespace(&line);
  connection_.reset();
  return absl::UnavailableError(line);
}

std::string Database::Storable(std::string text) const {
  if (!stores_any_text_)
    std::ranges::replace_if(
        text, [](char c) { return !absl::ascii_isascii(static_cast<unsigned char>(c)); }, '?');
  return text;
}

std::string Database::Literal(std::string_view text) const {
  char* const quoted = FILA_PQ(PQescapeLiteral)(connection_.get(), text.data(), text.size());
  FILA_INVARIANT(quoted != nullptr, "text for the database is not in the connection's encoding");
  std::string literal = quoted;
  FILA_PQ(PQfreemem)(quoted);
  return literal;
}

}  // namespace fila::cli
