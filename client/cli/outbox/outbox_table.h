// The table fila_outbox, and the SQL with which a relay works on it. Not thread-safe.
//
// A relay deletes what it has sent, and keeps no position: a row with a low id can commit late. It reads, sends and
// deletes under one lock, so relays take turns. The lock belongs to a transaction, which the database ends if the relay
// dies or falls silent. Any error ends it too.
#ifndef FILA_CLIENT_CLI_OUTBOX_OUTBOX_TABLE_H_
#define FILA_CLIENT_CLI_OUTBOX_OUTBOX_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/cli/outbox/database.h"
#include "client/cli/outbox/fate_sql.h"
#include "client/cli/outbox/problem_log.h"
#include "client/cli/outbox/table_shape.h"

namespace fila::cli {

// The start of `waits_for`, if the row holds up only its group.
inline constexpr char kOnlyGroupWaits[] = "only full groups wait: ";

inline constexpr size_t kRoundRowsMax = 1000;
inline constexpr size_t kRowPayloadBytesMax = size_t{8} << 20;    // no node accepts more
inline constexpr size_t kRowOptionsBytesMax = size_t{128} << 10;  // valid options are shorter
// After KeepLock, the lock lasts for a call that takes this long.
inline constexpr absl::Duration kLockedCallMax = absl::Seconds(5);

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
    int64_t first_id = 0;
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
  // A row that matters to the later rows of its set. A kRefusedClose was refused because of its open.
  struct SetMark {
    enum class Kind { kOpen, kWaitingOpen, kRefusedOpen, kRefusedClose, kClose };
    int64_t id = 0;
    std::string set;
    Kind kind = Kind::kOpen;
  };
  struct Close {
    int64_t id = 0;
    int64_t refused_after = 0;  // earlier refused rows belong to another set with that name
    int64_t last_close = 0;     // so do those from `id` up to this one that were refused because of their open
  };
  // A row that holds a close: a refused one if there is any, or else the last.
  struct Holder {
    int64_t id = 0;
    bool refused = false;
  };
  struct Unreadable {
    std::vector<std::pair<RowKey, std::string>> rows;  // with the reason
    bool more = false;                                 // the search has not reached the table's end
  };
  enum class Then { kRest, kLock };

  OutboxTable(const Common& common, Database& database, std::string schema)
      : database_(database), schema_(std::move(schema)), resisting_log_(common) {}

  // Checks the table and settles. Fails if this user could not do so later: rows would be sent again and again.
  absl::Status Open(const std::vector<RowFate>& fates);
  // Call it each time all queues have had their turn. Now and then, it checks the table and the server again, and
  // gives the rows that wait for Fila or that resisted another chance.
  absl::Status EndTurns();
  // The queues that have waiting rows. Needs no lock.
  absl::StatusOr<Queues> FindQueues(const std::optional<std::string>& after);
  // False if another relay has the lock.
  absl::StatusOr<bool> Lock();
  // The first rows of one queue after the other, up to a round's limits on rows and bytes. It locks those that it
  // can, so that Settle waits for nobody.
  absl::StatusOr<Rows> Read(const std::vector<Share>& shares);
  // The same for the waiting rows with these ids, in their order.
  absl::StatusOr<Rows> ReadThese(const std::vector<int64_t>& ids);
  // Those of these sets, up to the row `last`, in their order.
  absl::StatusOr<std::vector<SetMark>> FindSetMarks(const std::set<std::string>& sets, int64_t last);
  // Both maps are by the set's name.
  absl::StatusOr<std::map<std::string, Holder>> FindHolders(const std::map<std::string, Close>& closes);
  // After IsBadValue: goes on with the search for the rows that make reads fail, and locks them. Needs the lock.
  absl::StatusOr<Unreadable> FindUnreadable();
  // Makes the next reads pass the rows that wait for their set. That costs time, so it ends when there are none.
  void ExpectWaitingSets();
  // The next turn also reads the opens and closes that Fila has told to wait.
  void RetrySetsSoon() { retry_has_worked_ = true; }
  // Fails if the lock is lost, as after a long pause of this process. Another relay may then have sent the rows.
  absl::Status KeepLock();
  // Commits the fates, which releases the lock. kLock asks for it again in the same message.
  absl::Status Settle(const std::vector<RowFate>& fates, Then then);
  absl::Status Unlock();  // if it is locked

  const std::string& name() const { return shape_.name; }
  // Relayed rows that could be neither deleted nor marked.
  size_t relayed_but_unmarked() const;
  // The database's clock, as read by Lock. It is behind by at most clock_lag().
  absl::Time Now() const { return SinceBoot() + clock_offset_; }
  absl::Duration clock_lag() const { return clock_lag_; }

 private:
  std::string Begin() const;
  std::string LockSql() const;
  absl::Status Inspect();
  // From now on, the status counts this relay as working.
  void Sign();
  // Before `light_until`, it goes without the planner's settings, unless the lock's transaction is open.
  absl::StatusOr<Queues> Search(const std::string& search, absl::Time light_until);
  // SQL: whether a row has no error and doesn't resist.
  std::string IsWaiting() const;
  // A subquery for these rows.
  std::string WaitingRows() const;
  // The same without those that wait for their set.
  std::string ReadyRows() const;
  std::string HeldGroupsOf(const Share& share);
  absl::StatusOr<Rows> ReadChosen(const std::string& shares, const std::string& chosen);
  absl::Time CreatedAt(double seconds) const;
  absl::Status WriteCarefully(const std::vector<RowFate>& fates);

  Database& database_;
  const std::string schema_;
  TableShape shape_;
  absl::Time next_inspection_;
  // Rows that could not be marked. Reads pass them, so that they hold up nothing and are not sent again.
  std::map<int64_t, RowFate> resisting_;
  absl::Time next_resisting_retry_;
  ProblemLog resisting_log_;
  std::optional<int64_t> searched_to_;  // by FindUnreadable
  absl::Time sets_wait_until_ = absl::InfinitePast();
  absl::Time next_set_retry_ = absl::InfinitePast();
  bool retries_sets_ = true;  // in this turn
  bool retry_has_worked_ = false;
  bool crowded_ = false;  // many rows have waited since the table was last empty
  absl::Time light_until_ = absl::InfinitePast();
  bool locked_ = false;
  absl::Time lock_confirmed_;
  absl::Duration clock_offset_;
  absl::Duration clock_lag_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_OUTBOX_TABLE_H_
