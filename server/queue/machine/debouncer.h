// A task with a key replaces the one with that key that was never delivered (docs/TASK-RULES.md, Keys).
//
// It inherits the place and the enqueue time. So a busy key moves up in its queue like any task, and max_delay counts
// from the first task of the series.
//
// A task that was delivered stays until a newer one with its key is delivered too. Then it is outrun: it ends as
// replaced, at once or when its lease ends. In an ordered group, the newer one can't be delivered first, so there it is
// enough that it is ready. Redriven tasks take no part in any of this.
#ifndef FILA_SERVER_QUEUE_MACHINE_DEBOUNCER_H_
#define FILA_SERVER_QUEUE_MACHINE_DEBOUNCER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/queue/machine/machine_parts.h"
#include "server/queue/rows/enqueue_parser.h"

namespace fila::queue {

// The least time for which the id of an ended task with a key is remembered. A repeat that is taken for a new task
// would not only run twice, but replace a newer one.
inline constexpr int64_t kKeyedIdKeptUs = 600'000'000;

// Not thread-safe.
class Debouncer {
 public:
  explicit Debouncer(const MachineParts& machine) : machine_(machine) {}

  // Whether the task replaces the one with its key, and can be replaced. A redriven one may have an older payload.
  bool Handles(const TaskToAddView& task) const;
  // The size of the task that a new one with this key would replace, if there is one.
  std::optional<uint64_t> BytesOfWaiting(const CachedQueue& queue, std::string_view key);
  // Cancels the waiting task, if any, and lets `row` inherit from it. `write` must add the new task for that time.
  void Add(CachedQueue* queue, const TaskToAddView& task, TaskRow* row,
           const std::function<void(int64_t due_us)>& write);
  // Call this for each task of a dequeue before any is leased. Returns the id of the task that it outruns, if any.
  std::string Outrun(CachedQueue* queue, std::string_view task_id, const TaskRow& row);
  // Call this when a task becomes ready or delayed.
  void NoteWaiting(CachedQueue* queue, const TaskRow& row);
  // Ends the waiting tasks that keep a newer one with their key waiting in their ordered group. Only call this between
  // commands, because those hold rows of tasks.
  void FreeGroups();
  // Ends a task that is in no state.
  void EndAsReplaced(CachedQueue* queue, std::string_view task_id, TaskRow* row, std::string_view by);
  // The task can no longer be replaced. Call this before it is leased.
  void Withdraw(const CachedQueue& queue, std::string_view task_id, const TaskRow& row);
  // Call this before it dies or ends.
  void Forget(const CachedQueue& queue, std::string_view task_id, TaskRow* row);
  // Whether the task that had this key and place, or one that replaced it, is ready, delayed or leased.
  bool IsUnderWay(const CachedQueue& queue, std::string_view key, uint64_t place);

 private:
  // `task_id` is also set if that task was purged.
  bool FindWaiting(const CachedQueue& queue, std::string_view key, std::string* task_id, TaskRow* row);
  // A row of kind kDelivered.
  struct Delivered {
    uint64_t first_place = 0;  // of the tasks that it has outrun, directly or not, or its own
    std::string task_id;
  };
  std::optional<Delivered> FindDelivered(const CachedQueue& queue, std::string_view key);
  // Whether the task is ready, delayed or leased.
  bool FindLive(const CachedQueue& queue, std::string_view task_id, TaskRow* row);

  MachineParts machine_;
  std::vector<std::pair<CachedQueue*, std::string>> noted_;  // keys, for FreeGroups
  std::string key_;
  std::string value_;
  std::string row_bytes_;  // read by FindWaiting and FindLive
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_DEBOUNCER_H_
