// Rule 14: what nodes have said about their disks. What a disk has synced only grows, so a disk that has less than it
// once claimed is an older copy. Pure.
#ifndef FILA_SERVER_REPLICA_DIVERGENCE_DISK_CLAIMS_H_
#define FILA_SERVER_REPLICA_DIVERGENCE_DISK_CLAIMS_H_

#include <vector>

#include "server/common/consensus/record.h"

namespace fila::replica {

// A cut can take at most two synced frames from a journal (docs/internals/journal.md), of 4096 records each.
inline constexpr LogIndex kEntriesCutMax = 8192;

// Adds `claim` to `claims`, and returns whether it was news. Keeps two claims for each disk: from its newest process,
// and the highest from any other. So a process that catches up early can't hide how little it started with.
bool NoteClaim(const DiskClaim& claim, std::vector<DiskClaim>* claims);

// Whether `disk` lacks something that was claimed for it earlier, and no torn end of its journal explains that.
bool FallsShortOf(const DiskClaim& disk, const DiskClaim& earlier);

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_DIVERGENCE_DISK_CLAIMS_H_
