#include "server/replica/divergence/verdicts.h"

#include <algorithm>
#include <utility>

#include "server/algorithms/quorum.h"

namespace fila::replica {
namespace {

// What a disk has synced only grows, so a disk that has less than a peer remembers is an older copy. But the peer may
// remember a copy of this disk that ran elsewhere, as in staging. Then the peer is the one that is out of place.
bool DoubtsReminder(const HeartbeatEvidence& evidence) {
  // A machine that is rolled back with its memory keeps its process. No other disk has had that process.
  if (evidence.self_missed_voters || evidence.reminder != Reminder::kFromAnotherProcess) return false;
  // Production serves, and one of its machines boots with a disk from staging. That machine finds no leader for its
  // log. An honest witness follows the same leader as this node.
  if (evidence.in_service) return !evidence.peer_has_leader;
  // This node has just started, perhaps from a snapshot. Nothing speaks for its disk, so it believes any peer that the
  // others have not turned down.
  return evidence.peer_set_aside;
}

}  // namespace

PeerVerdict JudgePeer(const HeartbeatEvidence& evidence) {
  // A cluster grew from one node, which then boots from an image of its time alone. It elects itself again and again,
  // so its epochs can pass the cluster's. It will give up as soon as it reads this node's heartbeat.
  if (evidence.peer_missed_voters) return PeerVerdict::kOutdated;
  // Copies of the disks elected a leader of their own, and each side has committed something since.
  if (evidence.logs_parted) return PeerVerdict::kRival;
  // The same, but production was idle, so only the copy's memory of this disk shows it.
  if (DoubtsReminder(evidence)) return PeerVerdict::kRival;
  // Only one of the two may see the difference. The other must not go on counting its vote.
  if (evidence.peer_refuses) return PeerVerdict::kRivalByItsWord;
  return PeerVerdict::kSameHistory;
}

DiskVerdict JudgeOwnDisk(const HeartbeatEvidence& evidence) {
  const PeerVerdict peer = JudgePeer(evidence);
  if (peer == PeerVerdict::kOutdated) return DiskVerdict::kSound;
  // Only a sole voter can commit the next voters, and it writes them down before it tells anybody. So if it hears of
  // them from another node, it has forgotten them. That holds even if the logs have parted: it may have led alone.
  if (evidence.self_missed_voters) return DiskVerdict::kOlderCopyOfSoleVoter;
  // One machine was rolled back to a snapshot. It could vote against what it has promised since.
  if (peer == PeerVerdict::kSameHistory && evidence.reminder != Reminder::kNone) return DiskVerdict::kOlderCopy;
  return DiskVerdict::kSound;
}

bool HasMajority(const std::map<NodeId, OtherSide>& opponents) {
  return std::ranges::any_of(opponents, [&opponents](const auto& opponent) {
    const OtherSide& side = opponent.second;
    const auto is_on_side = [&](NodeId voter) {
      return opponents.contains(voter) && opponents.at(voter).cluster_id == side.cluster_id;
    };
    return std::cmp_greater_equal(std::ranges::count_if(side.voters, is_on_side), Majority(side.voters.size()));
  });
}

bool IsDisplaced(const MajorityEvidence& evidence) {
  // Two of five machines boot with the disks of a cluster of three. They are its majority, but this one still works.
  if (evidence.supported && evidence.quorum_connected) return false;
  // A voter was reinstalled, and founded a cluster of its own. Or it got a disk from staging.
  if (evidence.outvoted) return true;
  // The other side restarts. Its silence proves nothing, or this node would serve again for a while each time.
  return evidence.displaced && evidence.disputed && !evidence.supported;
}

}  // namespace fila::replica
