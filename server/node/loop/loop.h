// The loop takes events from the inbox, steps the replica, and carries out the effects in their order. Only its rounds
// touch the protocol's state, one at a time. A round never waits for a disk, a peer, or a lock held during I/O.
#ifndef FILA_SERVER_NODE_LOOP_LOOP_H_
#define FILA_SERVER_NODE_LOOP_LOOP_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/journal/journal.h"
#include "server/metrics/instruments.h"
#include "server/node/base/published.h"
#include "server/node/events/event_recorder.h"
#include "server/node/loop/down_times.h"
#include "server/node/loop/inbox.h"
#include "server/node/loop/round_meter.h"
#include "server/node/storage/applier.h"
#include "server/replica/replica.h"
#include "server/transport/mesh.h"

namespace fila::node {

// Where the loop's effects go. Everything outlives the loop.
struct LoopOutputs {
  journal::Journal* journal = nullptr;
  transport::Mesh* mesh = nullptr;
  Applier* applier = nullptr;
  std::function<void(replica::ReadLog)> read;          // must not block; LogRead comes back through the inbox
  std::function<void(replica::CopyState)> copy;        // must not block; StateCopied comes back through the inbox
  std::function<void(replica::InstallState)> install;  // must not block; StateInstalled comes back through the inbox
  std::function<void(const replica::View&)> tick;      // about every kTickInterval; must not block
  std::function<void()> leadership_changed;            // the leader or caught_up() changed; must not block
  std::function<void()> idle;                          // called once, when Stop was handled and no calls wait
};

class Loop {
 public:
  // All pointers outlive the loop.
  Loop(replica::Options options, replica::Recovered recovered, Inbox* inbox, Published* published, EventHub* events,
       metrics::Instruments* instruments);
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  // Runs until the inbox is closed. Then ends the calls that still wait with an unknown outcome.
  void Run(LoopOutputs outputs);

  // If the loop is idle, runs a round for `event` on the calling thread, which is faster than waking the loop's.
  // Otherwise returns false and leaves `event` untouched. The caller must hold no lock that a round or a call's `done`
  // can take.
  bool TryHere(replica::Event* event);

  // Read the replica between two rounds. Any thread; they wait for the steps of at most one round.
  v1::GetClusterStatusResponse ClusterStatus() const;
  replica::View ReplicaView() const;
  // The index of the newest voters that the caller of a call that arrives now can be taken to know. Nothing without a
  // leader, because this node may have missed changes then.
  std::optional<LogIndex> SeenConfiguration() const;
  // Both clocks now or, while no leader's clock is known, as this node last remembered them.
  ClockPair Clocks() const;

  // Any thread; never blocks.
  bool caught_up() const { return caught_up_.load(); }
  // When the last leader that this node has lost ceased to work, by the wall clock. It is set before the loss is
  // published. Any thread; never blocks.
  absl::Time leader_failed_at() const { return absl::FromUnixNanos(leader_failed_at_ns_.load()); }
  // Calls waiting for their answer. Any thread.
  size_t calls_open() const { return calls_open_.load(std::memory_order_relaxed); }
  // When the last round began (monotonic). Never long ago while the loop runs, because it ticks. Any thread.
  absl::Time turned_at() const { return absl::FromUnixNanos(turned_at_ns_.load(std::memory_order_relaxed)); }

 private:
  void RunRound(std::vector<Arrival>* arrivals);
  // Steps everything that arrived, then Drained.
  void StepAll(std::vector<Arrival>* arrivals);
  // Keeps, drops or answers the caller's `done`. Returns false if there is nothing to step.
  bool TakeCall(Arrival* arrival);
  void Step(const replica::Now& now, replica::Event event);
  // Carries out the round's effects: all appends, then all sends, and so on. Mixing the steps of a round is safe,
  // because a step's sends only assert what is already synced.
  void Perform();
  // After this, a cancellation is too late: the answer is on its way.
  void Answer(Ticket ticket, CallOutcome outcome);
  CallOutcome Ended(CallEnd end);
  void AnswerAllUnknown();
  absl::Time NextWake() const;

  Inbox* const inbox_;
  Published* const published_;
  LoopOutputs outputs_;

  mutable std::mutex replica_mutex_;  // held during each round's steps, and to read the replica
  replica::Replica replica_;
  mutable DownTimes down_times_;      // under replica_mutex_
  LogIndex voters_before_stall_ = 0;  // guarded by replica_mutex_, as the next
  absl::Time stall_ended_at_ = absl::InfinitePast();

  // Effects of the steps since the last Perform. The trace is in `recorder_`, the replies are in `answers_`.
  replica::Effects round_;
  EventRecorder recorder_;
  RoundMeter meter_;
  std::vector<std::pair<api::Done, CallOutcome>> answers_;

  std::unordered_map<Ticket, api::Done> calls_;
  std::atomic<size_t> calls_open_{0};  // as of the last round
  std::atomic<int64_t> turned_at_ns_;
  std::atomic<bool> caught_up_{false};
  NodeId leader_ = kNoNode;  // as of the last round
  std::atomic<int64_t> leader_failed_at_ns_{0};
  absl::Time next_tick_ = absl::InfinitePast();
  bool leadership_changed_ = false;
  bool stopping_ = false;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_LOOP_LOOP_H_
