#include "client/cli/outbox/relay.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/outbox/group_holds.h"
#include "client/cli/outbox/look_pace.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/problem_log.h"
#include "client/cli/outbox/queue_holds.h"
#include "client/cli/outbox/row_sender.h"
#include "common/text/plural.h"

namespace fila::cli {
namespace {

constexpr absl::Duration kOutagePause = absl::Milliseconds(500);

class Relay {
 public:
  Relay(const Common& common, Database& database, const std::string& schema, absl::Duration poll_interval,
        const absl::Notification& stop)
      : common_(common), database_(database), pace_(poll_interval), stop_(stop), table_(common, database, schema) {}

  absl::Status Run() {
    for (absl::Duration pause; !stop_.WaitForNotificationWithTimeout(pause);) {
      absl::StatusOr<absl::Duration> rest = Round();
      if (IsBadValue(rest.status())) rest = RefuseUnreadable(rest.status());
      pause = rest.value_or(kOutagePause);
      if (rest.ok()) continue;
      const std::string problem(rest.status().message());
      database_problems_.Report(problem, "waiting for the database: " + problem);
      turns_failed_ = true;
    }
    size_t left = RelayedButUnwritten();
    if (left > 0 && Connect().ok()) left = 0;
    left += table_.relayed_but_unmarked();
    if (left == 0) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat("could not delete ", NumberOf(left, "relayed row"), "; start a relay ",
                                               "within the dedup window, or tasks can run twice"));
  }

 private:
  size_t RelayedButUnwritten() const {
    return static_cast<size_t>(std::ranges::count(fates_.unwritten(), RowFate::Kind::kRelayed, &RowFate::kind));
  }

  // First writes what the last connection could not, so that an outage of the database repeats no task.
  absl::Status Connect() {
    if (database_.connected()) return absl::OkStatus();
    absl::Status status = database_.Connect();
    if (status.ok()) status = table_.Open(fates_.unwritten());
    if (!status.ok()) return status;
    fates_.Written();
    if (!std::exchange(began_, true)) common_.log("relaying the rows of " + table_.name());
    return status;
  }

  // A read has failed with `failure`. Returns that, unless it finds a row to blame.
  absl::StatusOr<absl::Duration> RefuseUnreadable(const absl::Status& failure) {
    turns_failed_ = true;
    if (absl::Status connected = Connect(); !connected.ok()) return connected;
    const absl::StatusOr<bool> locked = table_.Lock();
    if (!locked.ok()) return locked.status();
    if (!*locked) return kOutagePause;
    const absl::StatusOr<OutboxTable::Unreadable> found = table_.FindUnreadable();
    if (!found.ok()) return found.status();
    for (const auto& [key, why] : found->rows) {
      OutboxRow row;
      row.key = key;
      fates_.End(row, absl::InvalidArgumentError(why));
    }
    if (absl::Status settled = table_.Settle(fates_.unwritten(), OutboxTable::Then::kRest); !settled.ok())
      return settled;
    fates_.Written();
    if (found->rows.empty() && !found->more) return failure;
    more_waits_ = true;
    return absl::ZeroDuration();
  }

  // Returns how long to rest, or an error of the database.
  absl::StatusOr<absl::Duration> Round() {
    if (absl::Status connected = Connect(); !connected.ok()) return connected;
    const absl::StatusOr<OutboxTable::Queues> queues = table_.FindQueues(after_);
    if (!queues.ok()) return queues.status();
    search_cost_ += queues->cost;
    std::vector<OutboxTable::Share> shares;
    for (const std::string& queue : queues->names) {
      const absl::Time now = SinceBoot();
      const size_t rows = group_holds_.Rests(queue, now) ? 0 : holds_.RowsToRead(queue, now);
      if (rows > 0) shares.push_back({queue, rows, group_holds_.ToRead(queue, now)});
    }
    if (!shares.empty()) {
      // A relay that is cut off from Fila must leave the lock to another.
      if (sender_.cut_off() && !sender_.Probe()) return kOutagePause;
      const absl::StatusOr<bool> locked = table_.Lock();
      if (!locked.ok()) return locked.status();
      if (!*locked) return pace_.idle_pause();
      after_ = shares.back().queue;
      if (absl::Status moved = Move(shares); !moved.ok()) return moved;
      if (after_ != shares.back().queue) return absl::ZeroDuration();
    }
    if (!queues->more) return EndTurns();
    after_ = queues->names.back();
    return absl::ZeroDuration();
  }

  // Every queue has had its turn.
  absl::StatusOr<absl::Duration> EndTurns() {
    after_.reset();
    if (absl::Status checked = table_.EndTurns(); !checked.ok()) return checked;
    // After a failed read, the next queues go on. So only a whole series of turns shows that reads work.
    if (!std::exchange(turns_failed_, false)) database_problems_.Recover("the database works again");
    const absl::Duration passing = std::exchange(passing_cost_, absl::ZeroDuration());
    holds_.ForgetOld(SinceBoot());
    group_holds_.ForgetOld(SinceBoot());
    const absl::Duration cost = std::min(search_cost_, last_search_cost_);  // one slow search can be chance
    last_search_cost_ = std::exchange(search_cost_, absl::ZeroDuration());
    if (std::exchange(more_waits_, false)) return absl::ZeroDuration();
    if (absl::Status unlocked = table_.Unlock(); !unlocked.ok()) return unlocked;
    return pace_.NextPause(SinceBoot(), {.search = cost, .passing = passing});
  }

  absl::Status Move(const std::vector<OutboxTable::Share>& shares) {
    absl::StatusOr<OutboxTable::Rows> read = table_.Read(shares);
    if (!read.ok()) return read.status();
    if (read->rows.empty()) passing_cost_ += read->took;
    group_holds_.NoteRead(shares, *read, SinceBoot());
    if (read->more) YieldAfter(read->rows.back().queue);
    const absl::StatusOr<RowSender::Progress> sent = sender_.Send(std::move(read->rows));
    if (!sent.ok()) return sent.status();
    if (sent->cut_short_after.has_value()) YieldAfter(*sent->cut_short_after);
    if (sent->freed_rows) more_waits_ = true;
    if (RelayedButUnwritten() > 0) pace_.NoteRows(SinceBoot());
    // A backlog stays with one relay, because another would not know how late its delayed tasks are (DueShifts).
    const auto then = more_waits_ && !sender_.cut_off() ? OutboxTable::Then::kLock : OutboxTable::Then::kRest;
    absl::Status status = table_.Settle(fates_.unwritten(), then);
    if (status.ok()) fates_.Written();
    return status;
  }

  void YieldAfter(const std::string& queue) {
    after_ = queue;
    more_waits_ = true;
  }

  const Common& common_;
  Database& database_;
  LookPace pace_;
  const absl::Notification& stop_;
  OutboxTable table_;
  QueueHolds holds_;
  GroupHolds group_holds_;
  RowFates fates_{common_};
  RowSender sender_{common_, table_, holds_, group_holds_, fates_, stop_};
  ProblemLog database_problems_{common_};
  bool began_ = false;

  // The queues take turns, in the order of their names.
  std::optional<std::string> after_;
  bool more_waits_ = false;
  bool turns_failed_ = false;
  absl::Duration passing_cost_;  // see LookPace::Cost
  absl::Duration search_cost_;
  absl::Duration last_search_cost_;
};

}  // namespace

absl::Status RelayOutbox(const Common& common, Database& database, const std::string& schema,
                         absl::Duration poll_interval, const absl::Notification& stop) {
  return Relay(common, database, schema, poll_interval, stop).Run();
}

}  // namespace fila::cli
