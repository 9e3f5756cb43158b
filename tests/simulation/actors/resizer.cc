#include "tests/simulation/actors/resizer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace fila::sim {
namespace {

void RestartUpgraded(Node* node) {
  node->Crash(CrashKind::kKill);
  node->Upgrade();
  node->Start();
}

bool IsDone(const storage::v1::ChangeMember& change, const Configuration& voters) {
  return voters.HasId(NodeId{change.node_id()}) != change.remove();
}

}  // namespace

Resizer::Resizer(World* world, DiskBudget* budget, Nemesis* nemesis)
    : world_(world), budget_(budget), nemesis_(nemesis) {
  if (profile().founders.empty()) return;
  for (const auto& node : world_->nodes()) {
    node->SetPeers(profile().founders);
    if (std::ranges::count(profile().founders, node->id()) == 0) node->GoAway();
  }
}

void Resizer::Start() {
  if (!profile().founders.empty()) ActLater();
}

void Resizer::ActLater() {
  world_->scheduler().After(profile().interval.Draw(&random()), [this] {
    if (finished_) return;
    if (world_->checks().formed() && !world_->HidesOldCopy()) Act();
    ActLater();
  });
}

void Resizer::Act() {
  if (plan_.node_id() == 0 || IsDone(plan_, voters()) || random().Chance(0.1)) Plan();
  Node& subject = world_->node(NodeId{plan_.node_id()});
  if (subject.gone() && !plan_.remove() && world_->KeepsMachines()) return;
  if (!subject.upgraded()) RestartUpgraded(&subject);  // or the handshake would keep it out after the change
  if (!plan_.remove() && subject.gone()) BringIn(&subject);
  for (const auto& node : world_->nodes()) {
    const bool relist = !profile().introduce && node->id() != world_->wrong_node() && ListIsOutdated(*node);
    const bool due = node->running() && (relist || !node->upgraded());
    if (due && random().Chance(profile().restart)) RestartUpgraded(node.get());
  }
  if (profile().introduce && !plan_.remove()) Introduce(subject);
  if (random().Chance(profile().late_copies)) SendLateCopy();
  plan_.set_seen_index(voters().index);
  Ask(plan_);
}

void Resizer::Plan() {
  const size_t size = voters().members.size();
  if (random().Chance(0.2)) wanted_voters_ = 0;
  while (wanted_voters_ == 0 || wanted_voters_ == size) wanted_voters_ = 1 + random().Below(world_->nodes().size());
  if (size < 3 && random().Chance(profile().regrow)) wanted_voters_ = 3;
  plan_.set_remove(wanted_voters_ < size);
  std::vector<NodeId> ids;
  for (const auto& node : world_->nodes()) {
    if (voters().HasId(node->id()) == plan_.remove()) ids.push_back(node->id());
  }
  const NodeId id = random().Pick(ids);
  plan_.set_node_id(ToInt(id));
  if (!plan_.remove() || !random().Chance(profile().dies_first) || !budget_->Allows(id, Harm::kLost)) return;
  if (world_->KeepsMachines() || world_->checks().reigns() == 0) return;  // only it may have the formation
  dead_.insert(id);
  world_->node(id).GoAway();
}

void Resizer::Ask(const storage::v1::ChangeMember& change) {
  Node* leader = world_->Leader();
  Node* asked = leader != nullptr && random().Chance(0.5) ? leader : &world_->node(world_->AnyNode());
  if (!asked->running() || asked->stray() || !budget_->Open(change)) return;
  asked->ChangeMember(change, [this, change](const CallOutcome& outcome) { OnAnswer(change, outcome); });
  // Before the CONFIG is sent, so the next leader can propose a rival one.
  if (asked == leader && random().Chance(0.3)) nemesis_->AimAt(leader, &world_->node(NodeId{change.node_id()}));
}

void Resizer::Introduce(const Node& node) {
  storage::v1::ChangeMember change;
  change.set_node_id(ToInt(node.id()));
  change.set_address(AddressOf(node.id()));
  change.set_incarnation(ToInt(node.who().incarnation));
  change.set_validate_only(true);
  Node& asked = world_->node(world_->AnyNode());
  if (asked.running() && !asked.stray()) asked.ChangeMember(change, [](const CallOutcome& /*outcome*/) {});
}

void Resizer::SendLateCopy() {
  std::vector<storage::v1::ChangeMember> undone = confirmed_;
  std::erase_if(undone, [this](const storage::v1::ChangeMember& change) { return IsDone(change, voters()); });
  if (!undone.empty()) Ask(random().Pick(undone));
}

void Resizer::CheckNotLate(const storage::v1::ChangeMember& change, LogIndex made) const {
  const std::vector<Configuration>& chosen = world_->checks().configurations();
  const NodeId id{change.node_id()};
  for (size_t i = 1; i < chosen.size() && chosen[i].index < made; ++i) {
    if (chosen[i].index <= change.seen_index() || chosen[i].HasId(id) == chosen[i - 1].HasId(id)) continue;
    throw Violation("a late copy of a change does nothing",
                    absl::StrCat("entry ", made, " changes node ", change.node_id(), " after entry ", chosen[i].index,
                                 ", but the request only knew entry ", change.seen_index()));
  }
}

void Resizer::OnAnswer(const storage::v1::ChangeMember& change, const CallOutcome& outcome) {
  if (outcome.end != CallEnd::kDone) return;
  budget_->Close(change);
  const storage::v1::ConfigurationOutcome& answer = outcome.result.configuration();
  if (answer.status() != storage::v1::CONFIGURATION_STATUS_ADMITTED) return;
  const std::vector<Configuration>& chosen = world_->checks().configurations();
  const auto made = std::ranges::find(chosen, answer.index(), &Configuration::index);
  const auto is_id_of = [](uint32_t id, Member voter) { return NodeId{id} == voter.id; };
  if (made == chosen.end() || !IsDone(change, *made) || !std::ranges::equal(answer.voters(), made->members, is_id_of)) {
    throw Violation("a confirmed change of the voters is committed",
                    absl::StrCat("entry ", answer.index(), " is not what was answered about node ", change.node_id()));
  }
  CheckNotLate(change, answer.index());
  confirmed_.push_back(change);
  if (change.remove() && !finished_) OnRemoved(&world_->node(NodeId{change.node_id()}));
}

void Resizer::OnRemoved(Node* node) {
  if (budget_->MayVote(node->id()) || world_->KeepsMachines() || !budget_->Allows(node->id(), Harm::kLost)) return;
  if (dead_.erase(node->id()) == 0 && random().Chance(0.4)) return;
  node->GoAway();
  if (!profile().introduce) DrawLists();
  if (!random().Chance(0.3)) return;
  world_->scheduler().After(world_->profile().faults.outage.Draw(&random()), [this, node] {
    if (!finished_ && node->gone() && !world_->KeepsMachines()) BringIn(node);
  });
}

void Resizer::BringIn(Node* node) {
  const bool removed = dead_.erase(node->id()) == 0 && !node->disk().durable().metadata().cluster_id.empty();
  if (removed && random().Chance(0.5)) {
    node->Wipe();
    world_->Note(node->id(), [] { return "has a new, empty disk"; });
  }
  node->ComeBack();
  if (profile().introduce) {
    DrawList(node);
  } else {
    DrawLists();
  }
  node->Start();
}

void Resizer::DrawLists() {
  for (const auto& node : world_->nodes()) DrawList(node.get());
}

void Resizer::DrawList(Node* node) {
  std::vector<NodeId> peers;
  for (const auto& peer : world_->nodes()) {
    if (peer.get() == node || IsNeeded(*peer) || random().Chance(profile().lists_absent)) peers.push_back(peer->id());
  }
  node->SetPeers(std::move(peers));
}

bool Resizer::ListIsOutdated(const Node& node) const {
  return std::ranges::any_of(world_->nodes(), [&](const auto& peer) {
    return IsNeeded(*peer) && !std::ranges::binary_search(node.peers(), peer->id());
  });
}

void Resizer::Finish() {
  finished_ = true;
  // A removal that is still open would forget an address.
  if (profile().introduce && world_->checks().formed()) DrawLists();
  for (const auto& node : world_->nodes()) {
    if (dead_.contains(node->id())) node->ComeBack();
    if (node->running() && ListIsOutdated(*node)) RestartUpgraded(node.get());
  }
}

}  // namespace fila::sim
