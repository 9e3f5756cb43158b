#include "server/queue/views/clock_views.h"

#include <array>
#include <tuple>
#include <utility>
#include <vector>

#include "fila/storage/v1/queue.pb.h"
#include "fila/storage/v1/set.pb.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/kept_row.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/meter.h"

namespace fila::queue {
namespace {

constexpr std::array kEndingKinds = {RowKind::kDelayDue, RowKind::kExpiryDue, RowKind::kForgetDue, RowKind::kKept};
// What one part scans. Each row takes a few more reads.
constexpr Work kEndingScanMax = {.rows = 1000, .bytes = uint64_t{256} << 10};

}  // namespace

storage::v1::StoredClock ReadClock(const Table& table) {
  storage::v1::StoredClock clock;
  std::string key;
  std::string value;
  if (table.Get(KindKey(RowKind::kClock, &key), &value)) std::ignore = clock.ParseFromString(value);
  return clock;
}

bool CatchUpPreview::complete() const { return kind_ == kEndingKinds.size(); }

void CatchUpPreview::CountMore(const Table& table) {
  const RowKind kind = kEndingKinds.at(kind_);
  if (from_.empty()) KindKey(kind, &from_);
  std::string to(1, static_cast<char>(static_cast<char>(kind) + 1));
  if (kind != RowKind::kKept) DueKey(kind, times_.until_us, kNoSequence, &to);
  const Meter meter(table);
  std::vector<std::pair<std::string, std::string>> rows;
  meter.Scan(from_, to, [&](auto key, auto value) {
    rows.emplace_back(key, value);
    return !meter.work().Reaches(kEndingScanMax);
  });
  if (rows.empty()) {
    ++kind_;
    from_.clear();
  }
  known_.clear();
  for (const auto& [key, value] : rows) {
    from_ = key + '\0';
    if (kind == RowKind::kKept) {
      const Known* queue = Find(meter, RowReader(std::string_view(key).substr(1)).BigEndian32());
      if (queue != nullptr && Later(DecodeKept(value).ended_us, queue->keep_done_us) <= times_.until_us) {
        ++queues_[queue->name].history_dropped;
      }
    } else if (kind == RowKind::kForgetDue) {
      const ForgetRow row = DecodeForget(value);
      const Known* queue = row.kind == RowKind::kTask ? Find(meter, row.queue) : nullptr;
      if (queue != nullptr) queues_[queue->name].ids_forgotten += row.names.size();
    } else {
      CountTask(meter, kind, DecodeTaskName(value));
    }
    if ((2 * meter.work()).Reaches(kBudget)) return;
  }
}

void CatchUpPreview::CountTask(const Table& table, RowKind kind, const TaskName& name) {
  if (name.queue == kNoQueue) {
    storage::v1::SetState set;
    const bool found = table.Get(SetKey(name.task_id, &key_), &value_) && set.ParseFromString(value_);
    if (found && set.forget_us() != 0 && set.forget_us() <= times_.until_us) ++sets_forgotten_;
    return;
  }
  const Known* queue = Find(table, name.queue);
  TaskRow row;
  if (queue == nullptr || !FindRows(table, name.queue, name.task_id, &key_, &value_, &row)) return;
  if (IsRemoved(queue->row, row)) return;
  Counts& counts = queues_[queue->name];
  const bool early = row.enqueued_us + row.added_after_us >= times_.behind_since_us;
  if (kind == RowKind::kDelayDue) {
    ++counts.due;
    if (early) ++counts.due_early;
  } else if (row.state == TaskState::kDead) {
    ++counts.dead_dropped;
  } else {
    ++counts.expired;
    if (early) ++counts.expired_early;
  }
}

const CatchUpPreview::Known* CatchUpPreview::Find(const Table& table, uint32_t number) {
  if (const auto known = known_.find(number); known != known_.end()) return &known->second;
  std::string name;
  if (!table.Get(NumberKey(RowKind::kQueueName, number, &key_), &name) || IsDeletedQueue(name)) return nullptr;
  const std::optional<QueueRow> row = FindQueue(table, name);
  if (!row.has_value()) return nullptr;
  storage::v1::StoredQueueSettings stored;
  if (table.Get(NumberKey(RowKind::kSettings, number, &key_), &value_)) std::ignore = stored.ParseFromString(value_);
  return &(known_[number] = {.name = std::move(name), .row = *row, .keep_done_us = stored.settings().keep_done_us()});
}

}  // namespace fila::queue
