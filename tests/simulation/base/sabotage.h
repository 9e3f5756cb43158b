// Bugs that need no switch in the code under test: a simulated node breaks a rule that a real one keeps, or falsifies
// messages. The simulator must catch each of them.
#ifndef FILA_TESTS_SIMULATION_BASE_SABOTAGE_H_
#define FILA_TESTS_SIMULATION_BASE_SABOTAGE_H_

#include <cstdint>

namespace fila::sim {

enum class Sabotage : uint8_t {
  kNone,
  // Disk, store and inbox.
  kPromiseNotSynced,             // metadata is reported as synced before it is
  kPrepareNotSynced,             // entries are reported as synced before they are
  kSurvivorsAssertedBeforeSync,  // a restarted node claims what the killed process wrote, without syncing it
  kFailedSyncIgnored,            // a failed sync is reported as done
  kSyncedFrameTakenForTorn,      // after a power loss, recovery cuts off the newest synced records
  kStaleReads,                   // readers still see the log that the newest adoption replaced
  kSnapshotWithoutItsIndex,      // the rows of a copied state are newer than its index
  kStateInstalledTooEarly,       // a copied state replaces the old one before the log refers to it
  kEveryEventMayBeDropped,       // a full inbox also drops the node's own events
  // Messages.
  kReplyBeforeCommit,      // a leader gets PREPARE_OK for everything it sends, at once
  kBullyWithoutPromise,    // a nominee gets a PROMISE from every node it asks
  kLongestLogAdopted,      // all promises seem to have the same accepted epoch, so the longest log wins
  kLeaderKeepsItsOwnLog,   // promises seem to have no accepted epoch, so the nominee's own log wins
  kEveryDiskIsAdmitted,    // a new disk believes at once that its CONFIG is committed
  kReplacementOverlooked,  // a nominee does not see that its disk was replaced
  kRelayedIsTheRelays,     // a relayed message is taken for one from the relay itself
  kBlankPrepareCounts,     // a wiped node claims the incarnation of its first disk
  kNothingIsRelayed,       // relays drop what they should pass on
  kRelayKeepsTheTtl,       // relays don't decrement the TTL
  kApplyVersionNotAgreed,  // every node claims to support the newest apply version
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_BASE_SABOTAGE_H_
