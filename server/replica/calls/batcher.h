// On the leader: packs admitted calls into log entries, many in each, and remembers which calls each entry has until it
// is applied or dropped. WriteSection says when. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_BATCHER_H_
#define FILA_SERVER_REPLICA_CALLS_BATCHER_H_

#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/gathering.h"
#include "server/replica/calls/heavy_calls.h"
#include "server/replica/calls/lease_planner.h"

namespace fila::replica {

// Not thread-safe. Calls enter the log in the order of their admission, except that HeavyCalls lets small ones pass.
class Batcher {
 public:
  Batcher(CallContext* context, LeasePlanner* planner);

  void AdmitWrite(Call& call);
  void AdmitLease(Call& call) { planner_.Ask(call, &admitted_); }
  // Admits the parked dequeues that may get a task now.
  void AdmitReadyLeases();
  // Admits again the heavy calls for which there is room now.
  void AdmitHeld() { heavy_.Readmit(&admitted_); }
  // After calls were put off: the oldest come first in the next entry, so that none is put off for ever.
  void SortByArrival();
  // This node does not lead. Its entries stay, because they may still be committed.
  void Reset();
  void OnStoreLag(const StoreLag& event) { heavy_.OnStoreLag(event); }

  // These propose entries while the window is open. They return the index of the last one; 0 if there is none.
  // The calls that followers sent from inside the write section:
  LogIndex ProposeFollowersTurn() { return Propose(&followers_turn_); }
  // In cached mode, all others. A few enqueues may wait for more:
  LogIndex ProposeAdmitted() { return WaitsForMore() ? 0 : Propose(&admitted_); }
  // In classic mode, those that were admitted when this node's turn began:
  LogIndex ProposeOwnTurn() { return Propose(&own_turn_); }
  void BeginOwnTurn();
  void DropOwnTurn() { own_turn_.clear(); }

  // A change of members has got an entry of its own.
  void OnProposedAlone(Call& call, const LogPosition& entry);
  // The entry is applied. Returns its calls, in the order of its commands; none if this node did not propose it.
  std::vector<CallNumber> TakeApplied(LogIndex index);
  // Rule "Doubt": submits calls again whose entries were dropped from the log, or are never applied here, because a
  // copied task state reflects the entries up to `skipped_through`.
  void ResubmitDropped(LogIndex skipped_through);

  bool has_admitted() const { return !admitted_.empty(); }
  bool own_turn_done() const { return own_turn_.empty(); }
  bool writes_pending() const { return !admitted_.empty() || !followers_turn_.empty() || !proposals_.empty(); }
  bool AwaitsResultOf(LogIndex index) const { return proposals_.contains(index); }
  absl::Time NextWake() const { return context_.IfAhead(gathering_.until()); }

 private:
  struct Proposal {
    uint64_t hash = 0;
    std::vector<CallNumber> calls;
  };

  bool WaitsForMore();
  LogIndex Propose(AdmittedCalls* source);
  // Proposes one entry. Returns 0 if all calls that it took had ended or must wait.
  LogIndex ProposeEntry(AdmittedCalls* source);
  void Track(const LogPosition& entry, std::vector<CallNumber> calls, const EntryWeight& weight);

  CallContext& context_;
  LeasePlanner& planner_;
  AdmittedCalls admitted_;
  AdmittedCalls followers_turn_;
  AdmittedCalls own_turn_;
  HeavyCalls heavy_;
  Gathering gathering_;
  std::map<LogIndex, Proposal> proposals_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_BATCHER_H_
