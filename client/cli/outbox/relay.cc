#include "client/cli/outbox/relay.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/outbox/group_holds.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/problem_log.h"
#include "client/cli/outbox/queue_holds.h"
#include "client/cli/outbox/row_sender.h"
#include "common/text/plural.h"

namespace fila::cli {
namespace {

constexpr absl::Duration kOutagePause = absl::Milliseconds(500);
// Deleted rows slow the search for waiting ones until a vacuum removes them. The relay then rests this many times as
// long as the search took, so that it stays a small load. But on a busy server, any search can take a few milliseconds.
constexpr int kRestFactor = 20;
constexpr absl::Duration kUsualSearchMax = absl::Milliseconds(4);
constexpr absl::Duration kRestMax = absl::Seconds(5);

class Relay {
 public:
  Relay(const Common& common, Database& database, absl::Duration poll_interval, const absl::Notification& stop)
      : common_(common), database_(database), poll_interval_(poll_interval), stop_(stop) {}

  absl::Status Run() {
    for (absl::Duration pause; !stop_.WaitForNotificationWithTimeout(pause);) {
      const absl::StatusOr<absl::Duration> rest = Round();
      pause = rest.value_or(kOutagePause);
      const std::string problem(rest.status().message());
      if (!rest.ok()) database_problems_.Report(problem, "waiting for the database: " + problem);
      if (rest.ok()) database_problems_.Recover("the database works again");
    }
    const auto relayed = [](const RowFate& fate) { return fate.kind == RowFate::Kind::kRelayed; };
    const auto left = std::ranges::count_if(fates_, relayed);
    if (left == 0 || Connect().ok()) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat("could not delete ",
                                               NumberOf(static_cast<uint64_t>(left), "relayed row"), "; start a relay ",
                                               "within the dedup window, or tasks can run twice"));
  }

 private:
  // First writes what the last connection could not, so that an outage of the database repeats no task.
  absl::Status Connect() {
    if (database_.connected()) return absl::OkStatus();
    absl::Status status = database_.Connect();
    if (status.ok()) status = table_.Open(fates_);
    if (!status.ok()) return status;
    fates_.clear();
    if (!std::exchange(began_, true)) common_.log("relaying the rows of fila_outbox");
    return status;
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
      if (!*locked) return poll_interval_;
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
    holds_.ForgetOld(SinceBoot());
    group_holds_.ForgetOld(SinceBoot());
    const absl::Duration cost = std::min(search_cost_, last_search_cost_);  // one slow search can be chance
    last_search_cost_ = std::exchange(search_cost_, absl::ZeroDuration());
    if (std::exchange(more_waits_, false)) return absl::ZeroDuration();
    if (absl::Status unlocked = table_.Unlock(); !unlocked.ok()) return unlocked;
    return std::max(poll_interval_, std::min(kRestFactor * (cost - kUsualSearchMax), kRestMax));
  }

  absl::Status Move(const std::vector<OutboxTable::Share>& shares) {
    absl::StatusOr<OutboxTable::Rows> read = table_.Read(shares);
    if (!read.ok()) return read.status();
    group_holds_.NoteRead(shares, *read, SinceBoot());
    if (read->more) YieldAfter(read->rows.back().queue);
    const absl::StatusOr<RowSender::Progress> sent = sender_.Send(std::move(read->rows));
    if (!sent.ok()) return sent.status();
    if (sent->cut_short_after.has_value()) YieldAfter(*sent->cut_short_after);
    if (sent->eased_hold) more_waits_ = true;
    // A backlog stays with one relay, because another would not know how late its delayed tasks are (DueOrder).
    const auto then = more_waits_ && !sender_.cut_off() ? OutboxTable::Then::kLock : OutboxTable::Then::kRest;
    absl::Status status = table_.Settle(fates_, then);
    if (status.ok()) fates_.clear();
    return status;
  }

  void YieldAfter(const std::string& queue) {
    after_ = queue;
    more_waits_ = true;
  }

  const Common& common_;
  Database& database_;
  const absl::Duration poll_interval_;
  const absl::Notification& stop_;
  OutboxTable table_{database_};
  QueueHolds holds_;
  GroupHolds group_holds_;
  std::vector<RowFate> fates_;  // that are not in the table yet
  RowSender sender_{common_, table_, holds_, group_holds_, fates_, stop_};
  ProblemLog database_problems_{common_};
  bool began_ = false;

  // The queues take turns, in the order of their names.
  std::optional<std::string> after_;
  bool more_waits_ = false;
  absl::Duration search_cost_;
  absl::Duration last_search_cost_;
};

}  // namespace

absl::Status RelayOutbox(const Common& common, Database& database, absl::Duration poll_interval,
                         const absl::Notification& stop) {
  return Relay(common, database, poll_interval, stop).Run();
}

}  // namespace fila::cli
