// Decides what becomes of a backup whose file is about to be overwritten. Pure. Within one cluster, the log index never
// falls. That is all there is to go by for a backup from before version 0.4.0, which does not name its cluster.
#ifndef FILA_CLIENT_CLI_CLUSTER_OLDER_BACKUP_H_
#define FILA_CLIENT_CLI_CLUSTER_OLDER_BACKUP_H_

#include <cstdint>

#include "absl/time/time.h"
#include "common/proto/proto_time.h"
#include "fila/storage/v1/task.pb.h"
#include "fila/v1/cluster.pb.h"

namespace fila::cli {

enum class OlderBackup {
  kReplace,
  kKeepBeside,  // the new one may be from another cluster, or from the same after a restore
  kIsBetter,    // the new one is a local one, with less of the log
};

// With fewer log entries, a cluster without tasks may have just formed from wiped nodes.
inline constexpr uint64_t kYoungClusterIndexMax = 1000;

// `next` is the first response of the new snapshot.
inline OlderBackup JudgeOlderBackup(const storage::v1::SnapshotHeader& old, const v1::CreateSnapshotResponse& next) {
  const bool named = !old.cluster_id().empty() && !next.cluster_id().empty();
  if (named && old.cluster_id() != next.cluster_id()) return OlderBackup::kKeepBeside;
  if (next.index() < old.index()) {
    const bool stale =
        next.has_last_time() && (named || absl::ToUnixMicros(FromProto(next.last_time())) < old.cluster_time_us());
    return stale ? OlderBackup::kIsBetter : OlderBackup::kKeepBeside;
  }
  const bool emptied = !named && next.tasks() == 0 && old.tasks() > 0 && next.index() <= kYoungClusterIndexMax;
  return emptied ? OlderBackup::kKeepBeside : OlderBackup::kReplace;
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_OLDER_BACKUP_H_
