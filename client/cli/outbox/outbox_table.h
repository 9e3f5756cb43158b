// The table fila_outbox, and the SQL with which a relay works on it. Not thread-safe.
//
// A relay deletes what it has sent, and keeps no position: a row with a low id can commit late. It reads, sends and
// deletes under one lock, so relays take turns. The lock belongs to a transaction, which the database ends if the relay
// dies or falls silent. Any error ends it too.
#ifndef FILA_CLIENT_CLI_OUTBOX_OUTBOX_TABLE_H_
#define FILA_CLIENT_CLI_OUTBOX_OUTBOX_TABLE_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/cli/outbox/database.h"

namespace fila::cli {

extern const char kOutboxSchema[];
// The start of `waits_for`, if the row holds up only its group.
inline constexpr char kOnlyGroupWaits[] = "only full groups wait: ";

inline constexpr size_t kRoundRowsMax = 1000;
inline constexpr size_t kRowPayloadBytesMax = size_t{8} << 20;    // no node accepts more
inline constexpr size_t kRowOptionsBytesMax = size_t{128} << 10;  // valid options are shorter
// After KeepLock, the lock lasts for a call that takes this long.
inline constexpr absl::Duration kLockedCallMax = absl::Seconds(5);

// After a failover of the database, a new row can get the id of a lost one. So the time is a part of the key.
struct RowKey {
  std::string id;
  std::string created;  // as the database prints it
};

struct OutboxRow {
  RowKey key;
  absl::Time created;  // by the database's clock
  std::string queue;
  std::string task_id;
  size_t payload_bytes = 0;
  std::string payload;  // empty if it is too large
  std::string options;  // JSON; empty if they are too large
  std::string group;    // from the options
  std::string waits_for;
  bool is_locked = false;  // by another transaction, which may change or delete it
};

// What a relay has yet to write down about a row.
struct RowFate {
  enum class Kind { kRelayed, kRefused, kWaits };
  RowKey key;
  Kind kind = Kind::kRelayed;
  std::string why = {};
};

class OutboxTable {
 public:
  struct Queues {
    std::vector<std::string> names;  // sorted
    bool more = false;
    absl::Duration cost;  // for the database
  };
  // Of its rows from `first_id` on, only the first `rows` are read. Those before it have committed late, and
  // are read like any other.
  struct HeldGroup {
    std::string name;
    std::string first_id;
    size_t rows = 0;
  };
  struct Share {
    std::string queue;
    size_t rows = 0;
    std::vector<HeldGroup> held = {};
  };
  struct Rows {
    std::vector<OutboxRow> rows;
    bool more = false;  // a limit of the round was reached
    absl::Duration took;
  };
  enum class Then { kRest, kLock };

  explicit OutboxTable(Database& database) : database_(database) {}

  // Settles, and fails if this user could not do so later. Rows would then be sent again and again.
  absl::Status Open(const std::vector<RowFate>& fates);
  // The queues that have waiting rows. Needs no lock.
  absl::StatusOr<Queues> FindQueues(const std::optional<std::string>& after);
  // False if another relay has the lock.
  absl::StatusOr<bool> Lock();
  // The first rows of one queue after the other, up to a round's limits on rows and bytes. It locks those that it
  // can, so that Settle waits for nobody.
  absl::StatusOr<Rows> Read(const std::vector<Share>& shares);
  // Fails if the lock is lost, as after a long pause of this process. Another relay may then have sent the rows.
  absl::Status KeepLock();
  // Commits the fates, which releases the lock. kLock asks for it again in the same message.
  absl::Status Settle(const std::vector<RowFate>& fates, Then then);
  absl::Status Unlock();  // if it is locked

  // The database's clock, as read by Lock. It is behind by at most clock_lag().
  absl::Time Now() const { return SinceBoot() + clock_offset_; }
  absl::Duration clock_lag() const { return clock_lag_; }

 private:
  std::string Begin() const;
  std::string HeldGroupsOf(const Share& share);

  Database& database_;
  bool locked_ = false;
  absl::Time lock_confirmed_;
  absl::Duration clock_offset_;
  absl::Duration clock_lag_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_OUTBOX_TABLE_H_
