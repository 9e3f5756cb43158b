#include "tests/simulation/world/site.h"

#include <utility>

namespace fila::sim {
namespace {

constexpr Micros kSitePatience = 10 * kSecond;
constexpr Micros kSitePollInterval = 5 * kMillisecond;

Profile ProfileOfSite(size_t nodes, uint64_t seed, PlantedBug bug) {
  Random random(~seed);
  Profile profile;
  profile.nodes = nodes;
  profile.many_histories = true;
  profile.disk.flush_chance = random.Chance(0.5) ? 0.5 : 0;
  if (random.Chance(0.5)) profile.disk.retain_entries = 1;
  replica::Options& options = profile.options;
  options.planted_bug = bug;
  options.preempt = random.Chance(0.5);
  options.heartbeat_interval = absl::Milliseconds(25);
  options.heartbeat_timeout = options.prepare_timeout = absl::Milliseconds(100);
  options.election_timeout = absl::Milliseconds(50);
  options.remember_interval = random.Chance(0.7) ? absl::Milliseconds(200) : absl::Seconds(100);
  return profile;
}

}  // namespace

Site::Site(size_t nodes, uint64_t seed, PlantedBug bug, Trace::Mode mode)
    : trace_(mode), world_(ProfileOfSite(nodes, seed, bug), seed, &trace_) {}

Node* Site::Leader() const {
  Node* leader = nullptr;
  for (Node* node : nodes()) {
    if (!node->running() || !node->view().serving) continue;
    if (leader == nullptr || node->view().accepted > leader->view().accepted) leader = node;
  }
  return leader;
}

void Site::Await(const std::string& what, const std::function<bool()>& done) {
  for (Micros waited = 0; !done(); waited += kSitePollInterval) {
    if (waited > kSitePatience) throw Violation("liveness", what);
    Run(kSitePollInterval);
  }
}

void Site::StartWith(const Images& images) {
  for (const auto& [id, image] : images) {
    Node& node = world_.node(id);
    node.Crash(CrashKind::kKill);
    node.PutInFromElsewhere(image);
    node.Start();
  }
}

void Site::Restart(const std::vector<Node*>& nodes) {
  for (Node* node : nodes) {
    node->Crash(world_.random().Chance(0.5) ? CrashKind::kKill : CrashKind::kPowerLoss);
    node->Start();
  }
}

void Site::AddTasks(uint64_t tasks) {
  for (; tasks > 0; --tasks) {
    Await("a leader serves", [this] { return Leader() != nullptr; });
    const LogIndex before = Leader()->view().last_index;
    Leader()->EnqueueAlone();
    Await("a task is committed", [&] { return Leader() != nullptr && Leader()->view().commit > before; });
  }
}

Images Site::CopyDisks() const {
  Images images;
  for (const Node* node : nodes()) images.emplace(node->id(), node->CopyDisk());
  return images;
}

Images RunInStaging(const Images& disks, size_t nodes, uint64_t seed) {
  Site staging(nodes, seed);
  Random& random = staging.world().random();
  Images images = disks;
  for (int64_t starts = random.Between(1, 4); starts > 0; --starts) {
    staging.StartWith(images);
    staging.Run(300 * kMillisecond);
    if (staging.Leader() == nullptr) return {};
    staging.AddTasks(2 + random.Below(4));
    staging.Run(random.Between(10, 100) * kMillisecond);
    for (auto& [id, image] : images) image = staging.world().node(id).CopyDisk();
  }
  return images;
}

}  // namespace fila::sim
