#include "client/cpp/cluster/cluster.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/base/process.h"
#include "client/cpp/base/runtime.h"
#include "client/cpp/cluster/node_ranking.h"

namespace fila::client {
namespace {

using std::chrono::steady_clock;

constexpr absl::Duration kPauseFirst = absl::Milliseconds(5);
constexpr absl::Duration kPauseMost = absl::Milliseconds(50);
constexpr absl::Duration kTick = absl::Milliseconds(100);  // it takes up to two ticks to notice that calls are stuck
constexpr absl::Duration kTickOfStuck = absl::Milliseconds(50);  // calls wait, and no answer came since the last tick
constexpr absl::Duration kTickOfPolls = absl::Milliseconds(500);
constexpr absl::Duration kWatch = absl::Seconds(1);
constexpr absl::Duration kWatchOfGiven = absl::Seconds(2);
constexpr absl::Duration kAvoid = absl::Seconds(10);
constexpr absl::Duration kStall = absl::Seconds(1);
constexpr absl::Duration kTimeToFollow = absl::Milliseconds(500);  // for a node to hear of a new leader

// How often to check the chosen node.
constexpr int kIdle = 0;
constexpr int kLeisurely = 1;
constexpr int kClose = 2;

}  // namespace

Cluster::Cluster(Runtime& runtime) : runtime_(runtime) {
  for (const std::string& server : runtime.options.servers) {
    AddPeer(server);
    peers_.back()->given = true;
    given_.push_back(peers_.back()->node);
  }
}

void Cluster::AddPeer(const std::string& address) {
  peers_.push_back(std::make_shared<Peer>(Peer{.node = std::make_shared<Node>(address, runtime_.options.security),
                                               .pause = Backoff(kPauseFirst, kPauseMost),
                                               .renewed_at = steady_clock::now()}));
}

Cluster::NodePtr Cluster::target() const {
  std::lock_guard lock(mutex_);
  // A call would make a new connection, which may lead to another cluster.
  return target_ == nullptr || !target_checked_ || target_->connected() ? target_ : nullptr;
}

Cluster::NodePtr Cluster::chosen() const {
  std::lock_guard lock(mutex_);
  return target_;
}

void Cluster::Unchoose(const NodePtr& node) {
  std::lock_guard lock(mutex_);
  if (target_ == node) target_ = nullptr;
}

std::vector<Cluster::NodePtr> Cluster::Configured() const {
  std::lock_guard lock(mutex_);
  return given_;
}

std::vector<Cluster::NodePtr> Cluster::Learned() const {
  std::lock_guard lock(mutex_);
  return learned_;
}

void Cluster::WhenTarget(SteadyTime deadline, OnNode then) {
  runtime_.gate.Enter();
  runtime_.loop.Post([this, deadline, then = std::move(then)]() mutable {
    NodePtr node = target();
    if (node != nullptr || runtime_.stopping) {
      std::move(then)(runtime_.stopping ? nullptr : std::move(node));
      runtime_.gate.Leave();
      return;
    }
    const uint64_t id = ++last_waiting_;
    waiting_.push_back({id, std::move(then)});
    runtime_.loop.At(deadline, [this, id] {
      const auto at = std::find_if(waiting_.begin(), waiting_.end(), [&](const Waiting& w) { return w.id == id; });
      if (at == waiting_.end()) return;
      OnNode late = std::move(at->then);
      waiting_.erase(at);
      std::move(late)(nullptr);
      runtime_.gate.Leave();
    });
    Search();
  });
}

void Cluster::ReportBroken(NodePtr node) {
  runtime_.loop.Post([this, node = std::move(node)] {
    const PeerPtr peer = FindPeer(node);
    if (peer != nullptr && node->outdated()) return Ask(peer);
    if (chosen() != node) return;
    if (peer != nullptr) peer->silent = true;
    Unchoose(node);
    Search();
  });
}

void Cluster::NoteEpoch(const NodePtr& node, std::string_view epoch) {
  {
    std::lock_guard lock(mutex_);
    if (node != target_ || epoch == target_epoch_) return;
    target_epoch_ = epoch;
  }
  runtime_.loop.Post([this, node] {
    if (const PeerPtr peer = FindPeer(node); peer != nullptr) Ask(peer);
  });
}

void Cluster::Begin(Load load) {
  (load == Load::kCall ? calls_ : polls_).fetch_add(1);
  // The checks go on for one tick after a call, so that calls in a row don't each wake the loop.
  if (pace_.load() < (load == Load::kCall ? kClose : kLeisurely)) runtime_.loop.Post([this] { StartTicking(); });
}

void Cluster::End(Load load) { (load == Load::kCall ? calls_ : polls_).fetch_sub(1); }

bool Cluster::Needed() const { return !runtime_.stopping && (!waiting_.empty() || calls_ > 0 || polls_ > 0); }

void Cluster::Search() {
  if (searching_ || !Needed()) return;
  searching_ = true;
  if (!stalled_since_.has_value()) stalled_since_ = steady_clock::now();
  fallback_ = absent_leader_ = nullptr;
  for (const PeerPtr& peer : std::vector<PeerPtr>(peers_)) {
    peer->pause.Reset();
    Ask(peer);
  }
  StartTicking();
}

// Chooses `peer` if the leader that it names does not answer in time. The time starts when the first node names a
// leader, not when the search starts.
void Cluster::SetFallback(const PeerPtr& peer) {
  const bool first = fallback_ == nullptr;
  const auto rank = [this](const PeerPtr& one) { return std::pair(Votes(*one), one->node == chosen()); };
  if (first || fallback_->silent || rank(peer) > rank(fallback_)) fallback_ = peer;
  if (!first) return;
  fallback_at_ = Later(steady_clock::now(), runtime_.options.leader_patience);
  runtime_.loop.At(fallback_at_, [this] {
    if (steady_clock::now() >= fallback_at_) SettleForFallback();
  });
}

void Cluster::AskAgain(const PeerPtr& peer) {
  if (!searching_ || peer->pausing) return;
  if (!Needed()) {
    searching_ = false;
    return;
  }
  peer->pausing = true;
  runtime_.loop.After(peer->pause.Next(), [this, peer] {
    peer->pausing = false;
    if (searching_) Ask(peer);
  });
}

void Cluster::OnAnswer(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer) {
  peer->silent = false;
  if (peer->given) peer->answer = answer;
  if (AwaitsComparison(answer)) {
    survey_.Answered(peer->node->address(), answer);
    return AskAgain(peer);
  }
  if (runtime_.options.via == Via::kServers) return OnDirectAnswer(peer, answer);
  peer->cluster_id = answer.cluster_id();
  peer->led = answer.leader_id() != 0;
  const bool old_image = peer->cluster_id == roster_.cluster_id() && LeadsAlone(answer) && roster_.IsOutdated(answer);
  peer->stray = answer.set_aside() || old_image;
  if (peer->given && !peer->stray) FollowCluster(peer, answer);
  if (!InCluster(*peer)) return OnOutsider(peer, answer);
  peer->node_id = answer.node_id();
  survey_.Answered(peer->node->address(), answer);
  Learn(answer);
  if (peer->forgotten) return;
  const Epoch epoch = ParseEpoch(answer.epoch()).value_or(Epoch{});
  // The roster has not learned from the answers that came while the comparison was open.
  const bool outdated = roster_.IsOutdated(answer) || std::ranges::any_of(peers_, [&answer](const PeerPtr& other) {
                          return !other->silent && other->answer.has_value() &&
                                 other->answer->cluster_id() == answer.cluster_id() && Outranks(*other->answer, answer);
                        });
  if (answer.leader_id() == 0 || outdated) {
    if (peer->node == chosen()) Search();
    AskAgain(peer);
  } else if (answer.leader_id() != answer.node_id()) {
    newest_ = std::max(newest_, epoch);
    // This can't be left to a search, which ends without a result if the client's calls pause.
    if (Votes(*peer) && ChoseNonVoter()) Settle(peer);
    OnForeignLeader(peer, answer);
  } else if (epoch < newest_) {
    // It was deposed, but has not noticed yet.
    if (peer->node == chosen()) Search();
    AskAgain(peer);
  } else {
    newest_ = epoch;
    if (searching_ || peer->node == chosen() || ChoseNonVoter()) Settle(peer);
  }
}

void Cluster::OnDirectAnswer(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer) {
  survey_.Answered(peer->node->address(), answer);
  const PeerPtr current = FindPeer(chosen());
  if (current != nullptr && IsOverruled(*current) && !IsConclusive(*current->answer)) {
    Unchoose(current->node);
    current->node->CancelCalls();
    Search();
  }
  if (searching_ && !IsOverruled(*peer) && !KeepsChosenNode(peer)) Settle(peer);
  AskAgain(peer);
}

void Cluster::OnOutsider(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer) {
  const std::string& address = peer->node->address();
  peer->node_id = 0;
  if (peer->cluster_id.empty() || roster_.cluster_id().empty()) {
    survey_.Answered(address, answer);
  } else {
    const char* why = answer.set_aside() ? " is set aside"
                      : peer->stray      ? " leads alone, with data from before the voters changed"
                                         : " belongs to another cluster";
    survey_.Failed(address, absl::StrCat(address, why));
    peer->avoid_until = Later(steady_clock::now(), kAvoid);
  }
  if (peer->node == chosen()) {
    Unchoose(peer->node);
    peer->node->CancelCalls();
    Search();
  }
  AskAgain(peer);
}

void Cluster::OnFailure(const PeerPtr& peer, const grpc::Status& status) {
  peer->silent = true;
  peer->answer.reset();
  if (peer->given) AddVoters();  // its node may still answer at the advertised address
  survey_.Failed(peer->node->address(), WhyUnreached(peer->node->address(), status.error_message()));
  // The node works, but rejects this client's certificate or token. Calls will get the same error, so don't make them
  // wait.
  if (status.error_code() == grpc::StatusCode::UNAUTHENTICATED && searching_ && peer->given) return Settle(peer);
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED && searching_ && peer->given) {
    SetFallback(peer);  // it serves some API; the calls will show which
  }
  if (peer->node == chosen()) Search();
  AskAgain(peer);
}

void Cluster::OnForeignLeader(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer) {
  const PeerPtr leader = FindLeader(answer);
  const bool avoided = leader == nullptr || leader->avoid_until > steady_clock::now();
  if (!searching_) {
    if (peer->node == chosen() && !avoided) Search();
    return;
  }
  SetFallback(peer);
  absent_leader_ = leader;
  if (avoided) {
    if (Votes(*fallback_)) SettleForFallback();  // otherwise, give the voters time to answer
  } else if (!leader->pausing) {
    Ask(leader);
  }
  AskAgain(peer);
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
  if (!searching_ || fallback_ == nullptr || runtime_.stopping) return;
  if (!InCluster(*fallback_) || (!fallback_->given && !fallback_->node->connected())) {
    fallback_ = nullptr;
    return;
  }
  if (KeepsChosenNode(fallback_)) return;  // Tick tries again
  if (absent_leader_ != nullptr) absent_leader_->avoid_until = Later(steady_clock::now(), kAvoid);
  Settle(fallback_);
}

// Whether to wait longer for the chosen node, although `other` answers.
bool Cluster::KeepsChosenNode(const PeerPtr& other) const {
  const PeerPtr peer = FindPeer(chosen());
  return peer != nullptr && peer != other && newest_ == chosen_in_ && MayBeSlow(*peer);
}

void Cluster::Settle(const PeerPtr& peer) {
  searching_ = false;
  peer->avoid_until = SteadyTime();
  const bool same_leader = std::exchange(chosen_in_, newest_) == newest_;
  ExpectCluster(*peer);
  const NodePtr before = chosen();
  if (!same_leader || before != peer->node) chosen_at_ = steady_clock::now();
  {
    std::lock_guard lock(mutex_);
    target_ = peer->node;
    target_checked_ = IsChecked(*peer);
  }
  std::vector<Waiting> waiting = std::exchange(waiting_, {});
  for (Waiting& one : waiting) {
    std::move(one.then)(peer->node);
    runtime_.gate.Leave();
  }
  if (before == peer->node) return;
  const PeerPtr previous = FindPeer(before);
  const bool silent = previous != nullptr && (previous->silent || Unanswered(*previous, patience_.Silence()));
  if (silent && same_leader && previous->asked) patience_.NoteGuess(steady_clock::now());
  if (silent) before->CancelCalls();
  if (stream_ != nullptr)
    stream_->OnTarget(peer->node, silent ? Stream::Previous::kSilent : Stream::Previous::kAnswers);
}

// Reports a wait once, when it has lasted for a while.
void Cluster::NoteStall() {
  uint64_t answers = 0;
  for (const PeerPtr& peer : peers_) answers += peer->node->answers();
  const NodePtr node = chosen();
  const std::string refusal = node == nullptr ? "" : node->refusal();
  const bool progress = answers != std::exchange(answers_before_stall_, answers) && refusal.empty();
  if (progress || (calls_ == 0 && !searching_)) {
    stalled_since_ = std::nullopt;
    stall_reported_ = false;
    return;
  }
  const SteadyTime now = steady_clock::now();
  if (!stalled_since_.has_value()) stalled_since_ = now;
  if (now < Later(*stalled_since_, kStall) || stall_reported_) return;
  stall_reported_ = true;
  std::string why = problem();
  if (why.empty()) why = refusal;
  if (why.empty())
    why = node == nullptr ? "no leader was found yet" : absl::StrCat(node->address(), " has not answered");
  if (runtime_.options.on_wait != nullptr) return CallBack(runtime_.options.on_wait, why);
  WriteLog(runtime_.options.log, "waiting for the cluster: " + why);
}

void Cluster::StartTicking() {
  const int pace = calls_ > 0 || (searching_ && Needed()) ? kClose : Needed() ? kLeisurely : kIdle;
  if (pace <= pace_) return;
  pace_ = pace;
  runtime_.loop.Cancel(tick_);
  const absl::Duration close = stuck_ ? kTickOfStuck : kTick;
  tick_ = runtime_.loop.After(pace == kClose ? close : kTickOfPolls, [this] { Tick(); });
}

void Cluster::Tick() {
  pace_ = kIdle;
  if (runtime_.stopping) return;
  NoteStall();
  DropRetired();
  const SteadyTime now = steady_clock::now();
  const PeerPtr peer = FindPeer(chosen());
  if (searching_) {
    for (const PeerPtr& asked : peers_) SendScout(asked);
    if (now >= fallback_at_) SettleForFallback();
  } else if (peer != nullptr) {
    if (Needed()) Watch(peer);
    if (Needed() && peer->led) WatchFormerChoices(*peer);
    // The given servers may lead to another cluster by now, or overrule a single voter.
    const bool doubtful = ComparesServers() && peer->answer.has_value() && peer->answer->members_size() == 1;
    if ((!peer->given || doubtful) && now >= Later(last_watch_of_given_, kWatchOfGiven)) {
      last_watch_of_given_ = now;
      for (size_t i = 0; i < runtime_.options.servers.size(); ++i) Ask(peers_[i]);
    }
  } else {
    Search();
  }
  StartTicking();
}

void Cluster::Watch(const PeerPtr& peer) {
  const SteadyTime now = steady_clock::now();
  const bool progress = peer->answers_seen != peer->node->answers();
  peer->answers_seen = peer->node->answers();
  stuck_ = !progress && calls_ > 0;
  if (Unanswered(*peer, patience_.Silence()) && !progress) {
    peer->silent = true;
    Search();
  } else if (stuck_ || now >= Later(last_watch_, kWatch)) {
    last_watch_ = now;
    Ask(peer);
  }
}

// A node that no longer leads forwards the calls that it has. It can't if it is cut off from the others, or frozen.
void Cluster::WatchFormerChoices(const Peer& current) {
  for (const PeerPtr& peer : std::vector<PeerPtr>(peers_)) {
    if (peer.get() == &current || !peer->node->HasMovableCalls()) continue;
    const bool cut_off = !peer->asked && !peer->led && peer->asked_at >= Later(chosen_at_, kTimeToFollow);
    const bool silent = Unanswered(*peer, patience_.Lateness()) && !MayBeSlow(*peer);
    if (cut_off || silent) {
      peer->node->CancelMovableCalls();
    } else if (steady_clock::now() >= Later(peer->asked_at, peer->led ? kWatch : kTimeToFollow)) {
      Ask(peer);
    }
  }
}

}  // namespace fila::client
