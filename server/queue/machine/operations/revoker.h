// Revokes tasks by a key of their producer's, in whatever queue they are (docs/internals/task-rules.md, Revokes).
//
// An index leads from a key to its unfinished tasks, and notes which of them are revoked. So that note lasts exactly as
// long as its task. Each scope also has a ring of its newest revoked keys, for tasks that are not in the index yet.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_REVOKER_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_REVOKER_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rows/revocation_rows.h"

namespace fila::queue {

inline constexpr std::string_view kRevokeKeyHeader = "fila-revoke-key";
// The limits for one command, no matter what it says.
inline constexpr int kRevokeKeysMax = 1000;
inline constexpr size_t kRevokeTasksMax = 500;
// The size of a scope's ring.
inline constexpr uint32_t kRevokedKeysKept = 100'000;
// A task that is added this soon after its key was revoked is not delayed, so that a worker can report it.
inline constexpr int64_t kRevokedLatelyUs = int64_t{3} * 3600 * 1'000'000;

// Not thread-safe.
class Revoker {
 public:
  Revoker(const AppliedEntry& entry, Ledger& ledger, QueueCache& queues, TaskStates& states)
      : entry_(entry), ledger_(ledger), queues_(queues), states_(states) {}

  // For a new task, before its row is written. Returns whether it must be ready at once.
  bool Admit(const TaskName& task, std::span<const HeaderView> headers, TaskRow* row);
  // A repeat only moves the time on.
  void Revoke(const storage::v1::RevokeCommand& command, storage::v1::RevokeOutcome* outcome);

 private:
  // Revokes up to *tasks_left tasks, and counts them off. Returns whether one is leased.
  bool RevokeTasks(const std::string& name, size_t* tasks_left);
  bool RevokeTask(const TaskName& task);
  // Gives the name the slot of this number, and forgets the key that had it.
  void EnterRing(std::string_view scope, const std::string& name, uint64_t number);
  void Put(const std::string& key, const RevokedRow& row);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  QueueCache& queues_;
  TaskStates& states_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_REVOKER_H_
