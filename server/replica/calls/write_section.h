// Rule "Ricart-Agrawala": the write section. Only a node inside it may bring a batch to the leader's log. Pure.
//
// Cached mode: the leader has everybody's permission from the start of its epoch, and keeps it. Followers forward their
// calls to it. This takes no messages.
//
// Classic mode: every node whose clients write asks for the section, brings its batch, and leaves once that is
// committed. The leader asks on behalf of its own clients, leases and releases, and all that nodes in cached mode
// forward. The leases that hand a batch's new tasks to waiting workers are part of that batch, even a follower's.
#ifndef FILA_SERVER_REPLICA_CALLS_WRITE_SECTION_H_
#define FILA_SERVER_REPLICA_CALLS_WRITE_SECTION_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>

#include "absl/time/time.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/algorithms/ricart_agrawala.h"
#include "server/replica/calls/batcher.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/forwarder.h"
#include "server/replica/replica.h"

namespace fila::replica {

// Not thread-safe.
class WriteSection {
 public:
  WriteSection(CallContext* context, Forwarder* forwarder, Batcher* batcher);

  // This node now leads or follows in `epoch`. Permissions are valid for one epoch, so waiting calls ask again.
  void OnEpoch(Epoch epoch);
  // This node has stopped leading.
  void OnEpochLost() { Reset(kNoNode); }
  void AddPeer(NodeId peer) { mutex_.AddPeer(peer); }
  void OnPeerConnected() { ask_at_ = context_.now(); }
  // Notes which process a peer is now. Returns false if `life` is that of a process that is gone. `echo`: the newest of
  // this node's heartbeats that the peer echoes.
  bool NoteLife(NodeId id, uint64_t life, uint64_t echo = 0);
  void OnRequest(NodeId from, const peer::v1::RequestCs& request);
  void OnReply(NodeId from, const peer::v1::ReplyCs& reply);

  // On a follower: sends the call to the leader, at once or in this node's next turn.
  void Forward(Call& call);
  // Enters the section if there is something to bring, and leaves it when that is done. On the leader, it proposes the
  // calls whose turn it is.
  void Run();

  absl::Time NextWake() const;
  void Describe(View* view) const;

 private:
  // The life of a peer's current process, and of the one before.
  struct Life {
    uint64_t now = 0;
    uint64_t before = 0;
    uint64_t noted_at = 0;  // heartbeats of this node from this one on were sent after `now` was first heard
  };

  bool classic() const { return context_.options().mutex_mode == MutexMode::kClassic; }
  bool wanted() const { return mutex_.phase() == RicartAgrawala::Phase::kWanted; }
  void Reset(NodeId owner);
  void SendRequest(NodeId to);
  void SendReply(const SectionRequest& request);
  bool HasWork(const Standing& standing);
  void Want();
  void TryToEnter(const Standing& standing);
  std::set<NodeId> NotWaitedFor() const;
  void ForwardTurn();
  void ProposeTurns();
  bool TurnIsOver(const Standing& standing);
  void Leave();

  CallContext& context_;
  Forwarder& forwarder_;
  Batcher& batcher_;
  RicartAgrawala mutex_;
  Epoch epoch_;
  std::map<NodeId, Life> lives_;
  absl::Time wanted_at_ = absl::InfinitePast();
  absl::Time held_until_ = absl::InfinitePast();
  absl::Time ask_at_ = absl::InfinitePast();
  std::deque<CallNumber> for_next_turn_;  // on a follower in classic mode: commands of its clients
  std::deque<CallNumber> forwarded_;      // sent by this follower in its turn, and not ended
  LogIndex last_index_ = 0;               // the newest entry that the leader made in its own turn
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_WRITE_SECTION_H_
