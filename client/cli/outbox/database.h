// A connection to PostgreSQL, through libpq. Not thread-safe.
//
// It keeps no state in the session, so it works through PgBouncer in transaction mode. A script travels as one message,
// so the server's limits on idle transactions apply wherever the client stops.
#ifndef FILA_CLIENT_CLI_OUTBOX_DATABASE_H_
#define FILA_CLIENT_CLI_OUTBOX_DATABASE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"

struct pg_conn;
struct pg_result;

namespace fila::cli {

// A relay's application_name until it knows that it can work, unless the user has chosen one.
inline constexpr char kStartingRelayName[] = "fila outbox (starting)";

struct LibpqDeleter {
  void operator()(pg_conn* connection) const;
  void operator()(pg_result* result) const;
};

// The rows that a statement has returned. Cells are text, and NULL is empty.
struct SqlRows {
  int size() const;
  bool IsNull(int row, int column) const;
  std::string Text(int row, int column) const;
  double Number(int row, int column) const;
  int64_t Id(int row, int column) const;

  std::unique_ptr<pg_result, LibpqDeleter> result;
};

// Like a steady clock, but it also counts the time for which the machine was suspended.
absl::Time SinceBoot();

// Whether a script has failed because of a stored value, such as text that has no form in UTF-8.
inline bool IsBadValue(const absl::Status& status) { return absl::IsDataLoss(status); }

class Database {
 public:
  // Among several hosts, both look for the one that can write. Only the status makes do with another.
  enum class Use { kRelay, kStatus };

  // `target` is a URL, key=value pairs or a database's name; libpq's environment supplies what it lacks. Once `stop` is
  // notified, a script gets only a few more seconds.
  Database(std::string target, Use use, absl::Duration timeout, const absl::Notification& stop);

  // Call this first. Fails if libpq is missing or `target` is malformed, and never quotes that: it can have a password.
  absl::Status Check() const;
  absl::Status Connect();
  // Returns an error with this reason.
  absl::Status Close(std::string_view why);
  // Starts each script with this comment, which other sessions can see.
  void Sign(std::string comment) { comment_ = std::move(comment); }
  bool connected() const { return connection_ != nullptr; }

  // Returns the rows of the last statement that has any. An error closes the connection, which ends its transaction.
  absl::StatusOr<SqlRows> Run(const std::string& script);
  // Quotes text for a script. Needs a connection.
  std::string Literal(std::string_view text) const;
  // Replaces the characters that the database's encoding may lack.
  std::string Storable(std::string text) const;
  absl::Duration timeout() const { return timeout_; }

 private:
  absl::Status ConnectTo(const char* kind_of_server);
  absl::Status AwaitResult(absl::Time& deadline);

  std::string target_;
  const Use use_;
  std::string comment_;
  bool stores_any_text_ = true;
  const absl::Duration timeout_;
  const absl::Notification& stop_;
  std::unique_ptr<pg_conn, LibpqDeleter> connection_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_DATABASE_H_
