// A task that was interrupted after it had saved a new checkpoint *resumes*: it is the same run going on
// (docs/internals/task-rules.md, Resuming). It is no suspect, keeps its place, and needs no delivery of any rate.
//
// A checkpoint proves nothing about the next step, so each kind of interruption has a bound. A hand-back counts if the
// lease was not short, and a crash while the task has attempts to spare.
//
// Such a task waits in its lane like any other. But a rate may have closed that lane, so an index leads to it too.
#ifndef FILA_SERVER_QUEUE_RULES_RESUMING_H_
#define FILA_SERVER_QUEUE_RULES_RESUMING_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/queue/rules/delivery_rules.h"

namespace fila::queue {

// Deploys are rare. A handler that returns within this time again and again is a loop, and resumes this often in a row.
inline constexpr int64_t kQuickReturnUs = 60'000'000;
inline constexpr uint8_t kQuickReturnsMax = 10;
// Stands for the limit of a queue that has none.
inline constexpr uint32_t kAttemptsAssumed = 20;
// A search reads past this many tasks whose groups are paused or busy.
inline constexpr size_t kResumingPassedMax = 100;

// Whether a task that has failed this often can still run beside others. The rest of its attempts are kept to find the
// one that kills its workers.
bool HasAttemptsToSpare(const CachedQueue& queue, uint32_t failures);
// For a leased task that its worker gives back without a delay. Decides if it resumes.
void NoteHandBack(int64_t now_us, TaskRow* row);

// For a ready task that resumes.
void AddResuming(std::string_view task_id, const TaskRow& row, QueueRow* queue, Ledger* ledger);
void RemoveResuming(const TaskRow& row, QueueRow* queue, Ledger* ledger);

struct ResumingTask {
  uint64_t sequence = 0;
  uint32_t lane = 0;
  uint32_t priority = 0;
  std::string group;
  std::string task_id;
  uint64_t places = 0;  // how many tasks its group's limit has room for
};
// Those that no rule of their group holds back, oldest first. It looks at `wanted` + kResumingPassedMax. A group's
// limit may have room for only one of them.
std::vector<ResumingTask> FindResuming(DeliveryRules& rules, const CachedQueue& queue, size_t wanted);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_RESUMING_H_
