#include "tests/simulation/actors/progress.h"

#include <algorithm>
#include <bit>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace fila::sim {
namespace {

constexpr Micros kCheckInterval = 5 * kMillisecond;
// So many writes, one after the other, may pass a dequeue. Time says less, because a handover holds up all calls.
constexpr uint64_t kWritesPassingMax = 6;

// Whether such a call always appends an entry to the log.
bool Writes(CallKind kind) {
  switch (kind) {
    case CallKind::kEnqueue:
    case CallKind::kAck:
    case CallKind::kNack:
    case CallKind::kExtend:
    case CallKind::kRedrive:
    case CallKind::kOperate:
      return true;
    case CallKind::kDequeue:
    case CallKind::kRead:
    case CallKind::kTransfer:
    case CallKind::kLeave:
      return false;
  }
  return false;
}

uint32_t BitOf(NodeId node) { return 1U << (ToInt(node) - 1); }

}  // namespace

Progress::Progress(World* world, const Clients* clients) : world_(world), clients_(clients) {
  for (NodeSet nodes = 1; nodes < 1U << world->nodes().size(); ++nodes) majorities_.emplace_back().nodes = nodes;
}

void Progress::Start() {
  watching_ = true;
  calls_seen_ = clients_->history().size();
  CheckLater();
}

void Progress::CheckLater() {
  world_->scheduler().After(kCheckInterval, [this] {
    if (!watching_) return;
    Check();
    if (world_->profile().no_call_may_fail) CheckDequeues();
    CheckLater();
  });
}

void Progress::Check() {
  bool committed = world_->oracle().last_index() > committed_;
  committed_ = world_->oracle().last_index();
  // A leader that commits its own removal steps down at once, so the oracle only sees that entry under the next one.
  for (const auto& node : world_->nodes()) {
    const LogIndex voters = node->stray() ? 0 : node->disk().durable().metadata().voters.index;
    committed |= voters > std::max(voters_, committed_);
    voters_ = std::max(voters_, voters);
  }
  NoteCalls();  // first, because a call can be made and committed between two checks
  FindWorkingMajorities();
  const NodeSet catching_up = FindCatchingUp();
  for (Majority& majority : majorities_) {
    if (committed || !majority.works) majority.asked_at.reset();
    if (majority.asked_at && (majority.nodes & catching_up) != 0) majority.asked_at = world_->now();
  }
  const NetworkProfile& network = world_->profile().network;
  const Micros bound = kProgressWithin * absl::ToInt64Microseconds(world_->profile().options.heartbeat_timeout) +
                       (network.slow_chance > 0 ? 2 * network.slow.high : 0);
  for (const Majority& majority : majorities_) {
    const Micros waited = majority.asked_at ? world_->now() - *majority.asked_at : 0;
    longest_ = std::max(longest_, waited);
    if (waited <= bound) continue;
    std::string names;
    for (const auto& node : world_->nodes()) {
      if ((majority.nodes & BitOf(node->id())) != 0) absl::StrAppend(&names, " ", ToInt(node->id()));
    }
    throw Violation("progress",
                    absl::StrCat("nodes", names, " work, but committed nothing for ", waited / kMillisecond, " ms"));
  }
}

Progress::NodeSet Progress::FindCatchingUp() {
  NodeSet nodes = 0;
  if (world_->profile().network.mode != LinkMode::kDatagram) return nodes;
  for (const auto& node : world_->nodes()) {
    const LogIndex staged = node->disk().durable().last_staged();
    if (staged <= staged_[node->id()]) continue;
    staged_[node->id()] = staged;
    nodes |= BitOf(node->id());
  }
  return nodes;
}

void Progress::CheckDequeues() {
  const std::vector<Call>& calls = clients_->history();
  const auto is_written = [](const Call& call) { return Writes(call.kind) && call.ending == Ending::kDone; };
  if (std::any_of(calls.begin() + next_write_from_, calls.end(), is_written)) {
    ++writes_;
    next_write_from_ = std::ssize(calls);
  }
  std::map<Ticket, uint64_t> before = std::exchange(unserved_, {});
  const Node* leader = world_->Leader();
  const bool same_leader = std::exchange(reigns_, world_->checks().reigns()) == world_->checks().reigns();
  if (leader == nullptr || !same_leader || !all_work_ || world_->profile().clients.large_tasks > 0) return;
  const int64_t now_us = leader->view().clock.At(leader->Monotonic());
  for (const Ticket ticket : clients_->open_tickets()) {
    const Call& call = clients_->call(ticket);
    if (call.kind != CallKind::kDequeue || world_->oracle().DeliverableFromUs(call.queue) > now_us) continue;
    unserved_[ticket] = before.try_emplace(ticket, writes_).first->second;
    if (writes_ - unserved_[ticket] <= kWritesPassingMax) continue;
    throw Violation("progress", absl::StrCat(Describe(call), " waits, although its queue has a task for it"));
  }
}

void Progress::NoteCalls() {
  const std::vector<Call>& calls = clients_->history();
  for (; calls_seen_ < calls.size(); ++calls_seen_) {
    const Call& call = calls[calls_seen_];
    if (!Writes(call.kind)) continue;
    for (Majority& majority : majorities_) {
      const bool asked = (majority.nodes & BitOf(call.node)) != 0;
      if (asked && majority.works && !majority.asked_at) majority.asked_at = call.invoked;
    }
  }
}

void Progress::FindWorkingMajorities() {
  std::vector<NodeSet> broken;  // single nodes that don't work, and pairs that can't talk
  NodeSet present = 0;
  for (const auto& node : world_->nodes()) {
    const NodeId id = node->id();
    if (!node->gone()) present |= BitOf(id);
    const bool restarted = std::exchange(lives_[id], node->life()) != node->life();
    if (!node->works() || restarted) broken.push_back(BitOf(id));
    for (const auto& other : world_->nodes()) {
      if (other->id() < id && !world_->network().CanTalk(id, other->id()))
        broken.push_back(BitOf(id) | BitOf(other->id()));
    }
  }
  const auto work = [&broken](NodeSet nodes) {
    return std::ranges::none_of(broken, [nodes](NodeSet part) { return (nodes & part) == part; });
  };
  all_work_ = work(present);
  for (Majority& majority : majorities_) majority.works = work(majority.nodes) && HasQuorums(majority.nodes);
}

bool Progress::HasQuorums(NodeSet nodes) const {
  if (!world_->checks().formed() && world_->wrong_node() != kNoNode) return false;  // forming needs every node
  if (!world_->checks().formed()) return static_cast<size_t>(std::popcount(nodes)) > world_->Present().size() / 2;
  LogIndex known = 0;
  for (const auto& node : world_->nodes()) {
    if ((nodes & BitOf(node->id())) != 0) known = std::max(known, node->disk().durable().metadata().voters.index);
  }
  for (const Configuration* voters : world_->ConfigurationsFrom(known)) {
    NodeSet among = 0;
    for (const Member& voter : voters->members) {
      if (world_->node(voter.id).who().incarnation == voter.incarnation) among |= nodes & BitOf(voter.id);
    }
    if (static_cast<size_t>(std::popcount(among)) < QuorumOf(*voters)) return false;
  }
  return true;
}

}  // namespace fila::sim
