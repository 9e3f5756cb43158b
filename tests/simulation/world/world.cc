#include "tests/simulation/world/world.h"

#include <algorithm>
#include <utility>

namespace fila::sim {
namespace {

// Far beyond what any run needs.
constexpr uint64_t kStepsMax = 400'000;

}  // namespace

World::World(Profile profile, uint64_t seed, Trace* trace)
    : profile_(std::move(profile)),
      random_(seed),
      trace_(trace),
      checks_(profile_.nodes),
      network_(this, profile_.nodes + 1) {
  for (size_t i = 1; i <= profile_.nodes; ++i) {
    const NodeId id{static_cast<uint32_t>(i)};
    machines_.push_back(nodes_.emplace_back(std::make_unique<Node>(this, id, id)).get());
  }
}

void World::AddTwin(NodeId id) {
  twin_ = std::make_unique<Node>(this, id, NodeId{static_cast<uint32_t>(nodes_.size() + 1)});
  twin_->Upgrade();
  machines_.push_back(twin_.get());
}

std::vector<Node*> World::Present() {
  std::vector<Node*> present;
  present.reserve(nodes_.size());
  for (const auto& node : nodes_) {
    if (!node->gone()) present.push_back(node.get());
  }
  return present;
}

std::vector<const Configuration*> World::ConfigurationsFrom(LogIndex index) const {
  std::vector<const Configuration*> found;
  for (const Configuration& chosen : checks_.configurations()) {
    if (chosen.index >= index) found.push_back(&chosen);
  }
  for (const auto& node : nodes_) {
    for (const LogModel* log : {&node->disk().written(), &node->disk().durable()}) {
      if (checks_.HasConfigInDoubt(*log)) found.push_back(log->last_config());
    }
  }
  return found;
}

bool World::HidesOldCopy() const {
  return std::ranges::any_of(nodes_, [](const auto& node) { return node->known_old(); });
}

void World::OnEvent(Node* node, const std::string& text) {
  const std::string name = text.substr(0, text.find(' '));
  ++events_[name];
  if (watcher_) watcher_(node, name);
}

Node* World::Leader() {
  Node* leader = nullptr;
  Epoch highest;
  for (const auto& node : nodes_) {
    if (!node->running() || node->stray()) continue;
    const replica::View view = node->view();
    if (!view.serving || view.accepted < highest) continue;
    highest = view.accepted;
    leader = node.get();
  }
  return leader;
}

bool World::RunUntil(Micros until, const std::function<bool()>& done) {
  while (!done()) {
    if (scheduler_.steps() > kStepsMax) throw Violation("liveness", "the run takes too many steps");
    if (!scheduler_.RunNext(until)) return done();
  }
  return true;
}

}  // namespace fila::sim
