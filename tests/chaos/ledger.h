// Records what the clients of a chaos run did, task by task. Checks each task some time after its ack and then forgets
// it, so that memory stays bounded in long runs. Thread-safe.
#ifndef FILA_TESTS_CHAOS_LEDGER_H_
#define FILA_TESTS_CHAOS_LEDGER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/chaos/promises.h"

namespace fila::chaos {

// Monotonic time. Histories are printed in wall-clock time, like the nodes' logs.
absl::Time Now();

// Identifies a task in all queues. Later tasks have greater numbers.
using TaskNumber = uint64_t;
std::string TaskId(TaskNumber number);
std::optional<TaskNumber> NumberOf(const std::string& task_id);  // nullopt if TaskId did not make this id

// How long a task is kept after its ack: longer than any call lasts.
inline constexpr absl::Duration kRemembered = absl::Seconds(30);

class Ledger {
 public:
  TaskNumber NewTask();

  // Records a call that has returned.
  void Add(TaskNumber task, const Call& call);
  // The same for a task id that came from a node.
  void Add(const std::string& task_id, const Call& call);

  // Records the next delivery from a queue whose tasks must come in the order of their numbers.
  void AddInOrder(const std::string& task_id);

  // All nodes are about to go down together.
  void AddRestart(absl::Time time);

  // For violations that the history of a single task does not show.
  void Report(const Violation& violation);

  // Checks what is left. After the last call.
  void Close(Drain drain);

  // How many tasks broke each promise.
  std::map<std::string, uint64_t> broken() const;
  // How often each answer came. Shows whether the run tested anything.
  std::string Summary() const;

 private:
  void Record(TaskNumber task, const Call& call);
  void ForgetFinished(absl::Time before);
  void Check(TaskNumber task, Drain drain);
  // Counts the violations, and prints them with the calls that prove them.
  void Report(const std::vector<Violation>& violations, const std::vector<Call>& calls);

  mutable std::mutex mutex_;
  std::unordered_map<TaskNumber, std::vector<Call>> stories_;
  std::deque<std::pair<absl::Time, TaskNumber>> finished_;  // by the time of their acks
  std::vector<bool> forgotten_;                             // by task number
  std::optional<TaskNumber> last_in_order_;
  std::vector<absl::Time> restarts_;
  std::map<std::string, uint64_t> broken_;
  std::map<std::string, uint64_t> answers_;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_LEDGER_H_
