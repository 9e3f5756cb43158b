// Rule 14: a node that returns with an older copy of its disk has forgotten what it promised and prepared. So each node
// remembers what the others have claimed about their disks, and reminds them. Pure.
#ifndef FILA_SERVER_REPLICA_DIVERGENCE_WITNESS_H_
#define FILA_SERVER_REPLICA_DIVERGENCE_WITNESS_H_

#include <cstdint>
#include <map>
#include <vector>

#include "fila/peer/v1/peer.pb.h"
#include "server/common/consensus/record.h"
#include "server/replica/links/links.h"
#include "server/replica/log/voters.h"

namespace fila::replica {

// Not thread-safe.
class Witness {
 public:
  // Both must outlive this object. `claims` are those in the metadata.
  Witness(std::vector<DiskClaim>* claims, const Voters* voters) : claims_(*claims), voters_(*voters) {}

  void Note(NodeId from, const peer::v1::Envelope& envelope, Came came);
  void OnNewStream(NodeId peer) { on_stream_.erase(peer); }
  void Remind(NodeId peer, peer::v1::Heartbeat* heartbeat) const;

  // Whether the claims have changed since OnWritten.
  bool has_news() const { return has_news_; }
  void OnWritten() { has_news_ = false; }

 private:
  struct Process {
    uint64_t life = 0;
    uint32_t cuts = 0;
  };

  std::vector<DiskClaim>& claims_;
  const Voters& voters_;
  std::map<NodeId, Process> on_stream_;  // at the other end of each direct stream
  bool has_news_ = false;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_DIVERGENCE_WITNESS_H_
