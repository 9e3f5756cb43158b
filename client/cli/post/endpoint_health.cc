#include "client/cli/post/endpoint_health.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace fila::cli {
namespace {

constexpr int kFailedToSlow = 3;
constexpr int kBreaksOfSuspect = 2;
// If the queue has no more tasks than this, and all fail, they may well be the cause.
constexpr int kFewFailed = 5;
constexpr int kWaitsBeforeBlame = 3;  // about 10 s, so that a short outage costs even a few tasks nothing
constexpr int kPutOffsMax = 10;       // about two minutes: a suspect that hangs must not hold up the others for ever
constexpr int kThroughsAfterLimit = 100;
constexpr size_t kRecordsMax = 100'000;
// These two bound the requests to an endpoint that answers "Retry-After: 1" all night.
constexpr int kPunctualSnoozesMax = 10;   // of one task
constexpr int kDueTurnsMax = 1000;        // in one row
constexpr int kNewProbesAfterAbsent = 7;  // many, because that task may crash the server again

// Since anything failed. A server that another task has crashed is back by then.
constexpr absl::Duration kRestBeforeBlame = absl::Seconds(4);
constexpr absl::Duration kSnoozeLag = absl::Milliseconds(100);  // a snooze begins only when the cluster has it
constexpr absl::Duration kOverdueMax = absl::Seconds(10);       // then another worker has probably got the task
constexpr absl::Duration kPutOffFirst = absl::Milliseconds(100);
constexpr absl::Duration kWaitFirst = absl::Milliseconds(1500);
constexpr absl::Duration kWaitCapLeast = absl::Seconds(5);
constexpr absl::Duration kWaitCapMost = absl::Minutes(5);
constexpr absl::Duration kWaitCapPerTask = absl::Milliseconds(100);  // so ten tasks a second are passed over at most

// Doubles with `count`, and has up to half more, so that tasks don't return together time after time.
absl::Duration SpreadWait(absl::Duration first, absl::Duration most, const std::string& name, int count) {
  const size_t percent = 100 + std::hash<std::string>()(name + std::to_string(count)) % 50;
  const absl::Duration wait = std::min(first * (1 << std::min(count, 20)), most) * percent / 100;
  return absl::Trunc(wait, absl::Milliseconds(10));
}

}  // namespace

bool EndpointHealth::slow() const { return failed_ >= kFailedToSlow; }

absl::Duration EndpointHealth::NextDue() const {
  return due_.empty() || due_turns_ >= kDueTurnsMax ? absl::InfiniteDuration() : *due_.begin() + kSnoozeLag;
}

void EndpointHealth::ExpectBack(absl::Duration due) {
  due_.insert(due);
  if (due_.size() > kRecordsMax) due_.erase(std::prev(due_.end()));
}

void EndpointHealth::OpenTurn(absl::Duration planned) {
  if (std::exchange(turn_open_, true)) return;
  ++turn_;
  if (NextDue() > planned) return;
  due_.erase(due_.begin());
  ++due_turns_;
}

EndpointHealth::Ticket EndpointHealth::Begin(std::string task_id, absl::Duration now) {
  Ticket ticket{.name = std::move(task_id), .after_failure = slow()};
  due_.erase(due_.begin(), due_.lower_bound(now - kOverdueMax));
  const auto found = records_.find(ticket.name);
  if (found != records_.end()) {
    Record& record = found->second;
    ticket.suspect = record.breaks >= kBreaksOfSuspect;
    ticket.known = record.rows >= kBreaksOfSuspect;
    ticket.after_failure |= ticket.suspect && all_failed_ > (record.row == row_ ? 1 : 0);
    ticket.put_off = PutOff(ticket, record, now);
    if (ticket.put_off) return ticket;
    record.put_offs = 0;
  }
  if (ticket.suspect) ++suspects_open_;
  ticket.probe = std::exchange(turn_open_, false);
  if (ticket.probe) {
    new_probes_ = found != records_.end() && found->second.row == row_ ? 0 : new_probes_ + 1;
  } else if (NextDue() <= now + kSnoozeLag) {
    due_.erase(due_.begin());  // it needed no turn
  }
  return ticket;
}

// For a task that has failed before. Also decides whether its next failure will be its own fault.
std::optional<absl::Duration> EndpointHealth::PutOff(const Ticket& ticket, Record& record, absl::Duration now) {
  // Otherwise a task that crashes the server would take the same bystanders with it each time.
  if (ticket.suspect && suspects_open_ > 0 && record.put_offs < kPutOffsMax) {
    return SpreadWait(kPutOffFirst, kWaitCapMost, ticket.name, record.put_offs++);
  }
  if (record.row != row_ || record.blamed) return std::nullopt;
  if (record.asks == 0 && record.waits >= kWaitsBeforeBlame && (failed_ <= kFewFailed || ticket.known)) {
    const absl::Duration rest_left = last_failure_ + kRestBeforeBlame - now;
    record.blamed = rest_left <= absl::ZeroDuration();
    if (record.blamed) return std::nullopt;
    return rest_left + SpreadWait(kWaitCapPerTask * all_failed_, kWaitCapMost, ticket.name, 0);
  }
  // The probe should be a task that has not failed yet. If one comes twice in a turn, there is no other.
  if (!turn_open_ || MayProbeAgain(record) || std::exchange(record.turn, turn_) == turn_) return std::nullopt;
  return NextWait(ticket.name, record);
}

// An endpoint can refuse all new tasks, or all that it has refused before. So neither kind gets all the turns.
bool EndpointHealth::MayProbeAgain(const Record& record) const {
  if (record.asks > 0 && record.asks <= kPunctualSnoozesMax && due_turns_ < kDueTurnsMax) return true;
  if (record.reply == Reply::kBroken) return false;  // that would use up its attempts
  return new_probes_ >= (record.reply == Reply::kBusy ? 1 : kNewProbesAfterAbsent);
}

std::optional<absl::Duration> EndpointHealth::End(const Ticket& ticket, Reply reply,
                                                  std::optional<absl::Duration> asked, absl::Duration now) {
  if (ticket.suspect) --suspects_open_;
  if (reply == Reply::kThrough) {
    if (asked) ExpectBack(now + *asked);
    records_.erase(ticket.name);
    ++row_;
    failed_ = 0;
    all_failed_ = 0;
    due_turns_ = 0;
    limited_ = std::max(limited_ - 1, 0);
    turn_open_ = false;
  }
  if (reply == Reply::kThrough || reply == Reply::kNothing || reply == Reply::kUnreachable) return std::nullopt;
  if (records_.size() >= kRecordsMax) records_.clear();  // other workers have finished most of them
  last_failure_ = now;
  Record& record = records_[ticket.name];
  const bool first_in_row = record.row != row_;
  if (first_in_row) {
    record = {.row = row_, .breaks = record.breaks, .rows = record.rows, .asks = record.asks};
    ++all_failed_;
    if (!ticket.suspect) ++failed_;
  }
  record.reply = reply;
  record.asks = asked ? record.asks + 1 : 0;
  if (asked && record.asks <= kPunctualSnoozesMax) ExpectBack(now + *asked);
  if (reply == Reply::kBusy && slow()) limited_ = kThroughsAfterLimit;
  const bool doubtful = reply == Reply::kBusy ? limited_ > 0 : reply == Reply::kAbsent && ticket.after_failure;
  const bool excused = doubtful && !record.blamed && !asked;
  if (reply != Reply::kBusy) {
    if (first_in_row) ++record.rows;
    if (first_in_row || !excused) ++record.breaks;
  }
  return excused ? std::optional(NextWait(ticket.name, record)) : std::nullopt;
}

absl::Duration EndpointHealth::NextWait(const std::string& name, Record& record) const {
  const absl::Duration cap = std::clamp(kWaitCapPerTask * failed_, kWaitCapLeast, kWaitCapMost);
  return SpreadWait(kWaitFirst, cap, name, record.waits++);
}

}  // namespace fila::cli
