#include "server/queue/machine/operations/restorer.h"

#include <algorithm>
#include <tuple>

#include "server/queue/machine/operations/retry_review.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/row_kinds.h"

namespace fila::queue {
namespace {

bool HasRows(const Ledger& ledger, RowKind kind) {
  std::string key;
  std::string unused;
  ledger.Get(KindKey(RowKind::kMeta, &key), &unused);  // older nodes count this read as work
  bool found = false;
  ledger.Scan(KindKey(kind, &key), std::string(1, static_cast<char>(kind) + 1), [&found](auto, auto) {
    found = true;
    return false;
  });
  return found;
}

}  // namespace

void Restorer::Load() {
  if (ledger_.Get(KindKey(RowKind::kRestore, &key_), &value_)) {
    std::ignore = restore_.ParseFromString(value_);
  }
}

bool Restorer::IsEmpty() const {
  return meta_.next_queue == 1 && !HasRows(ledger_, RowKind::kSchedule) && !HasRows(ledger_, RowKind::kSet);
}

void Restorer::Restore(const storage::v1::RestoreCommand& command, storage::v1::RestoreOutcome* outcome) {
  if (restore_.snapshot_id().empty() && IsEmpty()) restore_.set_snapshot_id(command.snapshot_id());
  if (restore_.snapshot_id() != command.snapshot_id()) return outcome->set_refused(true);
  const bool is_next = !restore_.complete() && restore_.next_part() == command.part();
  if (is_next && command.part() == 0 && entry_.version >= kApplyVersionOfShiftedRestores) {
    restore_.set_shift_us(command.shift_us());
  }
  if (is_next || entry_.Planted(PlantedBug::kRestoredAgain)) {
    for (RowReader reader(command.rows()); !reader.empty();) {
      const std::string_view key = reader.String();
      const std::string_view value = reader.String();
      if (restore_.shift_us() == 0) {
        RestoreRow(key, value);
      } else {
        const ShiftedRow row = ShiftRow(key, value, restore_.shift_us());
        RestoreRow(row.key, row.value);
      }
    }
  }
  if (is_next) {
    restore_.set_next_part(command.part() + 1);
    if (command.last()) Complete();
    ledger_.Put(KindKey(RowKind::kRestore, &key_), restore_.SerializeAsString());
  }
  outcome->set_next_part(restore_.next_part());
  outcome->set_complete(restore_.complete());
}

// The members of this cluster are its own, and so is how far its log is applied.
void Restorer::RestoreRow(std::string_view key, std::string_view value) {
  if (key.front() == static_cast<char>(RowKind::kMeta)) restore_.set_counters(value.data(), value.size());
  if (TraitsOf(key.front()).restored == Restored::kYes) ledger_.Put(key, value);
}

void Restorer::Complete() {
  MetaRow restored = DecodeMeta(restore_.counters());
  restored.applied = meta_.applied;
  RaiseKeptVersion(meta_.kept_version, &restored);
  const bool own_floor = entry_.version >= kApplyVersionOfOwnLeaseFloor;  // the other cluster's clock may be ahead
  restored.lease_floor_us = own_floor ? meta_.lease_floor_us : std::max(restored.lease_floor_us, meta_.lease_floor_us);
  restored.next_token = std::max(restored.next_token, meta_.next_token);
  meta_ = restored;
  restore_.set_complete(true);
  restore_.clear_counters();
  leases_.Load();
  for (const std::string& name : FindQueueNames(ledger_.table(), "", SIZE_MAX)) ready_hints_.Note(*queues_.Find(name));
}

}  // namespace fila::queue
