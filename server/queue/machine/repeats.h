// A command can be in the log twice. This owns the rows that give its second copy the answer of the first: outcomes
// and refusals.
#ifndef FILA_SERVER_QUEUE_MACHINE_REPEATS_H_
#define FILA_SERVER_QUEUE_MACHINE_REPEATS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/applied_entry.h"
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

  // At the end of an entry: plans to forget its outcomes and refusals, and the tasks that it has ended.
  void ScheduleForgetting();

 private:
  // The rows that remember that this call was refused this task.
  std::vector<std::string> RefusalNames(std::string_view task_id, uint32_t call) const;
  void ForgetLater(uint32_t queue, RowKind kind, int64_t window_us, std::vector<std::string>* names, uint64_t* group);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  // Of this entry, and of no queue.
  std::vector<std::string> outcomes_;
  std::vector<std::string> set_refusals_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_REPEATS_H_
