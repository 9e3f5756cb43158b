#include "client/cli/outbox/relay.h"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/base/arguments.h"
#include "client/cli/base/output.h"
#include "client/cli/outbox/batch_sender.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/row_task.h"
#include "client/cli/queues/due_order.h"
#include "client/cpp/base/failure.h"
#include "common/proto/proto_time.h"
#include "common/text/cut_text.h"

namespace fila::cli {
namespace {

constexpr absl::Duration kOutagePause = absl::Milliseconds(500);
constexpr absl::Duration kHoldPauseMin = absl::Milliseconds(20);
constexpr absl::Duration kHoldPauseMax = absl::Seconds(1);
// Finding the rows that a node refuses takes many calls. After this many, it is the next queue's turn. So it is
// after this time, once a bad row is found: a full queue is found only once, but bad rows can go on and on.
constexpr int kRoundCallsMax = 32;
constexpr absl::Duration kRoundSearchTime = absl::Milliseconds(200);
// Deleted rows slow the search for waiting ones until a vacuum removes them. The relay then rests this many times as
// long as the search took, so that it stays a small load. But on a busy server, any search can take a few milliseconds.
constexpr int kRestFactor = 20;
constexpr absl::Duration kUsualSearchMax = absl::Milliseconds(4);
constexpr absl::Duration kRestMax = absl::Seconds(5);
constexpr absl::Duration kUngroupedShiftMax = absl::Seconds(1);  // see DueOrder
constexpr absl::Duration kProblemForgottenAfter = absl::Minutes(1);
constexpr size_t kProblemsLoggedMax = 10;

// Logs each problem once for as long as it keeps occurring, and only a few at a time.
class ProblemLog {
 public:
  explicit ProblemLog(const Common& common) : common_(common) {}

  void Report(const std::string& problem, const std::string& line) {
    const absl::Time now = SinceBoot();
    std::erase_if(seen_, [now](const auto& seen) { return now - seen.second > kProblemForgottenAfter; });
    if (!seen_.contains(problem) && seen_.size() >= kProblemsLoggedMax) return;
    if (seen_.insert_or_assign(problem, now).second) common_.log(line);
  }
  void Recover(const std::string& line) {
    if (any()) common_.log(line);
    seen_.clear();
  }
  bool any() const { return !seen_.empty(); }

 private:
  const Common& common_;
  std::map<std::string, absl::Time> seen_;
};

// For the table. A node's message names the task's place in a batch, which means nothing there.
std::string WhyNotRelayed(const absl::Status& status) {
  std::string text(status.message());
  if (text.starts_with("tasks[") || text.starts_with("task.")) text.erase(0, text.find('.') + 1);
  const std::string reason = client::OutcomeUnknown(status) ? "" : client::ReasonOf(status);
  return Escape(reason.empty() ? text : absl::StrCat(text, " (", reason, ")"));
}

bool IsForGood(const absl::Status& refusal) {
  return !IsClusterOutage(refusal) &&
         (absl::IsInvalidArgument(refusal) || absl::IsAlreadyExists(refusal) || client::IsSetNotOpen(refusal));
}

client::Options OptionsOfRelay(Common common) {
  common.timeout = std::min(common.timeout, kLockedCallMax);
  common.on_wait = nullptr;
  return OptionsOf(common);
}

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
    return absl::UnavailableError(absl::StrCat("could not delete the rows of ", left, " added tasks; start a relay ",
                                               "within their queues' dedup window, or they can run twice"));
  }

 private:
  struct Outgoing {
    OutboxRow row;
    v1::NewTask task;
  };
  // A queue that has lately refused a task for a reason that can pass.
  struct Hold {
    absl::Time until;
    absl::Duration pause;
    size_t rows = 1;  // to read at its next turn
  };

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
      const auto hold = holds_.find(queue);
      if (hold == holds_.end()) shares.push_back({queue, kRoundRowsMax});
      if (hold != holds_.end() && hold->second.until <= SinceBoot()) shares.push_back({queue, hold->second.rows});
    }
    if (!shares.empty()) {
      // A relay that is cut off from Fila must leave the lock to another.
      if (fila_problems_.any() && !Reached(sender_.Probe(probed_queue_))) return kOutagePause;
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
    const absl::Time forgotten = SinceBoot() - kProblemForgottenAfter;
    std::erase_if(holds_, [forgotten](const auto& hold) { return hold.second.until < forgotten; });
    const absl::Duration cost = std::min(search_cost_, last_search_cost_);  // one slow search can be chance
    last_search_cost_ = std::exchange(search_cost_, absl::ZeroDuration());
    if (std::exchange(more_waits_, false)) return absl::ZeroDuration();
    if (absl::Status unlocked = table_.Unlock(); !unlocked.ok()) return unlocked;
    return std::max(poll_interval_, std::min(kRestFactor * (cost - kUsualSearchMax), kRestMax));
  }

  absl::Status Move(const std::vector<OutboxTable::Share>& shares) {
    absl::StatusOr<OutboxTable::Rows> read = table_.Read(shares);
    if (!read.ok()) return read.status();
    if (read->more) YieldAfter(read->rows.back().queue);
    std::deque<Outgoing> outgoing;
    for (OutboxRow& row : read->rows) {
      if (row.is_locked) HoldQueue(row, absl::FailedPreconditionError("another transaction has locked one of them"));
      if (row.queue == just_held_) continue;
      if (absl::StatusOr<v1::NewTask> task = TaskOfRow(row); !task.ok()) {
        Note(row, task.status());
      } else {
        outgoing.push_back({std::move(row), *std::move(task)});
      }
    }
    // A queue that may refuse again must not spoil the others' batch.
    const auto held = std::stable_partition(outgoing.begin(), outgoing.end(),
                                            [this](const Outgoing& one) { return !holds_.contains(one.row.queue); });
    std::deque<Outgoing> doubtful(std::make_move_iterator(held), std::make_move_iterator(outgoing.end()));
    outgoing.erase(held, outgoing.end());
    absl::Status status = SendAll(outgoing);
    if (status.ok()) status = SendAll(doubtful);
    // A backlog stays with one relay, because another would not know how late its delayed tasks are (DueOrder).
    const auto then = more_waits_ && !fila_problems_.any() ? OutboxTable::Then::kLock : OutboxTable::Then::kRest;
    if (status.ok()) status = table_.Settle(fates_, then);
    if (status.ok()) fates_.clear();
    return status;
  }

  void YieldAfter(const std::string& queue) {
    after_ = queue;
    more_waits_ = true;
  }

  // A batch that fails as a whole is halved until it has one queue, and for a bad task until that is alone.
  absl::Status SendAll(std::deque<Outgoing>& outgoing) {
    just_held_.reset();
    int calls = 0;
    const absl::Time end = SinceBoot() + kRoundSearchTime;
    for (size_t size = kRoundRowsMax; !outgoing.empty() && !stop_.HasBeenNotified();) {
      if (absl::Status locked = table_.KeepLock(); !locked.ok()) return locked;
      size = std::min(size, outgoing.size());
      absl::StatusOr<std::vector<absl::Status>> results = Send(outgoing, size);
      ++calls;
      const absl::Status whole = results.status();
      const bool reached = Reached(whole);
      if (reached) fila_problems_.Recover("Fila answers again");
      if (!reached) size = outgoing.size();
      const bool about_cluster =
          !reached || (absl::IsResourceExhausted(whole) && client::ReasonOf(whole) != "QUEUE_FULL");
      const bool one_queue = outgoing[0].row.queue == outgoing[size - 1].row.queue;
      if (!whole.ok() && !about_cluster && size > 1 && (!one_queue || IsForGood(whole))) {
        size = one_queue ? size / 2 : FirstQueues(outgoing, size);
        continue;
      }
      for (size_t i = 0; i < size; ++i) Note(outgoing[i].row, whole.ok() ? (*results)[i] : whole);
      probed_queue_ = outgoing[size - 1].row.queue;
      outgoing.erase(outgoing.begin(), outgoing.begin() + static_cast<ptrdiff_t>(size));
      while (!outgoing.empty() && outgoing.front().row.queue == just_held_) outgoing.pop_front();
      const bool was_bad = !fates_.empty() && fates_.back().kind == RowFate::Kind::kRefused;  // they often come in runs
      if (size > 1 || !was_bad) size *= 2;
      if (outgoing.empty() || (calls < kRoundCallsMax && (!was_bad || SinceBoot() < end))) continue;
      YieldAfter(probed_queue_);
      break;
    }
    just_held_.reset();
    return absl::OkStatus();
  }

  // How many of these rows belong to the first half of their queues.
  static size_t FirstQueues(const std::deque<Outgoing>& outgoing, size_t size) {
    std::vector<size_t> starts;
    for (size_t i = 1; i < size; ++i) {
      if (outgoing[i].row.queue != outgoing[i - 1].row.queue) starts.push_back(i);
    }
    return starts[(starts.size() - 1) / 2];
  }

  absl::StatusOr<std::vector<absl::Status>> Send(const std::deque<Outgoing>& outgoing, size_t size) {
    const absl::Time now = table_.Now();
    v1::EnqueueBatchRequest request;
    std::vector<std::pair<absl::Time, absl::Time>> delayed;  // when each is due, and what Fila is asked for
    for (size_t i = 0; i < size; ++i) {
      const OutboxRow& row = outgoing[i].row;
      v1::NewTask& task = *request.add_tasks() = outgoing[i].task;
      task.set_queue(row.queue);
      const absl::Time created = std::min(row.created, now);
      const absl::Duration delay = FromProto(task.delay());
      if (delay > absl::ZeroDuration() && delay <= kScheduleMax) {
        absl::Duration shift = due_order_.TimeFor(created + delay) - (created + delay);
        if (task.group().empty()) shift = std::min(shift, kUngroupedShiftMax);
        *task.mutable_delay() = ToProto(std::min(delay + shift, kScheduleMax));
        if (created + delay + shift > now) delayed.emplace_back(created + delay, created + delay + shift);
      }
      CountFromInsert(now - created, task);
    }
    auto results = sender_.Send(std::move(request));
    const absl::Duration late = table_.Now() - now + table_.clock_lag();
    if (!results.ok()) return results;
    for (const auto& [due, asked] : delayed) due_order_.Add(due, asked + late);
    return results;
  }

  bool Reached(const absl::Status& status) {
    if (!IsClusterOutage(status)) return true;
    const char* const kind = absl::IsUnauthenticated(status) ? "unauthenticated" : "unavailable";
    fila_problems_.Report(kind, absl::StrCat("waiting for Fila: ", status.message()));
    return false;
  }

  void Note(const OutboxRow& row, const absl::Status& result) {
    if (!result.ok() && !IsForGood(result)) return HoldQueue(row, result);
    if (const auto hold = holds_.find(row.queue); hold != holds_.end()) {
      hold->second.pause = absl::ZeroDuration();
      if (++hold->second.rows >= kRoundRowsMax) holds_.erase(hold);
      more_waits_ = true;
    }
    if (result.ok()) return fates_.push_back({.key = row.key});
    fates_.push_back({.key = row.key, .kind = RowFate::Kind::kRefused, .why = WhyNotRelayed(result)});
    const std::string queue(CutText(row.queue, 80));
    row_problems_.Report("refused " + queue, absl::StrCat("refused row ", row.key.id, " for queue ", queue, ": ",
                                                          fates_.back().why, "; fila outbox status lists all"));
  }

  // The queue's later rows must not pass this one.
  void HoldQueue(const OutboxRow& row, const absl::Status& refusal) {
    if (std::exchange(just_held_, row.queue) == row.queue) return;
    Hold& hold = holds_[row.queue];
    hold.pause = std::clamp(2 * hold.pause, kHoldPauseMin, kHoldPauseMax);
    hold.until = SinceBoot() + hold.pause;
    hold.rows = std::max<size_t>(1, hold.rows / 4);
    const std::string why = WhyNotRelayed(refusal);
    if (why != row.waits_for && !row.is_locked)
      fates_.push_back({.key = row.key, .kind = RowFate::Kind::kWaits, .why = why});
    if (IsClusterOutage(refusal)) return;
    row_problems_.Report(absl::StrCat(client::ReasonOf(refusal), " ", row.queue),
                         absl::StrCat("the rows for queue ", row.queue, " wait: ", why));
  }

  const Common& common_;
  Database& database_;
  const absl::Duration poll_interval_;
  const absl::Notification& stop_;
  OutboxTable table_{database_};
  BatchSender sender_{OptionsOfRelay(common_)};
  ProblemLog database_problems_{common_};
  ProblemLog fila_problems_{common_};
  ProblemLog row_problems_{common_};
  bool began_ = false;
  std::vector<RowFate> fates_;  // that are not in the table yet
  std::map<std::string, Hold> holds_;
  std::optional<std::string> just_held_;  // in this round
  std::string probed_queue_;              // the last that got a task
  DueOrder due_order_;                    // by the database's clock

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
