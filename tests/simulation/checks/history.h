// The calls of the simulated clients, and the checks that need nothing else. Real clients could make them too.
#ifndef FILA_TESTS_SIMULATION_CHECKS_HISTORY_H_
#define FILA_TESTS_SIMULATION_CHECKS_HISTORY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "server/common/tasks/call.h"
#include "tests/simulation/base/violation.h"

namespace fila::sim {

// kOperate: any other change of a queue or its tasks. Only the operator makes kTransfer and kLeave calls.
enum class CallKind : uint8_t {
  kEnqueue,
  kDequeue,
  kAck,
  kNack,
  kExtend,
  kRead,
  kRedrive,
  kOperate,
  kTransfer,
  kLeave
};

// Names a task among those of all queues. Clients choose ids that no other queue has, but a schedule that moves may add
// the same ids to another queue.
std::string NameOf(const std::string& queue, const std::string& task_id);

// The ids of the tasks that sets add begin with this.
inline constexpr char kFollowUpPrefix[] = "set:";
// The only replace key that schedules and follow-up tasks use. Clients can't tell what has replaced a task with it.
inline constexpr char kSharedKey[] = "shared";

// How a call ended for the client.
enum class Ending : uint8_t {
  kOpen,         // not yet
  kDone,         // with a result
  kNothingDone,  // it failed, and certainly had no effect
  kUnknown,      // deadline, cancelled, or the node died
};

// A task in a call. The comments say which kinds of calls use a field.
struct TaskRef {
  std::string task_id;
  std::string payload;           // enqueue, and the follow-up tasks of an operate
  uint64_t token = 0;            // ack, nack, extend; an ack with 0 means the lease of the call's worker
  std::string replace_key = {};  // enqueue
};

struct Call {
  Ticket marker = 0;  // unique in the world, and part of the command
  int client = 0;
  NodeId node = kNoNode;
  CallKind kind = CallKind::kEnqueue;
  std::string queue;
  std::vector<TaskRef> tasks;
  std::string worker_id;   // dequeue, and an ack without a token
  std::string request_id;  // dequeue, redrive
  std::string to_queue;    // redrive
  bool not_begun = false;  // nack: the attempt does not count
  bool snooze = false;     // the same
  uint32_t request = 0;    // enqueue
  // Operate: which tasks it removes, if any.
  enum class Removes : uint8_t { kNothing, kNamed, kAll, kAllAndTheirIds } removes = Removes::kNothing;
  Micros invoked = 0;
  Micros returned = -1;
  Ending ending = Ending::kOpen;
  storage::v1::CommandResult result;  // kDone
};

std::string Describe(const Call& call);

// Whether all tasks were finished at the end.
enum class Drain : uint8_t { kCompleted, kNotDone };

// A dedup window that is longer than any run, even if clocks jump.
inline constexpr Micros kDedupWindowMax = int64_t{30} * 24 * 3600 * kSecond;

// Runs checks 1-6 and 9 of the reliability checker for each task id. Throws Violation. If the dedup window is shorter
// than the run, an id can name several tasks, one after the other, and a late repeat counts as a new call. Then clients
// can't check everything. QueueOracle, which knows the cluster time of every entry, checks the rest.
void CheckHistory(const std::vector<Call>& calls, Drain drain, Micros window_of_queues);

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_CHECKS_HISTORY_H_
