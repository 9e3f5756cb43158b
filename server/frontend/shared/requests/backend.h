// The interface of the node to the gRPC services and the JSON gateway. server/node implements it.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_BACKEND_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_BACKEND_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/storage/v1/command.pb.h"
#include "fila/v1/cluster.pb.h"
#include "server/common/tasks/call.h"
#include "server/common/tasks/end_key.h"
#include "server/common/tasks/lease_news.h"
#include "server/frontend/shared/requests/feed.h"
#include "server/frontend/shared/requests/local_reads.h"

namespace fila::api {

// Called once, in a round of the node's loop, unless Cancel drops it first. Must not block. A call can already be in
// progress when Cancel returns, so keep the state that `done` uses until it is called or destroyed.
using Done = std::function<void(CallOutcome&&)>;

// Gets the disk of a node that may become a peer. UNAVAILABLE: it does not answer. ALREADY_EXISTS: another process
// votes with its id. FAILED_PRECONDITION: it does not fit. Called once, on any thread. Must not block.
using NewcomerChecked = std::function<void(absl::StatusOr<Incarnation>)>;

// The leader, as far as this node knows.
struct LeaderHint {
  std::string address;  // advertised host:port; empty if unknown
  NodeId id = kNoNode;
  Epoch epoch;
  bool is_self = false;         // this node is the leader
  std::string cluster_id = {};  // of this node; empty while it belongs to none
};

// Number of logged events that a node keeps.
inline constexpr size_t kRecentEventsMax = 1'000;

// Shared by all watchers.
using EventPtr = std::shared_ptr<const v1::Event>;

enum class EventScope { kAll, kLogged };

// The events that a watcher has not taken yet.
struct TakenEvents {
  std::vector<EventPtr> events;  // in order
  uint64_t missed = 0;  // above 0: the watcher was too slow, this many events were dropped, and the watch has ended
};

// A subscription to the node's events. Destroying it ends the watch. Thread-safe.
class EventWatch {
 public:
  virtual ~EventWatch() = default;
  virtual TakenEvents Take(size_t events_max) = 0;
};

// A new watch, and the events just before it.
struct WatchBegun {
  std::vector<EventPtr> recent;
  std::unique_ptr<EventWatch> watch;  // null: there are too many watchers
};

// The file of a snapshot, as it is being made. One thread. Blocks on the disk.
class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;
  // What the first response says about it.
  virtual v1::CreateSnapshotResponse summary() const = 0;
  // The next bytes; empty at the end.
  virtual absl::StatusOr<std::string> Next() = 0;
};

// Thread-safe. Nothing blocks except reads of the local state.
class Backend {
 public:
  virtual ~Backend() = default;

  // Appends a command to the log: a serialized fila.storage.v1.Command with every default filled in. `remaining` is the
  // time until the caller's deadline. The outcome arrives before that.
  virtual Ticket SubmitCommand(CommandClass command_class, std::string command, absl::Duration remaining,
                               uint64_t lamport, Done done) = 0;
  // The same for a command that nobody would repeat elsewhere. It waits for a leader even while sends_away().
  virtual Ticket SubmitToStay(CommandClass command_class, std::string command, absl::Duration remaining,
                              uint64_t lamport, Done done) {
    return SubmitCommand(command_class, std::move(command), remaining, lamport, std::move(done));
  }
  // Submits a command that returns leases. If it fails, they expire by themselves.
  void Release(std::string command, absl::Duration remaining) {
    SubmitToStay(CommandClass::kFollowUp, std::move(command), remaining, 0, [](CallOutcome&&) {});
  }
  // Leases tasks. Waits up to `wait` for the first one.
  virtual Ticket SubmitDequeue(storage::v1::LeaseCommand lease, absl::Duration wait, absl::Duration remaining,
                               uint64_t lamport, Done done) = 0;
  // Waits until this node has applied everything that was confirmed before the call.
  virtual Ticket SubmitRead(absl::Duration remaining, uint64_t lamport, Done done) = 0;
  // Transfers leadership to `target`. kNoNode means the highest other node that is ready.
  virtual Ticket SubmitTransfer(NodeId target, absl::Duration remaining, uint64_t lamport, Done done) = 0;
  // Asks node `id` at `address` who it is.
  virtual void CheckNewcomer(NodeId /*id*/, const std::string& /*address*/, const NewcomerChecked& done) {
    done(absl::UnavailableError("there are no peers"));
  }
  // Call this when the caller is gone. Drops `done` without calling it, and releases the tasks that the call still
  // leases.
  virtual void Cancel(Ticket ticket) = 0;
  // What the entries that this node applies have done.
  Feed<LeaseNews>& lease_news() { return lease_news_; }
  Feed<EndKey>& ends() { return ends_; }

  // Returns a Lamport time above `observed` from this node's clock, for responses that need no other call to the node.
  virtual uint64_t Lamport(uint64_t observed) = 0;
  virtual LeaderHint leader() const = 0;
  // True if this node can serve clients: it leads or knows the leader, and no restore is unfinished or was refused.
  virtual bool ready() const = 0;
  // kNoLeader or kSetAside while callers should go to another node (rule 19). Cheap.
  virtual std::optional<CallEnd> sends_away() const { return std::nullopt; }
  // Why the local state says nothing about the cluster's tasks; empty if it does. Can read the disk.
  virtual std::optional<NoData> WhyNoData() const { return std::nullopt; }
  virtual v1::GetClusterStatusResponse ClusterStatus() const = 0;
  // For a member change without `seen_configuration_index`: the index to use, if there is one.
  virtual std::optional<LogIndex> SeenConfiguration() const { return std::nullopt; }

  // Returns the newest logged events, at most `events_max`.
  virtual std::vector<EventPtr> RecentEvents(size_t events_max) = 0;
  // Returns the newest logged events, and a watch for new ones. The node calls `wake` when there are events before the
  // first Take, or after a Take that returned none. It never calls `wake` after the watch has ended. `wake` runs on the
  // node's threads, so it must not block or call Take.
  virtual WatchBegun WatchEvents(EventScope scope, size_t recent_max, std::function<void()> wake) = 0;

  // The rest reads the local state, and blocks on the disk.
  virtual LocalReads& reads() = 0;
  // The first argument counts the workers of a queue, if that is known. The second says if its groups may be named.
  virtual v1::GetHealthResponse Health(const std::function<std::optional<uint32_t>(std::string_view)>& /*workers_of*/,
                                       const std::function<bool(std::string_view)>& /*shows_groups*/) {
    return {};
  }
  // FAILED_PRECONDITION: the cluster is itself being restored. NOT_FOUND: for a local one, this node has no log.
  virtual absl::StatusOr<std::unique_ptr<SnapshotSource>> ReadSnapshot(const v1::CreateSnapshotRequest& request) = 0;
  // Compares the nodes' task states, and repairs them if asked to. Blocks for up to `limit`. RESOURCE_EXHAUSTED:
  // another call does that. FAILED_PRECONDITION: the cluster is being restored. Another error: no leader.
  virtual absl::StatusOr<v1::VerifyReplicasResponse> VerifyReplicas(bool repair, absl::Duration limit) = 0;
  // Lets cluster time catch up, or says what that would end. Blocks for up to `limit`. ABORTED: no majority of the
  // clocks agrees. OUT_OF_RANGE: the step is too large. DEADLINE_EXCEEDED: it may have been done. Others are as above.
  virtual absl::StatusOr<v1::CatchUpClockResponse> CatchUpClock(const v1::CatchUpClockRequest& /*request*/,
                                                                absl::Duration /*limit*/) {
    return v1::CatchUpClockResponse();
  }

 private:
  Feed<LeaseNews> lease_news_;
  Feed<EndKey> ends_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_BACKEND_H_
