// The rate of a queue or group, as a token bucket (Turner, "New Directions in Communications", 1986) by cluster time.
#ifndef FILA_SERVER_QUEUE_ROWS_TOKEN_BUCKET_H_
#define FILA_SERVER_QUEUE_ROWS_TOKEN_BUCKET_H_

#include <algorithm>
#include <cstdint>
#include <limits>

#include "server/common/tasks/delivery_rate.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// A plain value. The default has no limit.
//
// A delivery costs the rate's `period_us` in credit, and each microsecond adds its `deliveries`. So credit is exact.
//
// A full bucket gains nothing while it waits for a worker, so with a burst of 1, every wait lowers the rate. With
// `catch_up`, credit grows on for kCatchUpUs, and a delivery in that time can use up to half a delivery of it. After
// that, the bucket counts as just full.
class TokenBucket {
 public:
  static constexpr uint64_t kCatchUpUs = 1'000'000;

  TokenBucket() = default;
  explicit TokenBucket(const CachedQueue& queue);
  // Reads what Write has written. `at_us` is the time that was given to At.
  TokenBucket(RowReader* reader, int64_t at_us);
  void Write(RowWriter* writer) const;

  // The bucket at `now_us`, with this rate from then on. It lacks as much as before, so a change gives no new burst.
  TokenBucket At(int64_t now_us, DeliveryRate rate) const;
  // Counts one delivery, or takes one back, at the time that was given to At. There must be a limit.
  void Take() { credit_ = Credit(credit_us_) - std::min(Credit(credit_us_), rate_.period_us); }
  void Refund() { credit_ = CreditAfterRefund(credit_us_); }
  // Whether a delivery of this age is refunded. Once a whole burst could have grown back, the rate has lost nothing
  // that it could still make up for, and a refund would only let tasks bunch.
  bool Refunds(int64_t age_us) const { return rate_.deliveries != 0 && full() != 0 && age_us < TimeToGain(full()); }
  // When it stops growing; 0 if it had at that time.
  int64_t FullUs() const { return credit_ == top() ? 0 : Later(credit_us_, TimeToGain(top() - credit_)); }

  // How many deliveries it allows at `now_us` and in the `span_us` after that.
  uint64_t Allows(int64_t now_us, int64_t span_us = 0) const {
    if (rate_.deliveries == 0) return std::numeric_limits<uint64_t>::max();
    return (Credit(now_us) + static_cast<uint64_t>(span_us) * rate_.deliveries) / rate_.period_us;
  }
  // When it next allows a delivery; 0 if it does at `now_us`.
  int64_t NextUs(int64_t now_us) const {
    return Allows(now_us) > 0 ? 0 : Later(now_us, TimeToGain(rate_.period_us - Credit(now_us)));
  }

  // For QueueRow::credit. There must be a limit, and it must allow these deliveries.
  uint64_t CreditAfter(uint64_t deliveries, int64_t now_us) const {
    return Credit(now_us) - deliveries * rate_.period_us;
  }
  uint64_t CreditAfterRefund(int64_t now_us) const {
    const uint64_t credit = Credit(now_us) + rate_.period_us;
    return credit < full() ? credit : top();
  }
  // Credit under one rate, as credit under another.
  static uint64_t Convert(uint64_t credit, const DeliveryRate& from, const DeliveryRate& to);

 private:
  uint64_t full() const { return rate_.burst * rate_.period_us; }
  uint64_t top() const { return full() + (rate_.catch_up ? kCatchUpUs * rate_.deliveries : 0); }
  int64_t TimeToGain(uint64_t credit) const { return static_cast<int64_t>((credit - 1) / rate_.deliveries + 1); }
  uint64_t Grown(int64_t now_us) const {
    const auto passed_us = static_cast<uint64_t>(now_us - credit_us_);
    return passed_us > (top() - credit_) / rate_.deliveries ? top() : credit_ + passed_us * rate_.deliveries;
  }
  // What a delivery can use of that.
  uint64_t Credit(int64_t now_us) const {
    const uint64_t grown = Grown(now_us);
    return grown == top() ? full() : std::min(grown, full() + rate_.period_us / 2);
  }

  DeliveryRate rate_;
  uint64_t credit_ = 0;
  int64_t credit_us_ = 0;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_TOKEN_BUCKET_H_
