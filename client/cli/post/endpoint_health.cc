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

// Since anything failed. A server that another task has crashed is back by then.
constexpr absl::Duration kRestBeforeBlame = absl::Seconds(4);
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

void EndpointHealth::OpenTurn() {
  if (!std::exchange(turn_open_, true)) ++turn_;
}

EndpointHealth::Ticket EndpointHealth::Begin(std::string task_id, absl::Duration now) {
  Ticket ticket{.name = std::move(task_id), .after_failure = slow()};
  if (const auto found = records_.find(ticket.name); found != records_.end()) {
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
  return ticket;
}

// For a task that has failed before. Also decides whether its next failure will be its own fault.
std::optional<absl::Duration> EndpointHealth::PutOff(const Ticket& ticket, Record& record, absl::Duration now) {
  // Otherwise a task that crashes the server would take the same bystanders with it each time.
  if (ticket.suspect && suspects_open_ > 0 && record.put_offs < kPutOffsMax) {
    return SpreadWait(kPutOffFirst, kWaitCapMost, ticket.name, record.put_offs++);
  }
  if (record.row != row_ || record.blamed) return std::nullopt;
  if (record.waits >= kWaitsBeforeBlame && (failed_ <= kFewFailed || ticket.known)) {
    const absl::Duration rest_left = last_failure_ + kRestBeforeBlame - now;
    record.blamed = rest_left <= absl::ZeroDuration();
    if (record.blamed) return std::nullopt;
    return rest_left + SpreadWait(kWaitCapPerTask * all_failed_, kWaitCapMost, ticket.name, 0);
  }
  // The probe should be a task that has not failed yet. If one comes twice in a turn, there is no other.
  if (turn_open_ && std::exchange(record.turn, turn_) != turn_) return NextWait(ticket.name, record);
  return std::nullopt;
}

std::optional<absl::Duration> EndpointHealth::End(const Ticket& ticket, Reply reply, absl::Duration now) {
  if (ticket.suspect) --suspects_open_;
  if (reply == Reply::kThrough) {
    records_.erase(ticket.name);
    ++row_;
    failed_ = 0;
    all_failed_ = 0;
    limited_ = std::max(limited_ - 1, 0);
    turn_open_ = false;
  }
  if (reply == Reply::kThrough || reply == Reply::kNothing || reply == Reply::kUnreachable) return std::nullopt;
  if (records_.size() >= kRecordsMax) records_.clear();  // other workers have finished most of them
  last_failure_ = now;
  Record& record = records_[ticket.name];
  const bool first_in_row = record.row != row_;
  if (first_in_row) {
    record = {.row = row_, .breaks = record.breaks, .rows = record.rows};
    ++all_failed_;
    if (!ticket.suspect) ++failed_;
  }
  if (reply == Reply::kBusy && slow()) limited_ = kThroughsAfterLimit;
  const bool doubtful = reply == Reply::kBusy ? limited_ > 0 : reply == Reply::kAbsent && ticket.after_failure;
  const bool excused = doubtful && !record.blamed;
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
