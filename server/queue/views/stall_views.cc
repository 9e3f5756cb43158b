#include "server/queue/views/stall_views.h"

#include <map>
#include <optional>
#include <tuple>

#include "fila/storage/v1/queue.pb.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

bool IsSnoozedOften(const TaskRow& row) {
  return row.expires_us == 0 && row.snoozes >= row.snoozes_forgiven + kPostponementsMin;
}

// A reminder for next week that was moved once is not.
bool IsReplacedOften(const TaskRow& row) {
  if (row.token != 0 || row.added_after_us == 0 || row.max_delay_us != 0) return false;
  const int64_t delay_us = row.due_us - row.enqueued_us - row.added_after_us;
  return row.added_after_us / kPostponementsMin >= delay_us;
}

class StallSearch {
 public:
  StallSearch(const Table& table, StallPage* page) : table_(table), page_(page) {}

  bool is_full() const { return seen_ >= kStallPageTasksMax; }

  void LookAt(const TaskName& task) {
    ++seen_;
    const KnownQueue& queue = QueueOf(task.queue);
    TaskRow row;
    if (!queue.row.has_value() || !FindTask(table_, *queue.row, task.task_id, &key_, &bytes_, &row)) return;
    if (row.state == TaskState::kEnded) return;  // purged
    const auto add = [&](StallKind kind, int64_t since_us) {
      page_->stalls.push_back({.queue = queue.name, .kind = kind, .since_us = since_us});
    };
    if (row.state == TaskState::kLeased && row.time_limit_us == 0 && !queue.has_time_limit) {
      add(StallKind::kLeased, row.leased_us);
    }
    if (IsSnoozedOften(row)) add(StallKind::kSnoozed, row.enqueued_us);
    if (IsReplacedOften(row)) add(StallKind::kDebounced, row.enqueued_us);
  }

 private:
  struct KnownQueue {
    std::string name;
    std::optional<QueueRow> row;  // empty if it is deleted or temporary
    bool has_time_limit = false;
  };

  const KnownQueue& QueueOf(uint32_t number) {
    const auto [found, is_new] = queues_.try_emplace(number);
    KnownQueue& queue = found->second;
    if (!is_new || !table_.Get(NumberKey(RowKind::kQueueName, number, &key_), &queue.name)) return queue;
    storage::v1::StoredQueueSettings stored;
    if (table_.Get(NumberKey(RowKind::kSettings, number, &key_), &bytes_)) std::ignore = stored.ParseFromString(bytes_);
    queue.has_time_limit = stored.settings().time_limit_us() != 0;
    if (!IsDeletedQueue(queue.name) && !stored.settings().temporary()) queue.row = FindQueue(table_, queue.name);
    return queue;
  }

  const Table& table_;
  StallPage* page_;
  size_t seen_ = 0;
  std::map<uint32_t, KnownQueue> queues_;
  std::string key_;
  std::string bytes_;
};

// kNoQueue if there is none.
uint32_t FirstQueueWithLeases(const LeaseIndex& lease_index, uint32_t from) {
  uint32_t first = kNoQueue;
  lease_index.VisitHolders(from, "", [&](uint32_t queue, auto, auto) {
    first = queue;
    return false;
  });
  return first;
}

}  // namespace

// A scan of the leases' own rows would pass those of all recently acknowledged tasks.
StallPage ReadLeasedStalls(const Table& table, const LeaseIndex& lease_index, std::string_view from) {
  StallPage page;
  StallSearch search(table, &page);
  uint32_t queue = FirstQueueWithLeases(lease_index, from.empty() ? kNoQueue : DecodeTaskName(from).queue);
  for (; queue != kNoQueue && !search.is_full(); queue = FirstQueueWithLeases(lease_index, queue + 1)) {
    size_t seen = 0;
    for (const auto& [lane, sequence] : lease_index.Leases(queue)) {
      if (++seen > kStallLeasesOfQueueMax) {
        page.skipped = true;
        break;
      }
      search.LookAt({.queue = queue, .task_id = FindTaskId(table, queue, sequence)});
    }
  }
  if (queue != kNoQueue) Encode(TaskName{.queue = queue, .task_id = {}}, &page.next);
  return page;
}

StallPage ReadDelayedStalls(const Table& table, std::string_view from) {
  StallPage page;
  std::string first;
  std::string last;
  std::string meta;
  if (!table.Get(KindKey(RowKind::kMeta, &first), &meta)) return page;
  if (from.empty()) from = DueKey(RowKind::kDelayDue, DecodeMeta(meta).delay_due_us, 0, &first);
  StallSearch search(table, &page);
  table.Scan(from, DueKey(RowKind::kDelayDue, kNever, kNoSequence, &last), [&](auto key, auto value) {
    if (search.is_full()) {
      page.next = key;
      return false;
    }
    search.LookAt(DecodeTaskName(value));
    return true;
  });
  return page;
}

}  // namespace fila::queue
