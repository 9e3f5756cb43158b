// What the leader knows about the tasks that queues can deliver, so that it proposes only leases that are worth it
// (rule "Leases"). Pure.
//
// Tasks are *ready* according to the hints of the applied entries. They are *coming* while the entry that adds them is
// not applied, and no lease follows them in the log. That is a guess: the entry may refuse them, or a limit may hold
// them back. A wrong guess costs a lease that finds nothing, and the hints bring up each task that it misses.
#ifndef FILA_SERVER_REPLICA_CALLS_TASK_SUPPLY_H_
#define FILA_SERVER_REPLICA_CALLS_TASK_SUPPLY_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/replica/calls/call.h"

namespace fila::replica {

// Not thread-safe.
class TaskSupply {
 public:
  using TasksByQueue = std::map<std::string, queue::NewTasks, std::less<>>;

  // `more_at`: when the queue's rate lets it deliver again.
  void NoteReady(const queue::ReadyCount& hint, absl::Time more_at);
  // A lease found nothing, and no hint says why.
  void NoteNoneReady(const std::string& queue);
  void ForgetReady() { ready_.clear(); }
  // The queues whose `more_at` has come. Their number of ready tasks is unknown again.
  std::vector<std::string> TakeReopened(absl::Time now);
  absl::Time next_reopening() const { return more_at_.empty() ? absl::InfiniteFuture() : more_at_.begin()->first; }

  // A command joins the entry that is being formed.
  void NoteCommand(const CommandSummary& command);
  // That entry's coming tasks. NoteAsked lowers the numbers, but keeps the queues.
  const TasksByQueue& forming() const { return forming_; }
  void OnProposed(LogIndex index);
  void OnApplied(LogIndex index);

  // A lease is on its way into the log, behind all commands so far; and it was applied, or its call has ended.
  void NoteAsked(const DequeueCall& dequeue);
  void NoLongerAsked(const DequeueCall& dequeue);

  // Whether the leases in progress may leave a ready task. If the number is unknown, one lease at a time finds it out.
  bool MayHaveReady(const std::string& queue) const;
  // Whether they certainly leave none. One can't count on more than a task for each, because payloads can be large.
  bool HasNothingLeft(const std::string& queue) const;
  bool HasComing(const std::string& queue) const { return ComingTo(queue).count > 0; }
  // Whether the lease can follow coming tasks. If an outage holds up their entry, it runs down meanwhile. That must not
  // cost a task its only attempt or start it after its ttl, and a short outage must cost nothing.
  bool MayHandOff(const storage::v1::LeaseCommand& lease, int64_t shortest_run_us) const;
  // Also counts the tasks that a pause or a limit holds back.
  bool HasBacklog(const std::string& queue) const;
  // Whether the ready tasks are only for other workers, because of suspects.
  bool IsHeldBack(const storage::v1::LeaseCommand& lease) const;
  // About how many bytes of ready tasks the lease gets.
  uint64_t ProbableBytes(const storage::v1::LeaseCommand& lease) const;

 private:
  struct Known {
    queue::ReadyCount hint;
    absl::Time more_at = absl::InfiniteFuture();
  };
  struct Asked {
    uint64_t tasks = 0;
    uint64_t calls = 0;  // without repeats, which may get what they had before
  };

  // Null if unknown.
  const queue::ReadyCount* HintOf(std::string_view queue) const;
  queue::NewTasks ComingTo(const std::string& queue) const;
  Asked AskedOf(const std::string& queue) const;

  std::map<std::string, Known, std::less<>> ready_;
  std::set<std::pair<absl::Time, std::string>> more_at_;
  std::map<std::string, Asked> asked_;
  TasksByQueue forming_;
  std::deque<std::pair<LogIndex, TasksByQueue>> proposed_;  // the coming tasks of the newest entries
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_TASK_SUPPLY_H_
