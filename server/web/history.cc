#include "server/web/history.h"

#include <algorithm>

namespace fila::web {
namespace {

// From the end of the loop's round to the call of SetLeader.
constexpr absl::Duration kReportDelay = absl::Milliseconds(10);

}  // namespace

void History::Add(absl::Time now, const Totals& totals) {
  const std::lock_guard lock(mutex_);
  if (added_at_.has_value() && now > *added_at_) {
    const double seconds = absl::ToDoubleSeconds(now - *added_at_);
    const auto rate = [seconds](uint64_t before, uint64_t after) {
      return static_cast<double>(after - before) / seconds;
    };
    recent_.samples.push_back({.time = now,
                               .enqueued = rate(added_.enqueued, totals.enqueued),
                               .leased = rate(added_.leased, totals.leased),
                               .acked = rate(added_.acked, totals.acked),
                               .failed = rate(added_.failed, totals.failed),
                               .tasks = totals.tasks,
                               .oldest_age = totals.oldest_age});
    if (recent_.samples.size() > kSamplesMax) recent_.samples.pop_front();
    AddToDay(recent_.samples.back(), totals.failed - added_.failed);
  }
  added_at_ = now;
  added_ = totals;
}

void History::AddToDay(const Sample& sample, uint64_t failed_attempts) {
  const absl::Time start = absl::UnixEpoch() + absl::Floor(sample.time - absl::UnixEpoch(), absl::Minutes(1));
  while (!day_.empty() && day_.back().peak.time > start) day_.pop_back();  // the clock was set back
  if (day_.empty() || day_.back().peak.time < start) day_.emplace_back().peak.time = start;
  if (day_.size() > kMinutesMax) day_.pop_front();
  day_.back().failed_attempts += failed_attempts;
  Sample& peak = day_.back().peak;
  peak.enqueued = std::max(peak.enqueued, sample.enqueued);
  peak.leased = std::max(peak.leased, sample.leased);
  peak.acked = std::max(peak.acked, sample.acked);
  peak.failed = std::max(peak.failed, sample.failed);
  peak.tasks = std::max(peak.tasks, sample.tasks);
  peak.oldest_age = std::max(peak.oldest_age, sample.oldest_age);
}

void History::SetLeader(absl::Time now, NodeId leader, absl::Time failed_at) {
  const std::lock_guard lock(mutex_);
  std::deque<Outage>& outages = recent_.outages;
  const bool out = !outages.empty() && !outages.front().length.has_value();
  // A node that has just started does not miss a leader yet.
  if (!out && leader_ != kNoNode && leader != leader_) {
    const bool handover = leader != kNoNode && now - failed_at < kReportDelay;
    const absl::Time start = handover ? now : std::min(now, std::max(failed_at, leader_since_));
    outages.push_front({.start = start, .length = std::nullopt});
    if (outages.size() > kOutagesMax) {
      outages.pop_back();
      recent_.outages_since = outages.back().start;
    }
  }
  if (leader == kNoNode) return;
  if (leader_ == kNoNode) recent_.outages_since = now;
  if (out || leader != leader_) leader_since_ = now;
  leader_ = leader;
  if (outages.empty() || outages.front().length.has_value()) return;
  outages.front().length = now - outages.front().start;
  outages.front().leader = leader;
}

Recent History::Read() const {
  const std::lock_guard lock(mutex_);
  return recent_;
}

std::deque<Minute> History::ReadDay() const {
  const std::lock_guard lock(mutex_);
  return day_;
}

}  // namespace fila::web
