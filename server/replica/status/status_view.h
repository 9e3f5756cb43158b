// What status.h and advice.h can see of a Replica. Read-only, and valid until its next step.
#ifndef FILA_SERVER_REPLICA_STATUS_STATUS_VIEW_H_
#define FILA_SERVER_REPLICA_STATUS_STATUS_VIEW_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/common/consensus/record.h"
#include "server/replica/divergence/guard.h"
#include "server/replica/links/links.h"
#include "server/replica/log/voters.h"
#include "server/replica/options.h"
#include "server/replica/replica.h"
#include "server/replica/state/address_book.h"
#include "server/replica/state/core_state.h"
#include "server/replica/state/time_sync.h"

namespace fila::replica {

struct StatusView {
  absl::Time now;  // monotonic

  // This node.
  View own;
  const Options& options;
  const Metadata& metadata;
  const std::vector<std::string>& reload_problems;
  std::optional<ClockOffset> clock;
  bool state_damaged = false;
  size_t damaged_entries = 0;
  bool disk_low = false;
  uint64_t store_lacks_bytes = 0;  // these two as in Heartbeat
  uint64_t copy_lacks_bytes = 0;

  // The cluster.
  bool formed = false;
  const std::string& formation_problem;
  const Voters& voters;
  const KnownLeader* leader = nullptr;  // unlike own.leader, also one that does not serve yet
  bool too_few_voters = false;          // rule 23
  NodeId recovery_source = kNoNode;

  // The other nodes.
  const Addresses& setting;  // `peers`
  const Addresses& listed;   // the same with what operators have introduced
  const Links& links;
  const std::map<NodeId, Peer>& peers;
  const DivergenceGuard& guard;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATUS_STATUS_VIEW_H_
