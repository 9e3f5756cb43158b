#include "server/queue/rows/token_bucket.h"

#include "absl/numeric/int128.h"

namespace fila::queue {
namespace {

// In a row, these share a number with the rate's deliveries.
constexpr uint64_t kHasPeriod = uint64_t{1} << 32;
constexpr uint64_t kCatchesUp = uint64_t{1} << 33;

}  // namespace

TokenBucket::TokenBucket(const CachedQueue& queue)
    : rate_(RateOf(queue.settings)), credit_(std::min(queue.row.credit, top())), credit_us_(queue.row.credit_us) {
  // At a low rate, the time since 1970 would not fill a large burst.
  if (credit_us_ == 0 && rate_.period_us != kRatePeriodUs) credit_ = top();
}

TokenBucket::TokenBucket(RowReader* reader, int64_t at_us) : credit_us_(at_us) {
  const uint64_t shared = reader->Varint();
  rate_.deliveries = static_cast<uint32_t>(shared);
  rate_.burst = static_cast<uint32_t>(reader->Varint());
  rate_.catch_up = (shared & kCatchesUp) != 0;
  credit_ = reader->Varint();
  if ((shared & kHasPeriod) != 0) rate_.period_us = std::max<uint64_t>(reader->Varint(), 1);
}

void TokenBucket::Write(RowWriter* writer) const {
  const bool has_period = rate_.period_us != kRatePeriodUs;
  writer->Varint(rate_.deliveries | (has_period ? kHasPeriod : 0) | (rate_.catch_up ? kCatchesUp : 0));
  writer->Varint(rate_.burst);
  writer->Varint(credit_);
  if (has_period) writer->Varint(rate_.period_us);
}

TokenBucket TokenBucket::At(int64_t now_us, DeliveryRate rate) const {
  TokenBucket next;
  if (rate.deliveries == 0) return next;
  next.rate_ = rate;
  next.rate_.burst = std::max(rate.burst, 1U);
  next.credit_us_ = now_us;
  if (next.rate_ == rate_) {
    next.credit_ = Grown(now_us);
    return next;
  }
  const uint64_t lack = rate_.deliveries == 0 ? 0 : full() - std::min(full(), Grown(now_us));
  next.credit_ = lack == 0 ? next.top() : next.full() - std::min(next.full(), Convert(lack, rate_, rate));
  return next;
}

uint64_t TokenBucket::Convert(uint64_t credit, const DeliveryRate& from, const DeliveryRate& to) {
  const absl::uint128 converted = absl::uint128(credit) * to.period_us / from.period_us;
  return absl::Uint128High64(converted) == 0 ? absl::Uint128Low64(converted) : std::numeric_limits<uint64_t>::max();
}

}  // namespace fila::queue
