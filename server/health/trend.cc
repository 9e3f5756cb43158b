#include "server/health/trend.h"

#include <algorithm>
#include <cmath>

namespace fila::health {
namespace {

constexpr absl::Duration kRecentLife = absl::Seconds(5);
constexpr absl::Duration kMinutesLife = absl::Minutes(10);
constexpr double kRecentOutcomesMin = 50;
constexpr double kLongStreak = 20;
// Workers report in batches, so a streak means nothing until it has lasted this long.
constexpr absl::Duration kStreakTimeMin = absl::Seconds(3);
constexpr double kLuckMax = 0.01;

}  // namespace

bool IsLargeShare(double bad, double good) { return 3 * bad >= good; }

bool IsLongStreak(uint64_t bad, double good_before) {
  const auto count = static_cast<double>(bad);
  return bad > 0 && (count >= kLongStreak || IsLargeShare(count, good_before));
}

double Faded(absl::Duration time, absl::Duration mean_life) {
  return time > absl::ZeroDuration() ? std::exp(-absl::FDivDuration(time, mean_life)) : 1;
}

void Trend::AddGood(uint64_t count, absl::Time now) {
  Fade(now);
  good_ += static_cast<double>(count);
  good_of_minutes_ += static_cast<double>(count);
  good_streak_ += count;
  bad_streak_ = 0;
  good_at_ = now;
}

void Trend::AddBad(uint64_t count, absl::Time now) {
  // Or one failure would bring back the alarm of an outage that is over.
  if (IsLargeShare(bad_, good_) && HasRecovered(now)) bad_ = 0;
  Fade(now);
  bad_ += static_cast<double>(count);
  good_share_ = good_ / (good_ + bad_);
  bad_streak_ += count;
  good_streak_ = 0;
  bad_at_ = now;
}

bool Trend::IsOftenBad(absl::Time now) const {
  return bad_ >= kBadOutcomesMin && IsLargeShare(bad_, good_) && !HasRecovered(now);
}

bool Trend::HasStopped(absl::Time now) const { return bad_streak_ > 0 && now - good_at_ >= kStreakTimeMin; }

bool Trend::IsBad(absl::Time now) const {
  return IsOftenBad(now) || (HasStopped(now) && IsLongStreak(bad_streak_, good_of_minutes_));
}

uint64_t Trend::recent_bad() const { return std::max(bad_streak_, static_cast<uint64_t>(bad_)); }

void Trend::Fade(absl::Time now) {
  const absl::Time last = std::max(good_at_, bad_at_);
  if (now <= last) return;
  good_of_minutes_ *= Faded(now - last, kMinutesLife);
  if (good_ + bad_ <= kRecentOutcomesMin) return;
  const double left = std::max(Faded(now - last, kRecentLife), kRecentOutcomesMin / (good_ + bad_));
  good_ *= left;
  bad_ *= left;
}

// It takes more good outcomes in a row than luck explains: one if all were bad, and seven if half were.
bool Trend::HasRecovered(absl::Time now) const {
  return now - bad_at_ >= kStreakTimeMin && std::pow(good_share_, static_cast<double>(good_streak_)) < kLuckMax;
}

}  // namespace fila::health
