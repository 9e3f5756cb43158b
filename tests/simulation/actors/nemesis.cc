#include "tests/simulation/actors/nemesis.h"

#include <algorithm>
#include <iterator>

namespace fila::sim {
namespace {

constexpr Micros kReplaceAgain = 100 * kMillisecond;

constexpr Micros kTransferDeadline = kSecond;
// A terminated process ends at most this long after the deadline of its handover.
constexpr Micros kStopSlack = 50 * kMillisecond;
constexpr Span kCopyAge{100 * kMillisecond, 700 * kMillisecond};
constexpr Span kLastWords{0, 10 * kMillisecond};  // for AimAt: from a partition until the leader dies
// For ForgetGrant.
constexpr Micros kGrantGiven = 6 * kMillisecond;                   // until the giver restarts
constexpr Micros kGrantForgotten = 15 * kMillisecond;              // then giver and asker can't reach each other
constexpr Span kGrantStuck{20 * kMillisecond, 40 * kMillisecond};  // the asker can't reach the leader
constexpr uint64_t kClientAhead = 10'000;                          // Lamport ticks by which the asker is ahead

}  // namespace

Nemesis::Nemesis(World* world, Clients* clients, const DiskBudget* budget)
    : world_(world), clients_(clients), budget_(budget) {
  const FaultProfile& p = profile();
  faults_ = {{p.kill, &Nemesis::Kill},
             {p.power_loss, &Nemesis::PowerLoss},
             {p.kill_all, &Nemesis::KillAll},
             {p.power_loss_all, &Nemesis::PowerLossAll},
             {p.kill_leader, &Nemesis::KillLeader},
             {p.forget_grant, &Nemesis::ForgetGrant},
             {p.pause, &Nemesis::Pause},
             {p.cut_link, &Nemesis::CutLink},
             {p.isolate, &Nemesis::Isolate},
             {p.split, &Nemesis::Split},
             {p.bridge, &Nemesis::Bridge},
             {p.partial, &Nemesis::Partial},
             {p.break_stream, &Nemesis::BreakStream},
             {p.stall_disk, &Nemesis::StallDisk},
             {p.stall_store, &Nemesis::StallStore},
             {p.fail_disk, &Nemesis::FailDisk},
             {p.fill_inbox, &Nemesis::FillInbox},
             {p.disk_low, &Nemesis::DiskLow},
             {p.replace_state, &Nemesis::ReplaceState},
             {p.damage_state, &Nemesis::DamageState},
             {p.clock_jump, &Nemesis::ClockJump},
             {p.clock_freeze, &Nemesis::ClockFreeze},
             {p.wipe, &Nemesis::Wipe},
             {p.transfer, &Nemesis::Transfer},
             {p.terminate, &Nemesis::Terminate},
             {p.correct_clocks, &Nemesis::CorrectClocks},
             {p.old_copy, &Nemesis::OldCopy}};
  for (const auto& [weight, fault] : faults_) weight_ += weight;
}

void Nemesis::Start() {
  const std::vector<NodeId> ids = Shuffled();
  if (profile().only_a_minority) victims_.insert(ids.begin(), ids.begin() + (std::ssize(ids) - 1) / 2);
  if (world_->profile().resize.aimed > 0) {
    world_->set_watcher([this](Node* node, const std::string& name) { OnEvent(node, name); });
  }
  StrikeLater();
}

void Nemesis::StrikeLater() {
  world_->scheduler().After(profile().interval.Draw(&random()), [this] {
    if (healed_) return;
    RestartCrashed();
    if (random().Chance(0.3)) ReplaceWiped();
    Strike();
    StrikeLater();
  });
}

void Nemesis::Strike() {
  if (profile().step_crash > 0 && random().Chance(profile().step_crash)) {
    if (Node* node = AnyRunning(); node != nullptr) {
      node->CrashWithinEffects(random().Below(30),
                               profile().power_loss_at_step ? CrashKind::kPowerLoss : CrashKind::kKill);
    }
    return;
  }
  uint64_t at = random().Below(weight_);
  for (const auto& [weight, fault] : faults_) {
    if (at < weight) {
      (this->*fault)();
      return;
    }
    at -= weight;
  }
}

void Nemesis::OnEvent(Node* node, const std::string& name) {
  if (!name.ends_with("_member") && name != "configuration_committed") return;
  const std::vector<Configuration> configs = node->disk().written().Configurations();
  if (configs.size() < 2 || node->view().promised.node != node->id()) return;
  std::vector<Member> changed;
  std::ranges::set_symmetric_difference(configs[configs.size() - 2].members, configs.back().members,
                                        std::back_inserter(changed));
  world_->scheduler().After(0, [this, node, subject = changed.front().id] { AimAt(node, &world_->node(subject)); });
}

void Nemesis::AimAt(Node* leader, Node* subject) {
  if (healed_ || !random().Chance(world_->profile().resize.aimed)) return;
  if (world_->profile().no_call_may_fail || !MayHit(*leader)) return Strike();
  std::vector<NodeId> others = Shuffled();
  std::erase(others, leader->id());
  switch (random().Below(6)) {
    case 0:
      return Down(leader, PowerFailure());
    case 1:
      return MayHit(*subject) ? Down(subject, PowerFailure()) : Strike();
    case 2:
      return CutBetween({leader->id()}, others);
    case 3:  // only the subject hears of this step, and the leader dies
      std::erase(others, subject->id());
      CutBetween({leader->id()}, others);
      for (const NodeId other : others) world_->network().BreakStream(leader->id(), other);
      return world_->scheduler().After(kLastWords.Draw(&random()), [this, leader] {
        if (!healed_) Down(leader, CrashKind::kKill);
      });
    case 4:
      return world_->scheduler().After(world_->profile().disk.sync.Draw(&random()), [this] {
        if (!healed_ && victims_.empty()) PowerLossAll();
      });
    default:
      return Strike();
  }
}

Node* Nemesis::AnyRunning() {
  std::vector<Node*> running;
  for (const auto& node : world_->nodes()) {
    if (node->running() && MayHit(*node)) running.push_back(node.get());
  }
  return running.empty() ? nullptr : random().Pick(running);
}

size_t Nemesis::BadDisks() {
  size_t bad = 0;
  for (const auto& node : world_->nodes()) {
    if (node->wiped() || node->disk().MayBeFaulty() || node->state_damaged()) ++bad;
  }
  return bad;
}

void Nemesis::MaybeDamage(Node* node) {
  const LogModel& log = node->disk().durable();
  if (log.last_index() == 0 || !random().Chance(profile().damage_chance)) return;
  if (!budget_->Allows(node->id(), Harm::kDamaged)) return;
  // Usually one of the newest entries, because recovery has to decide what to do about those.
  const LogIndex reach = std::min<LogIndex>(log.last_index(), random().Chance(0.7) ? 4 : log.last_index());
  const LogIndex index = log.last_index() - random().Below(reach);
  node->mutable_disk()->Damage(index, random().Chance(0.5) ? Disk::Copies::kAll : Disk::Copies::kNewest);
  world_->Note(node->id(), [&] { return "loses the body of entry " + std::to_string(index); });
}

CrashKind Nemesis::PowerFailure() {
  return random().Chance(profile().torn_chance) ? CrashKind::kTorn : CrashKind::kPowerLoss;
}

void Nemesis::Down(Node* node, CrashKind kind) {
  node->Crash(kind);
  MaybeDamage(node);
  StartLater(node, Outage());
}

void Nemesis::StartLater(Node* node, Micros delay) {
  starts_pending_.insert(node->id());
  world_->scheduler().After(delay, [this, node] {
    starts_pending_.erase(node->id());
    if (node->state() == Node::State::kDown) node->Start();
  });
}

void Nemesis::RestartCrashed() {
  for (const auto& node : world_->nodes()) {
    if (node->state() == Node::State::kDown && !starts_pending_.contains(node->id())) StartLater(node.get(), Outage());
  }
}

void Nemesis::DownOne(CrashKind kind) {
  if (Node* node = AnyRunning(); node != nullptr) Down(node, kind);
}

void Nemesis::DownAll(CrashKind kind) {
  for (const auto& node : world_->nodes()) Down(node.get(), kind);
}

void Nemesis::KillLeader() {
  if (Node* leader = world_->Leader(); leader != nullptr && MayHit(*leader)) Down(leader, CrashKind::kKill);
}

// One follower, the asker, requests the write section. Another one, the giver, grants it, but the request to the leader
// is stuck. The giver restarts and forgets the grant. It only hears from the leader, whose Lamport clock is behind, so
// its own request for the section looks older than the asker's. Then all messages get through.
void Nemesis::ForgetGrant() {
  const Node* leader = world_->Leader();
  const std::vector<NodeId> ids = Shuffled();
  if (leader == nullptr || ids.size() < 3) return;
  std::vector<NodeId> followers;
  std::copy_if(ids.begin(), ids.end(), std::back_inserter(followers), [&](NodeId id) { return id != leader->id(); });
  Node& asker = world_->node(followers[0]);
  Node& giver = world_->node(followers[1]);
  if (!asker.running() || !giver.running()) return;
  CutFor({{asker.id(), leader->id()}}, kGrantStuck.Draw(&random()));
  Wish ahead{.kind = CallKind::kRead, .node = asker.id(), .deadline = kSecond};
  ahead.lamport = asker.view().lamport + kClientAhead;
  clients_->Make(kOperator, ahead);
  world_->scheduler().After(kGrantGiven, [this, asker = asker.id(), giver = &giver] {
    if (healed_ || !giver->running()) return;
    CutFor({{asker, giver->id()}, {giver->id(), asker}}, kGrantForgotten);
    giver->Crash(CrashKind::kKill);
    StartLater(giver, 0);
  });
}

void Nemesis::Pause() {
  if (Node* node = AnyRunning(); node != nullptr && !node->paused()) node->Pause(world_->now() + Outage());
}

void Nemesis::CutFor(const std::vector<std::pair<NodeId, NodeId>>& links, Micros outage) {
  for (const auto& [from, to] : links) {
    world_->network().Cut(from, to);
    if (random().Chance(0.3)) {
      world_->scheduler().After(random().Between(0, outage), [this, a = from, b = to] {
        if (!healed_) world_->network().BreakStream(a, b);
      });
    }
  }
  world_->scheduler().After(outage, [this, links] {
    for (const auto& [from, to] : links) world_->network().Heal(from, to);
  });
}

std::vector<NodeId> Nemesis::Shuffled() {
  std::vector<NodeId> ids;
  for (const Node* node : world_->Present()) ids.push_back(node->id());
  for (size_t i = ids.size(); i > 1; --i) std::swap(ids[i - 1], ids[random().Below(i)]);
  const auto victim = std::ranges::find_first_of(ids, victims_);
  if (victim != ids.end()) std::iter_swap(ids.begin(), victim);
  return ids;
}

void Nemesis::CutBetween(const std::vector<NodeId>& ones, const std::vector<NodeId>& others) {
  std::vector<std::pair<NodeId, NodeId>> links;
  const bool one_way = random().Chance(0.2);
  for (const NodeId one : ones) {
    for (const NodeId other : others) {
      links.emplace_back(one, other);
      if (!one_way) links.emplace_back(other, one);
    }
  }
  CutFor(links, Outage());
}

void Nemesis::CutLink() {
  const std::vector<NodeId> ids = Shuffled();
  if (ids.size() > 1) CutFor({{ids[0], ids[1]}}, Outage());
}

void Nemesis::Isolate() {
  const std::vector<NodeId> ids = Shuffled();
  CutBetween({ids[0]}, {ids.begin() + 1, ids.end()});
}

void Nemesis::Split() {
  const std::vector<NodeId> ids = Shuffled();
  const auto middle = static_cast<ptrdiff_t>(random().Below(ids.size()));
  CutBetween({ids.begin(), ids.begin() + middle}, {ids.begin() + middle, ids.end()});
}

void Nemesis::Bridge() {
  const std::vector<NodeId> ids = Shuffled();
  if (ids.size() < 3) return;
  const auto middle = static_cast<ptrdiff_t>(ids.size() / 2);
  CutBetween({ids.begin(), ids.begin() + middle}, {ids.begin() + middle + 1, ids.end()});
}

Nemesis::Links Nemesis::Chain(const std::vector<NodeId>& ids) {
  Links links;
  for (size_t i = 1; i < ids.size(); ++i) links.emplace_back(ids[i - 1], ids[i]);
  return links;
}

Nemesis::Links Nemesis::Star(const std::vector<NodeId>& ids) {
  Links links;
  for (size_t i = 1; i < ids.size(); ++i) links.emplace_back(ids[0], ids[i]);
  return links;
}

Nemesis::Links Nemesis::AllExcept(const Links& kept) {
  Links cut;
  for (const auto& from : world_->nodes()) {
    for (const auto& to : world_->nodes()) {
      const std::pair link(from->id(), to->id());
      const bool keep = std::find(kept.begin(), kept.end(), link) != kept.end() ||
                        std::find(kept.begin(), kept.end(), std::pair(link.second, link.first)) != kept.end();
      if (from != to && !keep) cut.push_back(link);
    }
  }
  return cut;
}

// Ng, Haridi, Carbone, "Omni-Paxos: Breaking the Barriers of Partial Connectivity", EuroSys 2023, section 2.
void Nemesis::Partial() {
  std::vector<NodeId> ids = Shuffled();
  if (ids.size() < 3) return;
  const Node* leader = world_->Leader();
  const auto at = leader == nullptr ? ids.end() : std::find(ids.begin(), ids.end(), leader->id());
  switch (random().Below(3)) {
    case 0:  // quorum loss: all nodes reach only one other, and that is not the leader
      if (at == ids.begin()) std::swap(ids.front(), ids.back());
      return CutFor(AllExcept(Star(ids)), Outage());
    case 1:  // constrained election: the same, but nobody reaches the leader
      if (at != ids.end()) std::iter_swap(at, ids.end() - 1);
      ids.pop_back();
      return CutFor(AllExcept(Star(ids)), Outage());
    default:  // chained
      return CutFor(AllExcept(Chain(ids)), Outage());
  }
}

void Nemesis::CutPermanently() {
  const std::vector<NodeId> ids = Shuffled();
  const bool chain = world_->profile().permanent_links == PermanentLinks::kChain;
  for (const auto& [from, to] : AllExcept(chain ? Chain(ids) : Star(ids))) {
    world_->network().Cut(from, to);
    if (random().Chance(0.3)) world_->network().BreakStream(from, to);
  }
}

void Nemesis::BreakStream() {
  const std::vector<NodeId> ids = Shuffled();
  if (ids.size() > 1) world_->network().BreakStream(ids[0], ids[1]);
}

void Nemesis::StallDisk() {
  if (Node* node = AnyRunning(); node != nullptr) node->StallDisk(world_->now() + profile().stall.Draw(&random()));
}

void Nemesis::StallStore() {
  if (Node* node = AnyRunning(); node != nullptr) node->StallStore(world_->now() + Outage());
}

void Nemesis::FailDisk() {
  if (Node* node = AnyRunning(); node != nullptr) node->FailDisk(world_->now() + Outage());
}

void Nemesis::FillInbox() {
  if (Node* node = AnyRunning(); node != nullptr) node->FillInbox(world_->now() + Outage());
}

void Nemesis::DiskLow() {
  Node* node = AnyRunning();
  if (node == nullptr) return;
  node->Deliver(replica::DiskSpace{true});
  world_->scheduler().After(Outage(), [node] { node->Deliver(replica::DiskSpace{false}); });
}

// A real node gets this order in an entry, so its state is never empty.
void Nemesis::ReplaceState() {
  Node* node = AnyRunning();
  if (node != nullptr && node->applied().index > 0) node->ReplaceState();
}

void Nemesis::DamageState() {
  Node* node = AnyRunning();
  if (node == nullptr || !budget_->Allows(node->id(), Harm::kDamaged)) return;
  node->DamageState(random().Chance(0.5) ? StateDamage::kSomeRows : StateDamage::kUnusable);
  if (random().Chance(0.3) && node->running()) Down(node, CrashKind::kKill);
}

void Nemesis::ClockJump() {
  if (Node* node = AnyRunning(); node != nullptr) {
    node->JumpWallClock(random().Between(-3600 * kSecond, 3600 * kSecond));
  }
}

void Nemesis::CorrectClocks() {
  const Micros by = random().Between(-3600 * kSecond, 3600 * kSecond);
  for (const auto& node : world_->nodes()) node->JumpWallClock(by);
}

void Nemesis::ClockFreeze() {
  if (Node* node = AnyRunning(); node != nullptr) node->FreezeWallClock(world_->now() + Outage());
}

void Nemesis::Wipe() {
  if (!world_->checks().formed() || world_->KeepsMachines()) return;
  for (const Node* node : world_->Present()) {
    if (node->disk().durable().metadata().cluster_id.empty()) return;
  }
  Node* node = AnyRunning();
  if (node == nullptr || node->wiped() || !budget_->Allows(node->id(), Harm::kLost)) return;
  node->Crash(CrashKind::kPowerLoss);
  if (node->can_swap() && random().Chance(0.4)) {
    node->SwapDisks();
    world_->Note(node->id(), [] { return "has the disk again that was replaced"; });
  } else {
    node->Wipe();
    if (world_->profile().resize.introduce) node->SetPeersToAll();
    world_->Note(node->id(), [] { return "has a new, empty disk"; });
  }
  StartLater(node, Outage());
}

// The protocol only survives this if the node can't find a majority among those that don't know.
void Nemesis::OldCopy() {
  Node* node = AnyRunning();
  if (node == nullptr || !node->disk().everything_durable()) return;
  const std::shared_ptr<const Image> image = node->TakeImage();
  if (image == nullptr || image->OfSoleVoter()) return;  // that one is for Mistakes, which repairs the node
  world_->scheduler().After(kCopyAge.Draw(&random()), [this, node, image] {
    if (healed_ || BadDisks() > 0 || world_->KeepsMachines()) return;
    if (image->disk.incarnation() != node->who().incarnation || !node->AllKnowIsOld(*image)) return;
    if (node->gone() || !budget_->Allows(node->id(), Harm::kLost)) return;
    node->Crash(CrashKind::kKill);
    node->PutBack(*image);
    StartLater(node, Outage());
  });
}

void Nemesis::ReplaceWiped() {
  for (const auto& node : world_->nodes()) {
    Node* asked = AnyRunning();
    if (node->wiped() && !world_->checks().IsMember(node->who()) && asked != nullptr) asked->ReplaceMember(node->id());
  }
}

void Nemesis::KeepReplacing() {
  ReplaceWiped();
  world_->scheduler().After(kReplaceAgain, [this] { KeepReplacing(); });
}

void Nemesis::Transfer() {
  Wish wish{.kind = CallKind::kTransfer, .deadline = kTransferDeadline};
  wish.node = world_->AnyNode();
  if (random().Chance(0.8)) wish.transfer_to = world_->AnyNode();
  clients_->Make(kOperator, wish);
}

// Like SIGTERM: the process hands over leadership, runs for a little longer, and ends.
void Nemesis::Terminate() {
  Node* node = random().Chance(0.7) ? world_->Leader() : AnyRunning();
  if (node == nullptr || !node->running() || !MayHit(*node) || !terminated_.insert(node->life()).second) return;
  const Micros limit = profile().outage.Draw(&random());
  clients_->Make(kOperator, {.kind = CallKind::kLeave, .node = node->id(), .deadline = limit});
  world_->scheduler().After(limit + random().Between(0, kStopSlack), [this, node, life = node->life()] {
    if (!healed_ && node->running() && node->life() == life) Down(node, CrashKind::kKill);
  });
}

void Nemesis::HealAll() {
  healed_ = true;
  world_->network().Calm();
  world_->network().HealAll();
  for (const auto& node : world_->nodes()) {
    node->CancelCrash();
    node->FillInbox(world_->now());
    node->FailDisk(world_->now());
    node->StallDisk(world_->now());
    node->StallStore(world_->now());
    // A terminated process still ends.
    if (node->running() && terminated_.contains(node->life())) node->Crash(CrashKind::kKill);
    StartLater(node.get(), random().Between(0, 20 * kMillisecond));
    if (node->running()) node->Deliver(replica::DiskSpace{false});
  }
  KeepReplacing();
}

}  // namespace fila::sim
