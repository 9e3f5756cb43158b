// The part of Cluster that decides which cluster is meant, and which addresses belong to it.
#include <algorithm>
#include <set>
#include <utility>

#include "client/cpp/base/runtime.h"
#include "client/cpp/cluster/cluster.h"
#include "client/cpp/cluster/node_ranking.h"
#include "client/cpp/cluster/settings.h"

namespace fila::client {
namespace {

constexpr absl::Duration kRefresh = absl::Seconds(5);
constexpr absl::Duration kRollCall = absl::Seconds(2);  // at least, for a voter to show that its cluster still runs
constexpr absl::Duration kRollCallPause = absl::Milliseconds(200);

// A client that must keep its token on loopback stays with its given servers, which forward its calls.
bool MayCall(const Options& options, const std::string& advertised) {
  return !advertised.empty() && CheckTokenFor({advertised}, options.security).ok();
}

}  // namespace

bool Cluster::ComparesServers() const { return runtime_.options.servers.size() > 1; }

bool Cluster::AwaitsComparison(const v1::GetClusterStatusResponse& answer) {
  const SteadyTime now = std::chrono::steady_clock::now();
  comparison_ends_ = std::min(comparison_ends_.value_or(SteadyTime::max()), Later(now, ComparisonWaitAfter(answer)));
  if (now >= *comparison_ends_) return false;
  return std::ranges::any_of(peers_, [](const PeerPtr& peer) { return peer->given && !peer->heard; });
}

bool Cluster::IsOverruled(const Peer& peer) const {
  return peer.answer.has_value() && std::ranges::any_of(peers_, [&peer](const PeerPtr& other) {
           return !other->silent && other->answer.has_value() && Overrules(*other->answer, *peer.answer);
         });
}

bool Cluster::IsChecked(const Peer& peer) const {
  return !peer.given || (ComparesServers() && roster_.voters().size() > 1);
}

// Switches to the cluster that a given server reports, unless the current one is still in use.
void Cluster::FollowCluster(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer) {
  if (peer->cluster_id.empty() || peer->cluster_id == roster_.cluster_id()) return;
  if (roster_.cluster_id().empty()) {
    if (!IsOverruled(*peer)) SwitchCluster(peer->cluster_id);
    return;
  }
  const bool suspect = roster_.IsWaryOf(answer, runtime_.options.servers.size());
  bool in_use = false;
  for (const PeerPtr& other : peers_) {
    if (other->silent || other->stray || other->cluster_id != roster_.cluster_id()) continue;
    const bool outranked =
        other->answer.has_value() && !IsConclusive(*other->answer) && Outranks(answer, *other->answer);
    const bool serves = other->given && other->led && !outranked;
    const bool keeps = suspect && Votes(*other) && (other->led || !roster_.NeedsLeaderAgainst(answer));
    if (!serves && !keeps) continue;
    in_use = true;
    // Its answer may be old.
    if (!searching_) Ask(other);
  }
  if (in_use) return;
  if (suspect) return CallRoll(peer);
  SwitchCluster(peer->cluster_id);
}

void Cluster::CallRoll(const PeerPtr& suspect) {
  if (roll_call_.unanswered > 0) return;
  std::set<std::string> addresses;
  for (const PeerPtr& peer : peers_) addresses.insert(peer->node->address());
  for (const auto& [id, address] : roster_.voters()) {
    if (MayCall(runtime_.options, address) && addresses.size() < kNodesMax) addresses.insert(address);
  }
  roll_call_ = {.suspect = suspect,
                .cluster_id = suspect->cluster_id,
                .until = Later(std::chrono::steady_clock::now(), kRollCall),
                .unanswered = addresses.size(),
                .needs_leader = roster_.NeedsLeaderAgainst(*suspect->answer)};
  for (const std::string& address : addresses) AskInRollCall(address);
}

// Uses a new connection, because the old one may still be waiting to reconnect after an outage.
void Cluster::AskInRollCall(const std::string& address) {
  if (runtime_.stopping) return;
  const auto on_answer = [this, address](const StatusAnswer& answer) {
    RollCall& call = roll_call_;
    const bool ours = answer.status.ok() && answer.response.cluster_id() == roster_.cluster_id();
    if (ours) NoteInRollCall(answer.response);
    if ((ours || !answer.status.ok()) && !call.voter_answered && std::chrono::steady_clock::now() < call.until) {
      runtime_.loop.After(kRollCallPause, [this, address] { AskInRollCall(address); });
      return;
    }
    if (--call.unanswered > 0) return;
    const RollCall ended = std::exchange(call, {});
    if (ended.voter_answered || ended.suspect->cluster_id != ended.cluster_id) return;
    SwitchCluster(ended.cluster_id);
    Ask(ended.suspect);
  };
  const absl::Duration timeout = std::max(kRollCall, patience_.ForNewConnection());
  NodePtr node = NodeForQuestion(address, timeout);
  AskStatus(runtime_, node, timeout, on_answer);
  Retire(std::move(node));
}

void Cluster::NoteInRollCall(const v1::GetClusterStatusResponse& answer) {
  if (answer.set_aside() || !roster_.Votes(answer.node_id())) return;
  if (answer.leader_id() != 0 || !roll_call_.needs_leader) roll_call_.voter_answered = true;
}

void Cluster::SwitchCluster(const std::string& cluster_id) {
  if (roster_.cluster_id().empty()) runtime_.loop.After(kRefresh, [this] { Refresh(); });
  roster_ = Roster(cluster_id);
  newest_ = Epoch{};  // the epochs of a new cluster begin again
  for (const PeerPtr& other : peers_) {
    other->avoid_until = SteadyTime();
    if (InCluster(*other)) continue;
    other->node_id = 0;
    if (other->node != chosen()) continue;
    Unchoose(other->node);
    other->node->CancelCalls();
  }
  if (chosen() == nullptr) Search();
}

// A node has no cluster id until it has joined one.
bool Cluster::InCluster(const Peer& peer) const {
  return !peer.stray && (peer.cluster_id.empty() ? peer.given : peer.cluster_id == roster_.cluster_id());
}

bool Cluster::ChoseNonVoter() const {
  const PeerPtr peer = FindPeer(chosen());
  return peer != nullptr && !Votes(*peer);
}

void Cluster::ExpectCluster(const Peer& peer) const {
  peer.node->ExpectCluster(IsChecked(peer) || roster_.changed() ? roster_.cluster_id() : "");
}

void Cluster::Learn(const v1::GetClusterStatusResponse& answer) {
  const PeerPtr current = FindPeer(chosen());
  const bool voted = current != nullptr && Votes(*current);
  const std::map<uint32_t, std::string> before = roster_.voters();
  roster_.Learn(answer);
  if (before.size() == 1 && before != roster_.voters()) {
    // The single voter may run from an old image, with epochs of its own.
    newest_ = Epoch{};
    if (current != nullptr) Ask(current);
  }
  if (!answer.cluster_id().empty()) NoteInRollCall(answer);
  AddVoters();
  if (voted && !Votes(*current)) {
    if (!Needed()) Unchoose(current->node);
    Search();
  }
  ForgetNonVoters();
  std::vector<NodePtr> learned;
  for (const PeerPtr& peer : peers_) {
    ExpectCluster(*peer);
    if (!peer->given && InCluster(*peer)) learned.push_back(peer->node);
  }
  const std::lock_guard lock(mutex_);
  learned_.swap(learned);
}

void Cluster::AddVoters() {
  for (const auto& voter : roster_.voters()) {
    const auto reaches = [&voter](const PeerPtr& peer) {
      return peer->node->address() == voter.second || (peer->given && !peer->silent && peer->node_id == voter.first);
    };
    if (!MayCall(runtime_.options, voter.second) || peers_.size() >= kNodesMax) continue;
    if (std::any_of(peers_.begin(), peers_.end(), reaches)) continue;
    AddPeer(voter.second);
    if (searching_ || roster_.changed()) Ask(PeerPtr(peers_.back()));
  }
}

// Their unfinished calls go on. The chosen node stays until a search has found another.
void Cluster::ForgetNonVoters() {
  for (const PeerPtr& peer : peers_) {
    if (peer->given || roster_.HasAddress(peer->node->address())) continue;
    if (peer->node == chosen() || peer->scout != nullptr) continue;
    peer->forgotten = true;
    if (fallback_ == peer) fallback_ = nullptr;
    if (absent_leader_ == peer) absent_leader_ = nullptr;
    Retire(peer->node);
  }
  std::erase_if(peers_, [](const PeerPtr& peer) { return peer->forgotten; });
}

void Cluster::Refresh() {
  if (runtime_.stopping) return;
  runtime_.loop.After(kRefresh, [this] { Refresh(); });
  DropRetired();
  // A busy client learns from its regular check, but that asks only the chosen node.
  if (Needed() && !ChoseNonVoter() && std::chrono::steady_clock::now() < Later(last_watch_, kRefresh / 2)) return;
  for (const PeerPtr& peer : peers_) Ask(peer);
}

}  // namespace fila::client
