// One running node: the loop with its inbox, the apply thread, the reader and the housekeeper. It connects the servers
// (api::Backend), the peers (transport::PeerEvents), the journal and the store.
//
// Threads: the interfaces are thread-safe. Only the thread that made the node starts and stops it. Only the loop's
// rounds touch the protocol's state, and only the apply thread writes to the store.
//
// Call order: constructor, Start, (calls and events), FinishCalls, Stop. Between FinishCalls and Stop, the owner stops
// everything that calls the node: first the servers, then the mesh.
#ifndef FILA_SERVER_NODE_NODE_H_
#define FILA_SERVER_NODE_NODE_H_

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/journal/journal.h"
#include "server/metrics/instruments.h"
#include "server/metrics/reading.h"
#include "server/metrics/task_rates.h"
#include "server/node/base/job_thread.h"
#include "server/node/base/published.h"
#include "server/node/clocks/clock_keeper.h"
#include "server/node/clocks/ticker.h"
#include "server/node/events/event_hub.h"
#include "server/node/loop/inbox.h"
#include "server/node/loop/loop.h"
#include "server/node/reads/queue_survey.h"
#include "server/node/reads/store_reads.h"
#include "server/node/standby_watch.h"
#include "server/node/storage/applier.h"
#include "server/node/storage/housekeeper.h"
#include "server/node/storage/restorer.h"
#include "server/node/storage/state_transfer.h"
#include "server/node/storage/verifier.h"
#include "server/replica/replica.h"
#include "server/store/snapshot_file.h"
#include "server/store/store.h"
#include "server/transport/mesh.h"
#include "server/transport/peer_events.h"

namespace fila::node {

// If the loop has not turned for this long, it hangs, or the machine does.
inline constexpr absl::Duration kStallLimit = absl::Seconds(10);

class Node final : public api::Backend, public transport::PeerEvents {
 public:
  // `journal`, `store` and `states` outlive the node; `journal` isn't started yet. Without `states`, the node can't
  // copy another node's task state. `standby` changes only what the node reports.
  Node(HousekeeperOptions housekeeping, replica::Options options, replica::Recovered recovered,
       journal::Journal* journal, store::Store* store, StateTransfer* states = nullptr, NodeId standby = kNoNode);
  // Calls Stop.
  ~Node() override;

  // Starts the loop and the journal. `mesh` must live until Stop returns. `on_change` is called in a round of the loop
  // when leader() or sends_away() has changed, and every second, because ready() may have changed; it must not block.
  void Start(transport::Mesh* mesh, std::function<void()> on_change);
  // Brings a snapshot into the cluster. Until that is done, or the cluster turns out to have other data, this node
  // takes no commands from clients. Call this before Start.
  void Restore(std::unique_ptr<store::SnapshotFile> snapshot);
  // Instead of Restore, if the snapshot's file is missing. The node takes no commands until it has tasks from other
  // nodes, so a mistyped path never makes an empty cluster.
  void AwaitRestore(const std::string& file);
  // If this node leads, hands leadership over and waits until another node leads. Calls continue meanwhile. Returns at
  // once if this node does not lead. DEADLINE_EXCEEDED: no other node was ready to lead in time.
  absl::Status HandOver(absl::Duration limit);
  // The node's current state for metrics. The servers add streams, rejections and the version. Any thread; waits for at
  // most one round of the loop, and for reads of the local state. Without `workers_of`, the queues have neither
  // workers nor their real demand, which makes this cheaper.
  metrics::Reading Read(const metrics::WorkersOf& workers_of = nullptr);
  // The part of the metrics that takes a search (stall_survey.h).
  metrics::Stalls ReadStalls();
  const metrics::Instruments& instruments() const { return instruments_; }
  // Why a restore keeps the node from being ready, for people; empty if none does. Any thread; never blocks.
  std::string restore_problem() const;
  // Whether the loop turns. It does so about once a second even when nothing happens. Any thread; never blocks.
  bool alive() const;
  // Any thread; never blocks.
  OldestMember oldest_member() const { return published_.oldest_member(); }
  uint32_t agreed_version() const { return published_.agreed_version(); }
  absl::Duration own_clock_behind() const { return clocks_.OwnClockBehind(); }
  // Whether no other node votes, so that none can take over or is sure to have a copy of lost data. Any thread.
  bool alone() const { return published_.sole_voter() || (!has_peers_ && published_.voters().size() <= 1); }
  // Whether the peer neither votes nor is connected. Any thread.
  bool IsAbsent(NodeId peer) const { return published_.IsAbsent(peer); }
  // Adds an event of this process, `event key=value …`, to the protocol's events.
  void Announce(std::string text);
  // Shows these in the status of every node, instead of the last ones. Any thread.
  void Report(replica::ReloadProblems problems) { inbox_.PushOwn(std::move(problems)); }
  // As in Loop.
  absl::Time leader_failed_at() const { return loop_.leader_failed_at(); }
  // Takes no more calls, and waits for the answers to the current ones. DEADLINE_EXCEEDED: some still wait.
  absl::Status FinishCalls(absl::Duration limit);
  // Ends the remaining calls, syncs the journal, flushes the store, and ends all threads. Can be repeated.
  absl::Status Stop();

  // api::Backend
  Ticket SubmitCommand(CommandClass command_class, std::string command, absl::Duration remaining, uint64_t lamport,
                       api::Done done) override;
  Ticket SubmitToStay(CommandClass command_class, std::string command, absl::Duration remaining, uint64_t lamport,
                      api::Done done) override;
  Ticket SubmitDequeue(storage::v1::LeaseCommand lease, absl::Duration wait, absl::Duration remaining, uint64_t lamport,
                       api::Done done) override;
  Ticket SubmitRead(absl::Duration remaining, uint64_t lamport, api::Done done) override;
  Ticket SubmitTransfer(NodeId target, absl::Duration remaining, uint64_t lamport, api::Done done) override;
  void CheckNewcomer(NodeId id, const std::string& address, const api::NewcomerChecked& done) override;
  void Cancel(Ticket ticket) override;
  uint64_t Lamport(uint64_t observed) override;
  api::LeaderHint leader() const override;
  bool ready() const override;
  std::optional<CallEnd> sends_away() const override { return published_.sends_away(); }
  std::optional<NoData> WhyNoData() const override;
  v1::GetClusterStatusResponse ClusterStatus() const override;
  std::optional<LogIndex> SeenConfiguration() const override { return loop_.SeenConfiguration(); }
  std::vector<api::EventPtr> RecentEvents(size_t events_max) override { return events_.Recent(events_max); }
  api::WatchBegun WatchEvents(api::EventScope scope, size_t recent_max, std::function<void()> wake) override {
    return events_.Watch(scope, recent_max, std::move(wake));
  }
  api::LocalReads& reads() override { return *reads_; }
  v1::GetHealthResponse Health(const metrics::WorkersOf& workers_of, const health::ShowsGroups& shows_groups) override;
  absl::StatusOr<std::unique_ptr<api::SnapshotSource>> ReadSnapshot(const v1::CreateSnapshotRequest& request) override;
  absl::StatusOr<v1::VerifyReplicasResponse> VerifyReplicas(bool repair, absl::Duration limit) override {
    return verifier_.Verify(repair, limit);
  }
  absl::StatusOr<v1::CatchUpClockResponse> CatchUpClock(const v1::CatchUpClockRequest& request,
                                                        absl::Duration limit) override {
    return clocks_.CatchUp(request, limit);
  }

  // transport::PeerEvents
  void OnPeerMessage(peer::v1::Envelope envelope) override;
  void OnPeerTraffic(const PeerTraffic& traffic) override;
  void OnPeerConnected(NodeId peer, const std::string& advertised_address) override;
  void OnPeerDisconnected(NodeId peer) override;
  void OnPeerRefusedConnection(NodeId peer) override;
  void OnPeerRejected(NodeId peer, const std::string& reason) override;
  void OnPeerTooOld(NodeId peer, const std::string& advice) override { published_.SetRefusal(peer, advice); }
  void OnPeerAnswered(const PeerAnswer& answer) override;
  void OnTwin(NodeId id, const std::string& advice) override;
  bool IsVoter(NodeId id, Incarnation disk) const override { return published_.IsVoter({id, disk}); }
  std::string ClusterId() const override;
  std::vector<NodeId> Voters() const override { return published_.voters(); }

 private:
  Ticket SubmitOwn(CommandClass command_class, std::string command, absl::Duration remaining, api::Done done);
  Ticket SubmitForClient(replica::SubmitCommand call, absl::Duration remaining, api::Done done);
  // Fills in the ticket and the deadline.
  Ticket SubmitInLane(Lane lane, replica::SubmitCommand call, absl::Duration remaining, api::Done done);
  void Submit(Lane lane, uint64_t bytes, replica::Event event, api::Done done);
  bool HasQueues() const;
  // Whether the call must wait until a snapshot is restored. If so, refuses it.
  bool RefusedForRestore(api::Done* done);
  void OnApplied(replica::Applied applied, uint64_t bytes);
  void ReadJournal(const replica::ReadLog& read);
  void CopyState(const replica::CopyState& copy);
  void InstallState();
  // Passes damage of the current store on to the log and the replica.
  void WatchStore();
  // Call these on the apply thread when the task state has changed.
  void NoteRestoreState();
  void NoteUpgrade();
  void StartJournal();
  void Count(const queue::TaskCounts& counts);

  const std::string data_dir_;
  const bool has_peers_;
  const LogIndex recovered_commit_;
  const LogIndex recovered_last_;  // entries up to here may have been counted by an earlier process
  journal::Journal* const journal_;
  store::Store* const store_;
  StateTransfer* const states_;
  std::atomic<transport::Mesh*> mesh_{nullptr};  // from Start on

  metrics::Instruments instruments_;
  metrics::TaskRates rates_{&instruments_};
  StandbyWatch standby_;
  EventHub events_;
  Inbox inbox_;
  Published published_;
  const std::unique_ptr<StoreReads> reads_;
  QueueSurvey survey_;
  ClockKeeper clocks_;
  Loop loop_;
  std::atomic<Ticket> last_ticket_{0};
  std::atomic<bool> drop_logged_{false};
  bool recovery_announced_ = false;  // the apply thread's, as the next
  bool replaying_ = recovered_last_ > store_->applied().index;

  std::mutex idle_mutex_;
  std::condition_variable idle_changed_;
  bool idle_ = false;

  Housekeeper housekeeper_;
  Ticker ticker_;
  Verifier verifier_;
  std::unique_ptr<Restorer> restorer_;  // null: there is no snapshot to restore
  std::atomic<bool> restoring_{false};
  std::atomic<bool> restore_refused_{false};
  std::atomic<bool> half_restored_{false};  // the cluster has only a part of a snapshot
  std::atomic<bool> restored_{false};       // it has a part or all of one
  std::atomic<bool> store_unusable_{false};
  std::atomic<uint64_t> store_repairs_{0};
  JobThread reader_{"fila:read"};
  Applier applier_;
  std::thread loop_thread_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_NODE_H_
