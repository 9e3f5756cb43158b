// What other threads see of the node between the loop's rounds.
#ifndef FILA_SERVER_NODE_BASE_PUBLISHED_H_
#define FILA_SERVER_NODE_BASE_PUBLISHED_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/frontend/shared/requests/backend.h"
#include "server/node/base/wall_time.h"
#include "server/replica/replica.h"

namespace fila::node {

// Thread-safe.
class Published {
 public:
  // Only in a loop's round. Returns whether the leader, its address, whether this node serves, or sends_away()
  // has changed.
  bool Update(const replica::View& view);

  api::LeaderHint leader() const;
  std::optional<CallEnd> sends_away() const { return sends_away_.load(); }
  std::string cluster_id() const;
  // Sorted. Empty while this node is blank.
  std::vector<NodeId> voters() const;
  bool IsVoter(Member member) const;
  bool sole_voter() const { return sole_voter_.load(); }
  // This node's estimate of the current cluster time, in microseconds since 1970. Far in the past while no leader's
  // clock is known.
  int64_t ClusterTimeUs(absl::Time monotonic) const;
  WallTime& wall_time() { return wall_time_; }
  // Returns a stamp above every one seen here or by the replica so far.
  uint64_t NextLamport(uint64_t observed);
  // The highest stamp seen here. The replica's next one must be above it.
  uint64_t lamport() const { return lamport_.load(); }
  OldestMember oldest_member() const { return oldest_member_.load(); }
  // The newest apply version that all members are known to have: the one that the task state keeps, or the lowest that
  // they report, whichever is higher.
  uint32_t agreed_version() const;
  // One thread at a time. A lower version than before changes nothing.
  void NoteKeptVersion(uint32_t version);

  void NoteConnected(NodeId peer);
  void NoteDisconnected(NodeId peer);
  // Whether the peer neither votes nor is connected.
  bool IsAbsent(NodeId peer) const;

  // Says why the transport refuses a peer, for the cluster status, until it connects.
  void SetRefusal(NodeId peer, const std::string& advice);
  void AddRefusals(v1::GetClusterStatusResponse* status) const;
  // The status warns of two nodes with one id for some seconds after each note. Times are monotonic.
  void NoteTwin(NodeId id, const std::string& advice, absl::Time now);
  void AddTwins(absl::Time now, v1::GetClusterStatusResponse* status) const;

 private:
  void RaiseLamport(uint64_t at_least);

  WallTime wall_time_;
  mutable std::mutex mutex_;
  api::LeaderHint leader_;
  ClusterClock clock_;
  Configuration voters_;
  std::set<NodeId> connected_;
  std::map<NodeId, std::string> refusals_;
  std::map<NodeId, std::pair<std::string, absl::Time>> twins_;  // each warning, and when it ends
  std::atomic<uint64_t> lamport_{0};
  std::atomic<OldestMember> oldest_member_{OldestMember{}};
  std::atomic<uint32_t> reported_version_{0};
  std::atomic<uint32_t> kept_version_{0};
  std::atomic<bool> sole_voter_{false};
  std::atomic<std::optional<CallEnd>> sends_away_{std::nullopt};
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_BASE_PUBLISHED_H_
