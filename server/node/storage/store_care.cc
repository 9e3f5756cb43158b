#include "server/node/storage/store_care.h"

#include <algorithm>

#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/node/base/clock.h"

namespace fila::node {
namespace {

constexpr absl::Duration kFreeInterval = absl::Seconds(2);
// A busy node spends at most a tenth of the time on freeing space.
constexpr int kBusyPausePerWork = 9;

// Files are read at this pace, and then the disk rests. So 1 GiB is checked every 11 minutes.
constexpr double kCheckBytesPerSecond = 16 << 20;
constexpr int kRestPerRound = 9;
constexpr absl::Duration kRestMin = absl::Seconds(10);
// A start has enough to do.
constexpr absl::Duration kFirstCheckAfter = absl::Seconds(3);
// Small files are checked together, up to this share of the pace.
constexpr absl::Duration kCheckStep = absl::Seconds(1);

}  // namespace

StoreCare::StoreCare(store::Store* store) : store_(store), check_at_(MonotonicNow() + kFirstCheckAfter) {}

void StoreCare::Tick(store::Effort effort) {
  if (posted_.exchange(true)) return;
  thread_.Post([this, effort] {
    if (MonotonicNow() >= free_at_) FreeSpace(effort);
    if (MonotonicNow() >= check_at_) CheckFiles();
    posted_ = false;
  });
}

void StoreCare::Stop() {
  store_->StopFreeingSpace();
  thread_.Stop();
}

void StoreCare::FreeSpace(store::Effort effort) {
  const absl::Time began = MonotonicNow();
  if (const absl::Status status = store_->FreeSpace(effort); !status.ok()) {
    LOG_EVERY_T(WARNING, 60) << "space_not_freed reason=" << Quoted(status.message());
  }
  const absl::Time now = MonotonicNow();
  free_at_ = now + std::max(kFreeInterval,
                            effort == store::Effort::kLight ? (now - began) * kBusyPausePerWork : absl::ZeroDuration());
}

void StoreCare::CheckFiles() {
  absl::Duration step;
  store::CheckedFile checked;
  do {
    checked = store_->CheckNextFile();
    step += absl::Seconds(static_cast<double>(checked.bytes) / kCheckBytesPerSecond);
  } while (!checked.last && step < kCheckStep);
  round_ += step;
  check_at_ = MonotonicNow() + step;
  if (!checked.last) return;
  check_at_ += std::max(kRestMin, round_ * kRestPerRound);
  round_ = absl::ZeroDuration();
}

}  // namespace fila::node
