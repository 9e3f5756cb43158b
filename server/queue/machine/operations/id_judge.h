// Decides what a call means by a task's id (docs/internals/task-rules.md, Ids).
//
// An enqueue that succeeds means that the work will run, or has been done. So a new call must bring back a task that
// was cancelled or is dead. But a retry must not, or it would undo a cancel that came after the first try. Only the
// request id tells them apart.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_ID_JUDGE_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_ID_JUDGE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/repeats.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// What a call meets under an id.
struct IdUse {
  enum class Kind : uint8_t {
    kNew,        // the queue does not know the id
    kReuse,      // a new task takes the id of the cancelled `first`
    kRedrive,    // `first` is a dead letter, and runs again
    kRepeat,     // another copy of this command has added `first`
    kDuplicate,  // another call has, or another try of this call
    kRefused
  };
  bool adds_task() const { return kind == Kind::kNew || kind == Kind::kReuse; }

  Kind kind = Kind::kNew;
  storage::v1::EnqueueExceptionKind refusal = storage::v1::ENQUEUE_EXCEPTION_KIND_UNSPECIFIED;
  bool is_retry = false;  // the queue knows the call
};

// Not thread-safe.
class IdJudge {
 public:
  IdJudge(const AppliedEntry& entry, const Ledger& ledger, Repeats& repeats, TaskStates& states)
      : entry_(entry), ledger_(ledger), repeats_(repeats), states_(states) {}

  // For the task at `position`, whose content has this hash. Changes no task, but remembers a refusal for late copies.
  // `queue` is null if it does not exist. `first` is set unless the result is kNew.
  IdUse Judge(CachedQueue* queue, const EnqueueView& command, uint32_t position, uint64_t hash, TaskRow* first);
  // Call this when the task was confirmed as a duplicate, so that its retry is not taken for a new call.
  void NoteDuplicate(CachedQueue* queue, const TaskToAddView& task, const IdUse& use, const TaskRow& first);
  // Call this before a new call takes the id of `first`, or redrives it.
  void HandOver(CachedQueue* queue, std::string_view task_id, const TaskRow& first);

 private:
  // Whether `first` has lost its place to a task that was brought back, and so may be the newer one after all.
  bool IsDisplaced(const CachedQueue& queue, const TaskRow& first);
  // Whether the queue knows the call. If that was about an earlier task with the id, `first` becomes that one.
  bool FindRetry(const CachedQueue& queue, const EnqueueView& command, const TaskToAddView& task, TaskRow* first);

  const AppliedEntry& entry_;
  const Ledger& ledger_;
  Repeats& repeats_;
  TaskStates& states_;
  std::string key_;
  std::string row_bytes_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_ID_JUDGE_H_
