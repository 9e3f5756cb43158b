// Keeps messages for nodes that can't be reached, in memory, until they are heard again (rule 19). This is the hinted
// handoff of Dynamo (DeCandia et al., SOSP 2007), but weaker: mail may be lost at any time, and nothing that counts
// towards a quorum is ever kept.
//
// A message is worth keeping if it is sent only once, and is still true and useful later:
//
//   LEADER_ANNOUNCE   a node that comes back learns at once who leads
//   FORWARD_REPLY     with a result that contains no leases: the caller may still wait, and repeating the command could
//                     give it another answer
//
// These are not kept: heartbeats, ELECTION, PREVOTE, PROMISE and PREPARE_OK (true only for a moment, or counted towards
// a quorum); PREPARE and SYNC (large, and the receiver asks for what it lacks); FORWARD (the call waits at its own
// node); refusals and read indexes (the caller asks again); leases (the leader that can't deliver them releases them).
#ifndef FILA_SERVER_ALGORITHMS_MAILBOX_H_
#define FILA_SERVER_ALGORITHMS_MAILBOX_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"

namespace fila {

// One node's mailbox, for its own messages and those of others. Not thread-safe.
class Mailbox {
 public:
  // Beyond these limits, the oldest messages are dropped.
  static constexpr size_t kMessagesMax = 256;
  static constexpr uint64_t kBytesMax = uint64_t{1} << 20;
  // Less than a queue remembers what it has refused. So an answer never arrives when a copy of its call can have
  // another outcome.
  static constexpr absl::Duration kAgeMax = absl::Seconds(45);

  // Whether a message is worth keeping. Only such messages may be put in.
  static bool Takes(const peer::v1::Envelope& message);

  // Keeps the message for its target. Of several LEADER_ANNOUNCEs for a node, only the one with the highest epoch
  // stays.
  void Put(peer::v1::Envelope message, absl::Time now);
  // The nodes that have mail.
  std::set<NodeId> Targets(absl::Time now);
  // Removes and returns all mail for `target`, oldest first.
  std::vector<peer::v1::Envelope> Take(NodeId target, absl::Time now);

  size_t size() const { return kept_.size(); }
  uint64_t bytes() const { return bytes_; }

 private:
  struct Kept {
    peer::v1::Envelope message;
    uint64_t bytes = 0;
    absl::Time since;
  };

  void DropOldest();
  void DropAged(absl::Time now);

  std::deque<Kept> kept_;  // oldest first
  uint64_t bytes_ = 0;
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_MAILBOX_H_
