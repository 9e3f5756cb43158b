// A command can be in the log twice, and a client can retry its call. This owns the rows that give the second the
// answer of the first: outcomes, refusals and calls.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_REPEATS_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_REPEATS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// How long the outcomes of redrives, purges and changes to schedules or sets are kept for repeats.
inline constexpr int64_t kOutcomeKeptUs = 600'000'000;
// The same for refused tasks. A command is in the log twice only if its call was still open, which is rarely for long.
inline constexpr int64_t kRefusalKeptUs = 60'000'000;
// The least time for which the id of an ended task with a key is remembered. A repeat that is taken for a new task
// would not only run twice, but replace a newer one.
inline constexpr int64_t kKeyedIdKeptUs = 600'000'000;

// Not thread-safe.
class Repeats {
 public:
  Repeats(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues)
      : entry_(entry), ledger_(ledger), meta_(meta), queues_(queues) {}

  // Call this at the start, and after a restore.
  void Load();

  // The outcome of an earlier command with this request id. Such a command must not be done again. `queue` is null
  // for changes to schedules, sets and groups.
  bool FindOutcome(const CachedQueue* queue, const std::string& request_id, storage::v1::CommandResult::KindCase kind,
                   storage::v1::CommandResult* result);
  void KeepOutcome(CachedQueue* queue, const std::string& request_id, const storage::v1::CommandResult& result);

  // Why an earlier copy of this call was refused this task, if it was.
  std::optional<storage::v1::EnqueueExceptionKind> KeptRefusal(const CachedQueue& queue, std::string_view task_id,
                                                               uint32_t call);
  void KeepRefusal(CachedQueue* queue, std::string_view task_id, uint32_t call, storage::v1::EnqueueExceptionKind why);
  // The same for a set.
  bool SetHasRefused(std::string_view set, uint32_t call);
  void KeepRefusalOfSet(std::string_view set, uint32_t call);

  // The task that this call has met under this id, as cancelled, with only its receipt, place, call and content hash.
  std::optional<TaskRow> FindCall(const CachedQueue& queue, std::string_view task_id, uint32_t call);
  // For a call that added or redrove `met`: lasts for the queue's dedup window, and at least for kOutcomeKeptUs.
  void KeepCall(CachedQueue* queue, std::string_view task_id, uint32_t call, const TaskRow& met) {
    PutCall(queue, task_id, call, met, &queue->calls);
  }
  // Lasts only for kOutcomeKeptUs, because a producer may send duplicates all the time.
  void KeepDuplicate(CachedQueue* queue, std::string_view task_id, uint32_t call, const TaskRow& met) {
    PutCall(queue, task_id, call, met, &queue->duplicates);
  }

  // At the end of an entry: plans to forget its outcomes, refusals and calls, and the tasks that it has ended.
  void ScheduleForgetting();
  // A new task takes the id of an ended one. The plan to forget that one must not delete the new one's row.
  void SkipForgetting(const CachedQueue& queue, std::string_view task_id);
  // Call this when such a plan is due.
  void Forget(RowKind kind, uint32_t queue, std::string_view name);

 private:
  // The rows that remember that this call was refused this task.
  std::vector<std::string> RefusalNames(std::string_view task_id, uint32_t call) const;
  void PutCall(CachedQueue* queue, std::string_view task_id, uint32_t call, const TaskRow& met,
               std::vector<std::string>* names);
  // Reads the row of kind kReusedId, whose key is then in `key_`; 0 if there is none.
  uint64_t SkipsOf(uint32_t queue, std::string_view task_id);
  void PutSkips(uint64_t skips);
  void ForgetLater(uint32_t queue, RowKind kind, int64_t window_us, std::vector<std::string>* names, uint64_t* group);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  bool may_have_skips_ = false;  // if not, forgetting a task needs no read
  // Of this entry, and of no queue.
  std::vector<std::string> outcomes_;
  std::vector<std::string> set_refusals_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_REPEATS_H_
