#include "server/queue/machine/state/clock_book.h"

#include <algorithm>
#include <string>
#include <tuple>

#include "server/queue/rows/cluster_span.h"

namespace fila::queue {
namespace {

// About 1,000 years. It keeps sums of lags and times from overflowing.
constexpr int64_t kLagMaxUs = int64_t{1} << 55;

}  // namespace

void ClockBook::Load() {
  std::string key;
  std::string value;
  // Not counted, because older nodes don't read it.
  if (!ledger_.uncounted().Get(KindKey(RowKind::kClock, &key), &value)) return;
  std::ignore = clock_.ParseFromString(value);
  hints_.clock_changed = true;
}

bool ClockBook::Change(const storage::v1::ClockCommand& command) {
  if (command.seen_revision() != clock_.revision() || clock_.has_pending()) return false;
  if (command.lag_us() > kLagMaxUs || command.lag_us() < (command.catch_up() ? 1 : -kLagMaxUs)) return false;
  if (clock_.spans().empty()) clock_.add_spans();
  if (command.catch_up()) {
    clock_.mutable_pending()->set_from_us(Later(entry_.now_us, command.lag_us()));
    clock_.mutable_pending()->set_skipped_us(command.lag_us());
  } else {
    const int64_t earliest_us = clock_.spans().rbegin()->from_us();
    storage::v1::ClockSpan* span = clock_.add_spans();
    span->set_from_us(std::max(earliest_us, std::min(command.from_us(), entry_.now_us)));
    span->set_lag_us(command.lag_us());
  }
  Write();
  return true;
}

void ClockBook::FinishCatchUp() {
  if (!clock_.has_pending() || entry_.now_us < clock_.pending().from_us()) return;
  *clock_.add_spans() = clock_.pending();
  clock_.clear_pending();
  Write();
}

int64_t ClockBook::SkippedSince(int64_t time_us) const {
  int64_t skipped_us = 0;
  for (auto span = clock_.spans().rbegin(); span != clock_.spans().rend() && span->from_us() > time_us; ++span) {
    skipped_us = Later(skipped_us, span->skipped_us());
  }
  return skipped_us;
}

void ClockBook::Write() {
  if (clock_.spans_size() > kClockSpansMax) clock_.mutable_spans()->DeleteSubrange(0, 1);
  clock_.set_revision(clock_.revision() + 1);
  std::string key;
  ledger_.Put(KindKey(RowKind::kClock, &key), clock_.SerializeAsString());
  hints_.clock_changed = true;
}

}  // namespace fila::queue
