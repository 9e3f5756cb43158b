#include "server/health/uptake.h"

#include <algorithm>

#include "server/health/activity_book.h"
#include "server/health/trend.h"

namespace fila::health {
namespace {

// Even an idle worker needs a commit to get a task.
constexpr absl::Duration kPickUpTime = absl::Milliseconds(100);
constexpr absl::Duration kShareLife = absl::Seconds(30);
constexpr int kBusyPerIdleMax = 4;
// Two bounds, so that a share near one of them does not flap.
constexpr double kBehindShare = 1.0 / 3;
constexpr double kCaughtUpShare = 1.0 / 6;

}  // namespace

// A new backlog counts against the workers until they have shown that they keep up.
Uptake::Uptake(absl::Time now)
    : at_(now), taken_at_(now), patience_(kPickUpTime), untaken_share_(kBehindShare), behind_since_(now) {}

void Uptake::Add(const Offer& offer, absl::Time now) {
  Advance(now);
  const uint64_t taken = offer_.backlog - std::min(offer_.backlog, offer.backlog);
  // In a busy queue, the entries that lease all that was offered also end other tasks, which makes new room.
  const bool all_taken = offer_.tasks > 0 && taken >= offer_.tasks;
  offer_ = offer;
  if (all_taken || (offer.tasks == 0 && taken > 0)) taken_at_ = now;
  if (offer.tasks == 0) {
    offered_since_ = offer.next;
    patience_ = kPickUpTime;
    return;
  }
  offered_since_ = all_taken ? now : std::min(offered_since_, now);
  // Workers that begin at once were idle. The rates of many groups can open together, so they get time for the rest.
  if (taken > 0 && now - offered_since_ <= kPickUpTime) {
    patience_ = std::clamp(kBusyPerIdleMax * (offered_since_ - taken_at_), patience_, kShareLife);
  }
}

void Uptake::CatchUp(absl::Time now) {
  at_ = std::max(at_, now);
  if (offered_since_ <= now) offered_since_ = absl::InfiniteFuture();
  untaken_share_ = 0;
  behind_since_ = absl::InfiniteFuture();
}

absl::Duration Uptake::BehindFor(absl::Time now) const {
  Uptake uptake = *this;
  uptake.Advance(now);
  return std::max(now - uptake.behind_since_, absl::ZeroDuration());
}

void Uptake::Advance(absl::Time now) {
  if (now <= at_) return;
  const absl::Time untaken_from = now - offered_since_ > patience_ ? std::max(offered_since_, at_) : now;
  untaken_share_ *= Faded(untaken_from - at_, kShareLife);
  if (untaken_share_ < kCaughtUpShare) behind_since_ = absl::InfiniteFuture();
  untaken_share_ = 1 - (1 - untaken_share_) * Faded(now - untaken_from, kShareLife);
  if (untaken_share_ > kBehindShare) behind_since_ = std::min(behind_since_, offered_since_);
  at_ = now;
}

void UptakeBook::Add(const std::string& queue, const Offer& offer, absl::Time now) {
  const std::lock_guard lock(mutex_);
  if (offer.backlog == 0) {
    queues_.erase(queue);
  } else if (queues_.size() < kActivitiesMax || queues_.contains(queue)) {
    queues_.try_emplace(queue, now).first->second.Add(offer, now);
  }
}

void UptakeBook::Forget() {
  const std::lock_guard lock(mutex_);
  queues_.clear();
}

absl::Duration UptakeBook::Look(const api::QueueStats& stats, absl::Time now) {
  const std::lock_guard lock(mutex_);
  const auto found = queues_.find(stats.queue);
  if (found == queues_.end()) return stats.demand_now > stats.leased ? absl::InfiniteDuration() : absl::ZeroDuration();
  if (stats.demand <= stats.leased) found->second.CatchUp(now);
  return found->second.BehindFor(now);
}

}  // namespace fila::health
