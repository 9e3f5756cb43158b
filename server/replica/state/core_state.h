// What a Replica remembers besides its log: the state of its peers, its own role, and the data of that role.
#ifndef FILA_SERVER_REPLICA_STATE_CORE_STATE_H_
#define FILA_SERVER_REPLICA_STATE_CORE_STATE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/algorithms/epoch_promise.h"
#include "server/algorithms/prevote.h"
#include "server/algorithms/two_phase_commit.h"
#include "server/common/consensus/record.h"
#include "server/replica/calls/protocol.h"
#include "server/replica/log/log.h"
#include "server/replica/replica.h"
#include "server/replica/state/stall_watch.h"

namespace fila::replica {

// If a proposal to handle due rows changed nothing, the leader waits this long before the next one.
inline constexpr absl::Duration kDueAgainAfter = absl::Milliseconds(5);

// What any node knows of another. A leader also has its Progress (replication/progress.h).
struct Peer {
  std::optional<peer::v1::Heartbeat> heartbeat;  // the newest; empty for a rival (rule "Another history")
  uint32_t apply_version = 0;                    // 0 until it was heard
  std::string version;                           // of its build; empty until it was heard
  uint32_t feature_level = 0;
  Came came = Came::kDirectly;  // how its last message came, heartbeats not counted
  Epoch last_led;               // the last epoch that its disk led; it has stepped down since
  bool joining_traced = false;
  absl::Time set_aside_at;    // since when its heartbeats say that it is set aside
  LogIndex known_commit = 0;  // the last commit index that its current disk reported
};

// Entries kept next to the log until they are complete (rule "Bringing the others in step"): on a follower, the
// leader's log; on a nominee, what it fetches.
struct Staging {
  Epoch epoch;
  LogIndex base = 0;
  uint64_t base_hash = 0;
  std::vector<Entry> entries;
  uint64_t body_bytes = 0;
  AdoptLog::Base from = AdoptLog::Base::kLog;  // where the first `base` entries come from

  LogIndex last_index() const { return base + entries.size(); }
  uint64_t last_hash() const { return entries.empty() ? base_hash : entries.back().header.Hash(); }
};

// The time that came with a promise: the sender's estimate of cluster time, `known` if it has heard a leader since
// its start.
struct ReportedTime {
  int64_t us = 0;
  absl::Time at;  // when it arrived or was read, by this node's monotonic clock
  bool known = false;
};

// A node that promised this node's epoch, and the newest configuration in its log.
struct Promiser {
  Incarnation incarnation{0};
  Configuration configuration;
  LogIndex voters_index = 0;  // of the newest one that it knew to be committed
  ReportedTime time;
  bool has_voters = false;  // its log has the CONFIG at voters_index
};

// The roles of a node. It has one at a time.

// Follows a leader, or is looking for one. A blank node is a follower too.
struct Follower {
  std::optional<KnownLeader> leader = std::nullopt;
};

// The nominee, while it asks for prevotes (rule "Prevote").
struct Nomination {
  Prevote prevote;
  uint64_t first_attempt = 0;
};

// The nominee, while it collects promises for its own epoch and the log to adopt (from rule "Asking for promises" to
// rule "Adopting it").
struct Candidacy {
  EpochPromise promises;
  std::map<NodeId, Promiser> promisers;
  absl::Time resend_at = absl::InfinitePast();
  absl::Time give_up_at;
  // The node whose log is adopted. Once this is set, the choice is final.
  std::optional<NodeId> best;
  Configuration configuration;  // decides whose promises count
  LogIndex voters_index = 0;    // of the voters by which the log was chosen
  LogIndex last_index = 0;      // where the log to adopt ends
  absl::Time fetch_again_at = absl::InfinitePast();
  size_t fetch_tries = 0;
  std::optional<peer::v1::HandoverReason> handed_over = std::nullopt;  // set if a HANDOVER started this
};

// Leads. Serves once its barrier is committed (rule "Starting to serve").
struct Leadership {
  KnownLeader leader;  // this node
  TwoPhaseCommit commit;
  LogIndex adopted_last_index = 0;
  LogIndex barrier = 0;
  absl::Time since;
  // Rule "Bringing the others in step": when to nominate itself with a higher round. Set when this node hears of a
  // higher promise.
  std::optional<absl::Time> superseded_at = std::nullopt;
  std::optional<peer::v1::HandoverReason> handed_over = std::nullopt;  // set if leadership came by a HANDOVER
  bool put_off_traced = false;
  bool owes_entry = false;                        // to part its log from a rival's (rule "Another history")
  absl::Time proposed_at = absl::InfinitePast();  // of its last entry
  StallWatch stalls = {};
  // By peer: the last heartbeat that its current disk echoed while its promise was this epoch.
  std::map<NodeId, uint64_t> echoed = {};
};

using Role = std::variant<Follower, Nomination, Candidacy, Leadership>;

inline bool Follows(const Role& role) { return std::holds_alternative<Follower>(role); }
inline bool Leads(const Role& role) { return std::holds_alternative<Leadership>(role); }

// The leader that the node follows, or the node itself if it leads. Null if it knows none.
inline const KnownLeader* LeaderOf(const Role& role) {
  if (const Leadership* leadership = std::get_if<Leadership>(&role)) return &leadership->leader;
  const Follower* follower = std::get_if<Follower>(&role);
  return follower != nullptr && follower->leader ? &*follower->leader : nullptr;
}

// A leader that is handing over. It takes no new calls in the meantime.
struct Handover {
  NodeId target = kNoNode;
  peer::v1::HandoverReason reason = peer::v1::HANDOVER_REASON_UNSPECIFIED;
  CallNumber call = 0;  // the transfer call that asked for it; 0: none
  bool sent = false;    // the HANDOVER message was sent
  absl::Time give_up_at = absl::InfiniteFuture();
};

// This process is about to stop.
struct Departure {
  Ticket ticket = 0;  // of the Leave event; 0: answered
  absl::Time until;
  bool led = false;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATE_CORE_STATE_H_
