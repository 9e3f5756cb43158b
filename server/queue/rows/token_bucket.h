// The rate of a queue or group, as a token bucket (Turner, "New Directions in Communications", 1986) by cluster time.
#ifndef FILA_SERVER_QUEUE_ROWS_TOKEN_BUCKET_H_
#define FILA_SERVER_QUEUE_ROWS_TOKEN_BUCKET_H_

#include <algorithm>
#include <cstdint>
#include <limits>

#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

struct DeliveryRate {
  friend bool operator==(const DeliveryRate&, const DeliveryRate&) = default;

  uint32_t per_1000s = 0;  // 0: no limit
  uint32_t burst = 0;
};

// A plain value. The default has no limit.
class TokenBucket {
 public:
  TokenBucket() = default;
  explicit TokenBucket(const CachedQueue& queue)
      : per_us_(queue.settings.deliveries_per_1000s()),
        full_(queue.settings.burst() * kDelivery),
        credit_(std::min(queue.row.credit, full_)),
        credit_us_(queue.row.credit_us) {}
  // Reads what Write has written. `at_us` is the time that was given to At.
  TokenBucket(RowReader* reader, int64_t at_us)
      : per_us_(reader->Varint()), full_(reader->Varint() * kDelivery), credit_(reader->Varint()), credit_us_(at_us) {}

  void Write(RowWriter* writer) const {
    writer->Varint(per_us_);
    writer->Varint(full_ / kDelivery);
    writer->Varint(credit_);
  }

  // The bucket at `now_us`, with this rate from then on. It lacks as much as before, so a change gives no new burst.
  TokenBucket At(int64_t now_us, DeliveryRate rate) const {
    TokenBucket next;
    if (rate.per_1000s == 0) return next;
    next.per_us_ = rate.per_1000s;
    next.full_ = std::max(rate.burst, 1U) * kDelivery;
    next.credit_ = next.full_ - (per_us_ == 0 ? 0 : std::min(next.full_, full_ - Credit(now_us)));
    next.credit_us_ = now_us;
    return next;
  }
  // Counts one delivery, at the time that was given to At.
  void Take() { credit_ -= std::min(credit_, kDelivery); }
  // When it is full again; 0 if it was at that time.
  int64_t FullUs() const {
    return credit_ == full_ ? 0 : Later(credit_us_, static_cast<int64_t>((full_ - credit_ - 1) / per_us_ + 1));
  }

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

#endif  // FILA_SERVER_QUEUE_ROWS_TOKEN_BUCKET_H_
