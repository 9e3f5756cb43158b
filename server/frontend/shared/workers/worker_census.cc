#include "server/frontend/shared/workers/worker_census.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace fila::api {
namespace {

constexpr int kHolderPagesMax = 50;

}  // namespace

WorkerCensus::WorkerCensus(Backend* backend, WorkerRegistry* registry, AskPeers ask, WorkerClock clock)
    : backend_(backend), registry_(registry), ask_(std::move(ask)), clock_(std::move(clock)) {}

std::shared_ptr<const Roster> WorkerCensus::Look() {
  const std::lock_guard lock(looking_);
  if (clock_() - counted_at_ >= kRosterAgeMax) Recount();
  return roster_;
}

std::shared_ptr<const Roster> WorkerCensus::LookAfresh() {
  const uint64_t begun_before = counts_begun_;
  const std::lock_guard lock(looking_);
  if (counts_begun_ == begun_before) Recount();
  return roster_;
}

void WorkerCensus::Recount() {
  ++counts_begun_;
  roster_ = std::make_shared<const Roster>(Count());
  counted_at_ = clock_();
}

void WorkerCensus::OnLeadershipChanged() {
  const NodeId leader = backend_->leader().id;
  const std::lock_guard lock(mutex_);
  if (leader == kNoNode || leader == leader_) return;
  if (std::exchange(leader_, leader) != kNoNode) leader_changed_at_ = clock_();
}

bool WorkerCensus::LeaderIsSettled() {
  OnLeadershipChanged();
  const std::lock_guard lock(mutex_);
  return clock_() - leader_changed_at_ >= kWorkersMoveLimit;
}

// A node that is down serves no worker, so it is not asked, and the count is complete without it.
Roster WorkerCensus::Count() {
  const v1::GetClusterStatusResponse status = backend_->ClusterStatus();
  std::vector<v1::Member> nodes(status.members().begin(), status.members().end());
  std::ranges::copy_if(status.non_voters(), std::back_inserter(nodes), &v1::Member::reachable);  // they serve calls too
  std::vector<NodeId> direct;
  for (const v1::Member& member : nodes) {
    if (member.node_id() == status.node_id() || !member.reachable() || member.relay_id() != 0) continue;
    direct.push_back(NodeId{member.node_id()});
  }
  auto reports = ask_ && !direct.empty() ? ask_(direct) : AskPeers::result_type();
  reports[NodeId{status.node_id()}] = std::make_shared<const peer::v1::RollCallResponse>(registry_->Report());

  Roster roster;
  std::vector<LeaseHolder> holders;
  roster.complete = ReadHolders(&holders) && backend_->ready();
  for (const v1::Member& member : nodes) {
    if (reports.contains(NodeId{member.node_id()})) continue;
    roster.missing_nodes.push_back(member.node_id());
    if (member.reachable() || !LeaderIsSettled()) roster.complete = false;
  }
  for (const auto& [node, report] : reports) {
    if (report->cut_short()) roster.complete = false;
    for (const peer::v1::Sighting& sighting : report->sightings()) roster.Add(sighting);
  }
  roster.Finish(holders);
  return roster;
}

bool WorkerCensus::ReadHolders(std::vector<LeaseHolder>* holders) {
  std::string from;
  for (int pages = 0; pages < kHolderPagesMax; ++pages) {
    absl::StatusOr<HolderPage> page = backend_->reads().ListHolders(from);
    if (!page.ok()) return false;  // the store logs why
    std::ranges::move(page->holders, std::back_inserter(*holders));
    from = std::move(page->next);
    if (from.empty()) return true;
  }
  return false;
}

}  // namespace fila::api
