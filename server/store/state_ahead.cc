#include "server/store/state_ahead.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/view_guard.h"
#include "server/common/consensus/crc32c.h"
#include "server/queue/rows/row_bytes.h"
#include "server/store/chunk_reader.h"
#include "server/store/rocks/read_failure.h"
#include "server/store/state_reader.h"
#include "server/store/tables/overlay_table.h"
#include "server/store/tables/snapshot_table.h"

namespace fila::store {
namespace {

// Merges the rows of a state with those that later entries wrote.
class AheadReader final : public StateReader {
 public:
  AheadReader(std::unique_ptr<StateReader> base, const queue::TaskMachine& machine, OverlayTable::Written written)
      : base_(std::move(base)),
        applied_(machine.applied()),
        configuration_(machine.configuration()),
        task_count_(machine.task_count()),
        written_(std::move(written)) {}

  const queue::AppliedState& applied() const override { return applied_; }
  const Configuration& configuration() const override { return configuration_; }
  uint64_t task_count() const override { return task_count_; }
  const StateTotals& totals() const override { return totals_; }

  absl::StatusOr<std::string> Next() override {
    std::string chunk;
    while (chunk.size() < kChunkBytesMax) {
      if (absl::Status read = Refill(); !read.ok()) return read;
      if (rest_.empty() && written_.empty()) break;
      TakeRow(&chunk);
    }
    totals_.crc = Crc32c(chunk, totals_.crc);
    return chunk;
  }

 private:
  absl::Status Refill() {
    if (!rest_.empty() || base_ended_) return absl::OkStatus();
    absl::StatusOr<std::string> next = base_->Next();
    if (!next.ok()) return next.status();
    base_chunk_ = *std::move(next);
    rest_ = base_chunk_;
    base_ended_ = rest_.empty();
    return absl::OkStatus();
  }

  // Moves past the lowest key of both sides.
  void TakeRow(std::string* chunk) {
    if (!rest_.empty()) {
      queue::RowReader row(rest_);
      const std::string_view key = row.String();
      const std::string_view value = row.String();
      if (written_.empty() || key <= written_.begin()->first) rest_ = row.rest();
      if (written_.empty() || key < written_.begin()->first) return Add(key, value, chunk);
    }
    const auto row = written_.extract(written_.begin());
    if (row.mapped().has_value()) Add(row.key(), *row.mapped(), chunk);
  }

  void Add(std::string_view key, std::string_view value, std::string* chunk) {
    queue::RowWriter row(chunk);
    row.String(key);
    row.String(value);
    ++totals_.rows;
  }

  const std::unique_ptr<StateReader> base_;
  const queue::AppliedState applied_;
  const Configuration configuration_;
  const uint64_t task_count_;
  OverlayTable::Written written_;  // what is left of it
  std::string base_chunk_;
  std::string_view rest_;  // of base_chunk_
  bool base_ended_ = false;
  StateTotals totals_;
};

// Stops at an entry that is damaged, or of another history: a new leader can replace the log meanwhile.
absl::Status ApplyTail(const LogTail& tail, queue::TaskMachine* machine) {
  while (machine->applied().index < tail.last) {
    const absl::StatusOr<std::vector<Entry>> entries = tail.read(machine->applied().index + 1, tail.last);
    if (!entries.ok() && !absl::IsDataLoss(entries.status())) return entries.status();
    if (!entries.ok() || entries->empty()) break;
    for (const Entry& entry : *entries) {
      const queue::AppliedState& applied = machine->applied();
      if (applied.index != 0 && entry.header.previous_hash != applied.hash) return absl::OkStatus();
      machine->Apply(entry, queue::Results::kNone);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<StateReader>> Merge(std::unique_ptr<StateReader> base, const SnapshotTable& rows,
                                                   const LogTail& tail) {
  OverlayTable table(&rows);
  queue::TaskMachine machine(&table);
  if (machine.applied() != base->applied()) return absl::AbortedError("the task state changed while it was opened");
  if (absl::Status applied = ApplyTail(tail, &machine); !applied.ok()) return applied;
  if (machine.restore_state() == queue::RestoreState::kIncomplete) {
    return absl::FailedPreconditionError("this node has only a part of the snapshot that it was restoring");
  }
  return std::make_unique<AheadReader>(std::move(base), machine, table.TakeWritten());
}

}  // namespace

absl::StatusOr<std::unique_ptr<StateReader>> ReadStateAhead(rocksdb::DB* db, const LogTail& tail) {
  constexpr int kTries = 10;  // a flush can come between the two looks
  absl::StatusOr<std::unique_ptr<StateReader>> state = absl::AbortedError("");
  for (int tries = 0; tries < kTries && absl::IsAborted(state.status()); ++tries) {
    const SnapshotTable rows(db);
    state = ReadState(db);
    if (!state.ok()) break;
    absl::Status read;
    const absl::Status ran =
        GuardView([&] { read = TryReading([&] { state = Merge(*std::move(state), rows, tail); }); });
    if (!read.ok()) return read;
    if (!ran.ok()) return ran;
  }
  return state;
}

}  // namespace fila::store
