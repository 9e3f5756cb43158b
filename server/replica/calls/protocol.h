// The rest of the replica, as client calls see and use it. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_PROTOCOL_H_
#define FILA_SERVER_REPLICA_CALLS_PROTOCOL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/algorithms/heartbeat_monitor.h"
#include "server/common/tasks/call.h"
#include "server/replica/calls/call.h"

namespace fila::replica {

// The leader, as far as this node knows.
struct KnownLeader {
  Epoch epoch;
  bool serving = false;
};

// The node's position in the protocol at one moment.
struct Standing {
  std::optional<KnownLeader> leader;  // the node that this one follows, or itself
  bool leads = false;                 // this node leads, though it may not serve yet
  bool admits = false;                // serves, and is not handing over
  LogIndex commit = 0;
  LogIndex applied = 0;
  absl::Time committed_at;  // when this node last committed an entry as the leader
  bool set_aside = false;
  // Until the task state keeps its version, a leader of 0.6.0 follows older rules while it has never heard some node.
  // It would confirm what those ignore, such as a checkpoint. So the commands of this node's clients wait.
  bool old_rules = false;
  bool spares_leases = false;  // the task state has the rules of stall_watch.h

  bool serves() const { return leads && leader->serving; }
  // Follows a leader that serves.
  bool follows() const { return !leads && leader && leader->serving; }
};

// An entry of the log. Equal hashes mean equal logs up to and including it.
struct LogPosition {
  LogIndex index = 0;
  uint64_t hash = 0;
};

// Whether the cluster has disk space for new tasks.
enum class Room : uint8_t { kHere, kElsewhere, kNone };  // kElsewhere: only this node has none, and will hand over

// The result of TransferLeadership.
enum class HandoverStart : uint8_t { kBegun, kBusy, kNotReady, kImpossible };  // kNotReady: but may be soon

struct NotYet {};

class Protocol {
 public:
  virtual ~Protocol() = default;

  virtual Standing standing() const = 0;
  virtual Room RoomForTasks() const = 0;
  virtual const HeartbeatMonitor& monitor() const = 0;
  virtual bool Reachable(NodeId peer) const = 0;
  // Whether the peer counts in quorums, with its current disk.
  virtual bool Counts(NodeId peer) const = 0;
  virtual bool SelfIsMember() const = 0;
  virtual bool QuorumConnected() const = 0;
  // Whether so many voters seem to be down that the rest can't have a leader.
  virtual bool QuorumSeemsDown() const = 0;
  // How many permissions the write section needs at least, including this node's own.
  virtual size_t SectionQuorum() const = 0;
  // On how many disks a committed entry is, at least.
  virtual uint32_t ReplicasSynced(LogIndex index) const = 0;
  // When it will be this cluster time.
  virtual absl::Time AtClusterTime(int64_t cluster_us) const = 0;
  // Whether the entry is in this node's log, or reflected in its task state.
  virtual bool Keeps(const LogPosition& entry) const = 0;

  virtual void Send(NodeId to, peer::v1::Envelope envelope) = 0;
  // For the leader: whether another batch may be proposed, a batch to append commands to, and adding that batch to the
  // log.
  virtual bool WindowOpen() const = 0;
  virtual std::string StartBatch() const = 0;
  virtual LogPosition ProposeBatch(std::string batch) = 0;
  // Asks the others whether this node still leads. Once a quorum has answered the latest call, it is proven that this
  // node led when it asked.
  virtual void AskWhetherLeading() = 0;
  virtual bool StillLeads() const = 0;

  // For operators. Returns the answer, or the entry whose result will be the answer.
  virtual std::variant<NotYet, CallOutcome, LogPosition> ReplaceMember(const std::string& wish) = 0;
  virtual std::variant<NotYet, CallOutcome, LogPosition> ChangeMember(const std::string& wish) = 0;
  // To `target`, or to the best node for kNoNode. If the handover fails, ClientCalls::OnTransferFailed(call) is called.
  virtual HandoverStart TransferLeadership(NodeId target, CallNumber call) = 0;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_PROTOCOL_H_
