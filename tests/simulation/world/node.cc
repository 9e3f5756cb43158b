#include "tests/simulation/world/node.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/queue/rows/rows.h"
#include "server/queue/views/views.h"
#include "server/replica/damaged_state.h"
#include "server/schedules/ticks.h"
#include "tests/simulation/checks/hold_check.h"
#include "tests/simulation/world/world.h"
#include "tests/support/short_text.h"

namespace fila::sim {
namespace {

// The wall clock at the start of the world.
const absl::Time kWallStart = absl::FromUnixSeconds(1'700'000'000);
// From an event until the inbox is empty.
constexpr Span kInboxDrain{0, 100};
constexpr Micros kStallPollInterval = 5 * kMillisecond;  // while the store is stalled
constexpr Span kStartSync{100, 3000};
constexpr Span kTickInterval{5 * kMillisecond, 40 * kMillisecond};

// Keeps runs fast.
constexpr LogIndex kEntriesPerGroupCheck = 4;

ProtocolChecks::LogEnd EndOf(const LogModel& log) {
  return {log.accepted(), log.last_index(), log.HashAt(log.last_index())};
}

}  // namespace

std::string AddressOf(NodeId node) { return absl::StrCat("n", ToInt(node), ":1"); }

Node::Node(World* world, NodeId id, NodeId machine)
    : world_(world), who_{.node = id, .twin = machine != id}, machine_(machine) {
  const auto skew = world->profile().wall_skew;
  wall_offset_ = world->random().Between(-skew, skew);
  Wipe();
  wiped_ = false;
  first_incarnation_ = who_.incarnation;
  const bool old = world->profile().upgrade && world->random().Chance(0.6);
  apply_version_ = old ? kFirstApplyVersion : queue::kApplyVersion;
  SetPeersToAll();
}

void Node::SetPeersToAll() {
  next_peers_.clear();
  for (uint32_t peer = 1; peer <= world_->profile().nodes; ++peer) next_peers_.push_back(NodeId{peer});
}

bool Node::Lists(NodeId node) const { return std::ranges::binary_search(listed_, node); }

void Node::ListPeers(const std::map<NodeId, std::string>& addresses) {
  listed_ = {id()};
  for (const auto& [peer, address] : addresses) listed_.push_back(peer);
  std::ranges::sort(listed_);
  world_->network().ProcessUp(machine_);
}

bool Node::Sabotaged(Sabotage sabotage) const { return world_->profile().sabotage == sabotage; }

template <typename F>
void Node::AfterInThisLife(Micros delay, F action) {
  world_->scheduler().After(delay, [this, life = who_.life, action = std::move(action)] {
    if (who_.life == life && state_ != State::kDown) action();
  });
}

void Node::CheckMetadata() const {
  const Metadata& metadata = disk_->written().metadata();
  const bool forms = metadata.cluster_id == new_cluster_id_;
  if (forms && (IdsOf(metadata.members) != peers_ || peers_.size() % 2 == 0)) {
    throw Violation("0a one formation", absl::StrCat("formed with nodes ", JoinIds(IdsOf(metadata.members))));
  }
}

void Node::GoAway() {
  Crash(CrashKind::kPowerLoss);
  world_->Note(machine_, [] { return "is gone"; });
  gone_ = true;
}

void Node::Upgrade() { apply_version_ = queue::kApplyVersion; }
bool Node::upgraded() const { return apply_version_ == queue::kApplyVersion; }

void Node::Start() {
  if (state_ != State::kDown || gone_) return;
  state_ = State::kStarting;
  who_.life = world_->NextLife();
  AfterInThisLife(kStartSync.Draw(&world_->random()), [this] { BeginProcess(); });
}

void Node::BeginProcess() {
  if (world_->now() < disk_fails_until_) return Crash(CrashKind::kKill);
  if (world_->now() < disk_stalled_until_) {
    return AfterInThisLife(disk_stalled_until_ - world_->now(), [this] { BeginProcess(); });
  }
  // Rule 0: what a killed process left in the page cache is synced before the first message.
  if (!Sabotaged(Sabotage::kSurvivorsAssertedBeforeSync)) disk_->SyncAll();
  if (world_->profile().upgrade && world_->random().Chance(0.3)) Upgrade();
  disk_->StartProcess();
  OpenStore();
  const bool lost = store_->damage() == StateDamage::kUnusable;
  replica::Recovered recovered;
  recovered.applied = store_->machine().applied();
  recovered.log = disk_->Recover(std::max<LogIndex>(1, lost ? disk_->first_index() : recovered.applied.index));
  recovered.configuration = store_->machine().configuration();
  if (lost) replica::AssumeStateBeforeLog(&recovered);
  const queue::AppliedState applied = recovered.applied;
  for (const RecoveredEntry& entry : recovered.log.entries) {
    const EntryHeader& header = entry.header;
    if (header.kind != EntryKind::kConfig || header.index <= applied.index) continue;
    for (Entry& read : disk_->Read(header.index, header.index, 1)) recovered.configs.push_back(std::move(read));
  }
  if (applied.index > recovered.log.last_index) {
    throw Violation("14 applied <= own synced length",
                    absl::StrCat("node ", ToInt(id()), " flushed ", applied.index, " entries, but its log ends at ",
                                 recovered.log.last_index));
  }
  Random& random = world_->random();
  const double drift = world_->profile().clock_drift;
  clock_rate_ = 1 + drift * (static_cast<double>(random.Below(2001)) / 1000.0 - 1);
  monotonic_base_ = absl::UnixEpoch() + absl::Microseconds(random.Between(0, 1'000'000 * kSecond));
  monotonic_from_ = world_->now();
  resumed_at_ = monotonic_base_;
  deferred_.clear();
  drain_pending_ = applying_ = installing_ = disk_low_ = ticking_ = false;
  reads_.clear();
  wake_at_ = wake_queued_ = -1;
  to_apply_.clear();
  applied_handed_over_ = applied.index;

  replica_ = std::make_unique<replica::Replica>(NextOptions(), std::move(recovered));
  world_->Note(machine_, [&] { return absl::StrCat("starts with peers ", JoinIds(peers_)); });
  // Alone, a blank disk forms a cluster of its own.
  if (disk_->written().metadata().cluster_id.empty()) stray_ = peers_.size() == 1 && world_->checks().formed();
  wrong_node_checks_ = WrongNodeChecks(id());
  state_ = State::kRunning;
  Step(replica::Drained{});
  if (!running()) return;
  if (state_damaged()) DamageState(store_->damage());
  if (!running()) return;
  world_->network().ProcessUp(machine_);
  if (world_->profile().clients.operate > 0) Tick();
}

replica::Options Node::NextOptions() {
  replica::Options options = world_->profile().options;
  options.id = id();
  options.members = listed_ = peers_ = wrong_peers_.empty() ? next_peers_ : wrong_peers_;
  for (const NodeId peer : options.OtherMembers()) options.addresses[peer] = AddressOf(peer);
  options.apply_version = apply_version_;
  if (world_->profile().upgrade) options.oldest_apply_version = kFirstApplyVersion;
  options.advertised_address = AddressOf(id());
  options.seed = world_->random().Next();
  options.new_cluster_id = absl::StrCat(absl::Hex(options.seed >> 16));  // short, because each view copies it
  new_cluster_id_ = options.new_cluster_id;
  return options;
}

void Node::DamageState(StateDamage damage) {
  store_->Damage(damage);
  Deliver(replica::StateDamaged{.unusable = damage == StateDamage::kUnusable});
}

void Node::ReplaceState() {
  differs_in_life_ = life();
  Deliver(replica::ReplaceState{});
}

void Node::Crash(CrashKind kind) {
  if (state_ == State::kDown) return;
  world_->Note(machine_, [&] {
    return kind == CrashKind::kKill   ? "is killed"
           : kind == CrashKind::kTorn ? "loses power while writing"
                                      : "loses power";
  });
  const bool had_process = state_ == State::kRunning;
  state_ = State::kDown;
  paused_ = false;
  syncing_ = reading_ = false;
  crash_after_.reset();
  disk_->Crash(kind, &world_->random());
  if (Sabotaged(Sabotage::kSyncedFrameTakenForTorn) && kind != CrashKind::kKill) disk_->LoseSyncedGroup();
  if (!had_process) return;
  world_->checks().Ended(who_);
  world_->network().ProcessDown(machine_);
  if (world_->clients() != nullptr) world_->clients()->OnProcessDown(machine_);
}

void Node::ReplaceMember(NodeId node) {
  storage::v1::ReplaceMember wish;
  wish.set_node_id(ToInt(node));
  world_->Note(machine_, [&] { return absl::StrCat("the operator asks to replace member ", ToInt(node)); });
  Deliver(replica::SubmitCommand{kOperatorTicket, CommandClass::kReplaceMember, wish.SerializeAsString(),
                                 Monotonic() + absl::Seconds(2), 0});
}

void Node::EnqueueAlone() {
  storage::v1::Command command;
  command.mutable_enqueue()->set_queue("default");
  command.mutable_enqueue()->add_tasks()->set_task_id(absl::StrCat("alone", world_->now()));
  Deliver(replica::SubmitCommand{kOperatorTicket, CommandClass::kNewWork, command.SerializeAsString(),
                                 Monotonic() + absl::Seconds(2), 0});
}

void Node::ChangeMember(const storage::v1::ChangeMember& change, Answered answered) {
  SubmitChange(CommandClass::kChangeMember, change, std::move(answered));
}

void Node::ChangeMember(const storage::v1::ReplaceMember& change, Answered answered) {
  SubmitChange(CommandClass::kReplaceMember, change, std::move(answered));
}

void Node::SubmitChange(CommandClass kind, const google::protobuf::Message& change, Answered answered) {
  world_->Note(machine_, [&] { return absl::StrCat("the operator asks for the change ", ShortText(change)); });
  const Ticket ticket = kFirstChangeTicket + changes_.size();
  changes_.push_back(std::move(answered));
  Deliver(replica::SubmitCommand{ticket, kind, change.SerializeAsString(), Monotonic() + absl::Seconds(2), 0});
}

void Node::Answer(const replica::Reply& reply) {
  if (reply.ticket >= kFirstChangeTicket) {
    Answered answered = std::exchange(changes_.at(reply.ticket - kFirstChangeTicket), nullptr);
    if (!answered) throw Violation("a call is answered once", "a change of the voters is answered again");
    world_->Note(machine_, [&] { return absl::StrCat("  = to the operator: ", ShortText(reply.outcome.result)); });
    world_->scheduler().After(0, [answered = std::move(answered), outcome = reply.outcome] { answered(outcome); });
  } else if (reply.ticket == kTickTicket) {
    ticking_ = false;
  } else if (reply.ticket != kOperatorTicket && world_->clients() != nullptr) {
    world_->clients()->OnReply(*this, reply);
  }
}

void Node::Pause(Micros until) {
  if (!running() || paused_) return;
  world_->Note(machine_, [&] { return absl::StrCat("is paused for ", (until - world_->now()) / kMillisecond, " ms"); });
  paused_ = true;
  AfterInThisLife(until - world_->now(), [this] {
    paused_ = false;
    resumed_at_ = Monotonic();
    world_->Note(machine_, [] { return "resumes"; });
    std::vector<replica::Event> events = std::move(deferred_);
    deferred_.clear();
    for (replica::Event& event : events) Deliver(std::move(event));
    if (running()) DrainSoon();
  });
}

void Node::FalsifyReceived(peer::v1::Envelope* envelope) const {
  if (envelope->has_promise()) {
    peer::v1::Epoch* accepted = envelope->mutable_promise()->mutable_accepted();
    if (Sabotaged(Sabotage::kLeaderKeepsItsOwnLog)) accepted->Clear();
    if (Sabotaged(Sabotage::kReplacementOverlooked)) {
      envelope->mutable_promise()->clear_configuration();
      envelope->mutable_promise()->mutable_configuration()->set_committed(true);
      envelope->mutable_promise()->clear_voters();
    }
    if (Sabotaged(Sabotage::kLongestLogAdopted)) {
      accepted->set_round(view().accepted.round);
      accepted->set_node(ToInt(view().accepted.node));
    }
  }
  if (Sabotaged(Sabotage::kEveryDiskIsAdmitted) && envelope->has_heartbeat()) {
    envelope->mutable_heartbeat()->set_admitted(ToInt(who_.incarnation));
    envelope->mutable_heartbeat()->set_configuration(view().voters.index + 1);
  }
  if (Sabotaged(Sabotage::kReplacementOverlooked) && envelope->has_heartbeat()) {
    envelope->mutable_heartbeat()->clear_voters();
  }
  if (Sabotaged(Sabotage::kRelayedIsTheRelays) && envelope->has_route() &&
      NodeId{envelope->route().inner().target()} == id()) {
    peer::v1::Envelope inner = envelope->route().inner();
    inner.set_source(envelope->source());
    inner.set_incarnation(envelope->incarnation());
    *envelope = std::move(inner);
  }
}

void Node::Deliver(replica::Event&& event) {
  if (!running()) return;
  if (const auto* space = std::get_if<replica::DiskSpace>(&event)) disk_low_ = space->low;
  const bool may_drop =
      std::holds_alternative<replica::PeerMessage>(event) || Sabotaged(Sabotage::kEveryEventMayBeDropped);
  const bool full = world_->now() < inbox_full_until_ && may_drop;
  if (full && world_->random().Chance(0.5)) return;
  if (paused()) {
    deferred_.push_back(std::move(event));
    return;
  }
  if (auto* message = std::get_if<replica::PeerMessage>(&event)) FalsifyReceived(&message->envelope);
  Step(std::move(event));
  if (running()) DrainSoon();
}

void Node::DrainSoon() {
  if (drain_pending_) return;
  drain_pending_ = true;
  AfterInThisLife(kInboxDrain.Draw(&world_->random()), [this] {
    drain_pending_ = false;
    if (paused()) return;  // drained when it resumes
    Step(replica::Drained{});
  });
}

absl::Time Node::Monotonic() const {
  const Micros passed = world_->now() - monotonic_from_;
  if (clock_rate_ == 1) return monotonic_base_ + absl::Microseconds(passed);  // much faster without a fraction
  return monotonic_base_ + absl::Microseconds(static_cast<double>(passed) * clock_rate_);
}

Micros Node::AtMonotonic(absl::Time monotonic) const {
  const double passed = absl::ToDoubleMicroseconds(monotonic - monotonic_base_) / clock_rate_;
  return monotonic_from_ + static_cast<Micros>(passed) + 1;
}

void Node::WakeAt(std::optional<absl::Time> when) {
  if (!when.has_value() || *when == absl::InfiniteFuture()) {
    wake_at_ = -1;
    return;
  }
  wake_at_ = std::max(world_->now(), AtMonotonic(*when));
  if (wake_queued_ >= 0 && wake_queued_ <= wake_at_) return;
  wake_queued_ = wake_at_;
  AfterInThisLife(wake_at_ - world_->now(), [this] { CheckWake(); });
}

void Node::CheckWake() {
  if (wake_queued_ > world_->now()) return;  // another check has replaced this one
  wake_queued_ = -1;
  if (wake_at_ < 0) return;
  if (wake_at_ > world_->now()) {
    wake_queued_ = wake_at_;
    AfterInThisLife(wake_at_ - world_->now(), [this] { CheckWake(); });
    return;
  }
  if (!paused() && !drain_pending_) Step(replica::Drained{});
}

void Node::JumpWallClock(Micros by) {
  wall_jumps_ += by;
  clock_unsaved_ = true;
  world_->pace().OnWallClockJump();
}

void Node::FreezeWallClock(Micros until) {
  if (world_->now() < wall_frozen_until_) return;
  wall_offset_ -= wall_frozen_until_ - wall_frozen_at_;  // the time lost in the last freeze
  wall_frozen_at_ = world_->now();
  wall_frozen_until_ = until;
}

absl::Time Node::Wall() const {
  const Micros lost = std::min(world_->now(), wall_frozen_until_) - wall_frozen_at_;
  return kWallStart + absl::Microseconds(world_->now() - lost + wall_offset_ + wall_jumps_);
}

absl::Time Node::SteadyWall() const { return Wall() - absl::Microseconds(wall_jumps_); }

void Node::Tick() {
  AfterInThisLife(kTickInterval.Draw(&world_->random()), [this] { Tick(); });
  if (ticking_ || paused_ || !view().serving) return;
  const int64_t now_us = absl::ToUnixMicros(SteadyWall());
  const storage::v1::SchedulePage due =
      queue::ReadDueSchedules(store_->table(), now_us, schedules::kSchedulesPerCommandMax);
  if (due.schedules().empty()) return;
  ticking_ = true;
  Deliver(replica::SubmitCommand{kTickTicket, CommandClass::kNewWork, schedules::PlanTicks(due, SteadyWall()),
                                 Monotonic() + absl::Milliseconds(300), 0});
}

void Node::Step(replica::Event&& event) {
  const replica::Now now{Monotonic(), Wall()};
  const bool drained = std::holds_alternative<replica::Drained>(event);
  if (!drained) world_->Note(machine_, [&] { return absl::StrCat("> ", Describe(event)); });
  if (const auto* answer = std::get_if<replica::PeerAnswered>(&event)) wrong_node_checks_.Answered(*answer);
  if (stray_) NoteRejoining();
  replica::Effects effects = replica_->Step(now, std::move(event));
  const std::optional<absl::Time> wake_at = effects.wake_at;
  Append(effects.append);
  CheckStep(replica_->view(), drained);
  Perform(std::move(effects));
  if (running()) WakeAt(wake_at);
}

void Node::CheckStep(replica::View view, bool drained) {
  wrong_node_checks_.Stepped(view, disk_->written());
  if (drained && !world_->profile().many_histories) wrong_node_checks_.Drained(view);
  if (stray()) return;
  wrong_node_checks_.IsSound(view, disk_->written());
  // A node that it does not list is as good as dead. And a twin can give the permission that the other one holds.
  for (const Node* other : world_->machines()) {
    if (view.in_section && (!Lists(other->id()) || other->who_.twin)) view.section_without.push_back(other->id());
  }
  view.in_section = view.in_section && !who_.twin;
  world_->checks().Stepped(who_, view, disk_->written(), disk_->durable());
  if (view.clock.known() && drained && disk_->everything_durable()) clock_unsaved_ = false;
  if (!view.clock.known() && clock_unsaved_) world_->pace().OnGuess();
}

void Node::Append(const std::vector<PositionedRecord>& records) {
  for (const PositionedRecord& record : records) {
    world_->Note(machine_, [&] { return absl::StrCat("  [", record.position, "] ", Describe(record.record)); });
    const ProtocolChecks::LogEnd before = EndOf(disk_->written());
    if (!world_->profile().many_histories) CheckOldCopy(record.record);
    disk_->Append(record);
    if (stray()) continue;
    if (std::holds_alternative<WriteMetadata>(record.record)) CheckMetadata();
    const auto* append = std::get_if<AppendEntry>(&record.record);
    if (append != nullptr && append->entry.header.kind == EntryKind::kBarrier && before.accepted.node == id()) {
      const int64_t time_us = append->entry.header.cluster_time_us;
      world_->pace().OnBarrier(time_us - world_->oracle().SkippedUntil(time_us), world_->now());
    }
    world_->checks().Appended(who_, record.record, before, disk_->written());
  }
}

void Node::FalsifySent(peer::v1::Envelope* envelope) const {
  if (Sabotaged(Sabotage::kBlankPrepareCounts)) envelope->set_incarnation(ToInt(first_incarnation_));
  if (Sabotaged(Sabotage::kApplyVersionNotAgreed) && envelope->has_heartbeat()) {
    envelope->mutable_heartbeat()->set_apply_version(queue::kApplyVersion);
  }
  if (envelope->has_route() && NodeId{envelope->route().inner().source()} != id()) {
    peer::v1::Route& route = *envelope->mutable_route();
    if (Sabotaged(Sabotage::kRelayKeepsTheTtl)) route.set_ttl(route.ttl() + 1);
    if (Sabotaged(Sabotage::kNothingIsRelayed)) envelope->clear_body();
  }
}

void Node::ForgeReplies(const peer::v1::Envelope& sent) {
  peer::v1::Envelope reply;
  if (Sabotaged(Sabotage::kReplyBeforeCommit) && sent.prepare().entries_size() > 0) {
    const LogIndex last = sent.prepare().entries(sent.prepare().entries_size() - 1).index();
    *reply.mutable_prepare_ok()->mutable_epoch() = sent.prepare().epoch();
    reply.mutable_prepare_ok()->set_last_index(last);
    reply.mutable_prepare_ok()->set_last_hash(disk_->written().HashAt(last));
  } else if (Sabotaged(Sabotage::kBullyWithoutPromise) && sent.has_promise_request()) {
    *reply.mutable_promise()->mutable_epoch() = sent.promise_request().epoch();
    reply.mutable_promise()->set_pages(1);
  } else {
    return;
  }
  reply.set_source(sent.target());
  reply.set_target(sent.source());
  reply.set_incarnation(ToInt(world_->node(NodeId{sent.target()}).who().incarnation));
  AfterInThisLife(0, [this, reply] { Deliver(replica::PeerMessage{reply}); });
}

bool Node::CrashedByEffect() {
  if (!crash_after_.has_value()) return false;
  if (crash_after_->effects_left > 0) {
    --crash_after_->effects_left;
    return false;
  }
  Crash(crash_after_->kind);
  return true;
}

void Node::Perform(replica::Effects&& effects) {
  if (!effects.append.empty()) {
    StartSync();
    const bool metadata = std::holds_alternative<WriteMetadata>(effects.append.back().record);
    if (Sabotaged(metadata ? Sabotage::kPromiseNotSynced : Sabotage::kPrepareNotSynced)) {
      AfterInThisLife(0, [this, at = effects.append.back().position] { Deliver(replica::JournalSynced{at}); });
    }
  }
  for (const Node* other : world_->machines()) {
    if (effects.incarnation.has_value() && other != this) world_->network().BreakStream(machine_, other->machine_);
  }
  if (effects.peers.has_value()) ListPeers(*effects.peers);
  for (peer::v1::Envelope& envelope : effects.send) {
    if (CrashedByEffect()) return;
    FalsifySent(&envelope);
    ForgeReplies(envelope);
    world_->Note(machine_, [&] { return absl::StrCat("  < ", Describe(envelope)); });
    if (stray()) {
      world_->checks().StraySent(who_, envelope);
    } else {
      world_->checks().Sent(who_, envelope, disk_->durable());
    }
    world_->network().Send(machine_, std::move(envelope));
  }
  for (const replica::Reply& reply : effects.reply) {
    if (CrashedByEffect()) return;
    Answer(reply);
  }
  if (CrashedByEffect()) return;
  if (!effects.apply.empty()) QueueApply(std::move(effects.apply));
  reads_.insert(reads_.end(), effects.read.begin(), effects.read.end());
  StartRead();
  for (const replica::CopyState& copy : effects.copy) BeginCopy(copy);
  for (const replica::InstallState& install : effects.install) Install(install);
  for (const replica::TraceEvent& event : effects.trace) {
    world_->OnEvent(this, event.text);
    world_->Note(machine_, [&] { return absl::StrCat("  * ", event.text); });
  }
}

bool Node::works() {
  const Micros bad_until = std::max({disk_stalled_until_, store_stalled_until_, disk_fails_until_, inbox_full_until_});
  return running() && !paused_ && world_->now() >= bad_until && !disk_low_ && !wiped() && disk_->Faulty().empty() &&
         !state_damaged();
}

void Node::StallDisk(Micros until) {
  disk_stalled_until_ = until;
  AfterInThisLife(std::max<Micros>(0, until - world_->now()), [this] {
    FinishSync();
    if (running()) FinishRead();
  });
}

void Node::StallReads(Micros until) {
  reads_stalled_until_ = until;
  world_->scheduler().At(until, [this] {
    if (running()) FinishRead();
  });
}

void Node::StartSync() {
  if (syncing_ || disk_->everything_durable()) return;
  syncing_ = true;
  disk_->BeginGroup();
  const DiskProfile& profile = world_->profile().disk;
  Random& random = world_->random();
  Micros delay = profile.sync.Draw(&random);
  if (random.Chance(profile.stall_chance)) delay += profile.stall.Draw(&random);
  sync_ends_ = world_->now() + delay;
  AfterInThisLife(delay, [this] { FinishSync(); });
}

void Node::FinishSync() {
  if (!syncing_ || world_->now() < std::max(sync_ends_, disk_stalled_until_)) return;
  syncing_ = false;
  if (world_->now() < disk_fails_until_) {
    if (Sabotaged(Sabotage::kFailedSyncIgnored)) return Deliver(replica::JournalSynced{disk_->appended_position()});
    return Crash(CrashKind::kPowerLoss);  // never retried, because the page cache may have lost the data
  }
  Deliver(replica::JournalSynced{disk_->SyncGroup()});
  if (running()) StartSync();
}

void Node::QueueApply(std::vector<replica::ApplyEntry> entries) {
  for (replica::ApplyEntry& entry : entries) {
    if (!stray()) world_->checks().Applying(who_, entry.entry, disk_->durable());
    if (entry.entry.header.index != applied_handed_over_ + 1) {
      throw Violation("entries are applied in order, each once",
                      absl::StrCat("node ", ToInt(id()), " applies entry ", entry.entry.header.index, " after ",
                                   applied_handed_over_));
    }
    if (installing_) throw Violation("no entry is applied while a task state is installed", "");
    ++applied_handed_over_;
    to_apply_.push_back(std::move(entry));
  }
  StartApply();
}

void Node::StartApply() {
  if (applying_ || to_apply_.empty()) return;
  applying_ = true;
  AfterInThisLife(world_->profile().disk.apply.Draw(&world_->random()), [this] { FinishApply(); });
}

void Node::FinishApply() {
  if (world_->now() < store_stalled_until_) {
    return AfterInThisLife(kStallPollInterval, [this] { FinishApply(); });
  }
  applying_ = false;
  std::vector<replica::ApplyEntry> entries = std::move(to_apply_);
  to_apply_.clear();
  if (store_->damage() == StateDamage::kUnusable) return;
  replica::Applied applied;
  for (const replica::ApplyEntry& entry : entries) Apply(entry, &applied.results);
  applied.state = store_->machine().applied();
  applied.hints = store_->machine().TakeHints();
  if (!stray() && applied.state.index == world_->oracle().last_index()) world_->oracle().CheckHints(applied.hints);
  if (world_->random().Chance(world_->profile().disk.flush_chance)) {
    store_->Flush();
    ReleaseJournal();
  }
  TellLeaseNews(applied.hints.lease_news);
  Deliver(std::move(applied));
  if (running()) StartApply();
}

void Node::TellLeaseNews(std::span<const LeaseNews> news) const {
  if (!news.empty() && world_->clients() != nullptr) world_->clients()->OnLeaseNews(*this, news);
}

void Node::Apply(const replica::ApplyEntry& entry, std::vector<queue::EntryResult>* results) {
  if (world_->profile().upgrade && entry.entry.header.kind == EntryKind::kBatch) {
    storage::v1::Batch batch;
    std::ignore = batch.ParseFromString(*entry.entry.body);
    if (batch.apply_version() > apply_version_) {
      throw Violation("17 every member can apply a batch", absl::StrCat("node ", ToInt(id()), " is too old for it"));
    }
  }
  QueueOracle& oracle = world_->oracle();
  const bool first = !stray() && entry.entry.header.index == oracle.last_index() + 1;
  const bool wanted = entry.results_wanted || first;
  queue::EntryResult result =
      store_->machine().Apply(entry.entry, wanted ? queue::Results::kWanted : queue::Results::kNone);
  if (!stray()) world_->checks().Applied(who_, store_->machine().applied());
  if (first) {
    oracle.Committed(entry.entry, result.results);
    oracle.CheckCounts(store_->table());
    if (entry.entry.header.index % kEntriesPerGroupCheck == 0) {
      oracle.CheckGroups(store_->table(), store_->machine().lease_index());
    }
    CheckHolds(store_->table(), entry.entry, world_->profile().options.planted_bug);
  }
  if (entry.results_wanted) results->push_back(std::move(result));
}

void Node::StartRead() {
  if (reading_ || reads_.empty()) return;
  reading_ = true;
  const Micros delay = world_->profile().disk.read.Draw(&world_->random());
  read_ends_ = world_->now() + delay;
  AfterInThisLife(delay, [this] { FinishRead(); });
}

void Node::FinishRead() {
  if (!reading_ || world_->now() < std::max({read_ends_, disk_stalled_until_, reads_stalled_until_})) return;
  reading_ = false;
  const replica::ReadLog read = reads_.front();
  reads_.pop_front();
  Deliver(replica::LogRead{read.request, disk_->Read(read.from, read.to, read.bytes_max), disk_->first_index()});
  if (running()) StartRead();
}

void Node::ReleaseJournal() {
  const std::optional<LogIndex> retain = world_->profile().disk.retain_entries;
  if (!retain.has_value()) return;
  const LogIndex flushed = store_->machine().applied().index;
  const LogIndex kept = flushed - std::min(flushed, *retain);
  disk_->Release(std::min(flushed, std::max(view().wanted_from, kept)));
}

void Node::FlushAndRelease() {
  store_->Flush();
  disk_->Release(store_->machine().applied().index);
}

void Node::OpenStore() {
  store_->Open();
  if (store_->machine().applied().index + 1 < disk_->written().first_index()) {
    if (!copied_.has_value())
      throw Violation("journal order", "the log starts with a task state that was never copied");
    InstallCopied();
  }
  copied_.reset();
}

void Node::InstallCopied() {
  store_->Install(std::move(copied_->rows));
  copied_.reset();
  if (stray()) return;
  // The task state now contains entries that a power loss had torn, so they count as prepared.
  world_->checks().Prepared(who_, disk_->durable(), disk_->IntactLastIndex(store_->machine().applied().index));
}

bool Node::CanCopyFrom(NodeId source) {
  const Network& network = world_->network();
  return world_->node(source).running() && network.CanTalk(source, machine_);
}

void Node::FailCopy(uint64_t request) { Deliver(replica::StateCopied{request, std::nullopt}); }

void Node::BeginCopy(const replica::CopyState& copy) {
  copied_.reset();
  AfterInThisLife(world_->profile().network.delay.Draw(&world_->random()), [this, copy] { TakeCopy(copy); });
}

void Node::TakeCopy(const replica::CopyState& copy) {
  if (!CanCopyFrom(copy.source) || world_->node(copy.source).state_damaged()) return FailCopy(copy.request);
  const Node& source = world_->node(copy.source);
  const queue::TaskMachine& machine = source.store_->machine();
  Copied copied{.source = copy.source,
                .rows = source.store_->table(),
                .state = machine.applied(),
                .configuration = machine.configuration(),
                .prefix = source.disk_->durable().PrefixThrough(machine.applied().index)};
  AfterInThisLife(
      world_->profile().disk.copy.Draw(&world_->random()),
      [this, copy, copied = std::move(copied), life = source.life()] { FinishCopy(copy.request, copied, life); });
}

void Node::FinishCopy(uint64_t request, Copied copied, uint64_t source_life) {
  const Node& source = world_->node(copied.source);
  if (!CanCopyFrom(copied.source) || source.life() != source_life) return FailCopy(request);
  if (Sabotaged(Sabotage::kSnapshotWithoutItsIndex)) {
    std::string meta, key;
    copied.rows.Get(queue::KindKey(queue::RowKind::kMeta, &key), &meta);
    copied.rows = source.store_->table();
    copied.rows.Put(key, meta);
  }
  disk_->KeepCopied(copied.prefix);
  replica::StateCopied::Copy copy{copied.state, copied.configuration};
  if (Sabotaged(Sabotage::kStateInstalledTooEarly)) store_->Install(copied.rows);
  copied_ = std::move(copied);
  Deliver(replica::StateCopied{request, std::move(copy)});
}

void Node::Install(const replica::InstallState& install) {
  installing_ = true;
  AfterInThisLife(world_->profile().disk.apply.Draw(&world_->random()), [this, install] {
    if (applying_ || !to_apply_.empty()) return Install(install);
    InstallCopied();
    const LeaseNews gap{.kind = LeaseNews::kGap};
    TellLeaseNews({&gap, 1});
    installing_ = false;
    differs_in_life_.reset();
    applied_handed_over_ = store_->machine().applied().index;
    if (!stray()) world_->checks().Applied(who_, store_->machine().applied());
    Deliver(replica::StateInstalled{store_->machine().applied()});
  });
}

}  // namespace fila::sim
