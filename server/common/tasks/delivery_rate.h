// A rate, as the settings of a queue or group store it.
#ifndef FILA_SERVER_COMMON_TASKS_DELIVERY_RATE_H_
#define FILA_SERVER_COMMON_TASKS_DELIVERY_RATE_H_

#include <algorithm>
#include <cstdint>

#include "fila/storage/v1/queue.pb.h"

namespace fila {

// The period of a rate that names none.
inline constexpr uint64_t kRatePeriodUs = 1'000'000'000;
// The product of these two fits into 63 bits.
inline constexpr uint64_t kRatePeriodMaxUs = uint64_t{31} * 86'400'000'000;
inline constexpr uint32_t kBurstMax = 1'000'000;

struct DeliveryRate {
  friend bool operator==(const DeliveryRate&, const DeliveryRate&) = default;
  // For people. Rules use the exact numbers.
  double per_second() const { return deliveries * 1e6 / static_cast<double>(period_us); }

  uint32_t deliveries = 0;  // in each period; 0: no limit
  uint32_t burst = 0;
  uint64_t period_us = kRatePeriodUs;
  bool catch_up = false;  // see server/queue/rows/token_bucket.h
};

inline DeliveryRate RateOf(uint32_t deliveries, uint32_t burst, const storage::v1::RateDetail& detail) {
  if (detail.period_us() == 0) return {.deliveries = deliveries, .burst = burst, .catch_up = detail.catch_up()};
  return {.deliveries = deliveries,
          .burst = std::min(burst, kBurstMax),
          .period_us = std::min(detail.period_us(), kRatePeriodMaxUs),
          .catch_up = detail.catch_up()};
}

// The own rate of a queue or group.
template <typename Settings>
DeliveryRate RateOf(const Settings& settings) {
  return RateOf(settings.deliveries_per_1000s(), settings.burst(), settings.rate_detail());
}

inline DeliveryRate RatePerGroupOf(const storage::v1::QueueSettings& settings) {
  return RateOf(settings.group_deliveries_per_1000s(), settings.group_burst(), settings.group_rate_detail());
}

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_DELIVERY_RATE_H_
