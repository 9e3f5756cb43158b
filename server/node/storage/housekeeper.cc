#include "server/node/storage/housekeeper.h"

#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/journal/data_directory.h"
#include "server/node/base/clock.h"
#include "server/node/base/fault.h"
#include "server/store/rocks/reserve.h"

namespace fila::node {
namespace {

// A node that applies more than this in a tick is busy.
constexpr uint64_t kQuietBytesMax = uint64_t{256} << 10;
constexpr uint64_t kBurstBytesMin = uint64_t{8} << 20;
// Enough for a journal segment and the store's buffers.
constexpr uint64_t kCriticalBytesMax = uint64_t{128} << 20;
// A fast disk can lose all of min_free_disk between two ticks, so it is also checked after this many bytes.
constexpr uint64_t kDiskCheckBytes = uint64_t{16} << 20;

}  // namespace

bool DiskGauge::Update(uint64_t free_bytes) {
  const uint64_t bound = low_ ? min_free_bytes_ + min_free_bytes_ / 10 : min_free_bytes_;
  const bool low = free_bytes < bound;
  const bool changed = low != low_;
  low_ = low;
  return changed;
}

absl::StatusOr<uint64_t> FreeDiskBytes(const std::string& directory) {
  struct statvfs disk = {};
  if (statvfs(directory.c_str(), &disk) != 0) return absl::ErrnoToStatus(errno, absl::StrCat("statvfs ", directory));
  return static_cast<uint64_t>(disk.f_bavail) * disk.f_frsize;
}

Housekeeper::Housekeeper(HousekeeperOptions options, store::Store* store, journal::Journal* journal,
                         std::function<void(replica::DiskSpace)> on_space)
    : options_(std::move(options)),
      store_(store),
      journal_(journal),
      on_space_(std::move(on_space)),
      gauge_(options_.min_free_disk),
      critical_gauge_(std::min(options_.min_free_disk / 2, kCriticalBytesMax)),
      flushed_at_(MonotonicNow()) {}

void Housekeeper::OnApplied(uint64_t bytes) {
  dirty_ = true;
  tick_bytes_ += bytes;
  const uint64_t before = unflushed_bytes_.fetch_add(bytes);
  if (before / kDiskCheckBytes != (before + bytes) / kDiskCheckBytes && !check_posted_.exchange(true)) {
    thread_.Post([this] {
      check_posted_ = false;
      CheckDisk();
      if (gauge_.low()) Flush();  // or the journal would grow, even by completions that are refused
    });
  }
  if (before + bytes < kFlushBytes || flush_posted_.exchange(true)) return;
  thread_.Post([this] { Flush(); });
}

void Housekeeper::Tick(LogIndex wanted_from) {
  wanted_from_ = wanted_from;
  if (tick_posted_.exchange(true)) return;
  thread_.Post([this] {
    CheckDisk();
    const bool busy = tick_bytes_.exchange(0) > kQuietBytesMax;
    const store::Effort effort = busy && !gauge_.low() ? store::Effort::kLight : store::Effort::kFull;
    if (FlushIsDue(effort)) Flush();
    Release(flushed_);
    care_.Tick(effort);
    tick_posted_ = false;
  });
}

absl::Status Housekeeper::StopAndFlush() {
  thread_.Stop();
  care_.Stop();
  const absl::Status status = store_->Flush();
  // A full disk loses nothing: the journal has what the store lacks. Damage was reported when it was found.
  return absl::IsResourceExhausted(status) || store_->damage().unusable() ? absl::OkStatus() : status;
}

void Housekeeper::CheckDisk() {
  const absl::StatusOr<uint64_t> free_bytes = FreeDiskBytes(options_.data_dir);
  if (!free_bytes.ok()) {
    if (!std::exchange(disk_unreadable_, true))
      LOG(WARNING) << "disk_unreadable reason=" << Quoted(free_bytes.status().message());
    return;
  }
  disk_unreadable_ = false;
  // Taking the reserve must not make a disk low. But a disk must be low by the time that it is critical.
  const uint64_t reserve = store::ReserveBytes(absl::StrCat(options_.data_dir, "/", journal::kStoreFolder));
  const bool crossed = gauge_.Update(*free_bytes + std::min(reserve, options_.min_free_disk / 2));
  critical_gauge_.Update(*free_bytes);
  const uint64_t needed = store_->space().needed;
  const replica::DiskSpace space{.low = gauge_.low(),
                                 .critical = critical_gauge_.low(),
                                 .store_lacks_bytes = needed - std::min(needed, *free_bytes)};
  if (std::exchange(reported_, space) != space) on_space_(space);
  if (!crossed) return;
  LOG(WARNING) << (gauge_.low() ? "disk_low" : "disk_enough") << " free_bytes=" << *free_bytes
               << " min_free_disk_bytes=" << options_.min_free_disk;
  if (journal_ != nullptr)
    journal_->SetRetention(gauge_.low() ? journal::Retention::kShort : journal::Retention::kFull);
}

bool Housekeeper::FlushIsDue(store::Effort effort) const {
  const bool early = gauge_.low() || (effort == store::Effort::kFull && unflushed_bytes_ >= kBurstBytesMin);
  return dirty_ && MonotonicNow() - flushed_at_ >= (early ? kEarlyFlushInterval : kFlushInterval);
}

void Housekeeper::Release(LogIndex index) {
  flushed_ = index;
  if (journal_ == nullptr) return;
  const bool hold = options_.hold != nullptr && !gauge_.low();
  journal_->Release(hold ? std::min(index, options_.hold->Bound(MonotonicNow())) : index, wanted_from_);
}

void Housekeeper::Flush() {
  // Clear these first: entries applied during the flush count for the next one.
  unflushed_bytes_ = 0;
  dirty_ = false;
  flush_posted_ = false;
  const LogIndex applied = store_->applied().index;  // the flush includes at least this entry
  const absl::Status status = store_->Flush();
  if (absl::IsResourceExhausted(status)) {
    LOG(WARNING) << "flush_postponed reason=" << Quoted(status.message());
    dirty_ = true;
  } else if (status.ok()) {
    Release(applied);
  } else if (!store_->damage().unusable()) {
    EndByFault("store", status);
  }
  flushed_at_ = MonotonicNow();
}

}  // namespace fila::node
