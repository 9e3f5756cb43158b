#include "server/queue/views/lease_views.h"

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/queue/rows/lookup.h"
#include "server/queue/views/views.h"

namespace fila::queue {
namespace {

// Finds queues by their numbers, each once.
class QueuesByNumber {
 public:
  struct Named {
    std::string name;
    QueueRow row;
  };

  explicit QueuesByNumber(const Table& table) : table_(table) {}

  // Null if the queue was deleted or has no leases.
  const Named* Find(uint32_t number) {
    const auto [found, is_new] = queues_.try_emplace(number);
    Named& queue = found->second;
    std::string key;
    if (is_new && table_.Get(NumberKey(RowKind::kQueueName, number, &key), &queue.name) &&
        !IsDeletedQueue(queue.name)) {
      queue.row = FindQueue(table_, queue.name).value_or(QueueRow{});
    }
    return queue.row.number == number && queue.row.leased > 0 ? &queue : nullptr;
  }

 private:
  const Table& table_;
  std::map<uint32_t, Named> queues_;
};

HeldLease LeaseOf(const std::string& queue, std::string_view task_id, const TaskRow& row) {
  HeldLease lease{.queue = queue,
                  .worker_id = std::string(row.worker_id),
                  .task_id = std::string(task_id),
                  .attempt = row.attempt,
                  .leased_us = row.leased_us,
                  .progress = std::nullopt};
  if (row.progress.has_value()) FillProgress(*row.progress, &lease.progress.emplace());
  return lease;
}

}  // namespace

HolderPage ReadHolders(const Table& table, const LeaseIndex& lease_index, std::string_view from) {
  const TaskName first = from.empty() ? TaskName{} : DecodeTaskName(from);  // a queue and a worker
  QueuesByNumber queues(table);
  HolderPage page;
  size_t seen = 0;
  lease_index.VisitHolders(
      first.queue, first.task_id, [&](uint32_t number, std::string_view worker_id, uint64_t leased) {
        if (seen++ == kLeasePageRowsMax) {
          Encode(TaskName{.queue = number, .task_id = worker_id}, &page.next);
          return false;
        }
        if (const auto* queue = queues.Find(number)) {
          page.holders.push_back({.queue = queue->name, .worker_id = std::string(worker_id), .leased = leased});
        }
        return true;
      });
  return page;
}

LeasePage ReadLeases(const Table& table, std::string_view queue, std::string_view from) {
  LeasePage page;
  page.cluster_time_us = ReadApplied(table).cluster_time_us;
  std::string key;
  std::string last;
  std::vector<std::string> names;
  if (from.empty()) from = KindKey(RowKind::kLeaseDue, &key);
  table.Scan(from, DueKey(RowKind::kLeaseDue, kNever, 0, &last), [&](std::string_view due, std::string_view name) {
    if (names.size() == kLeasePageRowsMax) {
      page.next = due;
      return false;
    }
    names.emplace_back(name);
    return true;
  });
  QueuesByNumber queues(table);
  std::string bytes;
  TaskRow row;
  for (const std::string& encoded : names) {
    const TaskName name = DecodeTaskName(encoded);
    const auto* of = queues.Find(name.queue);
    if (of == nullptr || (!queue.empty() && of->name != queue)) continue;
    if (FindTask(table, of->row, name.task_id, &key, &bytes, &row) && row.state == TaskState::kLeased) {
      page.leases.push_back(LeaseOf(of->name, name.task_id, row));
    }
  }
  return page;
}

}  // namespace fila::queue
