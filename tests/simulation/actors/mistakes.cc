#include "tests/simulation/actors/mistakes.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/world/site.h"

namespace fila::sim {
namespace {

constexpr Span kBetweenMistakes{5 * kMillisecond, 100 * kMillisecond};
constexpr Span kBetweenSteps{kMillisecond, 15 * kMillisecond};
constexpr int kLoneStartsMax = 30;

bool LeadsAlone(const Node& node) { return node.stray() && node.running() && node.view().serving; }

}  // namespace

void Mistakes::KeepSurvivor() {
  const std::vector<Node*> founders = world_->Present();
  if (!profile().survivor || founders.size() < 3) return;
  Node* node = random().Pick(founders);
  node->SurviveOtherCluster();
  ThenWait(profile().unnoticed.Draw(&random()));
  Then([this, node] { GiveEmptyDisk(node); });
  ThenRestart(node, {});
  Make(node, "survivor");
}

void Mistakes::Start() {
  if (profile().reinstall + profile().image + profile().wrong_list + profile().twin + profile().staging == 0) return;
  for (const Node* node : world_->Present()) Remember(*node);
  BeginLater();
}

void Mistakes::BeginLater() {
  world_->scheduler().After(kBetweenMistakes.Draw(&random()), [this] {
    if (finished_) return;
    Node& node = world_->node(world_->AnyNode());
    if (node.id() != world_->wrong_node()) Remember(node);
    if (MayBegin()) Begin(&node);
    BeginLater();
  });
}

void Mistakes::Remember(const Node& node) {
  const Metadata& metadata = node.disk().durable().metadata();
  if (metadata.cluster_id.empty() || !node.running() || node.known_old()) return;
  Past& past = past_[node.id()];
  if (std::ranges::count(past.lists, node.peers()) == 0) past.lists.push_back(node.peers());
  const bool same_voters =
      !past.images.empty() && past.images.back()->disk.durable().metadata().voters == metadata.voters;
  if (same_voters && !random().Chance(0.1)) return;
  if (auto image = node.TakeImage(); image != nullptr) past.images.push_back(std::move(image));
}

// A node that does not know the voters yet would follow the wrong one, and that makes two.
bool Mistakes::MayBegin() {
  if (!world_->checks().formed() || world_->KeepsMachines() || resizer_->MissesNode()) return false;
  return std::ranges::all_of(world_->Present(), [this](const Node* node) {
    const Metadata& metadata = node->disk().durable().metadata();
    return !metadata.cluster_id.empty() && metadata.voters.index == world_->checks().voters().index;
  });
}

void Mistakes::Begin(Node* node) {
  const MistakeProfile& weights = profile();
  const uint64_t at =
      random().Below(weights.wrong_list + weights.reinstall + weights.twin + weights.staging + weights.image);
  if (at < weights.wrong_list) return UseWrongList(node);
  if (!budget_->Allows(node->id(), Harm::kLost)) return;
  if (at < weights.wrong_list + weights.reinstall) return Reinstall(node);
  if (at < weights.wrong_list + weights.reinstall + weights.twin) return StartTwin(node);
  if (at < weights.wrong_list + weights.reinstall + weights.twin + weights.staging) return UseStagingDisk(node);
  PutImageBack(node);
}

void Mistakes::Make(Node* node, const std::string& kind) {
  world_->Note(node->id(), [&] { return "the operator makes a mistake: " + kind; });
  made_.insert(kind);
  world_->set_wrong_node(node->id());
  StepLater();
}

void Mistakes::StepLater() {
  world_->scheduler().After(kBetweenSteps.Draw(&random()), [this] {
    if (steps_.front()()) steps_.pop_front();
    if (!steps_.empty()) return StepLater();
    world_->set_wrong_node(kNoNode);
  });
}

void Mistakes::Reinstall(Node* node) {
  GiveEmptyDisk(node);
  ThenRunAlone(node);
  ThenRepair(node);
  Make(node, "reinstall");
}

void Mistakes::PutImageBack(Node* node) {
  const std::shared_ptr<const Image> image = OldImage(*node);
  if (image == nullptr) return;
  node->Crash(CrashKind::kKill);
  node->PutBack(*image);
  if (random().Chance(0.7)) ThenRunAlone(node);
  if (node->stray() && random().Chance(0.7)) {
    // Each start raises its epoch.
    steps_.emplace_back([this, node, starts = 0]() mutable {
      if (!LeadsAlone(*node)) return finished_ || node->peers().size() > 1;
      const auto is_behind = [node](const Node* other) {
        return other == node || other->disk().written().promised().round < node->view().accepted.round;
      };
      const bool passed = std::ranges::all_of(world_->Present(), is_behind);
      if (passed) made_.insert("epoch passed");
      if (passed || ++starts > kLoneStartsMax) return true;
      node->Crash(CrashKind::kKill);
      node->Start();
      return false;
    });
  }
  ThenRepair(node);
  Make(node, node->stray() ? "image of a sole voter" : "image");
}

void Mistakes::UseStagingDisk(Node* node) {
  Images copies;
  LogIndex shared = 0;  // at most
  for (const Node* each : world_->Present()) {
    const std::shared_ptr<const Image> copy = each->TakeImage();
    if (copy == nullptr || !each->upgraded() || world_->checks().HasConfigInDoubt(copy->disk.durable())) return;
    shared = std::max(shared, copy->disk.durable().last_index());
    copies.emplace(each->id(), *copy);
  }
  const Images staged = RunInStaging(copies, world_->profile().nodes, random().Next());
  if (staged.empty() || staged.at(node->id()).disk.durable().commit() <= shared) return;
  // A node whose log is a part of both histories can't tell them apart.
  steps_.emplace_back([this, node, shared, image = staged.at(node->id())] {
    const auto has_gone_on = [shared](const Node* each) { return each->disk().durable().commit() > shared; };
    if (!std::ranges::all_of(world_->Present(), has_gone_on)) return finished_;
    node->Crash(CrashKind::kKill);
    node->PutInFromElsewhere(image);
    made_.insert("disk from staging");
    return true;
  });
  ThenRepair(node);
  Make(node, "staging");
}

void Mistakes::UseWrongList(Node* node) {
  ThenRunAlone(node);
  ThenRepair(node);
  Make(node, "wrong list");
}

void Mistakes::StartTwin(Node* node) {
  if (!node->upgraded()) return;  // its twin would report another version for the same id
  if (world_->twin() == nullptr) world_->AddTwin(node->id());
  Node* twin = world_->twin();
  if (twin->id() != node->id()) return;
  const std::shared_ptr<const Image> image = random().Chance(0.7) ? OldImage(*node) : nullptr;
  twin->Wipe();
  if (image != nullptr) twin->PutBack(*image);
  twin->Start();
  ThenWait(profile().unnoticed.Draw(&random()));
  Then([twin] { twin->Crash(CrashKind::kPowerLoss); });
  // Until its last messages have arrived, a leader may still admit its disk.
  ThenWait(absl::ToInt64Microseconds(2 * world_->profile().options.heartbeat_timeout));
  Make(node, image == nullptr ? "blank twin" : "cloned twin");
}

// Rule 14 only survives an older copy of a voter if that finds no majority among the nodes that don't know.
std::shared_ptr<const Image> Mistakes::OldImage(const Node& node) {
  const std::vector<const Configuration*> voters = world_->ConfigurationsFrom(world_->checks().voters().index);
  std::vector<std::shared_ptr<const Image>> images = past_[node.id()].images;
  std::erase_if(images, [&](const std::shared_ptr<const Image>& image) {
    if (image->OfSoleVoter()) return image->disk.durable().metadata().voters.index == voters.front()->index;
    const Member disk{.id = node.id(), .incarnation = image->disk.incarnation()};
    if (disk.incarnation == node.who().incarnation) return !node.AllKnowIsOld(*image);
    return std::ranges::any_of(voters, [disk](const Configuration* each) { return each->Has(disk); });
  });
  if (images.empty()) return nullptr;
  return random().Chance(0.5) ? images.front() : random().Pick(images);
}

void Mistakes::Then(std::function<void()> action) {
  steps_.emplace_back([action = std::move(action)] {
    action();
    return true;
  });
}

void Mistakes::ThenWait(Micros time) {
  steps_.emplace_back([this, time, until = Micros{0}]() mutable {
    if (until == 0) until = world_->now() + time;
    return world_->now() >= until;
  });
}

void Mistakes::ThenRestart(Node* node, std::vector<NodeId> peers) {
  Then([node, peers = std::move(peers)] {
    node->Crash(CrashKind::kKill);
    node->SetWrongPeers(peers);
    node->Start();
  });
}

void Mistakes::ThenRunAlone(Node* node) {
  node->SetWrongPeers({node->id()});  // also if the nemesis starts it first
  ThenRestart(node, {node->id()});
  ThenWait(kBetweenMistakes.Draw(&random()));
  for (uint64_t tasks = random().Below(4); tasks > 0; --tasks) {
    Then([node] {
      if (LeadsAlone(*node)) node->EnqueueAlone();
    });
  }
}

void Mistakes::ThenRepair(Node* node) {
  const std::vector<std::vector<NodeId>>& lists = past_[node->id()].lists;
  if (!lists.empty() && random().Chance(0.4)) {
    ThenRestart(node, random().Pick(lists));
    ThenWait(profile().unnoticed.Draw(&random()));
  }
  if (world_->profile().resize.introduce) node->SetPeersToAll();
  ThenRestart(node, {});
  ThenWait(profile().unnoticed.Draw(&random()));
  steps_.emplace_back([this, node] {
    if (!node->stray()) return true;
    const bool set_aside = node->running() && node->view().set_aside;
    if (!set_aside && world_->checks().voters().HasId(node->id())) return false;
    if (set_aside) made_.insert("set aside");
    GiveEmptyDisk(node);
    node->Start();
    return true;
  });
}

void Mistakes::GiveEmptyDisk(Node* node) {
  node->Crash(CrashKind::kPowerLoss);
  node->Wipe();
  world_->Note(node->id(), [] { return "has a new, empty disk"; });
}

}  // namespace fila::sim
