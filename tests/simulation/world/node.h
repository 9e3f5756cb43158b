// A simulated node: a machine with a disk, and processes that run the production Replica one after the other.
#ifndef FILA_TESTS_SIMULATION_WORLD_NODE_H_
#define FILA_TESTS_SIMULATION_WORLD_NODE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/replica.h"
#include "tests/simulation/base/sabotage.h"
#include "tests/simulation/base/violation.h"
#include "tests/simulation/checks/protocol_checks.h"
#include "tests/simulation/checks/wrong_node_checks.h"
#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/store_model.h"

namespace fila::sim {

class World;

// The ticket of the operator's calls. Clients' tickets are much smaller.
inline constexpr Ticket kOperatorTicket = uint64_t{1} << 40;
// The same for the ticks of schedules.
inline constexpr Ticket kTickTicket = kOperatorTicket + 1;
// Changes of the voters have tickets from here on.
inline constexpr Ticket kFirstChangeTicket = kOperatorTicket + 2;

// host:port.
std::string AddressOf(NodeId node);

// A copy of another node's task state, next to the node's own.
struct Copied {
  NodeId source = kNoNode;
  queue::MapTable rows;
  queue::AppliedState state;
  Configuration configuration;
  LogModel::Prefix prefix;
};

// A snapshot of a node's volume.
struct Image {
  Disk disk;
  queue::MapTable rows;
  std::optional<Copied> copied;

  // The node was the only voter, so with this image it can commit alone (rule 21).
  bool OfSoleVoter() const;
};

// Carries out a Replica's effects on models of the journal thread, the apply thread and the network, and checks the
// invariants in every step. Not thread-safe.
class Node {
 public:
  enum class State : uint8_t { kDown, kStarting, kRunning };

  Node(World* world, NodeId id, NodeId machine);

  NodeId id() const { return who_.node; }
  // Its number in the world and in traces. That is its id, unless it is a twin: a second machine with some node's id.
  NodeId machine() const { return machine_; }
  State state() const { return state_; }
  bool running() const { return state_ == State::kRunning; }
  bool paused() const { return paused_; }
  // When the process started or last resumed after a pause, by its monotonic clock.
  absl::Time resumed_at() const { return resumed_at_; }
  uint64_t life() const { return who_.life; }
  const ProcessId& who() const { return who_; }
  const Disk& disk() const { return *disk_; }
  Disk* mutable_disk() { return disk_.get(); }
  // It is a voter whose disk was wiped, and is not yet admitted again or still lacks a chosen entry.
  bool wiped();
  // Its disk has another history than the cluster's (rule 21). Clients don't call it, and of what it does alone only
  // invariant 25 is checked. But its messages reach the others, and all checks apply to what they do then.
  bool stray() const;
  // Only while running.
  replica::View view() const { return replica_->view(); }
  v1::GetClusterStatusResponse status() const { return replica_->ClusterStatus({Monotonic(), Wall()}); }
  const queue::MapTable& table() const { return store_->table(); }
  const queue::AppliedState& applied() const { return store_->machine().applied(); }

  // Sets `--peers` for the next start: sorted, with this node's own id. The default is all nodes of the world.
  void SetPeers(std::vector<NodeId> peers) { next_peers_ = std::move(peers); }
  void SetPeersToAll();
  // Unless it is empty, the next starts use this list, whatever SetPeers says.
  void SetWrongPeers(std::vector<NodeId> peers) { wrong_peers_ = std::move(peers); }
  // The `--peers` of the newest process.
  const std::vector<NodeId>& peers() const { return peers_; }
  // Whether that process has `node` in them, or was introduced to it. Two nodes only connect if they list each other.
  bool Lists(NodeId node) const;

  // The machine is switched off, and Start does nothing until it comes back.
  void GoAway();
  void ComeBack() { gone_ = false; }
  bool gone() const { return gone_; }
  // Installs the newest version. Only while the node is down.
  void Upgrade();
  bool upgraded() const;

  // Starts a process if there is none. It syncs the disk, then creates its Replica.
  void Start();
  void Crash(CrashKind kind);
  // Gives the node a new, empty disk. Only while it is down.
  void Wipe();
  // Puts the disk back that Wipe took out, and takes out the current one. Only while it is down.
  void SwapDisks();
  bool has_old_disk() const { return old_.disk != nullptr; }
  // That disk is of the cluster's history, and no image of it is in use.
  bool can_swap() const { return has_old_disk() && old_.may_return; }
  // Null while the disk is damaged or a stray's, or if it is about to leave a sole voter.
  std::shared_ptr<const Image> TakeImage() const;
  // The same, whatever the disk holds.
  Image CopyDisk() const;
  // Whether every other node has on its disk that this one has claimed more than the image holds.
  bool AllKnowIsOld(const Image& image) const;
  // Replaces the disk with an image of this node, or of the one whose twin it is. Only while the node is down.
  void PutBack(const Image& image);
  // The same with an image that has run in another world.
  void PutInFromElsewhere(const Image& image);
  // The blank disk becomes a voter's of another cluster, whose other voters are lost. Only before the first start.
  void SurviveOtherCluster();
  // It has put back a copy that all others know to be old, and has not noticed yet.
  bool known_old() const { return known_old_; }
  // The operator asks this node to admit the current disk of `node`, and ignores the answer.
  void ReplaceMember(NodeId node);
  // A client that reaches only this node adds a task, and ignores the answer.
  void EnqueueAlone();
  // The operator asks this node to change the voters. `answered` runs after the step that answers, if there is one.
  using Answered = std::function<void(const CallOutcome&)>;
  void ChangeMember(const storage::v1::ChangeMember& change, Answered answered);
  void ChangeMember(const storage::v1::ReplaceMember& change, Answered answered);
  // Stops the process until `until`, as SIGSTOP does.
  void Pause(Micros until);
  // The disk hangs until `until`: no sync or read finishes earlier. Another call can shorten this.
  void StallDisk(Micros until);
  // The same for reads alone.
  void StallReads(Micros until);
  // Nothing is applied until `until`.
  void StallStore(Micros until) { store_stalled_until_ = until; }
  // The task state is damaged until a copy replaces it.
  void DamageState(StateDamage damage);
  bool state_damaged() const { return store_->damage() != StateDamage::kNone; }
  // The process is told that its task state differs from the others'. It applies nothing until it has a copy.
  void ReplaceState();
  bool state_differs() const { return differs_in_life_ == life(); }
  // Until `until`, the disk is full or broken: the next sync fails and ends the process, and so does every start.
  void FailDisk(Micros until) { disk_fails_until_ = until; }
  // Until `until`, the inbox is full, and half of the messages from peers are dropped.
  void FillInbox(Micros until) { inbox_full_until_ = until; }
  // It runs without any fault, has enough disk space, and its disk has lost nothing.
  bool works();
  // Flushes the task state, and deletes what it contains from the journal. Only while running.
  void FlushAndRelease();
  void JumpWallClock(Micros by);
  // The wall clock stands still until `until`, then continues from there.
  void FreezeWallClock(Micros until);
  absl::Time Wall() const;
  // The wall clock without its jumps. Schedules follow this one, or an hour's ticks would come at once.
  absl::Time SteadyWall() const;

  // Passes an event to the Replica. A paused process gets it when it resumes; without a process it is lost.
  void Deliver(replica::Event&& event);

  // The process's monotonic clock.
  absl::Time Monotonic() const;
  // The simulated time at which that clock shows `monotonic`.
  Micros AtMonotonic(absl::Time monotonic) const;

  // Crashes the process after this many more effects.
  void CrashWithinEffects(uint64_t effects, CrashKind kind) { crash_after_ = {effects, kind}; }
  void CancelCrash() { crash_after_.reset(); }

 private:
  // A disk that was taken out.
  struct OldDisk {
    Incarnation incarnation{0};
    std::unique_ptr<Disk> disk;
    std::unique_ptr<StoreModel> store;
    std::optional<Copied> copied;
    bool may_return = false;
  };

  struct CrashPoint {
    uint64_t effects_left = 0;
    CrashKind kind = CrashKind::kKill;
  };

  bool Sabotaged(Sabotage sabotage) const;
  // Sabotage: fakes answers to `sent`, falsifies what the node sends, and what it receives.
  void ForgeReplies(const peer::v1::Envelope& sent);
  void FalsifySent(peer::v1::Envelope* envelope) const;
  void FalsifyReceived(peer::v1::Envelope* envelope) const;
  void SubmitChange(CommandClass kind, const google::protobuf::Message& change, Answered answered);
  void BeginProcess();
  replica::Options NextOptions();
  void Step(replica::Event&& event);
  void CheckStep(replica::View view, bool drained);
  void ListPeers(const std::map<NodeId, std::string>& addresses);
  void DrainSoon();
  void WakeAt(std::optional<absl::Time> when);
  void CheckWake();
  // Carries out the effects in the order of their fields, until the process crashes.
  void Perform(replica::Effects&& effects);
  void Append(const std::vector<PositionedRecord>& records);
  void Answer(const replica::Reply& reply);
  void CheckMetadata() const;
  void CheckOldCopy(const Record& record);
  void OnDurable(const Record& record);
  // An image is back in the cluster's history once it has a new incarnation, and knows that it has not forked.
  void NoteRejoining();
  // Follows the incarnation that is on the disk.
  void NoteIncarnation();
  // Counts an effect towards CrashWithinEffects. Returns true if the process has crashed.
  bool CrashedByEffect();
  void StartSync();
  void FinishSync();
  void QueueApply(std::vector<replica::ApplyEntry> entries);
  void StartApply();
  void FinishApply();
  void TellLeaseNews(std::span<const LeaseNews> news) const;
  void Apply(const replica::ApplyEntry& entry, std::vector<queue::EntryResult>* results);
  // A single reader answers one request at a time.
  void StartRead();
  void FinishRead();
  // Does what server/node/clocks/ticker.cc does.
  void Tick();
  void ReleaseJournal();
  // Copies another node's task state: BeginCopy sends the request, TakeCopy runs when it arrives there, and FinishCopy
  // when the copy is here.
  void BeginCopy(const replica::CopyState& copy);
  void TakeCopy(const replica::CopyState& copy);
  void FinishCopy(uint64_t request, Copied copied, uint64_t source_life);
  bool CanCopyFrom(NodeId source);
  void FailCopy(uint64_t request);
  void Install(const replica::InstallState& install);
  // Opens the task state at a start, or installs the copy if the log starts with that.
  void OpenStore();
  void InstallCopied();
  // Runs `action` after `delay`, unless the process has ended by then.
  template <typename F>
  void AfterInThisLife(Micros delay, F action);

  World* world_;
  ProcessId who_;
  NodeId machine_;
  State state_ = State::kDown;
  std::unique_ptr<Disk> disk_;
  std::unique_ptr<StoreModel> store_;
  OldDisk old_;
  bool put_back_ = false;
  bool stray_ = false;
  WrongNodeChecks wrong_node_checks_;  // of this process
  bool known_old_ = false;
  std::optional<uint64_t> differs_in_life_;
  std::unique_ptr<replica::Replica> replica_;
  bool wiped_ = false;
  bool gone_ = false;
  Incarnation first_incarnation_{0};
  uint32_t apply_version_ = 0;
  std::string new_cluster_id_;  // if this process forms the cluster
  std::vector<NodeId> peers_;
  std::vector<NodeId> listed_;  // with those that were introduced
  std::vector<NodeId> next_peers_;
  std::vector<NodeId> wrong_peers_;
  std::vector<Answered> changes_;  // by ticket

  absl::Time monotonic_base_;
  Micros monotonic_from_ = 0;
  double clock_rate_ = 1;
  Micros wall_offset_ = 0;
  Micros wall_jumps_ = 0;
  bool clock_unsaved_ = true;  // the disk can't know how far the wall clock is off
  Micros wall_frozen_at_ = 0;
  Micros wall_frozen_until_ = 0;

  bool paused_ = false;
  bool disk_low_ = false;
  Micros inbox_full_until_ = 0;
  absl::Time resumed_at_;
  std::vector<replica::Event> deferred_;  // while paused
  bool drain_pending_ = false;
  bool ticking_ = false;     // a tick command has no answer yet
  Micros wake_at_ = -1;      // when the Replica wants to wake; -1: never
  Micros wake_queued_ = -1;  // the earliest scheduled CheckWake; -1: none
  bool syncing_ = false;
  bool reading_ = false;
  std::deque<replica::ReadLog> reads_;  // the first is being answered
  Micros sync_ends_ = 0;                // unless the disk hangs
  Micros read_ends_ = 0;
  Micros disk_stalled_until_ = 0;
  Micros reads_stalled_until_ = 0;
  Micros store_stalled_until_ = 0;
  Micros disk_fails_until_ = 0;
  bool applying_ = false;
  bool installing_ = false;  // a copied task state
  std::vector<replica::ApplyEntry> to_apply_;
  LogIndex applied_handed_over_ = 0;
  std::optional<Copied> copied_;  // complete, but not installed yet
  std::optional<CrashPoint> crash_after_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_WORLD_NODE_H_
