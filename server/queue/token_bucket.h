// The rate of a queue, as a token bucket (Turner, "New Directions in Communications", 1986) by cluster time.
#ifndef FILA_SERVER_QUEUE_TOKEN_BUCKET_H_
#define FILA_SERVER_QUEUE_TOKEN_BUCKET_H_

#include <algorithm>
#include <cstdint>
#include <limits>

#include "server/queue/cluster_span.h"
#include "server/queue/queue_cache.h"

namespace fila::queue {

// A plain value. The default has no limit.
class TokenBucket {
 public:
  TokenBucket() = default;
  explicit TokenBucket(const CachedQueue& queue)
      : per_us_(queue.settings.deliveries_per_1000s()),
        full_(queue.settings.burst() * kDelivery),
        credit_(std::min(queue.row.credit, full_)),
        credit_us_(queue.row.credit_us) {}

  // How many deliveries it allows at `now_us` and in the `span_us` after that.
  uint64_t Allows(int64_t now_us, int64_t span_us = 0) const {
    if (per_us_ == 0) return std::numeric_limits<uint64_t>::max();
    return (Credit(now_us) + static_cast<uint64_t>(span_us) * per_us_) / kDelivery;
  }
  // When it next allows a delivery; 0 if it does at `now_us`.
  int64_t NextUs(int64_t now_us) const {
    if (Allows(now_us) > 0) return 0;
    return Later(now_us, static_cast<int64_t>((kDelivery - Credit(now_us) - 1) / per_us_ + 1));
  }
  // For QueueRow::credit. There must be a limit, and it must allow these deliveries.
  uint64_t CreditAfter(uint64_t deliveries, int64_t now_us) const { return Credit(now_us) - deliveries * kDelivery; }

 private:
  // Credit is counted in billionths of a delivery. One delivery in 1,000 seconds is one of them per microsecond, so the
  // credit is always exact.
  static constexpr uint64_t kDelivery = 1'000'000'000;

  uint64_t Credit(int64_t now_us) const {
    const auto passed_us = static_cast<uint64_t>(now_us - credit_us_);
    return passed_us > (full_ - credit_) / per_us_ ? full_ : credit_ + passed_us * per_us_;
  }

  uint64_t per_us_ = 0;
  uint64_t full_ = 0;
  uint64_t credit_ = 0;
  int64_t credit_us_ = 0;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_TOKEN_BUCKET_H_
