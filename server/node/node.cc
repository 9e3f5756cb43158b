#include "server/node/node.h"

#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/cluster/fitness.h"
#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/node/base/clock.h"
#include "server/node/base/fault.h"

namespace fila::node {
namespace {

// What a waiting call needs in addition to its command.
constexpr uint64_t kCallBytes = 256;
// A thread that has received or applied more than this has more to do, and leaves the round to the loop's thread.
constexpr uint64_t kRoundHereBytesMax = 64 << 10;

}  // namespace

Node::Node(HousekeeperOptions housekeeping, replica::Options options, replica::Recovered recovered,
           journal::Journal* journal, store::Store* store, StateTransfer* states, NodeId standby)
    : data_dir_(housekeeping.data_dir),
      has_peers_(options.members.size() > 1),
      recovered_commit_(std::max(recovered.log.commit, recovered.applied.index)),
      recovered_last_(recovered.log.last_index),
      journal_(journal),
      store_(store),
      states_(states),
      standby_(standby),
      events_(options.id, [this](int64_t cluster_us) { return published_.wall_time().ToWall(cluster_us); }),
      reads_(StoreReads::Of(
          store, [this] { return published_.ClusterTimeUs(MonotonicNow()); }, &published_.wall_time())),
      survey_(
          reads_.get(), [this] { return absl::FromUnixMicros(published_.ClusterTimeUs(MonotonicNow())); },
          [this] { return ready(); }),
      clocks_(this, store, &published_, &events_, options.heartbeat_timeout),
      loop_(std::move(options), std::move(recovered), &inbox_, &published_, &events_, &instruments_),
      housekeeper_(std::move(housekeeping), store, journal,
                   [this](replica::DiskSpace space) { inbox_.PushOwn(space); }),
      ticker_(
          reads_.get(), [this] { return leader().is_self; },
          [this](std::string command, absl::Duration limit, api::Done done) {
            SubmitOwn(CommandClass::kNewWork, std::move(command), limit, std::move(done));
          }),
      verifier_(this, store, [this] { inbox_.PushOwn(replica::ReplaceState{}); }),
      applier_(store, [this](replica::Applied applied, uint64_t bytes) { OnApplied(std::move(applied), bytes); }) {
  if (recovered_commit_ <= store_->applied().index) {
    Announce(absl::StrCat("tasks_recovered count=", store_->task_count()));
    recovery_announced_ = true;
  }
  NoteRestoreState();
  NoteUpgrade();
  clocks_.LoadDates();
}

void Node::Announce(std::string text) { events_.Publish({{.text = std::move(text)}}); }

Node::~Node() { Stop().IgnoreError(); }

void Node::Start(transport::Mesh* mesh, std::function<void()> on_change) {
  mesh_ = mesh;
  StartJournal();
  WatchStore();
  LoopOutputs outputs;
  outputs.journal = journal_;
  outputs.mesh = mesh;
  outputs.applier = &applier_;
  outputs.read = [this](const replica::ReadLog& read) { reader_.Post([this, read] { ReadJournal(read); }); };
  outputs.copy = [this](const replica::CopyState& copy) { CopyState(copy); };
  outputs.install = [this](const replica::InstallState&) { applier_.PostJob([this] { InstallState(); }); };
  outputs.tick = [this, on_change](const replica::View& view) {
    housekeeper_.Tick(view.wanted_from);
    rates_.Sample(MonotonicNow());
    if (standby_.id() != kNoNode) standby_.Look(MonotonicNow(), loop_.ClusterStatus());
    on_change();  // the beginning and the end of a restore change ready(), but not the leader
  };
  outputs.leadership_changed = std::move(on_change);
  outputs.idle = [this] {
    std::lock_guard lock(idle_mutex_);
    idle_ = true;
    idle_changed_.notify_all();
  };
  loop_thread_ = std::thread([this, outputs = std::move(outputs)]() mutable { loop_.Run(std::move(outputs)); });
  ticker_.Start();
  clocks_.Start();
  if (restorer_ != nullptr) restorer_->Start();
}

void Node::StartJournal() {
  journal::JournalEvents events;
  events.synced = [this](uint64_t position) {
    replica::Event event = replica::JournalSynced{.position = position};
    if (!loop_.TryHere(&event)) inbox_.PushOwn(std::move(event));
  };
  events.measured = [this](journal::SyncedGroup group) {
    instruments_.fsync.Add(group.duration);
    instruments_.fsync_records.Add(uint64_t{group.records});
  };
  events.failed = [](const absl::Status& failure) { EndByFault("journal", failure); };
  journal_->Start(std::move(events));
  housekeeper_.ReleaseFlushed();
}

absl::Status Node::HandOver(absl::Duration limit) {
  const auto ended = std::make_shared<std::promise<CallEnd>>();
  std::future<CallEnd> end = ended->get_future();
  inbox_.PushBehindCalls({.event = replica::Leave{.ticket = ++last_ticket_, .deadline = MonotonicNow() + limit},
                          .done = [ended](CallOutcome&& outcome) { ended->set_value(outcome.end); }});
  end.wait();  // the core answers by the deadline
  return end.get() == CallEnd::kDone ? absl::OkStatus()
                                     : absl::DeadlineExceededError("no other node was ready to lead");
}

absl::Status Node::FinishCalls(absl::Duration limit) {
  verifier_.EndCalls();
  clocks_.Stop();
  inbox_.PushBehindCalls({.event = replica::Stop{}, .done = nullptr});
  std::unique_lock lock(idle_mutex_);
  if (idle_changed_.wait_until(lock, ToSteady(MonotonicNow() + limit), [this] { return idle_; })) {
    return absl::OkStatus();
  }
  return absl::DeadlineExceededError("some calls are still waiting");
}

absl::Status Node::Stop() {
  ticker_.Stop();
  clocks_.Stop();
  verifier_.Stop();
  if (restorer_ != nullptr) restorer_->Stop();
  inbox_.Close();
  if (!loop_thread_.joinable()) return absl::OkStatus();
  loop_thread_.join();
  reader_.Stop();
  if (states_ != nullptr) states_->Stop();
  applier_.Stop();
  store_->WatchDamage(nullptr);
  store_->WatchLag(nullptr);
  journal_->Stop();
  return housekeeper_.StopAndFlush();
}

// api::Backend

bool Node::RefusedForRestore(api::Done* done) {
  if (!restoring_.load(std::memory_order_relaxed)) return false;
  inbox_.PushBehindCalls({.event = std::nullopt, .done = std::move(*done), .refusal = CallEnd::kRestoring});
  return true;
}

Ticket Node::SubmitOwn(CommandClass command_class, std::string command, absl::Duration remaining, api::Done done) {
  return SubmitInLane(Lane::kUpdates, {.command_class = command_class, .command = std::move(command), .stays = true},
                      remaining, std::move(done));
}

Ticket Node::SubmitCommand(CommandClass command_class, std::string command, absl::Duration remaining, uint64_t lamport,
                           api::Done done) {
  return SubmitForClient({.command_class = command_class, .command = std::move(command), .lamport = lamport}, remaining,
                         std::move(done));
}

Ticket Node::SubmitToStay(CommandClass command_class, std::string command, absl::Duration remaining, uint64_t lamport,
                          api::Done done) {
  return SubmitForClient(
      {.command_class = command_class, .command = std::move(command), .lamport = lamport, .stays = true}, remaining,
      std::move(done));
}

Ticket Node::SubmitForClient(replica::SubmitCommand call, absl::Duration remaining, api::Done done) {
  if (RefusedForRestore(&done)) return ++last_ticket_;
  const Lane lane = call.command_class == CommandClass::kFollowUp ? Lane::kUpdates : Lane::kCalls;
  return SubmitInLane(lane, std::move(call), remaining, std::move(done));
}

Ticket Node::SubmitInLane(Lane lane, replica::SubmitCommand call, absl::Duration remaining, api::Done done) {
  const Ticket ticket = ++last_ticket_;
  const uint64_t bytes = kCallBytes + call.command.size();
  call.ticket = ticket;
  call.deadline = MonotonicNow() + remaining;
  call.lamport = std::max(call.lamport, published_.lamport());
  Submit(lane, bytes, std::move(call), std::move(done));
  return ticket;
}

Ticket Node::SubmitDequeue(storage::v1::LeaseCommand lease, absl::Duration wait, absl::Duration remaining,
                           uint64_t lamport, api::Done done) {
  if (RefusedForRestore(&done)) return ++last_ticket_;
  const absl::Time now = MonotonicNow();
  const Ticket ticket = ++last_ticket_;
  const uint64_t bytes = kCallBytes + lease.ByteSizeLong();
  Submit(Lane::kCalls, bytes,
         replica::SubmitDequeue{.ticket = ticket,
                                .lease = std::move(lease),
                                .wait_until = now + wait,
                                .deadline = now + remaining,
                                .lamport = std::max(lamport, published_.lamport())},
         std::move(done));
  return ticket;
}

Ticket Node::SubmitRead(absl::Duration remaining, uint64_t lamport, api::Done done) {
  const Ticket ticket = ++last_ticket_;
  Submit(
      Lane::kCalls, kCallBytes,
      replica::SubmitRead{
          .ticket = ticket, .deadline = MonotonicNow() + remaining, .lamport = std::max(lamport, published_.lamport())},
      std::move(done));
  return ticket;
}

Ticket Node::SubmitTransfer(NodeId target, absl::Duration remaining, uint64_t lamport, api::Done done) {
  const Ticket ticket = ++last_ticket_;
  Submit(Lane::kCalls, kCallBytes,
         replica::SubmitTransfer{.ticket = ticket,
                                 .target = target,
                                 .deadline = MonotonicNow() + remaining,
                                 .lamport = std::max(lamport, published_.lamport())},
         std::move(done));
  return ticket;
}

void Node::Submit(Lane lane, uint64_t bytes, replica::Event event, api::Done done) {
  Arrival arrival{.event = std::move(event), .done = std::move(done)};
  if (inbox_.Push(lane, bytes, std::move(arrival))) return;
  // Refuse it in a round of the loop, like every answer.
  arrival.event.reset();
  inbox_.PushBehindCalls(std::move(arrival));
}

void Node::CheckNewcomer(NodeId id, const std::string& address, const api::NewcomerChecked& done) {
  transport::Mesh* const mesh = mesh_.load();
  if (mesh == nullptr) return done(absl::UnavailableError("the node that took the call is still starting"));
  mesh->CheckNewcomer({.id = id, .address = address}, done);
}

void Node::Cancel(Ticket ticket) {
  inbox_.PushBehindCalls({.event = replica::CancelCall{.ticket = ticket}, .done = nullptr});
}

uint64_t Node::Lamport(uint64_t observed) { return published_.NextLamport(observed); }

api::LeaderHint Node::leader() const { return published_.leader(); }

bool Node::ready() const {
  return published_.leader().id != kNoNode && loop_.caught_up() && !store_unusable_ && restore_problem().empty();
}

void Node::NoteUpgrade() { published_.NoteKeptVersion(store_->kept_version()); }

v1::GetClusterStatusResponse Node::ClusterStatus() const {
  v1::GetClusterStatusResponse status = loop_.ClusterStatus();
  published_.AddRefusals(&status);
  published_.AddTwins(MonotonicNow(), &status);
  clocks_.AddTo(&status);
  status.set_restored(restored_);
  status.set_restore_problem(restore_problem());
  *status.mutable_rates() = rates_.Read(MonotonicNow());
  NoteUnfit(&status);
  for (v1::Member& node : *status.mutable_non_voters()) node.set_standby(NodeId{node.node_id()} == standby_.id());
  if (const transport::Mesh* const mesh = mesh_.load()) {
    std::map<NodeId, std::string> urls = mesh->PageUrls();
    urls[NodeId{status.node_id()}] = mesh->page_url();
    for (auto* members : {status.mutable_members(), status.mutable_non_voters()}) {
      for (v1::Member& member : *members) member.set_http_url(urls[NodeId{member.node_id()}]);
    }
  }
  return status;
}

// transport::PeerEvents

void Node::OnPeerMessage(peer::v1::Envelope envelope) {
  const uint64_t bytes = envelope.ByteSizeLong();
  Arrival arrival{.event = replica::PeerMessage{.envelope = std::move(envelope)}, .done = nullptr};
  if (bytes <= kRoundHereBytesMax && loop_.TryHere(&*arrival.event)) return;
  if (inbox_.Push(Lane::kPeers, bytes, std::move(arrival))) return;
  instruments_.peer_messages_dropped.Add();
  if (!drop_logged_.exchange(true)) LOG(WARNING) << "peer_messages_dropped reason=\"inbox full\" told=once";
}

void Node::OnPeerConnected(NodeId peer, const std::string& advertised_address) {
  published_.NoteConnected(peer);
  inbox_.PushOwn(replica::PeerConnected{.peer = peer, .advertised_address = advertised_address});
}

void Node::OnPeerDisconnected(NodeId peer) {
  published_.NoteDisconnected(peer);
  inbox_.PushOwn(replica::PeerDisconnected{.peer = peer});
}

void Node::OnPeerTraffic(const PeerTraffic& traffic) {
  inbox_.Push(Lane::kPeers, sizeof(traffic), {.event = traffic, .done = nullptr});
}

void Node::OnPeerRefusedConnection(NodeId peer) { inbox_.PushOwn(replica::PeerRefusedConnection{.peer = peer}); }

void Node::OnPeerRejected(NodeId peer, const std::string& reason) {
  LOG(WARNING) << "peer_rejected peer=" << ToInt(peer) << " reason=" << Quoted(reason);
}

void Node::OnPeerAnswered(const PeerAnswer& answer) { inbox_.PushOwn(answer); }

void Node::OnTwin(NodeId id, const std::string& advice) { published_.NoteTwin(id, advice, MonotonicNow()); }

std::string Node::ClusterId() const { return published_.cluster_id(); }

// Called on other threads

void Node::OnApplied(replica::Applied applied, uint64_t bytes) {
  ends().Publish(applied.hints.ended);
  lease_news().Publish(applied.hints.lease_news);
  housekeeper_.OnApplied(bytes);
  if (!replaying_) {
    Count(applied.hints.counts);
    survey_.Count(applied.hints, absl::FromUnixMicros(applied.state.cluster_time_us));
  }
  replaying_ = applied.state.index < recovered_last_;
  if (!recovery_announced_ && applied.state.index >= recovered_commit_) {
    recovery_announced_ = true;
    Announce(absl::StrCat("tasks_recovered count=", store_->task_count()));
  }
  verifier_.OnApplied(std::move(applied.hints.verify));
  NoteRestoreState();
  NoteUpgrade();
  if (applied.hints.clock_changed) clocks_.LoadDates();
  applied.kept_version = store_->kept_version();
  replica::Event event = std::move(applied);
  if (bytes > kRoundHereBytesMax || !loop_.TryHere(&event)) inbox_.PushOwn(std::move(event));
}

void Node::CopyState(const replica::CopyState& copy) {
  if (states_ == nullptr) return inbox_.PushOwn(replica::StateCopied{.request = copy.request, .copy = std::nullopt});
  states_->Take(copy, ClusterId(), [this](replica::StateCopied copied) { inbox_.PushOwn(std::move(copied)); });
}

void Node::ReadJournal(const replica::ReadLog& read) {
  absl::StatusOr<std::vector<Entry>> entries = journal_->Read(read.from, read.to, read.bytes_max);
  if (absl::IsDataLoss(entries.status()) && !alone()) {
    LOG(WARNING) << "journal_damaged reason=" << Quoted(entries.status().message());
    entries = std::vector<Entry>();  // a peer has the entry
  }
  if (!entries.ok()) EndByFault("journal", entries.status());
  inbox_.PushOwn(replica::LogRead{
      .request = read.request, .entries = *std::move(entries), .first_index = journal_->first_index()});
}

}  // namespace fila::node
