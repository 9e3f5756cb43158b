// Rule "Leases": decides which dequeues are worth a lease command in the log. The leader proposes no more leases than
// there are ready tasks, for the oldest waiting dequeue first. It answers no call. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_LEASE_PLANNER_H_
#define FILA_SERVER_REPLICA_CALLS_LEASE_PLANNER_H_

#include <cstdint>
#include <deque>
#include <set>
#include <string>

#include "server/replica/calls/call_context.h"
#include "server/replica/calls/live_requests.h"
#include "server/replica/calls/task_supply.h"

namespace fila::replica {

// Calls in state kAdmitted, in the order in which they will enter the log.
using AdmittedCalls = std::deque<CallNumber>;

// Not thread-safe.
class LeasePlanner {
 public:
  explicit LeasePlanner(CallContext* context) : context_(*context) {}

  void OnServing(Epoch epoch);
  // This node does not lead.
  void Reset();
  // Must get every event, on followers too.
  void OnApplied(const Applied& event);
  void OnStateReplaced();

  // Whether a dequeue that has just arrived goes into the log, whatever the hints say is ready. `writes_pending`: some
  // command is admitted or proposed, and not yet applied.
  bool SkipsParking(const Call& call, bool writes_pending) const;
  // The dequeues that are parked for this queue may get tasks now.
  void Recheck(const std::string& queue) { to_check_.insert(queue); }
  // A lease found nothing, and no hint says why.
  void OnNoneReady(const std::string& queue) { supply_.NoteNoneReady(queue); }

  // Gives the dequeue its lease command, and admits it. The tasks that it asks for count as taken.
  void Ask(Call& call, AdmittedCalls* admitted);
  // The same for all parked dequeues that may get a ready task.
  void AskForReadyTasks(AdmittedCalls* admitted);
  // The same for those that may get a task of the entry that is being formed.
  void HandOff(AdmittedCalls* admitted);
  // The call has ended or was applied, so the tasks that it asked for no longer count. Takes any call.
  void NoLongerAsked(Call& call);
  bool AskedInThisEpoch(const DequeueCall& dequeue) const { return dequeue.asked_in_round == serving_round_; }

  // A call joins the entry that is being formed; and that entry is in the log.
  void OnBatched(const Call& call) { supply_.NoteCommand(call.summary); }
  void OnProposed(LogIndex index) { supply_.OnProposed(index); }

  const TaskSupply& supply() const { return supply_; }

 private:
  bool MayHandOff(const Call& call) const {
    return supply_.MayHandOff(call.dequeue()->lease, context_.options().limits.handoff_run_us);
  }

  CallContext& context_;
  TaskSupply supply_;
  LiveRequests requests_;
  uint64_t serving_round_ = 0;      // the round of this node's epoch; 0: not serving
  int64_t urgent_due_us_ = 0;       // as in queue::Hints
  std::set<std::string> to_check_;  // queues whose parked dequeues may now get tasks
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_LEASE_PLANNER_H_
