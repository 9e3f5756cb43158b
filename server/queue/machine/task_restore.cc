// Restores a snapshot, part by part (docs/PROTOCOL.md). Its rows are those of a task state, so they go straight
// into the table. The counters come last: until then, nothing else looks at the rows.
#include <algorithm>
#include <tuple>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/row_kinds.h"
#include "server/queue/views/views.h"

namespace fila::queue {

void TaskMachine::ReadRestore() {
  if (ledger_.Get(KindKey(RowKind::kRestore, &key_), &value_)) {
    std::ignore = restore_.ParseFromString(value_);
  }
}

bool TaskMachine::IsEmpty() const {
  return meta_.next_queue == 1 && ReadSchedules(ledger_.table(), "", 0).next().empty() &&
         ReadSets(ledger_.table(), "", 0).next().empty();
}

void TaskMachine::Restore(const storage::v1::RestoreCommand& command, storage::v1::RestoreOutcome* outcome) {
  if (restore_.snapshot_id().empty() && IsEmpty()) restore_.set_snapshot_id(command.snapshot_id());
  if (restore_.snapshot_id() != command.snapshot_id()) return outcome->set_refused(true);
  const bool is_next = !restore_.complete() && restore_.next_part() == command.part();
  if (is_next && command.part() == 0 && apply_version_ >= kApplyVersionOfShiftedRestores) {
    restore_.set_shift_us(command.shift_us());
  }
  if (is_next || Planted(PlantedBug::kRestoredAgain)) {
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
    if (command.last()) CompleteRestore();
    ledger_.Put(KindKey(RowKind::kRestore, &key_), restore_.SerializeAsString());
  }
  if (meta_.kept_version != 0) KeepVersion(meta_.kept_version);  // the snapshot has its own format and counters
  outcome->set_next_part(restore_.next_part());
  outcome->set_complete(restore_.complete());
}

// The members of this cluster are its own, and so is how far its log is applied.
void TaskMachine::RestoreRow(std::string_view key, std::string_view value) {
  if (key.front() == static_cast<char>(RowKind::kMeta)) restore_.set_counters(value.data(), value.size());
  if (TraitsOf(key.front()).restored == Restored::kYes) ledger_.Put(key, value);
}

void TaskMachine::CompleteRestore() {
  MetaRow restored = DecodeMeta(restore_.counters());
  restored.applied = meta_.applied;
  restored.kept_version = std::max(restored.kept_version, meta_.kept_version);
  const bool own_floor = apply_version_ >= kApplyVersionOfOwnLeaseFloor;  // the other cluster's clock may be ahead
  restored.lease_floor_us = own_floor ? meta_.lease_floor_us : std::max(restored.lease_floor_us, meta_.lease_floor_us);
  restored.next_token = std::max(restored.next_token, meta_.next_token);
  meta_ = restored;
  restore_.set_complete(true);
  restore_.clear_counters();
  LoadLeases();
  for (const std::string& name : FindQueueNames(ledger_.table(), "", SIZE_MAX)) NoteReady(*queues_.Find(name));
}

void TaskMachine::LoadLeases() {
  std::vector<std::string> names;
  const std::string from(DueKey(RowKind::kLeaseDue, 0, 0, &key_));
  ledger_.Scan(from, DueKey(RowKind::kLeaseDue, kNever, kNoSequence, &end_key_), [&](auto key, auto value) {
    deadlines_.Add(DueTimeOf(key));
    names.emplace_back(value);
    return true;
  });
  for (const std::string& bytes : names) {
    const TaskName name = DecodeTaskName(bytes);
    TaskRow row;
    if (FindRows(ledger_.table(), name.queue, name.task_id, &key_, &row_bytes_, &row)) holdings_.Add(name.queue, row);
  }
}

}  // namespace fila::queue
