#include "server/frontend/shared/requests/rate_plan.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>

namespace fila::api {
namespace {

// A little less than one in 31 days, so that this rate can be written with few digits.
constexpr double kSlowestPerSecond = 3.7e-7;

}  // namespace

// The deliveries are rounded as in every release, and the period makes up for that. So a rate that needs no rounding is
// stored as it always was.
Refusal PlanRate(const v1::Rate& rate, const std::string& field, storage::v1::GroupSettings* to) {
  const bool slow = rate.per_second() >= kSlowestPerSecond && rate.per_second() < 1 && !IsRate(rate.per_second());
  if (!slow && !IsRate(rate.per_second())) {
    return BadField(field + ".per_second", "RATE_OUT_OF_RANGE",
                    "must be from one in 31 days (0.00000037) to 1,000,000; 0 means no limit");
  }
  if (rate.burst() > kBurstMax) {
    return BadField(field + ".burst", "BURST_OUT_OF_RANGE",
                    "must be 1-1,000,000; 0 means as many as in a tenth of a second");
  }
  // A burst alone would silently remove the limit.
  if (rate.burst() != 0 && rate.per_second() == 0) {
    return BadField(
        field + ".burst", "BURST_WITHOUT_RATE",
        "needs a rate above 0, because the two are replaced together; to remove the limit, leave out the burst");
  }
  const auto deliveries = static_cast<uint32_t>(slow ? 1 : std::llround(rate.per_second() * 1000));
  to->set_deliveries_per_1000s(deliveries);
  to->set_burst(deliveries == 0 ? 0 : rate.burst() > 0 ? rate.burst() : std::max(deliveries / 10'000, 1U));
  if (deliveries == 0) return std::nullopt;

  const auto period_us = static_cast<uint64_t>(std::llround(deliveries * 1e6 / rate.per_second()));
  storage::v1::RateDetail detail;
  if (period_us != kRatePeriodUs) detail.set_period_us(std::min(period_us, kRatePeriodMaxUs));
  detail.set_catch_up(rate.burst() == 0);
  if (detail.ByteSizeLong() == 0) return std::nullopt;
  *to->mutable_rate_detail() = detail;
  return std::nullopt;
}

void FillRate(const DeliveryRate& rate, v1::Rate* to) {
  to->set_per_second(rate.per_second());
  to->set_burst(rate.burst);
  to->set_default_burst(rate.catch_up);
}

}  // namespace fila::api
