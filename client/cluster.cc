#include "client/cluster.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/core.h"
#include "client/failure.h"

namespace fila::client {
namespace {

using std::chrono::steady_clock;

constexpr absl::Duration kPauseFirst = absl::Milliseconds(5);
constexpr absl::Duration kPauseMost = absl::Milliseconds(50);
constexpr absl::Duration kAskTimeout = absl::Milliseconds(500);
constexpr absl::Duration kSilence = absl::Milliseconds(150);
constexpr absl::Duration kTick = absl::Milliseconds(100);  // it takes up to two ticks to notice that calls are stuck
constexpr absl::Duration kTickOfStuck = absl::Milliseconds(50);  // calls wait, and no answer came since the last tick
constexpr absl::Duration kTickOfPolls = absl::Seconds(1);
constexpr absl::Duration kWatch = absl::Seconds(1);
constexpr absl::Duration kWatchOfPolls = absl::Seconds(2);
constexpr absl::Duration kAvoid = absl::Seconds(10);
constexpr absl::Duration kStall = absl::Seconds(1);

// How often to check the chosen node.
constexpr int kIdle = 0;
constexpr int kLeisurely = 1;
constexpr int kClose = 2;

}  // namespace

// An unanswered GetClusterStatus.
struct Cluster::Question {
  PeerPtr peer;
  grpc::ClientContext context;
  v1::GetClusterStatusRequest request;
  v1::GetClusterStatusResponse answer;
};

Cluster::Cluster(Core& core) : core_(core), configured_(core.options.servers.size()) {
  for (const std::string& server : core.options.servers) {
    nodes_.push_back(std::make_shared<Node>(server, core.options.security));
    peers_.push_back(std::make_shared<Peer>(Peer{.node = nodes_.back(), .pause = Backoff(kPauseFirst, kPauseMost)}));
  }
}

Cluster::NodePtr Cluster::target() const {
  std::lock_guard lock(mutex_);
  return target_;
}

std::vector<Cluster::NodePtr> Cluster::Configured() const {
  std::lock_guard lock(mutex_);
  return {nodes_.begin(), nodes_.begin() + static_cast<ptrdiff_t>(configured_)};
}

void Cluster::WhenTarget(SteadyTime deadline, OnNode then) {
  core_.gate.Enter();
  core_.loop.Post([this, deadline, then = std::move(then)]() mutable {
    NodePtr node = target();
    if (node != nullptr || core_.stopping) {
      std::move(then)(core_.stopping ? nullptr : std::move(node));
      core_.gate.Leave();
      return;
    }
    const uint64_t id = ++last_waiting_;
    waiting_.push_back({id, std::move(then)});
    core_.loop.At(deadline, [this, id] {
      const auto at = std::find_if(waiting_.begin(), waiting_.end(), [&](const Waiting& w) { return w.id == id; });
      if (at == waiting_.end()) return;
      OnNode late = std::move(at->then);
      waiting_.erase(at);
      std::move(late)(nullptr);
      core_.gate.Leave();
    });
    Search();
  });
}

void Cluster::ReportBroken(NodePtr node) {
  core_.loop.Post([this, node = std::move(node)] {
    if (target() != node) return;
    if (const PeerPtr peer = FindPeer(node); peer != nullptr) peer->silent = true;
    {
      std::lock_guard lock(mutex_);
      target_ = nullptr;
    }
    Search();
  });
}

void Cluster::NoteEpoch(const NodePtr& node, std::string_view epoch) {
  {
    std::lock_guard lock(mutex_);
    if (node != target_ || epoch == target_epoch_) return;
    target_epoch_ = epoch;
  }
  core_.loop.Post([this, node] {
    if (const PeerPtr peer = FindPeer(node); peer != nullptr) Ask(peer);
  });
}

void Cluster::Begin(Load load) {
  (load == Load::kCall ? calls_ : polls_).fetch_add(1);
  // The checks go on for one tick after a call, so that calls in a row don't each wake the loop.
  if (pace_.load() < (load == Load::kCall ? kClose : kLeisurely)) core_.loop.Post([this] { StartTicking(); });
}

void Cluster::End(Load load) { (load == Load::kCall ? calls_ : polls_).fetch_sub(1); }

void Cluster::Stop() {
  std::lock_guard lock(mutex_);
  for (const NodePtr& node : nodes_) node->CancelCalls();
}

bool Cluster::Needed() const { return !core_.stopping && (!waiting_.empty() || calls_ > 0 || polls_ > 0); }

void Cluster::Search() {
  if (searching_ || !Needed()) return;
  searching_ = true;
  if (!stalled_since_.has_value()) stalled_since_ = steady_clock::now();
  fallback_ = absent_leader_ = nullptr;
  ++search_;
  for (const PeerPtr& peer : std::vector<PeerPtr>(peers_)) {
    peer->pause.Reset();
    Ask(peer);
  }
}

// Chooses `peer` if the leader that it names does not answer in time. The time starts when the first node names a
// leader, not when the search starts.
void Cluster::SetFallback(const PeerPtr& peer) {
  const bool first = fallback_ == nullptr;
  if (first || peer->node == target()) fallback_ = peer;
  if (!first) return;
  core_.loop.After(core_.options.leader_patience, [this, search = search_] {
    if (searching_ && search_ == search) SettleForFallback();
  });
}

void Cluster::Ask(const PeerPtr& peer) {
  // Don't ask after the client has waited for all questions to end. This one would end on a thread of gRPC, and destroy
  // the last connection of the process there.
  if (peer->asked || core_.stopping || !core_.gate.TryEnter()) return;
  peer->asked = true;
  peer->asked_at = steady_clock::now();
  auto question = std::make_shared<Question>();
  question->peer = peer;
  question->context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(kAskTimeout));
  core_.Stamp(&question->context);
  peer->node->Add(&question->context);
  auto* const asked = question.get();
  peer->node->cluster().async()->GetClusterStatus(
      &asked->context, &asked->request, &asked->answer,
      [this, question = std::move(question)](const grpc::Status& status) mutable {
        question->peer->node->Remove(&question->context);
        // Move the question to the loop. It owns the connection, which must not be destroyed on a thread of gRPC.
        core_.loop.Post([this, question = std::move(question), status] {
          question->peer->asked = false;
          if (!core_.stopping) OnAnswer(question->peer, status, question->answer);
          core_.gate.Leave();
        });
      });
}

void Cluster::AskAgain(const PeerPtr& peer) {
  if (!searching_ || peer->pausing) return;
  if (!Needed()) {
    searching_ = false;
    return;
  }
  peer->pausing = true;
  core_.loop.After(peer->pause.Next(), [this, peer] {
    peer->pausing = false;
    if (searching_) Ask(peer);
  });
}

void Cluster::OnAnswer(const PeerPtr& peer, const grpc::Status& status, const v1::GetClusterStatusResponse& answer) {
  if (!status.ok()) return OnFailure(peer, status);
  peer->silent = false;
  peer->node_id = answer.node_id();
  survey_.Answered(peer->node->address(), answer);
  if (core_.options.via == Via::kServers) {
    if (searching_) Settle(peer);
    return;
  }
  Learn(answer);
  if (!answer.cluster_id().empty() && answer.cluster_id() != cluster_id_) {
    cluster_id_ = answer.cluster_id();
    newest_ = Epoch{};  // the epochs of a new cluster begin again
  }
  const Epoch epoch = ParseEpoch(answer.epoch()).value_or(Epoch{});
  if (answer.leader_id() == 0) {
    if (peer->node == target()) Search();
    AskAgain(peer);
  } else if (answer.leader_id() != answer.node_id()) {
    newest_ = std::max(newest_, epoch);
    OnForeignLeader(peer, answer);
  } else if (epoch < newest_) {
    // It was deposed, but has not noticed yet.
    if (peer->node == target()) Search();
    AskAgain(peer);
  } else {
    newest_ = epoch;
    if (searching_ || peer->node == target()) Settle(peer);
  }
}

void Cluster::OnFailure(const PeerPtr& peer, const grpc::Status& status) {
  peer->silent = true;
  survey_.Failed(peer->node->address(), WhyUnreached(peer->node->address(), status.error_message()));
  // The node works, but rejects this client's certificate or token. Calls will get the same error, so don't make them
  // wait.
  if (status.error_code() == grpc::StatusCode::UNAUTHENTICATED && searching_) return Settle(peer);
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED && searching_) {
    SetFallback(peer);  // it serves some API; the calls will show which
  }
  if (peer->node == target()) Search();
  AskAgain(peer);
}

void Cluster::OnForeignLeader(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer) {
  const PeerPtr leader = FindLeader(answer);
  const bool avoided = leader == nullptr || leader->avoid_until > steady_clock::now();
  if (!searching_) {
    if (peer->node == target() && !avoided) Search();
    return;
  }
  SetFallback(peer);
  absent_leader_ = leader;
  if (avoided) return SettleForFallback();
  if (!leader->pausing) Ask(leader);
  AskAgain(peer);
}

void Cluster::Learn(const v1::GetClusterStatusResponse& answer) {
  for (const v1::Member& member : answer.members()) {
    if (member.address().empty() || peers_.size() >= kNodesMax) continue;
    const bool known = std::any_of(peers_.begin(), peers_.end(), [&](const PeerPtr& peer) {
      return peer->node->address() == member.address() || (peer->node_id != 0 && peer->node_id == member.node_id());
    });
    if (known) continue;
    auto node = std::make_shared<Node>(member.address(), core_.options.security);
    peers_.push_back(std::make_shared<Peer>(Peer{.node = node, .pause = Backoff(kPauseFirst, kPauseMost)}));
    {
      std::lock_guard lock(mutex_);
      nodes_.push_back(node);
    }
    if (searching_) Ask(PeerPtr(peers_.back()));
  }
}

Cluster::PeerPtr Cluster::FindPeer(const NodePtr& node) const {
  const auto at = std::find_if(peers_.begin(), peers_.end(), [&](const PeerPtr& peer) { return peer->node == node; });
  return at == peers_.end() ? nullptr : *at;
}

Cluster::PeerPtr Cluster::FindLeader(const v1::GetClusterStatusResponse& answer) const {
  // Compare ids first: the address that the user gave may work when the advertised one does not.
  for (const PeerPtr& peer : peers_) {
    if (peer->node_id == answer.leader_id()) return peer;
  }
  for (const v1::Member& member : answer.members()) {
    if (member.node_id() != answer.leader_id()) continue;
    for (const PeerPtr& peer : peers_) {
      if (peer->node->address() == member.address()) return peer;
    }
  }
  return nullptr;
}

void Cluster::SettleForFallback() {
  if (absent_leader_ != nullptr) absent_leader_->avoid_until = Later(steady_clock::now(), kAvoid);
  Settle(fallback_);
}

void Cluster::Settle(const PeerPtr& peer) {
  searching_ = false;
  peer->avoid_until = SteadyTime();
  const NodePtr before = target();
  {
    std::lock_guard lock(mutex_);
    target_ = peer->node;
  }
  std::vector<Waiting> waiting = std::exchange(waiting_, {});
  for (Waiting& one : waiting) {
    std::move(one.then)(peer->node);
    core_.gate.Leave();
  }
  if (before == peer->node) return;
  const PeerPtr previous = FindPeer(before);
  const bool silent =
      previous != nullptr &&
      (previous->silent || (previous->asked && Later(previous->asked_at, kSilence) < steady_clock::now()));
  if (silent) before->CancelCalls();
  core_.enqueues.OnTarget(peer->node,
                          silent ? EnqueuePipeline::Previous::kSilent : EnqueuePipeline::Previous::kAnswers);
}

// Reports a wait once, when it has lasted for a while.
void Cluster::NoteStall() {
  uint64_t answers = 0;
  for (const PeerPtr& peer : peers_) answers += peer->node->answers();
  const NodePtr node = target();
  const std::string refusal = node == nullptr ? "" : node->refusal();
  const bool progress = answers != std::exchange(answers_before_stall_, answers) && refusal.empty();
  if (progress || (calls_ == 0 && !searching_)) {
    stalled_since_ = std::nullopt;
    stall_reported_ = false;
    return;
  }
  const SteadyTime now = steady_clock::now();
  if (!stalled_since_.has_value()) stalled_since_ = now;
  if (now < Later(*stalled_since_, kStall) || stall_reported_ || core_.options.on_wait == nullptr) return;
  stall_reported_ = true;
  std::string why = problem();
  if (why.empty()) why = refusal;
  if (why.empty())
    why = node == nullptr ? "no leader was found yet" : absl::StrCat(node->address(), " has not answered");
  core_.options.on_wait(why);
}

void Cluster::StartTicking() {
  const int pace = calls_ > 0 || (searching_ && Needed()) ? kClose : Needed() ? kLeisurely : kIdle;
  if (pace <= pace_) return;
  pace_ = pace;
  core_.loop.Cancel(tick_);
  const absl::Duration close = stuck_ ? kTickOfStuck : kTick;
  tick_ = core_.loop.After(pace == kClose ? close : kTickOfPolls, [this] { Tick(); });
}

void Cluster::Tick() {
  pace_ = kIdle;
  if (core_.stopping) return;
  NoteStall();
  const PeerPtr peer = FindPeer(target());
  if (Needed() && peer != nullptr && !searching_) {
    const SteadyTime now = steady_clock::now();
    const bool progress = peer->answers_seen != peer->node->answers();
    peer->answers_seen = peer->node->answers();
    stuck_ = !progress && calls_ > 0;
    const SteadyTime due = Later(last_watch_, calls_ > 0 ? kWatch : kWatchOfPolls);
    if (peer->asked && Later(peer->asked_at, kSilence) < now && !progress) {
      peer->silent = true;
      Search();
    } else if (stuck_ || now >= due) {
      last_watch_ = now;
      Ask(peer);
    }
  }
  StartTicking();
}

}  // namespace fila::client
