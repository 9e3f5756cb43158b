// Kills a node at a chosen moment of a change of the members. A change takes milliseconds, so hanging disks hold it at
// that moment.
#ifndef FILA_TESTS_CHAOS_MEMBERS_KILLS_H_
#define FILA_TESTS_CHAOS_MEMBERS_KILLS_H_

#include "tests/chaos/members/changing_cluster.h"

namespace fila::chaos {

enum class Moment {
  kBefore,     // the operator is about to ask
  kHandover,   // the node to remove leads, and has begun to hand over
  kProposed,   // no disk but the leader's has the CONFIG
  kStored,     // all other disks have it, and the leader has not synced its decision
  kConfirmed,  // the operator has just got the answer
};

// Makes the change, and kills `victim` on the way. If a majority of both the old and the new voters lives, clients must
// be served and the change must end without the victim, unless it is the newcomer. Then it starts again.
//
// Except at kHandover, the highest id that votes both before and after the change leads when it begins.
void ChangeWithKill(ChangingCluster* cluster, Change change, int victim, Moment moment);

// The same without a change.
void KillAndRestart(ChangingCluster* cluster, int victim);

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_MEMBERS_KILLS_H_
