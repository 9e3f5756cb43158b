// Rules 14 and 21: whose data does a node believe? Each verdict is a pure function of plain evidence, and a table in
// docs/internals/protocol.md. The first row that fits decides. verdicts.cc tells the story behind each row.
#ifndef FILA_SERVER_REPLICA_DIVERGENCE_VERDICTS_H_
#define FILA_SERVER_REPLICA_DIVERGENCE_VERDICTS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/cluster/ids.h"

namespace fila::replica {

// Whether a peer remembers that this node's disk had more than it has, and which process it heard that from.
enum class Reminder : uint8_t { kNone, kFromThisProcess, kFromAnotherProcess };

// What one heartbeat of a peer shows, held against what this node knows.
struct HeartbeatEvidence {
  bool peer_missed_voters = false;  // it takes itself for the sole voter, and this node knows newer voters
  bool self_missed_voters = false;  // the same the other way round
  bool logs_parted = false;         // no single history explains both logs (lineage.h)
  Reminder reminder = Reminder::kNone;
  bool in_service = false;  // this node has adopted the log of a leader that serves
  bool peer_has_leader = false;
  bool peer_set_aside = false;
  bool peer_refuses = false;  // it has judged this process to be its rival
};

enum class PeerVerdict : uint8_t {
  kUnheard,         // no heartbeat was judged yet, so this node neither promises nor prepares anything for the peer
  kOutdated,        // its messages are dropped until it has heard of the newer voters
  kRival,           // it has another history: its messages are dropped, and heartbeats tell it so
  kRivalByItsWord,  // it says so: its messages are dropped
  kSameHistory,
};
PeerVerdict JudgePeer(const HeartbeatEvidence& evidence);

// Both kinds of older copy take a new incarnation, so they don't vote until an operator admits them.
enum class DiskVerdict : uint8_t { kSound, kOlderCopy, kOlderCopyOfSoleVoter };
DiskVerdict JudgeOwnDisk(const HeartbeatEvidence& evidence);

// A history other than this node's, in which this node's id is a voter.
struct OtherSide {
  std::string cluster_id;
  std::vector<NodeId> voters;
};
// Whether a majority of the voters of one such history is among these peers.
bool HasMajority(const std::map<NodeId, OtherSide>& opponents);

// What all peers together show.
struct MajorityEvidence {
  bool displaced = false;  // the verdict so far
  bool outvoted = false;   // by HasMajority
  bool supported = false;  // a peer of this node's history has judged this process, and is not set aside
  bool quorum_connected = false;
  bool disputed = false;  // a listed peer is an opponent, or is silent and so may be one
};
// Whether this node is set aside because the majority has another history.
bool IsDisplaced(const MajorityEvidence& evidence);

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_DIVERGENCE_VERDICTS_H_
