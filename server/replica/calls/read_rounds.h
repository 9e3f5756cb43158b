// Rule "Reads": linearizable reads (Ongaro 2014, section 6.4). The leader notes its commit index and asks the others
// whether it still leads. Once a quorum has confirmed that, the node with the read's client waits until it has applied
// that index itself, and answers. Reads that wait together share a round. Dequeues use the same rounds before they
// answer that nothing is ready. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_READ_ROUNDS_H_
#define FILA_SERVER_REPLICA_CALLS_READ_ROUNDS_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/responder.h"

namespace fila::replica {

// Not thread-safe. At most one round is open, and it proves nothing for a call that arrived after it began.
class ReadRounds {
 public:
  ReadRounds(CallContext* context, Responder* responder) : context_(*context), responder_(*responder) {}

  // On the leader: the read joins the next round.
  void Admit(Call& call);
  // On a follower: the leader has named the index that the read must wait for.
  void OnReadIndex(Call& call, LogIndex index);
  // Ends the open round if a quorum has answered, begins the next, and answers the reads whose index is applied.
  void Run();
  // This node does not lead. Reads that have their index go on.
  void Reset();

  // Asks for a new round at that time, even if no read waits.
  void BeginRoundBy(absl::Time at) { wanted_at_ = std::min(wanted_at_, at); }
  uint64_t begun() const { return confirmed_ + (round_ ? 1 : 0); }
  uint64_t confirmed() const { return confirmed_; }

 private:
  // Reads that share one round of heartbeats.
  struct Round {
    LogIndex read_index = 0;
    std::vector<CallNumber> calls;
  };

  void BeginRound();
  void EndRound();
  void AnswerApplied();

  CallContext& context_;
  Responder& responder_;
  std::vector<CallNumber> for_next_round_;
  std::optional<Round> round_;
  uint64_t confirmed_ = 0;  // rounds that a quorum has answered
  absl::Time wanted_at_ = absl::InfiniteFuture();
  std::set<CallNumber> with_index_;  // reads that wait until their index is applied
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_READ_ROUNDS_H_
